//! Resource counters since host start: instances, commands, Raft steps, messages and log writes.
//!
//! Unlike timings, these counts are the same on every machine. `tests/it/costs.toml` lists them for
//! a checkout.

use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The resource usage of one service on one host.
#[derive(Default)]
pub struct Counters {
    instances: AtomicU64,
    commands: AtomicU64,
    consensus_steps: AtomicU64,
    consensus_messages: AtomicU64,
    messages_delivered: AtomicU64,
    cpu_ns: AtomicU64,
    memory_bytes: AtomicU64,
    instance_bytes: AtomicU64,
}

/// A snapshot of [`Counters`] from one or more hosts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountersSnapshot {
    /// Component instances created.
    pub instances: u64,
    /// Commands, timer handlers and response handlers run against the replicated state.
    pub commands: u64,
    /// Raft steps, excluding ticks.
    pub consensus_steps: u64,
    /// Raft messages sent to other replicas.
    pub consensus_messages: u64,
    /// Outbox messages that were delivered and received a response.
    pub messages_delivered: u64,
    /// CPU time of the instances, in nanoseconds.
    #[serde(default)]
    pub cpu_ns: u64,
    /// Current memory of the instances, including idle ones.
    #[serde(default)]
    pub memory_bytes: u64,
    /// Peak memory of a single instance after a call. Bounded by `limits.memory`.
    #[serde(default)]
    pub instance_bytes: u64,
}

impl Counters {
    /// Counts a new instance.
    pub fn instantiated(&self) {
        add(&self.instances, 1);
    }

    /// Counts a command or handler run.
    pub fn commanded(&self) {
        add(&self.commands, 1);
    }

    /// Counts Raft steps.
    pub fn stepped(&self, steps: u64) {
        // Most iterations have no steps.
        if steps > 0 {
            add(&self.consensus_steps, steps);
        }
    }

    /// Counts a message to another replica.
    pub fn sent(&self) {
        add(&self.consensus_messages, 1);
    }

    /// Counts an outbox message that received a response.
    pub fn delivered(&self) {
        add(&self.messages_delivered, 1);
    }

    /// Adds CPU time used by an instance.
    pub fn computed(&self, time: Duration) {
        add(
            &self.cpu_ns,
            u64::try_from(time.as_nanos()).unwrap_or(u64::MAX),
        );
    }

    /// Records the growth of an instance's memory.
    pub fn grew(&self, bytes: usize) {
        add(&self.memory_bytes, bytes as u64);
    }

    /// Subtracts the memory of a dropped instance.
    pub fn freed(&self, bytes: usize) {
        self.memory_bytes.fetch_sub(bytes as u64, Ordering::Relaxed);
    }

    /// Records an instance's memory size after a call.
    pub fn held(&self, bytes: u64) {
        // The maximum rarely changes, so read first to avoid cache-line contention.
        if bytes > get(&self.instance_bytes) {
            self.instance_bytes.fetch_max(bytes, Ordering::Relaxed);
        }
    }

    /// Returns the current counts.
    #[must_use]
    pub fn snapshot(&self) -> CountersSnapshot {
        CountersSnapshot {
            instances: get(&self.instances),
            commands: get(&self.commands),
            consensus_steps: get(&self.consensus_steps),
            consensus_messages: get(&self.consensus_messages),
            messages_delivered: get(&self.messages_delivered),
            cpu_ns: get(&self.cpu_ns),
            memory_bytes: get(&self.memory_bytes),
            instance_bytes: get(&self.instance_bytes),
        }
    }
}

impl CountersSnapshot {
    /// Merges in another host's counts.
    pub fn merge(&mut self, other: &Self) {
        self.instances += other.instances;
        self.commands += other.commands;
        self.consensus_steps += other.consensus_steps;
        self.consensus_messages += other.consensus_messages;
        self.messages_delivered += other.messages_delivered;
        self.cpu_ns += other.cpu_ns;
        self.memory_bytes += other.memory_bytes;
        self.instance_bytes = self.instance_bytes.max(other.instance_bytes);
    }
}

/// Write counters for the log that all replicas on a host share.
#[derive(Default)]
pub struct LogCounters {
    entries: AtomicU64,
    syncs: AtomicU64,
    bytes: AtomicU64,
}

/// A snapshot of [`LogCounters`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogSnapshot {
    /// Entries appended.
    pub entries: u64,
    /// Syncs that persisted entries and the replicas' own records.
    pub syncs: u64,
    /// Bytes written.
    pub bytes: u64,
}

impl LogCounters {
    /// Counts appended entries.
    pub fn appended(&self, entries: u64) {
        add(&self.entries, entries);
    }

    /// Counts syncs and written bytes.
    pub fn written(&self, syncs: u64, bytes: u64) {
        add(&self.syncs, syncs);
        add(&self.bytes, bytes);
    }

    /// Returns the current counts.
    #[must_use]
    pub fn snapshot(&self) -> LogSnapshot {
        LogSnapshot {
            entries: get(&self.entries),
            syncs: get(&self.syncs),
            bytes: get(&self.bytes),
        }
    }
}

fn add(counter: &AtomicU64, count: u64) {
    counter.fetch_add(count, Ordering::Relaxed);
}

fn get(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::Relaxed)
}
