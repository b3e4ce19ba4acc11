//! The `lints` step: runs clippy on every target, and fails on any warning.
//!
//! `cargo clippy` checks every dependency and every crate a second time. In CI, clippy therefore
//! compiles the host and its tests itself, and this step reads the warnings that cargo has stored.

use super::Profile;
use crate::command::succeeds;
use anyhow::{Context, Result};
use serde_json::Value;
use std::process::Stdio;

/// Lints `packages` and returns whether they are clean.
///
/// # Errors
/// Cargo cannot be run.
pub fn run(profile: &Profile, packages: &[&str]) -> Result<bool> {
    if !profile.compiles_with_clippy(packages) {
        let mut clippy = profile.cargo(&["clippy", "--release", "--all-targets"], packages);
        clippy.args(["--", "--deny", "warnings"]);
        return succeeds(clippy);
    }
    let arguments = ["build", "--release", "--all-targets"];
    let mut build = profile.cargo(&arguments, packages);
    build.arg("--message-format=json").stderr(Stdio::inherit());
    let built = build.output().context("cannot run cargo")?;
    let found = diagnostics(&String::from_utf8_lossy(&built.stdout));
    for diagnostic in &found {
        println!("{diagnostic}");
    }
    Ok(built.status.success() && found.is_empty())
}

/// Returns the compiler's warnings and errors among cargo's JSON messages.
fn diagnostics(messages: &str) -> Vec<String> {
    let messages = messages.lines();
    messages
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|it| it["reason"] == "compiler-message")
        .map(|it| it["message"]["rendered"].as_str().unwrap_or("").to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_warning_is_found_in_a_successful_build() {
        let clean = r#"{"reason":"compiler-artifact","fresh":true}
{"reason":"build-finished","success":true}"#;
        let warning = r#"{"reason":"compiler-message","message":{"rendered":"warning: unused"}}"#;
        assert!(diagnostics(clean).is_empty());
        let found = diagnostics(&format!("{warning}\n{clean}"));
        assert_eq!(found, ["warning: unused"]);
    }
}
