//! Purchase history: one key per order, with the time it was placed as the value. Adding an order
//! is therefore idempotent.

use crate::address::AccountKey;
use crate::bindings::bookshop::shop::database::Entry;
use crate::bindings::exports::bookshop::shop::accounts::{AccountError, Page};
use crate::customers::{Customers, SERVICE};
use crate::database::{Database, number};
use crate::fields::invalid;
use checkout::refusal;
use std::cmp::Reverse;

/// Maximum page size.
const PAGE_MAX: u32 = 100;

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// The time an order was placed, and its ID.
type Purchase = (u64, String);

impl<D: Database> Customers<D> {
    /// Records a placed order. Returns the account key if the order was not already recorded.
    pub async fn add_purchase(
        &self,
        token: &str,
        order_id: &str,
    ) -> Result<Option<AccountKey>, AccountError> {
        refusal::check_length(SERVICE, "order-id", order_id, ORDER_ID_BYTES_MAX)
            .map_err(AccountError::Call)?;
        let (key, _) = self.who(token).await?;
        let purchase = key.purchases() + order_id;
        let placed_at = self.now_ms.to_le_bytes().into();
        let is_new = self.database.load(&purchase, placed_at).await?;
        Ok(is_new.then_some(key))
    }

    /// Deletes the oldest purchases of an account that exceeds its quota.
    pub async fn forget_oldest(&self, key: &AccountKey) -> Result<(), AccountError> {
        let newest_first = self.all(key).await?;
        for (_, order_id) in newest_first.iter().skip(self.bounds().await?.purchases) {
            let purchase = key.purchases() + order_id;
            self.database.delete(&purchase).await?;
        }
        Ok(())
    }

    /// Returns one page of orders, newest first.
    pub async fn purchases(
        &self,
        token: &str,
        before: Option<&str>,
        limit: u32,
    ) -> Result<Page, AccountError> {
        refusal::check_limit(SERVICE, limit, PAGE_MAX).map_err(AccountError::Call)?;
        let before = before.map(|text| {
            let message = "This is not a cursor returned by a previous page.";
            cursor(text).ok_or_else(|| invalid("before", message))
        });
        let before = before.transpose()?;
        let (key, _) = self.who(token).await?;
        let all = self.all(&key).await?;
        let mut rest = all
            .into_iter()
            .filter(|it| before.as_ref().is_none_or(|before| it < before));
        let part: Vec<Purchase> = rest.by_ref().take(limit as usize).collect();
        let last = part.last().filter(|_| rest.next().is_some());
        Ok(Page {
            next: last.map(|(at_ms, order_id)| format!("{at_ms}/{order_id}")),
            order_ids: part.into_iter().map(|(_, order_id)| order_id).collect(),
        })
    }

    /// Returns all orders of an account, newest first.
    async fn all(&self, key: &AccountKey) -> Result<Vec<Purchase>, AccountError> {
        let prefix = key.purchases();
        let mut purchases = Vec::new();
        let mut after = None;
        loop {
            let page = self.database.scan(&prefix, after.as_deref()).await?;
            let purchase = |entry: &Entry| {
                let order_id = entry.key.strip_prefix(&prefix)?;
                Some((number(&entry.value), order_id.to_owned()))
            };
            purchases.extend(page.entries.iter().filter_map(purchase));
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        purchases.sort_unstable_by_key(|purchase| Reverse(purchase.clone()));
        Ok(purchases)
    }
}

fn cursor(text: &str) -> Option<Purchase> {
    let (at_ms, order_id) = text.split_once('/')?;
    Some((at_ms.parse().ok()?, order_id.into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::customers::tests::ann;
    use crate::database::tests::{Map, alone};

    fn at(database: &Map, now_ms: u64) -> Customers<&Map> {
        Customers { database, now_ms }
    }

    #[test]
    fn orders_are_listed_once_and_the_newest_first() {
        let database = Map::default();
        let token = ann(&database);
        for (now_ms, order_id) in [(7, "b"), (8, "a/1"), (8, "c"), (9, "b"), (10, "d")] {
            let added = alone(at(&database, now_ms).add_purchase(&token, order_id));
            assert_eq!(added.expect("the purchase is added").is_some(), now_ms != 9);
        }
        let part = |before: Option<&str>, limit| {
            let part = alone(at(&database, 11).purchases(&token, before, limit));
            let Page { order_ids, next } = part.expect("the purchases are listed");
            (order_ids.join(" "), next)
        };
        let (ids, next) = part(None, 2);
        assert_eq!(ids, "d c");
        assert_eq!(part(next.as_deref(), 2), ("a/1 b".into(), None));
        assert_eq!(part(None, 100), ("d c a/1 b".into(), None));
        for before in ["", "7", "x/b"] {
            let refused = alone(at(&database, 11).purchases(&token, Some(before), 2));
            assert!(matches!(refused, Err(AccountError::Invalid(_))), "{before}");
        }
    }

    #[test]
    fn the_oldest_of_too_many_are_forgotten() {
        let database = Map::default();
        let token = ann(&database);
        database.capacity.set(Some(96 << 10));
        for number in 0..400 {
            let customers = at(&database, 5_000 - number);
            let added = alone(customers.add_purchase(&token, &number.to_string()));
            let key = added
                .expect("the purchase is added")
                .expect("the purchase is new");
            assert_eq!(alone(customers.forget_oldest(&key)), Ok(()));
        }
        let (key, _) = alone(at(&database, 5_000).who(&token)).expect("the session is valid");
        let all = alone(at(&database, 5_000).all(&key)).expect("the purchases are listed");
        assert_eq!((all.len(), all[0].0, all[31].0), (32, 5_000, 4_969));
    }

    #[test]
    fn only_customers_have_orders() {
        let database = Map::default();
        let customers = at(&database, 5);
        assert_eq!(
            alone(customers.add_purchase("", "a")),
            Err(AccountError::NoSession)
        );
        assert_eq!(
            alone(customers.purchases("a.b", None, 1)),
            Err(AccountError::NoSession)
        );
        let long = "x".repeat(65);
        for order_id in ["", &long] {
            let refused = alone(customers.add_purchase("", order_id));
            assert!(matches!(refused, Err(AccountError::Call(_))));
        }
    }
}
