//! The hash chain: each entry's hash covers the hash of the previous entry.

use crate::bindings::exports::bookshop::shop::audit::Fact;
use sha2::{Digest, Sha256};

/// The hash of an entry.
pub type Hash = [u8; 32];

/// The hash of an empty log.
pub const EMPTY: Hash = [0; 32];

/// Computes an entry's hash from its number, its fact and the previous hash, `before`. The WIT
/// interface specifies the hashed bytes.
pub fn hash(before: Hash, number: u64, fact: &Fact) -> Hash {
    let mut hash = Sha256::new();
    hash.update(before);
    hash.update(number.to_be_bytes());
    hash.update(fact.at_ms.to_be_bytes());
    for text in [&fact.order_id, &fact.what] {
        // The length prefix ensures that different facts never hash the same bytes.
        hash.update((text.len() as u32).to_be_bytes());
        hash.update(text);
    }
    hash.finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hash is reproducible from the entries with any tool. These values are from Python's
    /// `hashlib`.
    #[test]
    fn the_hash_is_the_one_that_the_interface_describes() {
        let fact = Fact {
            at_ms: 1_000,
            order_id: "1-2".into(),
            what: "approved".into(),
        };
        assert_eq!(
            hex::encode(hash(EMPTY, 1, &fact)),
            "fee7d51417e9b23cea17aff6846957aaaf7b6486ce02c449dd6463ae8c286efd"
        );
        assert_eq!(
            hex::encode(hash([0xff; 32], 2, &fact)),
            "6045daed922aa1dd371c09de37b04925264b8d349a784aab1a87babc0430149b"
        );
    }
}
