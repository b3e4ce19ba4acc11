//! Extracts entity IDs from a call, so that all calls about one order or customer can be found.
//!
//! Only a hash of each ID is stored, so a trace reveals its subject only to a reader who already
//! knows the ID.

/// Maximum IDs stored per call. Most calls concern a single entity.
pub const IDENTITIES_MAX: usize = 2;

/// Hashes of a call's entity IDs. 0 marks an unused slot.
pub type Identities = [u64; IDENTITIES_MAX];

/// Returns the case-insensitive hash of an ID.
#[must_use]
pub fn identity(text: &str) -> u64 {
    // FNV-1a is stable across hosts and versions.
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
        (hash ^ u64::from(byte.to_ascii_lowercase())).wrapping_mul(0x0100_0000_01b3)
    });
    hash.max(1)
}
