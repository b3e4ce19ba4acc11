//! Masks customer data in the log: e-mail addresses, payment card numbers and security codes, from
//! any source and any service. This is a safety net. Services should still not log such data.

use std::borrow::Cow;

/// Digits in a card number, excluding separators. Shorter numbers are just as likely to be
/// something else.
const CARD_DIGITS: std::ops::RangeInclusive<usize> = 14..=19;
/// Labels that precede a security code in JSON, debug output or prose.
const CODE_NAMES: [&str; 3] = ["cvv", "cvc", "security code"];
/// Maximum characters between the label and the code: a quote, a colon, a space and a quote.
const CODE_DISTANCE_MAX: usize = 5;
const CODE_DIGITS: std::ops::RangeInclusive<usize> = 3..=4;
/// Maximum lengths of the parts of an address (RFC 5321). Without these limits, scanning a string
/// with many `@` signs would be quadratic.
const LOCAL_BYTES_MAX: usize = 64;
const DOMAIN_BYTES_MAX: usize = 255;

/// Returns `text` with the sensitive data masked.
#[must_use]
pub(crate) fn masked(text: &str) -> Cow<'_, str> {
    let mut found = Vec::new();
    codes(text, &mut found);
    cards(text, &mut found);
    addresses(text, &mut found);
    if found.is_empty() {
        return Cow::Borrowed(text);
    }
    found.sort_unstable_by_key(|(start, ..)| *start);
    let (mut out, mut done) = (String::with_capacity(text.len()), 0);
    for (start, end, what) in found {
        // Overlaps a range that is already masked.
        if start < done {
            continue;
        }
        out.push_str(&text[done..start]);
        out.push_str(what);
        done = end;
    }
    out.push_str(&text[done..]);
    Cow::Owned(out)
}

