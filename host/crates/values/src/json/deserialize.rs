//! Recursively reads one value of a given shape from any `serde` JSON deserializer.

use super::JsonError;
use super::read::Path;
use super::wording::{BASE64, JsonInput, expectation, names};
use super::{EXACT_MAX, INFINITY, NEGATIVE_INFINITY, NOT_A_NUMBER};
use crate::codec::Shape;
use crate::payload::value_bytes;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use wasmtime::component::Val;

const ENTRY_FORM: &str = "[key, value]";

/// State shared across one parse: the total size and the first error.
pub(super) struct ParseState {
    bytes: Cell<usize>,
    bytes_max: usize,
    wrong: RefCell<Option<JsonError>>,
}

impl ParseState {
    /// Creates a parse that stores at most `bytes_max` bytes of values, as counted by
    /// [`value_bytes`].
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            bytes: Cell::new(0),
            bytes_max,
            wrong: RefCell::new(None),
        }
    }

    /// Returns the size of the values so far.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.get()
    }

    /// Returns whether the limit is exceeded. Further values are then only counted.
    pub(super) fn is_over(&self) -> bool {
        self.bytes() > self.bytes_max
    }

    /// Takes the first error. It is stored here because `serde` would lose its location.
    pub(super) fn wrong(&self) -> Option<JsonError> {
        self.wrong.borrow_mut().take()
    }

    fn count(&self, bytes: usize) {
        self.bytes.set(self.bytes().saturating_add(bytes));
    }
}

/// The expected shape and location of the next value.
#[derive(Clone, Copy)]
pub(super) struct ValueSeed<'a> {
    shape: &'a Shape,
    path: &'a Path<'a>,
    reading: &'a ParseState,
    /// Overrides the description of the expected form that the shape would give.
    form: Option<&'static str>,
}

impl<'a> ValueSeed<'a> {
    pub(super) fn new(shape: &'a Shape, path: &'a Path<'a>, reading: &'a ParseState) -> Self {
        Self {
            shape,
            path,
            reading,
            form: None,
        }
    }

