//! Features of an e-mail address.

pub use crate::email::is_disposable;

/// Top-level domains that are free or nearly free, and therefore top the abuse statistics.
const CHEAP: [&str; 12] = [
    "buzz", "cf", "click", "cyou", "ga", "gq", "icu", "ml", "rest", "tk", "top", "xyz",
];

/// Minimum length of a name part to search for in an address. Two letters match by chance.
const NAME_LETTERS_MIN: usize = 3;

/// Returns whether the address is in a cheap top-level domain.
pub fn is_cheap(contact: &str) -> bool {
    contact.rsplit_once('.').is_some_and(|(_, top)| {
        CHEAP
            .iter()
            .any(|cheap| cheap.eq_ignore_ascii_case(top.trim()))
    })
}

/// Returns the fraction of the local part that is digits, from 0 to 1.
pub fn digits_share(contact: &str) -> f64 {
    let local = local_part(contact);
    let digits = local.bytes().filter(u8::is_ascii_digit).count();
    digits as f64 / local.len().max(1) as f64
}

/// Returns whether the local part contains part of the name. Also true if the name has no
/// searchable part, for example if it is not in Latin script.
pub fn has_name(contact: &str, name: &str) -> bool {
    let local = local_part(contact);
    let mut parts = name
        .split(|character: char| !character.is_ascii_alphabetic())
        .filter(|part| part.len() >= NAME_LETTERS_MIN)
        .peekable();
    parts.peek().is_none() || parts.any(|part| contains(local, part))
}

fn local_part(contact: &str) -> &str {
    let address = contact.trim();
    address.rsplit_once('@').map_or(address, |(local, _)| local)
}

/// Case-insensitive substring search without allocation.
fn contains(text: &str, part: &str) -> bool {
    text.as_bytes()
        .windows(part.len())
        .any(|window| window.eq_ignore_ascii_case(part.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cheap_domains_are_known_by_their_end() {
        let check = |contact, expected| assert_eq!(is_cheap(contact), expected, "{contact}");
        check("john@shop.xyz", true);
        check("john@shop.XYZ ", true);
        check("john@xyz.example.com", false);
        check("john.xyz@example.com", false);
        check("xyz", false);
    }

    #[test]
    fn digits_count_before_the_at_sign_only() {
        let check = |contact, expected| assert_eq!(digits_share(contact), expected, "{contact}");
        check("john.doe@example.com", 0.0);
        check("ab12@example.com", 0.5);
        check("1234@example.com", 1.0);
        check("john@163.com", 0.0);
        check("@example.com", 0.0);
        check("", 0.0);
    }

    #[test]
    fn a_name_is_found_in_part() {
        let check =
            |contact, name, expected| assert_eq!(has_name(contact, name), expected, "{contact}");
        check("john.doe@example.com", "John Doe", true);
        check("JDoe@example.com", "John Doe", true);
        check("jd@example.com", "John Doe", false);
        check("x7k2@doe.com", "John Doe", false);
        check("anna@example.com", "Anna-Maria Õun", true);
    }

    #[test]
    fn a_name_that_cannot_be_looked_for_is_not_held_against_anybody() {
        let check = |name| assert!(has_name("x7k2@example.com", name), "{name}");
        check("李小龙");
        check("Al Bo");
        check("");
    }
}
