//! Converts Rust values to the parameters of a statement.

use super::{Statement, Value};

/// A value for a placeholder. Pass other types, such as dates, as text.
pub trait Parameter {
    /// Returns the value to send.
    fn to_value(&self) -> Value;
}

macro_rules! convert {
    ($case:ident from $($type:ty),*) => {$(
        impl Parameter for $type {
            fn to_value(&self) -> Value {
                Value::$case(self.to_owned().into())
            }
        }
    )*};
}

convert!(Integer from bool, i8, i16, i32, i64, u8, u16, u32);
convert!(Real from f32, f64);
convert!(Text from str, String);
convert!(Blob from [u8], Vec<u8>);

impl<const N: usize> Parameter for [u8; N] {
    fn to_value(&self) -> Value {
        Value::Blob(self.to_vec())
    }
}

impl Parameter for Value {
    fn to_value(&self) -> Value {
        self.clone()
    }
}

impl<T: Parameter> Parameter for Option<T> {
    fn to_value(&self) -> Value {
        self.iter().map(T::to_value).next().unwrap_or(Value::Null)
    }
}

impl<T: Parameter + ?Sized> Parameter for &T {
    fn to_value(&self) -> Value {
        (**self).to_value()
    }
}

/// The values of all placeholders: `()`, a tuple such as `(7,)` or `(7, "Emma")`, a slice, or [`Named`].
pub trait Parameters {
    /// Adds the values to a statement.
    fn bind(self, statement: &mut Statement);
}

/// Values for placeholders such as `:id`: `Named(&[("id", &7), ("title", &"Emma")])`.
pub struct Named<'a>(pub &'a [(&'a str, &'a dyn Parameter)]);

impl Parameters for Named<'_> {
    fn bind(self, statement: &mut Statement) {
        for (name, value) in self.0 {
            statement.names.push((*name).to_owned());
            statement.parameters.push(value.to_value());
        }
    }
}

impl<T: Parameter> Parameters for &[T] {
    fn bind(self, statement: &mut Statement) {
        statement.parameters.extend(self.iter().map(T::to_value));
    }
}

impl Parameters for () {
    fn bind(self, _statement: &mut Statement) {}
}

macro_rules! tuples {
    () => {};
    ($($value:ident $type:ident)+) => {
        impl<$($type: Parameter),+> Parameters for ($($type,)+) {
            fn bind(self, statement: &mut Statement) {
                let ($($value,)+) = self;
                statement.parameters.extend([$($value.to_value()),+]);
            }
        }
        tuples!(@shorter $($value $type)+);
    };
    (@shorter $value:ident $type:ident $($rest:ident)*) => { tuples!($($rest)*); };
}

tuples!(a A b B c C d D e E f F g G h H i I j J k K l L m M n N o O p P);

impl Statement {
    /// Creates a statement for [`Connection::batch`](super::Connection::batch).
    pub fn new(text: &str, parameters: impl Parameters) -> Self {
        let mut statement = Self {
            text: text.to_owned(),
            parameters: Vec::new(),
            names: Vec::new(),
        };
        parameters.bind(&mut statement);
        statement
    }
}