    fn of<'b>(&self, shape: &'b Shape, path: &'b Path<'b>) -> ValueSeed<'b>
    where
        'a: 'b,
    {
        ValueSeed::new(shape, path, self.reading)
    }

    fn wrong<T, E: Error>(&self, message: String) -> Result<T, E> {
        let mut wrong = self.reading.wrong.borrow_mut();
        wrong.get_or_insert_with(|| JsonError {
            path: self.path.to_string(),
            message,
        });
        Err(E::custom("a value of the wrong type"))
    }

    fn expected<T, E: Error>(&self, found: &JsonInput<'_>) -> Result<T, E> {
        let form = self
            .form
            .map_or_else(|| expectation(self.shape), str::to_owned);
        self.wrong(format!("expected {form}, found {found}"))
    }

    /// Converts a JSON scalar.
    fn whole<E: Error>(&self, found: &JsonInput<'_>) -> Result<Val, E> {
        let value = match (self.shape, found) {
            (Shape::Bool, JsonInput::Bool(value)) => Some(Val::Bool(*value)),
            (Shape::S8, JsonInput::Number(number)) => whole(number).map(Val::S8),
            (Shape::U8, JsonInput::Number(number)) => whole(number).map(Val::U8),
            (Shape::S16, JsonInput::Number(number)) => whole(number).map(Val::S16),
            (Shape::U16, JsonInput::Number(number)) => whole(number).map(Val::U16),
            (Shape::S32, JsonInput::Number(number)) => whole(number).map(Val::S32),
            (Shape::U32, JsonInput::Number(number)) => whole(number).map(Val::U32),
            (Shape::S64, JsonInput::Number(number)) => whole(number).map(Val::S64),
            (Shape::U64, JsonInput::Number(number)) => whole(number).map(Val::U64),
            (Shape::S64, JsonInput::Text(text)) => digits(text).map(Val::S64),
            (Shape::U64, JsonInput::Text(text)) => digits(text).map(Val::U64),
            // Rounding to the nearest f32 is intended.
            (Shape::F32, found) => float(found).map(|value| Val::Float32(value as f32)),
            (Shape::F64, found) => float(found).map(Val::Float64),
            (Shape::Char, JsonInput::Text(text)) => one_character(text).map(Val::Char),
            (Shape::String, JsonInput::Text(text)) => Some(Val::String((*text).to_owned())),
            (Shape::List(item), JsonInput::Text(text)) if **item == Shape::U8 => {
                return Ok(self.bytes(text.as_bytes()));
            }
            (Shape::Enum(names), JsonInput::Text(text)) => {
                let name = names.iter().find(|name| name == text);
                name.cloned().map(Val::Enum)
            }
            (Shape::Variant(cases), JsonInput::Text(text)) => {
                return match cases.iter().find(|(name, _)| name == text) {
                    Some((name, None)) => {
                        self.reading.count(1);
                        Ok(Val::Variant(name.clone(), None))
                    }
                    Some((name, Some(shape))) => self
                        .of(shape, &Path::Name(self.path, name))
                        .wrong("this case has a payload; write {\"case\": payload}".into()),
                    None => self.expected(found),
                };
            }
            (Shape::Option(_), JsonInput::Null) => Some(Val::Option(None)),
            _ => None,
        };
        match value {
            Some(value) => {
                self.reading.count(value_bytes(&value));
                Ok(value)
            }
            None => self.expected(found),
        }
    }

    /// Builds a `list<u8>` value.
    fn bytes(&self, bytes: &[u8]) -> Val {
        self.reading.count(8 + bytes.len());
        let kept = if self.reading.is_over() { &[] } else { bytes };
        Val::List(kept.iter().copied().map(Val::U8).collect())
    }

    /// Reads up to `count_max` elements of one shape and only counts the rest. Returns the elements
    /// and the total count.
    fn items<'de, A: SeqAccess<'de>>(
        &self,
        shape: &Shape,
        count_max: usize,
        items: &mut A,
    ) -> Result<(Vec<Val>, usize), A::Error> {
        let (mut values, mut count) = (Vec::new(), 0);
        while count < count_max {
            let path = Path::Index(self.path, count);
            let Some(value) = items.next_element_seed(self.of(shape, &path))? else {
                return Ok((values, count));
            };
            if !self.reading.is_over() {
                values.push(value);
            }
            count += 1;
        }
        Ok((values, count + rest(items)?))
    }

    fn payload<'de, A: MapAccess<'de>>(
        &self,
        name: &str,
        shape: Option<&Shape>,
        members: &mut A,
    ) -> Result<Option<Box<Val>>, A::Error> {
        self.reading.count(1);
        let path = Path::Name(self.path, name);
        match shape {
            Some(shape) => {
                let value = members.next_value_seed(self.of(shape, &path))?;
                Ok(Some(Box::new(value)))
            }
            None if members.next_value::<Option<IgnoredAny>>()?.is_none() => Ok(None),
            None => self
                .of(self.shape, &path)
                .wrong("this case has no payload".into()),
        }
    }

    fn fields<'de, A: MapAccess<'de>>(
        &self,
        fields: &[(String, Shape)],
        members: &mut A,
    ) -> Result<Val, A::Error> {
        let mut values = vec![None; fields.len()];
        while let Some(found) = members.next_key_seed(Name(fields))? {
            match found {
                Ok(index) => {
                    let (name, shape) = &fields[index];
                    let path = Path::Name(self.path, name);
                    values[index] = Some(members.next_value_seed(self.of(shape, &path))?);
                }
                Err(unknown) => {
                    let path = Path::Name(self.path, &unknown);
                    let message = format!("unknown field; the fields are {}", names(fields));
                    return self.of(self.shape, &path).wrong(message);
                }
            }
        }
        let field = |((name, shape), value): (&(String, Shape), Option<Val>)| {
            let value = match (value, shape) {
                (Some(value), _) => value,
                (None, Shape::Option(_)) => {
                    self.reading.count(1);
                    Val::Option(None)
                }
                (None, _) => {
                    let path = Path::Name(self.path, name);
                    return self
                        .of(shape, &path)
                        .wrong("the field is missing".to_owned());
                }
            };
            Ok((name.clone(), value))
        };
        let record: Result<_, A::Error> = fields.iter().zip(values).map(field).collect();
        record.map(Val::Record)
    }
}

impl<'de> DeserializeSeed<'de> for ValueSeed<'_> {
    type Value = Val;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Val, D::Error> {
        match self.shape {
            Shape::Option(_) => json.deserialize_option(self),
            _ => json.deserialize_any(self),
        }
    }
}

