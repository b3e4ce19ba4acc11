//! The key derivation functions and the limits on their cost.
//!
//! The parameters come from a guest, and often from its database. The limits keep one computation
//! to a few seconds, because nothing can interrupt it.

use super::Digest;
use bookshop_os::Entropy;
use bookshop_os::task::TaskError;
use ring::pbkdf2;
use sha2::{Digest as _, Sha256};
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

const PASSWORD_BYTES_MAX: u64 = 4096;
const SALT_BYTES_MAX: u64 = 1024;
const OUTPUT_BYTES_MAX: u64 = 1024;
const MEMORY_KIB_MAX: u64 = 256 << 10;
/// Maximum `p` of argon2, and maximum `r` and `p` of scrypt.
const WIDTH_MAX: u64 = 64;
/// Maximum `m` × `t`.
const ARGON2_WORK_MAX: u64 = 1 << 21;
const BCRYPT_COST_MAX: u64 = 15;
/// Maximum `n` × `r` × `p`.
const SCRYPT_WORK_MAX: u64 = 1 << 23;
/// Maximum iterations, summed over the blocks of the output.
const PBKDF2_WORK_MAX: u64 = 5_000_000;

/// bcrypt ignores the rest of a password.
const BCRYPT_KEY_BYTES: usize = 72;

/// The parameters of new hashes: OWASP's minimum for argon2id with two passes.
pub(super) const MEMORY_KIB: u32 = 19_456;
pub(super) const PASSES: u32 = 2;
const SALT_BYTES: usize = 16;
const OUTPUT_BYTES: usize = 32;

/// The reason that a hash was not computed. Guests receive the message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    /// The text does not start like any supported hash.
    #[error(
        "the hash has an unknown format; pass the password first, then a complete argon2, bcrypt, scrypt or PBKDF2 hash"
    )]
    UnknownFormat,
    /// The text starts like a hash of the named function, but is not one.
    #[error("the {0} hash is malformed; check that it was stored completely")]
    Malformed(&'static str),
    /// A parameter is invalid or too expensive.
    #[error("{what} must be from {} to {}", .range.start(), .range.end())]
    OutOfRange {
        /// The parameter.
        what: &'static str,
        /// Its allowed values.
        range: RangeInclusive<u64>,
    },
    /// The cost of scrypt is invalid.
    #[error("scrypt's n must be a power of two, such as 32768")]
    NotPowerOfTwo,
    /// The caller is a command of a replicated service.
    #[error(
        "a command of a replicated service must not wait for a password hash; compute it in a query, or in the service that calls this one"
    )]
    InCommand,
    /// The host is out of memory or is stopping.
    #[error("the host could not compute the hash: {0}")]
    Failed(String),
}

impl From<PasswordError> for String {
    fn from(error: PasswordError) -> Self {
        error.to_string()
    }
}

impl From<TaskError> for PasswordError {
    fn from(error: TaskError) -> Self {
        failed(error)
    }
}

fn failed(error: impl ToString) -> PasswordError {
    PasswordError::Failed(error.to_string())
}

/// A function and its cost, with the parameter names of its specification.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Algorithm {
    Argon2 {
        variant: argon2::Algorithm,
        version: argon2::Version,
        m: u32,
        t: u32,
        p: u32,
    },
    Bcrypt {
        cost: u32,
        /// Whether the key is the password's SHA-256 in hexadecimal, as in Django.
        is_prehashed: bool,
    },
    Scrypt {
        n: u32,
        r: u32,
        p: u32,
    },
    Pbkdf2 {
        digest: Digest,
        iterations: u32,
    },
}

/// All inputs of a computation except the password.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Derivation {
    pub algorithm: Algorithm,
    pub salt: Vec<u8>,
    pub output_bytes: usize,
}

impl Derivation {
    pub(super) fn new(algorithm: Algorithm, salt: Vec<u8>, output_bytes: usize) -> Self {
        Self {
            algorithm,
            salt,
            output_bytes,
        }
    }

    /// Returns the derivation for a new hash, with a random salt.
    pub(super) fn recommended(entropy: &dyn Entropy) -> Self {
        let mut salt = vec![0; SALT_BYTES];
        entropy.fill(&mut salt);
        let algorithm = Algorithm::Argon2 {
            variant: argon2::Algorithm::Argon2id,
            version: argon2::Version::V0x13,
            m: MEMORY_KIB,
            t: PASSES,
            p: 1,
        };
        Self::new(algorithm, salt, OUTPUT_BYTES)
    }

    /// Returns whether this is at least as strong as [`Self::recommended`]. More memory makes up
    /// for fewer passes.
    pub(super) fn is_recommended(&self) -> bool {
        let Algorithm::Argon2 {
            variant: argon2::Algorithm::Argon2id,
            version: argon2::Version::V0x13,
            m,
            t,
            ..
        } = self.algorithm
        else {
            return false;
        };
        m >= MEMORY_KIB
            && m.saturating_mul(t) >= MEMORY_KIB * PASSES
            && self.salt.len() >= SALT_BYTES
            && self.output_bytes >= OUTPUT_BYTES
    }

