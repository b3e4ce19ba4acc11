//! Timers that wake a service: the host's timers, or a map in tests.

use crate::bindings::bookshop::platform::timers;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

/// Timers, as in `bookshop:platform/timers`.
pub trait Timers {
    /// Sets the timer for `key` to fire in `after_ms` milliseconds, replacing any previous setting.
    fn set(&self, key: &str, after_ms: u64, payload: &[u8]);

    /// Cancels a timer. Returns whether it was set.
    fn cancel(&self, key: &str) -> bool;
}

/// The host's timers.
#[derive(Debug, Clone, Copy)]
pub struct HostTimers;

impl Timers for HostTimers {
    fn set(&self, key: &str, after_ms: u64, payload: &[u8]) {
        timers::set(key, after_ms, payload);
    }

    fn cancel(&self, key: &str) -> bool {
        timers::cancel(key)
    }
}

/// Timers in a map, for native tests. They fire when the test takes them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Alarms {
    /// The current time in milliseconds, from which timers are set.
    pub now_ms: Cell<u64>,
    /// Each timer's due time and payload.
    pub set: RefCell<BTreeMap<String, (u64, Vec<u8>)>>,
}

impl Alarms {
    /// Removes and returns the earliest timer, if it is due. Ties are broken by key order.
    pub fn take_due(&self) -> Option<(String, Vec<u8>)> {
        let mut set = self.set.borrow_mut();
        let due = set.iter().filter(|(_, alarm)| alarm.0 <= self.now_ms.get());
        let first = due.min_by_key(|(_, alarm)| alarm.0)?.0.clone();
        set.remove_entry(&first)
            .map(|(key, (_, payload))| (key, payload))
    }

    /// Returns the time at which the next timer is due.
    pub fn next_due_ms(&self) -> Option<u64> {
        self.set.borrow().values().map(|alarm| alarm.0).min()
    }
}

impl Timers for Alarms {
    fn set(&self, key: &str, after_ms: u64, payload: &[u8]) {
        let due_ms = self.now_ms.get().saturating_add(after_ms);
        let alarm = (due_ms, payload.to_vec());
        self.set.borrow_mut().insert(key.into(), alarm);
    }

    fn cancel(&self, key: &str) -> bool {
        self.set.borrow_mut().remove(key).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_go_off_in_the_order_of_their_time_and_once() {
        let alarms = Alarms::default();
        alarms.set("late", 30, b"3");
        alarms.set("early", 10, b"0");
        alarms.set("early", 20, b"1");
        alarms.set("cancelled", 5, b"");
        assert!(alarms.cancel("cancelled") && !alarms.cancel("cancelled"));
        assert_eq!((alarms.next_due_ms(), alarms.take_due()), (Some(20), None));
        alarms.now_ms.set(30);
        let took = |key: &str, payload: &[u8]| Some((key.to_owned(), payload.to_vec()));
        assert_eq!(alarms.take_due(), took("early", b"1"));
        assert_eq!(alarms.take_due(), took("late", b"3"));
        assert_eq!(alarms.take_due(), None);
    }
}
