//! The subset of tar that a packed application needs: plain files, in memory.
//!
//! The output depends only on names and contents. The input is untrusted: every length is checked
//! against the available bytes before use, nothing is copied, and nothing is written to disk.

use super::InvalidPackInput;
use bytes::Bytes;
use std::collections::BTreeMap;

/// Headers and contents are padded to whole blocks.
const BLOCK: usize = 512;
/// Maximum number of files and directories in an archive.
const ENTRIES_MAX: usize = 20_000;

/// The type flag of a GNU entry whose content is the name of the next entry.
const LONG_NAME: u8 = b'L';

/// Offsets of the header fields (POSIX.1-1988, "ustar").
mod field {
    use std::ops::Range;

    pub(super) const NAME: Range<usize> = 0..100;
    pub(crate) const MODE: Range<usize> = 100..108;
    pub(super) const USER: Range<usize> = 108..116;
    pub(super) const GROUP: Range<usize> = 116..124;
    pub(crate) const SIZE: Range<usize> = 124..136;
    pub(super) const TIME: Range<usize> = 136..148;
    pub(crate) const SUM: Range<usize> = 148..156;
    pub(super) const KIND: usize = 156;
    pub(super) const MAGIC: Range<usize> = 257..265;
    pub(super) const PREFIX: Range<usize> = 345..500;
}

/// Format magic and version.
const MAGIC: &[u8] = b"ustar\x0000";
/// The part of the magic shared with GNU's format, which has no name prefix field.
const MAGIC_BEGINS: &[u8] = b"ustar";

/// Returns whether the bytes start with a tar header.
#[must_use]
pub(crate) fn is_archive(bytes: &[u8]) -> bool {
    bytes
        .get(field::MAGIC)
        .is_some_and(|magic| magic.starts_with(MAGIC_BEGINS))
}

/// Builds an archive. A name that ends with `/` is a directory.
#[must_use]
pub(super) fn write<'a>(files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Vec<u8> {
    let mut archive = Vec::new();
    let mut add = |name: &[u8], kind: u8, content: &[u8]| {
        archive.extend_from_slice(&header(name, kind, content.len()));
        archive.extend_from_slice(content);
        archive.resize(archive.len().next_multiple_of(BLOCK), 0);
    };
    for (name, content) in files {
        let kind = if name.ends_with('/') { b'5' } else { b'0' };
        let name = name.as_bytes();
        if name.len() > field::NAME.len() {
            add(b"././@LongLink", LONG_NAME, &[name, &[0]].concat());
        }
        add(&name[..name.len().min(field::NAME.len())], kind, content);
    }
    // Two empty blocks mark the end.
    archive.resize(archive.len() + 2 * BLOCK, 0);
    archive
}

fn header(name: &[u8], kind: u8, bytes: usize) -> [u8; BLOCK] {
    let mut header = [0; BLOCK];
    let mut put =
        |start: usize, text: &[u8]| header[start..start + text.len()].copy_from_slice(text);
    put(field::NAME.start, name);
    put(
        field::MODE.start,
        if kind == b'5' {
            b"0000755\0"
        } else {
            b"0000644\0"
        },
    );
    put(field::USER.start, b"0000000\0");
    put(field::GROUP.start, b"0000000\0");
    put(field::SIZE.start, format!("{bytes:011o}\0").as_bytes());
    // A zero timestamp keeps the archive reproducible.
    put(field::TIME.start, b"00000000000\0");
    put(field::KIND, &[kind]);
    put(field::MAGIC.start, MAGIC);
    let sum = sum(&header);
    header[field::SUM].copy_from_slice(format!("{sum:06o}\0 ").as_bytes());
    header
}

/// Returns a header's checksum, counting the checksum field as spaces.
fn sum(header: &[u8]) -> u64 {
    let others = header.iter().enumerate();
    let others = others.filter(|(at, _)| !field::SUM.contains(at));
    others.map(|(_, byte)| u64::from(*byte)).sum::<u64>() + 8 * u64::from(b' ')
}

