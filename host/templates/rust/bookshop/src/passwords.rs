//! Password hashing. The host does the work, so it does not count towards `limits.cpu`.

use crate::{ErrorKind, Result, platform};

/// Hashes a password with argon2id and a random salt.
#[track_caller]
pub fn hash(password: &str) -> Result<String> {
    Ok(platform::passwords::hash(password).map_err(ErrorKind::Password)?)
}

/// Returns whether a password matches an argon2, bcrypt, scrypt or PBKDF2 hash.
#[track_caller]
pub fn verify(password: &str, hash: &str) -> Result<bool> {
    Ok(platform::passwords::verify(password, hash).map_err(ErrorKind::Password)?)
}

/// Returns whether to replace a stored hash with a new one after a successful login.
pub fn needs_rehash(hash: &str) -> bool {
    platform::passwords::needs_rehash(hash)
}
