use super::*;
use crate::bindings::exports::bookshop::shop::orders::OrderRecord;
use crate::book::tests::{approved, order, rejected};
use checkout::bindings::bookshop::platform::call_error::Failure;
use keys::{Alarms, Memory};
use std::cell::RefCell;

/// An outbox that records sent messages, or refuses all of them.
#[derive(Default)]
struct Sent {
    messages: RefCell<Vec<[String; 4]>>,
    error: Option<String>,
}

impl Outbox for Sent {
    fn send(
        &self,
        interface: &str,
        function: &str,
        arguments: &str,
        reply_tag: &str,
    ) -> Result<(), String> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        let message = [interface, function, arguments, reply_tag].map(str::to_owned);
        self.messages.borrow_mut().push(message);
        Ok(())
    }
}

/// The order storage, the outbox and the timers.
#[derive(Default)]
struct Shop {
    keys: Memory,
    sent: Sent,
    alarms: Alarms,
}

impl Shop {
    fn handover(&self) -> Handover<'_, Memory, Sent, Alarms> {
        Handover {
            book: Book::open(&self.keys, 1_000 + self.alarms.now_ms.get()),
            waiting: Waiting::new(&self.keys),
            outbox: &self.sent,
            timers: &self.alarms,
        }
    }

    /// Records an order and sends it.
    fn decide(&self, order: &DecidedOrder) -> Option<Notice> {
        let handover = self.handover();
        assert_eq!(handover.book.record(order), Ok(None));
        handover.send(order).expect("the order is readable")
    }

    /// Delivers the queue's reply for an order.
    fn reply(&self, id: &str, reply: &str) -> Vec<Notice> {
        let notices = self.handover().on_reply(id, Ok(reply.into()));
        notices.expect("the order is readable")
    }

    /// Advances the time and fires due timers.
    fn pass(&self, ms: u64) {
        self.alarms.now_ms.set(self.alarms.now_ms.get() + ms);
        while let Some((timer, _)) = self.alarms.take_due() {
            assert_eq!(self.handover().on_timer(&timer), Ok(Vec::new()));
        }
    }

    /// Returns the orders sent since the last call.
    fn sent(&self) -> Vec<String> {
        let messages = self.sent.messages.take().into_iter();
        messages.map(|[_, _, _, tag]| tag).collect()
    }

    /// Returns the status, service and reason of an order's last change.
    fn last(&self, id: &str) -> (Status, String, Option<String>) {
        let record = self.handover().book.get(id).expect("the order is readable");
        let OrderRecord { history, .. } = record.expect("the order was recorded");
        let last = history.into_iter().next_back();
        let last = last.expect("the history contains the decision");
        (last.status, last.service, last.reason)
    }
}

const TAKEN: &str = r#"[{"ok":7}]"#;
const NO_ROOM: &str = r#"[{"err":{"full":3}}]"#;

#[test]
fn an_approved_order_is_sent_as_the_queue_wants_it() {
    let shop = Shop::default();
    assert_eq!(shop.decide(&order("1", approved())), None);
    let arguments = r#"[{"order-id":"1","items":[{"name":"Book A","quantity":2}],"shipping-method":"express"},"1"]"#;
    let message = ["bookshop:shop/order-queue", "enqueue", arguments, "1"];
    assert_eq!(*shop.sent.messages.borrow(), [message.map(str::to_owned)]);
}

#[test]
fn a_rejected_order_is_not_sent() {
    let shop = Shop::default();
    assert_eq!(shop.decide(&order("1", rejected())), None);
    assert_eq!(shop.sent(), [""; 0]);
}

#[test]
fn an_order_that_cannot_be_sent_stays_approved_and_is_seen_to_have_failed() {
    let shop = Shop {
        sent: Sent {
            error: Some("no service exports it".into()),
            ..Sent::default()
        },
        ..Shop::default()
    };
    let order = order("1", approved());
    let reason = "the order cannot be handed to the queue: no service exports it";
    assert_eq!(
        shop.decide(&order),
        Some(Notice::NotQueued("1".into(), reason.into()))
    );
    let failed = (Status::Failed, "orders".into(), Some(reason.into()));
    assert_eq!(shop.last("1"), failed);
    let record = shop
        .handover()
        .book
        .get("1")
        .expect("the order is readable");
    assert_eq!(record.map(|record| record.order), Some(order));
}

