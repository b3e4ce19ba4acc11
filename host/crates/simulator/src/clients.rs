//! Simulated clients. Each makes one call at a time, and retries on any host when that is safe.

use super::calls::Reply;
use super::events::{HostEvent, SimEvent};
use super::history::Caller;
use super::workload::{ClientOutcome, Request};
use super::world::{Step, Stop, World, violated};
use bookshop_call::call_error::CallError;
use std::sync::Arc;
use std::time::Duration;

/// How long a client waits for a response before it retries.
const PATIENCE: Duration = Duration::from_secs(2);
/// Maximum retry delay while there is no leader.
const AGAIN_US: u64 = 60_000;

#[derive(Default)]
struct Client {
    /// The pending request.
    request: Option<Arc<Request>>,
    /// The number of that call.
    call: u64,
    /// Counts the client's attempts.
    attempt: u64,
    /// The host that the client calls.
    host: usize,
}

/// The state of all clients.
pub(super) struct Clients(Vec<Client>);

impl Clients {
    pub(super) fn new(count: usize) -> Self {
        Self((0..count).map(|_| Client::default()).collect())
    }

    pub(super) fn are_idle(&self) -> bool {
        self.0.iter().all(|client| client.request.is_none())
    }

    /// Returns the clients that are waiting for a host, each with its attempt number.
    fn waiting_for(&self, host: usize) -> Vec<(usize, u64)> {
        let clients = self.0.iter().enumerate();
        let waiting = clients.filter(|(_, it)| it.request.is_some() && it.host == host);
        waiting.map(|(client, it)| (client, it.attempt)).collect()
    }

    /// Returns the request of an attempt, unless the attempt is finished or superseded.
    fn pending(&self, client: usize, attempt: u64) -> Option<Arc<Request>> {
        let state = &self.0[client];
        state.request.clone().filter(|_| state.attempt == attempt)
    }

    /// Starts an attempt. Returns its caller, its number and its host.
    fn attempt(&mut self, client: usize, request: &Arc<Request>) -> (Caller, u64, usize) {
        let state = &mut self.0[client];
        state.attempt += 1;
        state.request = Some(Arc::clone(request));
        ((client, state.call), state.attempt, state.host)
    }

    /// Ends a client's call.
    fn finish(&mut self, client: usize) -> Caller {
        let state = &mut self.0[client];
        state.request = None;
        (client, state.call)
    }
}

impl World<'_> {
    pub(super) fn begin(&mut self, client: usize) -> Step {
        if !self.phase.has_calls_left() || self.clients.0[client].request.is_some() {
            return Ok(());
        }
        match self.workload.next(client, &mut self.random) {
            Some(request) => {
                self.clients.0[client].call = self.phase.count_call(self.timeline.now());
                self.tell(|| {
                    format!(
                        "client {client} calls {}.{}{} key {:?}",
                        request.service, request.function, request.arguments, request.key
                    )
                });
                // Switch hosts occasionally, so that followers also get calls.
                if self.random.chance(200) {
                    self.clients.0[client].host = self.any_host();
                }
                self.send(client, Arc::new(request));
            }
            None => self.soon(50_000, SimEvent::Client(client)),
        }
        Ok(())
    }

    /// Sends or resends a client's request.
    pub(super) fn send(&mut self, client: usize, request: Arc<Request>) {
        let (caller, attempt, host) = self.clients.attempt(client, &request);
        let arrive = || HostEvent::Arrive {
            caller,
            attempt,
            request: Arc::clone(&request),
        };
        if !self.loses_message(10) {
            self.soon_on(host, 400, arrive());
        }
        // Duplicate only calls with a key. No host sends any other call twice.
        if self.is_network_faulty() && request.key.is_some() && self.random.chance(30) {
            let within_us = if self.random.chance(200) {
                20_000_000
            } else {
                200_000
            };
            let host = self.any_host();
            self.soon_on(host, within_us, arrive());
        }
        self.timeline
            .after(PATIENCE, SimEvent::Impatient(client, attempt));
    }

    /// Times out the clients that are waiting for a host.
    pub(super) fn impatient_of(&mut self, host: usize) {
        for (client, attempt) in self.clients.waiting_for(host) {
            self.soon(100_000, SimEvent::Impatient(client, attempt));
        }
    }

    pub(super) fn impatient(&mut self, client: usize, attempt: u64) -> Step {
        match self.clients.pending(client, attempt) {
            Some(request) if request.key.is_some() => {
                self.clients.0[client].host = self.any_host();
                self.send(client, request);
                Ok(())
            }
            Some(_) => self.hear(client, attempt, &ClientOutcome::Nothing),
            None => Ok(()),
        }
    }

    pub(super) fn again(&mut self, client: usize, attempt: u64) -> Step {
        if let Some(request) = self.clients.pending(client, attempt) {
            self.send(client, request);
        }
        Ok(())
    }

    /// Handles a response to a client.
    pub(super) fn answered(&mut self, client: usize, attempt: u64, reply: Reply) -> Step {
        let Some(request) = self.clients.pending(client, attempt) else {
            return Ok(());
        };
        match reply {
            Reply::Heard(heard) => self.hear(client, attempt, &heard),
            Reply::Elsewhere(leader) => {
                if request.key.is_none() {
                    self.deny(client, attempt, &request, "a redirect")?;
                }
                let any = self.any_host();
                self.clients.0[client].host = leader.unwrap_or(any);
                let within_us = if leader.is_some() { 500 } else { AGAIN_US };
                self.soon(within_us, SimEvent::Again(client, attempt));
                Ok(())
            }
            Reply::Unsure if request.key.is_some() => {
                self.clients.0[client].host = self.any_host();
                self.soon(AGAIN_US, SimEvent::Again(client, attempt));
                Ok(())
            }
            Reply::Unsure => self.hear(client, attempt, &ClientOutcome::Nothing),
        }
    }

    /// Records that a client was informed that its attempt, which had no key, had no effect.
    fn deny(&mut self, client: usize, attempt: u64, request: &Request, told: &str) -> Step {
        if !self.invariants.outcomes.agrees(client, attempt, false) {
            return violated(format!(
                "client {client} receives {told} for {}, which took effect",
                request.function
            ));
        }
        Ok(())
    }

    pub(super) fn hear(&mut self, client: usize, attempt: u64, heard: &ClientOutcome) -> Step {
        let Some(request) = self.clients.pending(client, attempt) else {
            return Ok(());
        };
        if let ClientOutcome::Error(CallError::Unavailable { .. }) = heard
            && request.key.is_some()
        {
            // Nothing was executed. The attempt number is unchanged, so its timeout triggers a
            // retry.
            return Ok(());
        }
        let caller = self.clients.finish(client);
        let results = self.invariants.outcomes.take_results(caller);
        match heard {
            ClientOutcome::Result(heard) if results.contains(heard) => {}
            ClientOutcome::Result(heard) => {
                return violated(format!(
                    "client {client} receives {heard} for {}, whose results were {results:?}",
                    request.function
                ));
            }
            ClientOutcome::Error(error) if request.key.is_none() => {
                self.deny(client, attempt, &request, &error.to_string())?;
            }
            ClientOutcome::Error(_) | ClientOutcome::Nothing => {}
        }
        self.report.answered += 1;
        self.tell(|| format!("client {client} receives {heard}"));
        self.workload
            .heard(client, &request, heard)
            .map_err(Stop::Violated)?;
        // Pause occasionally, so that timers fire.
        let pause_us = if self.random.chance(40) {
            3_000_000
        } else {
            30_000
        };
        self.soon(pause_us, SimEvent::Client(client));
        Ok(())
    }
}
