//! Requests an order's shipping cost, if the cluster has a shipping rates service.

use crate::bindings::bookshop::platform::outbox;
use crate::bindings::bookshop::shop::shipping_rates::Postage;
use checkout::InWords;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{Item, ShippingMethod};
use serde::{Deserialize, Serialize};

/// The interface and function that provide quotes.
const INTERFACE: &str = "bookshop:shop/shipping-rates";
const FUNCTION: &str = "quote";

/// The call's arguments in JSON form.
#[derive(Serialize)]
struct Question<'a>(Vec<Line<'a>>, &'static str);

#[derive(Serialize)]
struct Line<'a> {
    name: &'a str,
    quantity: i32,
}

#[derive(Deserialize)]
struct Quote {
    parcels: u32,
    cents: u32,
}

/// Sends the request through the outbox, atomically with the call's writes. The reply carries the
/// order ID.
pub fn ask(order_id: &str, items: &[Item], shipping_method: ShippingMethod) {
    // Without a rates service the send is refused, and the order ships anyway.
    let _ = outbox::send(
        INTERFACE,
        FUNCTION,
        &question(items, shipping_method),
        order_id,
    );
}

fn question(items: &[Item], shipping_method: ShippingMethod) -> String {
    let lines = items.iter().map(|item| Line {
        name: &item.name,
        quantity: item.quantity,
    });
    let method = match shipping_method {
        ShippingMethod::Standard => "standard",
        ShippingMethod::Express => "express",
        ShippingMethod::NextDay => "next-day",
    };
    let question = serde_json::to_string(&Question(lines.collect(), method));
    question.expect("strings and integers always serialize")
}

/// Parses the service's reply.
///
/// # Errors
/// The call failed or the reply is malformed. The message gives the reason.
pub fn answer(reply: Result<String, CallError>) -> Result<Postage, String> {
    let answer = reply.map_err(|error| InWords(&error).to_string())?;
    let quote = serde_json::from_str::<[Quote; 1]>(&answer);
    let [Quote { parcels, cents }] = quote.map_err(|error| format!("{answer}: {error}"))?;
    Ok(Postage { parcels, cents })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_question_is_what_the_interface_says() {
        let items = [Item {
            name: "\u{201e}Emma\u{201c} \"new\"".into(),
            quantity: 2,
        }];
        assert_eq!(
            question(&items, ShippingMethod::NextDay),
            "[[{\"name\":\"\u{201e}Emma\u{201c} \\\"new\\\"\",\"quantity\":2}],\"next-day\"]"
        );
    }

    #[test]
    fn an_answer_is_a_cost_or_a_reason() {
        let cost = answer(Ok("[{\"parcels\":2,\"cents\":790}]".into()));
        let expected = Postage {
            parcels: 2,
            cents: 790,
        };
        assert_eq!(cost, Ok(expected));
        assert!(answer(Ok("[]".into())).is_err_and(|reason| reason.starts_with("[]: ")));
        assert!(answer(Err(CallError::Cancelled)).is_err());
    }
}
