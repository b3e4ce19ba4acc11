//! Whose account it is: an e-mail address, however it is written.

use crate::unicode;
use sha2::{Digest, Sha256};

/// What an account is kept under: the beginning of its address's SHA-256, in hexadecimal digits. It says nothing of the address, so it may be a part of tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccountKey(String);

/// Its bytes. As many as those of a random UUID.
const BYTES: usize = 16;

impl AccountKey {
    /// That of an address, without regard to the case of letters, their Unicode form, and space around it.
    pub fn of(address: &str) -> Self {
        Self::as_typed(&unicode::normalized(address))
    }

    /// The keys that the account of an address may have, including those that earlier versions made.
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

    /// Reads what [`AccountKey::as_str`] has.
    pub fn parse(text: &str) -> Option<Self> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_key = text.len() == 2 * BYTES && text.bytes().all(is_digit);
        is_key.then(|| Self(text.into()))
    }

    /// Its digits.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Where the database has the account.
    pub fn account(&self) -> String {
        format!("account/{}", self.0)
    }

    /// Where it has the wrong passwords for this address if there is no account. Addresses share these places, so that nobody fills the database with them.
    pub fn place(&self, digits: usize) -> String {
        format!("account/none/{}", &self.0[..digits])
    }

    /// What the keys of its purchases begin with.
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
