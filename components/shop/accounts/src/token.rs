//! Session tokens. A token holds the account key and a secret. Only the SHA-256 of the secret is
//! stored.

use crate::address::AccountKey;
use sha2::{Digest, Sha256};

/// The secret of a session.
pub type Secret = [u8; 32];

/// A session token. Does not implement `Debug`, so that it cannot end up in a log.
pub struct Token {
    /// The account that owns the session.
    pub key: AccountKey,
    secret: Secret,
}

impl Token {
    /// Creates the token for a new session.
    pub fn new(key: AccountKey, secret: Secret) -> Self {
        Self { key, secret }
    }

    /// Parses the output of [`Token::to_text`]. Returns `None` for any other input.
    pub fn parse(text: &str) -> Option<Self> {
        let (key, digits) = text.split_once('.')?;
        let mut secret = Secret::default();
        hex::decode_to_slice(digits, &mut secret).ok()?;
        Some(Self::new(AccountKey::parse(key)?, secret))
    }

    /// Encodes the token as digits, letters and a full stop, so that it needs no quoting in a
    /// cookie.
    pub fn to_text(&self) -> String {
        format!("{}.{}", self.key.as_str(), hex::encode(self.secret))
    }

    /// Returns the hash to store.
    pub fn hash(&self) -> [u8; 32] {
        Sha256::digest(self.secret).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_token_is_read() {
        let token = Token::new(AccountKey::of("ann@example.com"), [7; 32]);
        let text = token.to_text();
        let hash = |text: &str| Token::parse(text).map(|token| token.hash());
        assert_eq!(hash(&text), Some(token.hash()));
        let cut = &text[..text.len() - 2];
        for other in [
            "",
            ".",
            cut,
            &format!("{text}00"),
            &format!("{text} "),
            &text.replace('.', ""),
        ] {
            assert_eq!(hash(other), None, "{other}");
        }
    }
}
