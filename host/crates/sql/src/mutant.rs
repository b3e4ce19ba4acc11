//! Deliberate bugs, which the simulator must find.

/// A deliberate bug in the engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// A reused connection keeps its page cache although the database has changed.
    TrustCache,
    /// A transaction that holds the write lock does not check that the database is unchanged.
    TrustLock,
    /// A deferred transaction writes without checking its earlier reads.
    SkipValidation,
    /// A repeated step of a transaction runs again.
    RepeatStep,
}
