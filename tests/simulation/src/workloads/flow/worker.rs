//! A worker that executes an order or cleans up after one: the shipped coordinator, with a
//! simulated client that makes its calls.

use super::mutant::{Mistakes, Mutant, Twist};
use super::stock::{self, StockCall};
use super::wire::{Wired, answer, wired};
use crate::workloads::choose;
use bookshop_simulator::{ClientOutcome, Random};
use order_execution::{Answer, Call, Execution, Step};
use std::collections::VecDeque;

/// Per-mille share of inventory responses that are lost while the call is still running.
const LOST: u32 = 20;

/// A worker's next step.
pub enum Turn {
    /// Make a call.
    Calls(Wired),
    /// Wait for this many milliseconds.
    Waits(u64),
    /// The worker has finished.
    Done,
}

/// The call whose result is pending.
enum Open {
    /// A coordinator call: first as requested, then as actually made.
    Own(Call, Call),
    /// One of inventory's database calls.
    Stock,
    /// A call whose result is ignored.
    Ignored,
}

/// A worker with one order.
pub struct Worker {
    execution: Execution,
    mistakes: Mistakes,
    stock: Option<StockCall>,
    unheard: VecDeque<Wired>,
    open: Option<Open>,
}

impl Worker {
    pub fn new(execution: Execution, mutant: Option<Mutant>) -> Self {
        Self {
            execution,
            mistakes: Mistakes::of(mutant),
            stock: None,
            unheard: VecDeque::new(),
            open: None,
        }
    }

    /// Consumes the worker and returns its inventory call, if one is still running.
    pub fn lost(self) -> Option<StockCall> {
        self.stock
    }

    /// Returns the next step. An inventory call that the worker abandons is added to `lost` and
    /// continues independently.
    pub fn next(&mut self, now_ms: u64, random: &mut Random, lost: &mut Vec<StockCall>) -> Turn {
        loop {
            if let Some(call) = self.unheard.pop_front() {
                self.open = Some(Open::Ignored);
                return Turn::Calls(call);
            }
            if let Some(call) = self.stock.take() {
                if random.chance(LOST) {
                    let about = call.call.clone();
                    lost.push(call);
                    self.hear(now_ms, &about, Answer::Failed("no answer".into()));
                    continue;
                }
                match call.next() {
                    stock::Turn::Asks((function, arguments)) => {
                        self.stock = Some(call);
                        self.open = Some(Open::Stock);
                        return Turn::Calls(("database", function, arguments));
                    }
                    stock::Turn::Done(answer) => {
                        self.hear(now_ms, &call.call, answer);
                        continue;
                    }
                }
            }
            let calls = match self.execution.next() {
                Step::Done(_) => return Turn::Done,
                Step::Wait(time_ms) => return Turn::Waits(time_ms),
                Step::Calls(calls) => calls,
            };
            // The calls may run concurrently, so any order is possible.
            let Some(call) = choose(random, &calls) else {
                return Turn::Waits(1);
            };
            let order = self.execution.order().clone();
            let made = match self.mistakes.twist(&order, call, now_ms) {
                Twist::Make => call.clone(),
                Twist::Instead(other) => other,
                Twist::Pretend(answer, others) => {
                    self.unheard.extend(others);
                    self.execution.heard(now_ms, call, answer);
                    continue;
                }
            };
            match wired(&order, &made) {
                Some(wired) => {
                    self.open = Some(Open::Own(call.clone(), made));
                    return Turn::Calls(wired);
                }
                None => self.stock = Some(StockCall::new(&order, &made)),
            }
        }
    }

    /// Handles the result of the last call.
    pub fn heard(&mut self, now_ms: u64, heard: &ClientOutcome) {
        match self.open.take() {
            Some(Open::Own(asked, made)) => {
                let answer = answer(&made, heard);
                self.hear(now_ms, &asked, answer);
            }
            Some(Open::Stock) => {
                if let Some(call) = &mut self.stock {
                    call.heard(heard);
                }
            }
            Some(Open::Ignored) | None => {}
        }
    }

    fn hear(&mut self, now_ms: u64, call: &Call, answer: Answer) {
        let order = self.execution.order().clone();
        let (answer, others) = self.mistakes.mishear(&order, call, answer);
        self.unheard.extend(others);
        self.execution.heard(now_ms, call, answer);
    }

    /// Notifies the worker that its wait is over.
    pub fn waited(&mut self, now_ms: u64) {
        self.execution.waited(now_ms);
    }

    /// Requests that the worker finish.
    pub fn stop(&mut self) {
        self.execution.stop();
    }
}
