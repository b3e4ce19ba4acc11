use super::*;
use keys::{Bounded, Memory};
use proptest::prelude::*;
use std::cell::RefCell;

/// Opens a book that panics if it logs a network request.
fn open(keys: &Memory) -> Book<'_, Memory> {
    Book::open(keys, 1_000, &|message| panic!("{message}"))
}

fn yes() -> Result<Vote, PaymentError> {
    Ok(Vote::Yes("maestral".into()))
}

fn state<K: Keys>(book: &Book<K>, order_id: &str) -> Option<State> {
    let charge = book.get(order_id).expect("the payment is readable");
    charge.map(|charge| charge.state)
}

fn configured(key: &str, value: &str) -> Networks {
    Networks::read(&[(key.into(), value.into())]).expect("the configuration is valid")
}

#[test]
fn an_order_is_charged_once_whatever_is_repeated() {
    let (keys, networks) = (Memory::default(), Networks::default());
    let book = open(&keys);
    for token in [1, 1, 2] {
        assert_eq!(book.prepare(&networks, "1", 500, token), yes());
    }
    assert_eq!(
        book.totals()
            .map(|sums| (sums.prepared, sums.prepared_cents)),
        Ok((1, 500))
    );
    for _ in 0..2 {
        assert_eq!(book.commit("1"), Ok(()));
    }
    assert_eq!(book.prepare(&networks, "1", 500, 3), yes());
    assert_eq!(book.abort("1", 3), Err(PaymentError::StaleToken));
    let sums = book.totals().expect("the totals are readable");
    assert_eq!(
        (sums.prepared, sums.committed, sums.committed_cents),
        (0, 1, 500)
    );
    for _ in 0..2 {
        assert_eq!(book.refund("1"), Ok(()));
    }
    assert_eq!((book.commit("1"), book.abort("1", 3)), (Ok(()), Ok(())));
    assert_eq!(
        book.prepare(&networks, "1", 500, 3),
        Err(PaymentError::StaleToken)
    );
    let sums = book.totals().expect("the totals are readable");
    assert_eq!(
        (sums.refunded, sums.refunded_cents, sums.committed_cents),
        (1, 500, 500)
    );
}

#[test]
fn an_attempt_that_was_aborted_or_overtaken_holds_nothing_any_more() {
    let (keys, networks) = (Memory::default(), Networks::default());
    let book = open(&keys);
    let stale = Err(PaymentError::StaleToken);
    // The abort arrives before any prepare.
    assert_eq!(book.abort("1", 2), Ok(()));
    assert_eq!(state(&book, "1"), None);
    for token in [1, 2] {
        assert_eq!(book.prepare(&networks, "1", 500, token), stale);
    }
    assert_eq!(book.commit("1"), Err(PaymentError::NotPaid));
    assert_eq!(book.prepare(&networks, "1", 500, 3), yes());
    assert_eq!(book.abort("1", 2), Err(PaymentError::StaleToken));
    assert_eq!(state(&book, "1"), Some(State::Prepared));
    for _ in 0..2 {
        assert_eq!(book.abort("1", 3), Ok(()));
    }
    assert_eq!(state(&book, "1"), Some(State::Aborted));
    assert_eq!(
        (book.commit("1"), book.refund("1")),
        (Err(PaymentError::NotPaid), Err(PaymentError::NotPaid))
    );
    assert_eq!(book.prepare(&networks, "1", 500, 3), stale);
    assert_eq!(
        book.totals().map(|sums| (sums.prepared, sums.aborted)),
        Ok((0, 1))
    );
}

#[test]
fn an_order_that_nobody_knows_is_not_paid() {
    let keys = Memory::default();
    let book = open(&keys);
    assert_eq!(
        (book.commit("1"), book.refund("1")),
        (Err(PaymentError::NotPaid), Err(PaymentError::NotPaid))
    );
    assert_eq!(state(&book, "1"), None);
}

