//! Tests of the formats and limits, against hashes that other libraries made.

use super::*;
use bookshop_os::fake::SeededEntropy;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

const PASSWORD: &str = "sala sõna 📚";
/// The salt and the output of a PHC string, 16 and 32 bytes long.
const TAIL: &str = "$AAECAwQFBgcICQoLDA0ODw$MYBnUN+TrReZl2dy0iFfZJBmLkVtYtmXZykDm2Bi0y0";

fn vectors() -> Vec<&'static str> {
    let lines = include_str!("vectors.txt").lines();
    lines.filter(|line| !line.starts_with('#')).collect()
}

fn verify(password: &str, hash: &str) -> Result<bool, PasswordError> {
    let stored = StoredHash::parse(hash)?;
    stored.derivation.check(password.as_bytes())?;
    Ok(stored.matches(&stored.derivation.derive(password.as_bytes())?))
}

#[test]
fn hashes_of_other_libraries_match_only_their_password() {
    for hash in vectors() {
        assert_eq!(verify(PASSWORD, hash), Ok(true), "{hash}");
        assert_eq!(verify(PASSWORD, &format!("{hash}  \r\n")), Ok(true));
        for wrong in ["", "sala sõna", "Sala sõna 📚"] {
            assert_eq!(verify(wrong, hash), Ok(false), "{hash}");
        }
    }
}

#[test]
fn bcrypt_reads_the_first_72_bytes_of_a_password() {
    let long = "$2b$04$.8fN6xU5Ce7Ji1bAs4qfgOxj2kh.VTC.msh768FK9Yqe2BBuIXgrq";
    for (bytes, matches) in [(71, false), (72, true), (73, true), (4096, true)] {
        assert_eq!(verify(&"x".repeat(bytes), long), Ok(matches), "{bytes}");
    }
    let empty = "$2b$04$H/N4zWGEKtCZBgayltJGW.2cMjK8Hc8QAFmT6mg4JA1DaoMD9vLmK";
    assert_eq!(verify("", empty), Ok(true));
}

#[test]
fn a_new_hash_equals_that_of_the_reference_implementation() {
    let entropy = SeededEntropy::new(1);
    let mut derivation = Derivation::recommended(&entropy);
    assert_ne!(derivation.salt, Derivation::recommended(&entropy).salt);
    derivation.salt = (0..16).collect();
    let output = derivation.derive(PASSWORD.as_bytes()).unwrap();
    let expected = format!("$argon2id$v=19$m=19456,t=2,p=1{TAIL}");
    assert_eq!(format::recommended(&derivation.salt, &output), expected);
}

#[test]
fn only_argon2id_at_the_current_cost_or_more_is_recommended() {
    let check = |head: &str, tail: &str, expected: bool| {
        let stored = StoredHash::parse(&format!("{head}{tail}")).unwrap();
        assert_eq!(stored.derivation.is_recommended(), expected, "{head}{tail}");
    };
    check("$argon2id$v=19$m=19456,t=2,p=1", TAIL, true);
    check("$argon2id$v=19$m=65536,t=1,p=4", TAIL, true);
    check("$argon2id$v=19$m=19456,t=1,p=1", TAIL, false);
    check("$argon2id$v=19$m=19455,t=9,p=1", TAIL, false);
    check("$argon2id$v=16$m=19456,t=2,p=1", TAIL, false);
    check("$argon2i$v=19$m=19456,t=2,p=1", TAIL, false);
    check("$scrypt$ln=17,r=8,p=1", TAIL, false);
    let short_salt = TAIL.replace("AAECAwQFBgcI", "");
    check("$argon2id$v=19$m=19456,t=2,p=1", &short_salt, false);
}

