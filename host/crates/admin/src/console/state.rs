//! A snapshot of the console's data in wire format. Each section is one server-sent event and is
//! resent when it changes.

use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::sync::Arc;

/// Number of log lines retained and sent to a newly opened console.
const LINES_MAX: usize = 600;

/// A snapshot of all sections.
#[derive(Debug, Clone, Default)]
pub(super) struct State {
    number: u64,
    parts: Vec<Part>,
    /// The newest log lines of all hosts, with their sequence numbers.
    lines: VecDeque<(u64, Arc<str>)>,
}

#[derive(Debug, Clone)]
struct Part {
    name: &'static str,
    /// Number of the state in which this section last changed.
    since: u64,
    event: Bytes,
}

/// A console's position in the event stream.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct StreamCursor {
    state: u64,
    line: u64,
}

impl State {
    /// Returns the next state, with these sections and the additional log lines.
    #[must_use]
    pub(super) fn next(&self, parts: Vec<(&'static str, Value)>, lines: Vec<Value>) -> Self {
        let number = self.number + 1;
        let part = |(name, value)| {
            let event = event(name, &value);
            let before = self.parts.iter().find(|part| part.name == name);
            match before.filter(|part| part.event == event) {
                Some(same) => same.clone(),
                None => Part {
                    name,
                    since: number,
                    event,
                },
            }
        };
        let mut all = self.lines.clone();
        for mut line in lines {
            let next = all.back().map_or(1, |(number, _)| number + 1);
            line["number"] = json!(next);
            all.push_back((next, line.to_string().into()));
        }
        // Numbering continues from the last line, so that line must always be retained.
        while all.len() > LINES_MAX {
            all.pop_front();
        }
        Self {
            number,
            parts: parts.into_iter().map(part).collect(),
            lines: all,
        }
    }

    /// Returns the events that a console has not received, and its new position.
    #[must_use]
    pub(super) fn since(&self, sent: StreamCursor) -> (Vec<Bytes>, StreamCursor) {
        let parts = self.parts.iter().filter(|part| part.since > sent.state);
        let mut events: Vec<Bytes> = parts.map(|part| part.event.clone()).collect();
        let new = self.lines.iter().filter(|(number, _)| *number > sent.line);
        let new: Vec<&str> = new.map(|(_, line)| &**line).collect();
        if !new.is_empty() {
            events.push(format!("event: log\ndata: [{}]\n\n", new.join(",")).into());
        }
        let sent = StreamCursor {
            state: self.number,
            line: self.lines.back().map_or(sent.line, |(number, _)| *number),
        };
        (events, sent)
    }
}

/// Compact JSON contains no newlines, so each event has a single data line.
fn event(name: &str, value: &Value) -> Bytes {
    format!("event: {name}\ndata: {value}\n\n").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(state: &State, before: StreamCursor) -> (Vec<String>, StreamCursor) {
        let (events, sent) = state.since(before);
        let text = |event: Bytes| String::from_utf8(event.to_vec()).expect("text");
        (events.into_iter().map(text).collect(), sent)
    }

    #[test]
    fn a_console_gets_all_at_first_and_then_what_changed() {
        let line = |text: &str| json!({ "text": text });
        let first = State::default().next(
            vec![("hosts", json!([1])), ("groups", json!([]))],
            vec![line("a")],
        );
        let (events, at) = sent(&first, StreamCursor::default());
        assert_eq!(
            events,
            [
                "event: hosts\ndata: [1]\n\n",
                "event: groups\ndata: []\n\n",
                "event: log\ndata: [{\"number\":1,\"text\":\"a\"}]\n\n"
            ]
        );
        let second = first.next(
            vec![("hosts", json!([2])), ("groups", json!([]))],
            vec![line("b\n")],
        );
        let (events, at) = sent(&second, at);
        assert_eq!(
            events,
            [
                "event: hosts\ndata: [2]\n\n",
                "event: log\ndata: [{\"number\":2,\"text\":\"b\\n\"}]\n\n"
            ]
        );
        // A console that skipped states receives each missing section once.
        let third = second.next(vec![("hosts", json!([2])), ("groups", json!([]))], vec![]);
        assert_eq!(sent(&third, at).0, [""; 0]);
        assert_eq!(sent(&third, StreamCursor::default()).0.len(), 3);
    }

    #[test]
    fn only_the_newest_lines_are_kept() {
        let lines = |count| (0..count).map(|it| json!({ "text": it })).collect();
        let state = State::default().next(vec![], lines(LINES_MAX + 10));
        let state = state.next(vec![], lines(5));
        assert_eq!(state.lines.len(), LINES_MAX);
        assert_eq!(state.lines[0].0, 16);
    }
}
