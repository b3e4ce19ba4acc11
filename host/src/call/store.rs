//! The keys of a store in Rust: typed calls of `bookshop:store/keys`, made as any other call, and so answered by whichever host leads.
//!
//! Used for components that import `wasi:keyvalue`, and for operators. `wit/store/keys.wit` says what each call means. What is more than one call may
//! carry becomes several, each atomic by itself.

use super::call_error::CallError;
use super::dispatch::{Answer, Dispatch, Invocation, Reach, ServiceId};
use super::envelope::Envelope;
use crate::config::builtin::STORE_INTERFACE;
use crate::values::interface::FunctionName;
use crate::values::payload::Payload;
use data_encoding::BASE64;
use std::sync::Arc;
use wasmtime::component::Val;

/// What a call writes at most, keys counted three times, unless a single pair is more: half of what the store takes, so that many writers get their turn.
const WRITE_BYTES_MAX: usize = 500_000;
/// Keys in one call.
const KEYS_MAX: usize = 1_000;

/// A key with its value.
pub type Pair = (String, Vec<u8>);

/// Why an operation has no result. It may have had effects if it is a [`CallError`] that says so, or one of several calls.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The store did not answer.
    #[error(transparent)]
    Call(#[from] CallError),
    /// It cannot do that; nothing has changed.
    #[error("{0}")]
    Refused(String),
    /// It is of another version than this host.
    #[error("the store answers {0} with something else than this version of the host expects")]
    Foreign(&'static str),
}

/// In whose course a store is called.
pub trait Caller: Send {
    /// The envelope of the next call, of `function`.
    fn envelope(&mut self, function: &str) -> Envelope;

    /// An idempotency key that no other call has.
    fn new_key(&self) -> Arc<str>;

    /// Carries calls out.
    fn dispatch(&self) -> Arc<dyn Dispatch>;
}

/// Some keys, in the order of their bytes.
#[derive(Debug)]
pub struct Page {
    /// The keys.
    pub keys: Vec<String>,
    /// What to go on after; none if nothing follows.
    pub next: Option<String>,
}

/// A store, called by somebody.
pub struct Store<'a, C> {
    /// In whose course.
    pub caller: &'a mut C,
    /// Which store.
    pub id: ServiceId,
}

