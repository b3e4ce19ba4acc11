//! Clients that contend for a few keys through all hosts during failures. The history that they
//! observe must be linearizable, regardless of the hosts' internal state.

use crate::replication::load::{Caller, PAUSE};
use linearizability::register::Registers;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, PoisonError};

/// Number of keys.
const KEYS: u64 = 2;

/// The history of the clients' calls and results.
#[derive(Clone, Default)]
pub struct Shared(Arc<Mutex<Registers>>);

impl Shared {
    fn with<T>(&self, act: impl FnOnce(&mut Registers) -> T) -> T {
        act(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Checks the whole history and returns the number of completed calls.
    ///
    /// # Panics
    /// The history is not linearizable.
    pub fn check(&self) -> usize {
        self.with(|registers| {
            if let Err((key, verdict)) = registers.check() {
                panic!("the history of {key} is {verdict}");
            }
            registers.ended()
        })
    }

    /// Runs one client. Writes have an idempotency key and are retried until they succeed, so every
    /// write has a known outcome. Reads are not retried.
    pub async fn use_keys(self, mut caller: Caller, host: usize) {
        let (mut turn, mut known) = (host as u64, [Value::Null, Value::Null]);
        while caller.goes_on() {
            turn += 1;
            // Each client uses its own order of functions, and switches keys at a different time.
            let place = turn / 3 % KEYS;
            let key = format!("register-{place}");
            let known = &mut known[place as usize];
            let value = json!([host, turn % 251]);
            let (function, arguments) = match (turn * (host as u64 + 1)) % 8 {
                0 => ("set", json!([key, value])),
                1 => ("update", json!([key, value])),
                2 => ("delete", json!([key])),
                3 | 4 => ("compare-and-swap", json!([key, known, value])),
                _ => ("get", json!([key])),
            };
            let begun = self.with(|registers| registers.begin(function, &arguments));
            let begun = begun.expect("function should operate on a single key");
            let answer = if function == "get" {
                caller.attempt(function, &arguments, None).await
            } else {
                let id = format!("register-{host}-{turn}");
                Some(caller.insist(function, &arguments, &id).await)
            };
            match answer {
                Some(answer) => {
                    self.with(|registers| registers.end(&begun, &answer));
                    let seen = match function {
                        "get" => &answer["ok"]["revision"],
                        "compare-and-swap" if answer["ok"].is_null() => {
                            &answer["err"]["conflict"]["revision"]
                        }
                        "delete" => &Value::Null,
                        _ => &answer["ok"],
                    };
                    *known = seen.clone();
                }
                None => self.with(|registers| registers.forget(&begun)),
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}
