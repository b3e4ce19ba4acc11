//! Deliberate bugs that the simulator must detect. They are never enabled anywhere else.

/// A deliberate bug in a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// Callers get their response before the entry is in the log.
    AnswerBeforeCommit,
    /// A checkpoint contains entries that are not in the log yet, and counts them as applied.
    FoldUncommitted,
    /// A command's result is not stored with its entry.
    ForgetSession,
    /// A timer stays set after it has fired.
    KeepTimer,
    /// Pending messages are not reloaded after a restart.
    ForgetMessages,
    /// Entries that the log refused stay in the speculative state.
    KeepRefused,
    /// A deposed leader mistakes its pending entries for those committed in their place.
    KeepDeposed,
    /// A replica does not persist its term and vote.
    ForgetVote,
    /// The commit of a membership change is not persisted until the next save.
    ForgetMembers,
    /// A save is reported to Raft as durable before it is.
    SpeakFirst,
    /// A replica serves queries from local state without a read index.
    ReadLocally,
    /// A leader serves before it has applied what earlier leaders committed.
    ServeEarly,
    /// A leader responds to commands that change nothing without confirming its leadership.
    TrustLead,
    /// Callers get their response once the entry is on the leader's disk alone.
    AnswerAlone,
    /// A replica accepts messages that a host sends on behalf of another host's replica.
    TrustStrangers,
    /// A job that ran on entries that the log refused is not rerun.
    KeepStaleRun,
    /// Queries do not see committed state until the next checkpoint.
    ForgetPublish,
    /// Pending timers are not reloaded after a restart.
    ForgetTimers,
    /// Timers fire early.
    FireEarly,
    /// After a restart, group time follows the clock even if the clock was set back.
    TrustClock,
    /// An idempotency key is forgotten when its result expires.
    ForgetExpired,
    /// A message gets a new idempotency key each time that it is sent.
    FreshMessageKey,
    /// A message whose delivery failed is not retried.
    SendOnce,
    /// A partition takes over a slice without the changes made since it copied the slice.
    TrustCopy,
    /// A partition takes over a slice without its newest sessions.
    LeaveSessions,
    /// A partition keeps serving a slice that it has given away.
    ServeGiven,
    /// A large command loses the chunks that a replica stored before it restarted.
    ForgetChunks,
    /// The chunks of an abandoned command take effect when they are deleted.
    ApplyAbandoned,
    /// A new leader commits while an earlier leader still holds a read lease.
    IgnoreLease,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 29] = [
        Self::AnswerBeforeCommit,
        Self::FoldUncommitted,
        Self::ForgetSession,
        Self::KeepTimer,
        Self::ForgetMessages,
        Self::KeepRefused,
        Self::KeepDeposed,
        Self::ForgetVote,
        Self::ForgetMembers,
        Self::SpeakFirst,
        Self::ReadLocally,
        Self::ServeEarly,
        Self::TrustLead,
        Self::AnswerAlone,
        Self::TrustStrangers,
        Self::KeepStaleRun,
        Self::ForgetPublish,
        Self::ForgetTimers,
        Self::FireEarly,
        Self::TrustClock,
        Self::ForgetExpired,
        Self::FreshMessageKey,
        Self::SendOnce,
        Self::TrustCopy,
        Self::LeaveSessions,
        Self::ServeGiven,
        Self::ForgetChunks,
        Self::ApplyAbandoned,
        Self::IgnoreLease,
    ];

    /// Returns the name used on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::AnswerBeforeCommit => "answer-before-commit",
            Self::FoldUncommitted => "fold-uncommitted",
            Self::ForgetSession => "forget-session",
            Self::KeepTimer => "keep-timer",
            Self::ForgetMessages => "forget-messages",
            Self::KeepRefused => "keep-refused",
            Self::KeepDeposed => "keep-deposed",
            Self::ForgetVote => "forget-vote",
            Self::ForgetMembers => "forget-members",
            Self::SpeakFirst => "speak-first",
            Self::ReadLocally => "read-locally",
            Self::ServeEarly => "serve-early",
            Self::TrustLead => "trust-lead",
            Self::AnswerAlone => "answer-alone",
            Self::TrustStrangers => "trust-strangers",
            Self::KeepStaleRun => "keep-stale-run",
            Self::ForgetPublish => "forget-publish",
            Self::ForgetTimers => "forget-timers",
            Self::FireEarly => "fire-early",
            Self::TrustClock => "trust-clock",
            Self::ForgetExpired => "forget-expired",
            Self::FreshMessageKey => "fresh-message-key",
            Self::SendOnce => "send-once",
            Self::TrustCopy => "trust-copy",
            Self::LeaveSessions => "leave-sessions",
            Self::ServeGiven => "serve-given",
            Self::ForgetChunks => "forget-chunks",
            Self::ApplyAbandoned => "apply-abandoned",
            Self::IgnoreLease => "ignore-lease",
        }
    }

    /// Whether the bug shows only when slices move.
    #[must_use]
    pub fn needs_partitions(self) -> bool {
        matches!(
            self,
            Self::TrustCopy | Self::LeaveSessions | Self::ServeGiven
        )
    }

    /// Whether the bug shows only when commands are staged.
    #[must_use]
    pub fn needs_staging(self) -> bool {
        matches!(self, Self::ForgetChunks | Self::ApplyAbandoned)
    }

    /// Whether the bug shows only when leaders take read leases.
    #[must_use]
    pub fn needs_leases(self) -> bool {
        self == Self::IgnoreLease
    }

    /// Whether the bug shows only with multiple replicas.
    #[must_use]
    pub fn needs_replicas(self) -> bool {
        match self {
            Self::KeepRefused
            | Self::KeepDeposed
            | Self::ForgetVote
            | Self::ForgetMembers
            | Self::SpeakFirst
            | Self::ReadLocally
            | Self::ServeEarly
            | Self::TrustLead
            | Self::AnswerAlone
            | Self::TrustStrangers
            | Self::KeepStaleRun
            | Self::ApplyAbandoned
            | Self::IgnoreLease => true,
            Self::AnswerBeforeCommit
            | Self::FoldUncommitted
            | Self::ForgetSession
            | Self::KeepTimer
            | Self::ForgetMessages
            | Self::ForgetPublish
            | Self::ForgetTimers
            | Self::FireEarly
            | Self::TrustClock
            | Self::ForgetExpired
            | Self::FreshMessageKey
            | Self::SendOnce
            | Self::TrustCopy
            | Self::LeaveSessions
            | Self::ServeGiven
            | Self::ForgetChunks => false,
        }
    }
}
