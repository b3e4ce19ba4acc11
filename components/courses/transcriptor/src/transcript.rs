//! The line echo protocol: echoes each received line, however the network splits it.

use tcp_server::{Conversation, Next};

/// Prefix of each response line.
const RECEIVED: &[u8] = b"Server received: ";
/// The line that ends a conversation.
const EXIT: &[u8] = b"exit";
/// Maximum line length in bytes, excluding the line ending.
const LINE_BYTES_MAX: usize = 8192;
/// The response to a longer line.
const TOO_LONG: &[u8] = b"Line too long: at most 8192 bytes\n";

/// The line being received.
#[derive(Debug, Default)]
pub struct Transcript {
    line: Vec<u8>,
    /// Whether the rest of the line is discarded.
    is_too_long: bool,
}

impl Conversation for Transcript {
    fn hear(&mut self, bytes: &[u8], answer: &mut Vec<u8>) -> Next {
        for piece in bytes.split_inclusive(|&byte| byte == b'\n') {
            let (text, is_whole) = match piece.strip_suffix(b"\n") {
                Some(text) => (text, true),
                None => (piece, false),
            };
            self.add(text);
            if is_whole && self.finish(answer) == Next::Close {
                // Ignore any input after it.
                return Next::Close;
            }
        }
        Next::Listen
    }

    /// The last line needs no line ending.
    fn end(&mut self, answer: &mut Vec<u8>) {
        if self.is_too_long || !self.line.is_empty() {
            self.finish(answer);
        }
    }
}

impl Transcript {
    fn add(&mut self, text: &[u8]) {
        // Allow one extra byte, which may be the first half of a Windows line ending.
        self.is_too_long |= self.line.len() + text.len() > LINE_BYTES_MAX + 1;
        if !self.is_too_long {
            self.line.extend(text);
        }
    }

    /// Responds to the line and starts the next one.
    fn finish(&mut self, answer: &mut Vec<u8>) -> Next {
        // This frees the buffer, so a quiet connection uses little memory.
        let line = std::mem::take(&mut self.line);
        let line = line.strip_suffix(b"\r").unwrap_or(&line);
        if std::mem::take(&mut self.is_too_long) || line.len() > LINE_BYTES_MAX {
            answer.extend(TOO_LONG);
            return Next::Listen;
        }
        answer.extend(RECEIVED);
        answer.extend(line);
        answer.push(b'\n');
        match line == EXIT {
            true => Next::Close,
            false => Next::Listen,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the response to these chunks followed by EOF, and whether the server closed the
    /// connection.
    fn answers(pieces: &[&[u8]]) -> (String, Next) {
        let mut transcript = Transcript::default();
        let mut answer = Vec::new();
        for piece in pieces {
            if transcript.hear(piece, &mut answer) == Next::Close {
                return (String::from_utf8_lossy(&answer).into_owned(), Next::Close);
            }
        }
        transcript.end(&mut answer);
        (String::from_utf8_lossy(&answer).into_owned(), Next::Listen)
    }

    #[track_caller]
    fn check(pieces: &[&[u8]], lines: &[&str], next: Next) {
        let expected = lines
            .iter()
            .map(|line| format!("Server received: {line}\n"));
        assert_eq!(answers(pieces), (expected.collect(), next));
    }

    #[test]
    fn each_line_is_answered_however_it_was_cut() {
        check(&[], &[], Next::Listen);
        check(&[b"one\n"], &["one"], Next::Listen);
        check(&[b"one\ntwo\n\n"], &["one", "two", ""], Next::Listen);
        check(
            &[b"o", b"ne\nt", b"wo", b"\n"],
            &["one", "two"],
            Next::Listen,
        );
        check(&[b"one\ntwo"], &["one", "two"], Next::Listen);
    }

    #[test]
    fn windows_ends_lines_in_its_own_way() {
        check(&[b"one\r\ntwo\r", b"\n"], &["one", "two"], Next::Listen);
        check(&[b"exit\r\n"], &["exit"], Next::Close);
    }

    #[test]
    fn exit_is_answered_and_ends_it() {
        check(&[b"one\nexit\nmore\n"], &["one", "exit"], Next::Close);
        check(&[b"exits\n exit\n"], &["exits", " exit"], Next::Listen);
    }

    #[test]
    fn a_line_that_is_too_long_is_refused_and_the_next_one_is_heard() {
        let longest = "a".repeat(LINE_BYTES_MAX);
        check(&[longest.as_bytes(), b"\r\n"], &[&longest], Next::Listen);
        let refused = String::from_utf8_lossy(TOO_LONG).into_owned();
        for more in ["a", "aa", "aaa\r"] {
            let pieces = [longest.as_bytes(), more.as_bytes(), b"\nnext\n"];
            let expected = format!("{refused}Server received: next\n");
            assert_eq!(answers(&pieces), (expected, Next::Listen));
        }
        let endless = [longest.as_bytes(); 3];
        assert_eq!(answers(&endless), (refused, Next::Listen));
    }
}
