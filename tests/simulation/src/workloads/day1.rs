//! One client repeatedly runs the first-day demo with a fixed seed, using the simulated service as
//! its nodes. The demo's output must be the same every time, whatever happens to the hosts.

use super::same;
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, Workload,
};
use day1_demo::play::SEED_7;
use day1_demo::steps::{Step, Steps};
use serde_json::{Value, json};

const SERVICE: &str = "nodes";
const INTERFACE: &str = "bookshop:day1/nodes";

/// The parameters that produced [`SEED_7`].
const NODES: u32 = 3;
const SEED: u64 = 7;

/// The client that runs the demo. A second one would share its nodes.
const PLAYER: usize = 0;

/// The workload.
pub struct Day1 {
    steps: Steps,
    /// The result of the last call, or `None` before the first.
    returned: Option<Value>,
    /// The next call. `None` after a failed call, which may still be in flight and would affect a
    /// later demo.
    call: Option<(&'static str, Value)>,
    next_key: u64,
}

impl Default for Day1 {
    fn default() -> Self {
        let mut day1 = Self {
            steps: Steps::new(NODES, SEED),
            returned: None,
            call: None,
            next_key: 0,
        };
        day1.call = day1.steps_to_call().ok();
        day1
    }
}

impl Day1 {
    /// Returns the next call. If the demo has finished, checks its output and starts another. Waits
    /// between calls are skipped.
    fn steps_to_call(&mut self) -> Result<(&'static str, Value), String> {
        loop {
            match self.steps.next(self.returned.take()) {
                Step::Call(function, arguments) => return Ok((function, arguments)),
                Step::Wait(_) => self.returned = Some(Value::Null),
                Step::Done(told) => {
                    let told =
                        told.map_err(|refusal| format!("the demo was refused: {refusal:?}"))?;
                    let expected = json!(SEED_7.trim_end());
                    same(|| "the demo's output".to_owned(), &json!(told), &expected)?;
                    self.steps = Steps::new(NODES, SEED);
                }
            }
        }
    }
}

impl Workload for Day1 {
    fn services(&self) -> &'static [&'static str] {
        &[SERVICE]
    }

    fn next(&mut self, client: usize, _random: &mut Random) -> Option<Request> {
        // The other clients only query, as does the player once it has to stop.
        let looks = || ("status", json!([]));
        let call = self.call.clone().filter(|_| client == PLAYER);
        let (function, arguments) = call.unwrap_or_else(looks);
        // Without an idempotency key, a lost response would end the demo.
        self.next_key += 1;
        Some(Request {
            service: SERVICE.to_owned(),
            interface: INTERFACE.to_owned(),
            function: function.to_owned(),
            arguments,
            key: Some(format!("key-{}", self.next_key)),
        })
    }

    fn heard(
        &mut self,
        client: usize,
        _request: &Request,
        heard: &ClientOutcome,
    ) -> Result<(), String> {
        if client != PLAYER || self.call.is_none() {
            return Ok(());
        }
        self.call = match heard {
            ClientOutcome::Result(returned) => {
                self.returned = Some(returned.clone());
                Some(self.steps_to_call()?)
            }
            ClientOutcome::Error(_) | ClientOutcome::Nothing => None,
        };
        Ok(())
    }

    fn committed(&mut self, _committed: &CommittedEntry<'_>) -> Result<(), String> {
        Ok(())
    }

    fn looked(&mut self, _looked: &ObservedRead<'_>) -> Result<(), String> {
        Ok(())
    }

    fn settled(&mut self, _look: &mut dyn Inspector) -> Result<(), String> {
        Ok(())
    }
}
