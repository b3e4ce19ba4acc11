use super::*;
use crate::book::tests::{approved, order, rejected};
use checkout::bindings::bookshop::platform::call_error::Failure;
use keys::{Alarms, Bounded, Memory};
use std::cell::{Cell, RefCell};

/// The audit service's reply when it accepts all facts.
const TAKEN: &str = r#"[{"ok":7}]"#;
const FULL: &str = r#"[{"err":"full"}]"#;

/// An outbox that records sent facts, or refuses all of them.
#[derive(Default)]
struct Sent {
    messages: RefCell<Vec<Vec<String>>>,
    is_broken: Cell<bool>,
}

impl Outbox for Sent {
    fn send(&self, target: &str, function: &str, json: &str, tag: &str) -> Result<(), String> {
        assert_eq!((target, function, tag), (INTERFACE, FUNCTION, TAG));
        if self.is_broken.get() {
            return Err("no service exports it".into());
        }
        let (facts,): (Vec<serde_json::Value>,) =
            serde_json::from_str(json).expect("the arguments are JSON");
        let texts = facts.iter().map(|fact| {
            let text = |name: &str| {
                fact[name]
                    .as_str()
                    .expect("the field is a string")
                    .to_owned()
            };
            assert!(fact["at-ms"].is_u64());
            format!("{} {}", text("order-id"), text("what"))
        });
        self.messages.borrow_mut().push(texts.collect());
        Ok(())
    }
}

#[derive(Default)]
struct Shop<K> {
    keys: K,
    sent: Sent,
    alarms: Alarms,
}

impl<K: Keys> Shop<K> {
    fn trail(&self) -> Trail<'_, K, Sent, Alarms> {
        Trail {
            keys: &self.keys,
            outbox: &self.sent,
            timers: &self.alarms,
            now_ms: 1_000 + self.alarms.now_ms.get(),
        }
    }

    fn decide(&self, numbers: Range<u64>) -> Vec<String> {
        let decide = |number: u64| {
            self.trail()
                .add(&order(&number.to_string(), approved()).decision)
        };
        numbers.filter_map(decide).collect()
    }

    /// Advances the time and fires the timer if it is due. Returns any warning.
    fn pass(&self, ms: u64) -> Option<String> {
        self.alarms.now_ms.set(self.alarms.now_ms.get() + ms);
        let (timer, _) = self.alarms.take_due()?;
        assert_eq!(timer, TIMER);
        self.trail().on_timer()
    }

    fn reply(&self, reply: &str) -> Option<String> {
        self.trail().on_reply(Ok(reply.into()))
    }

    /// Returns the facts sent since the last call.
    fn sent(&self) -> Vec<String> {
        self.sent.messages.take().concat()
    }

    fn waiting(&self) -> usize {
        let facts = self
            .keys
            .scan(&[FACT], Some(&[FACT + 1]), 10_000, Direction::Forward);
        facts.len()
    }
}

#[test]
fn what_is_decided_within_a_second_leaves_in_one_message_and_is_deleted_when_it_arrived() {
    let shop = Shop::<Memory>::default();
    shop.trail().add(&order("a", approved()).decision);
    assert_eq!(shop.pass(PAUSE_MS - 1), None);
    shop.trail().add(&order("b", rejected()).decision);
    assert_eq!((shop.sent(), shop.waiting()), (vec![], 2));
    assert_eq!(shop.pass(1), None);
    assert_eq!(shop.sent(), ["a approved", "b rejected NO"]);
    shop.trail().add(&order("c", approved()).decision);
    assert_eq!((shop.alarms.next_due_ms(), shop.waiting()), (None, 3));
    assert_eq!((shop.reply(TAKEN), shop.waiting()), (None, 1));
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent(), ["c approved"]);
    shop.reply(TAKEN);
    assert_eq!((shop.alarms.next_due_ms(), shop.waiting()), (None, 0));
    shop.decide(0..1);
    assert!(shop.alarms.next_due_ms().is_some());
}

