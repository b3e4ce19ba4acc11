//! Aligned text tables.

use crate::cli::output::{Style, TextStyle};
use bookshop_os::console;

/// One cell of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Cell {
    text: String,
    paint: TextStyle,
}

impl Cell {
    /// Creates a styled cell.
    pub(super) fn new(paint: TextStyle, text: impl Into<String>) -> Self {
        Self {
            // Escape control characters so that a cell stays on one line and its width is known.
            text: console::visible(&text.into(), &[]).into_owned(),
            paint,
        }
    }
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::new(TextStyle::Plain, text)
    }
}

/// A column's alignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ColumnAlignment {
    Left,
    Right,
}

/// Rows under a line of headings. Columns are as wide as their widest cell and two spaces apart.
#[derive(Debug)]
pub(super) struct Table {
    headings: Vec<(String, ColumnAlignment)>,
    rows: Vec<Vec<Cell>>,
}

impl Table {
    /// Creates an empty table. A heading that starts with `>` marks a right-aligned numeric column.
    pub(super) fn new(headings: &[&'static str]) -> Self {
        let column = |&heading: &&'static str| match heading.strip_prefix('>') {
            Some(heading) => (heading, true),
            None => (heading, false),
        };
        Self::with_columns(headings.iter().map(column))
    }

    /// Creates an empty table from any headings, each with whether its column is numeric.
    pub(super) fn with_columns<'a>(columns: impl Iterator<Item = (&'a str, bool)>) -> Self {
        let column = |(heading, is_numeric): (&str, bool)| match is_numeric {
            true => (heading.to_owned(), ColumnAlignment::Right),
            false => (heading.to_owned(), ColumnAlignment::Left),
        };
        Self {
            headings: columns.map(column).collect(),
            rows: Vec::new(),
        }
    }

    /// Adds a row with one cell per heading.
    pub(super) fn row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        let row: Vec<Cell> = cells.into_iter().collect();
        assert_eq!(
            row.len(),
            self.headings.len(),
            "a row must have one cell per heading"
        );
        self.rows.push(row);
    }

    /// Renders the lines, headings first, without trailing spaces.
    pub(super) fn lines(&self, style: Style) -> Vec<String> {
        let headings: Vec<Cell> = self
            .headings
            .iter()
            .map(|(text, _)| Cell::new(TextStyle::Dim, text))
            .collect();
        let rows = || std::iter::once(&headings).chain(&self.rows);
        let width = |column: usize| {
            rows()
                .filter_map(|row| row.get(column))
                .map(|cell| cell.text.chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..self.headings.len()).map(width).collect();
        rows().map(|row| self.line(row, &widths, style)).collect()
    }

    fn line(&self, row: &[Cell], widths: &[usize], style: Style) -> String {
        let mut line = String::new();
        for ((cell, width), (_, side)) in row.iter().zip(widths).zip(&self.headings) {
            let padding = " ".repeat(width - cell.text.chars().count());
            let text = style.paint(cell.paint, &cell.text);
            match side {
                ColumnAlignment::Left => line.extend([text, padding]),
                ColumnAlignment::Right => line.extend([padding, text]),
            }
            line.push_str("  ");
        }
        line.trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn columns_are_aligned_and_numbers_stand_on_the_right() {
        let mut table = Table::new(&["SERVICE", ">CALLS", "STATE"]);
        table.row([
            "suggestions".into(),
            "7".into(),
            Cell::new(TextStyle::Good, "running"),
        ]);
        table.row(["größe".into(), "1200".into(), "".into()]);
        expect![[r#"
            SERVICE      CALLS  STATE
            suggestions      7  running
            größe         1200"#]]
        .assert_eq(&table.lines(Style::PLAIN).join("\n"));
    }
}
