//! Periodic maintenance in a replica's task.

use super::handover::Handover;
use super::{ReplicaTask, TaskExit};
use bookshop_config::HostName;
use bookshop_replica::chunks;
use bookshop_replica::member::{Input, MemberError};
use bookshop_telemetry::Counters;
use std::time::Duration;
use tokio::sync::oneshot;

/// Maintenance intervals with and without pending work.
pub(super) const SOON: Duration = Duration::from_millis(10);
const IDLE: Duration = Duration::from_millis(100);

impl ReplicaTask {
    pub(super) fn upkeep(&mut self) -> Result<(), TaskExit> {
        let now = self.now().monotonic;
        if self.publish_at.is_some_and(|at| at <= now) {
            self.publish();
        }
        self.ask_for_checkpoint();
        if now < self.next_upkeep {
            return Ok(());
        }
        for (id, waited) in self.queue.take_late(now) {
            self.shed(id, waited);
        }
        let has_more = self.hash(now);
        for number in self.reads.take_retries() {
            self.step(Input::Read(number))?;
        }
        let leader = self.member.standing().leader.as_ref();
        self.handover = self.handover.take().and_then(|it| it.advance(leader, now));
        self.look_at_staging();
        self.give_way()?;
        self.look_at_changes(now)?;
        self.look_at_members()?;
        self.show_members();
        self.look_at_unclear(now);
        self.look_at_fetching();
        self.parts.pins.expire(now);
        self.compact_log();
        let is_soon = has_more
            || self.compaction.is_due()
            || self.reads.has_failed()
            || self.handover.is_some()
            || !self.joining.is_empty()
            || !self.changing.is_empty();
        self.next_upkeep = now + if is_soon { SOON } else { IDLE };
        Ok(())
    }

    /// Tells the group whether its commands may be large, so that it records which members support
    /// that before one of them goes down.
    fn look_at_staging(&mut self) {
        let limit = self.slot().map(|it| it.service.config.limits.writes_bytes);
        let group = self.member.group_mut();
        group.set_checkpoint_bytes(self.parts.checkpoint_bytes);
        if let Some(limit) = limit {
            group.set_chunk_bytes(chunks::size_for(limit));
        }
        if let Some(warning) = group.take_warning() {
            let line = format!("{}: {warning}", self.parts.name);
            self.parts.group_log().warn(None, &line);
        }
    }

    pub(super) fn count_steps(&mut self) {
        let steps = self.member.take_steps();
        self.count(|counters| counters.stepped(steps));
    }

    /// Updates the counters of the group's service.
    pub(super) fn count(&self, count: impl FnOnce(&Counters)) {
        if let Some(slot) = self.slot() {
            count(&slot.service.figures.counters);
        }
    }

    pub(super) fn transfer(
        &mut self,
        to: HostName,
        reply: oneshot::Sender<Result<(), String>>,
    ) -> Result<(), MemberError> {
        let roster = self.member.roster();
        let is_voter = roster
            .id_of(&to)
            .is_some_and(|id| roster.members.voters.contains(&id));
        let refusal = if !is_voter {
            Some(format!("{to} has no voting replica of {}", self.parts.name))
        } else if self.member.standing().leader.as_ref() == Some(&to) {
            let _ = reply.send(Ok(()));
            return Ok(());
        } else if !self.member.group().leads() {
            Some("this replica is not the leader".to_owned())
        } else if self.handover.is_some() {
            Some("a leadership transfer is already in progress".to_owned())
        } else {
            None
        };
        if let Some(refusal) = refusal {
            // The caller may be gone.
            let _ = reply.send(Err(refusal));
            return Ok(());
        }
        self.handover = Some(Handover::new(to.clone(), self.now().monotonic, reply));
        self.next_upkeep = Duration::ZERO;
        self.step(Input::Transfer(to))
    }

    /// Transfers leadership to the voter with the most up-to-date log.
    pub(super) fn hand_over(
        &mut self,
        reply: oneshot::Sender<Result<(), String>>,
    ) -> Result<(), MemberError> {
        let status = self.member.status();
        let roster = self.member.roster();
        let own = self.member.id();
        let best = status.ok().and_then(|status| {
            let voters = status.progress.into_iter().filter(|it| {
                it.id != own && it.is_active && roster.members.voters.contains(&it.id)
            });
            voters.max_by_key(|it| it.matched)
        });
        match best.and_then(|best| roster.hosts.get(&best.id)).cloned() {
            Some(host) => self.transfer(host, reply),
            None => {
                let name = &self.parts.name;
                let _ = reply.send(Err(format!("no other replica of {name} is reachable")));
                Ok(())
            }
        }
    }

    /// Transfers leadership if the disk is full. This leader cannot accept commands, but another
    /// replica may have space.
    fn give_way(&mut self) -> Result<(), MemberError> {
        let has_others = self.member.roster().hosts.len() > 1;
        if self.seen.is_full && has_others && self.member.group().leads() && self.handover.is_none()
        {
            // The result is ignored: a failed transfer is retried.
            let (reply, _) = oneshot::channel();
            self.hand_over(reply)?;
        }
        Ok(())
    }
}
