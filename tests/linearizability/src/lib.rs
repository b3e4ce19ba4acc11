//! A linearizability checker. A history is linearizable if each call can take effect at one instant
//! between its start and its end, such that all results match those of a single copy that executes
//! calls sequentially (Herlihy and Wing, *Linearizability: A Correctness Condition for Concurrent
//! Objects*, 1990).
//!
//! The search follows Wing and Gong (*Testing and Verifying Concurrent Objects*, 1993), with Lowe's
//! memoization (*Testing for Linearizability*, 2017): it skips another order of the same calls that
//! leads to the same state. The search is exponential in the number of concurrent calls, so each
//! key is checked separately. This is sound because a history is linearizable if each key's history
//! is (locality, Herlihy and Wing, theorem 1).

mod history;
pub mod register;
mod search;

pub use history::{Call, History, Number};
pub use search::{Verdict, check};

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

/// The sequential specification: how a single copy behaves.
pub trait Model {
    /// The state of the copy.
    type State: Clone + Eq + Hash + Default;
    /// A call and its result, if known.
    type Operation: Clone + Debug;

    /// Returns the state after the operation, or `None` if the operation cannot have produced that
    /// result.
    fn step(state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;
}

/// Checks the history of each key.
///
/// # Errors
/// Returns the first key whose history is not linearizable or could not be decided, with the
/// verdict.
pub fn check_keys<M: Model>(
    histories: &BTreeMap<String, History<M::Operation>>,
) -> Result<(), (String, Verdict<M::Operation>)> {
    for (key, history) in histories {
        match check::<M>(&history.calls()) {
            Verdict::Linearizable => {}
            wrong => return Err((key.clone(), wrong)),
        }
    }
    Ok(())
}
