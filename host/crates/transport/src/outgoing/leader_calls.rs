//! Sends commands to the host that leads their group.
//!
//! This module makes one attempt on one host and reports whether a retry is possible. The router
//! picks the host.

use super::{FailedAttempt, Outgoing};
use crate::peers::Peers;
use crate::peers::leaders::KnownLeader;
use bookshop_call::call_error::CallError;
use bookshop_call::envelope::Envelope;
use bookshop_call::signature::Signature;
use bookshop_os::clock::{Elapsed, sleep, timeout_at};
use bookshop_replica::role::{Role, RoleStatus};
use bookshop_services::Slot;
use bookshop_services::group::GroupHandle;
use bytes::Bytes;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wasmtime::component::Val;

/// How long to wait for a replaced leader's response, since it may have committed the command
/// already. A vanished leader never responds, and only probes would detect that.
const LAST_WORDS: Duration = Duration::from_millis(50);
/// The same grace period for a command without an idempotency key. It cannot be retried, so giving
/// up early would fail it during a routine leadership transfer on a busy machine.
const LAST_WORDS_UNKEYED: Duration = Duration::from_millis(500);

/// An encoded command, reusable across attempts.
pub struct EncodedCommand {
    function: Arc<Signature>,
    body: Bytes,
}

impl EncodedCommand {
    /// Encodes the arguments for a function of `slot`.
    ///
    /// # Errors
    /// [`CallError::Incompatible`], which indicates a bug in the code that built the arguments.
    pub fn new(
        slot: &Slot,
        function: Arc<Signature>,
        arguments: &[Val],
    ) -> Result<Self, CallError> {
        let encoded = function.types.arguments.encode(arguments);
        let encoded = encoded.map_err(|error| incompatible(slot, error.to_string()))?;
        Ok(Self {
            function,
            body: encoded.into(),
        })
    }

    /// Decodes the arguments for a local attempt after a remote one.
    ///
    /// # Errors
    /// [`CallError::Incompatible`], which indicates a bug because this host encoded them.
    pub fn arguments(&self, slot: &Slot) -> Result<Vec<Val>, CallError> {
        let limit = slot.service.config.limits.arguments_bytes;
        let bytes_max = usize::try_from(limit).unwrap_or(usize::MAX);
        let decoded = self.function.types.arguments.decode(&self.body, bytes_max);
        decoded.map_err(|error| incompatible(slot, error.to_string()))
    }
}

fn incompatible(slot: &Slot, message: String) -> CallError {
    CallError::Incompatible {
        service: slot.service.name.to_string(),
        message,
    }
}

/// The outcome of one attempt.
pub enum AttemptOutcome {
    /// The command was executed.
    Done(Vec<Val>),
    /// The command failed and must not be retried.
    Failed(CallError),
    /// The command may be retried on the next leader.
    Again {
        /// The attempt's error.
        error: CallError,
        /// Whether the command may have been executed despite the error.
        maybe_executed: bool,
    },
}

impl AttemptOutcome {
    /// Classifies a failed attempt. `is_leader` is true if the host reported that it leads, in
    /// which case no other host can do better.
    #[must_use]
    pub fn failed(error: CallError, is_leader: bool, has_key: bool) -> Self {
        let (may_repeat, maybe_executed) = match &error {
            CallError::Redirected { .. } => (true, false),
            CallError::Unavailable {
                maybe_executed: false,
                ..
            } => (!is_leader, false),
            // Only an idempotency key prevents a second execution.
            CallError::Unavailable {
                maybe_executed: true,
                ..
            } => (has_key, true),
            CallError::NotFound { .. }
            | CallError::NotGranted { .. }
            | CallError::Incompatible { .. }
            | CallError::Overloaded { .. }
            | CallError::DeadlineExceeded { .. }
            | CallError::Cancelled
            | CallError::Trapped { .. }
            | CallError::HopLimit { .. }
            | CallError::KeyReused { .. }
            | CallError::KeyExpired { .. } => (false, false),
        };
        if may_repeat {
            Self::Again {
                error,
                maybe_executed,
            }
        } else {
            Self::Failed(error)
        }
    }
}

/// Tracks one group's leader, using the local replica, if any, and reports from peers.
#[derive(Clone)]
pub struct LeaderWatch<'a> {
    slot: &'a Slot,
    partition: u32,
    peers: &'a Peers,
    standing: Option<watch::Receiver<RoleStatus>>,
    lead: watch::Receiver<KnownLeader>,
}

impl LeaderWatch<'_> {
    /// Returns the current leader information and marks it as seen.
    pub fn lead(&mut self) -> KnownLeader {
        if let Some(standing) = &mut self.standing {
            let standing = standing.borrow_and_update();
            let leader = standing
                .leader
                .as_ref()
                .map(bookshop_config::HostName::as_str);
            let service = self.slot.service.id;
            self.peers
                .learn(service, self.partition, standing.term, leader);
        }
        *self.lead.borrow_and_update()
    }

    /// Returns whether the local replica accepts commands. False if a later term is known.
    #[must_use]
    pub fn serves_here(&self) -> bool {
        let standing = self.standing.as_ref().map(watch::Receiver::borrow);
        standing.is_some_and(|it| it.serves && it.term >= self.lead.borrow().term)
    }

    /// Resolves on the next change.
    pub async fn changed(&mut self) {
        let standing = async {
            let changed = match &mut self.standing {
                Some(standing) => standing.changed().await.is_ok(),
                None => false,
            };
            if !changed {
                pending().await
            }
        };
        let lead = async {
            if self.lead.changed().await.is_err() {
                pending().await
            }
        };
        tokio::select! {
            () = standing => {}
            () = lead => {}
        }
    }
}

