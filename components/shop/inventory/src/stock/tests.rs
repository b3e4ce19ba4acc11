use super::*;
use checkout::bindings::bookshop::platform::call_error::CallError;
use shared::{Shared, alone, unavailable};

mod overlapping;
mod shared;

/// Key of the execution record of the order under test.
const RECORD: &str = "execution/1";

/// Writes the record and returns a guard for it.
fn decide(shop: &Shared, what: &str) -> Guard {
    Guard {
        key: RECORD.into(),
        revision: shop.set(RECORD, what.as_bytes()),
    }
}

fn lines(books: &[(&str, u64)]) -> Vec<Line> {
    let line = |(book_id, copies): &(&str, u64)| Line {
        book_id: (*book_id).into(),
        copies: *copies,
    };
    books.iter().map(line).collect()
}

fn reserve(shop: &Shared, books: &[(&str, u64)], guard: &Guard) -> Result<Vote, InventoryError> {
    alone(Stock(shop).reserve("1", &lines(books), guard))
}

fn available(shop: &Shared, book_id: &str) -> u64 {
    let levels = alone(Stock(shop).levels()).expect("the database call succeeds");
    let level = levels.iter().find(|level| level.book_id == book_id);
    level.expect("the book is in the catalogue").available
}

#[test]
fn a_shop_that_was_never_asked_has_the_stock_of_the_catalogue() {
    let shop = Shared::default();
    let levels = alone(Stock(&shop).levels()).expect("the database call succeeds");
    let books = catalogue::books().iter();
    let expected: Vec<_> = books.map(|book| (book.id, u64::from(book.stock))).collect();
    let levels: Vec<_> = levels
        .iter()
        .map(|level| (level.book_id.as_str(), level.available))
        .collect();
    assert_eq!(levels, expected);
}

#[test]
fn what_is_reserved_is_gone_once_and_comes_back_once() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    for _ in 0..2 {
        assert_eq!(reserve(&shop, &[("emma", 3)], &begun), Ok(Vote::Yes));
        assert_eq!(available(&shop, "emma"), 997);
    }
    let aborted = decide(&shop, "aborted");
    for _ in 0..2 {
        assert_eq!(alone(Stock(&shop).release("1", &aborted)), Ok(()));
        assert_eq!(available(&shop, "emma"), 1_000);
    }
}

#[test]
fn what_is_sold_does_not_come_back() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    assert_eq!(reserve(&shop, &[("emma", 3)], &begun), Ok(Vote::Yes));
    let committed = decide(&shop, "committed");
    for _ in 0..2 {
        assert_eq!(alone(Stock(&shop).sell("1")), Ok(()));
    }
    assert_eq!(alone(Stock(&shop).release("1", &committed)), Ok(()));
    assert_eq!(available(&shop, "emma"), 997);
    assert_eq!(shop.find("reservation/1"), None);
}

#[test]
fn the_customer_is_told_what_is_missing_and_nothing_is_reserved() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    let check = |stock: u64, sentence: &str| {
        shop.set("stock/emma", &stock.to_le_bytes());
        let vote = reserve(&shop, &[("dracula", 1), ("emma", 2)], &begun);
        assert_eq!(vote, Ok(Vote::No(sentence.into())));
        assert_eq!(
            (available(&shop, "emma"), available(&shop, "dracula")),
            (stock, 1_000)
        );
    };
    check(0, "Emma is sold out.");
    check(1, "There is only 1 copy of Emma left.");
    shop.set("stock/emma", &2_u64.to_le_bytes());
    let vote = reserve(&shop, &[("emma", 1_000_000)], &begun);
    let sentence = "There are only 2 copies of Emma left.";
    assert_eq!(vote, Ok(Vote::No(sentence.into())));
}

#[test]
fn a_call_that_comes_late_has_no_effect() {
    let shop = Shared::default();
    let first = decide(&shop, "begun");
    let given_up = decide(&shop, "aborted");
    assert_eq!(
        reserve(&shop, &[("emma", 3)], &first),
        Err(InventoryError::StaleGuard)
    );
    let second = decide(&shop, "begun");
    assert_eq!(reserve(&shop, &[("emma", 3)], &second), Ok(Vote::Yes));
    // The first attempt's worker only now gets around to aborting.
    assert_eq!(
        alone(Stock(&shop).release("1", &given_up)),
        Err(InventoryError::StaleGuard)
    );
    assert_eq!(available(&shop, "emma"), 997);
    shop.entries.borrow_mut().remove(RECORD);
    assert_eq!(
        reserve(&shop, &[("emma", 3)], &second),
        Err(InventoryError::StaleGuard)
    );
}

#[test]
fn an_order_has_one_basket() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    assert_eq!(reserve(&shop, &[("emma", 3)], &begun), Ok(Vote::Yes));
    let other = reserve(&shop, &[("emma", 4)], &begun);
    assert!(matches!(
        other,
        Err(InventoryError::Call(CallError::Incompatible(_)))
    ));
    assert_eq!(available(&shop, "emma"), 997);
}

#[test]
fn an_order_of_every_book_fits_into_one_transaction() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    let books = catalogue::books().iter().take(100);
    let books: Vec<_> = books.map(|book| (book.id, 1_000)).collect();
    assert_eq!(reserve(&shop, &books, &begun), Ok(Vote::Yes));
    assert_eq!(available(&shop, books[0].0), 0);
    assert_eq!(alone(Stock(&shop).sell("1")), Ok(()));
    let together = alone(Stock(&shop).sold_together()).expect("the database call succeeds");
    assert_eq!(together.len(), 45);
}

#[test]
fn pairs_are_counted_once_for_each_order_and_the_most_frequent_come_first() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    let orders: [(&str, &[(&str, u64)]); 3] = [
        ("1", &[("emma", 9), ("dracula", 1), ("book-a", 1)]),
        ("2", &[("dracula", 1), ("emma", 1)]),
        ("3", &[("emma", 1)]),
    ];
    for (order_id, books) in orders {
        let vote = alone(Stock(&shop).reserve(order_id, &lines(books), &begun));
        assert_eq!(vote, Ok(Vote::Yes));
        assert_eq!(alone(Stock(&shop).sell(order_id)), Ok(()));
        assert_eq!(alone(Stock(&shop).sell(order_id)), Ok(()));
    }
    let pairs = alone(Stock(&shop).sold_together()).expect("the database call succeeds");
    let pairs: Vec<_> = pairs
        .iter()
        .map(|pair| (pair.book_id.as_str(), pair.other_id.as_str(), pair.times))
        .collect();
    let expected = [
        ("dracula", "emma", 2),
        ("book-a", "dracula", 1),
        ("book-a", "emma", 1),
    ];
    assert_eq!(pairs, expected);
}

#[test]
fn what_is_wrong_with_the_database_is_said() {
    let shop = Shared::default();
    let begun = decide(&shop, "begun");
    shop.lost_after.set(Some(0));
    assert_eq!(
        reserve(&shop, &[("emma", 1)], &begun),
        Err(InventoryError::Call(unavailable()))
    );
    available(&shop, "emma");
    shop.set("stock/emma", b"many");
    let levels = alone(Stock(&shop).levels());
    assert!(matches!(levels, Err(InventoryError::Unusable(text)) if text.contains("stock/emma")));
}
