//! The calls and results that clients observed, in real-time order.

use std::collections::BTreeMap;

/// Identifies a call until it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Number(u64);

/// A call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call<O> {
    /// The operation and its result.
    pub operation: O,
    /// Start time. Times are unique logical timestamps that only define an order.
    pub began: u64,
    /// Time at which the result arrived, or `None` if it never did. Such a call may take effect at
    /// any time after its start, or never.
    pub ended: Option<u64>,
}

/// A history under construction. Timestamps follow the order of method calls.
#[derive(Debug, Clone)]
pub struct History<O> {
    now: u64,
    open: BTreeMap<Number, O>,
    ended: Vec<Call<O>>,
}

impl<O> Default for History<O> {
    fn default() -> Self {
        Self {
            now: 0,
            open: BTreeMap::new(),
            ended: Vec::new(),
        }
    }
}

impl<O: Clone> History<O> {
    /// Records the start of a call. `operation` is used if the call never ends.
    pub fn begin(&mut self, operation: O) -> Number {
        self.now += 1;
        self.open.insert(Number(self.now), operation);
        Number(self.now)
    }

    /// Records the end of a call, with its result.
    pub fn end(&mut self, number: Number, operation: O) {
        if self.open.remove(&number).is_some() {
            self.now += 1;
            self.ended.push(Call {
                operation,
                began: number.0,
                ended: Some(self.now),
            });
        }
    }

    /// Discards a call that certainly had no effect and observed nothing.
    pub fn forget(&mut self, number: Number) {
        self.open.remove(&number);
    }

    /// Returns the number of calls that have ended with a result.
    #[must_use]
    pub fn ended(&self) -> usize {
        self.ended.len()
    }

    /// Returns all calls. Those that have not ended may still take effect.
    #[must_use]
    pub fn calls(&self) -> Vec<Call<O>> {
        let open = self.open.iter().map(|(number, operation)| Call {
            operation: operation.clone(),
            began: number.0,
            ended: None,
        });
        self.ended.iter().cloned().chain(open).collect()
    }
}
