//! Paths of the build artifacts to measure, and of the benchmarks' data.

use crate::Outcome;
use std::path::PathBuf;

/// Returns the repository root.
#[must_use]
pub fn repository() -> PathBuf {
    let crate_folder = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    crate_folder
        .ancestors()
        .nth(2)
        .expect("tests/bench is two directories deep")
        .to_path_buf()
}

/// Returns the target directory. This binary runs from its `release` or `release/deps`.
///
/// # Errors
/// This binary was built with another profile, so its numbers would be meaningless.
pub fn target() -> Outcome<PathBuf> {
    let program = std::env::current_exe()?;
    let release = program
        .ancestors()
        .find(|folder| folder.ends_with("release"));
    let target = release.and_then(std::path::Path::parent).map(PathBuf::from);
    Ok(target.ok_or("benchmarks need the release profile: cargo run --release -p bench")?)
}

/// Returns the default host binary, which `--program` overrides.
///
/// # Errors
/// It is not built.
pub fn program() -> Outcome<PathBuf> {
    existing(
        target()?.join("release/bookshop-host"),
        "cargo build --release -p bookshop-host",
    )
}

/// Returns a component's path by crate name.
///
/// # Errors
/// It is not built.
pub fn guest(name: &str) -> Outcome<PathBuf> {
    let file = format!("{}.wasm", name.replace('-', "_"));
    existing(
        target()?.join("wasm32-wasip2/component").join(file),
        "cargo xtask build-guests",
    )
}

/// Returns the path of a binary from `tests/bench/peers`.
///
/// # Errors
/// It is not built.
pub fn peer(name: &str) -> Outcome<PathBuf> {
    let folder = repository().join("tests/bench/peers/target/release");
    existing(
        folder.join(name),
        "cargo build --release --manifest-path tests/bench/peers/Cargo.toml",
    )
}

/// Returns the path of a file in `load/`.
#[must_use]
pub fn load(file: &str) -> PathBuf {
    repository().join("tests/bench/load").join(file)
}

/// The environment variable that overrides the data directory, for concurrent benchmarks.
pub const DATA: &str = "BENCH_DATA";

/// Returns the data directory of the measured hosts. It persists, so that compiled code is cached
/// between runs.
///
/// # Errors
/// See [`target`].
pub fn data() -> Outcome<PathBuf> {
    match std::env::var_os(DATA) {
        Some(folder) => Ok(folder.into()),
        None => Ok(target()?.join("bench-data")),
    }
}

/// Deletes the data of these hosts, so that they next start empty. They must not be running.
///
/// # Errors
/// The files cannot be removed.
pub fn forget(hosts: &[&str]) -> Outcome {
    for host in hosts {
        let folder = data()?.join(host);
        if folder.exists() {
            std::fs::remove_dir_all(folder)?;
        }
    }
    Ok(())
}

/// Returns a cluster's certificate directory. Certificates name their cluster, so each cluster
/// needs a separate one.
///
/// # Errors
/// See [`target`].
pub fn certificates(cluster: &str) -> Outcome<PathBuf> {
    Ok(data()?.join(format!("certificates-{cluster}")))
}

fn existing(path: PathBuf, command: &str) -> Outcome<PathBuf> {
    if path.is_file() {
        Ok(path)
    } else {
        Err(format!("{} is missing: run `{command}`", path.display()).into())
    }
}
