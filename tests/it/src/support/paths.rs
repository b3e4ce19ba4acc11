//! Paths of the build artifacts that the tests run.

use bookshop_groups::recovery::{LOG_FOLDER, STATE_FOLDER};
use bookshop_runtime::depot;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// Returns the target directory. The test binary runs from its `release/deps`.
pub fn target() -> PathBuf {
    let test = std::env::current_exe().expect("failed to get the test binary's path");
    test.ancestors()
        .nth(3)
        .expect("target/release/deps/it")
        .to_path_buf()
}

/// Returns the path of the release binary.
pub fn program() -> PathBuf {
    let program = target().join("release/bookshop-host");
    assert!(
        program.is_file(),
        "{} is missing: run `cargo xtask test`, or `cargo build --release`",
        program.display()
    );
    program
}

/// Returns the path of a guest, given its crate name.
pub fn guest(name: &str) -> PathBuf {
    let guest = target()
        .join("wasm32-wasip2/component")
        .join(format!("{}.wasm", name.replace('-', "_")));
    assert!(
        guest.is_file(),
        "{} is missing: run `cargo xtask build-guests`",
        guest.display()
    );
    guest
}

/// Returns the repository root.
pub fn repository() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("tests/it should be two directories below the root")
        .to_path_buf()
}

/// Returns a name that is unique to this process and call. Tests use it for directories inside one
/// data root, so that they share compiled code.
pub fn unique(name: &str) -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!(
        "{name}-{}-{}",
        std::process::id(),
        NEXT.fetch_add(1, Ordering::Relaxed)
    )
}

/// Returns the data root of all tests.
pub fn data() -> PathBuf {
    target().join("it-data")
}

/// Deletes a host's stored data: each log takes 64 MiB, and these tests start hundreds of hosts.
/// Call this only after a clean exit, so that the data of failed hosts can be inspected.
pub fn remove_kept(host_folder: &Path) {
    for kept in [LOG_FOLDER, STATE_FOLDER, depot::FOLDER] {
        // The directory does not exist if the host never got that far.
        let _ = std::fs::remove_dir_all(host_folder.join(kept));
    }
}
