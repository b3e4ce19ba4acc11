//! Partitioned services on simulated hosts. Each starts in one partition, and gains the others
//! during the calls and faults.

use super::events::{HostEvent, SimEvent};
use super::host::SimHost;
use super::world::{Step, Stop, World};
use super::{invariants, queries};
use bookshop_replica::event::Event;
use bookshop_replica::member::Input;
use bookshop_replica::published::Snapshot;
use bookshop_replica::slices;
use bookshop_replica::slices::moves::Siblings;
use bookshop_replica::transaction::Message;
use bookshop_services::{Slot, address};
use bookshop_storage::state::GroupId;
use bookshop_types::interface::without_version;
use bookshop_types::slice::Slice;
use std::sync::Arc;

/// Maximum microseconds until the next leader takes a step.
const STEP_US: u64 = 60_000;
/// Maximum bytes copied per step: small enough that one slice takes several steps.
const STEP_BYTES_MAX: u64 = 1_000;

impl SimHost {
    /// Returns the name of the group to call for a slice.
    pub(super) fn locate(&self, slot: &Slot, slice: Option<Slice>) -> String {
        let place = slice.map_or(0, |slice| {
            let stage = |partition| self.shown(slot, partition)?.stage(slice);
            slices::locate(slice, slot.partitions(), stage)
        });
        group_name(slot, place)
    }

    /// Returns the group that a message is addressed to.
    pub(super) fn receiver(&self, message: &Message) -> Option<GroupId> {
        let slot = self.services.find(&message.service)?;
        let interface = without_version(&message.interface);
        let types = queries::find(
            &self.services,
            &message.service,
            interface,
            &message.function,
        )?;
        let arguments = address::arguments(&types, &message.arguments).ok()?;
        let slice = queries::slice(slot, &types, &arguments).ok()?;
        self.node.as_ref()?.find(&self.locate(slot, slice))
    }

    /// Returns the state that this host's replica of a group has published.
    pub(super) fn shown_of(&self, group: &str) -> Option<Arc<Snapshot>> {
        self.replica(self.node.as_ref()?.find(group)?)?
            .published
            .newest()
    }

    fn shown(&self, slot: &Slot, partition: u32) -> Option<Arc<Snapshot>> {
        self.shown_of(&group_name(slot, partition))
    }

    fn partition(&self, slot: &Slot, partition: u32) -> Option<GroupId> {
        self.node.as_ref()?.find(&group_name(slot, partition))
    }

    fn divided(&self) -> impl Iterator<Item = &Slot> {
        self.services.iter().filter(|slot| is_divided(slot))
    }

    /// Returns `None` if the disk fails, which crashes the host once its replicas notice.
    fn siblings(&self, slot: &Slot, count: u32, step_bytes: usize) -> Option<Siblings> {
        let shown = (0..slot.partitions()).map(|partition| self.shown(slot, partition));
        Siblings::new(shown, count, step_bytes).ok()
    }
}

fn is_divided(slot: &Slot) -> bool {
    slot.service.config.partitions().is_some()
}

fn group_name(slot: &Slot, place: u32) -> String {
    let name = slot.service.config.groups().nth(place as usize);
    name.map(|name| name.to_string()).unwrap_or_default()
}

impl World<'_> {
    pub(super) fn begin_moves(&mut self) {
        if self.hosts[0].divided().next().is_some() {
            self.soon(STEP_US / self.hosts.len() as u64, SimEvent::Move);
        }
    }

    /// Passes the other partitions' progress to one replica, and schedules the next step.
    pub(super) fn move_some(&mut self) -> Step {
        self.begin_moves();
        let host = self.any_host();
        self.timeline.on(host, self.timeline.now(), HostEvent::Move);
        Ok(())
    }

    pub(super) fn move_on(&mut self, host: usize) -> Step {
        let services = Arc::clone(&self.hosts[host].services);
        for slot in services.iter().filter(|slot| is_divided(slot)) {
            let all = u64::from(slot.partitions());
            let count = (1 + all * self.phase.calls() / self.plan.calls.max(1)).min(all);
            let step_bytes = self.random.below(STEP_BYTES_MAX) as usize;
            let state = &self.hosts[host];
            let group = state.partition(slot, self.random.below(all) as u32);
            if let Some((group, siblings)) =
                group.zip(state.siblings(slot, count as u32, step_bytes))
            {
                self.step(
                    host,
                    group,
                    Input::Group(Event::Siblings(Arc::new(siblings))),
                )?;
            }
        }
        Ok(())
    }

    /// Whether every slice is in its final partition.
    pub(super) fn is_divided(&self) -> bool {
        let host = &self.hosts[0];
        host.divided().all(|slot| {
            let siblings = host.siblings(slot, slot.partitions(), 0);
            siblings.is_some_and(|siblings| siblings.are_settled())
        })
    }

    pub(super) fn check_slices(&self) -> Step {
        let host = &self.hosts[0];
        for slot in host.divided() {
            for shown in (0..slot.partitions()).filter_map(|it| host.shown(slot, it)) {
                invariants::slices::check(&shown).map_err(Stop::Violated)?;
            }
        }
        Ok(())
    }
}