#[test]
fn costs_are_accepted_up_to_their_limits_and_refused_beyond() {
    let check = |form: &str, accepted: u32, refused: u32, message: &str| {
        let memory_kib = |value: u32| {
            let text = form.replace('#', &value.to_string());
            let tail = if form.starts_with("$2b") { "" } else { TAIL };
            StoredHash::parse(&(text + tail)).unwrap().memory_kib()
        };
        assert!(memory_kib(accepted).unwrap() <= 257 << 10, "{form}");
        let error = memory_kib(refused).unwrap_err().to_string();
        assert!(error.contains(message), "{form}: {error}");
    };
    check("$argon2id$m=#,t=1,p=1", 262_144, 262_145, "8 to 262144");
    check("$argon2id$m=#,t=1,p=2", 16, 15, "m must be from 16");
    check("$argon2id$m=65536,t=#,p=1", 32, 33, "m * t must be");
    check("$argon2id$m=65536,t=#,p=1", 1, 0, "m * t must be");
    check("$argon2id$m=65536,t=1,p=#", 64, 65, "p must be from 1");
    check("$scrypt$ln=#,r=8,p=1", 18, 19, "n * r must be");
    check("$scrypt$ln=#,r=8,p=1", 1, 0, "a power of two");
    check("$scrypt$ln=17,r=8,p=#", 8, 9, "n * r * p must be");
    check("$scrypt$ln=1,r=#,p=1", 64, 65, "r must be from 1 to 64");
    check("$scrypt$ln=1,r=1,p=#", 64, 65, "p must be from 1 to 64");
    check("$pbkdf2-sha256$#", 5_000_000, 5_000_001, "1 to 5000000");
    check("$pbkdf2-sha256$#", 1, 0, "1 to 5000000");
    // 32 bytes are two blocks of SHA-1.
    check("$pbkdf2$#", 2_500_000, 2_500_001, "1 to 2500000");
    let bcrypt = format!("$2b$#${}", ".".repeat(53));
    check(&bcrypt, 15, 16, "cost must be from 4 to 15");
    check(&bcrypt, 4, 3, "cost must be from 4 to 15");
}

#[test]
fn passwords_salts_and_outputs_have_a_maximum_length() {
    let is_accepted = |password: usize, salt: usize, output: usize| {
        let algorithm = Algorithm::Scrypt { n: 2, r: 1, p: 1 };
        let derivation = Derivation::new(algorithm, vec![0; salt], output);
        derivation.check(&vec![0; password]).is_ok()
    };
    assert!(is_accepted(4096, 1024, 1024) && is_accepted(0, 0, 1));
    assert!(!is_accepted(4097, 0, 1) && !is_accepted(0, 1025, 1));
    assert!(!is_accepted(0, 0, 1025) && !is_accepted(0, 0, 0));
}

#[test]
fn a_malformed_hash_is_an_error_and_never_a_match() {
    let check = |text: &str, expected| assert_eq!(verify("", text), Err(expected), "{text}");
    for text in ["", "secret", "$", "$2x$04$a", "md5$a$b", "!unusable"] {
        check(text, PasswordError::UnknownFormat);
    }
    let too_long = format!("$pbkdf2$1$${}", "A".repeat(4096));
    check(&too_long, PasswordError::UnknownFormat);
    for costs in [
        "m=8,t=1",
        "m=8,t=1,t=1",
        "m=8,t=1,p=1,data=AA",
        "m=+8,t=1,p=1",
    ] {
        let text = format!("$argon2id$v=19${costs}{TAIL}");
        check(&text, PasswordError::Malformed("argon2"));
    }
    for text in ["$pbkdf2$1$$", "pbkdf2_sha256$1$a$", "pbkdf2:sha256:1$a$"] {
        check(text, PasswordError::Malformed("PBKDF2"));
    }
    let wrong_length = format!("$pbkdf2-sha256$i=1,l=64{TAIL}");
    check(&wrong_length, PasswordError::Malformed("PBKDF2"));
    let overflow = format!("$scrypt$ln=32,r=1,p=1{TAIL}");
    check(&overflow, PasswordError::Malformed("scrypt"));
    check("$2b$04$õõõõõõõõõõõõõ", PasswordError::Malformed("bcrypt"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 1000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_formatted_hash_parses_to_its_parts(salt: [u8; 16], output: [u8; 32]) {
        let stored = StoredHash::parse(&format::recommended(&salt, &output)).unwrap();
        prop_assert!(stored.derivation.is_recommended());
        prop_assert_eq!(&stored.derivation.salt, &salt);
        prop_assert!(stored.matches(&output) && !stored.matches(&output[..31]));
    }

    /// Whatever passes the parser and the limits can be computed.
    #[test]
    fn a_damaged_hash_is_refused_or_rejects_a_wrong_password(
        hash in select(vectors()),
        at: Index,
        removed in prop_oneof![0..3_usize, 0..200_usize],
        inserted in "[$,=:.+/0-2aAõ]?",
    ) {
        let (head, tail) = hash.split_at(at.index(hash.len()));
        let damaged = format!("{head}{inserted}{}", tail.get(removed..).unwrap_or_default());
        // One more digit in bcrypt's cost would take seconds.
        prop_assume!(!damaged.contains("$14$") && !damaged.contains("$15$"));
        let verified = verify("wrong", &damaged);
        prop_assert!(!matches!(verified, Ok(true) | Err(PasswordError::Failed(_))), "{verified:?}");
    }
}
