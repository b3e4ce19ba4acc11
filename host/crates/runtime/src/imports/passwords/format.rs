//! Parses stored password hashes: PHC strings, bcrypt, and the formats of passlib, Django and
//! Werkzeug. It checks only the syntax; [`derivation`](super::derivation) limits the cost.

use super::Digest;
use super::derivation::{Algorithm, Derivation, MEMORY_KIB, PASSES, PasswordError};
use data_encoding::{BASE64_NOPAD, Encoding, Specification};
use std::sync::LazyLock;
use subtle::ConstantTimeEq;

/// Enough for the longest salt and output.
const TEXT_BYTES_MAX: usize = 4096;
/// A shorter output is probably truncated, and wrong passwords could match it.
const OUTPUT_BYTES_MIN: usize = 16;
/// The size of scrypt's output in Django and Werkzeug.
const SCRYPT_OUTPUT_BYTES: usize = 64;

static BCRYPT_BASE64: LazyLock<Encoding> = LazyLock::new(|| {
    let mut base64 = Specification::new();
    let symbols = ('.'..='/').chain('A'..='Z').chain('a'..='z');
    base64.symbols = symbols.chain('0'..='9').collect();
    // Some generators leave random bits at the end of the salt.
    base64.check_trailing_bits = false;
    base64.encoding().expect("64 distinct symbols")
});

/// A parsed password hash. Public for the fuzz target.
pub struct StoredHash {
    pub(super) derivation: Derivation,
    output: Vec<u8>,
}

impl StoredHash {
    /// Parses a hash, ignoring surrounding whitespace such as the padding of a `CHAR` column.
    ///
    /// # Errors
    /// [`PasswordError::UnknownFormat`] or [`PasswordError::Malformed`].
    pub fn parse(text: &str) -> Result<Self, PasswordError> {
        let text = text.trim_ascii();
        if text.len() > TEXT_BYTES_MAX {
            return Err(PasswordError::UnknownFormat);
        }
        let fields: Vec<&str> = text.split('$').collect();
        let (name, parsed) = match fields.as_slice() {
            // Django puts its name for the hasher before a standard string.
            ["" | "argon2", id, rest @ ..] if id.starts_with("argon2") => {
                ("argon2", argon2(id, rest))
            }
            ["", "2a" | "2b" | "2y", rest @ ..] | ["bcrypt", "", "2a" | "2b" | "2y", rest @ ..] => {
                ("bcrypt", bcrypt(rest, false))
            }
            ["bcrypt_sha256", "", "2a" | "2b" | "2y", rest @ ..] => ("bcrypt", bcrypt(rest, true)),
            ["", "scrypt", rest @ ..] => ("scrypt", phc_scrypt(rest)),
            ["scrypt", rest @ ..] => ("scrypt", django_scrypt(rest)),
            [id, ..] if id.starts_with("scrypt:") => ("scrypt", werkzeug(&fields)),
            ["", id, rest @ ..] if id.starts_with("pbkdf2") => ("PBKDF2", phc_pbkdf2(id, rest)),
            [id, rest @ ..] if id.starts_with("pbkdf2_") => ("PBKDF2", django_pbkdf2(id, rest)),
            [id, ..] if id.starts_with("pbkdf2:") => ("PBKDF2", werkzeug(&fields)),
            _ => return Err(PasswordError::UnknownFormat),
        };
        parsed.ok_or(PasswordError::Malformed(name))
    }

    /// Checks the cost against the limits. Returns the memory that verification needs, in KiB.
    ///
    /// # Errors
    /// A parameter is invalid or too expensive.
    pub fn memory_kib(&self) -> Result<u32, PasswordError> {
        self.derivation.check(b"")
    }

    /// Compares a derived output with the stored one in constant time.
    #[must_use]
    pub fn matches(&self, derived: &[u8]) -> bool {
        self.output.ct_eq(derived).into()
    }

    fn new(algorithm: Algorithm, salt: impl Into<Vec<u8>>, output: Vec<u8>) -> Option<Self> {
        let derivation = Derivation::new(algorithm, salt.into(), output.len());
        (output.len() >= OUTPUT_BYTES_MIN).then_some(Self { derivation, output })
    }

    /// For Django and Werkzeug, whose salt is text and whose output has a fixed size.
    fn fixed(algorithm: Algorithm, salt: &str, output: Vec<u8>) -> Option<Self> {
        let bytes = match algorithm {
            Algorithm::Pbkdf2 { digest, .. } => digest.bytes(),
            _ => SCRYPT_OUTPUT_BYTES,
        };
        Self::new(algorithm, salt, output).filter(|it| it.output.len() == bytes)
    }
}

