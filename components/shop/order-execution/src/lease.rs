//! A worker's view of how long it holds an order.

/// Bounds on the assumed lease duration, in case clock skew distorts the expiry time.
const SHORTEST_MS: u64 = 1_000;
const LONGEST_MS: u64 = 60_000;

/// A lease on an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// The lease token.
    pub token: u64,
    /// The halfway point, at which the lease must be extended.
    extend_at_ms: u64,
    /// The expiry time.
    over_at_ms: u64,
}

impl Lease {
    /// Creates a lease that expires at `expires_at_ms` by the queue's clock.
    pub fn new(token: u64, expires_at_ms: u64, now_ms: u64) -> Self {
        let left_ms = expires_at_ms.saturating_sub(now_ms);
        let left_ms = left_ms.clamp(SHORTEST_MS, LONGEST_MS);
        Self {
            token,
            extend_at_ms: now_ms + left_ms / 2,
            over_at_ms: now_ms + left_ms,
        }
    }

    /// Returns the time until the lease must be extended.
    pub fn rest_ms(&self, now_ms: u64) -> u64 {
        self.extend_at_ms.saturating_sub(now_ms)
    }

    /// Returns whether the lease has expired, assuming that it was not extended.
    pub fn is_over(&self, now_ms: u64) -> bool {
        now_ms >= self.over_at_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_is_extended_when_half_of_it_is_over() {
        let check = |expires_at_ms, rest_ms, over_at_ms| {
            let lease = Lease::new(1, expires_at_ms, 100_000);
            assert_eq!(lease.rest_ms(100_000), rest_ms);
            assert!(lease.is_over(over_at_ms) && !lease.is_over(over_at_ms - 1));
        };
        check(130_000, 15_000, 130_000);
        // The clock skew exceeds the lease duration.
        check(90_000, 500, 101_000);
        check(990_000, 30_000, 160_000);
    }
}
