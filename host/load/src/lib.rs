//! A load generator for clusters that run the bookshop: `bookshop-host load`.
//!
//! Customers place orders at a fixed rate, regardless of response times. After the orders are
//! processed, the books must balance: no order is lost, every completed order is charged once, and
//! every copy is sold once. Unlike the host, this crate is specific to the shop. It is an ordinary
//! client and prints only its progress.

mod arguments;
mod balance;
mod books;
mod customers;
mod hosts;
mod http;
mod interrupt;
mod mix;
mod order_generator;
mod order_tracking;
mod payments;
mod progress;
mod random;
mod report;
mod tally;

pub use arguments::Arguments;
pub use report::Report;

use hosts::{Hosts, NoResponse};
use interrupt::InterruptListener;
use progress::Progress;
use std::time::Duration;
use tokio::time::Instant;

/// Timeout for reading the shop's state before the load. Short, so that a mistyped address fails
/// fast.
const FIRST_LOOK_MAX: Duration = Duration::from_secs(3);
/// Timeout for reading the shop's state after the load. Hosts may still be restarting.
const LAST_LOOK_MAX: Duration = Duration::from_secs(30);
/// How long a mismatched balance is recomputed, and at what interval.
const BALANCE_PATIENCE: Duration = Duration::from_secs(3);
const BALANCE_PAUSE: Duration = Duration::from_millis(250);

/// The reason why the load could not run or the balance could not be computed.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// No host responded, or the response was unexpected.
    #[error("cannot read {what}")]
    Unread {
        /// The data being read.
        what: &'static str,
        /// The cause.
        source: NoResponse,
    },
    /// The shop has nothing to sell.
    #[error("cannot place orders: the shop has fewer than two books")]
    NoBooks,
    /// The operating system could not provide random bytes for idempotency keys.
    #[error("cannot generate an idempotency key for these orders: {0}")]
    Entropy(getrandom::Error),
}

/// Sends the orders, waits until they are processed, and computes the balance. Must be called
/// inside a tokio runtime with timers and I/O enabled.
///
/// The first Ctrl-C ends the load and the next ends the wait. The balance is still computed.
///
/// # Errors
/// See [`LoadError`]. A mismatched balance is not an error: see [`Report::is_balanced`].
pub async fn run(arguments: &Arguments) -> Result<Report, LoadError> {
    run_until(arguments, &InterruptListener::begin()).await
}

async fn run_until(arguments: &Arguments, ending: &InterruptListener) -> Result<Report, LoadError> {
    let mut shop = Hosts::new(&arguments.hosts, 0);
    let mut api = Hosts::new(&arguments.api, 0);
    let before = look(&mut shop, &mut api, FIRST_LOOK_MAX).await?;
    let books = &before.books;
    let mut progress = Progress::default();
    let mut load = customers::serve(arguments, books.clone(), ending, &mut progress).await?;
    let until = Instant::now() + arguments.wait;
    let hosts = &arguments.hosts;
    let fates = order_tracking::follow(&mut load, books, hosts, until, ending, &mut progress).await;
    progress.end();

    // A worker may still be finishing an order that is reported as done, so a mismatch can be
    // transient.
    let patience = Instant::now() + BALANCE_PATIENCE.min(arguments.wait);
    let balance = loop {
        let after = look(&mut shop, &mut api, LAST_LOOK_MAX).await?;
        let balance = balance::draw(&load, &fates, &before, &after);
        if balance.is_even() || Instant::now() >= patience {
            break balance;
        }
        tokio::time::sleep(BALANCE_PAUSE).await;
    };
    Ok(Report::of(load, &fates, balance))
}

/// The shop's stock and payment totals.
#[derive(Debug, Clone)]
struct ShopSnapshot {
    books: books::Books,
    payments: payments::PaymentTotals,
}

async fn look(
    shop: &mut Hosts,
    api: &mut Hosts,
    longest: Duration,
) -> Result<ShopSnapshot, LoadError> {
    let until = Instant::now() + longest;
    let books = books::read(shop, until).await;
    let payments = payments::read(api, until).await;
    let unread = |what| move |source| LoadError::Unread { what, source };
    Ok(ShopSnapshot {
        books: books.map_err(unread("the shop's books (GET /books at --hosts)"))?,
        payments: payments.map_err(unread("the payment totals (payment.totals at --api)"))?,
    })
}

#[cfg(test)]
mod tests;
