//! Resolves an order's items to catalogue books, with one line per book.

use checkout::bindings::bookshop::shop::types::Item;
use checkout::bytes::cut;

/// Maximum bytes of an unknown title that are echoed to the customer.
const TITLE_BYTES_MAX: usize = 200;

/// Copies of one book.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The book's catalogue ID.
    pub book_id: String,
    /// Number of copies, at least 1.
    pub copies: u64,
}

/// Merges the items of each book, preserving the customer's order. Quantities must be positive.
///
/// # Errors
/// A book is not in the catalogue. The error is a message for the customer.
pub fn lines(items: &[Item]) -> Result<Vec<Line>, String> {
    let mut lines: Vec<Line> = Vec::new();
    for item in items {
        let Some(book) = catalogue::find(&item.name) else {
            let title = cut(item.name.trim(), TITLE_BYTES_MAX);
            return Err(format!("The shop does not have the book {title:?}."));
        };
        let copies = item.quantity.unsigned_abs().into();
        match lines.iter_mut().find(|line| line.book_id == book.id) {
            Some(line) => line.copies += copies,
            None => lines.push(Line {
                book_id: book.id.into(),
                copies,
            }),
        }
    }
    Ok(lines)
}

/// Returns the customer-facing message for insufficient stock.
pub fn shortage(book_id: &str, available: u64) -> String {
    let title = catalogue::find(book_id).map_or(book_id, |book| book.title);
    match available {
        0 => format!("{title} is sold out."),
        1 => format!("There is only 1 copy of {title} left."),
        _ => format!("There are only {available} copies of {title} left."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(items: &[(&str, i32)], expected: Result<&[(&str, u64)], &str>) {
        let items = items.iter().map(|(name, quantity)| Item {
            name: (*name).into(),
            quantity: *quantity,
        });
        let lines = lines(&items.collect::<Vec<_>>());
        let lines = lines.as_ref().map(|lines| {
            let pairs = lines
                .iter()
                .map(|line| (line.book_id.as_str(), line.copies));
            pairs.collect::<Vec<_>>()
        });
        assert_eq!(
            lines.as_deref().map_err(|sentence| sentence.as_str()),
            expected
        );
    }

    #[test]
    fn a_book_is_found_as_people_write_it_and_counted_once() {
        check(
            &[("JANE EYRE", 2), ("Emma", 1), (" jane eyre ", 1_000_000)],
            Ok(&[("jane-eyre", 1_000_002), ("emma", 1)]),
        );
        check(
            &[("Emma", 1), ("Emmma", 1)],
            Err("The shop does not have the book \"Emmma\"."),
        );
    }

    #[test]
    fn every_title_of_the_catalogue_is_found_with_its_accents_apart() {
        for book in catalogue::books() {
            check(&[(book.title, 1)], Ok(&[(book.id, 1)]));
        }
        check(
            &[("Les Mise\u{301}rables", 1)],
            Ok(&[("les-miserables", 1)]),
        );
    }

    #[test]
    fn a_long_title_is_told_in_part() {
        let sentence = lines(&[Item {
            name: "é".repeat(8_000),
            quantity: 1,
        }]);
        assert!(sentence.is_err_and(|sentence| sentence.len() < 250));
    }
}