impl<C: Caller> Store<'_, C> {
    /// The value of each key.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn get(&mut self, keys: &[String]) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
        let mut values = Vec::with_capacity(keys.len());
        while values.len() < keys.len() {
            values.extend(self.get_first(&keys[values.len()..]).await?);
        }
        Ok(values)
    }

    /// The values of the first of these keys: as many as one call may carry, about a megabyte, and at least one.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn get_first(&mut self, keys: &[String]) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
        let asked = keys.iter().take(KEYS_MAX).cloned().map(Val::String);
        let answer = self.call("get", vec![Val::List(asked.collect())]).await?;
        let Val::List(found) = answer else {
            return Err(StoreError::Foreign("get"));
        };
        let read: Option<Vec<_>> = found.into_iter().map(|it| option(it, bytes)).collect();
        let read = read.filter(|read| (1..=keys.len()).contains(&read.len()));
        read.ok_or(StoreError::Foreign("get"))
    }

    /// The bytes that the value of a key has.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn size(&mut self, key: String) -> Result<Option<u32>, StoreError> {
        let size = self.call("size", vec![Val::String(key)]).await?;
        let number = |size| match size {
            Val::U32(size) => Some(size),
            _ => None,
        };
        option(size, number).ok_or(StoreError::Foreign("size"))
    }

    /// Keys that begin with `prefix` and come after `after`, at most `limit`.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn scan(
        &mut self,
        prefix: &str,
        after: Option<String>,
        limit: u32,
    ) -> Result<Page, StoreError> {
        let after = Val::Option(after.map(|after| Box::new(Val::String(after))));
        let arguments = vec![Val::String(prefix.to_owned()), after, Val::U32(limit)];
        let answer = self.call("scan", arguments).await?;
        page(answer).ok_or(StoreError::Foreign("scan"))
    }

    /// Gives keys their values.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn set(&mut self, pairs: Vec<Pair>) -> Result<(), StoreError> {
        for part in parts(pairs, |(key, value)| 3 * key.len() + value.len()) {
            let pair = |(key, value): Pair| Val::Tuple(vec![Val::String(key), carried(&value)]);
            let pairs = Val::List(part.into_iter().map(pair).collect());
            self.change("set", vec![pairs]).await?;
        }
        Ok(())
    }

    /// Deletes keys; how many had a value.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn delete(&mut self, keys: Vec<String>) -> Result<u64, StoreError> {
        let mut deleted = 0;
        for part in parts(keys, |key| 3 * key.len()) {
            let keys = Val::List(part.into_iter().map(Val::String).collect());
            let Val::U32(count) = self.call("delete", vec![keys]).await? else {
                return Err(StoreError::Foreign("delete"));
            };
            deleted += u64::from(count);
        }
        Ok(deleted)
    }

    /// Adds to a number; the sum.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn increment(&mut self, key: String, by: u64) -> Result<u64, StoreError> {
        let arguments = vec![Val::String(key), Val::U64(by)];
        match self.change("increment", arguments).await? {
            Some(Val::U64(sum)) => Ok(sum),
            _ => Err(StoreError::Foreign("increment")),
        }
    }

    /// The same for numbers that may be negative.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn add(&mut self, key: String, number: i64) -> Result<i64, StoreError> {
        let arguments = vec![Val::String(key), Val::S64(number)];
        match self.change("add", arguments).await? {
            Some(Val::S64(sum)) => Ok(sum),
            _ => Err(StoreError::Foreign("add")),
        }
    }

    /// Gives a key a value if it has the value `old`; whether it did.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub async fn swap(
        &mut self,
        key: String,
        old: Option<&[u8]>,
        new: &[u8],
    ) -> Result<bool, StoreError> {
        let old = Val::Option(old.map(|old| Box::new(carried(old))));
        let arguments = vec![Val::String(key), old, carried(new)];
        match self.change("swap", arguments).await? {
            Some(Val::Bool(is_swapped)) => Ok(is_swapped),
            _ => Err(StoreError::Foreign("swap")),
        }
    }

    /// Calls a function that may refuse.
    async fn change(
        &mut self,
        function: &'static str,
        arguments: Vec<Val>,
    ) -> Result<Option<Val>, StoreError> {
        match self.call(function, arguments).await? {
            Val::Result(Ok(value)) => Ok(value.map(|value| *value)),
            Val::Result(Err(Some(reason))) => match *reason {
                Val::String(reason) => Err(StoreError::Refused(reason)),
                _ => Err(StoreError::Foreign(function)),
            },
            _ => Err(StoreError::Foreign(function)),
        }
    }

    async fn call(
        &mut self,
        function: &'static str,
        arguments: Vec<Val>,
    ) -> Result<Val, StoreError> {
        let name = Arc::new(FunctionName {
            interface: STORE_INTERFACE.into(),
            function: function.into(),
        });
        let mut envelope = self.caller.envelope(&name.to_string());
        // With a key it is tried on other hosts also if one of them may have executed it, and has one effect all the same.
        let given = envelope.idempotency_key.is_some();
        if !given {
            envelope.idempotency_key = Some(self.caller.new_key());
        }
        let again = given.then(|| (envelope.clone(), arguments.clone()));
        let answer = self.dispatch(&name, envelope, arguments).await;
        let answer = match (answer, again) {
            // The repeated request does something else this time. An expired key stays an error: the operation may be the same one.
            (Err(CallError::KeyReused { .. }), Some((mut envelope, arguments))) => {
                envelope.idempotency_key = Some(self.caller.new_key());
                self.dispatch(&name, envelope, arguments).await
            }
            (answer, _) => answer,
        };
        match answer? {
            Payload::Values(mut values) => values.pop().ok_or(StoreError::Foreign(function)),
            Payload::Request(_) | Payload::Response(_) => Err(StoreError::Foreign(function)),
        }
    }

    /// Begins a call. Its answer borrows nothing, since whoever waits for it may be moved to another thread, and the caller cannot be shared by two.
    fn dispatch(
        &self,
        function: &Arc<FunctionName>,
        envelope: Envelope,
        arguments: Vec<Val>,
    ) -> Answer {
        let invocation = Invocation {
            service: self.id,
            function: Arc::clone(function),
            // Its component comes with this host.
            types: None,
            arguments: Payload::Values(arguments),
            envelope,
            reach: Reach::Cluster,
        };
        self.caller.dispatch().dispatch(invocation)
    }
}

/// Cuts items into parts that one call may carry.
fn parts<T>(items: Vec<T>, bytes: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut parts, mut taken) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        taken += bytes(&item);
        match parts.last_mut() {
            Some(part) if taken <= WRITE_BYTES_MAX && part.len() < KEYS_MAX => part.push(item),
            Some(_) | None => {
                taken = bytes(&item);
                parts.push(vec![item]);
            }
        }
    }
    parts
}