/// Formats the output of [`Derivation::recommended`] as a PHC string.
pub(super) fn recommended(salt: &[u8], output: &[u8]) -> String {
    let (salt, output) = (BASE64_NOPAD.encode(salt), BASE64_NOPAD.encode(output));
    format!("$argon2id$v=19$m={MEMORY_KIB},t={PASSES},p=1${salt}${output}")
}

fn argon2(id: &str, fields: &[&str]) -> Option<StoredHash> {
    let (version, costs, salt, output) = match fields {
        ["v=19", costs, salt, output] => (argon2::Version::V0x13, costs, salt, output),
        ["v=16", costs, salt, output] | [costs, salt, output] => {
            (argon2::Version::V0x10, costs, salt, output)
        }
        _ => return None,
    };
    let [m, t, p] = parameters(costs, ["m", "t", "p"])?;
    let algorithm = Algorithm::Argon2 {
        variant: id.parse().ok()?,
        version,
        m,
        t,
        p,
    };
    StoredHash::new(algorithm, base64(salt)?, base64(output)?)
}

fn bcrypt(fields: &[&str], is_prehashed: bool) -> Option<StoredHash> {
    let [cost, rest] = fields else { return None };
    let (salt, output) = rest.as_bytes().split_at_checked(22)?;
    let cost = number(cost).filter(|_| output.len() == 31)?;
    let decode = |text| BCRYPT_BASE64.decode(text).ok();
    let algorithm = Algorithm::Bcrypt { cost, is_prehashed };
    StoredHash::new(algorithm, decode(salt)?, decode(output)?)
}

fn phc_scrypt(fields: &[&str]) -> Option<StoredHash> {
    let [costs, salt, output] = fields else {
        return None;
    };
    let [log_n, r, p] = parameters(costs, ["ln", "r", "p"])?;
    let n = 1_u32.checked_shl(log_n)?;
    let algorithm = Algorithm::Scrypt { n, r, p };
    StoredHash::new(algorithm, base64(salt)?, base64(output)?)
}

fn django_scrypt(fields: &[&str]) -> Option<StoredHash> {
    let [n, salt, r, p, output] = fields else {
        return None;
    };
    StoredHash::fixed(scrypt(n, r, p)?, salt, base64(output)?)
}

fn phc_pbkdf2(id: &str, fields: &[&str]) -> Option<StoredHash> {
    let [costs, salt, output] = fields else {
        return None;
    };
    let digest = match id {
        "pbkdf2" => "sha1",
        _ => id.strip_prefix("pbkdf2-")?,
    };
    let output = base64(output)?;
    // passlib writes only the number. PHC names it, and may add the length.
    let costs = costs.strip_prefix("i=").unwrap_or(costs);
    let length = format!(",l={}", output.len());
    let iterations = costs.strip_suffix(&length).unwrap_or(costs);
    StoredHash::new(pbkdf2(digest, iterations)?, base64(salt)?, output)
}

fn django_pbkdf2(id: &str, fields: &[&str]) -> Option<StoredHash> {
    let [iterations, salt, output] = fields else {
        return None;
    };
    let algorithm = pbkdf2(id.strip_prefix("pbkdf2_")?, iterations)?;
    StoredHash::fixed(algorithm, salt, base64(output)?)
}

fn werkzeug(fields: &[&str]) -> Option<StoredHash> {
    let [method, salt, output] = fields else {
        return None;
    };
    let algorithm = match method.split(':').collect::<Vec<_>>()[..] {
        ["scrypt", n, r, p] => scrypt(n, r, p)?,
        ["pbkdf2", digest, iterations] => pbkdf2(digest, iterations)?,
        _ => return None,
    };
    StoredHash::fixed(algorithm, salt, hex::decode(output).ok()?)
}

fn scrypt(n: &str, r: &str, p: &str) -> Option<Algorithm> {
    let (n, r, p) = (number(n)?, number(r)?, number(p)?);
    Some(Algorithm::Scrypt { n, r, p })
}

fn pbkdf2(digest: &str, iterations: &str) -> Option<Algorithm> {
    let digest = match digest {
        "sha1" => Digest::Sha1,
        "sha256" => Digest::Sha256,
        "sha512" => Digest::Sha512,
        _ => return None,
    };
    let iterations = number(iterations)?;
    Some(Algorithm::Pbkdf2 { digest, iterations })
}

/// Parses `a=1,b=2,c=3` with exactly these names. Libraries disagree on the order.
fn parameters(text: &str, names: [&str; 3]) -> Option<[u32; 3]> {
    let pairs = || text.split(',');
    let [a, b, c] = names.map(|name| {
        let value = pairs().find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        number(value?)
    });
    (pairs().count() == names.len()).then_some([a?, b?, c?])
}

fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Decodes base64 with or without padding. passlib writes `.` for `+`.
fn base64(text: &str) -> Option<Vec<u8>> {
    let text = text.trim_end_matches('=').replace('.', "+");
    BASE64_NOPAD.decode(text.as_bytes()).ok()
}
