//! Stock levels and reservations.
//!
//! A copy is in exactly one place: its book's stock count, a reservation, or sold. Each change is
//! one transaction, so copies move atomically even under concurrency. A book without a count in the
//! database gets the catalogue's initial stock.

use crate::basket::{Line, shortage};
use crate::bindings::bookshop::shop::database::{Entry, Operation, Pair as Loading, Test};
use crate::bindings::exports::bookshop::shop::inventory::{
    Guard, InventoryError, Level, Pair, Vote,
};
use crate::database::Database;
use crate::refusal::{foreign, other_books, overtaken};
use crate::reservation;
use crate::steps::{
    STOCK, TOGETHER, add, condition, get, read, reservation_key, set, stock_key, together_key,
    unchanged,
};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Maximum attempts when another caller can change the data between read and write. That only
/// happens by finishing the order or initializing a book's count, so two attempts suffice unless
/// the database is tampered with.
const TRIES_MAX: u32 = 5;

/// Maximum number of books per order for which pairs are counted. Ten books make 45 pairs, which
/// fit in a transaction and keep one order from filling the database.
const PAIRED_MAX: usize = 10;

/// Maximum number of pairs returned.
const PAIRS_MAX: usize = 1_000;

/// Maximum number of keys per database load.
const LOADED_MAX: usize = 1_000;

/// The stock stored in a database.
pub struct Stock<'a, D>(pub &'a D);

/// The reason a reservation failed.
enum Obstacle {
    /// The order already has a reservation, for these or other books.
    Reserved(Entry),
    /// A book has no stock count yet.
    NotLoaded,
    /// The stock is insufficient. Holds a message for the customer.
    Shortage(String),
}

impl<D: Database> Stock<'_, D> {
    /// Reserves copies for an order, unless they are already reserved.
    pub async fn reserve(
        &self,
        order_id: &str,
        lines: &[Line],
        guard: &Guard,
    ) -> Result<Vote, InventoryError> {
        let key = reservation_key(order_id);
        for _ in 0..TRIES_MAX {
            let mut conditions = vec![unchanged(guard), condition(&key, Test::Absent)];
            let mut take = vec![set(&key, reservation::to_bytes(lines))];
            let mut look = vec![get(&guard.key), get(&key)];
            for line in lines {
                let stock = stock_key(&line.book_id);
                conditions.push(condition(&stock, Test::AtLeast(line.copies)));
                look.push(get(&stock));
                take.push(add(stock, -signed(line.copies)));
            }
            let outcome = self.0.transaction(conditions, take, look).await?;
            if outcome.held {
                return Ok(Vote::Yes);
            }
            match obstacle(lines, guard, read(outcome.results))? {
                Some(Obstacle::Reserved(entry)) if lines_of(&entry)? == lines => {
                    return Ok(Vote::Yes);
                }
                Some(Obstacle::Reserved(_)) => return Err(other_books(order_id)),
                Some(Obstacle::Shortage(sentence)) => return Ok(Vote::No(sentence)),
                Some(Obstacle::NotLoaded) => self.load().await?,
                None => {}
            }
        }
        Err(overtaken())
    }

    /// Sells an order's reserved copies and counts which books were sold together.
    pub async fn sell(&self, order_id: &str) -> Result<(), InventoryError> {
        self.settle(order_id, None, pairs).await
    }

    /// Returns an order's reserved copies to the available stock.
    pub async fn release(&self, order_id: &str, guard: &Guard) -> Result<(), InventoryError> {
        let back = |line: &Line| add(stock_key(&line.book_id), signed(line.copies));
        let settle = |lines: &[Line]| lines.iter().map(back).collect();
        self.settle(order_id, Some(guard), settle).await
    }

    /// Returns the stock of every book in the catalogue.
    pub async fn levels(&self) -> Result<Vec<Level>, InventoryError> {
        let mut numbers = self.numbers(STOCK).await?;
        let is_missing = |numbers: &BTreeMap<String, u64>| {
            let mut books = catalogue::books().iter();
            books.any(|book| !numbers.contains_key(book.id))
        };
        if is_missing(&numbers) {
            self.load().await?;
            numbers = self.numbers(STOCK).await?;
        }
        let levels = catalogue::books().iter().map(|book| Level {
            book_id: book.id.into(),
            available: numbers.get(book.id).copied().unwrap_or(0),
        });
        Ok(levels.collect())
    }

    /// Returns the pairs most often sold together.
    pub async fn sold_together(&self) -> Result<Vec<Pair>, InventoryError> {
        let numbers = self.numbers(TOGETHER).await?.into_iter();
        let pair = |(books, times): (String, u64)| {
            let (one, other) = books.split_once('/')?;
            Some(Pair {
                book_id: one.into(),
                other_id: other.into(),
                times,
            })
        };
        let mut pairs: Vec<Pair> = numbers.filter_map(pair).collect();
        // Ties stay in key order, so the result is deterministic.
        pairs.sort_by_key(|pair| Reverse(pair.times));
        pairs.truncate(PAIRS_MAX);
        Ok(pairs)
    }

    /// Deletes a reservation, if it exists, in one transaction with the result of `operations`. A
    /// guard, if given, must be unchanged.
    async fn settle(
        &self,
        order_id: &str,
        guard: Option<&Guard>,
        operations: impl Fn(&[Line]) -> Vec<Operation>,
    ) -> Result<(), InventoryError> {
        let key = reservation_key(order_id);
        for _ in 0..TRIES_MAX {
            let Some(entry) = self.0.get(&key).await? else {
                return Ok(());
            };
            let mut conditions = vec![condition(&key, Test::AtRevision(entry.revision))];
            conditions.extend(guard.map(unchanged));
            let mut settle = operations(&lines_of(&entry)?);
            settle.push(Operation::Delete(key.clone()));
            let look = guard.iter().map(|guard| get(&guard.key)).collect();
            let outcome = self.0.transaction(conditions, settle, look).await?;
            if outcome.held {
                return Ok(());
            }
            if let Some(guard) = guard {
                check_unchanged(guard, read(outcome.results).next().flatten())?;
            }
        }
        Err(overtaken())
    }

    /// Returns the integers under a prefix, keyed by the rest of the key.
    async fn numbers(&self, prefix: &str) -> Result<BTreeMap<String, u64>, InventoryError> {
        let mut numbers = BTreeMap::new();
        let mut after = None;
        loop {
            let page = self.0.scan(prefix, after).await?;
            for entry in &page.entries {
                let name = entry.key.strip_prefix(prefix).unwrap_or(&entry.key);
                numbers.insert(name.to_owned(), number(entry)?);
            }
            after = page.next;
            if after.is_none() {
                return Ok(numbers);
            }
        }
    }

    /// Initializes missing stock counts from the catalogue.
    async fn load(&self) -> Result<(), InventoryError> {
        for books in catalogue::books().chunks(LOADED_MAX) {
            let pair = |book: &catalogue::Book| Loading {
                key: stock_key(book.id),
                value: u64::from(book.stock).to_le_bytes().into(),
            };
            self.0.load(books.iter().map(pair).collect()).await?;
        }
        Ok(())
    }
}

