//! Runs external commands and prints their command lines.

use crate::prerequisites;
use anyhow::{Context, Result};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// Builds a command for the cargo that runs xtask, so that nested calls use the same toolchain.
pub fn cargo(root: &Path, arguments: &[&str]) -> Command {
    program(
        root,
        &std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned()),
        arguments,
    )
}

/// Builds a command that runs in `directory`, with the installed tools on its `PATH`.
pub fn program(directory: &Path, name: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(name);
    command.args(arguments).current_dir(directory);
    let path = std::env::var_os("PATH").unwrap_or_default();
    let go = crate::root().map(|root| root.join(prerequisites::GO).join("bin"));
    if let Ok(path) = std::env::join_paths(std::env::split_paths(&path).chain(go)) {
        command.env("PATH", path);
    }
    // Wasmtime would capture a native backtrace for every guest error.
    command.env_remove("RUST_BACKTRACE");
    // `cargo run` sets these for this package. Other packages' build scripts would see them change,
    // and rerun whenever `cargo` and `cargo xtask` alternate.
    let of_this_package = |name: &str| {
        name.starts_with("CARGO_PKG_")
            || name.starts_with("CARGO_MANIFEST_")
            || name == "CARGO_BIN_NAME"
    };
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| of_this_package(name)) {
        command.env_remove(name);
    }
    command
}

/// Runs a command to completion on this terminal, and returns whether it succeeded.
pub fn succeeds(mut command: Command) -> Result<bool> {
    announce(&command);
    let status = command
        .status()
        .with_context(|| format!("cannot run {}", command.get_program().display()))?;
    Ok(status.success())
}

/// The stream that [`watch`] captures. The other one goes to the terminal unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Standard output.
    Output,
    /// Standard error.
    Error,
}

/// Runs a command to completion, and returns whether it succeeded. Passes each line of `stream` to
/// `each`, then prints it.
pub fn watch(mut command: Command, stream: Stream, mut each: impl FnMut(&str)) -> Result<bool> {
    announce(&command);
    match stream {
        Stream::Output => command.stdout(Stdio::piped()),
        Stream::Error => command.stderr(Stdio::piped()),
    };
    let mut child = command
        .spawn()
        .with_context(|| format!("cannot run {}", command.get_program().display()))?;
    let lines: Box<dyn BufRead> = match stream {
        Stream::Output => Box::new(BufReader::new(
            child.stdout.take().expect("stdout should be piped"),
        )),
        Stream::Error => Box::new(BufReader::new(
            child.stderr.take().expect("stderr should be piped"),
        )),
    };
    for line in lines.split(b'\n') {
        // A test may print anything, so a line may not be UTF-8.
        let line = String::from_utf8_lossy(&line.context("cannot read the command's output")?)
            .into_owned();
        each(&line);
        println!("{line}");
    }
    Ok(child.wait()?.success())
}

/// Returns a command's stdout, or `None` if it cannot run or fails.
pub fn output(mut command: Command) -> Option<String> {
    let output = command.stderr(Stdio::null()).output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

fn announce(command: &Command) {
    let arguments: Vec<_> = command
        .get_args()
        .map(|argument| argument.to_string_lossy())
        .collect();
    let name = Path::new(command.get_program())
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    println!("$ {name} {}", arguments.join(" "));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_installed_go_is_found_from_any_directory() {
        let root = crate::root().expect("cargo runs the tests");
        let command = program(&root.join("components"), "go", &[]);
        let path = command.get_envs().find(|(name, _)| *name == "PATH");
        let path = path.and_then(|(_, value)| value).expect("PATH is set");
        let last = std::env::split_paths(path).last();
        assert_eq!(last, Some(root.join("target/go/bin")));
    }
}
