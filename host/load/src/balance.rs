//! Reconciliation: compares this load's purchases with the shop's payments and remaining stock.
//!
//! An order that is not yet executed may or may not be paid, and its copies may or may not be
//! taken. Each such order widens the accepted range.

use crate::ShopSnapshot;
use crate::order_tracking::{OrderTotals, TrackedOrders};
use crate::tally::Tally;
use serde::Serialize;

/// Maximum number of books listed with a stock mismatch. More would add no information.
const BOOKS_NAMED_MAX: usize = 5;

/// The result of the reconciliation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Balance {
    pub approved: u64,
    pub completed: u64,
    pub failed: u64,
    pub waiting: u64,
    /// Amount paid during the load, net of refunds.
    pub paid_cents: i64,
    /// Total cost of the completed orders.
    pub due_cents: u64,
    /// Decrease in stock, in copies.
    pub copies_gone: i64,
    /// Copies in the completed orders.
    pub copies_sold: u64,
    /// The discrepancies, one sentence each.
    pub differences: Vec<String>,
}

impl Balance {
    /// Returns whether there are no discrepancies.
    pub fn is_even(&self) -> bool {
        self.differences.is_empty()
    }
}

/// Reconciles the shop's state before and after the load with the orders' outcomes.
pub fn draw(
    tally: &Tally,
    fates: &TrackedOrders,
    before: &ShopSnapshot,
    after: &ShopSnapshot,
) -> Balance {
    let mut differences = Vec::new();
    orders(tally, fates, &mut differences);
    let paid_cents = money(fates, before, after, &mut differences);
    let copies_gone = stock(fates, before, after, &mut differences);
    Balance {
        approved: tally.approved.len() as u64,
        completed: fates.completed.orders,
        failed: fates.failed,
        waiting: fates.waiting.orders,
        paid_cents,
        due_cents: fates.completed.cents,
        copies_gone,
        copies_sold: fates.completed.copies.values().sum(),
        differences,
    }
}

fn orders(tally: &Tally, fates: &TrackedOrders, differences: &mut Vec<String>) {
    if fates.lost > 0 {
        differences.push(format!(
            "{} approved but not found in the shop: lost, or evicted because storage was full",
            orders_of(fates.lost)
        ));
    }
    if fates.unknown.orders > 0 {
        differences.push(format!(
            "{} left without a response: the outcome is unknown",
            orders_of(fates.unknown.orders)
        ));
    }
    if tally.doubled > 0 {
        differences.push(format!(
            "{} sent twice with one Idempotency-Key and created twice",
            orders_of(tally.doubled)
        ));
    }
}

/// Checks the payments and returns the net amount paid.
fn money(
    fates: &TrackedOrders,
    before: &ShopSnapshot,
    after: &ShopSnapshot,
    differences: &mut Vec<String>,
) -> i64 {
    let (old, new) = (before.payments, after.payments);
    let less = |new: u64, old: u64| new as i64 - old as i64;
    let paid = less(new.committed_cents, old.committed_cents)
        - less(new.refunded_cents, old.refunded_cents);
    let payments = less(new.committed, old.committed) - less(new.refunded, old.refunded);
    let most = fates.completed.orders + open(fates, |pile| pile.orders);
    if payments > most as i64 {
        differences.push(format!(
            "there are {} more payments than orders in this load: either other customers bought at the same time, which invalidates the checks below, or orders were charged twice",
            payments - most as i64
        ));
    }
    let (due, most) = (
        fates.completed.cents,
        fates.completed.cents + open(fates, |pile| pile.cents),
    );
    if !(due as i64..=most as i64).contains(&paid) {
        differences.push(format!(
            "customers paid {}, and the completed orders cost {}",
            euros(paid),
            euros(due as i64)
        ));
    }
    if open(fates, |pile| pile.orders) == 0 && new.prepared > 0 {
        differences.push(format!(
            "{} on hold although no order of this load is open: abandoned without release, or made by other customers",
            match new.prepared {
                1 => "1 payment is still".to_owned(),
                count => format!("{count} payments are still"),
            }
        ));
    }
    paid
}

/// Checks each book's stock and returns the total decrease.
fn stock(
    fates: &TrackedOrders,
    before: &ShopSnapshot,
    after: &ShopSnapshot,
    differences: &mut Vec<String>,
) -> i64 {
    let (mut all_gone, mut wrong) = (0, 0);
    for (place, book) in before.books.iter().enumerate() {
        let now = after.books.iter().find(|other| other.id == book.id);
        let left = now.map_or(0, |now| now.stock);
        let gone = book.stock - left;
        all_gone += gone;
        let copies = |pile: &OrderTotals| pile.copies.get(&place).copied().unwrap_or(0);
        let sold = copies(&fates.completed);
        let most = sold + open(fates, copies);
        let is_right = (sold as i64..=most as i64).contains(&gone) && left >= 0;
        if is_right {
            continue;
        }
        wrong += 1;
        if wrong <= BOOKS_NAMED_MAX {
            differences.push(format!(
                "{}: {} copies before, {left} now, and {sold} sold",
                book.id, book.stock
            ));
        }
    }
    if wrong > BOOKS_NAMED_MAX {
        differences.push(format!(
            "{} more books have mismatches",
            wrong - BOOKS_NAMED_MAX
        ));
    }
    all_gone
}

/// Sums a quantity over the orders whose effect is uncertain.
fn open(fates: &TrackedOrders, of: impl Fn(&OrderTotals) -> u64) -> u64 {
    of(&fates.waiting) + of(&fates.unknown)
}

fn orders_of(count: u64) -> String {
    match count {
        1 => "1 order was".to_owned(),
        _ => format!("{count} orders were"),
    }
}

/// Formats an amount in euros.
pub fn euros(cents: i64) -> String {
    let sign = if cents < 0 { "-" } else { "" };
    let cents = cents.unsigned_abs();
    format!("{sign}€{}.{:02}", cents / 100, cents % 100)
}
