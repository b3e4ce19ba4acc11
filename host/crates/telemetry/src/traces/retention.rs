//! Long-term retention of failed traces and the slowest traces.
//!
//! Each function has a small quota per time window, so neither an error burst nor an always-slow
//! function can evict the others.

use super::{Entry, Name, Span, TraceId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// Length of a quota window.
const WINDOW_US: u64 = 600 * 1_000_000;
/// Failed traces retained per function and window.
const FAILED_EACH: usize = 8;
/// Slowest traces retained per function and window.
const SLOW_EACH: usize = 4;
/// Maximum distinct function and request names per window. Only clients that request nonexistent
/// names exceed it.
const FUNCTIONS_MAX: usize = 256;
/// Maximum spans retained per trace.
const TRACE_SPANS_MAX: usize = 1_000;

/// The retained traces.
pub(super) struct RetainedTraces {
    traces: VecDeque<(TraceId, Vec<Span>)>,
    spans: usize,
    spans_max: usize,
    window: u64,
    /// The selections in this window, per function. `held` counts the selections of each trace.
    functions: BTreeMap<(Arc<str>, Name), SelectedTraces>,
    held: BTreeMap<TraceId, usize>,
}

/// The traces selected for one function in this window.
#[derive(Default)]
struct SelectedTraces {
    failed: usize,
    /// Duration and ID of the slowest traces.
    slow: Vec<(u32, TraceId)>,
}

impl RetainedTraces {
    pub(super) fn new(spans_max: usize) -> Self {
        Self {
            traces: VecDeque::new(),
            spans: 0,
            spans_max,
            window: 0,
            functions: BTreeMap::new(),
            held: BTreeMap::new(),
        }
    }

    pub(super) fn spans(&self) -> impl Iterator<Item = &Span> {
        self.traces.iter().flat_map(|(_, spans)| spans)
    }

    /// Returns whether a trace is retained.
    pub(super) fn has(&self, trace: TraceId) -> bool {
        self.traces.iter().any(|(id, _)| *id == trace)
    }

    /// Selects the traces to retain from these spans.
    pub(super) fn choose(&mut self, spans: &[&Span], now_us: u64) -> BTreeSet<TraceId> {
        let window = now_us / WINDOW_US;
        if self.window != window {
            self.window = window;
            self.functions.clear();
            self.held.clear();
        }
        let mut chosen = BTreeSet::new();
        for span in spans {
            let is_considered = span.has_failed() || span.enters != Entry::Within;
            if is_considered && self.consider(span) {
                chosen.insert(span.trace);
            }
        }
        chosen.retain(|trace| self.held.contains_key(trace));
        chosen
    }

    /// Returns whether the span's trace qualifies for its function's quota.
    fn consider(&mut self, span: &Span) -> bool {
        let function = (Arc::clone(&span.service), span.name.clone());
        if self.functions.len() >= FUNCTIONS_MAX && !self.functions.contains_key(&function) {
            return false;
        }
        let of_function = self.functions.entry(function).or_default();
        if span.has_failed() {
            let has_room = of_function.failed < FAILED_EACH;
            if has_room {
                of_function.failed += 1;
                *self.held.entry(span.trace).or_default() += 1;
            }
            return has_room;
        }
        let slow = &mut of_function.slow;
        let least = slow.get(SLOW_EACH - 1);
        if least.is_some_and(|(took_us, _)| span.took_us <= *took_us) {
            return false;
        }
        slow.push((span.took_us, span.trace));
        slow.sort_by_key(|(took_us, _)| Reverse(*took_us));
        *self.held.entry(span.trace).or_default() += 1;
        let left = slow.get(SLOW_EACH).map(|(_, trace)| *trace);
        slow.truncate(SLOW_EACH);
        if let Some(left) = left {
            self.let_go(left);
        }
        true
    }

    /// Releases one reference to a trace, and drops the trace with the last one.
    fn let_go(&mut self, trace: TraceId) {
        let Some(reasons) = self.held.get_mut(&trace) else {
            return;
        };
        *reasons -= 1;
        if *reasons > 0 {
            return;
        }
        self.held.remove(&trace);
        let place = self.traces.iter().rposition(|(id, _)| *id == trace);
        if let Some((_, spans)) = place.and_then(|place| self.traces.remove(place)) {
            self.spans -= spans.len();
        }
    }

    /// Retains traces, evicting the oldest when full.
    pub(super) fn keep(&mut self, traces: BTreeMap<TraceId, Vec<Span>>) {
        for (trace, mut spans) in traces {
            spans.truncate(TRACE_SPANS_MAX);
            // The trace may already be retained for another reason, with fewer spans.
            let before = self.traces.iter().position(|(id, _)| *id == trace);
            if let Some((_, before)) = before.and_then(|place| self.traces.remove(place)) {
                self.spans -= before.len();
                let is_new = |span: &Span| !spans.iter().any(|it| it.span == span.span);
                let older: Vec<Span> = before.into_iter().filter(is_new).collect();
                spans.extend(older);
            }
            self.spans += spans.len();
            self.traces.push_back((trace, spans));
        }
        while self.spans > self.spans_max
            && let Some((_, spans)) = self.traces.pop_front()
        {
            self.spans -= spans.len();
        }
    }
}
