//! Streams an order's updates as server-sent events: what to write, and when to end the stream.
//!
//! Each event contains the order's complete JSON, so a client that misses events loses nothing.

use crate::known::{Known, Next};
use crate::record::Record;
use crate::session::Headers;

/// Sets the browser's reconnection delay, in milliseconds, for streams that end before the order
/// does.
const BEGIN: &str = "retry: 2000\n\n";

/// A keep-alive comment. Clients ignore it, but it shows intermediaries that the connection is in
/// use.
pub const ALIVE: &str = ": nothing new\n\n";

/// ID of the final event.
const LAST_ID: &str = "end";

/// Maximum stream lifetime. A host that stops, or swaps this component's version, waits for open
/// streams.
const LIFE_MS: u64 = 5 * 60 * 1000;

/// Minimum and maximum delay between a change and re-reading the order. `orders` changes with every
/// order in the shop, so the watcher of an idle order backs off.
const REST_MS: std::ops::RangeInclusive<u64> = 200..=2000;

/// Returns whether a reconnecting browser has already received the final event. An empty response
/// stops it from reconnecting.
pub fn is_over(headers: Headers) -> bool {
    headers("last-event-id")
        .first()
        .is_some_and(|id| id == LAST_ID.as_bytes())
}

/// The state of an open stream.
pub struct Course {
    /// ID of the last event written. Initially empty.
    last: String,
    rest_ms: u64,
}

impl Course {
    /// Creates the state for a new stream.
    pub fn new() -> Self {
        Self {
            last: String::new(),
            rest_ms: *REST_MS.start(),
        }
    }

    /// Returns the text to write for the order's current state, or an empty string if nothing
    /// changed. The order is finished when [`Known::next`] returns `Nothing`.
    pub fn tell(&mut self, known: &Known) -> String {
        let legs = known.parcel().map_or(0, |parcel| parcel.legs.len());
        let id = format!("{}-{legs}", known.record.history.len());
        let mut text = String::new();
        if id == self.last {
            self.rest_ms = (self.rest_ms * 2).min(*REST_MS.end());
        } else {
            if self.last.is_empty() {
                text += BEGIN;
            }
            // The JSON has no line breaks, so it fits in one data line.
            let data =
                serde_json::to_string(&Record::from(known)).expect("records serialize to JSON");
            text += &format!("id: {id}\ndata: {data}\n\n");
            self.last = id;
            self.rest_ms = *REST_MS.start();
        }
        if known.next() == Next::Nothing {
            text += &format!("id: {LAST_ID}\nevent: end\ndata: {{}}\n\n");
        }
        text
    }

    /// Returns the delay before the order is read again, in milliseconds.
    pub fn rest_ms(&self) -> u64 {
        self.rest_ms
    }

    /// Returns whether a stream has reached its maximum lifetime.
    pub fn is_old(age_ms: u64) -> bool {
        age_ms >= LIFE_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bindings::bookshop::platform::call_error::CallError;
    use crate::bindings::bookshop::shop::fulfilment::{Shipment, State};
    use crate::bindings::bookshop::shop::orders::Status;
    use crate::known::tests::{order, parcel};

    /// Checks the written text, with the order's JSON replaced by a placeholder.
    #[track_caller]
    fn check(course: &mut Course, known: &Known, expected: &str) {
        let json = serde_json::to_string(&Record::from(known)).expect("records serialize to JSON");
        let text = course.tell(known).replace(&json, "JSON");
        assert_eq!(text, expected);
    }

    fn known(status: Status, shipment: Result<Option<Shipment>, CallError>) -> Known {
        let record = order(status);
        Known { record, shipment }
    }

    #[test]
    fn an_order_is_told_at_once_and_after_each_change_until_its_end() {
        let mut course = Course::new();
        let queued = known(Status::Queued, Ok(None));
        check(
            &mut course,
            &queued,
            "retry: 2000\n\nid: 1-0\ndata: JSON\n\n",
        );
        check(&mut course, &queued, "");
        let sent = known(Status::Completed, Ok(Some(parcel(&[State::Announced]))));
        check(&mut course, &sent, "id: 1-1\ndata: JSON\n\n");
        let states = [State::Announced, State::Delivered];
        let delivered = known(Status::Completed, Ok(Some(parcel(&states))));
        check(
            &mut course,
            &delivered,
            "id: 1-2\ndata: JSON\n\nid: end\nevent: end\ndata: {}\n\n",
        );
    }

    #[test]
    fn an_order_that_is_over_has_one_event_and_the_end() {
        check(
            &mut Course::new(),
            &known(Status::Failed, Ok(None)),
            "retry: 2000\n\nid: 1-0\ndata: JSON\n\nid: end\nevent: end\ndata: {}\n\n",
        );
    }

    #[test]
    fn an_order_that_stands_still_is_read_less_often() {
        let mut course = Course::new();
        let queued = known(Status::Queued, Ok(None));
        let rests: Vec<u64> = (0..6)
            .map(|_| {
                course.tell(&queued);
                course.rest_ms()
            })
            .collect();
        assert_eq!(rests, [200, 400, 800, 1600, 2000, 2000]);
        course.tell(&known(
            Status::Completed,
            Ok(Some(parcel(&[State::Announced]))),
        ));
        assert_eq!(course.rest_ms(), 200);
    }
}
