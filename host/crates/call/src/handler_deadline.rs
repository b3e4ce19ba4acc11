//! Deadlines for one HTTP handler call. Time spent waiting for the client does not count against
//! the handler.
//!
//! A handler has `limits.time` to start its response, and the same again for work after the
//! response ends. While it waits for the request body or streams the response, `limits.stall`
//! limits how long a body may be idle. The request and response bodies report their progress here,
//! the router waits here for a timeout, and nested calls get their deadlines from here.

use bookshop_os::Clock;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// Maximum request body stall while other calls wait for the handler's slot. Longer than a gap on a
/// slow network, but short enough that idle clients do not delay active ones.
const STALL_IN_DEMAND_MAX: Duration = Duration::from_secs(1);
/// Interval at which a stalled handler checks whether other calls are waiting.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// The reason why a handler timed out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HandlerTimeout {
    /// The response did not start in time.
    Late,
    /// The request body stalled.
    RequestStalled,
    /// The response body stalled.
    AnswerStalled,
    /// The response was complete, but the work after it did not finish in time.
    Unfinished,
}

/// Deadline state of one call, shared by all its participants.
pub struct HandlerDeadline {
    clock: Arc<dyn Clock>,
    started: Duration,
    time: Duration,
    stall: Duration,
    state: Mutex<State>,
    changed: Notify,
}

struct State {
    stage: Stage,
    request: Request,
    /// Time until the response started. `None` before that.
    latency: Option<Duration>,
    is_written: bool,
}

#[derive(Clone, Copy)]
enum Stage {
    /// The handler must start its response by this time.
    Answering(Duration),
    /// The response is streaming. Holds the time since which the next chunk is awaited, or `None`
    /// while the client consumes one.
    Sending(Option<Duration>),
    /// The response has ended. The handler must finish by this time.
    Finishing(Duration),
}

/// State of the request body.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Request {
    /// The handler is not waiting for data.
    Here,
    /// The handler has been waiting for the next chunk since this time.
    Missing(Duration),
    /// The client aborted the request.
    Broken,
}

impl HandlerDeadline {
    /// Creates the state for a call that began at `started` and must start its response by
    /// `deadline`. `time` and `stall` apply to the later stages.
    #[must_use]
    pub fn new(
        clock: Arc<dyn Clock>,
        started: Duration,
        deadline: Duration,
        time: Duration,
        stall: Duration,
    ) -> Arc<Self> {
        Arc::new(Self {
            clock,
            started,
            time,
            stall,
            state: Mutex::new(State {
                stage: Stage::Answering(deadline),
                request: Request::Here,
                latency: None,
                is_written: false,
            }),
            changed: Notify::new(),
        })
    }

