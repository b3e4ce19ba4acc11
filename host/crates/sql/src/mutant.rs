//! Deliberate bugs, which the simulator must find.

/// A deliberate bug in the engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// A reused connection keeps its page cache although the database has changed.
    TrustCache,
    /// A transaction that holds the write lock does not check that the database is unchanged.
    TrustLock,
    /// Like [`TrustLock`](Self::TrustLock), and a batch does not wait for the lock.
    IgnoreLock,
    /// A deferred transaction writes without checking its earlier reads.
    SkipValidation,
    /// A repeated step of a transaction runs again.
    RepeatStep,
    /// A failed step keeps the changes of its earlier statements.
    KeepFailedStep,
    /// Page 1, which has the start of the list of free pages, is saved only with a new schema.
    ForgetFirstPage,
    /// The number of pages is saved only with a new schema.
    ForgetPageCount,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 8] = [
        Self::TrustCache,
        Self::TrustLock,
        Self::IgnoreLock,
        Self::SkipValidation,
        Self::RepeatStep,
        Self::KeepFailedStep,
        Self::ForgetFirstPage,
        Self::ForgetPageCount,
    ];

    /// Returns the name used on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::TrustCache => "trust-cache",
            Self::TrustLock => "trust-lock",
            Self::IgnoreLock => "ignore-lock",
            Self::SkipValidation => "skip-validation",
            Self::RepeatStep => "repeat-step",
            Self::KeepFailedStep => "keep-failed-step",
            Self::ForgetFirstPage => "forget-first-page",
            Self::ForgetPageCount => "forget-page-count",
        }
    }

    /// Whether the bug shows only with multiple replicas.
    #[must_use]
    pub fn needs_replicas(self) -> bool {
        matches!(self, Self::TrustCache | Self::TrustLock | Self::RepeatStep)
    }
}
