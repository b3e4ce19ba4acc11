//! References to OCI artifacts: `oci://HOST/NAME:TAG` or `oci://HOST/NAME@sha256:DIGEST`.

use std::fmt;
use std::str::FromStr;

use sha2::{Digest, Sha256};

use super::error::InvalidValue;

/// Prefix that distinguishes a reference from a path in a cluster file.
pub(crate) const SCHEME: &str = "oci://";
const SHA256: &str = "sha256:";
/// The default tag.
const LATEST: &str = "latest";
/// Limit set by the OCI distribution specification.
const TAG_CHARACTERS_MAX: usize = 128;

/// A reference to an artifact in an OCI registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Artifact {
    /// The registry's host, with its port unless that is the default.
    pub registry: String,
    /// The repository name, which may contain slashes.
    pub name: String,
    /// A mutable tag, or `sha256:` followed by the digest.
    pub version: String,
}

impl Artifact {
    /// Returns whether the reference is pinned to a digest.
    #[must_use]
    pub fn is_pinned(&self) -> bool {
        self.version.starts_with(SHA256)
    }

    /// Returns the file name for the pulled component, which is unique per artifact.
    #[must_use]
    pub fn file(&self) -> String {
        let last = self.name.rsplit('/').next().unwrap_or_default();
        let digest = hex::encode(Sha256::digest(self.to_string()));
        format!("{last}-{}.wasm", &digest[..12])
    }
}

impl fmt::Display for Artifact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.is_pinned() { '@' } else { ':' };
        let Self {
            registry,
            name,
            version,
        } = self;
        write!(f, "{registry}/{name}{separator}{version}")
    }
}

impl FromStr for Artifact {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let invalid = |what: &str| {
            InvalidValue(format!(
                "{text:?} {what}; for example, write \"ghcr.io/ann/greeter:1.0\" or \"ghcr.io/ann/greeter@sha256:…\""
            ))
        };
        let rest = text.strip_prefix(SCHEME).unwrap_or(text);
        let (rest, digest) = match rest.split_once('@') {
            Some((rest, digest)) => (rest, Some(digest)),
            None => (rest, None),
        };
        let (registry, name) = rest.split_once('/').unwrap_or_default();
        // Otherwise `ann/greeter` would be fetched from a machine called `ann`.
        let is_host = registry == "localhost" || registry.contains(['.', ':']);
        let plain = |c: char| c.is_ascii_alphanumeric() || ".-:[]".contains(c);
        if !is_host || !registry.chars().all(plain) {
            return Err(invalid("does not begin with a registry"));
        }
        let (name, tag) = match name.rsplit_once(':') {
            Some((name, tag)) => (name, tag),
            None => (name, LATEST),
        };
        let is_part = |part: &str| {
            let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-".contains(c);
            part.starts_with(|c: char| c.is_ascii_alphanumeric()) && part.chars().all(fits)
        };
        if !name.split('/').all(is_part) {
            return Err(invalid("has an invalid repository name"));
        }
        let letter = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        if tag.is_empty() || tag.len() > TAG_CHARACTERS_MAX || !tag.chars().all(letter) {
            return Err(invalid("has an invalid tag"));
        }
        let version = match digest {
            None => tag,
            Some(digest) => {
                let digits = digest.strip_prefix(SHA256).unwrap_or_default();
                let is_digit = |c: char| c.is_ascii_digit() || ('a'..='f').contains(&c);
                if digits.len() != 64 || !digits.chars().all(is_digit) {
                    return Err(invalid("has no sha256 digest after @"));
                }
                digest
            }
        };
        Ok(Self {
            registry: registry.to_owned(),
            name: name.to_owned(),
            version: version.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    #[test]
    fn names_are_read_and_written_the_same() {
        let digest = "0a".repeat(32);
        for (text, shown) in [
            ("oci://ghcr.io/ann/greeter:1.0", "ghcr.io/ann/greeter:1.0"),
            ("localhost:5000/greeter", "localhost:5000/greeter:latest"),
            ("[::1]:5000/a/b/c:x", "[::1]:5000/a/b/c:x"),
            (
                &format!("ghcr.io/greeter:1.0@sha256:{digest}"),
                &format!("ghcr.io/greeter@sha256:{digest}"),
            ),
        ] {
            let artifact: Artifact = text.parse().expect(text);
            assert_eq!(artifact.to_string(), shown);
            assert_eq!(artifact.is_pinned(), text.contains('@'));
        }
    }

    #[test]
    fn two_artifacts_have_two_files() {
        let file = |text: &str| text.parse::<Artifact>().expect(text).file();
        assert_ne!(file("a.io/x/greeter:1"), file("a.io/y/greeter:1"));
        assert_ne!(file("a.io/greeter:1"), file("a.io/greeter:2"));
        assert!(file("a.io/x/greeter").starts_with("greeter-"));
    }

    #[test]
    fn what_is_wrong_is_said() {
        check(
            "ann/greeter",
            expect![[r#""ann/greeter" does not begin with a registry"#]],
        );
        check(
            "oci://greeter",
            expect![[r#""oci://greeter" does not begin with a registry"#]],
        );
        check(
            "a.io/",
            expect![[r#""a.io/" has an invalid repository name"#]],
        );
        check(
            "a.io/../x",
            expect![[r#""a.io/../x" has an invalid repository name"#]],
        );
        check(
            "a.io/Greeter",
            expect![[r#""a.io/Greeter" has an invalid repository name"#]],
        );
        check("a.io/x:", expect![[r#""a.io/x:" has an invalid tag"#]]);
        check(
            "a.io/x@sha256:12",
            expect![[r#""a.io/x@sha256:12" has no sha256 digest after @"#]],
        );
        check(
            "a.io\r\n/x",
            expect![[r#""a.io\r\n/x" does not begin with a registry"#]],
        );
    }

    #[track_caller]
    fn check(text: &str, expected: Expect) {
        let error = text.parse::<Artifact>().expect_err(text).to_string();
        expected.assert_eq(error.split("; ").next().unwrap_or_default());
    }
}
