//! A set of concurrent in-flight calls.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

/// An in-flight call.
pub type Call<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Calls, each tagged with a key. A checkout has only a handful, so polling all of them is cheaper
/// than tracking which one woke.
pub struct InFlight<'a, K, T>(Vec<(K, Call<'a, T>)>);

impl<'a, K: Copy, T> InFlight<'a, K, T> {
    /// Creates an empty set.
    pub fn new() -> Self {
        Self(Vec::with_capacity(4))
    }

    /// Adds a call. It starts when the set is next polled.
    pub fn push(&mut self, key: K, call: Call<'a, T>) {
        self.0.push((key, call));
    }

    /// Waits for the next result, or returns `None` if no call is in flight. If several are ready,
    /// the earliest call wins.
    pub async fn next(&mut self) -> Option<(K, T)> {
        if self.0.is_empty() {
            return None;
        }
        Some(poll_fn(|context| self.poll(context)).await)
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<(K, T)> {
        for place in 0..self.0.len() {
            let (key, call) = &mut self.0[place];
            if let Poll::Ready(answer) = call.as_mut().poll(context) {
                let key = *key;
                // `remove` preserves the insertion order.
                drop(self.0.remove(place));
                return Poll::Ready((key, answer));
            }
        }
        Poll::Pending
    }
}
