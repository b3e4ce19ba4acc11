//! Typed Rust client for `bookshop:store/keys`. Its calls are dispatched like any other, so they
//! reach the store's leader on any host.
//!
//! Used for components that import `wasi:keyvalue`, and for operators. `wit/store/keys.wit` defines
//! each call. An operation too large for one call is split into several, each of which is atomic on
//! its own.

use super::call_error::CallError;
use super::dispatch::{CallFuture, CallLocality, Dispatch, Invocation, ServiceId};
use super::envelope::Envelope;
use bookshop_config::builtin::STORE_INTERFACE;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Payload;
use data_encoding::BASE64;
use std::sync::Arc;
use wasmtime::component::Val;

/// Maximum bytes written per call, with keys counted three times, unless a single pair is larger.
/// This is half of the store's limit, so that concurrent writers share it fairly.
const WRITE_BYTES_MAX: usize = 500_000;
/// Maximum number of keys per call.
const KEYS_MAX: usize = 1_000;

/// A key with its value.
pub type Pair = (String, Vec<u8>);

/// A failed store operation. It may have had effects if its [`CallError`] indicates that, or if it
/// was split into several calls.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The call to the store failed.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The store refused the operation and changed nothing.
    #[error("{0}")]
    Refused(String),
    /// The store's version does not match this host's.
    #[error("the store's result for {0} does not match what this version of the host expects")]
    Foreign(&'static str),
}

/// The context in which a store is called.
pub trait Caller: Send {
    /// Returns the envelope for the next call, which is to `function`.
    fn envelope(&mut self, function: &str) -> Envelope;

    /// Returns a unique idempotency key.
    fn new_key(&self) -> Arc<str>;

    /// Returns the dispatcher.
    fn dispatch(&self) -> Arc<dyn Dispatch>;
}

/// Returns a unique idempotency key.
pub fn random_key(entropy: &dyn bookshop_os::Entropy) -> Arc<str> {
    let mut key = [0; 16];
    entropy.fill(&mut key);
    data_encoding::HEXLOWER.encode(&key).into()
}

/// One page of keys, in byte order.
#[derive(Debug)]
pub struct Page {
    /// The keys.
    pub keys: Vec<String>,
    /// The key to continue after. `None` on the last page.
    pub next: Option<String>,
}

/// A handle to a store on behalf of a caller.
pub struct Store<'a, C> {
    /// The calling context.
    pub caller: &'a mut C,
    /// The store's service ID.
    pub id: ServiceId,
}

impl<C: Caller> Store<'_, C> {
    /// Returns the value of each key.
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

    /// Returns the values for a prefix of `keys`: as many as fit in one call (about a megabyte),
    /// and at least one.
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

    /// Returns the size of a key's value in bytes.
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

    /// Returns up to `limit` keys that start with `prefix` and sort after `after`.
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

    /// Sets the values of keys.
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

    /// Deletes keys and returns how many existed.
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

    /// Increments an unsigned counter and returns its new value.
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

    /// Adds to a signed counter and returns its new value.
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

    /// Sets a key to `new` if its current value is `old`. Returns whether the value was swapped.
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

    /// Calls a function that can refuse the operation.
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
        // With a key, the call can be retried on other hosts even if it may have been executed, and
        // still takes effect once.
        let given = envelope.idempotency_key.is_some();
        if !given {
            envelope.idempotency_key = Some(self.caller.new_key());
        }
        let again = given.then(|| (envelope.clone(), arguments.clone()));
        let answer = self.dispatch(&name, envelope, arguments).await;
        let answer = match (answer, again) {
            // The retried request performs a different operation this time. An expired key remains
            // an error, because the operation may be the same.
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

    /// Starts a call. The future borrows nothing, because it may move to another thread and the
    /// caller is not `Sync`.
    fn dispatch(
        &self,
        function: &Arc<FunctionName>,
        envelope: Envelope,
        arguments: Vec<Val>,
    ) -> CallFuture {
        let invocation = Invocation {
            service: self.id,
            function: Arc::clone(function),
            // The store's component ships with this host.
            types: None,
            arguments: Payload::Values(arguments),
            envelope,
            reach: CallLocality::Cluster,
        };
        self.caller.dispatch().dispatch(invocation)
    }
}

/// Splits items into batches that each fit in one call.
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

/// Encodes a value for a call.
fn carried(bytes: &[u8]) -> Val {
    let (case, text) = match std::str::from_utf8(bytes) {
        Ok(text) => ("text", text.to_owned()),
        Err(_) => ("base64", BASE64.encode(bytes)),
    };
    Val::Variant(case.into(), Some(Box::new(Val::String(text))))
}

/// Decodes a value from a result.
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

/// Decodes an option. The outer `Option` is `None` if the value has the wrong type.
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
    use bookshop_os::Os;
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

    /// A store that reports every idempotency key as expired and counts its calls.
    #[derive(Default)]
    struct Forgetful(AtomicU32);

    impl Dispatch for Forgetful {
        fn dispatch(self: Arc<Self>, _: Invocation) -> CallFuture {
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
