//! Function and interface names: version compatibility, and the interfaces that the host provides.

use std::fmt;

/// A function that a service exports.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FunctionName {
    /// The interface with its compatible version, for example `bookshop:shop/orders@0.1`. Empty for
    /// a function outside any interface.
    pub interface: String,
    /// The function, for example `place`.
    pub function: String,
}

impl fmt::Display for FunctionName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.interface.is_empty() {
            formatter.write_str(&self.function)
        } else {
            write!(formatter, "{}.{}", self.interface, self.function)
        }
    }
}

/// Returns the name by which interfaces are matched, with the version reduced to its
/// semver-compatible prefix.
///
/// `a:b/c@1.2.3` → `a:b/c@1`, `a:b/c@0.1.5` → `a:b/c@0.1`. `0.0.x` versions, pre-releases and
/// unversioned names are unchanged.
#[must_use]
pub fn compatible(name: &str) -> String {
    let Some((path, version)) = name.split_once('@') else {
        return name.to_owned();
    };
    let parts: Vec<&str> = version.split('.').collect();
    match parts.as_slice() {
        _ if version.contains('-') => name.to_owned(),
        ["0", "0", _] => name.to_owned(),
        ["0", minor, _] => format!("{path}@0.{minor}"),
        [major, _, _] => format!("{path}@{major}"),
        _ => name.to_owned(),
    }
}

/// Returns the name without its version.
#[must_use]
pub fn without_version(name: &str) -> &str {
    name.split_once('@').map_or(name, |(path, _)| path)
}

/// Returns whether the host, rather than a service, provides this interface.
#[must_use]
pub fn is_platform(name: &str) -> bool {
    name.starts_with("wasi:") || name.starts_with("bookshop:platform/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(name: &str, expected: &str) {
        assert_eq!(compatible(name), expected);
    }

    #[test]
    fn versions_are_reduced_to_what_is_compatible() {
        check("a:b/c@1.2.3", "a:b/c@1");
        check("a:b/c@0.1.5", "a:b/c@0.1");
        check("a:b/c@0.0.5", "a:b/c@0.0.5");
        check(
            "wasi:config/store@0.2.0-rc.1",
            "wasi:config/store@0.2.0-rc.1",
        );
        check("a:b/c", "a:b/c");
    }
}
