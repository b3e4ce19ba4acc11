//! Failover between equivalent hosts: a request that fails is retried on the next host.

use crate::http::{Connection, HostResponse, Request};
use crate::tally::Counts;
use hyper::StatusCode;
use serde_json::Value;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Initial backoff after all hosts have failed. Doubles each round.
const PAUSE: Duration = Duration::from_millis(50);
/// Maximum backoff, even if a host requests a longer one.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// No host responded in time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NoResponse(pub String);

/// Connections to all hosts. Sends one request at a time.
pub struct Hosts {
    connections: Vec<Connection>,
    current: usize,
    /// Errors that caused a retry.
    pub troubles: Counts,
}

impl Hosts {
    /// Starts with the host at index `place`, modulo the number of hosts.
    pub fn new(addresses: &[SocketAddr], place: usize) -> Self {
        Self {
            connections: addresses.iter().copied().map(Connection::new).collect(),
            current: place % addresses.len(),
            troubles: Counts::default(),
        }
    }

    /// Tries the hosts in turn until one returns a non-retryable response.
    ///
    /// # Errors
    /// No host returned such a response before `until`.
    pub async fn ask(
        &mut self,
        request: &Request,
        until: Instant,
    ) -> Result<HostResponse, NoResponse> {
        let mut pause = PAUSE;
        let mut asked_to_wait = Duration::ZERO;
        for tries in 1.. {
            let trouble = match self.connections[self.current].ask(request).await {
                Ok(answer) if is_final(answer.status) => return Ok(answer),
                Ok(answer) => {
                    asked_to_wait = answer.retry_after.unwrap_or_default();
                    told(&answer)
                }
                Err(silence) => silence.to_string(),
            };
            self.troubles.add(&trouble);
            self.current = (self.current + 1) % self.connections.len();
            if tries % self.connections.len() == 0 {
                let wait = pause.max(asked_to_wait).min(PAUSE_MAX);
                if Instant::now() + wait >= until {
                    return Err(NoResponse(trouble));
                }
                sleep(wait).await;
                pause = (pause * 2).min(PAUSE_MAX);
                asked_to_wait = Duration::ZERO;
            }
        }
        unreachable!("the loop is infinite")
    }
}

/// Returns whether the status is non-retryable.
fn is_final(status: StatusCode) -> bool {
    !status.is_server_error()
        && status != StatusCode::TOO_MANY_REQUESTS
        && status != StatusCode::REQUEST_TIMEOUT
}

/// Returns the label under which an error is counted, such as `503 OVERLOADED`.
pub fn told(answer: &HostResponse) -> String {
    let status = answer.status.as_u16();
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    match body["error"]["code"].as_str() {
        Some(code) => format!("{status} {code}"),
        None => status.to_string(),
    }
}
