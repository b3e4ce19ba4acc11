//! The echo protocol: one response to the first data received.

use tcp_server::{Conversation, Next};

/// Prefix of the response.
const ACKNOWLEDGED: &[u8] = b"Acknowledged: ";
/// Maximum number of bytes echoed.
const HEARD_BYTES_MAX: usize = 1024;

/// The echo protocol handler.
#[derive(Debug, Default)]
pub struct Echo;

impl Conversation for Echo {
    fn hear(&mut self, bytes: &[u8], answer: &mut Vec<u8>) -> Next {
        answer.extend(ACKNOWLEDGED);
        answer.extend(&bytes[..bytes.len().min(HEARD_BYTES_MAX)]);
        Next::Close
    }

    /// A client that sends nothing gets no response.
    fn end(&mut self, _answer: &mut Vec<u8>) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(bytes: &[u8]) -> Vec<u8> {
        let mut answer = Vec::new();
        assert_eq!(Echo.hear(bytes, &mut answer), Next::Close);
        answer
    }

    #[test]
    fn the_text_comes_back_acknowledged() {
        let check = |text: &[u8], expected: &[u8]| assert_eq!(answer(text), expected);
        check(b"Hello", b"Acknowledged: Hello");
        check(b"two\nlines\n", b"Acknowledged: two\nlines\n");
        check(b"\xff\0", b"Acknowledged: \xff\0");
    }

    #[test]
    fn only_the_beginning_of_a_long_text_is_answered() {
        let check = |bytes, expected| {
            assert_eq!(
                answer(&vec![b'a'; bytes]).len(),
                ACKNOWLEDGED.len() + expected
            );
        };
        check(1024, 1024);
        check(1025, 1024);
    }
}
