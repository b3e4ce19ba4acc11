//! Renders a call tree as a waterfall: caller, callee, host and timing, with one bar per call on a
//! timeline.
//!
//! The gap between a request and its follow-up work can be much longer than either, so each part
//! has its own timeline.

use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::traces::call_tree::{Call, CallTree};
use bookshop_telemetry::timestamp;
use std::collections::BTreeSet;

/// Width of a bar that spans its whole part, in characters.
const WIDTH: u64 = 40;
/// Longer names, which only SQL statements have, would push the bars off the screen.
const NAME_CHARACTERS_MAX: usize = 64;

/// Renders the waterfall.
pub(super) fn lines(way: &CallTree, style: Style) -> Vec<String> {
    let mut lines = vec![summary(way)];
    let mut end_us = 0;
    for part in parts(&way.calls) {
        let (start, end) = times(part);
        lines.push(String::new());
        if end_us > 0 {
            let pause = output::microseconds(start.saturating_sub(end_us));
            lines.push(style.paint(TextStyle::Dim, &format!("{pause} later")));
        }
        lines.extend(table(part, start, end).lines(style));
        end_us = end;
    }
    if !way.silent.is_empty() {
        let silent = way.silent.join(", ");
        lines.extend([
            String::new(),
            format!("{silent} did not respond, so some calls may be missing."),
        ]);
    }
    lines
}

fn summary(way: &CallTree) -> String {
    let hosts: BTreeSet<&str> = way.calls.iter().map(|call| &*call.host).collect();
    let hosts: Vec<&str> = hosts.into_iter().collect();
    format!(
        "{} started at {}, took {}: {} on {}",
        way.id,
        timestamp(way.began_ms),
        output::microseconds(way.took_us),
        output::count(way.calls.len(), "call"),
        hosts.join(", ")
    )
}

/// Splits the calls before each root call whose preceding gap is longer than the current part.
fn parts(calls: &[Call]) -> Vec<&[Call]> {
    let (mut parts, mut from, mut end_us) = (Vec::new(), 0, 0);
    for (index, call) in calls.iter().enumerate() {
        let took = end_us - calls[from].start_us.min(end_us);
        if call.depth == 0 && index > from && call.start_us.saturating_sub(end_us) > took {
            parts.push(&calls[from..index]);
            from = index;
        }
        end_us = end_us.max(call.start_us + call.took_us);
    }
    parts.push(&calls[from..]);
    parts
}

/// Returns the start and end time of a part.
fn times(part: &[Call]) -> (u64, u64) {
    let start = part.iter().map(|call| call.start_us).min();
    let end = part.iter().map(|call| call.start_us + call.took_us).max();
    (start.unwrap_or_default(), end.unwrap_or_default())
}

fn table(part: &[Call], start: u64, end: u64) -> Table {
    let mut table = Table::new(&["CALL", "HOST", ">TOOK", ">WAITED", "TIME"]);
    for call in part {
        let indent = "  ".repeat(call.depth as usize);
        let who = match call.depth {
            0 => format!("{} → ", call.caller),
            _ => String::new(),
        };
        let mut function = call.function.to_string();
        if let Some((end, _)) = function.char_indices().nth(NAME_CHARACTERS_MAX) {
            function.replace_range(end.., "…");
        }
        let name = format!("{indent}{who}{} {function}", call.service);
        let waited = match call.waited_us {
            0..100 => String::new(),
            waited => output::microseconds(waited),
        };
        let paint = match (&call.error, call.is_later) {
            (Some(_), _) => TextStyle::Bad,
            (None, true) => TextStyle::Dim,
            (None, false) => TextStyle::Plain,
        };
        table.row([
            Cell::new(paint, name),
            call.host.to_string().into(),
            output::microseconds(call.took_us).into(),
            waited.into(),
            Cell::new(paint, bar(call, start, end) + &remark(call)),
        ]);
    }
    table
}

/// Renders a bar: `░` while the call was queued, `█` while it ran.
fn bar(call: &Call, start: u64, end: u64) -> String {
    let length = (end - start).max(1);
    let at = |us: u64| (us.saturating_sub(start) * WIDTH / length).min(WIDTH);
    let (from, to) = (at(call.start_us), at(call.start_us + call.took_us));
    let from = from.min(WIDTH - 1);
    let (runs, to) = (at(call.start_us + call.waited_us), to.max(from + 1));
    let runs = runs.clamp(from, to - 1);
    let times = |text: &str, count: u64| text.repeat(usize::try_from(count).unwrap_or_default());
    times(" ", from) + &times("░", runs - from) + &times("█", to - runs)
}

fn remark(call: &Call) -> String {
    let mut remark = String::new();
    if let Some(error) = &call.error {
        remark.push_str(&format!(" {error}"));
    }
    if call.attempts > 1 {
        remark.push_str(&format!(" ({} attempts)", call.attempts));
    }
    remark
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_telemetry::traces::{Name, SpanId, TraceId};
    use expect_test::expect;

    fn call(depth: u32, service: &str, start_us: u64, took_us: u64) -> Call {
        Call {
            trace: TraceId(1),
            span: SpanId(start_us),
            depth,
            service: service.into(),
            function: Name::Request("do".into()),
            caller: "http".into(),
            host: "alpha".into(),
            version: Some(1),
            start_us,
            took_us,
            waited_us: 0,
            attempts: 0,
            served: None,
            is_later: false,
            error: None,
        }
    }

    #[test]
    fn a_way_is_a_waterfall_and_each_part_has_a_scale() {
        let mut calls = vec![
            call(0, "frontend", 0, 10_000),
            call(1, "orders", 2_000, 4_000),
            call(1, "queue", 11_000, 2_000),
            call(0, "payment", 900_000, 300),
            call(0, "stock", 900_400, 100),
        ];
        calls[1].waited_us = 1_000;
        (calls[2].is_later, calls[2].attempts) = (true, 2);
        calls[4].error = Some("trapped".into());
        let way = CallTree {
            id: "7f".into(),
            began_ms: 0,
            took_us: 900_500,
            calls,
            silent: vec!["beta".into()],
        };
        expect![[r#"
            7f started at 1970-01-01T00:00:00.000Z, took 900.50 ms: 5 calls on alpha

            CALL                HOST       TOOK   WAITED  TIME
            http → frontend do  alpha  10.00 ms           ██████████████████████████████
              orders do         alpha   4.00 ms  1.00 ms        ░░░█████████
              queue do          alpha   2.00 ms                                            ███████ (2 attempts)

            887.00 ms later
            CALL               HOST     TOOK  WAITED  TIME
            http → payment do  alpha  300 us          ████████████████████████
            http → stock do    alpha  100 us                                          ████████ trapped

            beta did not respond, so some calls may be missing."#]].assert_eq(&lines(&way, Style::PLAIN).join("\n"));
    }
}
