//! Arranges the calls of one or more traces as a tree on a single timeline, each call below its
//! parent.
//!
//! A remote call is recorded by both hosts but shown once. To correct for clock skew, it is shifted
//! by the smallest amount that places it within the time its caller waited.

use bookshop_telemetry::traces::{Entry, Name, Span, SpanId, TraceId};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of calls shown. A larger tree is unreadable.
const CALLS_MAX: usize = 2_000;
/// Maximum tree depth. Deeper calls are omitted, because chains of messages have no other bound.
const DEPTH_MAX: u32 = 256;

/// A call tree on a single timeline.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CallTree {
    /// The requested ID.
    pub id: String,
    /// Start of the first call, in Unix milliseconds.
    pub began_ms: u64,
    /// Time from the start of the first call to the end of the last.
    pub took_us: u64,
    /// The calls in depth-first order, with siblings in chronological order.
    pub calls: Vec<Call>,
    /// Hosts that did not respond. Their spans are missing.
    pub silent: Vec<String>,
}

/// One call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Trace ID.
    pub trace: TraceId,
    /// Span ID within the trace.
    pub span: SpanId,
    /// Depth in the tree. A root call has depth 0.
    pub depth: u32,
    /// The called service.
    pub service: Arc<str>,
    /// The called function.
    pub function: Name,
    /// The caller.
    pub caller: Arc<str>,
    /// The host that executed the call, or was meant to.
    pub host: Arc<str>,
    /// Number of the version that ran, if known.
    pub version: Option<u32>,
    /// Start time, relative to the first call.
    pub start_us: u64,
    /// Time until the caller received the result.
    pub took_us: u64,
    /// The part of that time spent waiting for admission.
    pub waited_us: u64,
    /// Number of times the call was sent to another host.
    pub attempts: u32,
    /// Timing on the remote host, for a remote call.
    pub served: Option<ServerTiming>,
    /// Whether the call started after its parent had responded: a message, or work after a
    /// response.
    pub is_later: bool,
    /// Error code, if the call failed.
    pub error: Option<Cow<'static, str>>,
}

/// Timing of a call on the executing host, excluding transit time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerTiming {
    /// Arrival time, relative to the first call.
    pub start_us: u64,
    /// Duration on that host.
    pub took_us: u64,
}

struct Spans {
    all: Vec<Span>,
    below: BTreeMap<SpanId, Vec<usize>>,
}

impl CallTree {
    /// Builds the tree. `spans` must not be empty.
    #[must_use]
    pub fn new(id: &str, spans: Vec<Span>, silent: Vec<String>) -> Self {
        let spans = Spans::new(spans);
        let mut placed = Vec::new();
        for index in spans.first() {
            spans.place(index, 0, 0, None, &mut placed);
        }
        placed.truncate(CALLS_MAX);
        let start = placed.iter().map(|(start, _)| *start).min();
        let start = start.unwrap_or_default();
        let calls: Vec<Call> = placed
            .into_iter()
            .map(|(began, mut call)| {
                call.start_us = u64::try_from(began - start).unwrap_or_default();
                if let Some(served) = &mut call.served {
                    served.start_us += call.start_us;
                }
                call
            })
            .collect();
        let ends = calls.iter().map(|call| call.start_us + call.took_us);
        Self {
            id: id.to_owned(),
            began_ms: u64::try_from(start / 1_000).unwrap_or_default(),
            took_us: ends.max().unwrap_or_default(),
            calls,
            silent,
        }
    }
}

impl Spans {
    fn new(mut all: Vec<Span>) -> Self {
        let mut seen = BTreeSet::new();
        all.retain(|span| seen.insert((span.trace, span.span)));
        all.sort_by_key(|span| span.began_us);
        let mut below = BTreeMap::<SpanId, Vec<usize>>::new();
        for (index, span) in all.iter().enumerate() {
            if let Some(parent) = span.parent {
                below.entry(parent).or_default().push(index);
            }
        }
        Self { all, below }
    }

    /// Returns the root spans: those without a known parent.
    fn first(&self) -> Vec<usize> {
        let known: BTreeSet<SpanId> = self.all.iter().map(|span| span.span).collect();
        let is_first = |index: &usize| {
            let parent = self.all[*index].parent;
            parent.is_none_or(|parent| !known.contains(&parent))
        };
        (0..self.all.len()).filter(is_first).collect()
    }

    fn below(&self, span: &Span) -> &[usize] {
        self.below.get(&span.span).map_or(&[], Vec::as_slice)
    }

    /// Adds a call and its descendants. `ahead_us` is the timeline's offset from the clock of the
    /// call's host. `caller` is the parent's start and end time.
    fn place(
        &self,
        index: usize,
        depth: u32,
        ahead_us: i64,
        caller: Option<(i64, i64)>,
        placed: &mut Vec<(i64, Call)>,
    ) {
        if placed.len() >= CALLS_MAX || depth >= DEPTH_MAX {
            return;
        }
        let span = &self.all[index];
        let (start, end) = times(span, ahead_us);
        let mut call = call(span, depth);
        call.is_later = caller.is_some_and(|(_, ended)| start >= ended);
        let mut below = self.below(span);
        let mut ahead_us = ahead_us;
        if let ([only], 1) = (below, span.attempts)
            && self.all[*only].enters == Entry::Host
        {
            // The server-side span of the same call.
            let served = &self.all[*only];
            ahead_us = fitted(served, ahead_us, (start, end));
            call.host = Arc::clone(&served.host);
            call.version = Some(served.version).filter(|it| *it > 0);
            call.waited_us = served.waited_us.into();
            // Relative to the caller's start until `CallTree::new` adjusts it.
            let (arrived, _) = times(served, ahead_us);
            call.served = Some(ServerTiming {
                start_us: u64::try_from(arrived - start).unwrap_or_default(),
                took_us: served.took_us.into(),
            });
            below = self.below(served);
        }
        placed.push((start, call));
        for index in below {
            let next = &self.all[*index];
            let ahead_us = match next.enters {
                Entry::Host => fitted(next, ahead_us, (start, end)),
                Entry::Within | Entry::Cluster => ahead_us,
            };
            self.place(*index, depth + 1, ahead_us, Some((start, end)), placed);
        }
    }
}

/// Returns a call's start and end on the timeline.
fn times(span: &Span, ahead_us: i64) -> (i64, i64) {
    let start = i64::try_from(span.began_us).unwrap_or(i64::MAX / 2) + ahead_us;
    (start, start + i64::from(span.took_us))
}

/// Returns the timeline's offset from the clock of a host that executed a call while the caller
/// waited from `start` to `end`.
fn fitted(served: &Span, ahead_us: i64, (start, end): (i64, i64)) -> i64 {
    let (began, ended) = times(served, ahead_us);
    if began < start {
        ahead_us + (start - began)
    } else if ended > end {
        // Never shift it before the caller's start. The call may have continued after the caller
        // gave up.
        ahead_us - (ended - end).min(began - start)
    } else {
        ahead_us
    }
}

fn call(span: &Span, depth: u32) -> Call {
    Call {
        trace: span.trace,
        span: span.span,
        depth,
        service: Arc::clone(&span.service),
        function: span.name.clone(),
        caller: Arc::clone(&span.caller),
        host: Arc::clone(span.to.as_ref().unwrap_or(&span.host)),
        version: Some(span.version).filter(|it| *it > 0),
        start_us: 0,
        took_us: span.took_us.into(),
        waited_us: span.waited_us.into(),
        attempts: span.attempts,
        served: None,
        is_later: false,
        error: span.error.clone(),
    }
}

#[cfg(test)]
mod tests;
