//! Binary encoding of WIT values, used between hosts and between a host and an external client.
//!
//! The format is the component model's value encoding: Binary.md in the component-model repository,
//! section [Value
//! Definitions](https://github.com/WebAssembly/component-model/blob/main/design/mvp/Binary.md#-value-definitions).
//! A message is the concatenation of `val(t)` for all parameters, or for all results, without
//! separators.
//!
//! | WIT | bytes |
//! |---|---|
//! | `bool` | `00` or `01` |
//! | `u8`, `s8` | the byte |
//! | `u16` to `u64`, `s16` to `s64` | LEB128, at most 3, 5 or 10 bytes |
//! | `f32`, `f64` | IEEE 754, little-endian; the only NaNs are `0000c07f` and `000000000000f87f` |
//! | `char` | UTF-8, 1 to 4 bytes |
//! | `string` | byte count as `u32`, then UTF-8 |
//! | `record`, `tuple` | the fields in order |
//! | `variant` | case index as `u32`, then the payload if the case has one |
//! | `list` | element count as `u32`, then the elements |
//! | `flags` of n names | ceil(n / 8) bytes; the first name is the lowest bit of the first byte |
//! | `enum` | index as `u32` |
//! | `option` | `00`, or `01` and the value |
//! | `result` | `00` for ok or `01` for error, then the payload if there is one |
//!
//! The specification has no rule yet for two kinds of types, so they are encoded as their
//! equivalents: `list<t, n>` as a tuple of n elements, and `map<k, v>` as `list<tuple<k, v>>`. It
//! also leaves the bits after the last flag unspecified; the decoder requires zeros. As in every
//! WebAssembly format, an integer may be padded up to its maximum length. The encoder never pads.
//!
//! # Bounds
//! Input is untrusted. The decoder checks three bounds before allocating:
//! - **input**: the minimum encoded size of `count` elements must fit in the remaining bytes.
//! - **limit**: values are counted like those of a local call, by
//!   [`payload::value_bytes`](crate::payload::value_bytes).
//! - **memory**: a [`Val`] takes tens of bytes, and a record's field names are copied into each
//!   value. Total allocations, each rounded up to 16 bytes, stay within 64 MiB for any input. If
//!   wasmtime would allow a local call more under a very high limit, that bound applies instead:
//!   `bytes_max * size_of::<Val>()` plus 1 MiB.
//!
//! Recursion depth equals the type's depth, which wasmtime bounds.

mod decode;
mod encode;
mod hash;
mod input;
mod location;
mod number;
mod plan;
mod shape;
mod text;

#[cfg(test)]
mod tests;

pub use decode::DecodeError;
pub use encode::EncodeError;
pub use hash::{InvalidTypeHash, TypeHash};
pub use shape::{NotAValue, Shape};

use decode::Decoder;
use encode::Encoder;
use plan::Plan;
use shape::Reader;
use wasmtime::component::Val;
use wasmtime::component::types::ComponentFunc;

/// The part name of a result. No parameter can have an empty name.
const RESULT: &str = "";

/// The type of a function's arguments or results, prepared for encoding and decoding.
#[derive(Debug, Clone)]
pub struct MessageType {
    parts: Vec<(String, Shape)>,
    plans: Vec<Plan>,
    hash: TypeHash,
}

impl MessageType {
    /// Returns the argument type of `function`, with one named part per parameter.
    ///
    /// # Errors
    /// A parameter is not a plain value; see [`NotAValue`].
    pub fn arguments(function: &ComponentFunc) -> Result<Self, NotAValue> {
        let mut reader = Reader::default();
        let part = |(name, ty): (&str, _)| {
            let shape = reader.read(&ty).map_err(|fault| fault.in_part(name))?;
            Ok((name.to_owned(), shape))
        };
        let parts = function.params().map(part).collect::<Result<_, _>>()?;
        Ok(Self::new(parts))
    }

    /// Returns the result type of `function`: at most one part, with an empty name.
    ///
    /// # Errors
    /// The result is not a plain value; see [`NotAValue`].
    pub fn results(function: &ComponentFunc) -> Result<Self, NotAValue> {
        let mut reader = Reader::default();
        let part = |ty| {
            let shape = reader.read(&ty).map_err(|fault| fault.in_part(RESULT))?;
            Ok((RESULT.to_owned(), shape))
        };
        let parts = function.results().map(part).collect::<Result<_, _>>()?;
        Ok(Self::new(parts))
    }

    /// Builds a message type from the received [`parts`](Self::parts) of another.
    #[must_use]
    pub fn new(parts: Vec<(String, Shape)>) -> Self {
        Self {
            plans: parts.iter().map(|(_, shape)| Plan::of(shape)).collect(),
            hash: TypeHash::of(&parts),
            parts,
        }
    }

    /// Returns a hash that is equal for two messages exactly if their parts have the same names,
    /// shapes and order.
    #[must_use]
    pub fn hash(&self) -> TypeHash {
        self.hash
    }

    /// Returns the name and shape of each value. A result's name is empty.
    #[must_use]
    pub fn parts(&self) -> &[(String, Shape)] {
        &self.parts
    }

    /// Encodes `values`, which must have the types of the [`parts`](Self::parts). NaNs are
    /// canonicalized.
    ///
    /// # Errors
    /// A value does not match its type, which is a bug in the code that built it.
    pub fn encode(&self, values: &[Val]) -> Result<Vec<u8>, EncodeError> {
        if values.len() != self.plans.len() {
            return Err(EncodeError::count(values.len(), self.plans.len()));
        }
        let mut encoder = Encoder::default();
        for ((plan, value), (name, _)) in self.plans.iter().zip(values).zip(&self.parts) {
            encoder
                .value(plan, value)
                .map_err(|misfit| EncodeError::new(*misfit, name))?;
        }
        Ok(encoder.bytes)
    }

    /// Decodes all of `bytes`. `bytes_max` limits the values' size as counted by
    /// [`payload::value_bytes`](crate::payload::value_bytes).
    ///
    /// # Errors
    /// See [`DecodeError`]. No input causes allocations beyond the bounds in the module
    /// documentation.
    pub fn decode(&self, bytes: &[u8], bytes_max: usize) -> Result<Vec<Val>, DecodeError> {
        let mut decoder = Decoder::new(bytes, bytes_max);
        let mut values = Vec::with_capacity(self.plans.len());
        for (plan, (name, _)) in self.plans.iter().zip(&self.parts) {
            let value = decoder.value(plan);
            values.push(value.map_err(|fault| decoder.error(*fault, name))?);
        }
        decoder.finish()?;
        Ok(values)
    }
}

/// A function's argument and result types.
#[derive(Debug, Clone)]
pub struct FunctionTypes {
    /// The argument types.
    pub arguments: MessageType,
    /// The result types.
    pub results: MessageType,
}

impl FunctionTypes {
    /// Returns the message types of `function`. They do not depend on whether it is `async`.
    ///
    /// # Errors
    /// A parameter or the result is not a plain value; see [`NotAValue`].
    pub fn of(function: &ComponentFunc) -> Result<Self, NotAValue> {
        Ok(Self {
            arguments: MessageType::arguments(function)?,
            results: MessageType::results(function)?,
        })
    }

    /// Returns whether both messages have the same names, shapes and order.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        self.hashes() == other.hashes()
    }

    /// Returns the hashes of the argument and result types.
    #[must_use]
    pub fn hashes(&self) -> (TypeHash, TypeHash) {
        (self.arguments.hash(), self.results.hash())
    }
}
