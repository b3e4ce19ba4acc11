//! Each service's business logic. The functions are pure, so the gRPC and single-process versions
//! share them.

use crate::proto::{Book, Decision, Order};

/// Books that can be suggested: id, title, author.
const CATALOGUE: [(&str, &str, &str); 8] = [
    ("101", "Learning Python", "Mark Lutz"),
    ("102", "Distributed Systems", "Maarten van Steen"),
    (
        "103",
        "Designing Data-Intensive Applications",
        "Martin Kleppmann",
    ),
    ("104", "The Rust Programming Language", "Steve Klabnik"),
    ("105", "Database Internals", "Alex Petrov"),
    ("106", "Site Reliability Engineering", "Betsy Beyer"),
    ("107", "Programming WebAssembly with Rust", "Kevin Hoffman"),
    ("108", "A Philosophy of Software Design", "John Ousterhout"),
];
const SUGGESTIONS: usize = 3;
/// The earliest valid card expiry, in months since year 0.
const THIS_MONTH: u32 = 2026 * 12 + 10;

/// Verifies the basket, user and card. The error is the rejection reason.
pub fn verify(order: &Order) -> Result<(), String> {
    verify_items(order)?;
    verify_user(order)?;
    verify_card(order)
}

pub fn verify_items(order: &Order) -> Result<(), String> {
    if order.items.is_empty() || order.items.len() > 100 {
        return Err("EMPTY_ITEMS".into());
    }
    let complete = order
        .items
        .iter()
        .all(|item| !item.name.is_empty() && item.quantity > 0);
    if complete {
        Ok(())
    } else {
        Err("INVALID_ITEM".into())
    }
}

pub fn verify_user(order: &Order) -> Result<(), String> {
    let user = order.user.as_ref().ok_or("INVALID_USER")?;
    if user.name.is_empty() || !user.contact.contains('@') {
        return Err("INVALID_USER".into());
    }
    if let Some(address) = &order.billing_address {
        let parts = [
            &address.street,
            &address.city,
            &address.state,
            &address.zip,
            &address.country,
        ];
        if parts.iter().any(|part| part.is_empty()) {
            return Err("INVALID_ADDRESS".into());
        }
    }
    if order.terms_and_conditions_accepted {
        Ok(())
    } else {
        Err("TERMS_NOT_ACCEPTED".into())
    }
}

pub fn verify_card(order: &Order) -> Result<(), String> {
    let card = order.credit_card.as_ref().ok_or("INVALID_CARD_NUMBER")?;
    let digits: Vec<u32> = card.number.chars().filter_map(|c| c.to_digit(10)).collect();
    if !(12..=19).contains(&digits.len()) || !luhn(&digits) {
        return Err("INVALID_CARD_NUMBER".into());
    }
    let (month, year) = card
        .expiration_date
        .split_once('/')
        .ok_or("INVALID_EXPIRY")?;
    let month: u32 = month.parse().map_err(|_| "INVALID_EXPIRY")?;
    let year: u32 = year.parse().map_err(|_| "INVALID_EXPIRY")?;
    let year = if year < 100 { 2000 + year } else { year };
    if !(1..=12).contains(&month) || year * 12 + month - 1 < THIS_MONTH {
        return Err("CARD_EXPIRED".into());
    }
    let cvv = matches!(card.cvv.len(), 3 | 4) && card.cvv.bytes().all(|b| b.is_ascii_digit());
    if cvv {
        Ok(())
    } else {
        Err("INVALID_CVV".into())
    }
}

fn luhn(digits: &[u32]) -> bool {
    let sum: u32 = digits
        .iter()
        .rev()
        .enumerate()
        .map(|(place, digit)| match (place % 2, digit * 2) {
            (0, _) => *digit,
            (_, doubled) if doubled > 9 => doubled - 9,
            (_, doubled) => doubled,
        })
        .sum();
    sum.is_multiple_of(10)
}

/// Checks the user and the card for fraud. The error is the rejection reason.
pub fn check_fraud(order: &Order) -> Result<(), String> {
    check_user_fraud(order)?;
    check_card_fraud(order)
}

/// Rejects orders that a small logistic regression classifies as fraud.
pub fn check_user_fraud(order: &Order) -> Result<(), String> {
    if score(order) > 0.8 {
        Err("FRAUD_SCORE".into())
    } else {
        Ok(())
    }
}

/// Rejects known test cards.
pub fn check_card_fraud(order: &Order) -> Result<(), String> {
    let number = order.credit_card.as_ref().map_or("", |card| &card.number);
    if number.ends_with("0000") || number.starts_with("999") {
        return Err("FRAUD_TEST_CARD".into());
    }
    Ok(())
}

fn score(order: &Order) -> f64 {
    let contact = order.user.as_ref().map_or("", |user| &user.contact);
    let digits =
        contact.bytes().filter(u8::is_ascii_digit).count() as f64 / contact.len().max(1) as f64;
    let quantity: u32 = order.items.iter().map(|item| item.quantity).sum();
    let abroad = order
        .billing_address
        .as_ref()
        .is_some_and(|address| address.country != "Estonia");
    let no_device = order
        .device
        .as_ref()
        .is_none_or(|device| device.model.is_empty());
    let features = [
        digits,
        f64::from(quantity.min(100)) / 100.0,
        f64::from(abroad),
        f64::from(no_device),
    ];
    let weights = [2.1, 3.4, 0.7, 1.2];
    let sum: f64 = features
        .iter()
        .zip(weights)
        .map(|(feature, weight)| feature * weight)
        .sum();
    1.0 / (1.0 + (3.0 - sum).exp())
}

/// Suggests three books that are not in the basket. The basket determines where in the catalogue to
/// start.
pub fn suggest(order: &Order) -> Vec<Book> {
    let start = order
        .items
        .iter()
        .map(|item| item.name.len())
        .sum::<usize>();
    CATALOGUE
        .iter()
        .cycle()
        .skip(start % CATALOGUE.len())
        .take(CATALOGUE.len())
        .filter(|(_, title, _)| order.items.iter().all(|item| item.name != *title))
        .take(SUGGESTIONS)
        .map(|(id, title, author)| Book {
            book_id: (*id).into(),
            title: (*title).into(),
            author: (*author).into(),
        })
        .collect()
}

/// Combines the three results into a decision.
pub fn decide(
    order_id: String,
    verified: Result<(), String>,
    fraud: Result<(), String>,
    books: Vec<Book>,
) -> Decision {
    match verified.and(fraud) {
        Ok(()) => Decision {
            order_id,
            status: "Order Approved".into(),
            suggested_books: books,
            reason: String::new(),
        },
        Err(reason) => Decision {
            order_id,
            status: "Order Rejected".into(),
            suggested_books: Vec::new(),
            reason,
        },
    }
}