impl<'de> Visitor<'de> for ValueSeed<'_> {
    type Value = Val;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&expectation(self.shape))
    }

    fn visit_none<E: Error>(self) -> Result<Val, E> {
        self.whole(&JsonInput::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, json: D) -> Result<Val, D::Error> {
        match self.shape {
            // The value is unwrapped, except in a nested option, where it could be mistaken for
            // `none`.
            Shape::Option(inner) if !matches!(**inner, Shape::Option(_)) => {
                self.reading.count(1);
                let value = self.of(inner, self.path).deserialize(json)?;
                Ok(Val::Option(Some(Box::new(value))))
            }
            _ => json.deserialize_any(self),
        }
    }

    fn visit_unit<E: Error>(self) -> Result<Val, E> {
        self.whole(&JsonInput::Null)
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Val, E> {
        self.whole(&JsonInput::Bool(value))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Val, E> {
        self.whole(&JsonInput::Number(value.into()))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Val, E> {
        self.whole(&JsonInput::Number(value.into()))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Val, E> {
        match Number::from_f64(value) {
            Some(number) => self.whole(&JsonInput::Number(number)),
            // JSON has no non-finite numbers.
            None => self.whole(&JsonInput::Null),
        }
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Val, E> {
        self.whole(&JsonInput::Text(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Val, A::Error> {
        match self.shape {
            Shape::List(item) => {
                self.reading.count(8);
                let (values, _) = self.items(item, usize::MAX, &mut items)?;
                Ok(Val::List(values))
            }
            Shape::FixedList(item, length) => {
                let length = *length as usize;
                let (values, count) = self.items(item, length, &mut items)?;
                if count == length {
                    Ok(Val::FixedLengthList(values))
                } else {
                    self.expected(&JsonInput::Array(count))
                }
            }
            Shape::Tuple(shapes) => {
                let mut values = Vec::with_capacity(shapes.len());
                for (index, shape) in shapes.iter().enumerate() {
                    let path = Path::Index(self.path, index);
                    match items.next_element_seed(self.of(shape, &path))? {
                        Some(value) => values.push(value),
                        None => return self.expected(&JsonInput::Array(index)),
                    }
                }
                match rest(&mut items)? {
                    0 => Ok(Val::Tuple(values)),
                    more => self.expected(&JsonInput::Array(shapes.len() + more)),
                }
            }
            Shape::Map(key, value) if **key != Shape::String => {
                self.reading.count(8);
                let pair = Shape::Tuple(vec![(**key).clone(), (**value).clone()]);
                let (mut entries, mut count) = (Vec::new(), 0);
                loop {
                    let path = Path::Index(self.path, count);
                    let entry = ValueSeed {
                        form: Some(ENTRY_FORM),
                        ..self.of(&pair, &path)
                    };
                    let Some(entry) = items.next_element_seed(entry)? else {
                        return Ok(Val::Map(entries));
                    };
                    if let Val::Tuple(mut pair) = entry
                        && let (Some(value), Some(key)) = (pair.pop(), pair.pop())
                        && !self.reading.is_over()
                    {
                        entries.push((key, value));
                    }
                    count += 1;
                }
            }
            Shape::Flags(known) => {
                let before = self.reading.bytes();
                let shape = Shape::Enum(known.clone());
                let (flags, _) = self.items(&shape, usize::MAX, &mut items)?;
                let flag = |value| match value {
                    Val::Enum(name) => Some(name),
                    _ => None,
                };
                let flags = Val::Flags(flags.into_iter().filter_map(flag).collect());
                // A flag set counts as less than its flags would as separate enum values.
                self.reading.bytes.set(before);
                self.reading.count(value_bytes(&flags));
                Ok(flags)
            }
            _ => self.expected(&JsonInput::Array(rest(&mut items)?)),
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Val, A::Error> {
        let value = match self.shape {
            Shape::Record(fields) => return self.fields(fields, &mut members),
            Shape::Map(key, value) if **key == Shape::String => {
                self.reading.count(8);
                // Sort by key. The last duplicate wins.
                let mut entries = BTreeMap::new();
                while let Some(name) = members.next_key::<String>()? {
                    self.reading.count(8 + name.len());
                    let path = Path::Name(self.path, &name);
                    let value = members.next_value_seed(self.of(value, &path))?;
                    if !self.reading.is_over() {
                        entries.insert(name, value);
                    }
                }
                let entry = |(name, value)| (Val::String(name), value);
                return Ok(Val::Map(entries.into_iter().map(entry).collect()));
            }
            Shape::Variant(cases) => match members.next_key_seed(Name(cases))? {
                Some(Ok(index)) => {
                    let (name, shape) = &cases[index];
                    let payload = self.payload(name, shape.as_ref(), &mut members)?;
                    Val::Variant(name.clone(), payload)
                }
                Some(Err(_)) | None => return self.expected(&JsonInput::Object),
            },
            Shape::Result(ok, error) => match members.next_key::<String>()?.as_deref() {
                Some("ok") => Val::Result(Ok(self.payload("ok", ok.as_deref(), &mut members)?)),
                Some("err") => {
                    Val::Result(Err(self.payload("err", error.as_deref(), &mut members)?))
                }
                Some(_) | None => return self.expected(&JsonInput::Object),
            },
            Shape::Option(inner) => match members.next_key::<String>()?.as_deref() {
                Some("some") => Val::Option(self.payload("some", Some(inner), &mut members)?),
                Some(_) | None => return self.expected(&JsonInput::Object),
            },
            Shape::List(item) if **item == Shape::U8 => {
                if members.next_key::<String>()?.as_deref() != Some(BASE64) {
                    return self.expected(&JsonInput::Object);
                }
                let text = members.next_value::<Value>()?;
                let bytes = text.as_str().map(str::as_bytes);
                let bytes = bytes.and_then(|text| data_encoding::BASE64.decode(text).ok());
                match bytes {
                    Some(bytes) => self.bytes(&bytes),
                    None => {
                        let path = Path::Name(self.path, BASE64);
                        let message = "expected a base64 string (RFC 4648, section 4), with padding and without line breaks";
                        return self.of(self.shape, &path).wrong(message.to_owned());
                    }
                }
            }
            _ => return self.expected(&JsonInput::Object),
        };
        // A single member selects the case. A second one would be ambiguous.
        match members.next_key::<IgnoredAny>()? {
            None => Ok(value),
            Some(_) => self.expected(&JsonInput::Object),
        }
    }
}

/// Looks up a field or case name. Yields its index, or the name itself if it is unknown.
pub(super) struct Name<'a, S>(pub &'a [(String, S)]);

impl<'de, S> DeserializeSeed<'de> for Name<'_, S> {
    type Value = Result<usize, String>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_str(self)
    }
}

impl<S> Visitor<'_> for Name<'_, S> {
    type Value = Result<usize, String>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a name")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        let place = self.0.iter().position(|(name, _)| name == text);
        Ok(place.ok_or_else(|| text.to_owned()))
    }
}

/// Skips and counts the remaining elements.
fn rest<'de, A: SeqAccess<'de>>(items: &mut A) -> Result<usize, A::Error> {
    let mut count = 0;
    while items.next_element::<IgnoredAny>()?.is_some() {
        count += 1;
    }
    Ok(count)
}

/// Converts an integer written in any form: `2`, `2.0` or `2e0`. Above 2^53, only the plain digit
/// form is exact.
fn whole<T: TryFrom<i128>>(number: &Number) -> Option<T> {
    let value = number.as_i128().or_else(|| {
        let value = number.as_f64()?;
        let is_whole = value.fract() == 0.0 && value.abs() <= EXACT_MAX as f64;
        is_whole.then_some(value as i128)
    });
    T::try_from(value?).ok()
}

/// Parses an integer from a string, for clients whose JSON numbers would lose digits.
fn digits<T: TryFrom<i128>>(text: &str) -> Option<T> {
    T::try_from(text.parse().ok()?).ok()
}

fn float(found: &JsonInput<'_>) -> Option<f64> {
    match found {
        JsonInput::Number(number) => number.as_f64(),
        JsonInput::Text(text) if *text == NOT_A_NUMBER => Some(f64::NAN),
        JsonInput::Text(text) if *text == INFINITY => Some(f64::INFINITY),
        JsonInput::Text(text) if *text == NEGATIVE_INFINITY => Some(f64::NEG_INFINITY),
        _ => None,
    }
}

fn one_character(text: &str) -> Option<char> {
    let mut characters = text.chars();
    characters.next().filter(|_| characters.next().is_none())
}
