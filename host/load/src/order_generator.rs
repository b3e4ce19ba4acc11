//! Generates orders deterministically from the seed, the order's number and the shop's books.

use crate::books::Book;
use crate::mix::Kind;
use crate::random::Random;
use bytes::Bytes;
use serde_json::{Value, json};

/// A line of a basket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Line {
    /// The book's index in the catalogue.
    pub book: usize,
    pub quantity: u64,
}

/// An order before it is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DraftOrder {
    pub lines: Vec<Line>,
    pub body: Bytes,
}

/// A test card that every shop accepts.
const CARD: &str = "4111 1111 1111 1111";
/// Has a valid check digit, but a prefix that no issuer uses.
const FRAUD_CARD: &str = "9991 1111 1111 1115";
/// Number of distinct customers: about a small town.
const CUSTOMERS: u32 = 5_000;
/// Maximum number of distinct books in a basket.
const LINES_MAX: u32 = 3;
/// Maximum number of copies per book.
const COPIES_MAX: u32 = 2;

const METHODS: [&str; 3] = ["Standard", "Express", "Next-Day"];

/// Invalid order bodies: not JSON, not an object, or with values of the wrong type.
const MALFORMED: [&str; 4] = [
    "{\"user\": ",
    "\"an order, please\"",
    "{\"items\": [{\"name\": \"Book A\", \"quantity\": \"two\"}]}",
    "{\"items\": 5, \"termsAccepted\": \"yes\"}",
];

/// Generates one order. Requires at least two books, because the last is reserved for oversold
/// orders.
pub fn make(kind: Kind, books: &[Book], random: &mut Random) -> DraftOrder {
    let (scarce, plenty) = books.split_last().expect("there are at least two books");
    let lines = match kind {
        Kind::Malformed => {
            let body = Bytes::from_static(random.choose(&MALFORMED).as_bytes());
            return DraftOrder {
                lines: Vec::new(),
                body,
            };
        }
        Kind::Oversold => vec![Line {
            book: plenty.len(),
            quantity: scarce.stock.max(0).unsigned_abs() / 2 + 1,
        }],
        Kind::Good | Kind::Fraud | Kind::Repeated => basket(plenty.len(), random),
    };
    let card = match kind {
        Kind::Fraud => FRAUD_CARD,
        Kind::Good | Kind::Oversold | Kind::Malformed | Kind::Repeated => CARD,
    };
    let customer = random.below(CUSTOMERS);
    let items: Vec<Value> = lines
        .iter()
        .map(|line| json!({ "bookId": books[line.book].id, "quantity": line.quantity }))
        .collect();
    let order = json!({
        "user": { "name": format!("Customer {customer}"), "contact": format!("customer{customer}@example.com") },
        "creditCard": { "number": card, "expirationDate": "12/2099", "cvv": "123" },
        "items": items,
        "billingAddress": { "street": "123 Main St", "city": "Springfield", "state": "IL", "zip": "62701", "country": "USA" },
        "shippingMethod": random.choose(&METHODS),
        "termsAccepted": true,
    });
    DraftOrder {
        lines,
        body: Bytes::from(order.to_string()),
    }
}

/// Generates a basket of a few distinct books.
fn basket(books: usize, random: &mut Random) -> Vec<Line> {
    let first = random.below(books as u32) as usize;
    let lines = 1 + random.below(LINES_MAX.min(books as u32)) as usize;
    (0..lines)
        .map(|place| Line {
            book: (first + place) % books,
            quantity: u64::from(1 + random.below(COPIES_MAX)),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn books() -> Vec<Book> {
        let book = |number: u64| Book {
            id: format!("book-{number}"),
            price_cents: 100 * number,
            stock: 10,
        };
        (1..=5).map(book).collect()
    }

    fn made(kind: Kind, place: u64) -> DraftOrder {
        make(kind, &books(), &mut Random::of(7, place))
    }

    #[test]
    fn the_same_seed_makes_the_same_orders() {
        for kind in Kind::ALL {
            assert_eq!(made(kind, 3), made(kind, 3));
        }
        assert_ne!(made(Kind::Good, 3), made(Kind::Good, 4));
    }

    #[test]
    fn baskets_have_different_books_and_leave_the_scarce_one() {
        for place in 0..500 {
            let lines = made(Kind::Good, place).lines;
            let mut places: Vec<usize> = lines.iter().map(|line| line.book).collect();
            places.sort_unstable();
            places.dedup();
            assert_eq!(places.len(), lines.len());
            assert!((1..=3).contains(&lines.len()) && places.iter().all(|book| *book < 4));
        }
    }

    #[test]
    fn two_who_want_too_many_cannot_both_have_them() {
        let line = Line {
            book: 4,
            quantity: 6,
        };
        assert_eq!(made(Kind::Oversold, 1).lines, [line]);
    }
}
