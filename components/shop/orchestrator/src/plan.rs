//! Schedules the steps of a checkout according to the partial order of its events.
//!
//! The plan is pure: it receives completions and returns the steps that may start. The services
//! enforce the same order themselves and may be stricter. An event that a service refuses waits for
//! the missing prerequisites.

use crate::retry::should_retry;
use checkout::Service;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::Event;

/// Maximum number of repeated steps per checkout. Otherwise a service that keeps losing orders
/// would occupy the checkout until its deadline. A host that dies or comes back can cost one repeat
/// per event.
const REPEATS_MAX: u32 = 8;

/// One call of a checkout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Sending the order to a service.
    Init(Service),
    /// An event.
    Event(Event),
}

impl Work {
    /// All steps. Steps that are ready together start in this order.
    pub const ALL: [Self; 9] = [
        Self::Init(Service::TransactionVerification),
        Self::Init(Service::FraudDetection),
        Self::Init(Service::Suggestions),
        Self::Event(Event::VerifyItems),
        Self::Event(Event::VerifyUser),
        Self::Event(Event::VerifyCard),
        Self::Event(Event::CheckUserFraud),
        Self::Event(Event::CheckCardFraud),
        Self::Event(Event::Suggest),
    ];

    /// Returns the service that performs the step.
    pub fn service(self) -> Service {
        match self {
            Self::Init(service) => service,
            Self::Event(event) => event.service(),
        }
    }

    /// Returns the index in [`Work::ALL`].
    fn place(self) -> usize {
        match self {
            Self::Init(service) => service as usize - 1,
            Self::Event(event) => event as usize + 3,
        }
    }
}

/// The state of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    Running,
    Done,
}

/// There were too many retries, so the checkout must fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GivenUp;

/// The progress of a checkout.
#[derive(Debug)]
pub struct Plan {
    states: [State; Work::ALL.len()],
    /// Extra dependencies demanded by services: the first event must run after the second.
    demanded: Vec<(Event, Event)>,
    repeats_left: u32,
    /// Number of retries of each step after failed calls.
    retries: [u32; Work::ALL.len()],
    is_stopped: bool,
}

impl Plan {
    /// Creates a plan in which nothing has started.
    pub fn new() -> Self {
        Self {
            states: [State::Waiting; Work::ALL.len()],
            demanded: Vec::new(),
            repeats_left: REPEATS_MAX,
            retries: [0; Work::ALL.len()],
            is_stopped: false,
        }
    }

    /// Starts and returns the next step that is ready, if any.
    pub fn start(&mut self) -> Option<Work> {
        let work = Work::ALL.into_iter().find(|work| self.may_start(*work))?;
        self.states[work.place()] = State::Running;
        Some(work)
    }

    /// Marks a step as done.
    pub fn finish(&mut self, work: Work) {
        self.states[work.place()] = State::Done;
    }

    /// Handles a service that did not have the order: schedules resending the order, followed by
    /// the event.
    ///
    /// # Errors
    /// [`GivenUp`].
    pub fn repeat(&mut self, event: Event) -> Result<(), GivenUp> {
        self.states[Work::Event(event).place()] = State::Waiting;
        let handover = &mut self.states[Work::Init(event.service()).place()];
        // Another event may have failed the same way, so the order may already be in flight.
        if *handover == State::Done {
            *handover = State::Waiting;
        }
        self.count_repeat()
    }

    /// Reschedules an event that the service refused, to run after the events in `missing`.
    ///
    /// # Errors
    /// [`GivenUp`].
    pub fn postpone(&mut self, event: Event, missing: &[Event]) -> Result<(), GivenUp> {
        self.states[Work::Event(event).place()] = State::Waiting;
        self.demanded
            .extend(missing.iter().map(|&before| (event, before)));
        self.count_repeat()
    }

    /// Reschedules a step whose call failed, if a retry can help.
    ///
    /// # Errors
    /// [`GivenUp`].
    pub fn retry(&mut self, work: Work, error: &CallError) -> Result<(), GivenUp> {
        let retries = &mut self.retries[work.place()];
        if !should_retry(error, *retries) {
            return Err(GivenUp);
        }
        *retries += 1;
        self.states[work.place()] = State::Waiting;
        Ok(())
    }

    /// Prevents any further steps from starting.
    pub fn stop(&mut self) {
        self.is_stopped = true;
    }

    /// Returns whether every event is done.
    pub fn is_complete(&self) -> bool {
        Event::ALL
            .into_iter()
            .all(|event| self.is_done(Work::Event(event)))
    }

    /// Returns whether a step is done.
    pub fn is_done(&self, work: Work) -> bool {
        self.states[work.place()] == State::Done
    }

    fn may_start(&self, work: Work) -> bool {
        if self.is_stopped || self.states[work.place()] != State::Waiting {
            return false;
        }
        let Work::Event(event) = work else {
            return true;
        };
        let is_done = |event: &Event| self.is_done(Work::Event(*event));
        let mut demanded = self.demanded.iter().filter(|(after, _)| *after == event);
        self.is_done(Work::Init(event.service()))
            && event.after().iter().all(is_done)
            && demanded.all(|(_, before)| is_done(before))
    }

    fn count_repeat(&mut self) -> Result<(), GivenUp> {
        self.repeats_left = self.repeats_left.checked_sub(1).ok_or(GivenUp)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