#[test]
fn an_attempt_that_asks_for_another_amount_is_refused_and_a_later_one_gets_it() {
    let keys = Memory::default();
    let said = RefCell::new(Vec::new());
    let say = |message: &str| said.borrow_mut().push(message.to_owned());
    let book = Book::open(&keys, 1_000, &say);
    let networks = Networks::default();
    assert_eq!(book.prepare(&networks, "1", 500, 1), yes());
    let other = book.prepare(&networks, "1", 600, 1);
    assert!(matches!(other, Err(PaymentError::Call(_))));
    assert_eq!(book.prepare(&networks, "1", 600, 2), yes());
    let sums = book.totals().expect("the totals are readable");
    assert_eq!(
        (sums.prepared, sums.prepared_cents, sums.aborted),
        (1, 600, 1)
    );
    assert_eq!(said.borrow().len(), 1);
}

#[test]
fn a_network_that_did_not_answer_is_asked_to_let_go() {
    let keys = Memory::default();
    let said = RefCell::new(Vec::new());
    let say = |message: &str| said.borrow_mut().push(message.to_owned());
    let book = Book::open(&keys, 1_000, &say);
    let vote = book.prepare(&configured("timeout-rate", "1"), "1", 500, 1);
    assert_eq!(
        vote,
        Err(PaymentError::NoNetwork(
            "maestral did not respond, bora did not respond".into()
        ))
    );
    let lines = said.borrow();
    let [maestral, bora] = lines.as_slice() else {
        panic!("{lines:?}");
    };
    assert!(maestral.contains("maestral (simulated) is asked to release") && bora.contains("bora"));
    assert_eq!(book.totals().map(|sums| sums.prepared), Ok(0));
}

#[test]
fn a_customer_who_cannot_pay_is_told_and_nothing_is_held() {
    let keys = Memory::default();
    let book = open(&keys);
    let vote = book.prepare(&configured("decline-rate", "1"), "1", 500, 1);
    assert_eq!(vote, Ok(Vote::No("The card was declined.".into())));
    assert_eq!(state(&book, "1"), None);
}

#[test]
fn the_oldest_payments_make_room_but_none_that_is_open_and_the_sums_stay() {
    let keys = Bounded {
        bytes_max: 20_000,
        ..Bounded::default()
    };
    let networks = Networks::default();
    let book = Book::open(&keys, 1_000, &|_| {});
    for order in 0..500 {
        let order_id = order.to_string();
        assert_eq!(book.prepare(&networks, &order_id, 10, 1), yes());
        assert_eq!(book.commit(&order_id), Ok(()));
        assert!(!keys.usage().is_tight());
    }
    assert_eq!(
        (state(&book, "0"), state(&book, "499")),
        (None, Some(State::Committed))
    );
    assert_eq!(
        book.totals()
            .map(|sums| (sums.committed, sums.committed_cents)),
        Ok((500, 5_000))
    );
    let full =
        (500..1_000).find(|order| book.prepare(&networks, &order.to_string(), 10, 1) != yes());
    let full = full.expect("the storage fills up");
    assert_eq!(book.prepare(&networks, "new", 10, 1), Err(overloaded()));
    assert_eq!(book.abort("new", 1), Ok(()));
    assert_eq!(state(&book, "500"), Some(State::Prepared));
    for order in 500..full {
        assert_eq!(book.commit(&order.to_string()), Ok(()));
    }
    assert_eq!(book.prepare(&networks, "new", 10, 1), yes());
}

/// Charges `count` further orders and unpins them, with revisions from 100.
fn churn(book: &Book<Bounded>, count: u64) {
    for revision in 100..100 + count {
        let order_id = format!("other-{revision}");
        let vote = book.prepare_pinned(&Networks::default(), &order_id, 10, (1, revision));
        assert_eq!(vote, yes().map(Some));
        assert_eq!(book.commit(&order_id), Ok(()));
        assert_eq!(book.unpin(&order_id, revision), Ok(()));
    }
}

fn small() -> Bounded {
    Bounded {
        bytes_max: 4 << 10,
        ..Bounded::default()
    }
}