#[test]
fn many_leave_one_message_after_the_other() {
    let shop = Shop::<Memory>::default();
    shop.decide(0..1_100);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent().len(), 500);
    shop.reply(TAKEN);
    assert_eq!(
        shop.sent().first().map(String::as_str),
        Some("500 approved")
    );
    shop.reply(TAKEN);
    assert_eq!(shop.sent(), [""; 0]);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent().len(), 100);
}

#[test]
fn what_the_audit_does_not_take_waits_longer_each_time_and_is_told_in_its_order() {
    let shop = Shop::<Memory>::default();
    shop.sent.is_broken.set(true);
    shop.decide(0..2);
    let notice = shop.pass(PAUSE_MS).expect("the first failure is reported");
    assert!(notice.contains("no service exports it"), "{notice}");
    for pause_ms in [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000] {
        let due_ms = shop.alarms.next_due_ms().expect("a retry is scheduled");
        assert_eq!(due_ms - shop.alarms.now_ms.get(), pause_ms);
        assert_eq!(shop.pass(pause_ms), None, "later failures are not reported");
    }
    shop.sent.is_broken.set(false);
    shop.pass(PAUSE_MAX_MS);
    shop.decide(2..3);
    let failure = Failure {
        service: "audit".into(),
        message: "trapped".into(),
    };
    for reply in [
        Ok(FULL.into()),
        Ok("what".into()),
        Err(CallError::Trapped(failure.clone())),
    ] {
        assert_eq!(shop.sent()[..2], ["0 approved", "1 approved"]);
        assert_eq!((shop.trail().on_reply(reply), shop.waiting()), (None, 3));
        shop.pass(PAUSE_MAX_MS);
    }
    assert_eq!(shop.sent().len(), 3);
    let reply = Err(CallError::KeyExpired(failure));
    assert_eq!((shop.trail().on_reply(reply), shop.waiting()), (None, 0));
}

/// Returns a shop with capacity for 16 pending facts.
fn small() -> Shop<Bounded> {
    let keys = Bounded {
        bytes_max: 16 * 16 * FACT_BYTES,
        ..Bounded::default()
    };
    Shop {
        keys,
        ..Shop::default()
    }
}

#[test]
fn the_newest_wait_and_the_audit_hears_how_many_are_missing() {
    let shop = small();
    let notices = shop.decide(0..40);
    assert_eq!((notices.len(), shop.waiting()), (1, 16), "{notices:?}");
    shop.pass(PAUSE_MS);
    let sent = shop.sent();
    assert_eq!(
        (sent.len(), &*sent[0], &*sent[1]),
        (17, " 24 decisions are missing", "24 approved")
    );
    // The in-flight facts are older than the new ones, and were not accepted.
    shop.decide(40..57);
    shop.reply(FULL);
    assert_eq!(shop.waiting(), 16);
    shop.pass(PAUSE_MS);
    let sent = shop.sent();
    assert_eq!(
        (&*sent[0], &*sent[1]),
        (" 41 decisions are missing", "41 approved")
    );
    let notice = shop.reply(TAKEN);
    assert_eq!(
        notice.as_deref(),
        Some("41 decisions are missing in the audit")
    );
    assert_eq!((shop.alarms.next_due_ms(), shop.waiting()), (None, 0));
}

#[test]
fn nothing_waits_where_orders_need_the_room() {
    let shop = small();
    shop.decide(0..10);
    shop.keys.set(b"o", &vec![0; 15 * 16 * FACT_BYTES as usize]);
    shop.decide(10..11);
    assert_eq!(shop.waiting(), 0);
}

#[test]
fn it_begins_anew_if_a_timer_or_an_answer_got_lost() {
    let shop = Shop::<Memory>::default();
    shop.decide(0..1);
    shop.alarms.cancel(TIMER);
    shop.pass(LATE_MS + 2 * PAUSE_MS);
    shop.decide(1..2);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent().len(), 2);
    shop.pass(LATE_MS + PAUSE_MS);
    shop.decide(2..3);
    shop.pass(PAUSE_MS);
    assert_eq!(shop.sent().len(), 3);
}
