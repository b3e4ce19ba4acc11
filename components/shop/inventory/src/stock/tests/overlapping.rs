//! Several workers process the same orders, with their database calls interleaved arbitrarily and
//! some responses lost. The final outcome in each order's record must be applied to its books
//! exactly once.

use super::shared::turn;
use super::*;
use proptest::prelude::*;
use std::pin::Pin;
use std::task::{Context, Waker};

/// Stock of the book that every order contains. Too few copies for all orders.
const COPIES: u64 = 5;
const ORDERS: usize = 3;
const WORKERS: usize = 2;

/// Writes the record if it is unchanged since it was read.
async fn swap(shop: &Shared, key: &str, read: Option<u64>, what: &[u8]) -> Option<Guard> {
    turn().await;
    let is_same = shop.find(key).map(|entry| entry.revision) == read;
    is_same.then(|| Guard {
        key: key.into(),
        revision: shop.set(key, what),
    })
}

/// Executes an order the way the executor does. A failed call ends it early, like a worker crash.
async fn work(
    shop: &Shared,
    order: usize,
    copies: u64,
    can_pay: bool,
) -> Result<(), InventoryError> {
    let (order_id, key) = (order.to_string(), format!("execution/{order}"));
    let stock = Stock(shop);
    loop {
        turn().await;
        let record = shop.find(&key);
        let read = record.as_ref().map(|record| record.revision);
        if record.is_some_and(|record| record.value == b"committed") {
            return stock.sell(&order_id).await;
        }
        let Some(begun) = swap(shop, &key, read, b"begun").await else {
            continue;
        };
        let books = lines(&[("emma", copies), ("dracula", 1)]);
        let vote = match stock.reserve(&order_id, &books, &begun).await {
            Err(InventoryError::StaleGuard) => continue,
            vote => vote?,
        };
        let is_committed = vote == Vote::Yes && can_pay;
        let decision: &[u8] = if is_committed {
            b"committed"
        } else {
            b"aborted"
        };
        let Some(decided) = swap(shop, &key, Some(begun.revision), decision).await else {
            continue;
        };
        if !is_committed {
            return stock.release(&order_id, &decided).await;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn no_copy_is_lost_or_sold_twice(
        copies in prop::collection::vec(1..4_u64, ORDERS),
        can_pay in prop::collection::vec(any::<bool>(), ORDERS * WORKERS),
        turns in prop::collection::vec(0..ORDERS * WORKERS, 0..150),
        lost_after in prop::option::of(0..30_u32),
    ) {
        let shop = Shared::default();
        shop.set("stock/emma", &COPIES.to_le_bytes());
        shop.lost_after.set(lost_after);
        type Work<'a> = Pin<Box<dyn Future<Output = Result<(), InventoryError>> + 'a>>;
        let mut workers: Vec<Option<Work>> = (0..ORDERS * WORKERS)
            .map(|worker| {
                let order = worker % ORDERS;
                let work = work(&shop, order, copies[order], can_pay[worker]);
                Some(Box::pin(work) as Work)
            })
            .collect();
        for worker in turns {
            if let Some(work) = &mut workers[worker] {
                let polled = work.as_mut().poll(&mut Context::from_waker(Waker::noop()));
                if polled.is_ready() {
                    workers[worker] = None;
                }
            }
        }
        // Workers that are still running crash here. Each order is then run to completion.
        drop(workers);
        shop.lost_after.set(None);
        let (mut sold, mut orders) = (0, 0);
        for (order, copies) in copies.iter().enumerate() {
            prop_assert_eq!(alone(work(&shop, order, *copies, false)), Ok(()));
            prop_assert_eq!(shop.find(&format!("reservation/{order}")), None);
            let record = shop.find(&format!("execution/{order}"));
            if record.is_some_and(|record| record.value == b"committed") {
                sold += copies;
                orders += 1;
            }
        }
        prop_assert_eq!(shop.number("stock/emma"), Some(COPIES - sold));
        prop_assert_eq!(available(&shop, "dracula"), 1_000 - orders);
        let pairs = alone(Stock(&shop).sold_together()).expect("the database call succeeds");
        prop_assert_eq!(pairs.first().map_or(0, |pair| pair.times), orders);
    }
}
