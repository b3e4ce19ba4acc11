//! Per-order state that a service holds from `init` to `clear`: the order data, the service's
//! clock, and the results of the events so far.
//!
//! The state is a single value in the [`Store`]. Calls for one order overlap, so updates use
//! compare-and-swap and reload the value on conflict.

use crate::bindings::bookshop::platform::call_error::{CallError, Failure, Overload};
use crate::bindings::bookshop::shop::types::{
    ClearError, Event, EventError, EventOrder, Progress, VectorClock,
};
use crate::bytes::{Reader, Unreadable, Writer};
use crate::clock::Service;
use crate::event::missing;
use crate::record::Record;
use crate::store::{ScratchError, Store};

/// Time to live after the last call for an order. It is several times the maximum checkout
/// duration, so only orders abandoned by their orchestrator expire.
const TTL_MS: u64 = 30_000;

/// Maximum compare-and-swap attempts. At most two events of an order overlap, so a few are enough.
const ATTEMPTS_MAX: u32 = 16;

/// Retry delay for callers when the service has no capacity for another order.
const RETRY_AFTER_MS: u64 = 1_000;

/// Version of the stored order format. Other versions of a service may have written a different
/// one.
const FORM: u64 = 1;

/// A completed event, performed by this call or an earlier one.
#[derive(Debug, PartialEq)]
pub struct Performed<A> {
    /// The event's result.
    pub answer: A,
    /// The service's clock when the event completed.
    pub clock: VectorClock,
    /// Whether this call performed the event.
    pub is_new: bool,
}

/// Stores an order, fully encoded in `data`. An existing order is left unchanged, but its clock
/// advances.
///
/// # Errors
/// The store is full, or the order ID is too long.
pub fn init(
    store: &impl Store,
    service: Service,
    order_id: &str,
    progress: &Progress,
    data: &[u8],
) -> Result<VectorClock, CallError> {
    let key = key(order_id);
    let clock = progress.clock.tick(service);
    let new = Kept::new(clock, data).to_bytes();
    let mut error = match store.put_if(&key, None, &new, TTL_MS) {
        Ok(_) => return Ok(clock),
        Err(error) => error,
    };
    for _ in 0..ATTEMPTS_MAX {
        if !matches!(error, ScratchError::Conflict(_)) {
            break;
        }
        let present = store.get(&key);
        let (kept, revision) = match &present {
            Some((bytes, revision)) => (Kept::from_bytes(bytes).ok(), Some(*revision)),
            None => (None, None),
        };
        let (clock, bytes) = match kept {
            Some(mut kept) => {
                kept.clock = kept.clock.merge(progress.clock).tick(service);
                (kept.clock, kept.to_bytes())
            }
            None => (clock, new.clone()),
        };
        match store.put_if(&key, revision, &bytes, TTL_MS) {
            Ok(_) => return Ok(clock),
            Err(next) => error = next,
        }
    }
    Err(call_error(service, error))
}

/// Performs an event: passes the order data to `work` and stores the result with the order.
///
/// A repeated event returns its original result, regardless of `progress`.
///
/// # Errors
/// - [`EventError::UnknownOrder`]: the order is missing, or in a format that this version cannot
///   read.
/// - [`EventError::OutOfOrder`]: the event's prerequisites have not completed.
/// - [`EventError::Call`]: the store has no capacity for the result.
pub fn perform<A: Record>(
    store: &impl Store,
    event: Event,
    order_id: &str,
    progress: &Progress,
    work: impl Fn(&[u8]) -> Result<A, Unreadable>,
) -> Result<Performed<A>, EventError> {
    let unknown = || EventError::UnknownOrder(order_id.to_owned());
    let service = event.service();
    let key = key(order_id);
    let mut error = ScratchError::Conflict(None);
    let mut new = None;
    for _ in 0..ATTEMPTS_MAX {
        let (bytes, revision) = store.get(&key).ok_or_else(unknown)?;
        let mut kept = Kept::from_bytes(&bytes).map_err(|_| unknown())?;
        if let Some(answer) = kept.answers[event as usize] {
            return read_answer(answer).map_err(|_| unknown());
        }
        let missing = missing(event, progress);
        if !missing.is_empty() {
            return Err(EventError::OutOfOrder(EventOrder { event, missing }));
        }
        let answer = match new.take() {
            Some(answer) => answer,
            None => work(kept.data).map_err(|_| unknown())?,
        };
        let clock = kept.clock.merge(progress.clock).tick(service);
        let answer_bytes = write_answer(clock, &answer);
        kept.clock = clock;
        kept.answers[event as usize] = Some(&answer_bytes);
        match store.put_if(&key, Some(revision), &kept.to_bytes(), TTL_MS) {
            Ok(_) => {
                return Ok(Performed {
                    answer,
                    clock,
                    is_new: true,
                });
            }
            Err(ScratchError::Conflict(now)) => {
                error = ScratchError::Conflict(now);
                new = Some(answer);
            }
            Err(error @ (ScratchError::Full | ScratchError::TooLarge)) => {
                return Err(EventError::Call(call_error(service, error)));
            }
        }
    }
    Err(EventError::Call(call_error(service, error)))
}

