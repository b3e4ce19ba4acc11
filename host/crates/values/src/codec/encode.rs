//! Encodes values as bytes.

use super::location::{LocatedError, Step};
use super::number::{NAN_32, NAN_64, write_signed, write_unsigned};
use super::plan::Plan;
use wasmtime::component::Val;

/// A value does not match its type. This is a bug in the code that built it, and nothing was sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {what}")]
pub struct EncodeError {
    /// The location in the message, for example `argument order, field items, element 3`.
    pub place: String,
    /// The expected and actual types.
    pub what: String,
}

impl EncodeError {
    pub(super) fn new(misfit: TypeMismatch<'_>, part: &str) -> Self {
        Self {
            place: misfit.place(part),
            what: misfit.what,
        }
    }

    pub(super) fn count(values: usize, parts: usize) -> Self {
        Self {
            place: "the message".to_owned(),
            what: format!("found {values} values, expected {parts}"),
        }
    }
}

/// A type mismatch and its location.
pub(super) type TypeMismatch<'plan> = LocatedError<'plan, String>;

type EncodeResult<'plan> = Result<(), Box<TypeMismatch<'plan>>>;

/// The initial buffer size, enough for most calls: a bookshop order takes 450 bytes. The buffer
/// doubles as needed.
const CAPACITY: usize = 1024;

/// Encodes values in sequence.
pub(super) struct Encoder {
    pub bytes: Vec<u8>,
}

impl Default for Encoder {
    fn default() -> Self {
        let bytes = Vec::with_capacity(CAPACITY);
        Self { bytes }
    }
}

