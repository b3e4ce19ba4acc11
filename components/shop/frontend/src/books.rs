//! JSON representation of the catalogue.

use crate::bindings::bookshop::shop::inventory::Level;
use crate::reply::Reply;
use serde::Serialize;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Catalogue {
    books: Vec<Book>,
    stock_is_live: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Book {
    book_id: &'static str,
    title: &'static str,
    author: &'static str,
    genre: &'static str,
    price: f64,
    stock: u64,
}

/// Lists all books with their available stock, or with their initial stock if `levels` is `None`.
pub fn reply(levels: Option<&[Level]>) -> Reply {
    let books = catalogue::books().iter().enumerate();
    let books = books.map(|(place, book)| {
        let level = levels.and_then(|levels| level(levels, place, book.id));
        Book::new(book, level.unwrap_or(book.stock.into()))
    });
    let catalogue = Catalogue {
        books: books.collect(),
        stock_is_live: levels.is_some(),
    };
    Reply::json(200, &catalogue)
}

/// Returns a book's stock. Levels are in catalogue order, unless their service was built with
/// another version of the catalogue.
fn level(levels: &[Level], place: usize, id: &str) -> Option<u64> {
    let is_it = |level: &&Level| level.book_id == id;
    let level = levels.get(place).filter(is_it);
    let level = level.or_else(|| levels.iter().find(is_it));
    level.map(|level| level.available)
}

impl Book {
    fn new(book: &'static catalogue::Book, stock: u64) -> Self {
        Self {
            book_id: book.id,
            title: book.title,
            author: book.author,
            genre: book.genre,
            price: f64::from(book.price_cents) / 100.0,
            stock,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn body(levels: Option<&[Level]>) -> Value {
        serde_json::from_slice(&reply(levels).body).expect("a JSON body")
    }

    #[test]
    fn every_book_is_there_with_its_price() {
        let body = body(None);
        let books = body["books"].as_array().expect("books are a list");
        assert_eq!(books.len(), catalogue::books().len());
        let emma = books.iter().find(|book| book["bookId"] == "emma");
        let expected = json!({"bookId": "emma", "title": "Emma", "author": "Jane Austen", "genre": "Novel of manners", "price": 8.99, "stock": 1000});
        assert_eq!(emma, Some(&expected));
    }

    #[test]
    fn stock_is_what_there_is_now_if_that_is_known() {
        let level = |book: &catalogue::Book, available| Level {
            book_id: book.id.into(),
            available,
        };
        let books = catalogue::books();
        let levels = [level(&books[0], 0), level(&books[2], 7)];
        let live = body(Some(&levels));
        let stock = |place: usize| live["books"][place]["stock"].as_u64();
        assert_eq!((stock(0), stock(2)), (Some(0), Some(7)));
        assert_eq!(stock(1), Some(books[1].stock.into()));
        assert_eq!(live["stockIsLive"], true);
        assert_eq!(body(None)["stockIsLive"], false);
    }

    #[test]
    fn prices_have_two_decimals_at_most() {
        let text = String::from_utf8(reply(None).body.into_owned()).expect("JSON is UTF-8");
        for price in text.split("\"price\":").skip(1) {
            let price = price
                .split(',')
                .next()
                .expect("split yields at least one part");
            let decimals = price
                .split_once('.')
                .map_or(0, |(_, decimals)| decimals.len());
            assert!(decimals <= 2, "{price}");
        }
    }
}
