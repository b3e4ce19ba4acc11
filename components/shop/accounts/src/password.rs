//! Password hashing. Only argon2id hashes are stored.

use argon2::{Algorithm, Argon2, Block, Params, Version};
use checkout::bytes::{Reader, Unreadable, Writer};

/// Parameters recommended by OWASP: 19 MiB, two passes, one lane. `limits.memory` must allow for
/// this.
const MEMORY_KIB: u32 = 19 * 1_024;
const PASSES: u32 = 2;
const LANES: u32 = 1;

/// Salt that gives equal passwords different hashes.
pub type Salt = [u8; 16];

/// A stored password hash with its salt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hashed {
    salt: Salt,
    hash: [u8; 32],
}

impl Hashed {
    /// Matches no password, but takes as long to check as a real hash.
    pub const NONE: Self = Self {
        salt: [0; 16],
        hash: [0; 32],
    };

    /// Hashes a password. Deliberately takes tens of milliseconds.
    pub fn new(password: &str, salt: Salt) -> Self {
        let params =
            Params::new(MEMORY_KIB, PASSES, LANES, None).expect("the parameters are in range");
        let mut memory = vec![Block::default(); params.block_count()];
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let mut hash = [0; 32];
        argon2
            .hash_password_into_with_memory(password.as_bytes(), &salt, &mut hash, &mut memory)
            .expect("the lengths are in range");
        Self { salt, hash }
    }

    /// Returns whether `password` matches the hash.
    pub fn is(&self, password: &str) -> bool {
        let other = Self::new(password, self.salt);
        // Constant-time comparison: no early exit at the first difference.
        let pairs = self.hash.iter().zip(other.hash);
        pairs.fold(0, |differences, (one, other)| differences | (one ^ other)) == 0
    }

    pub fn write(&self, writer: &mut Writer) {
        writer.bytes(&self.salt);
        writer.bytes(&self.hash);
    }

    pub fn read(reader: &mut Reader) -> Result<Self, Unreadable> {
        Ok(Self {
            salt: reader.bytes()?.try_into().map_err(|_| Unreadable)?,
            hash: reader.bytes()?.try_into().map_err(|_| Unreadable)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_password_fits() {
        let hashed = Hashed::new("correct horse", [7; 16]);
        assert!(hashed.is("correct horse"));
        for other in ["Correct horse", "correct horse ", "", "пароль и ключ"] {
            assert!(!hashed.is(other), "{other}");
        }
        assert!(!Hashed::NONE.is(""));
        assert_ne!(hashed, Hashed::new("correct horse", [8; 16]));
    }

    /// Changing the hash function would lock out every customer, unless the record format
    /// identifies which function was used.
    #[test]
    fn hashes_stay_what_they_are() {
        let Hashed { hash, .. } = Hashed::new("correct horse", [7; 16]);
        let expected = "7132e6a6028b7abb94eb36beb767146777cd7c75426211a827c8a7a5c50d7307";
        assert_eq!(hex::encode(hash), expected);
    }
}
