//! The state of one command's search for its leader. It makes decisions and performs no I/O.

use bookshop_call::call_error::CallError;
use bookshop_transport::outgoing::leader_calls::AttemptOutcome;
use std::ops::ControlFlow;
use wasmtime::component::Val;

/// The destination of a command.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The replica on this host.
    Here,
    /// Another host.
    Peer(usize),
    /// No destination until something changes.
    Nobody,
}

/// The reason that a search reached its deadline.
#[derive(Debug)]
pub(super) enum Expiry<'a> {
    /// The command was not executed, because its slice was still moving.
    Unmoved,
    /// No leader returned a result.
    Leaderless {
        last_error: Option<&'a CallError>,
        maybe_executed: bool,
    },
}

/// The attempts made so far.
#[derive(Default)]
pub(super) struct LeaderSearch {
    /// The hosts tried since the last pause.
    tried: Vec<usize>,
    last_error: Option<CallError>,
    /// Whether any attempt may have executed the command.
    maybe_executed: bool,
    /// Whether an attempt was redirected while the slice may have been moving.
    met_move: bool,
}

impl LeaderSearch {
    /// Chooses the next destination. `serves_here` means that the local replica accepts commands.
    /// `leader` returns the leader's host if it is reachable. `others` returns hosts that may know
    /// the leader, and is used only if this host has no replica. No host is tried twice without a
    /// pause, so redirects cannot loop.
    pub(super) fn choose(
        &mut self,
        own: usize,
        serves_here: bool,
        leader: impl FnOnce() -> Option<usize>,
        others: impl FnOnce() -> Vec<usize>,
    ) -> Target {
        let is_new = |index: &usize| !self.tried.contains(index);
        if serves_here && is_new(&own) {
            self.tried.push(own);
            return Target::Here;
        }
        let peer = leader()
            .filter(is_new)
            .or_else(|| others().into_iter().find(is_new));
        self.tried.extend(peer);
        peer.map_or(Target::Nobody, Target::Peer)
    }

    /// Records a pause, after which every host may be tried again.
    pub(super) fn pause(&mut self) {
        self.tried.clear();
    }

    /// Records an attempt. Breaks with the command's result unless the command may be retried.
    pub(super) fn record(
        &mut self,
        outcome: AttemptOutcome,
        may_move: impl FnOnce() -> bool,
    ) -> ControlFlow<Result<Vec<Val>, CallError>> {
        match outcome {
            AttemptOutcome::Done(values) => ControlFlow::Break(Ok(values)),
            AttemptOutcome::Failed(error) => {
                ControlFlow::Break(Err(error.after_attempt(self.maybe_executed)))
            }
            AttemptOutcome::Again {
                error,
                maybe_executed,
            } => {
                self.maybe_executed |= maybe_executed;
                self.met_move |= matches!(error, CallError::Redirected { .. }) && may_move();
                self.last_error = Some(error);
                ControlFlow::Continue(())
            }
        }
    }

    /// Explains a deadline that passed during a pause.
    pub(super) fn expiry(&self, has_leader: impl FnOnce() -> bool) -> Expiry<'_> {
        if self.met_move && !self.maybe_executed && has_leader() {
            return Expiry::Unmoved;
        }
        Expiry::Leaderless {
            last_error: self.last_error.as_ref(),
            maybe_executed: self.maybe_executed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: usize = 0;
    const BETA: usize = 1;
    const GAMMA: usize = 2;

    fn having_tried(hosts: &[usize]) -> LeaderSearch {
        LeaderSearch {
            tried: hosts.to_vec(),
            ..LeaderSearch::default()
        }
    }

    #[track_caller]
    fn check(serves_here: bool, leader: Option<usize>, asked: &[usize], expected: Target) {
        let chosen = having_tried(asked).choose(OWN, serves_here, || leader, Vec::new);
        assert_eq!(chosen, expected);
    }

    #[test]
    fn a_command_goes_to_the_leader_and_waits_where_there_is_none() {
        check(true, Some(OWN), &[], Target::Here);
        check(true, None, &[], Target::Here);
        check(false, Some(GAMMA), &[], Target::Peer(GAMMA));
        check(false, None, &[], Target::Nobody);
    }

    #[test]
    fn nobody_is_asked_twice_without_a_pause() {
        check(true, None, &[OWN], Target::Nobody);
        check(true, Some(BETA), &[OWN], Target::Peer(BETA));
        check(false, Some(BETA), &[BETA], Target::Nobody);
        check(false, Some(GAMMA), &[BETA], Target::Peer(GAMMA));
        check(false, Some(BETA), &[BETA, GAMMA], Target::Nobody);
    }

    #[test]
    fn where_there_is_no_replica_any_host_that_has_one_may_know() {
        let choose = |leader, asked: &[usize]| {
            having_tried(asked).choose(OWN, false, || leader, || vec![GAMMA, BETA])
        };
        assert_eq!(choose(Some(BETA), &[]), Target::Peer(BETA));
        assert_eq!(choose(None, &[]), Target::Peer(GAMMA));
        assert_eq!(choose(None, &[GAMMA]), Target::Peer(BETA));
        assert_eq!(choose(None, &[GAMMA, BETA]), Target::Nobody);
    }

    #[test]
    fn a_tried_host_is_chosen_again_only_after_a_pause() {
        let mut search = LeaderSearch::default();
        for _ in 0..2 {
            for expected in [Target::Here, Target::Peer(BETA), Target::Nobody] {
                assert_eq!(search.choose(OWN, true, || Some(BETA), Vec::new), expected);
            }
            search.pause();
        }
    }

    #[test]
    fn a_move_is_blamed_only_if_no_attempt_may_have_executed() {
        let redirected = |maybe_executed| AttemptOutcome::Again {
            error: CallError::Redirected { to: "beta".into() },
            maybe_executed,
        };
        let mut search = LeaderSearch::default();
        assert!(search.record(redirected(false), || true).is_continue());
        assert!(matches!(search.expiry(|| true), Expiry::Unmoved));
        assert!(matches!(
            search.expiry(|| false),
            Expiry::Leaderless {
                maybe_executed: false,
                ..
            }
        ));
        for maybe_executed in [true, false] {
            assert!(
                search
                    .record(redirected(maybe_executed), || true)
                    .is_continue()
            );
            assert!(matches!(
                search.expiry(|| true),
                Expiry::Leaderless {
                    maybe_executed: true,
                    ..
                }
            ));
        }
    }
}
