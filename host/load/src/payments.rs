//! Reads the shop's payment totals from `payment.totals`.

use crate::hosts::{Hosts, NoResponse, told};
use crate::http::Request;
use bytes::Bytes;
use hyper::{Method, StatusCode};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

/// Payment totals, as defined in `wit/shop/payment.wit`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PaymentTotals {
    pub prepared: u64,
    pub committed: u64,
    pub committed_cents: u64,
    pub refunded: u64,
    pub refunded_cents: u64,
}

/// Fetches the totals.
///
/// # Errors
/// No host responded in time, or the response was unexpected.
pub async fn read(api: &mut Hosts, until: Instant) -> Result<PaymentTotals, NoResponse> {
    let request = Request {
        method: Method::POST,
        path: "/call/payment/totals".into(),
        key: None,
        body: Bytes::from_static(b"[]"),
    };
    let answer = api.ask(&request, until).await?;
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    if answer.status != StatusCode::OK {
        let message = body["error"]["message"].as_str();
        return Err(NoResponse(
            message.map_or_else(|| told(&answer), str::to_owned),
        ));
    }
    PaymentTotals::deserialize(&body["result"]["ok"])
        .map_err(|error| NoResponse(format!("{error} in {}", body["result"])))
}
