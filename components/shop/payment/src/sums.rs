//! The totals of all payments, including evicted ones.

use crate::bindings::exports::bookshop::shop::payment::{State, Sums};
use keys::Keys;
use keys::bytes::{Reader, Unreadable, Writer};

/// Format version.
const FORM: u64 = 1;

/// Storage key of the totals.
const KEY: &[u8] = b"s";

/// The totals are padded to their maximum size, so that a charge or refund needs no extra space.
const SUMS_BYTES: usize = 1 + 7 * 10;

/// The initial totals.
const NOTHING: Sums = Sums {
    prepared: 0,
    prepared_cents: 0,
    committed: 0,
    committed_cents: 0,
    refunded: 0,
    refunded_cents: 0,
    aborted: 0,
};

/// Reads the totals.
///
/// # Errors
/// The stored totals are in an unknown format.
pub fn read(keys: &impl Keys) -> Result<Sums, Unreadable> {
    let mut sums = NOTHING;
    let Some(bytes) = keys.get(KEY) else {
        return Ok(sums);
    };
    let mut reader = Reader::new(&bytes);
    if reader.number()? != FORM {
        return Err(Unreadable);
    }
    for number in numbers(&mut sums) {
        *number = reader.number()?;
    }
    Ok(sums)
}

/// Moves an amount between states. `from` is `None` for a new payment.
///
/// # Errors
/// The stored totals are in an unknown format.
pub fn step(
    keys: &impl Keys,
    from: Option<State>,
    to: State,
    amount_cents: u64,
) -> Result<(), Unreadable> {
    let mut sums = read(keys)?;
    if from == Some(State::Prepared) {
        sums.prepared = sums.prepared.checked_sub(1).ok_or(Unreadable)?;
        let left = sums.prepared_cents.checked_sub(amount_cents);
        sums.prepared_cents = left.ok_or(Unreadable)?;
    }
    let (count, cents) = match to {
        State::Prepared => (&mut sums.prepared, Some(&mut sums.prepared_cents)),
        State::Committed => (&mut sums.committed, Some(&mut sums.committed_cents)),
        State::Refunded => (&mut sums.refunded, Some(&mut sums.refunded_cents)),
        State::Aborted => (&mut sums.aborted, None),
    };
    *count += 1;
    if let Some(cents) = cents {
        *cents = cents.saturating_add(amount_cents);
    }
    write(sums, keys);
    Ok(())
}

fn write(mut sums: Sums, keys: &impl Keys) {
    let mut writer = Writer::with_capacity(SUMS_BYTES);
    writer.number(FORM);
    for number in numbers(&mut sums) {
        writer.number(*number);
    }
    let mut bytes = writer.finish();
    bytes.resize(SUMS_BYTES, 0);
    keys.set(KEY, &bytes);
}

/// Returns all fields in storage order.
fn numbers(sums: &mut Sums) -> [&mut u64; 7] {
    [
        &mut sums.prepared,
        &mut sums.prepared_cents,
        &mut sums.committed,
        &mut sums.committed_cents,
        &mut sums.refunded,
        &mut sums.refunded_cents,
        &mut sums.aborted,
    ]
}
