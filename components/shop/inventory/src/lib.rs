//! Tracks the stock of each book, and reserves and sells copies.
//!
//! Called through `bookshop:shop/inventory` by order executors, as a participant in their two-phase
//! commits, and by clients that list books. The service is stateless: every change is one
//! `bookshop:shop/database` transaction, so any number of instances can run concurrently.

mod basket;
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod database;
mod refusal;
mod reservation;
mod steps;
mod stock;

use bindings::exports::bookshop::shop::inventory::{
    Guard, Guest, InventoryError, Level, Pair, Vote,
};
use checkout::bindings::bookshop::shop::types::Item;
use checkout::telemetry;
use database::Service;
use stock::Stock;

/// The component.
pub struct Inventory;

impl Guest for Inventory {
    async fn prepare(
        order_id: String,
        items: Vec<Item>,
        guard: Guard,
    ) -> Result<Vote, InventoryError> {
        refusal::check_order_id(&order_id)?;
        refusal::check_items(&items)?;
        refusal::check_guard(&guard)?;
        match basket::lines(&items) {
            Ok(lines) => Stock(&Service).reserve(&order_id, &lines, &guard).await,
            Err(sentence) => Ok(Vote::No(sentence)),
        }
    }

    async fn commit(order_id: String) -> Result<(), InventoryError> {
        refusal::check_order_id(&order_id)?;
        Stock(&Service).sell(&order_id).await
    }

    async fn abort(order_id: String, guard: Guard) -> Result<(), InventoryError> {
        refusal::check_order_id(&order_id)?;
        refusal::check_guard(&guard)?;
        Stock(&Service).release(&order_id, &guard).await
    }

    async fn levels() -> Result<Vec<Level>, InventoryError> {
        let levels = Stock(&Service).levels().await?;
        let copies: u64 = levels.iter().map(|level| level.available).sum();
        let sold_out = levels.iter().filter(|level| level.available == 0).count();
        telemetry::set("stock_copies", copies as f64, &[]);
        telemetry::set("books_sold_out", sold_out as f64, &[]);
        Ok(levels)
    }

    async fn sold_together() -> Result<Vec<Pair>, InventoryError> {
        Stock(&Service).sold_together().await
    }
}
