//! The daemon: takes orders from the queue while workers are free, and executes them concurrently.

use crate::SERVICE;
use crate::bindings::bookshop::platform::context;
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::settings::Settings;
use crate::stop::{self, Stop};
use crate::{queue, recovery, services, work};
use checkout::InWords;
use futures_util::future::{FutureExt, LocalBoxFuture};
use futures_util::stream::{FuturesUnordered, StreamExt};
use order_execution::{Answer, Call, Execution, Lease, Order, Outcome, Step};

/// The completion of one of the daemon's tasks.
enum Event {
    /// An order was dequeued, or `None` if dequeuing has stopped.
    Taken(Option<(Order, Lease)>),
    /// An execution ended, with any outcome.
    Executed,
    /// The recovery task ended.
    Recovered,
}

/// Runs until the host requests a stop and no work is in flight.
pub async fn run(settings: Settings) {
    let stop = Stop::new();
    let mut under_way: FuturesUnordered<LocalBoxFuture<'_, Event>> = FuturesUnordered::new();
    let take = || queue::next(stop.clone()).map(Event::Taken).boxed_local();
    let recovery = recovery::run(stop.clone(), settings.recovery_ms);
    under_way.push(recovery.map(|()| Event::Recovered).boxed_local());
    let mut busy = 0;
    if busy < settings.workers {
        under_way.push(take());
    }
    while let Some(event) = under_way.next().await {
        match event {
            Event::Taken(Some((order, lease))) => {
                let work = work::of(&settings, &order.id, lease.token);
                let execution = Execution::leased(order, lease, work, context::now_ms());
                let executed = execute(execution, stop.clone());
                under_way.push(executed.map(|()| Event::Executed).boxed_local());
                busy += 1;
                if busy < settings.workers {
                    under_way.push(take());
                }
            }
            Event::Executed => {
                // No dequeue was pending while all workers were busy.
                if busy == settings.workers {
                    under_way.push(take());
                }
                busy -= 1;
            }
            Event::Taken(None) | Event::Recovered => {}
        }
    }
}

/// Executes an order that a worker has leased.
async fn execute(execution: Execution, stop: Stop) {
    let order_id = execution.order().id.clone();
    let (level, text) = match drive(execution, &stop).await {
        Outcome::Completed => (Level::Info, "completed".into()),
        Outcome::Failed(reason) => (Level::Info, format!("failed: {reason}")),
        Outcome::Returned(reason) => (Level::Warn, format!("will be retried later: {reason}")),
        Outcome::Left(reason) => (Level::Warn, format!("left to other workers: {reason}")),
    };
    log(level, SERVICE, &format!("order {order_id}: {text}"));
}

/// Drives an execution until it is done.
pub async fn drive(mut execution: Execution, stop: &Stop) -> Outcome {
    let mut is_told = false;
    let mut problem = String::new();
    loop {
        if stop.is_wanted() && !is_told {
            is_told = true;
            execution.stop();
        }
        match execution.next() {
            Step::Calls(calls) => {
                let order = execution.order().clone();
                let answers = calls
                    .iter()
                    .map(async |call| (call, answer(&order, call).await));
                let mut answers: FuturesUnordered<_> = answers.collect();
                while let Some((call, answer)) = answers.next().await {
                    if let Answer::Failed(reason) = &answer {
                        report(&order.id, &mut problem, reason);
                    }
                    execution.heard(context::now_ms(), call, answer);
                }
            }
            Step::Wait(time_ms) => {
                // Once the daemon is stopping, waits are no longer cut short.
                if is_told {
                    stop::pass(time_ms).await;
                } else {
                    stop.wait(time_ms).await;
                }
                execution.waited(context::now_ms());
            }
            Step::Done(outcome) => return outcome,
        }
    }
}

async fn answer(order: &Order, call: &Call) -> Answer {
    let answer = services::perform(order, call).await;
    answer.unwrap_or_else(|error| Answer::Failed(InWords(&error).to_string()))
}

/// Logs why an order is blocked. Repeats of the same reason are logged only once.
fn report(order_id: &str, problem: &mut String, reason: &str) {
    if problem != reason {
        reason.clone_into(problem);
        log(
            Level::Warn,
            SERVICE,
            &format!("order {order_id} is waiting: {reason}"),
        );
    }
}
