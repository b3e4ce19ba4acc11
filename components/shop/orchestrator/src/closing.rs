//! Checkout cleanup: the services delete their state for the order.
//!
//! Runs after the response is sent, so the customer does not wait for it. Only the checkout's
//! deadline still applies.

use crate::bindings::wasi::logging::logging::{Level, log};
use crate::in_flight::InFlight;
use crate::services;
use checkout::bindings::bookshop::shop::types::{ClearError, VectorClock};
use checkout::{InWords, Service};

/// Clears an order from all its holders concurrently.
///
/// Failures are logged. The order then expires from that holder after a while.
pub async fn close(order_id: String, final_clock: VectorClock, holders: Vec<Service>) {
    let mut in_flight = InFlight::new();
    for service in holders {
        let clearing = services::clear(order_id.clone(), service, final_clock);
        in_flight.push(service, Box::pin(clearing));
    }
    while let Some((service, cleared)) = in_flight.next().await {
        if let Err(error) = cleared {
            let (name, why) = (service.name(), in_words(&error, final_clock));
            let line = format!("order {order_id}: {name} did not clear it: {why}");
            log(Level::Error, "checkout", &line);
        }
    }
}

fn in_words(error: &ClearError, final_clock: VectorClock) -> String {
    match error {
        ClearError::Ahead(own) => format!(
            "its clock {:?} is not covered by the final one {:?}",
            own.counts(),
            final_clock.counts()
        ),
        ClearError::Call(error) => InWords(error).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_ahead_is_shown_with_the_final_one() {
        let [own, last] = [[1, 2, 3, 4], [4, 3, 2, 1]].map(VectorClock::from_counts);
        assert_eq!(
            in_words(&ClearError::Ahead(own), last),
            "its clock [1, 2, 3, 4] is not covered by the final one [4, 3, 2, 1]"
        );
    }
}
