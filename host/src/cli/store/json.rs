//! Splits JSON into the exact text of its values. `serde_json::Value` rounds long numbers and drops
//! repeated keys.

use serde::de::IgnoredAny;
use serde_json::Deserializer;

/// The byte-order mark. Concatenated files have one before each document.
const MARK: char = '\u{feff}';

/// Decodes a file as UTF-8, or as UTF-16 with a byte-order mark, which Windows PowerShell writes.
///
/// # Errors
/// The file has another encoding.
pub(super) fn decode(bytes: Vec<u8>) -> Result<String, String> {
    let unit: fn([u8; 2]) -> u16 = match bytes.as_slice() {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ if bytes.iter().take(4).any(|byte| *byte == 0) => {
            return Err("it is not UTF-8 text; save it as UTF-8".to_owned());
        }
        _ => {
            return String::from_utf8(bytes).map_err(|error| {
                let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
                let line = valid.split(|byte| *byte == b'\n').count();
                format!("line {line} is not UTF-8; save the file as UTF-8")
            });
        }
    };
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    let text = String::from_utf16(&units).ok().filter(|_| rest.is_empty());
    text.ok_or_else(|| "it is not valid UTF-16; save it as UTF-8".to_owned())
}

/// Splits `text` into its consecutive JSON values.
///
/// # Errors
/// The text is not valid JSON.
pub(crate) fn documents(text: &str) -> Result<Vec<&str>, String> {
    let mut documents = Vec::new();
    let mut rest = text;
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == MARK);
        if rest.is_empty() {
            return Ok(documents);
        }
        let length = value_length(rest).map_err(|error| {
            let line = line(text, rest) + error.line().saturating_sub(1);
            let error = error.to_string();
            let reason = error.split(" at line ").next().unwrap_or_default();
            format!("line {line} is not JSON: {reason}")
        })?;
        let (document, after) = rest.split_at(length);
        documents.push(document);
        rest = after;
    }
}

/// Returns the line number at which `part`, a slice of `text`, starts.
pub(super) fn line(text: &str, part: &str) -> usize {
    let offset = part.as_ptr().addr() - text.as_ptr().addr();
    text[..offset].split('\n').count()
}

/// Iterates over the items of a valid array, or the alternating keys and values of a valid object.
pub(super) fn children(container: &str) -> impl Iterator<Item = &str> {
    let mut rest = container.get(1..).unwrap_or_default();
    std::iter::from_fn(move || {
        rest = rest.trim_start_matches(|c: char| c.is_ascii_whitespace() || c == ',' || c == ':');
        let (child, after) = rest.split_at(value_length(rest).ok().filter(|it| *it > 0)?);
        rest = after;
        Some(child)
    })
}

/// Removes insignificant whitespace from a valid JSON value.
pub(super) fn compact(value: &str) -> String {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let is_kept = |c: &char| {
        is_in_string ^= *c == '"' && !is_escaped;
        is_escaped = *c == '\\' && !is_escaped;
        is_in_string || !c.is_ascii_whitespace()
    };
    value.chars().filter(is_kept).collect()
}

fn value_length(text: &str) -> Result<usize, serde_json::Error> {
    let mut values = Deserializer::from_str(text).into_iter::<IgnoredAny>();
    values.next().transpose()?;
    Ok(values.byte_offset())
}
