//! The deliberate bug in version 3, meant to be detected: it traps on one order in five.

/// One in this many orders traps.
const EVERY: u64 = 5;

/// Traps if the order is affected.
pub fn strike(order_id: &str) {
    assert!(
        !is_struck(order_id),
        "version 3 fails on order {order_id}, on purpose"
    );
}

/// Returns whether the order is affected. Deterministic: based on the FNV-1a hash of the order ID.
pub fn is_struck(order_id: &str) -> bool {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    order_id.bytes().fold(0xcbf2_9ce4_8422_2325, step) % EVERY == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn about_one_order_of_five_is_struck() {
        let orders = (0..2_000).map(|number| format!("order-{number}"));
        let struck = orders.filter(|order| is_struck(order)).count();
        assert!((340..=460).contains(&struck), "{struck}");
    }
}
