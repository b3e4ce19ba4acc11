//! A leadership transfer in progress, and the caller that waits for it.

use super::Reply;
use bookshop_config::HostName;
use std::time::Duration;

/// How long another replica has to take over.
const HANDOVER_TIME: Duration = Duration::from_secs(5);

pub(super) struct Handover {
    to: HostName,
    deadline: Duration,
    reply: Reply<()>,
}

impl Handover {
    pub(super) fn new(to: HostName, now: Duration, reply: Reply<()>) -> Self {
        let deadline = now + HANDOVER_TIME;
        Self {
            to,
            deadline,
            reply,
        }
    }

    /// Responds to the caller if the transfer is complete or has timed out. Otherwise returns
    /// `self`.
    pub(super) fn advance(self, leader: Option<&HostName>, now: Duration) -> Option<Self> {
        let outcome = if leader == Some(&self.to) {
            Ok(())
        } else if now >= self.deadline {
            Err(format!("{} did not take over in time", self.to))
        } else {
            return Some(self);
        };
        // The caller may be gone.
        let _ = self.reply.send(outcome);
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handover_ends_when_its_host_leads_or_its_time_is_over() {
        let host = |name: &str| name.parse::<HostName>().expect("a name");
        let check = |leader, now, expected: Option<Result<(), String>>| {
            let (reply, mut replied) = tokio::sync::oneshot::channel();
            let handover = Handover::new(host("beta"), Duration::ZERO, reply);
            let left = handover.advance(Some(&host(leader)), now);
            assert_eq!(left.is_some(), expected.is_none());
            assert_eq!(replied.try_recv().ok(), expected);
        };
        check("alpha", HANDOVER_TIME / 2, None);
        check("beta", HANDOVER_TIME, Some(Ok(())));
        let late = "beta did not take over in time".to_owned();
        check("gamma", HANDOVER_TIME, Some(Err(late)));
    }
}