#[test]
fn orders_wait_while_the_queue_is_full_and_go_on_in_their_order() {
    let shop = Shop::default();
    for id in ["1", "2", "3"] {
        shop.decide(&order(id, approved()));
        shop.alarms.now_ms.set(shop.alarms.now_ms.get() + 1);
    }
    assert_eq!(shop.sent(), ["1", "2", "3"]);
    assert_eq!(shop.reply("1", TAKEN), []);
    let waits = Notice::Waits("2".into(), FULL.into());
    assert_eq!(shop.reply("2", NO_ROOM), [waits]);
    assert_eq!(shop.reply("3", NO_ROOM), []);
    assert_eq!(
        shop.last("2"),
        (Status::Approved, QUEUE.into(), Some(FULL.into()))
    );
    // New orders do not overtake the waiting ones.
    for id in ["4", "5", "6", "7"] {
        shop.decide(&order(id, approved()));
    }
    assert_eq!(shop.sent(), [""; 0]);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent(), ["2", "3", "4", "5"]);
    // The queue is still full: the orders return to their positions, and their histories do not
    // grow.
    for id in ["3", "2", "5", "4"] {
        assert!(shop.reply(id, NO_ROOM).is_empty() || id == "4" || id == "5");
    }
    let record = shop
        .handover()
        .book
        .get("2")
        .expect("the order is readable");
    assert_eq!(record.expect("the order was recorded").history.len(), 2);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent(), ["2", "3", "4", "5"]);
    // Each accepted order triggers the next.
    for id in ["2", "3", "4", "5"] {
        assert_eq!(shop.reply(id, TAKEN), []);
    }
    assert_eq!(shop.sent(), ["6", "7"]);
    for id in ["6", "7"] {
        assert_eq!(shop.reply(id, TAKEN), []);
    }
    for id in 1..=7 {
        assert_eq!(shop.last(&id.to_string()).0, Status::Queued, "{id}");
    }
    shop.pass(PAUSE_MS);
    assert_eq!((shop.sent(), shop.alarms.next_due_ms()), (vec![], None));
    shop.decide(&order("8", approved()));
    assert_eq!(shop.sent(), ["8"]);
}

#[test]
fn orders_that_an_earlier_version_gave_up_are_taken_up_again() {
    let shop = Shop::default();
    for number in 0..LOOKED + 5 {
        let id = number.to_string();
        shop.decide(&order(&id, approved()));
        let (status, reason) = match number % 50 {
            0 => (Status::Failed, Some(GIVEN_UP)),
            1 => (Status::Failed, Some("the queue is misconfigured: no")),
            _ => (Status::Queued, None),
        };
        let changed = shop.handover().book.change(&id, status, QUEUE, reason);
        assert_eq!(changed, Ok(true));
    }
    shop.sent();
    // Write the totals as versions without the `looked` field did.
    let total = shop.keys.get(b"t").expect("there are orders");
    let mut reader = keys::bytes::Reader::new(&total);
    let [bytes, next] = [reader.number(), reader.number()].map(|it| it.expect("a number"));
    let mut writer = keys::bytes::Writer::default();
    writer.number(bytes);
    writer.number(next);
    shop.keys.set(b"t", &writer.finish());
    shop.decide(&order("new", approved()));
    assert_eq!(shop.sent(), ["new"]);
    for _ in 0..3 {
        shop.pass(PAUSE_MS);
    }
    // All were decided at the same time.
    assert_eq!(shop.sent(), ["0", "100", "150", "200", "50"]);
    assert_eq!(shop.alarms.next_due_ms(), None);
}