/// A value on its way.
fn carried(bytes: &[u8]) -> Val {
    let (case, text) = match std::str::from_utf8(bytes) {
        Ok(text) => ("text", text.to_owned()),
        Err(_) => ("base64", BASE64.encode(bytes)),
    };
    Val::Variant(case.into(), Some(Box::new(Val::String(text))))
}

/// A value that arrived.
fn bytes(value: Val) -> Option<Vec<u8>> {
    let Val::Variant(case, Some(text)) = value else {
        return None;
    };
    match (case.as_str(), *text) {
        ("text", Val::String(text)) => Some(text.into_bytes()),
        ("base64", Val::String(text)) => BASE64.decode(text.as_bytes()).ok(),
        _ => None,
    }
}

/// The outer one is none if it is no option, or has something else in it.
fn option<T>(value: Val, read: impl FnOnce(Val) -> Option<T>) -> Option<Option<T>> {
    match value {
        Val::Option(None) => Some(None),
        Val::Option(Some(value)) => read(*value).map(Some),
        _ => None,
    }
}

fn text(value: Val) -> Option<String> {
    match value {
        Val::String(text) => Some(text),
        _ => None,
    }
}

fn page(value: Val) -> Option<Page> {
    let Val::Record(fields) = value else {
        return None;
    };
    let mut fields = fields.into_iter().map(|(_, value)| value);
    let (Some(Val::List(keys)), Some(next)) = (fields.next(), fields.next()) else {
        return None;
    };
    Some(Page {
        keys: keys.into_iter().map(text).collect::<Option<_>>()?,
        next: option(next, text)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::Os;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    #[test]
    fn a_value_arrives_as_it_was_sent() {
        for value in ["", "text ü", "\0"].map(str::as_bytes) {
            assert_eq!(bytes(carried(value)).as_deref(), Some(value));
        }
        assert_eq!(bytes(carried(&[0xff, 0])), Some(vec![0xff, 0]));
        assert_eq!(bytes(Val::String("text".into())), None);
    }

    /// A store that has forgotten the result of every key, and counts its calls.
    #[derive(Default)]
    struct Forgetful(AtomicU32);

    impl Dispatch for Forgetful {
        fn dispatch(self: Arc<Self>, _: Invocation) -> Answer {
            self.0.fetch_add(1, Ordering::Relaxed);
            Box::pin(std::future::ready(Err(CallError::KeyExpired {
                service: "counts".into(),
                message: String::new(),
            })))
        }
    }

    impl Caller for Arc<Forgetful> {
        fn envelope(&mut self, _: &str) -> Envelope {
            let entropy = Os::real().entropy;
            let mut envelope = Envelope::enter(entropy.as_ref(), &"test".into(), Duration::MAX, 1);
            envelope.idempotency_key = Some("once".into());
            envelope
        }

        fn new_key(&self) -> Arc<str> {
            "new".into()
        }

        fn dispatch(&self) -> Arc<dyn Dispatch> {
            Arc::clone(self) as Arc<dyn Dispatch>
        }
    }

    #[tokio::test]
    async fn an_operation_whose_result_is_forgotten_is_not_executed_again() {
        let (caller, id) = (&mut Arc::<Forgetful>::default(), ServiceId(0));
        let sum = Store { caller, id }.increment("n".into(), 1).await;
        assert!(matches!(
            sum,
            Err(StoreError::Call(CallError::KeyExpired { .. }))
        ));
        assert_eq!(caller.0.load(Ordering::Relaxed), 1);
    }

    #[track_caller]
    fn check_parts(sizes: &[usize], expected: &[usize]) {
        let parts = parts(sizes.to_vec(), |size| *size);
        let lengths: Vec<usize> = parts.iter().map(Vec::len).collect();
        assert_eq!(lengths, expected);
        assert_eq!(parts.concat(), sizes);
    }

    #[test]
    fn a_call_carries_as_much_as_it_may_and_at_least_one() {
        check_parts(&[], &[]);
        check_parts(&[WRITE_BYTES_MAX * 2, 1, WRITE_BYTES_MAX], &[1, 1, 1]);
        check_parts(&[1, WRITE_BYTES_MAX - 1, 1, 1], &[2, 2]);
        check_parts(&vec![0; KEYS_MAX + 1], &[KEYS_MAX, 1]);
    }
}
