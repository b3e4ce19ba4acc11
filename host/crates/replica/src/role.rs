//! A replica's role in its group, as seen by the rest of the host.

use bookshop_config::HostName;
use std::fmt;

/// A replica's role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Role {
    /// Follows a leader, or is waiting for one.
    #[default]
    Follower,
    /// Is requesting votes.
    Candidate,
    /// Was elected leader.
    Leader,
    /// Follows the leader but has no vote.
    Learner,
    /// No longer participates.
    Removed,
}

/// The name shown by `status`.
impl fmt::Display for Role {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
            Self::Learner => "learner",
            Self::Removed => "removed",
        })
    }
}

/// A replica's role and its view of the group's leadership.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RoleStatus {
    /// The Raft role.
    pub role: Role,
    /// Whether the replica accepts commands: it is the leader and has applied all entries from
    /// earlier leaders.
    pub serves: bool,
    /// The newest known term.
    pub term: u64,
    /// The host of that term's leader, if known.
    pub leader: Option<HostName>,
    /// Whether there are other voters that could take over as leader.
    pub has_others: bool,
}

impl RoleStatus {
    /// Returns the standing of a group's only replica.
    #[must_use]
    pub fn alone(host: &HostName) -> Self {
        Self {
            role: Role::Leader,
            serves: true,
            term: 1,
            leader: Some(host.clone()),
            has_others: false,
        }
    }
}
