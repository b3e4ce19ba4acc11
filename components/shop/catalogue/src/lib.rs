//! The books that the shop sells, and which of them were bought together.
//!
//! The data is in `books.csv` and `baskets.csv`, which are turned into tables at build time. Used
//! by every component that needs book details. Current stock levels are not tracked here.

use std::borrow::Cow;

include!(concat!(env!("OUT_DIR"), "/tables.rs"));

/// A book that the shop sells.
#[derive(Debug, PartialEq, Eq)]
pub struct Book {
    /// Unique ID of up to 64 lowercase letters, digits and dashes.
    pub id: &'static str,
    /// Unique title.
    pub title: &'static str,
    /// The author or authors.
    pub author: &'static str,
    /// The genre.
    pub genre: &'static str,
    /// Price per copy, in cents.
    pub price_cents: u32,
    /// Initial number of copies in stock.
    pub stock: u32,
}

/// Returns all books in shelf order.
pub fn books() -> &'static [Book] {
    BOOKS
}

/// Finds a book by title or ID, ignoring ASCII case, surrounding whitespace and the encoding of
/// accents.
pub fn find(title_or_id: &str) -> Option<&'static Book> {
    let wanted = composed(title_or_id.trim());
    let is_wanted = |text: &str| text.eq_ignore_ascii_case(&wanted);
    BOOKS
        .iter()
        .find(|book| is_wanted(book.title) || is_wanted(book.id))
}

/// Composes Latin letters with their accents (as in Unicode NFC), which is the form used in the
/// tables. Some keyboards and file names use decomposed characters.
pub fn composed(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let mut composed = String::with_capacity(text.len());
    for next in text.chars() {
        let last = composed.chars().next_back().unwrap_or_default();
        let found =
            LETTERS.binary_search_by_key(&(last, next), |(letter, accent, _)| (*letter, *accent));
        match found {
            Ok(place) => {
                composed.pop();
                composed.push(LETTERS[place].2);
            }
            Err(_) => composed.push(next),
        }
    }
    Cow::Owned(composed)
}

/// Returns the books that past customers bought together with this one, and how many customers did,
/// most frequent first.
///
/// Empty for a book that is not in [`books`].
pub fn bought_with(book: &Book) -> impl Iterator<Item = (&'static Book, u32)> {
    let place = BOOKS.iter().position(|other| other.id == book.id);
    let pairs = place.map_or([].as_slice(), |place| PAIRS[place]);
    pairs.iter().map(|(place, times)| (&BOOKS[*place], *times))
}

#[cfg(test)]
mod tests;
