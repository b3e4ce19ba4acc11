//! The decoder's input and its three budgets: remaining bytes, the size limit and memory.

use super::location::LocatedError;
use super::number::{IntegerError, read_signed, read_unsigned};
use super::plan::{MinSize, allocation};
use wasmtime::component::Val;

/// The memory budget for one message's values under ordinary limits. A byte list at the default
/// `limits.arguments` (1 MiB) expands to 40 MiB of values.
const MEMORY_BYTES: usize = 64 << 20;
/// An allowance for field names and similar overhead. It matches what wasmtime is given for the
/// same values between two guests.
const MEMORY_BYTES_BASE: usize = 1 << 20;

/// The offset and reason of a decoding failure.
#[derive(Debug)]
pub(super) struct DecodeFailure {
    pub offset: usize,
    pub reason: Reason,
}

#[derive(Debug)]
pub(super) enum Reason {
    Malformed(String),
    TooLarge,
    TooMuchMemory,
}

/// A decoding failure and its location.
pub(super) type Fault<'plan> = LocatedError<'plan, DecodeFailure>;

pub(super) type DecodeResult<'plan, T> = Result<T, Box<Fault<'plan>>>;

/// The unread input and the remaining budgets.
pub(super) struct Input<'bytes> {
    bytes: &'bytes [u8],
    rest: &'bytes [u8],
    pub bytes_max: usize,
    /// The unused part of `bytes_max`.
    counted_left: usize,
    pub memory_bytes_max: usize,
    memory_left: usize,
}

impl<'bytes> Input<'bytes> {
    pub(super) fn new(bytes: &'bytes [u8], bytes_max: usize) -> Self {
        let of_engine = bytes_max
            .saturating_mul(size_of::<Val>())
            .saturating_add(MEMORY_BYTES_BASE);
        let memory_bytes_max = of_engine.max(MEMORY_BYTES);
        Self {
            bytes,
            rest: bytes,
            bytes_max,
            counted_left: bytes_max,
            memory_bytes_max,
            memory_left: memory_bytes_max,
        }
    }

    /// Returns the number of bytes read.
    pub(super) fn offset(&self) -> usize {
        self.bytes.len() - self.rest.len()
    }

    /// Returns the number of unread bytes.
    pub(super) fn left(&self) -> usize {
        self.rest.len()
    }

    /// Returns the bytes read since `start`.
    pub(super) fn since(&self, start: usize) -> &'bytes [u8] {
        &self.bytes[start..self.offset()]
    }

    /// Reads an element count, and checks that this many elements of size `least` can still follow.
    pub(super) fn count<'plan>(&mut self, least: MinSize) -> DecodeResult<'plan, usize> {
        let start = self.offset();
        let count = self.unsigned(32)? as usize;
        self.demand(count, least, start)?;
        Ok(count)
    }

    /// Checks that the input and the size limit have space for `count` times `least`.
    pub(super) fn demand<'plan>(
        &self,
        count: usize,
        least: MinSize,
        offset: usize,
    ) -> DecodeResult<'plan, ()> {
        let left = self.rest.len();
        if least.encoded.saturating_mul(count) > left {
            let what = format!("too few bytes left for {count} elements: {left}");
            return Err(malformed(offset, what));
        }
        if least.counted.saturating_mul(count) > self.counted_left {
            let reason = Reason::TooLarge;
            return Err(LocatedError::here(DecodeFailure { offset, reason }));
        }
        Ok(())
    }

    pub(super) fn unsigned<'plan>(&mut self, bits: u32) -> DecodeResult<'plan, u64> {
        if let [byte @ 0..0x80, rest @ ..] = self.rest {
            self.rest = rest;
            return Ok(u64::from(*byte));
        }
        let (value, length) =
            read_unsigned(self.rest, bits).map_err(|error| self.not_a_number(error, bits))?;
        self.rest = &self.rest[length..];
        Ok(value)
    }

    pub(super) fn signed<'plan>(&mut self, bits: u32) -> DecodeResult<'plan, i64> {
        let (value, length) =
            read_signed(self.rest, bits).map_err(|error| self.not_a_number(error, bits))?;
        self.rest = &self.rest[length..];
        Ok(value)
    }

    #[cold]
    fn not_a_number<'plan>(&self, error: IntegerError, bits: u32) -> Box<Fault<'plan>> {
        match error {
            IntegerError::Ended => self.ended(),
            IntegerError::TooLong => {
                let bytes = bits.div_ceil(7);
                malformed(
                    self.offset(),
                    format!("a {bits}-bit integer is longer than {bytes} bytes"),
                )
            }
            IntegerError::TooBig => malformed(
                self.offset(),
                format!("an integer does not fit in {bits} bits"),
            ),
        }
    }

    pub(super) fn byte<'plan>(&mut self) -> DecodeResult<'plan, u8> {
        let (byte, rest) = self.rest.split_first().ok_or_else(|| self.ended())?;
        self.rest = rest;
        Ok(*byte)
    }

    pub(super) fn array<'plan, const N: usize>(&mut self) -> DecodeResult<'plan, [u8; N]> {
        let (array, rest) = self.rest.split_first_chunk().ok_or_else(|| self.ended())?;
        self.rest = rest;
        Ok(*array)
    }

    pub(super) fn take<'plan>(&mut self, length: usize) -> DecodeResult<'plan, &'bytes [u8]> {
        let (taken, rest) = self
            .rest
            .split_at_checked(length)
            .ok_or_else(|| self.ended())?;
        self.rest = rest;
        Ok(taken)
    }

    /// Counts `bytes` against the limit, in the units of `payload::value_bytes`.
    pub(super) fn spend<'plan>(&mut self, bytes: usize) -> DecodeResult<'plan, ()> {
        let left = self.counted_left.checked_sub(bytes);
        self.counted_left = left.ok_or_else(|| self.stop(Reason::TooLarge))?;
        Ok(())
    }

    /// Charges an upcoming allocation to the memory budget.
    pub(super) fn allocate<'plan>(&mut self, bytes: usize) -> DecodeResult<'plan, ()> {
        let left = self.memory_left.checked_sub(allocation(bytes));
        self.memory_left = left.ok_or_else(|| self.stop(Reason::TooMuchMemory))?;
        Ok(())
    }

    #[cold]
    fn stop<'plan>(&self, reason: Reason) -> Box<Fault<'plan>> {
        let offset = self.offset();
        LocatedError::here(DecodeFailure { offset, reason })
    }

    #[cold]
    fn ended<'plan>(&self) -> Box<Fault<'plan>> {
        let what = "the message ends in the middle of a value".to_owned();
        malformed(self.bytes.len(), what)
    }
}

#[cold]
pub(super) fn malformed<'plan>(offset: usize, what: String) -> Box<Fault<'plan>> {
    let reason = Reason::Malformed(what);
    LocatedError::here(DecodeFailure { offset, reason })
}
