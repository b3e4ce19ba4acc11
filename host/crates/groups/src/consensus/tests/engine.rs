//! Adapter that runs the Raft crate's own tests against the component. Each seed must behave as it
//! does natively.

pub(super) use bookshop_replica::wit::{
    Action, Boot, ChangeKind, ChangeProposal, Changed, Entry, EntryKind, Event, HardState,
    MemberChange, Members, Message, MessageKind, Output, Proposal, Role, Save, Snapshot, Standing,
    Status, TermRun,
};

use super::cluster::disk::Shared;
use crate::consensus::{Engines, Instance};
use bookshop_replica::consensus::Consensus;
use bookshop_replica::window::Window;
use std::cell::RefCell;

/// The host's log.
pub(super) trait Log {
    fn entries(&self, low: u64, high: u64, bytes_max: u64) -> Vec<Entry>;
    fn snapshot(&self) -> Snapshot;
}

/// One replica.
pub(super) struct Replica<L> {
    instance: RefCell<Instance>,
    log: L,
}

impl Replica<Shared> {
    pub(super) fn start(boot: &Boot, log: Shared) -> (Self, Output) {
        let engines = Engines::new().unwrap();
        let (instance, output) = engines.start(window(&log), boot).unwrap();
        let instance = RefCell::new(instance);
        (Self { instance, log }, output)
    }

    pub(super) fn step(&mut self, now_ms: u64, events: Vec<Event>) -> Output {
        let instance = self.instance.get_mut();
        *instance.window_mut() = window(&self.log);
        instance.step(now_ms, &events).unwrap()
    }

    pub(super) fn status(&self) -> Status {
        self.instance.borrow_mut().status().unwrap()
    }
}

/// Converts the in-memory log to the window that the component's imports read.
fn window(log: &Shared) -> Window {
    let (index, term) = log.base();
    let mut window = Window::new(index, term);
    window.append(log.entries(index + 1, u64::MAX, u64::MAX));
    window.offer(log.snapshot());
    window
}