#[test]
fn a_pinned_charge_outlasts_other_orders_and_needs_no_room_to_be_refunded() {
    let keys = small();
    let book = Book::open(&keys, 1_000, &|_| {});
    let vote = book.prepare_pinned(&Networks::default(), "1", 500, (1, 5));
    assert_eq!((vote, book.commit("1")), (yes().map(Some), Ok(())));
    churn(&book, 100);
    let before = keys.usage();
    assert_eq!((book.commit("1"), book.refund("1")), (Ok(()), Ok(())));
    assert_eq!(book.unpin("1", 900), Ok(()));
    assert_eq!(keys.usage(), before);
    assert_eq!(book.totals().map(|sums| sums.refunded_cents), Ok(500));
}

#[test]
fn a_late_prepare_holds_nothing_for_an_order_that_was_evicted() {
    let (keys, networks) = (small(), Networks::default());
    let book = Book::open(&keys, 1_000, &|_| {});
    churn(&book, 100);
    assert_eq!(state(&book, "other-100"), None);
    let late = || book.prepare_pinned(&networks, "other-100", 10, (2, 100));
    assert_eq!(late(), Ok(None));
    assert_eq!((book.abort("other-100", 1), late()), (Ok(()), Ok(None)));
    assert_eq!(book.totals().map(|sums| sums.prepared), Ok(0));
}

#[test]
fn unpinning_cancels_a_hold_of_an_earlier_revision_only() {
    let keys = Memory::default();
    let book = open(&keys);
    let vote = book.prepare_pinned(&Networks::default(), "1", 500, (1, 5));
    assert_eq!(vote, yes().map(Some));
    for (revision, expected) in [(4, State::Prepared), (6, State::Aborted)] {
        assert_eq!(book.unpin("1", revision), Ok(()));
        assert_eq!(state(&book, "1"), Some(expected));
    }
}

/// A worker's action on one of two orders.
#[derive(Debug, Clone)]
enum Act {
    Prepare(u64, u64),
    Commit,
    Abort(u64),
    Refund,
}

fn act() -> impl Strategy<Value = Act> {
    prop_oneof![
        3 => (1..3_u64, 1..6_u64).prop_map(|(amount, token)| Act::Prepare(amount, token)),
        1 => Just(Act::Commit),
        1 => (1..6_u64).prop_map(Act::Abort),
        1 => Just(Act::Refund),
    ]
}

proptest! {
    /// Derives each order's paid and held amounts from the responses alone.
    #[test]
    fn the_sums_are_those_of_the_answers(acts in prop::collection::vec((0..2_usize, act()), 1..40)) {
        let keys = Memory::default();
        let book = Book::open(&keys, 1_000, &|_| {});
        let networks = configured("decline-rate", "0.3");
        let mut held = [0_u64; 2];
        let mut paid = [0_u64; 2];
        let mut given_back = [0_u64; 2];
        for (order, act) in acts {
            let order_id = order.to_string();
            match act {
                Act::Prepare(amount, token) => {
                    let vote = book.prepare(&networks, &order_id, amount, token);
                    if matches!(vote, Ok(Vote::Yes(_))) && paid[order] == 0 {
                        held[order] = amount;
                    }
                }
                Act::Commit => {
                    let is_paid = book.commit(&order_id).is_ok();
                    prop_assert_eq!(is_paid, held[order] + paid[order] > 0);
                    paid[order] += std::mem::take(&mut held[order]);
                }
                Act::Abort(token) => {
                    if book.abort(&order_id, token).is_ok() {
                        held[order] = 0;
                        prop_assert_eq!(given_back[order], paid[order]);
                    }
                }
                Act::Refund => {
                    let is_back = book.refund(&order_id).is_ok();
                    prop_assert_eq!(is_back, paid[order] > 0);
                    given_back[order] = paid[order];
                }
            }
            let sums = book.totals().expect("the totals are readable");
            prop_assert_eq!(sums.prepared_cents, held.iter().sum::<u64>());
            prop_assert_eq!(sums.committed_cents, paid.iter().sum::<u64>());
            prop_assert_eq!(sums.refunded_cents, given_back.iter().sum::<u64>());
            prop_assert_eq!(sums.prepared, held.iter().filter(|it| **it > 0).count() as u64);
        }
    }
}
