//! The JSON forms of SQL values, statements and results.

use bookshop_sql::{Outcome, Value};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

/// JavaScript cannot tell a larger integer from its neighbours.
const SAFE_INTEGER_MAX: u64 = (1 << 53) - 1;
const FORMS: &str = r#"expected null, a number, a string, {"base64": "AP8="}, {"integer": "9007199254740993"} or {"real": "Infinity"}"#;

/// An SQL value. It is a plain JSON value if that loses nothing, and otherwise a tagged string.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(into = "Json", try_from = "Json")]
pub struct JsonValue(pub Value);

impl From<JsonValue> for Json {
    fn from(JsonValue(value): JsonValue) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Integer(number) if number.unsigned_abs() <= SAFE_INTEGER_MAX => json!(number),
            Value::Integer(number) => json!({ "integer": number.to_string() }),
            Value::Real(f64::INFINITY) => json!({ "real": "Infinity" }),
            Value::Real(f64::NEG_INFINITY) => json!({ "real": "-Infinity" }),
            Value::Real(number) => json!(number),
            Value::Text(text) => Self::String(text),
            Value::Blob(bytes) => json!({ "base64": BASE64.encode(&bytes) }),
        }
    }
}

impl TryFrom<Json> for JsonValue {
    type Error = String;

    fn try_from(json: Json) -> Result<Self, String> {
        let value = match json {
            Json::Null => Some(Value::Null),
            Json::Number(number) if number.is_f64() => number.as_f64().map(Value::Real),
            Json::Number(number) => number.as_i64().map(Value::Integer),
            Json::String(text) => Some(Value::Text(text)),
            Json::Object(fields) if fields.len() == 1 => fields
                .iter()
                .find_map(|(tag, text)| tagged(tag, text.as_str()?)),
            Json::Bool(_) | Json::Array(_) | Json::Object(_) => None,
        };
        // The message omits the value, because it is logged.
        value
            .map(Self)
            .ok_or_else(|| format!("invalid SQL value: {FORMS}"))
    }
}

fn tagged(tag: &str, text: &str) -> Option<Value> {
    match tag {
        "base64" => BASE64.decode(text.as_bytes()).ok().map(Value::Blob),
        "integer" => text.parse().ok().map(Value::Integer),
        "real" => text.parse().ok().map(Value::Real),
        _ => None,
    }
}

/// One statement of a batch.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatementRequest {
    /// The SQL.
    pub sql: String,
    /// The values of its placeholders, by position.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "parameters"
    )]
    pub parameters: Vec<JsonValue>,
}

/// Parses a list of parameters. The default error for anything else would quote it in the log.
fn parameters<'de, D: serde::Deserializer<'de>>(input: D) -> Result<Vec<JsonValue>, D::Error> {
    let values = match Json::deserialize(input)? {
        Json::Array(values) => values.into_iter().map(JsonValue::try_from).collect(),
        _ => Err("parameters must be an array".to_owned()),
    };
    values.map_err(serde::de::Error::custom)
}

/// Body of `POST /v1/databases/NAME/query` and `/execute`. It has exactly one of the fields.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SqlRequest {
    /// Statements that run in one transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub statements: Option<Vec<StatementRequest>>,
    /// Statements that are separated by semicolons. They have one result, without rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
}

/// Response of `POST /v1/databases/NAME/query` and `/execute`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SqlResponse {
    /// One result per statement.
    pub results: Vec<StatementResult>,
}

/// The result of a statement.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StatementResult {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows, each with a value for each column.
    pub rows: Vec<Vec<JsonValue>>,
    /// The number of inserted, updated or deleted rows.
    pub affected: u64,
    /// The rowid of the transaction's last insert, or 0.
    pub last_insert_id: JsonValue,
}

impl From<Outcome> for StatementResult {
    fn from(outcome: Outcome) -> Self {
        let row = |row: Vec<Value>| row.into_iter().map(JsonValue).collect();
        Self {
            columns: outcome.columns.into_iter().map(|it| it.name).collect(),
            rows: outcome.rows.into_iter().map(row).collect(),
            affected: outcome.affected,
            last_insert_id: JsonValue(Value::Integer(outcome.last_insert_id)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(value: Value, text: &str) {
        let value = JsonValue(value);
        assert_eq!(serde_json::to_string(&value).unwrap(), text);
        assert_eq!(serde_json::from_str::<JsonValue>(text).unwrap(), value);
    }

    #[test]
    fn every_value_keeps_its_type_and_digits() {
        check(Value::Null, "null");
        check(Value::Integer((1 << 53) - 1), "9007199254740991");
        check(Value::Integer(1 << 53), r#"{"integer":"9007199254740992"}"#);
        check(
            Value::Integer(i64::MIN),
            r#"{"integer":"-9223372036854775808"}"#,
        );
        check(Value::Real(1.0), "1.0");
        check(Value::Real(f64::NEG_INFINITY), r#"{"real":"-Infinity"}"#);
        check(Value::Text("1".into()), r#""1""#);
        check(Value::Blob(vec![0, 255]), r#"{"base64":"AP8="}"#);
    }

    #[test]
    fn an_invalid_parameter_is_refused_without_being_quoted() {
        for list in [
            r#""secret""#,
            r#"[["secret"]]"#,
            r#"[{"integer":"secret"}]"#,
            "[9223372036854775808]",
        ] {
            let text = format!(r#"{{"sql": "", "parameters": {list}}}"#);
            let error = serde_json::from_str::<StatementRequest>(&text).unwrap_err();
            assert!(!error.to_string().contains("secret"), "{error}");
        }
    }
}
