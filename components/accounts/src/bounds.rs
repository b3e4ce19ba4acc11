//! How much accounts may keep in the database, derived from its `limits.storage`, so that customers cannot take the room that orders need.

/// What an account takes with all its sessions, about. Accounts may take a quarter of the database.
const ACCOUNT_BYTES: u64 = 1_024;

/// What a purchase takes. The purchases of one account may take a sixteenth of the database.
const PURCHASE_BYTES: u64 = 192;

/// What the wrong passwords of unknown addresses take in one place. All places may take a sixteenth of the database.
const PLACE_BYTES: u64 = 256;

/// The bounds for one size of the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// The most accounts.
    pub accounts: u64,
    /// The most purchases of one account.
    pub purchases: usize,
    /// Hexadecimal digits that tell the places of unknown addresses apart.
    pub place_digits: usize,
}

impl Bounds {
    /// Those for a database that may store `bytes_max`.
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
