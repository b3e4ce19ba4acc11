//! Storage quotas for accounts, derived from the database's `limits.storage`, so that customers
//! cannot use up the capacity needed for orders.

/// Approximate size of an account with all its sessions. Accounts may use a quarter of the
/// database.
const ACCOUNT_BYTES: u64 = 1_024;

/// Size of a purchase. One account's purchases may use a sixteenth of the database.
const PURCHASE_BYTES: u64 = 192;

/// Size of one failed-login bucket for unknown addresses. All buckets together may use a sixteenth
/// of the database.
const PLACE_BYTES: u64 = 256;

/// Quotas for a given database size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum number of accounts.
    pub accounts: u64,
    /// Maximum number of purchases per account.
    pub purchases: usize,
    /// Number of hex digits that select the bucket of an unknown address.
    pub place_digits: usize,
}

impl Bounds {
    /// Returns the quotas for a database with a capacity of `bytes_max`.
    pub fn of(bytes_max: u64) -> Self {
        let places = (bytes_max / 16 / PLACE_BYTES).max(1);
        Self {
            accounts: (bytes_max / 4 / ACCOUNT_BYTES).min(100_000),
            purchases: (bytes_max / 16 / PURCHASE_BYTES).min(1_000) as usize,
            place_digits: places.ilog(16).min(3) as usize,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_follow_the_limit() {
        let check = |bytes_max, expected| {
            let it = Bounds::of(bytes_max);
            assert_eq!((it.accounts, it.purchases, it.place_digits), expected);
        };
        check(4 << 10, (1, 1, 0));
        check(96 << 10, (24, 32, 1));
        check(512 << 20, (100_000, 1_000, 3));
    }
}
