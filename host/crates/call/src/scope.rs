//! Request-scoped storage: visible only to the calls of one request, and dropped with the last of
//! them.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum number of values per request. Further values are dropped.
const THINGS_MAX: usize = 64;

type ScopedValues = Mutex<Vec<Box<dyn Any + Send>>>;

/// The scope of one request, shared by all its calls on this host. A scope is never looked up by a
/// client-supplied ID: any client can choose a trace ID, and knowing one must not expose another
/// request's values.
#[derive(Clone, Default)]
pub struct Scope(Option<Arc<ScopedValues>>);

impl Scope {
    /// Creates the scope for a new request.
    #[must_use]
    pub fn begin() -> Self {
        Self(Some(Arc::default()))
    }

    /// Stores a value for later calls of this request. Drops the value if there is no scope or the
    /// scope is full.
    pub fn keep<T: Any + Send>(&self, thing: T) {
        let Some(things) = &self.0 else { return };
        let mut things = things.lock().unwrap_or_else(PoisonError::into_inner);
        if things.len() < THINGS_MAX {
            things.push(Box::new(thing));
        }
    }

    /// Removes and returns the newest value of type `T` that satisfies `fits`.
    pub fn take<T: Any>(&self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut things = self
            .0
            .as_ref()?
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let is_wanted = |thing: &Box<dyn Any + Send>| thing.downcast_ref().is_some_and(&fits);
        let index = things.iter().rposition(is_wanted)?;
        let thing = things.swap_remove(index);
        drop(things);
        thing.downcast().ok().map(|thing| *thing)
    }
}

impl fmt::Debug for Scope {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Scope")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_of_one_request_share_what_it_keeps() {
        let scope = Scope::begin();
        let call = scope.clone();
        call.keep(1_u32);
        call.keep("text");
        call.keep(2_u32);
        assert_eq!(scope.take(|number: &u32| *number == 1), Some(1));
        assert_eq!(scope.take(|number: &u32| *number == 1), None);
        assert_eq!(scope.take(|_: &u32| true), Some(2));
        assert_eq!(scope.take(|_: &&str| true), Some("text"));
        assert_eq!(Scope::begin().take(|_: &u32| true), None);
    }

    #[test]
    fn all_of_it_ends_with_the_last_call() {
        let thing = Arc::new(());
        let scope = Scope::begin();
        scope.keep(Arc::clone(&thing));
        let call = scope.clone();
        drop(scope);
        assert_eq!(Arc::strong_count(&thing), 2);
        drop(call);
        assert_eq!(Arc::strong_count(&thing), 1);
    }

    #[test]
    fn it_has_a_bound_and_nothing_is_kept_without_one() {
        let thing = Arc::new(());
        let scope = Scope::begin();
        for _ in 0..10 * THINGS_MAX {
            scope.keep(Arc::clone(&thing));
            Scope::default().keep(Arc::clone(&thing));
        }
        assert_eq!(Arc::strong_count(&thing), 1 + THINGS_MAX);
    }
}