    /// Checks all limits without computing anything. Returns the memory needed, in KiB.
    pub(super) fn check(&self, password: &[u8]) -> Result<u32, PasswordError> {
        let (password, salt) = (password.len() as u64, self.salt.len() as u64);
        let output = self.output_bytes as u64;
        within("the password's bytes", password, 0..=PASSWORD_BYTES_MAX)?;
        within("the salt's bytes", salt, 0..=SALT_BYTES_MAX)?;
        within("the output's bytes", output, 1..=OUTPUT_BYTES_MAX)?;
        match self.algorithm {
            Algorithm::Argon2 { m, t, p, .. } => {
                let (lanes, work) = (u64::from(p), u64::from(m) * u64::from(t));
                within("the bytes of argon2's salt", salt, 8..=SALT_BYTES_MAX)?;
                within("argon2's p", lanes, 1..=WIDTH_MAX)?;
                within("argon2's m", m.into(), 8 * lanes..=MEMORY_KIB_MAX)?;
                within("argon2's m * t", work, 1..=ARGON2_WORK_MAX)?;
                Ok(m)
            }
            Algorithm::Bcrypt { cost, .. } => {
                within("bcrypt's cost", cost.into(), 4..=BCRYPT_COST_MAX)?;
                Ok(0)
            }
            Algorithm::Scrypt { n, r, p } => {
                if n < 2 || !n.is_power_of_two() {
                    return Err(PasswordError::NotPowerOfTwo);
                }
                within("scrypt's r", r.into(), 1..=WIDTH_MAX)?;
                within("scrypt's p", p.into(), 1..=WIDTH_MAX)?;
                // A block has 128 bytes.
                let blocks = u64::from(n) * u64::from(r);
                within("scrypt's n * r", blocks, 2..=MEMORY_KIB_MAX * 8)?;
                let work = blocks * u64::from(p);
                within("scrypt's n * r * p", work, 2..=SCRYPT_WORK_MAX)?;
                Ok(((n + p + 1) * r).div_ceil(8))
            }
            Algorithm::Pbkdf2 { digest, iterations } => {
                let blocks = output.div_ceil(digest.bytes() as u64);
                let range = 1..=PBKDF2_WORK_MAX / blocks;
                within("PBKDF2's iterations", iterations.into(), range)?;
                Ok(0)
            }
        }
    }

    /// Computes the output, which may take seconds. [`Self::check`] must have succeeded.
    pub(super) fn derive(&self, password: &[u8]) -> Result<Vec<u8>, PasswordError> {
        let (salt, mut output) = (self.salt.as_slice(), vec![0; self.output_bytes]);
        match self.algorithm {
            Algorithm::Argon2 {
                variant,
                version,
                m,
                t,
                p,
            } => {
                let parameters = argon2::Params::new(m, t, p, None).map_err(failed)?;
                argon2::Argon2::new(variant, version, parameters)
                    .hash_password_into(password, salt, &mut output)
                    .map_err(failed)?;
            }
            Algorithm::Bcrypt { cost, is_prehashed } => {
                let mut key = match is_prehashed {
                    true => hex::encode(Sha256::digest(password)).into_bytes(),
                    false => password.to_vec(),
                };
                // The key is a C string, including its terminator.
                key.push(0);
                key.truncate(BCRYPT_KEY_BYTES);
                output = bcrypt::bcrypt(cost, salt.try_into().map_err(failed)?, &key).to_vec();
                output.truncate(self.output_bytes);
            }
            Algorithm::Scrypt { n, r, p } => {
                let log_n = u8::try_from(n.trailing_zeros()).map_err(failed)?;
                let parameters = scrypt::Params::new(log_n, r, p).map_err(failed)?;
                scrypt::scrypt(password, salt, &parameters, &mut output).map_err(failed)?;
            }
            Algorithm::Pbkdf2 { digest, iterations } => {
                let hmac = match digest {
                    Digest::Sha1 => pbkdf2::PBKDF2_HMAC_SHA1,
                    Digest::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
                    Digest::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
                };
                let iterations = NonZeroU32::try_from(iterations).map_err(failed)?;
                pbkdf2::derive(hmac, iterations, salt, password, &mut output);
            }
        }
        Ok(output)
    }
}

impl Digest {
    /// Returns the size of the digest.
    pub(super) fn bytes(self) -> usize {
        match self {
            Self::Sha1 => 20,
            Self::Sha256 => 32,
            Self::Sha512 => 64,
        }
    }
}

fn within(what: &'static str, value: u64, range: RangeInclusive<u64>) -> Result<(), PasswordError> {
    match range.contains(&value) {
        true => Ok(()),
        false => Err(PasswordError::OutOfRange { what, range }),
    }
}
