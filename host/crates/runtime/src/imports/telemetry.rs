//! `bookshop:platform/telemetry`: custom metrics and spans of a service.
//!
//! A command of a replicated service runs once, on the leader, so it is counted there like any
//! other call. A span costs nothing unless the call's trace is recorded.

use crate::imports::capability::{Capability, Link};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_telemetry::metrics::{Change, Labels};
use bookshop_telemetry::traces::Part;
use std::collections::BTreeMap;
use wasmtime::component::{HasSelf, Resource};

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/telemetry"],
    link: Link::Shared(|linker| {
        telemetry::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/platform",
        inline: "package host:telemetry; world imports { import bookshop:platform/telemetry@0.1.0; }",
        world: "host:telemetry/imports",
        imports: {
            "bookshop:platform/telemetry.begin": trappable,
            "bookshop:platform/telemetry.[drop]span": trappable,
        },
        with: {
            "bookshop:platform/telemetry.span": crate::imports::telemetry::Span,
        },
    });
}
use generated::bookshop::platform::telemetry;

/// Maximum gauges tracked per call. Additions to further gauges are not rolled back if the call
/// fails.
const ADDED_MAX: usize = 64;

/// The net amounts that a call has added to gauges.
#[derive(Default)]
pub struct GaugeDeltas(BTreeMap<(String, Labels), i64>);

impl GaugeDeltas {
    fn add(&mut self, name: String, labels: Labels, by: i64) {
        let gauge = (name, labels);
        let sum = self.0.get(&gauge).copied().unwrap_or(0).saturating_add(by);
        if sum == 0 {
            self.0.remove(&gauge);
        } else if self.0.len() < ADDED_MAX || self.0.contains_key(&gauge) {
            self.0.insert(gauge, sum);
        }
    }

    /// Makes the additions permanent, because the call succeeded.
    pub fn keep(&mut self) {
        self.0.clear();
    }
}

/// An open span within a call. Holds `None` if the trace is not recorded.
#[allow(unreachable_pub, reason = "the generated bindings re-export it")]
pub struct Span(Option<Part>);

impl CallState {
    /// Rolls back the gauge additions of a failed call. The call can no longer undo them, and a
    /// gauge of in-flight work would stay wrong forever.
    pub(super) fn take_back(&mut self) {
        for ((name, labels), by) in std::mem::take(&mut self.added.0) {
            self.record(&name, labels, Change::Add(by.saturating_neg()));
        }
    }

    fn record(&self, name: &str, labels: Labels, change: Change) {
        let metrics = &self.service.metrics;
        if let Err(error) = metrics.record(name, labels, change)
            && metrics.is_new(&error)
        {
            self.service.log.warn(&error.to_string());
        }
    }
}

impl telemetry::Host for CallState {
    fn count(&mut self, name: String, by: u64, labels: Labels) {
        self.record(&name, labels, Change::Count(by));
    }

    fn add(&mut self, name: String, by: i64, labels: Labels) {
        self.record(&name, labels.clone(), Change::Add(by));
        self.added.add(name, labels, by);
    }

    fn set(&mut self, name: String, value: f64, labels: Labels) {
        self.record(&name, labels, Change::Set(value));
    }

    fn observe(&mut self, name: String, value: f64, labels: Labels) {
        self.record(&name, labels, Change::Observe(value));
    }

    /// Traps if the call has reached its handle limit.
    fn begin(&mut self, name: String) -> wasmtime::Result<Resource<Span>> {
        let now = || self.service.os.clock.monotonic();
        let notes = self.envelope.notes.as_ref();
        let part = notes.and_then(|notes| Part::begin(notes, &name, now()));
        Ok(self.table.push(Span(part))?)
    }
}

impl telemetry::HostSpan for CallState {
    fn drop(&mut self, span: Resource<Span>) -> wasmtime::Result<()> {
        if let Span(Some(part)) = self.table.delete(span)? {
            part.end(self.service.os.clock.monotonic());
        }
        Ok(())
    }
}
