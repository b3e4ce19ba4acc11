//! The HTTP API of the lab1 application (see docs/courses.md). Stores each request in `db` and has
//! `worker` process it.
//!
//! Stateless, so it responds even while the other services are down.

mod answer;
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod http;

use answer::Answer;
use bindings::bookshop::courses::{requests, work};
use std::time::Duration;
use wasip3::clocks::monotonic_clock;
use wasip3::exports::http::handler::Guest;
use wasip3::http::types::{ErrorCode, Method, Request, Response};

/// The component.
pub struct Api;

#[cfg(target_arch = "wasm32")]
mod export {
    #![allow(unsafe_code, reason = "generated")]
    use super::Api;
    wasip3::http::service::export!(Api);
}

impl Guest for Api {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let target = request.get_path_with_query().unwrap_or_default();
        let path = target.split('?').next().unwrap_or_default();
        let answer = match (path, request.get_method()) {
            ("/process", Method::Get) => process(&target).await,
            ("/process", _) => Answer::wrong_method(),
            _ => Answer::not_found(path),
        };
        Ok(http::response(answer))
    }
}

/// Stores the request first, so that it persists even if the work fails.
async fn process(target: &str) -> Answer {
    let began_ns = monotonic_clock::now();
    let number = match requests::add(target.to_owned()).await {
        Ok(number) => number,
        Err(error) => return Answer::failed(&error, "db", None),
    };
    match work::process(number).await {
        Ok(status) => {
            let latency_ns = monotonic_clock::now().saturating_sub(began_ns);
            Answer::processed(&status, Duration::from_nanos(latency_ns))
        }
        Err(error) => Answer::failed(&error, "worker", Some(number)),
    }
}
