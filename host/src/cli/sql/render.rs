//! Prints the results of statements.

use super::dump::literal;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::databases::json::{JsonValue, StatementResult};
use bookshop_sql::Value;
use rusqlite::types::ValueRef;

/// Maximum characters of a value in any column but the last. Every row is padded to that width.
const CELL_CHARACTERS_MAX: usize = 200;

/// Formats a result as a table, or as the number of changed rows.
pub(super) fn text(result: &StatementResult, style: Style) -> String {
    if result.columns.is_empty() {
        return match usize::try_from(result.affected).unwrap_or(usize::MAX) {
            0 => "ok".to_owned(),
            rows => format!("{} changed", output::count(rows, "row")),
        };
    }
    let is_numeric = |column: usize| {
        let mut values = result.rows.iter().filter_map(|row| row.get(column));
        values.all(|value| !matches!(value.0, Value::Text(_) | Value::Blob(_)))
    };
    let headings = result.columns.iter().enumerate();
    let mut table =
        Table::with_columns(headings.map(|(column, name)| (name.as_str(), is_numeric(column))));
    for row in &result.rows {
        let values = row.iter().enumerate();
        table.row(values.map(|(column, value)| cell(value, column + 1 == row.len())));
    }
    table.lines(style).join("\n")
}

fn cell(JsonValue(value): &JsonValue, is_last: bool) -> Cell {
    let mut text = match value {
        Value::Null => return Cell::new(TextStyle::Dim, "NULL"),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => literal(ValueRef::Real(*number)),
        Value::Text(text) => text.clone(),
        Value::Blob(bytes) => literal(ValueRef::Blob(bytes)),
    };
    if let Some((end, _)) = text
        .char_indices()
        .nth(CELL_CHARACTERS_MAX)
        .filter(|_| !is_last)
    {
        text.replace_range(end.., "…");
    }
    text.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;
    use serde_json::json;

    fn shown(columns: &[&str], rows: serde_json::Value) -> String {
        let result =
            json!({ "columns": columns, "rows": rows, "affected": 2, "last_insert_id": 0 });
        text(&serde_json::from_value(result).unwrap(), Style::PLAIN)
    }

    #[test]
    fn values_are_aligned_and_cannot_control_the_terminal() {
        let rows = json!([[1.0, "a\n\u{1b}[2J", null], [-200, { "base64": "AP8=" }, 7]]);
        expect![[r#"
               n  >\u{7}        last
             1.0  a\n\u{1b}[2J  NULL
            -200  X'00ff'          7"#]]
        .assert_eq(&shown(&["n", ">\u{7}", "last"], rows));
        assert_eq!(shown(&[], json!([])), "2 rows changed");
    }

    #[test]
    fn only_the_last_column_has_no_width_limit() {
        let long = "é".repeat(CELL_CHARACTERS_MAX + 1);
        let expected = format!("\n{}…  {long}", "é".repeat(CELL_CHARACTERS_MAX));
        assert!(shown(&["a", "b"], json!([[long, long]])).ends_with(&expected));
    }
}
