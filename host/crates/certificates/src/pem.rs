//! Text-level PEM handling. Blocks are preserved byte for byte, so a file can be rewritten with
//! blocks added or removed.

use rustls::pki_types::pem::Error;

/// Describes a PEM parse error, in a form that follows the file name.
pub(super) fn broken(error: &Error) -> String {
    match error {
        Error::MissingSectionEnd { .. } => "holds a truncated PEM block".to_owned(),
        other => format!("holds invalid PEM data ({other})"),
    }
}

/// Returns the blocks with this label in order, without the text between them. Skips an
/// unterminated block.
pub(super) fn blocks<'a>(text: &'a str, label: &str) -> Vec<&'a str> {
    let (begin, end) = (
        format!("-----BEGIN {label}-----"),
        format!("-----END {label}-----"),
    );
    let mut found = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find(&begin) {
        rest = &rest[start..];
        let Some(length) = rest.find(&end).map(|at| at + end.len()) else {
            break;
        };
        let (block, behind) = rest.split_at(length);
        found.push(block);
        rest = behind;
    }
    found
}

/// Joins blocks into a file's contents.
pub(super) fn file<'a>(blocks: impl IntoIterator<Item = &'a str>) -> String {
    let mut text = String::new();
    for block in blocks {
        text.push_str(block.trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_of_one_kind_are_found_among_others() {
        let text = "a note\n-----BEGIN X-----\nMQ==\n-----END X-----\n-----BEGIN Y-----\n-----END Y-----\n-----BEGIN X-----\nMg==\n-----END X-----\n-----BEGIN X-----\n";
        let found = blocks(text, "X");
        assert_eq!(
            found,
            [
                "-----BEGIN X-----\nMQ==\n-----END X-----",
                "-----BEGIN X-----\nMg==\n-----END X-----"
            ]
        );
        assert_eq!(blocks(&file(found.iter().copied()), "X"), found);
    }
}