impl Outgoing {
    /// Starts tracking the leader of a partition of `slot`.
    #[must_use]
    pub fn watch<'a>(&'a self, slot: &'a Slot, partition: u32) -> LeaderWatch<'a> {
        LeaderWatch {
            slot,
            partition,
            peers: &self.peers,
            standing: slot.group(partition).map(GroupHandle::standing),
            lead: self.peers.lead(slot.service.id, partition),
        }
    }

    /// Returns the hosts to try when the leader is unknown, best first.
    #[must_use]
    pub fn others(&self, slot: &Slot, envelope: &Envelope) -> Vec<usize> {
        self.peers.candidates(slot.service.id, envelope.trace_id)
    }

    /// Returns the leader's index if it is a usable peer: it responds to probes and, where
    /// heartbeats are expected, has sent one recently.
    #[must_use]
    pub fn reachable(&self, watching: &mut LeaderWatch<'_>) -> Option<usize> {
        let lead = watching.lead();
        // A local replica in the leader's term should be receiving messages directly from that
        // leader.
        let is_shown = watching.standing.as_ref().is_some_and(|standing| {
            let standing = standing.borrow();
            standing.role != Role::Removed && standing.term == lead.term
        });
        let is_open = |index: &usize| {
            *index != self.peers.own()
                && self.peers.may_lead(*index, lead.since)
                && !(is_shown && self.peers.is_silent(*index))
        };
        lead.leader.filter(is_open)
    }

    /// Returns this host's index in the configuration.
    #[must_use]
    pub fn own(&self) -> usize {
        self.peers.own()
    }

    /// Sends a command to one host. Gives up shortly after that host is replaced as leader.
    pub async fn ask_to_lead(
        &self,
        index: usize,
        slot: &Slot,
        prepared: &EncodedCommand,
        envelope: &Envelope,
        started: Duration,
        watching: &LeaderWatch<'_>,
    ) -> AttemptOutcome {
        let attempt = self.attempt(
            index,
            (slot, watching.partition),
            &prepared.function,
            envelope,
            prepared.body.clone(),
        );
        let patience = match envelope.idempotency_key {
            Some(_) => LAST_WORDS,
            None => LAST_WORDS_UNKEYED,
        };
        let attempt = async {
            tokio::select! {
                biased;
                attempted = attempt => attempted,
                () = self.replaced(index, watching.clone(), patience) => Err(FailedAttempt {
                    error: self.unavailable(index, slot, "was replaced as the leader and did not respond", true),
                    did_nothing: false,
                    led: None,
                }),
            }
        };
        let attempted = timeout_at(self.os.clock.as_ref(), envelope.deadline, attempt).await;
        match attempted {
            Ok(Ok(values)) => AttemptOutcome::Done(values),
            Ok(Err(failed)) => {
                let name = self.peers.get(index).name.as_str();
                let is_leader = failed
                    .led
                    .is_some_and(|led| led.leader.as_deref() == Some(name));
                let has_key = envelope.idempotency_key.is_some();
                AttemptOutcome::failed(failed.error, is_leader, has_key)
            }
            Err(Elapsed) => AttemptOutcome::Failed(self.late(index, slot, envelope, started)),
        }
    }

    /// Resolves when another leader has been known for `patience`.
    async fn replaced(&self, index: usize, mut watching: LeaderWatch<'_>, patience: Duration) {
        let before = watching.lead().term;
        loop {
            watching.changed().await;
            let lead = watching.lead();
            if lead.term > before && lead.leader.is_some_and(|leader| leader != index) {
                return sleep(self.os.clock.as_ref(), patience).await;
            }
        }
    }

    /// Builds the error for a group whose leader could not be found.
    #[must_use]
    pub fn leaderless(
        &self,
        slot: &Slot,
        last: Option<&CallError>,
        maybe_executed: bool,
    ) -> CallError {
        let last = last.map_or_else(|| self.peers.why_not(slot.service.id), ToString::to_string);
        let last = if last.is_empty() {
            last
        } else {
            format!(" ({last})")
        };
        let executed = if maybe_executed {
            "; the call may have been executed"
        } else {
            "; the call was not executed"
        };
        CallError::Unavailable {
            service: slot.service.name.to_string(),
            message: format!("no leader of its replicas was found in time{last}{executed}"),
            maybe_executed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `expected` holds the outcomes without and with a key. `Some` allows a retry, and holds
    /// whether the command may have been executed.
    #[track_caller]
    fn check(error: CallError, is_leader: bool, expected: [Option<bool>; 2]) {
        let attempted = [false, true].map(|has_key| {
            match AttemptOutcome::failed(error.clone(), is_leader, has_key) {
                AttemptOutcome::Again { maybe_executed, .. } => Some(maybe_executed),
                AttemptOutcome::Done(_) | AttemptOutcome::Failed(_) => None,
            }
        });
        assert_eq!(attempted, expected, "{error}");
    }

    #[test]
    fn a_command_is_sent_again_only_where_it_cannot_be_executed_twice() {
        let unavailable = |maybe_executed| CallError::Unavailable {
            service: "orders".into(),
            message: "why".into(),
            maybe_executed,
        };
        let redirected = CallError::Redirected { to: "beta".into() };
        check(redirected, false, [Some(false), Some(false)]);
        check(unavailable(false), false, [Some(false), Some(false)]);
        // The leader refused, and no other host may execute it.
        check(unavailable(false), true, [None, None]);
        check(unavailable(true), false, [None, Some(true)]);
        check(unavailable(true), true, [None, Some(true)]);
        let trapped = CallError::Trapped {
            service: "orders".into(),
            message: "why".into(),
        };
        check(trapped, true, [None, None]);
    }
}
