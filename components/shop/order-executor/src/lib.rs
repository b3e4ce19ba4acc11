//! Executes approved orders concurrently, and tolerates crashes at any point.
//!
//! Runs as a daemon, and exports `bookshop:shop/order-execution` for the frontend. The
//! `order-execution` library decides the steps and their order. This component makes the calls and
//! does the waiting. It is stateless.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod daemon;
mod queue;
mod recovery;
mod services;
mod settings;
mod stop;
mod work;

use bindings::exports::bookshop::shop::order_execution::{CancelError, Guest as Cancel};
use bindings::exports::wasi::cli0_3_0::run::Guest as Run;
use bindings::wasi::config::store;
use bindings::wasi::logging::logging::{Level, log};
use checkout::refusal;
use order_execution::{Cancellation, Cancelled, Order, Step};
use settings::Settings;

/// Service name used in errors and logs.
const SERVICE: &str = env!("CARGO_PKG_NAME");

/// Maximum length of an order ID, in bytes.
const ORDER_ID_BYTES_MAX: usize = 64;

/// The component.
pub struct OrderExecutor;

impl Run for OrderExecutor {
    /// Runs until the host requests a stop. Fails immediately if the configuration is invalid.
    async fn run() -> Result<(), ()> {
        let configuration = store::get_all().map_err(|error| report(&format!("{error:?}")))?;
        let settings =
            Settings::read(&configuration).map_err(|error| report(&error.to_string()))?;
        daemon::run(settings).await;
        Ok(())
    }
}

impl Cancel for OrderExecutor {
    async fn cancel(order_id: String) -> Result<(), CancelError> {
        refusal::check_length(SERVICE, "order-id", &order_id, ORDER_ID_BYTES_MAX)
            .map_err(CancelError::Call)?;
        let order = Order::unknown(&order_id);
        let mut cancellation = Cancellation::default();
        loop {
            match cancellation.next() {
                Step::Calls(calls) => {
                    for call in calls {
                        let answer = services::perform(&order, &call).await;
                        cancellation.heard(&call, answer.map_err(CancelError::Call)?);
                    }
                }
                Step::Wait(_) | Step::Done(Cancelled::Done) => return Ok(()),
                Step::Done(Cancelled::NotOpen) => return Err(CancelError::NotOpen),
                Step::Done(Cancelled::TooLate) => return Err(CancelError::TooLate),
                Step::Done(Cancelled::Unknown(reason)) => {
                    return Err(CancelError::Call(services::unusable(SERVICE, reason)));
                }
            }
        }
    }
}

fn report(text: &str) {
    log(Level::Error, SERVICE, text);
}
