//! Chooses suggestions: books that other customers bought with those in the basket, or else similar
//! books.

use crate::sales::Pair;
use catalogue::Book;
use std::cmp::Reverse;

/// Number of books to suggest.
const SUGGESTIONS: usize = 3;

/// A book's ranking criteria, most significant first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Affinity {
    /// Number of times it was bought with books in the basket.
    times_bought: u64,
    /// Whether it shares an author with a book in the basket.
    is_same_author: bool,
    /// Whether it shares a genre with a book in the basket.
    is_same_genre: bool,
}

/// Returns up to three books that are not in the basket, best first. Ties are in catalogue order,
/// so a basket without any known book gets the first books in the catalogue.
///
/// Sales since the shop opened have the same weight as the baskets that ship with the catalogue.
pub fn choose(names: &[&str], sold: &[Pair]) -> Vec<&'static Book> {
    let basket: Vec<&Book> = names
        .iter()
        .filter_map(|name| catalogue::find(name))
        .collect();
    let before = basket.iter().flat_map(|book| catalogue::bought_with(book));
    let before = before.map(|(other, times)| (other.id, u64::from(times)));
    let since = basket.iter().flat_map(|book| sold_with(book, sold));
    let bought: Vec<(&str, u64)> = before.chain(since).collect();
    let others = catalogue::books()
        .iter()
        .filter(|book| !basket.iter().any(|other| other.id == book.id));
    let mut ranked: Vec<(Affinity, &Book)> = others
        .map(|book| (affinity(book, &basket, &bought), book))
        .collect();
    // The sort is stable, so ties keep their order.
    ranked.sort_by_key(|(affinity, _)| Reverse(*affinity));
    let best = ranked.into_iter().take(SUGGESTIONS);
    best.map(|(_, book)| book).collect()
}

/// Returns the books that were sold with this one, and how often.
fn sold_with<'a>(book: &Book, sold: &'a [Pair]) -> impl Iterator<Item = (&'a str, u64)> {
    let id = book.id;
    sold.iter().filter_map(move |pair| {
        let other = match id {
            _ if pair.book_id == id => &pair.other_id,
            _ if pair.other_id == id => &pair.book_id,
            _ => return None,
        };
        Some((other.as_str(), pair.times))
    })
}

fn affinity(book: &Book, basket: &[&Book], bought: &[(&str, u64)]) -> Affinity {
    let times = bought.iter().filter(|(other, _)| *other == book.id);
    Affinity {
        times_bought: times.fold(0, |sum, (_, times)| sum.saturating_add(*times)),
        is_same_author: basket.iter().any(|other| other.author == book.author),
        is_same_genre: basket.iter().any(|other| other.genre == book.genre),
    }
}

#[cfg(test)]
mod tests;
