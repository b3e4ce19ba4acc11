//! A host's disk usage is proportional to its live data, not to everything ever written.

use crate::host::SimHost;

/// The log's allowance beyond the live data. It covers the entries retained for followers, and 64
/// KiB segments: one being written, one that may be, two preallocated and one being retired.
const LOG_BYTES: u64 = 2 << 20;

/// The state store's allowance beyond twice the live data: the pages of two checkpoints, in a file
/// that grows by doubling.
const STORE_BYTES: u64 = 4 << 20;

/// Compares the size of a host's files with the size of all pairs in its states.
///
/// # Errors
/// The files are too large.
pub(crate) fn check(host: &SimHost, kept_bytes: u64) -> Result<(), String> {
    check_folder(host, "log", kept_bytes + LOG_BYTES)?;
    // Snapshot chunks are tiny here, and each is committed with dedicated pages, in a file that
    // never shrinks.
    if host.has_fetched {
        return Ok(());
    }
    check_folder(host, "state", 2 * kept_bytes + STORE_BYTES)
}

fn check_folder(host: &SimHost, folder: &str, bytes_max: u64) -> Result<(), String> {
    let used_bytes = host.disk.used_below(&format!("/host/{folder}"));
    if used_bytes <= bytes_max {
        return Ok(());
    }
    Err(format!(
        "{} uses {used_bytes} bytes in {folder}, but {bytes_max} are enough for its data",
        host.name
    ))
}