/// Returns the files of an archive by name.
///
/// # Errors
/// The archive is truncated or corrupt, or contains something not allowed in a packed application:
/// links, devices, escaping paths or duplicate names.
pub(super) fn read(archive: &Bytes) -> Result<BTreeMap<String, Bytes>, InvalidPackInput> {
    let mut files = read_with_folders(archive, ENTRIES_MAX)?;
    files.retain(|name, _| !name.ends_with('/'));
    Ok(files)
}

/// Like [`read`], but includes directories, whose names end with `/`.
///
/// # Errors
/// See [`read`].
pub(crate) fn read_with_folders(
    archive: &Bytes,
    entries_max: usize,
) -> Result<BTreeMap<String, Bytes>, InvalidPackInput> {
    let mut files = BTreeMap::new();
    let mut at = 0;
    let mut long_name = None;
    for _ in 0..=entries_max {
        let header = archive.get(at..at + BLOCK);
        let header = header.ok_or_else(|| InvalidPackInput::new("it is truncated"))?;
        if header.iter().all(|byte| *byte == 0) {
            return Ok(files);
        }
        if octal(&header[field::SUM]) != Some(sum(header)) {
            return Err(InvalidPackInput::new(format!("it is corrupt at byte {at}")));
        }
        let name = match long_name.take() {
            Some(name) => inside(name)?,
            None if header[field::KIND] == LONG_NAME => name(header)?,
            None => inside(name(header)?)?,
        };
        let size = octal(&header[field::SIZE]).and_then(|size| usize::try_from(size).ok());
        let start = at + BLOCK;
        let content = size
            .and_then(|size| Some(start..start.checked_add(size)?))
            .filter(|content| content.end <= archive.len())
            .ok_or_else(|| InvalidPackInput::new(format!("{name} is longer than the archive")))?;
        at = content.end.next_multiple_of(BLOCK);
        match header[field::KIND] {
            b'0' | 0 => {
                let content = archive.slice(content);
                if files.insert(name.clone(), content).is_some() {
                    return Err(InvalidPackInput::new(format!("it contains {name} twice")));
                }
            }
            b'5' => drop(files.insert(format!("{name}/"), Bytes::new())),
            LONG_NAME => long_name = Some(text(&archive[content])?),
            // Extended headers hold times, owners and attributes. Ignore them unless they rename an
            // entry.
            b'x' | b'g' if !renames(&archive[content.clone()]) => {}
            b'x' | b'g' | b'K' => {
                return Err(InvalidPackInput::new("it has names longer than 100 bytes"));
            }
            b'1' | b'2' => return Err(InvalidPackInput::new(format!("{name} is a link"))),
            _ => {
                return Err(InvalidPackInput::new(format!(
                    "{name} is neither a file nor a directory"
                )));
            }
        }
    }
    Err(InvalidPackInput::new(format!(
        "it has more than {entries_max} files"
    )))
}

/// Returns whether an extended header overrides the name, size or link target of an entry.
fn renames(extended: &[u8]) -> bool {
    let has = |key: &[u8]| extended.windows(key.len()).any(|found| found == key);
    has(b" path=") || has(b" size=") || has(b" linkpath=")
}

/// Reads a string that ends at a NUL byte or at the end of its field.
fn text(field: &[u8]) -> Result<String, InvalidPackInput> {
    let end = field.iter().position(|byte| *byte == 0);
    let text = std::str::from_utf8(&field[..end.unwrap_or(field.len())]);
    text.map(str::to_owned)
        .map_err(|_| InvalidPackInput::new("it has names that are not UTF-8"))
}

fn name(header: &[u8]) -> Result<String, InvalidPackInput> {
    let mut name = text(&header[field::NAME])?;
    if header[field::MAGIC] == *MAGIC {
        let prefix = text(&header[field::PREFIX])?;
        if !prefix.is_empty() {
            name = format!("{prefix}/{name}");
        }
    }
    Ok(name)
}

