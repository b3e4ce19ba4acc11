//! Converts rows to Rust values with serde.

use super::{Column, Outcome, Value};
use crate::{ErrorKind, Result};
use serde::de::value::{Error, MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;

impl Outcome {
    /// Converts each row to a struct or a map by the names of the columns, to a tuple by position,
    /// or to a plain value if there is one column.
    ///
    /// An integer also converts to `bool`, text to an enum without fields, and `NULL` to `None`.
    #[track_caller]
    pub fn decode<T: DeserializeOwned>(self) -> Result<Vec<T>> {
        let decode = |values: Vec<Value>| {
            let cells = self.columns.iter().zip(values);
            T::deserialize(Row(cells.map(|(column, it)| Cell(column, it)).collect()))
        };
        let rows: Result<_, Error> = self.rows.into_iter().map(decode).collect();
        Ok(rows.map_err(|error| ErrorKind::Row(error.to_string()))?)
    }
}

struct Row<'a>(Vec<Cell<'a>>);

impl<'a> Row<'a> {
    fn only(self) -> Result<Cell<'a>, Error> {
        let [cell] = self.0.try_into().map_err(|cells: Vec<_>| {
            let count = cells.len();
            Error::custom(format!(
                "the row has {count} columns; read it into a struct or a tuple"
            ))
        })?;
        Ok(cell)
    }
}

macro_rules! forward_to_only_cell {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.only()?.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Row<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let fields = self.0.into_iter().map(|it| (it.0.name.as_str(), it));
        MapDeserializer::new(fields).deserialize_any(visitor)
    }

    /// A single blob is the sequence itself, so that `Vec<u8>` works.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0[..] {
            [Cell(_, Value::Blob(_))] => self.only()?.deserialize_any(visitor),
            _ => self.deserialize_tuple(0, visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        SeqDeserializer::new(self.0.into_iter()).deserialize_any(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        count: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(count, visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        cases: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.only()?.deserialize_enum(name, cases, visitor)
    }

    forward_to_only_cell! {
        deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_i128 deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_u128 deserialize_f32 deserialize_f64 deserialize_char deserialize_str
        deserialize_string deserialize_bytes deserialize_byte_buf deserialize_option
    }

    forward_to_deserialize_any! { unit unit_struct map struct identifier ignored_any }
}

struct Cell<'a>(&'a Column, Value);

fn in_column(column: &Column) -> impl Fn(Error) -> Error {
    move |error| Error::custom(format!("column {}: {error}", column.name))
}

impl<'de> Deserializer<'de> for Cell<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = match self.1 {
            Value::Null => (visitor.visit_unit())
                .map_err(|_: Error| Error::custom("the value is NULL; read it into an Option")),
            Value::Integer(value) => visitor.visit_i64(value),
            Value::Real(value) => visitor.visit_f64(value),
            Value::Text(value) => visitor.visit_string(value),
            Value::Blob(value) => value.into_deserializer().deserialize_any(visitor),
        };
        value.map_err(in_column(self.0))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.1 {
            Value::Integer(value) => visitor.visit_bool(value != 0),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.1 {
            Value::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.1 {
            Value::Text(case) => visitor
                .visit_enum(case.into_deserializer())
                .map_err(in_column(self.0)),
            _ => self.deserialize_any(visitor),
        }
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

impl IntoDeserializer<'_> for Cell<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
