//! Account identity, derived from the normalized e-mail address.

use crate::unicode;
use sha2::{Digest, Sha256};

/// Storage key of an account: a hex-encoded prefix of the SHA-256 of its address. The key does not
/// reveal the address, so tokens may contain it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccountKey(String);

/// Key length in bytes, the same as for a random UUID.
const BYTES: usize = 16;

impl AccountKey {
    /// Returns the key for an address, ignoring case, Unicode normalization form and surrounding
    /// whitespace.
    pub fn of(address: &str) -> Self {
        Self::as_typed(&unicode::normalized(address))
    }

    /// Returns every key that the address's account may have, including keys created by earlier
    /// versions.
    pub fn candidates(address: &str) -> Vec<Self> {
        unicode::forms(address)
            .iter()
            .map(|form| Self::as_typed(form))
            .collect()
    }

    fn as_typed(address: &str) -> Self {
        let hash = Sha256::digest(address.trim().to_lowercase());
        Self(hex::encode(&hash[..BYTES]))
    }

    /// Parses the output of [`AccountKey::as_str`].
    pub fn parse(text: &str) -> Option<Self> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_key = text.len() == 2 * BYTES && text.bytes().all(is_digit);
        is_key.then(|| Self(text.into()))
    }

    /// Returns the hex digits.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the database key of the account.
    pub fn account(&self) -> String {
        format!("account/{}", self.0)
    }

    /// Returns the database key that counts failed logins if the address has no account. Addresses
    /// share these buckets, so that an attacker cannot fill the database with them.
    pub fn place(&self, digits: usize) -> String {
        format!("account/none/{}", &self.0[..digits])
    }

    /// Returns the key prefix of the account's purchases.
    pub fn purchases(&self) -> String {
        format!("purchase/{}/", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_the_same_however_it_is_written() {
        let same = |one, other| AccountKey::of(one) == AccountKey::of(other);
        assert!(same("ann@example.com", " Ann@Example.COM\n"));
        assert!(same("õnne@kiri.example.ee", "ÕNNE@kiri.example.ee"));
        assert!(same("иван@example.com", "ИВАН@example.com"));
        assert!(same("õnne@example.ee", "O\u{303}nne@example.ee"));
        assert!(!same("ann@example.com", "an.n@example.com"));
    }

    #[test]
    fn only_what_is_formed_like_a_key_is_one() {
        let key = AccountKey::of("ann@example.com");
        assert_eq!(AccountKey::parse(key.as_str()), Some(key.clone()));
        for text in [
            "",
            "none/123",
            &key.0[1..],
            &key.0.to_uppercase(),
            &format!("{}0", key.0),
            &"é".repeat(16),
        ] {
            assert_eq!(AccountKey::parse(text), None, "{text}");
        }
    }
}
