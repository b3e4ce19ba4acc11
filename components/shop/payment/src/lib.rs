//! Charges customers through simulated card networks.
//!
//! Called through `bookshop:shop/payment` by order executors, as a participant in their two-phase
//! commits. All state is in the host's storage and is bounded in size. This service does not know
//! whether an order is executed: the caller that prepares a payment must commit or abort it.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod book;
mod form;
mod networks;
mod refusal;
mod sums;

use bindings::bookshop::platform::context;
use bindings::exports::bookshop::shop::payment::{Charge, Guest, PaymentError, Sums, Vote};
use bindings::wasi::config::store as config;
use bindings::wasi::logging::logging::{Level, log};
use book::Book;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::telemetry::{self, labels};
use keys::Storage;
use networks::Networks;
use refusal::{check_amount, check_order_id, unreadable};

/// The component.
pub struct Payments;

impl Guest for Payments {
    async fn prepare(
        order_id: String,
        amount_cents: u64,
        token: u64,
    ) -> Result<Vote, PaymentError> {
        let networks = networks(&order_id, amount_cents)?;
        let vote = open().prepare(&networks, &order_id, amount_cents, token)?;
        count(&vote, amount_cents);
        Ok(vote)
    }

    async fn prepare_pinned(
        order_id: String,
        amount_cents: u64,
        token: u64,
        revision: u64,
    ) -> Result<Option<Vote>, PaymentError> {
        let networks = networks(&order_id, amount_cents)?;
        let vote = open().prepare_pinned(&networks, &order_id, amount_cents, (token, revision))?;
        Ok(vote.inspect(|vote| count(vote, amount_cents)))
    }

    async fn unpin(order_id: String, revision: u64) -> Result<(), CallError> {
        check_order_id(&order_id)?;
        open().unpin(&order_id, revision).map_err(unreadable)
    }

    async fn commit(order_id: String) -> Result<(), PaymentError> {
        check_order_id(&order_id)?;
        open().commit(&order_id)
    }

    async fn abort(order_id: String, token: u64) -> Result<(), PaymentError> {
        check_order_id(&order_id)?;
        open().abort(&order_id, token)
    }

    async fn refund(order_id: String) -> Result<(), PaymentError> {
        check_order_id(&order_id)?;
        open().refund(&order_id)
    }

    async fn get(order_id: String) -> Result<Option<Charge>, CallError> {
        check_order_id(&order_id)?;
        open().get(&order_id).map_err(unreadable)
    }

    async fn totals() -> Result<Sums, CallError> {
        open().totals().map_err(unreadable)
    }
}

/// Checks the arguments of a hold, and returns the networks to use.
fn networks(order_id: &str, amount_cents: u64) -> Result<Networks, PaymentError> {
    check_order_id(order_id)?;
    check_amount(amount_cents)?;
    // Treat a failed read like an empty configuration.
    let configuration = config::get_all().unwrap_or_default();
    Networks::read(&configuration).map_err(PaymentError::Misconfigured)
}

fn count(vote: &Vote, amount_cents: u64) {
    let outcome = match vote {
        Vote::Yes(_) => "held",
        Vote::No(_) => "declined",
    };
    telemetry::count("payments", 1, &labels([("outcome", outcome)]));
    telemetry::observe("payment_cents", amount_cents as f64, &[]);
}

fn open() -> Book<'static, Storage> {
    Book::open(&Storage, context::now_ms(), &|message| {
        log(Level::Warn, "payment", message);
    })
}