/// Deletes an order if `final_clock` covers the service's clock for it. Succeeds if the order does
/// not exist.
///
/// # Errors
/// - [`ClearError::Ahead`]: `final_clock` does not cover the service's clock. The order is
///   retained.
/// - [`ClearError::Call`]: every attempt conflicted with a concurrent update.
pub fn clear(
    store: &impl Store,
    service: Service,
    order_id: &str,
    final_clock: VectorClock,
) -> Result<(), ClearError> {
    let key = key(order_id);
    let mut error = ScratchError::Conflict(None);
    for _ in 0..ATTEMPTS_MAX {
        let Some((bytes, revision)) = store.get(&key) else {
            return Ok(());
        };
        // An unreadable order has no clock to compare and is of no use, so it is deleted.
        if let Ok(kept) = Kept::from_bytes(&bytes) {
            let is_covered = kept.clock <= final_clock;
            if !is_covered {
                return Err(ClearError::Ahead(kept.clock));
            }
        }
        match store.delete_if(&key, revision) {
            Ok(()) => return Ok(()),
            Err(next) => error = next,
        }
    }
    Err(ClearError::Call(call_error(service, error)))
}

/// Adds a prefix, because orders share the store with the service's other data.
fn key(order_id: &str) -> String {
    ["order/", order_id].concat()
}

fn call_error(service: Service, error: ScratchError) -> CallError {
    let service = service.name().to_owned();
    match error {
        ScratchError::TooLarge => CallError::Incompatible(Failure {
            service,
            message: "the order is too large to store".into(),
        }),
        ScratchError::Full | ScratchError::Conflict(_) => CallError::Overloaded(Overload {
            service,
            retry_after_ms: RETRY_AFTER_MS,
        }),
    }
}

/// The stored state of one order.
struct Kept<'a> {
    clock: VectorClock,
    /// Indexed like [`Event::ALL`]. Only this service's events are ever set.
    answers: [Option<&'a [u8]>; Event::ALL.len()],
    data: &'a [u8],
}

impl<'a> Kept<'a> {
    fn new(clock: VectorClock, data: &'a [u8]) -> Self {
        Self {
            clock,
            answers: [None; Event::ALL.len()],
            data,
        }
    }

    fn from_bytes(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        let mut reader = Reader::new(bytes);
        if reader.number()? != FORM {
            return Err(Unreadable);
        }
        let mut kept = Self::new(VectorClock::read(&mut reader)?, &[]);
        for _ in 0..reader.small::<u8>()? {
            let event = Event::read(&mut reader)?;
            kept.answers[event as usize] = Some(reader.bytes()?);
        }
        kept.data = reader.rest();
        Ok(kept)
    }

    fn to_bytes(&self) -> Vec<u8> {
        let answers = || Event::ALL.into_iter().zip(self.answers);
        let present = || answers().filter_map(|(event, answer)| Some((event, answer?)));
        let answer_bytes: usize = present().map(|(_, answer)| answer.len() + 4).sum();
        let mut writer = Writer::with_capacity(24 + answer_bytes + self.data.len());
        writer.number(FORM);
        self.clock.write(&mut writer);
        writer.number(present().count() as u64);
        for (event, answer) in present() {
            event.write(&mut writer);
            writer.bytes(answer);
        }
        writer.rest(self.data);
        writer.finish()
    }
}

fn write_answer<A: Record>(clock: VectorClock, answer: &A) -> Vec<u8> {
    let mut writer = Writer::default();
    clock.write(&mut writer);
    answer.write(&mut writer);
    writer.finish()
}

fn read_answer<A: Record>(bytes: &[u8]) -> Result<Performed<A>, Unreadable> {
    let mut reader = Reader::new(bytes);
    Ok(Performed {
        clock: VectorClock::read(&mut reader)?,
        answer: A::read(&mut reader)?,
        is_new: false,
    })
}

#[cfg(test)]
mod tests;