/// Determines why a reservation failed, from the entries that its transaction read. Returns `None`
/// if there is no obstacle, which cannot happen when the transaction sees a consistent state.
fn obstacle(
    lines: &[Line],
    guard: &Guard,
    mut entries: impl Iterator<Item = Option<Entry>>,
) -> Result<Option<Obstacle>, InventoryError> {
    check_unchanged(guard, entries.next().flatten())?;
    if let Some(entry) = entries.next().flatten() {
        return Ok(Some(Obstacle::Reserved(entry)));
    }
    let stock: Vec<_> = entries.collect();
    if stock.contains(&None) {
        return Ok(Some(Obstacle::NotLoaded));
    }
    for (line, entry) in lines.iter().zip(stock.iter().flatten()) {
        let available = number(entry)?;
        if available < line.copies {
            let sentence = shortage(&line.book_id, available);
            return Ok(Some(Obstacle::Shortage(sentence)));
        }
    }
    Ok(None)
}

fn check_unchanged(guard: &Guard, entry: Option<Entry>) -> Result<(), InventoryError> {
    match entry {
        Some(entry) if entry.revision == guard.revision => Ok(()),
        Some(_) | None => Err(InventoryError::StaleGuard),
    }
}

/// Returns operations that count each pair of an order's books once.
fn pairs(lines: &[Line]) -> Vec<Operation> {
    let books = &lines[..lines.len().min(PAIRED_MAX)];
    let with_others = |(place, one): (usize, &Line)| {
        let others = books[place + 1..].iter();
        let keys = others.map(|other| together_key(&one.book_id, &other.book_id));
        keys.collect::<Vec<_>>()
    };
    let keys = books.iter().enumerate().flat_map(with_others);
    keys.map(|key| add(key, 1)).collect()
}

fn lines_of(entry: &Entry) -> Result<Vec<Line>, InventoryError> {
    reservation::from_bytes(&entry.value).map_err(|_| foreign(&entry.key))
}

fn number(entry: &Entry) -> Result<u64, InventoryError> {
    let bytes = entry.value.as_slice().try_into();
    bytes
        .map(u64::from_le_bytes)
        .map_err(|_| foreign(&entry.key))
}

/// Never saturates in practice: an order has at most 100 lines of a million copies each.
fn signed(copies: u64) -> i64 {
    i64::try_from(copies).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