    /// Returns the state that the router attached to a request.
    #[must_use]
    pub fn of<B>(request: &http::Request<B>) -> Option<Arc<Self>> {
        request.extensions().get::<Arc<Self>>().cloned()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut State, Duration)) {
        change(&mut self.lock(), self.clock.monotonic());
        self.changed.notify_one();
    }

    /// Records that the handler is waiting for the next chunk of the request.
    pub fn request_waits(&self) {
        let is_new = self.lock().request == Request::Here;
        if is_new {
            self.change(|state, now| state.request = Request::Missing(now));
        }
    }

    /// Records that a chunk arrived, the body ended, or the handler discarded the rest. The
    /// handler's time limit applies again.
    pub fn request_moves(&self) {
        let is_missing = matches!(self.lock().request, Request::Missing(_));
        if is_missing {
            self.change(|state, now| {
                state.request = Request::Here;
                let renewed = now.saturating_add(self.time);
                match &mut state.stage {
                    Stage::Answering(until) | Stage::Finishing(until) => {
                        *until = renewed.max(*until)
                    }
                    Stage::Sending(missing) => *missing = missing.map(|_| now),
                }
            });
        }
    }

    /// Records that the client aborted its request. Resulting failures are not the handler's fault.
    pub fn request_breaks(&self) {
        self.change(|state, _| state.request = Request::Broken);
    }

    /// Returns whether the client aborted its request.
    #[must_use]
    pub fn is_request_broken(&self) -> bool {
        self.lock().request == Request::Broken
    }

    /// Records the start of the response.
    pub fn answer_begins(&self) {
        self.change(|state, now| {
            state.stage = Stage::Sending(None);
            state.latency = Some(now.saturating_sub(self.started));
        });
    }

    /// Records that the handler has written its whole response, which may still be in transit.
    pub fn answer_is_written(&self) {
        self.lock().is_written = true;
    }

    /// Returns whether the handler has written its whole response.
    #[must_use]
    pub fn is_answer_written(&self) -> bool {
        self.lock().is_written
    }

    /// Records that the client is waiting for the next chunk of the response.
    pub fn answer_waits(&self) {
        let is_new = matches!(self.lock().stage, Stage::Sending(None));
        if is_new {
            self.change(|state, now| state.stage = Stage::Sending(Some(now)));
        }
    }

    /// Records that a response chunk was sent. The time until the next chunk is requested counts
    /// against the client.
    pub fn answer_moves(&self) {
        let is_missing = matches!(self.lock().stage, Stage::Sending(Some(_)));
        if is_missing {
            self.change(|state, _| state.stage = Stage::Sending(None));
        }
    }

    /// Records that the whole response has been sent.
    pub fn answer_ends(&self) {
        self.change(|state, now| state.stage = Stage::Finishing(now.saturating_add(self.time)));
    }

    /// Returns the time until the response started, or `None` before that.
    #[must_use]
    pub fn latency(&self) -> Option<Duration> {
        self.lock().latency
    }

    /// Returns the deadline for a call that the handler makes now.
    #[must_use]
    pub fn deadline(&self) -> Duration {
        let renewed = self.clock.monotonic().saturating_add(self.time);
        let state = self.lock();
        match state.stage {
            Stage::Answering(until) | Stage::Finishing(until) => match state.request {
                Request::Missing(_) => renewed,
                Request::Here | Request::Broken => until,
            },
            Stage::Sending(_) => renewed,
        }
    }

    /// Waits until the handler times out. `is_in_demand` returns whether other calls are waiting
    /// for its slot.
    pub async fn over(&self, is_in_demand: impl Fn() -> bool) -> HandlerTimeout {
        loop {
            let (over, mut until) = self.end(&is_in_demand);
            let now = self.clock.monotonic();
            if until <= now {
                return over;
            }
            if over == HandlerTimeout::RequestStalled {
                until = until.min(now.saturating_add(LOOK_EVERY));
            }
            tokio::select! {
                () = self.changed.notified() => {}
                () = self.clock.sleep_until(until) => {}
            }
        }
    }

    /// Returns the next timeout and its time, assuming no further progress.
    fn end(&self, is_in_demand: &impl Fn() -> bool) -> (HandlerTimeout, Duration) {
        let state = self.lock();
        if let Request::Missing(since) = state.request {
            let stall = match is_in_demand() {
                true => self.stall.min(STALL_IN_DEMAND_MAX),
                false => self.stall,
            };
            return (HandlerTimeout::RequestStalled, since.saturating_add(stall));
        }
        match state.stage {
            Stage::Answering(until) => (HandlerTimeout::Late, until),
            Stage::Sending(Some(since)) => (
                HandlerTimeout::AnswerStalled,
                since.saturating_add(self.stall),
            ),
            // The code that sends the response detects a stalled client.
            Stage::Sending(None) => (HandlerTimeout::AnswerStalled, Duration::MAX),
            Stage::Finishing(until) => (HandlerTimeout::Unfinished, until),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::fake::ManualClock;
    use bookshop_os::task::yield_now;

    /// An action, preceded by a delay in half seconds.
    type Step = (u64, fn(&HandlerDeadline));

    const TIME: Duration = Duration::from_secs(5);
    const STALL: Duration = Duration::from_secs(60);

    /// Runs the steps, then checks the timeout and the seconds from the last step until it fires.
    async fn check(steps: &[Step], is_in_demand: bool, expected: (HandlerTimeout, u64)) {
        let clock = Arc::new(ManualClock::default());
        let pace = HandlerDeadline::new(
            Arc::clone(&clock) as Arc<dyn Clock>,
            Duration::ZERO,
            TIME,
            TIME,
            STALL,
        );
        let over = pace.over(|| is_in_demand);
        tokio::pin!(over);
        let mut pass = async |half_seconds: u64| {
            for passed in 0..half_seconds {
                tokio::select! {
                    biased;
                    over = &mut over => return Some((over, passed)),
                    // Yield often enough for the sleep to wake and the wait to continue.
                    () = async { for _ in 0..8 { yield_now().await } } => {}
                }
                clock.advance(Duration::from_millis(500));
            }
            None
        };
        for (half_seconds, step) in steps {
            assert_eq!(pass(*half_seconds).await, None);
            step(&pace);
        }
        let (over, half_seconds) = pass(1_000).await.expect("it ends");
        assert_eq!((over, half_seconds), (expected.0, expected.1 * 2));
    }

    #[tokio::test]
    async fn an_answer_has_to_begin_in_time() {
        check(&[], false, (HandlerTimeout::Late, 5)).await;
        check(
            &[(4, |pace| pace.request_moves())],
            false,
            (HandlerTimeout::Late, 3),
        )
        .await;
    }

    #[tokio::test]
    async fn the_time_in_which_a_handler_waits_for_its_client_is_not_its_own() {
        let slow: &[Step] = &[
            (2, |pace| pace.request_waits()),
            (100, |pace| pace.request_moves()),
            (0, |pace| pace.request_waits()),
            (100, |pace| pace.request_moves()),
        ];
        check(slow, false, (HandlerTimeout::Late, 5)).await;
        check(&slow[..1], false, (HandlerTimeout::RequestStalled, 60)).await;
        check(&slow[..1], true, (HandlerTimeout::RequestStalled, 1)).await;
    }

    #[tokio::test]
    async fn an_answer_may_take_as_long_as_it_moves_and_what_comes_after_it_has_its_own_time() {
        let streams: &[Step] = &[
            (2, |pace| pace.answer_begins()),
            (2, |pace| pace.answer_waits()),
            (100, |pace| pace.answer_moves()),
            (500, |pace| pace.answer_waits()),
            (100, |pace| pace.answer_ends()),
        ];
        check(streams, true, (HandlerTimeout::Unfinished, 5)).await;
        check(&streams[..2], true, (HandlerTimeout::AnswerStalled, 60)).await;
    }
}