/// Start, end and replacement of each match.
type Replacements = Vec<(usize, usize, &'static str)>;

fn addresses(text: &str, found: &mut Replacements) {
    let is_local = |byte: &u8| byte.is_ascii_alphanumeric() || b"._%+-".contains(byte);
    let is_domain = |byte: &u8| byte.is_ascii_alphanumeric() || b".-".contains(byte);
    // In a URL query, `@` is encoded as %40.
    for sign in ["@", "%40"] {
        for (at, _) in text.match_indices(sign) {
            let (before, after) = (&text.as_bytes()[..at], &text.as_bytes()[at + sign.len()..]);
            let before = before.iter().rev().take(LOCAL_BYTES_MAX);
            let local = before.take_while(|it| is_local(it)).count();
            let after = after.iter().take(DOMAIN_BYTES_MAX);
            let domain = after.take_while(|it| is_domain(it)).count();
            // Both parts are ASCII. Trailing punctuation may belong to the sentence.
            let domain = text[at + sign.len()..][..domain].trim_end_matches(['.', '-']);
            let Some((name, top)) = domain.rsplit_once('.') else {
                continue;
            };
            // Interface versions look similar: `wasi:http/types@0.2.12`.
            let is_name = name
                .split('.')
                .next()
                .is_some_and(|it| it.contains(|it: char| it.is_ascii_alphabetic()));
            let is_top = top.len() > 1 && top.bytes().all(|it| it.is_ascii_alphabetic());
            if local > 0 && is_name && is_top {
                found.push((at - local, at + sign.len() + domain.len(), "[e-mail]"));
            }
        }
    }
}

fn cards(text: &str, found: &mut Replacements) {
    let bytes = text.as_bytes();
    let mut at = 0;
    while at < bytes.len() {
        if !bytes[at].is_ascii_digit() {
            at += 1;
            continue;
        }
        // Digits separated by at most one space or dash.
        let (start, mut end, mut digits) = (at, at, Vec::new());
        while let Some(byte) = bytes.get(at) {
            let is_between =
                b" -".contains(byte) && bytes.get(at + 1).is_some_and(u8::is_ascii_digit);
            if byte.is_ascii_digit() {
                digits.push(byte - b'0');
                end = at + 1;
            } else if !is_between {
                break;
            }
            at += 1;
        }
        // Digits within a word or a dash-separated hexadecimal ID are not a card number.
        let is_word = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
        let before = &bytes[..start];
        let before = before.strip_suffix(b"-").unwrap_or(before);
        let is_part = is_word(before.last()) || is_word(bytes.get(end));
        if !is_part && is_card(&digits) {
            found.push((start, end, "[card]"));
        }
    }
}

/// Returns whether the first digit, the length and the Luhn checksum match a card number.
fn is_card(digits: &[u8]) -> bool {
    let doubled = |digit: u8| (digit * 2) / 10 + (digit * 2) % 10;
    let sum = digits
        .iter()
        .rev()
        .enumerate()
        .map(|(place, digit)| match place % 2 {
            0 => u32::from(*digit),
            _ => u32::from(doubled(*digit)),
        });
    CARD_DIGITS.contains(&digits.len())
        && digits.first().is_some_and(|first| (2..=6).contains(first))
        && sum.sum::<u32>() % 10 == 0
}

fn codes(text: &str, found: &mut Replacements) {
    // Byte offsets match those in `text`.
    let lower = text.to_ascii_lowercase();
    for name in CODE_NAMES {
        for (at, _) in lower.match_indices(name) {
            let rest = &text.as_bytes()[at + name.len()..];
            let between = rest.iter().take(CODE_DISTANCE_MAX + 1);
            let distance = between.take_while(|it| !it.is_ascii_alphanumeric()).count();
            let word = rest.iter().skip(distance).take(CODE_DIGITS.end() + 1);
            let length = word.take_while(|it| it.is_ascii_alphanumeric()).count();
            let start = at + name.len() + distance;
            let code = &text.as_bytes()[start..start + length];
            let is_code = CODE_DIGITS.contains(&length) && code.iter().all(u8::is_ascii_digit);
            if is_code && distance <= CODE_DISTANCE_MAX {
                found.push((start, start + code.len(), "[code]"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::masked;

    #[track_caller]
    fn check(text: &str, expected: &str) {
        assert_eq!(masked(text), expected);
    }

    #[test]
    fn addresses_are_hidden() {
        check(
            "mail to ann.lee+books@shop.example.org.",
            "mail to [e-mail].",
        );
        check(
            "GET /me?email=ann%40example.org&x=1",
            "GET /me?email=[e-mail]&x=1",
        );
        check("<a@b.ee>, c@d.com", "<[e-mail]>, [e-mail]");
        check("größe@grüße.de", "größe@grüße.de");
    }

    #[test]
    fn cards_are_hidden_with_their_codes() {
        check("card 4111111111111111 declined", "card [card] declined");
        check("4111 1111 1111 1111, 3782-822463-10005", "[card], [card]");
        check(
            r#"{"number":"5555555555554444","cvv":"123"}"#,
            r#"{"number":"[card]","cvv":"[code]"}"#,
        );
        check("Card { CVV: 1234 }", "Card { CVV: [code] }");
    }

    #[test]
    fn a_long_text_is_read_once() {
        // Each of these would take minutes if every match were scanned to the end of the string.
        for part in ["a%40", "a@", "cvv", "cvv-", "4-"] {
            let text = part.repeat(1 << 20);
            check(&text, &text);
        }
    }

    #[test]
    fn what_only_looks_alike_stays() {
        for text in [
            "it imports wasi:http/types@0.2.12, which no service exports",
            "wasi:logging/logging@0.1.0-draft, a@b, @, x@",
            "4111111111111112 bytes",
            "trace 4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
            "order 550e8400-e29b-41d4-4111-111111111111",
            "at 1797617949123 ms; cvv is missing; 12345 calls",
            "",
        ] {
            check(text, text);
        }
    }
}
