//! `bookshop:platform/scratch` for bare wasmtime. It uses the host's store, so both sides of a
//! comparison do the same work.
//!
//! This module also removes the data that measured calls leave behind. A real shop clears each
//! order, and an ever-growing store would distort the measurement.

use crate::Outcome;
use bookshop_os::Os;
use bookshop_storage::scratch::{Scratch, ScratchError};
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::{ComponentType, Linker, Lower};

/// The WIT type `scratch-error`.
#[derive(ComponentType, Lower)]
#[component(variant)]
enum Refusal {
    #[component(name = "conflict")]
    Conflict(Option<u64>),
    #[component(name = "too-large")]
    TooLarge,
    #[component(name = "full")]
    Full,
}

impl From<ScratchError> for Refusal {
    fn from(error: ScratchError) -> Self {
        match error {
            ScratchError::Conflict(revision) => Self::Conflict(revision),
            ScratchError::TooLarge => Self::TooLarge,
            ScratchError::Full => Self::Full,
        }
    }
}

/// Key, expected revision, value, and TTL in milliseconds.
type Put = (String, Option<u64>, Vec<u8>, u64);

/// Links the function for a value's first write, which is all that a measured call uses.
///
/// # Errors
/// It was added twice, which is a bug.
pub fn add_to_linker<T: 'static>(
    linker: &mut Linker<T>,
    scratch: &Arc<Scratch>,
    os: &Os,
) -> Outcome {
    let (scratch, os) = (Arc::clone(scratch), os.clone());
    linker
        .instance("bookshop:platform/scratch@0.1.0")?
        .func_wrap("put-if", move |_, (key, revision, value, ttl_ms): Put| {
            let (now, ttl) = (os.clock.monotonic(), Duration::from_millis(ttl_ms));
            let written = scratch.put_if(now, &key, revision, value, ttl);
            Ok((written.map_err(Refusal::from),))
        })?;
    Ok(())
}

/// Removes an order that a service has stored.
///
/// # Errors
/// The order is missing, so the preceding call did not do the work being measured.
pub fn forget(scratch: &Scratch, os: &Os, order_id: &str) -> Outcome {
    let (now, key) = (os.clock.monotonic(), format!("order/{order_id}"));
    let (_, revision) = scratch
        .get(now, &key)
        .ok_or("the service did not store the order that it was given")?;
    Ok(scratch.delete_if(now, &key, revision)?)
}