impl Encoder {
    /// Appends `value`, which must have the type of `plan`.
    pub(super) fn value<'plan>(&mut self, plan: &'plan Plan, value: &Val) -> EncodeResult<'plan> {
        match (plan, value) {
            (Plan::Bool, Val::Bool(value)) => self.bytes.push(u8::from(*value)),
            (Plan::U8, Val::U8(value)) => self.bytes.push(*value),
            (Plan::S8, Val::S8(value)) => self.bytes.push(value.cast_unsigned()),
            (Plan::U16, Val::U16(value)) => write_unsigned(&mut self.bytes, u64::from(*value)),
            (Plan::U32, Val::U32(value)) => write_unsigned(&mut self.bytes, u64::from(*value)),
            (Plan::U64, Val::U64(value)) => write_unsigned(&mut self.bytes, *value),
            (Plan::S16, Val::S16(value)) => write_signed(&mut self.bytes, i64::from(*value)),
            (Plan::S32, Val::S32(value)) => write_signed(&mut self.bytes, i64::from(*value)),
            (Plan::S64, Val::S64(value)) => write_signed(&mut self.bytes, *value),
            (Plan::F32, Val::Float32(value)) => {
                let bits = if value.is_nan() {
                    NAN_32
                } else {
                    value.to_bits()
                };
                self.bytes.extend_from_slice(&bits.to_le_bytes());
            }
            (Plan::F64, Val::Float64(value)) => {
                let bits = if value.is_nan() {
                    NAN_64
                } else {
                    value.to_bits()
                };
                self.bytes.extend_from_slice(&bits.to_le_bytes());
            }
            (Plan::Char, Val::Char(value)) => {
                let mut utf8 = [0; 4];
                let utf8 = value.encode_utf8(&mut utf8);
                self.bytes.extend_from_slice(utf8.as_bytes());
            }
            (Plan::String, Val::String(text)) => {
                self.count(text.len())?;
                self.bytes.extend_from_slice(text.as_bytes());
            }
            (Plan::Bytes, Val::List(items)) => return self.byte_list(items),
            (Plan::List(element), Val::List(items)) => {
                self.count(items.len())?;
                return self.elements(&element.plan, items);
            }
            (Plan::FixedList(element, count), Val::FixedLengthList(items)) => {
                if items.len() != *count as usize {
                    return Err(misfit(format!(
                        "found {} elements, expected {count}",
                        items.len()
                    )));
                }
                return self.elements(&element.plan, items);
            }
            (Plan::Map(entry), Val::Map(items)) => {
                self.count(items.len())?;
                for (index, (key, value)) in items.iter().enumerate() {
                    self.value(&entry.key, key)
                        .map_err(|misfit| misfit.within(Step::Key(index)))?;
                    self.value(&entry.value, value)
                        .map_err(|misfit| misfit.within(Step::Value(index)))?;
                }
            }
            (Plan::Record(record), Val::Record(values)) => {
                return self.fields(&record.fields, values);
            }
            (Plan::Tuple(plans), Val::Tuple(values)) => {
                if plans.len() != values.len() {
                    return Err(misfit(format!(
                        "found {} elements, expected {}",
                        values.len(),
                        plans.len()
                    )));
                }
                for (index, (plan, value)) in plans.iter().zip(values).enumerate() {
                    self.value(plan, value)
                        .map_err(|misfit| misfit.within(Step::Element(index)))?;
                }
            }
            (Plan::Variant(cases), Val::Variant(name, payload)) => {
                let Some(index) = cases.iter().position(|(case, _)| case == name) else {
                    return Err(misfit(format!("the type has no case {name}")));
                };
                write_unsigned(&mut self.bytes, index as u64);
                let (case, plan) = &cases[index];
                return self.payload(plan.as_ref(), payload.as_deref(), Step::Case(case));
            }
            (Plan::Enum(names), Val::Enum(name)) => {
                let Some(index) = names.iter().position(|known| known == name) else {
                    return Err(misfit(format!("the type has no case {name}")));
                };
                write_unsigned(&mut self.bytes, index as u64);
            }
            (Plan::Option(_), Val::Option(None)) => self.bytes.push(0),
            (Plan::Option(some), Val::Option(Some(value))) => {
                self.bytes.push(1);
                return self
                    .value(some, value)
                    .map_err(|misfit| misfit.within(Step::Some));
            }
            (Plan::Result(ok, _), Val::Result(Ok(payload))) => {
                self.bytes.push(0);
                return self.payload(ok.as_deref(), payload.as_deref(), Step::Ok);
            }
            (Plan::Result(_, error), Val::Result(Err(payload))) => {
                self.bytes.push(1);
                return self.payload(error.as_deref(), payload.as_deref(), Step::Error);
            }
            (Plan::Flags(names), Val::Flags(set)) => return self.flags(names, set),
            (plan, value) => {
                let (found, expected) = (kind(value), plan.kind());
                return Err(misfit(format!("found {found}, expected {expected}")));
            }
        }
        Ok(())
    }

    /// Encodes the length of a list or string.
    fn count<'plan>(&mut self, count: usize) -> EncodeResult<'plan> {
        let count = u32::try_from(count)
            .map_err(|_| misfit(format!("{count} elements; a list has at most {}", u32::MAX)))?;
        write_unsigned(&mut self.bytes, u64::from(count));
        Ok(())
    }

    fn byte_list<'plan>(&mut self, items: &[Val]) -> EncodeResult<'plan> {
        self.count(items.len())?;
        self.bytes.reserve(items.len());
        for (index, item) in items.iter().enumerate() {
            match item {
                Val::U8(byte) => self.bytes.push(*byte),
                other => {
                    let what = format!("found {}, expected u8", kind(other));
                    return Err(misfit(what).within(Step::Element(index)));
                }
            }
        }
        Ok(())
    }

    fn elements<'plan>(&mut self, plan: &'plan Plan, items: &[Val]) -> EncodeResult<'plan> {
        for (index, item) in items.iter().enumerate() {
            self.value(plan, item)
                .map_err(|misfit| misfit.within(Step::Element(index)))?;
        }
        Ok(())
    }

    fn fields<'plan>(
        &mut self,
        fields: &'plan [(String, Plan)],
        values: &[(String, Val)],
    ) -> EncodeResult<'plan> {
        if fields.len() != values.len() {
            return Err(misfit(format!(
                "found {} fields, expected {}",
                values.len(),
                fields.len()
            )));
        }
        for ((name, plan), (found, value)) in fields.iter().zip(values) {
            if name != found {
                return Err(misfit(format!("found field {found}, expected {name}")));
            }
            self.value(plan, value)
                .map_err(|misfit| misfit.within(Step::Field(name)))?;
        }
        Ok(())
    }

    fn payload<'plan>(
        &mut self,
        plan: Option<&'plan Plan>,
        value: Option<&Val>,
        step: Step<'plan>,
    ) -> EncodeResult<'plan> {
        let written = match (plan, value) {
            (None, None) => return Ok(()),
            (Some(plan), Some(value)) => self.value(plan, value),
            (Some(plan), None) => Err(misfit(format!(
                "found no payload, expected {}",
                plan.kind()
            ))),
            (None, Some(value)) => Err(misfit(format!(
                "found a payload ({}), expected none",
                kind(value)
            ))),
        };
        written.map_err(|misfit| misfit.within(step))
    }

    fn flags<'plan>(&mut self, names: &'plan [String], set: &[String]) -> EncodeResult<'plan> {
        let start = self.bytes.len();
        self.bytes.resize(start + names.len().div_ceil(8), 0);
        for name in set {
            let Some(index) = names.iter().position(|known| known == name) else {
                return Err(misfit(format!("the type has no flag {name}")));
            };
            self.bytes[start + index / 8] |= 1 << (index % 8);
        }
        Ok(())
    }
}

#[cold]
fn misfit<'plan>(what: String) -> Box<TypeMismatch<'plan>> {
    LocatedError::here(what)
}

/// Returns the WIT name of a value's kind.
fn kind(value: &Val) -> &'static str {
    match value {
        Val::Bool(_) => "bool",
        Val::S8(_) => "s8",
        Val::U8(_) => "u8",
        Val::S16(_) => "s16",
        Val::U16(_) => "u16",
        Val::S32(_) => "s32",
        Val::U32(_) => "u32",
        Val::S64(_) => "s64",
        Val::U64(_) => "u64",
        Val::Float32(_) => "f32",
        Val::Float64(_) => "f64",
        Val::Char(_) => "char",
        Val::String(_) => "string",
        Val::List(_) => "list",
        Val::FixedLengthList(_) => "list of fixed length",
        Val::Map(_) => "map",
        Val::Record(_) => "record",
        Val::Tuple(_) => "tuple",
        Val::Variant(..) => "variant",
        Val::Enum(_) => "enum",
        Val::Option(_) => "option",
        Val::Result(_) => "result",
        Val::Flags(_) => "flags",
        Val::Resource(_) => "resource",
        Val::Future(_) => "future",
        Val::Stream(_) => "stream",
        Val::ErrorContext(_) => "error-context",
    }
}
