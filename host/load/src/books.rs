//! The shop's catalogue, from `GET /books`.

use crate::hosts::{Hosts, NoResponse, told};
use crate::http::Request;
use hyper::StatusCode;
use serde::Deserialize;
use std::sync::Arc;
use tokio::time::Instant;

/// A book.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Book {
    pub id: String,
    pub price_cents: u64,
    /// Copies available to order. Negative if the shop has oversold.
    pub stock: i64,
}

/// All books, in the shop's order.
pub type Books = Arc<[Book]>;

#[derive(Deserialize)]
struct Catalogue {
    books: Vec<CatalogueEntry>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct CatalogueEntry {
    book_id: String,
    /// In euros, with two decimals.
    price: f64,
    stock: i64,
}

/// Fetches the catalogue.
///
/// # Errors
/// No host responded in time, or the response was not a catalogue.
pub async fn read(shop: &mut Hosts, until: Instant) -> Result<Books, NoResponse> {
    let answer = shop.ask(&Request::get("/books"), until).await?;
    if answer.status != StatusCode::OK {
        return Err(NoResponse(told(&answer)));
    }
    let read = serde_json::from_slice(&answer.body);
    let Catalogue { books } = read.map_err(|error| NoResponse(error.to_string()))?;
    let book = |listed: CatalogueEntry| Book {
        id: listed.book_id,
        price_cents: (listed.price * 100.0).round() as u64,
        stock: listed.stock,
    };
    Ok(books.into_iter().map(book).collect())
}