#[test]
fn an_order_that_a_worker_has_had_is_not_offered_again() {
    let shop = Shop::default();
    let complete = |id| {
        let book = shop.handover().book;
        let advanced = book.advance(id, Status::Completed, ("order-executor", 1), None);
        assert_eq!(advanced, Ok(true));
    };
    let lose_answer = |id| {
        let notices = shop.handover().on_reply(id, Err(CallError::Cancelled));
        assert!(notices.is_ok());
    };
    for id in ["1", "2"] {
        shop.decide(&order(id, approved()));
    }
    complete("1");
    lose_answer("1");
    lose_answer("2");
    complete("2");
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent(), ["1", "2"]);
    assert_eq!(shop.last("1").0, Status::Completed);
}

#[track_caller]
fn check(reply: Result<&str, CallError>, status: Status, reason: Option<&str>) {
    let shop = Shop::default();
    shop.decide(&order("1", approved()));
    let notices = shop.handover().on_reply("1", reply.map(str::to_owned));
    let reason = reason.map(str::to_owned);
    let expected = reason.clone().map(|reason| match status {
        Status::Failed => Notice::NotQueued("1".into(), reason),
        _ => Notice::Waits("1".into(), reason),
    });
    assert_eq!(notices, Ok(expected.into_iter().collect()));
    assert_eq!(shop.last("1"), (status, "order-queue".into(), reason));
    let waits = status == Status::Approved;
    assert_eq!(shop.alarms.next_due_ms().is_some(), waits);
}

#[test]
fn an_order_that_the_queue_has_is_queued() {
    check(Ok(TAKEN), Status::Queued, None);
    check(Ok(r#"[{"ok":"9007199254740993"}]"#), Status::Queued, None);
    check(
        Ok(r#"[{"err":{"already-queued":7}}]"#),
        Status::Queued,
        None,
    );
}

#[test]
fn an_order_that_the_queue_may_take_later_waits_and_says_why() {
    check(Ok(NO_ROOM), Status::Approved, Some(FULL));
    check(
        Ok(r#"[{"err":{"misconfigured":"depth-max is odd"}}]"#),
        Status::Approved,
        Some("the queue is misconfigured: depth-max is odd"),
    );
    let trapped = CallError::Trapped(Failure {
        service: "order-queue".into(),
        message: "unreachable".into(),
    });
    check(
        Err(trapped),
        Status::Approved,
        Some("the queue did not answer: order-queue: unreachable"),
    );
}

#[test]
fn an_order_that_the_queue_never_takes_has_failed_and_says_why() {
    check(
        Ok(r#"[{"err":"key-reused"}]"#),
        Status::Failed,
        Some("the queue has a different order under this order's key"),
    );
    check(
        Ok(
            r#"[{"err":{"call":{"incompatible":{"service":"order-queue","message":"too large"}}}}]"#,
        ),
        Status::Failed,
        Some("the queue refused the order: too large"),
    );
    check(
        Ok(r#"[{"err":{"call":"cancelled"}}]"#),
        Status::Failed,
        Some(r#"the queue refused the order: "cancelled""#),
    );
    let incompatible = CallError::Incompatible(Failure {
        service: "order-queue".into(),
        message: "too large".into(),
    });
    check(
        Err(incompatible),
        Status::Failed,
        Some("the queue did not answer: order-queue: too large"),
    );
}

#[test]
fn an_answer_that_is_not_understood_is_not_taken_for_a_good_one() {
    for reply in ["", "[]", r#"[{"err":"later-case"}]"#, r#"[{"ok":1},2]"#] {
        let shop = Shop::default();
        shop.decide(&order("1", approved()));
        let notices = shop.reply("1", reply);
        assert!(matches!(&notices[..], [Notice::NotQueued(..)]), "{reply}");
        assert_eq!(shop.last("1").0, Status::Failed);
    }
}

#[test]
fn an_answer_about_an_order_that_is_gone_changes_nothing() {
    let shop = Shop::default();
    assert_eq!(shop.reply("1", TAKEN), []);
    let notices = shop.reply("1", NO_ROOM);
    assert!(matches!(&notices[..], [Notice::NotQueued(..)]));
    assert!(shop.keys.0.borrow().is_empty());
}
