//! SQL on the databases under `postgres` in the service's section of the cluster file.

use crate::{Result, platform};
use serde::de::DeserializeOwned;

pub use crate::bindings::bookshop::platform::postgres::{Error, Outage, Outcome, Refusal, Value};

/// A database. The host holds the connections, so this value costs nothing to create.
#[derive(Debug, Clone)]
pub struct Database(String);

impl Database {
    /// Refers to a database by its name under `postgres`, usually `"default"`.
    pub fn new(name: &str) -> Self {
        Self(name.to_owned())
    }

    /// Runs one statement atomically. `parameters` are the values of `$1`, `$2` and so on.
    #[track_caller]
    pub fn query(&self, statement: &str, parameters: &[&dyn Parameter]) -> Result<Outcome> {
        Ok(platform::postgres::query(
            &self.0,
            statement,
            &values(parameters),
        )?)
    }

    /// Begins a transaction.
    #[track_caller]
    pub fn begin(&self) -> Result<Transaction> {
        Ok(Transaction(platform::postgres::Transaction::begin(
            &self.0,
        )?))
    }
}

/// Statements that take effect together. Dropping it before `commit` rolls them back.
#[derive(Debug)]
pub struct Transaction(platform::postgres::Transaction);

impl Transaction {
    /// Runs a statement in the transaction.
    #[track_caller]
    pub fn query(&self, statement: &str, parameters: &[&dyn Parameter]) -> Result<Outcome> {
        Ok(self.0.query(statement, &values(parameters))?)
    }

    /// Commits the transaction.
    #[track_caller]
    pub fn commit(self) -> Result<()> {
        Ok(self.0.commit()?)
    }

    /// Rolls the transaction back.
    #[track_caller]
    pub fn rollback(self) -> Result<()> {
        Ok(self.0.rollback()?)
    }
}

impl Outcome {
    /// Converts each row to a struct whose fields have the names of the columns.
    ///
    /// A float that is not finite counts as `NULL`; read it from `rows` instead.
    #[track_caller]
    pub fn decode<T: DeserializeOwned>(self) -> Result<Vec<T>> {
        let decode = |row: Vec<Value>| {
            let fields = self.columns.iter().cloned().zip(row.into_iter().map(json));
            serde_json::from_value(fields.collect())
        };
        Ok(self
            .rows
            .into_iter()
            .map(decode)
            .collect::<Result<_, _>>()?)
    }
}

fn json(value: Value) -> serde_json::Value {
    match value {
        Value::Null => serde_json::Value::Null,
        Value::Boolean(value) => value.into(),
        Value::Integer(value) => value.into(),
        Value::Float(value) => value.into(),
        Value::Text(value) => value.into(),
        Value::Bytes(value) => value.into(),
    }
}

/// A value for a placeholder. Pass other types, such as dates, as text.
pub trait Parameter {
    /// Returns the value to send.
    fn to_value(&self) -> Value;
}

macro_rules! parameters {
    ($($case:ident: $($type:ty),*;)*) => {$($(
        impl Parameter for $type {
            fn to_value(&self) -> Value {
                Value::$case(self.to_owned().into())
            }
        }
    )*)*};
}

parameters! {
    Boolean: bool;
    Integer: i16, i32, i64, u16, u32;
    Float: f32, f64;
    Text: str, String;
    Bytes: [u8], Vec<u8>;
}

impl<T: Parameter + ?Sized> Parameter for &T {
    fn to_value(&self) -> Value {
        T::to_value(self)
    }
}

impl<T: Parameter> Parameter for Option<T> {
    fn to_value(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::to_value)
    }
}

fn values(parameters: &[&dyn Parameter]) -> Vec<Value> {
    parameters.iter().map(|it| it.to_value()).collect()
}
