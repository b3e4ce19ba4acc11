//! JSON representation of a customer's order list, with a summary of each order.

use crate::bindings::bookshop::shop::orders::OrderRecord;
use crate::bindings::bookshop::shop::types::Outcome;
use crate::known;
use crate::record::{Line, status};
use crate::refusal::Refusal;
use crate::timestamp;
use serde::Serialize;

/// Maximum cursor length, in bytes.
const PLACE_BYTES_MAX: usize = 200;

/// The JSON response that lists the customer's orders.
#[derive(Serialize)]
pub struct Purchases<'a> {
    /// Newest first.
    pub orders: Vec<Purchase<'a>>,
    /// The cursor to pass as `before` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Summary of one order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Purchase<'a> {
    order_id: &'a str,
    status: &'static str,
    placed_at: String,
    items: Vec<Line<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'a str>,
}

impl<'a> From<&'a OrderRecord> for Purchase<'a> {
    fn from(record: &'a OrderRecord) -> Self {
        let OrderRecord { order, history } = record;
        let rejected = match &order.decision.outcome {
            Outcome::Approved(_) => None,
            Outcome::Rejected(rejection) => Some(rejection.message.as_str()),
        };
        let latest = history.last().and_then(|change| change.reason.as_deref());
        Self {
            order_id: &order.decision.order_id,
            status: status(known::status(record)),
            placed_at: timestamp::format(history.first().map_or(0, |change| change.at_ms)),
            items: order.items.iter().map(Line::from).collect(),
            reason: latest.or(rejected),
        }
    }
}

/// Decodes the cursor from the request's query.
///
/// # Errors
/// [`Refusal::InvalidRequest`]: the cursor is not UTF-8, or is longer than 200 bytes.
pub fn place(written: Option<&str>) -> Result<Option<String>, Refusal> {
    let Some(written) = written else {
        return Ok(None);
    };
    let place = percent_encoding::percent_decode_str(written).decode_utf8();
    match place {
        Ok(place) if place.len() <= PLACE_BYTES_MAX => Ok(Some(place.into_owned())),
        Ok(_) | Err(_) => {
            let problem = "before must be the value of next from an earlier response";
            Err(Refusal::InvalidRequest(problem.into()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bindings::bookshop::shop::orders::Status;
    use crate::bindings::bookshop::shop::types::{Item, Rejection};
    use crate::known::tests::order;
    use serde_json::json;

    #[test]
    fn an_order_has_what_a_list_needs() {
        let mut record = order(Status::Failed);
        record.order.items = vec![Item {
            name: "Emma".into(),
            quantity: 2,
        }];
        record.history[0].reason = Some("not enough copies".into());
        let expected = json!({
            "orderId": "1-2",
            "status": "failed",
            "placedAt": "1970-01-01T00:00:01.000Z",
            "items": [{"name": "Emma", "quantity": 2}],
            "reason": "not enough copies",
        });
        let purchase =
            serde_json::to_value(Purchase::from(&record)).expect("orders serialize to JSON");
        assert_eq!(purchase, expected);
    }

    #[test]
    fn an_order_says_why_it_was_rejected() {
        let mut record = order(Status::Rejected);
        record.order.decision.outcome = Outcome::Rejected(Rejection {
            code: "CARD_EXPIRED".into(),
            message: "The card has expired.".into(),
            service: "transaction-verification".into(),
        });
        assert_eq!(
            Purchase::from(&record).reason,
            Some("The card has expired.")
        );
    }

    #[test]
    fn a_place_is_written_as_in_addresses() {
        assert_eq!(place(None), Ok(None));
        assert_eq!(place(Some("7%2F1")), Ok(Some("7/1".into())));
        assert_eq!(place(Some(&"a".repeat(200))), Ok(Some("a".repeat(200))));
        assert!(place(Some(&"a".repeat(201))).is_err());
        assert!(place(Some("%ff")).is_err());
    }
}
