//! File system paths and URL prefixes in the cluster file.

use std::path::{Path, PathBuf};

use super::error::InvalidValue;
use super::kind::Kind;
use bookshop_os::process;

/// Parses a URL path prefix: `/`, or a path such as `/api` without a trailing slash.
///
/// # Errors
/// The prefix is invalid. The error suggests a correction.
pub(super) fn url_prefix(text: &str) -> Result<String, InvalidValue> {
    // Wildcard suffixes used by other platforms.
    let all = ["/...", "/*", "/**"];
    if let Some(above) = all.iter().find_map(|all| text.strip_suffix(all)) {
        let meant = if above.is_empty() { "/" } else { above };
        return Err(InvalidValue(format!(
            "{text:?} has a wildcard, but a path already matches everything below it; write {meant:?}"
        )));
    }
    if is_prefix(text) {
        return Ok(text.to_owned());
    }
    let names: Vec<_> = text.split('/').filter(|name| !name.is_empty()).collect();
    let meant = format!("/{}", names.join("/"));
    Err(Kind::UrlPath.invalid(text, is_prefix(&meant).then_some(meant.as_str())))
}

/// Returns whether requests can match this prefix. Only characters that need no escaping in a URL
/// are allowed.
fn is_prefix(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-._~!$&'()*+,;=:@".contains(c);
    let name =
        |name: &str| !name.is_empty() && name != "." && name != ".." && name.chars().all(plain);
    text == "/"
        || text
            .strip_prefix('/')
            .is_some_and(|names| names.split('/').all(name))
}

/// Parses a local file or directory path.
///
/// # Errors
/// The path is empty or is a URL.
pub(super) fn file(text: &str) -> Result<String, InvalidValue> {
    if text.contains("://") {
        let message = format!("{text:?} is not on this machine; fetch the file and write its path");
        return Err(InvalidValue(message));
    }
    if text.is_empty() || text.contains('\0') {
        Err(Kind::Path.invalid(text, None))
    } else {
        Ok(text.to_owned())
    }
}

/// Prefix of paths in the user's home directory, as in a shell.
const HOME: &str = "~/";

/// Returns whether a configured path is in the user's home directory.
pub(super) fn is_at_home(text: &str) -> bool {
    text.starts_with(HOME)
}

/// Resolves a configured path against `folder`, the cluster file's directory, or against the
/// current user's home directory.
pub(super) fn at(folder: &Path, text: &str) -> PathBuf {
    // Without `HOME`, `~` is an ordinary name.
    let home = process::variable("HOME").filter(|home| !home.is_empty());
    match (text.strip_prefix(HOME), home) {
        (Some(rest), Some(home)) => Path::new(&home).join(rest),
        (Some(_) | None, _) => folder.join(text),
    }
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    #[test]
    fn prefixes_are_kept_as_they_are() {
        for prefix in ["/", "/api", "/api/v1", "/a-b_c.d~e"] {
            assert_eq!(url_prefix(prefix).expect(prefix), prefix);
        }
    }

    #[test]
    fn a_wrong_prefix_is_answered_with_the_nearest_right_one() {
        check("/api/", expect![[r#"for example "/api""#]]);
        check("api//v1", expect![[r#"for example "/api/v1""#]]);
        check("", expect![[r#"for example "/""#]]);
        check("/a b", expect![[r#"for example "/api""#]]);
        check("/a/../b", expect![[r#"for example "/api""#]]);
        check("/a?b", expect![[r#"for example "/api""#]]);
    }

    #[test]
    fn a_path_begins_at_the_file_at_the_root_or_at_home() {
        let home = process::variable("HOME").expect("HOME is set");
        let at = |text| at(Path::new("config"), text);
        assert_eq!(at("data"), Path::new("config/data"));
        assert_eq!(at("/data"), Path::new("/data"));
        assert_eq!(at("~/shop"), Path::new(&home).join("shop"));
        assert_eq!(at("./~/shop"), Path::new("config/./~/shop"));
        assert_eq!(at("~shop"), Path::new("config/~shop"));
    }

    #[test]
    fn files_are_on_this_machine() {
        assert!(file("../a b/c.wasm").is_ok());
        assert!(file("").is_err());
        expect![[
            r#""oci://registry/name" is not on this machine; fetch the file and write its path"#
        ]]
        .assert_eq(
            &file("oci://registry/name")
                .expect_err("elsewhere")
                .to_string(),
        );
    }

    #[test]
    fn a_wildcard_of_other_platforms_is_explained() {
        for (written, meant) in [("/api/...", "/api"), ("/...", "/"), ("/a/b/*", "/a/b")] {
            let message = url_prefix(written).expect_err("refused").to_string();
            assert!(message.ends_with(&format!("write {meant:?}")), "{message}");
        }
    }

    #[track_caller]
    fn check(prefix: &str, expected: Expect) {
        let message = url_prefix(prefix).expect_err("not a prefix").to_string();
        expected.assert_eq(message.rsplit(", ").next().unwrap_or_default());
    }
}