/// Normalizes a name, refusing paths that escape the archive.
fn inside(name: String) -> Result<String, InvalidPackInput> {
    let shown = name.strip_prefix("./").unwrap_or(&name);
    let is_inside = |part: &str| part != ".." && part != ".";
    // A directory's name ends with a slash.
    let inner = shown.strip_suffix('/').unwrap_or(shown);
    match inner.is_empty() || (!inner.starts_with('/') && inner.split('/').all(is_inside)) {
        true => Ok(inner.to_owned()),
        false => Err(InvalidPackInput::new(format!(
            "the path {name:?} escapes the archive"
        ))),
    }
}

/// Parses a header number: octal digits padded with spaces or NUL bytes.
fn octal(field: &[u8]) -> Option<u64> {
    let text = std::str::from_utf8(field).ok()?;
    let digits = text.trim_matches(|c| c == ' ' || c == '\0');
    match digits.is_empty() {
        true => Some(0),
        false => u64::from_str_radix(digits, 8).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    const FILES: [(&str, &[u8]); 2] = [("a/b", b"one"), ("c", &[7; 600])];

    #[test]
    fn what_was_written_is_read() {
        let archive = write(FILES);
        assert!(is_archive(&archive));
        assert_eq!(archive.len() % BLOCK, 0);
        let files = read(&archive.into()).expect("a valid archive");
        let files: Vec<_> = files
            .iter()
            .map(|(name, it)| (name.as_str(), &**it))
            .collect();
        assert_eq!(files, FILES);
    }

    #[test]
    fn a_damaged_or_hostile_archive_is_refused_in_words() {
        check(
            |archive| archive.truncate(BLOCK),
            expect!["a/b is longer than the archive"],
        );
        check(
            |archive| archive.truncate(2 * BLOCK),
            expect!["it is truncated"],
        );
        check(
            |archive| archive[3] = b'x',
            expect!["it is corrupt at byte 0"],
        );
        let set = |at: usize, text: &'static [u8]| {
            move |archive: &mut Vec<u8>| {
                archive[at..at + text.len()].copy_from_slice(text);
                let sum = sum(&archive[..BLOCK]);
                archive[field::SUM].copy_from_slice(format!("{sum:06o}\0 ").as_bytes());
            }
        };
        check(
            set(0, b"../"),
            expect![[r#"the path "../" escapes the archive"#]],
        );
        check(
            set(0, b"/etc"),
            expect![[r#"the path "/etc" escapes the archive"#]],
        );
        check(
            set(0, b"a/../../b"),
            expect![[r#"the path "a/../../b" escapes the archive"#]],
        );
        check(set(0, b"\xff"), expect!["it has names that are not UTF-8"]);
        check(set(0, b"c\0\0"), expect!["it contains c twice"]);
        check(set(field::KIND, b"2"), expect!["a/b is a link"]);
        check(set(field::KIND, b"1"), expect!["a/b is a link"]);
        check(
            set(field::KIND, b"3"),
            expect!["a/b is neither a file nor a directory"],
        );
        check(
            set(field::KIND, b"K"),
            expect!["it has names longer than 100 bytes"],
        );
        check(
            set(field::SIZE.start, b"77777777777"),
            expect!["a/b is longer than the archive"],
        );
        // GNU's base-256 encoding for large numbers.
        check(
            set(
                field::SIZE.start,
                b"\x80\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff",
            ),
            expect!["a/b is longer than the archive"],
        );
    }

    #[test]
    fn an_archive_has_a_bound_of_files() {
        let names: Vec<String> = (0..=ENTRIES_MAX).map(|number| number.to_string()).collect();
        let files = names.iter().map(|name| (name.as_str(), &b""[..]));
        let error = read(&write(files).into()).expect_err("too many");
        assert_eq!(error.to_string(), "it has more than 20000 files");
    }

    #[track_caller]
    fn check(change: impl FnOnce(&mut Vec<u8>), expected: Expect) {
        let mut archive = write(FILES);
        change(&mut archive);
        let error = read(&archive.into()).expect_err("refused");
        expected.assert_eq(&error.to_string());
    }
}
