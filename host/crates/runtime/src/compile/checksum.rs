//! Compiled code with a trailing checksum. wasmtime runs whatever it is given, so a corrupt file
//! must never reach it.
//!
//! ```text
//! file: code, crc32c of the code: u32 LE, "BSHCODE1"
//! ```
//!
//! wasmtime ignores the bytes after the code.

use bookshop_os::BlockFile;
use std::io;

const MAGIC: &[u8; 8] = b"BSHCODE1";
const SEAL_BYTES: usize = 4 + MAGIC.len();
/// Size of each read.
const PART_BYTES: u64 = 1 << 20;

/// Appends the checksum trailer to `code`.
pub(super) fn seal(mut code: Vec<u8>) -> Vec<u8> {
    let checksum = crc32c::crc32c(&code);
    code.extend(checksum.to_le_bytes());
    code.extend(MAGIC);
    code
}

/// Returns whether a file has an intact trailer and checksum, as written by [`seal`].
///
/// # Errors
/// The file cannot be read.
pub(super) fn is_whole(file: &dyn BlockFile) -> io::Result<bool> {
    let Some(length) = file.len()?.checked_sub(SEAL_BYTES as u64) else {
        return Ok(false);
    };
    let mut seal = [0; SEAL_BYTES];
    file.read_at(length, &mut seal)?;
    let (checksum, magic) = seal.split_at(4);
    if magic != MAGIC {
        return Ok(false);
    }
    let (mut found, mut offset) = (0, 0);
    let mut part = Vec::new();
    while offset < length {
        let bytes = (length - offset).min(PART_BYTES);
        part.resize(usize::try_from(bytes).unwrap_or_default(), 0);
        file.read_at(offset, &mut part)?;
        found = crc32c::crc32c_append(found, &part);
        offset += bytes;
    }
    Ok(checksum == found.to_le_bytes())
}

#[cfg(test)]
mod tests;
