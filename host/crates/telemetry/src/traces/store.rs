//! Span storage: recent spans, oldest first, and the traces that are retained longer.

use super::retention::RetainedTraces;
use super::{Entry, Span, TraceId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Size of a span, including its owned strings.
const SPAN_BYTES: u64 = 256;
/// After this delay, a call and its ancestors have most likely ended, so the trace can be evaluated
/// as a whole.
const SETTLED_US: u64 = 3_000_000;

/// Maximum number of traces requested from other hosts in one batch.
const PARTS_MAX: usize = 100;

/// Traces that started on one host or on any host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lists {
    /// The latest traces, newest first.
    pub latest: Vec<Span>,
    /// The slowest traces, slowest first.
    pub slowest: Vec<Span>,
    /// Failed traces, newest first.
    pub failed: Vec<Span>,
}

/// A host's spans.
pub(super) struct Store {
    pub(super) recent: VecDeque<Span>,
    recent_max: usize,
    /// Number of recent spans that [`Store::choose`] has already examined.
    chosen_from: usize,
    pub(super) kept: RetainedTraces,
    /// Retained traces that started on this host and have only local spans so far.
    parts: BTreeSet<TraceId>,
}

impl Store {
    /// Creates a store of `bytes_max` bytes, half of them for long-term retention.
    pub(super) fn new(bytes_max: u64) -> Self {
        let spans = usize::try_from(bytes_max / SPAN_BYTES / 2).unwrap_or(usize::MAX);
        Self {
            recent: VecDeque::new(),
            recent_max: spans,
            chosen_from: 0,
            kept: RetainedTraces::new(spans),
            parts: BTreeSet::new(),
        }
    }

    /// Adds spans, evicting the oldest when full.
    pub(super) fn add(&mut self, spans: Vec<Span>) {
        self.recent.extend(spans);
        let too_many = self.recent.len().saturating_sub(self.recent_max);
        if too_many > self.chosen_from {
            // Spans are being evicted before they can settle, so examine them now.
            let newest_us = self.recent.back().map_or(0, |span| span.began_us);
            self.choose_until(too_many, newest_us);
        }
        self.recent.drain(..too_many);
        self.chosen_from = self.chosen_from.saturating_sub(too_many);
    }

    /// See [`Traces::find`](super::Traces::find).
    pub(super) fn find(&self, traces: &[TraceId], about: Option<u64>) -> Vec<Span> {
        let all = || self.recent.iter().chain(self.kept.spans());
        let mut wanted = BTreeSet::from_iter(traces.iter().copied());
        if let Some(identity) = about {
            let is_about = all().filter(|span| span.about.contains(&identity));
            wanted.extend(is_about.map(|span| span.trace));
        }
        if wanted.is_empty() {
            return Vec::new();
        }
        let mut seen = BTreeSet::new();
        let found = all().filter(|span| wanted.contains(&span.trace));
        found
            .filter(|span| seen.insert(span.span))
            .cloned()
            .collect()
    }

    /// See [`Traces::lists`](super::Traces::lists).
    pub(super) fn lists(&self, limit: usize) -> Lists {
        let mut seen = BTreeSet::new();
        let all = self.recent.iter().chain(self.kept.spans());
        let begun: Vec<&Span> = all
            .filter(|span| span.enters == Entry::Cluster && seen.insert(span.span))
            .collect();
        Lists::of(begun, limit)
    }

    /// Examines the spans recorded since the last call and retains failed and slow traces. Returns
    /// the traces for which other hosts may have more spans.
    pub(super) fn choose(&mut self, now_us: u64) -> Vec<TraceId> {
        let is_settled =
            |span: &&Span| span.began_us + u64::from(span.took_us) + SETTLED_US < now_us;
        let new = self.recent.iter().skip(self.chosen_from);
        let settled = new.take_while(is_settled).count();
        self.choose_until(self.chosen_from + settled, now_us);
        std::mem::take(&mut self.parts).into_iter().collect()
    }

    /// Adds other hosts' spans to the traces retained here.
    pub(super) fn complete(&mut self, spans: Vec<Span>) {
        let mut traces = BTreeMap::<TraceId, Vec<Span>>::new();
        for span in spans {
            traces.entry(span.trace).or_default().push(span);
        }
        traces.retain(|trace, _| self.kept.has(*trace));
        self.kept.keep(traces);
    }

    fn choose_until(&mut self, end: usize, now_us: u64) {
        let new: Vec<&Span> = self.recent.range(self.chosen_from..end).collect();
        let chosen = self.kept.choose(&new, now_us);
        self.chosen_from = end;
        if chosen.is_empty() {
            return;
        }
        let mut traces = BTreeMap::<TraceId, Vec<Span>>::new();
        for span in &self.recent {
            if chosen.contains(&span.trace) {
                if span.enters == Entry::Cluster && self.parts.len() < PARTS_MAX {
                    self.parts.insert(span.trace);
                }
                traces.entry(span.trace).or_default().push(span.clone());
            }
        }
        self.kept.keep(traces);
    }
}

/// Picks the latest spans from `begun`, which is sorted newest first. A constantly called function,
/// such as a polled queue, gets a limited share if other candidates exist.
fn latest<'a>(begun: &[&'a Span], limit: usize) -> Vec<&'a Span> {
    let share = limit.div_ceil(4);
    let mut of_each = BTreeMap::<(&str, String), usize>::new();
    let (mut chosen, mut others) = (Vec::new(), Vec::new());
    for &span in begun {
        if chosen.len() == limit {
            break;
        }
        let count = of_each
            .entry((&span.service, span.name.to_string()))
            .or_default();
        *count += 1;
        match *count <= share {
            true => chosen.push(span),
            false => others.push(span),
        }
    }
    others.truncate(limit - chosen.len());
    chosen.append(&mut others);
    chosen.sort_by_key(|span| std::cmp::Reverse(span.began_us));
    chosen
}

impl Lists {
    /// Builds the lists, with at most `limit` spans in each.
    pub fn of(mut begun: Vec<&Span>, limit: usize) -> Self {
        let first = |spans: &[&Span]| spans.iter().take(limit).copied().cloned().collect();
        begun.sort_by_key(|span| std::cmp::Reverse(span.began_us));
        let latest = latest(&begun, limit).into_iter().cloned().collect();
        let failed: Vec<&Span> = begun.iter().copied().filter(|it| it.has_failed()).collect();
        let failed = first(&failed);
        begun.sort_by_key(|span| std::cmp::Reverse(span.took_us));
        Self {
            latest,
            slowest: first(&begun),
            failed,
        }
    }
}
