//! Order IDs.
//!
//! A guest order has a random ID. The ID of an account's order is half random and half a hash of
//! that random half and the account. It therefore identifies the owner for as long as the order
//! exists, without stored state that could be evicted.

use crate::bindings::bookshop::shop::accounts::Account;
use sha2::{Digest, Sha256};

/// The UUID versions (RFC 9562) of the two kinds of ID: random and custom.
const GUEST: u64 = 4;
const OWNED: u64 = 8;

/// The bits of the first half that hold the version.
const VERSION: u64 = 0xf000;

/// Formats 128 random bits as a lowercase version 4 UUID (RFC 9562), overwriting six of them.
pub fn format(high: u64, low: u64) -> String {
    uuid(GUEST, high, low)
}

/// Creates an order ID for an account from 64 random bits.
pub fn owned(random: u64, owner: &Account) -> String {
    let mut hash = Sha256::new();
    hash.update((random & !VERSION).to_be_bytes());
    hash.update(owner.created_at_ms.to_be_bytes());
    hash.update(&owner.contact);
    let low = hash
        .finalize()
        .iter()
        .take(8)
        .fold(0, |low, byte| low << 8 | u64::from(*byte));
    uuid(OWNED, random, low)
}

/// Returns whether the order belongs to an account.
pub fn has_owner(id: &str) -> bool {
    first_half(id).is_some_and(|high| high & VERSION == OWNED << 12)
}

/// Returns whether the order belongs to `account`.
pub fn is_owned_by(id: &str, account: &Account) -> bool {
    first_half(id).is_some_and(|high| owned(high, account) == id)
}

fn first_half(id: &str) -> Option<u64> {
    u64::from_str_radix(&id.get(..18)?.replace('-', ""), 16).ok()
}

fn uuid(version: u64, high: u64, low: u64) -> String {
    let high = high & !VERSION | version << 12;
    let low = low & !(0b11 << 62) | (0b10 << 62);
    format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        high >> 32,
        high >> 16 & 0xffff,
        high & 0xffff,
        low >> 48,
        low & 0xffff_ffff_ffff
    )
}

/// Returns whether a string has the syntax of an order ID, in any letter case (RFC 9562, section
/// 4). Other strings need no lookup.
pub fn is_possible(text: &str) -> bool {
    let is_at_its_place = |(place, byte): (usize, u8)| match place {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    text.len() == 36 && text.bytes().enumerate().all(is_at_its_place)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(high: u64, low: u64, expected: &str) {
        assert_eq!(format(high, low), expected);
    }

    #[test]
    fn is_a_version_4_uuid_whatever_the_bits() {
        check(0, 0, "00000000-0000-4000-8000-000000000000");
        check(u64::MAX, u64::MAX, "ffffffff-ffff-4fff-bfff-ffffffffffff");
        check(
            0x0123_4567_89ab_cdef,
            0xfedc_ba98_7654_3210,
            "01234567-89ab-4def-bedc-ba9876543210",
        );
    }

    #[test]
    fn an_identity_names_its_owner_and_no_other() {
        let account = |contact: &str, created_at_ms| Account {
            name: "Ann".into(),
            contact: contact.into(),
            created_at_ms,
        };
        for random in [0, 0x8000, u64::MAX] {
            let id = owned(random, &account("ann@example.com", 1));
            assert!(is_possible(&id) && has_owner(&id) && !has_owner(&format(random, random)));
            assert!(is_owned_by(&id, &account("ann@example.com", 1)));
            assert!(!is_owned_by(&id, &account("bob@example.com", 1)));
            assert!(!is_owned_by(&id, &account("ann@example.com", 2)));
        }
    }

    #[test]
    fn only_what_is_formed_like_one_can_be_one() {
        assert!(is_possible(&format(7, 7)));
        assert!(is_possible("01234567-89AB-4DEF-BEDC-BA9876543210"));
        for text in [
            "",
            "1-2",
            "01234567-89ab-4def-bedc-ba987654321",
            "01234567-89ab-4def-bedc-ba98765432100",
            "01234567089ab-4def-bedc-ba9876543210",
            "01234567-89ab-4def-bedc-ba98765432é",
        ] {
            assert!(!is_possible(text), "{text}");
        }
    }
}
