//! Runs a checkout: requests each event as soon as its prerequisites are met, until all are done or
//! one ends the checkout.
//!
//! Independent of how services are called ([`Services`]) and of the dependencies between events
//! ([`Plan`]).

use crate::in_flight::{Call, InFlight};
use crate::plan::{GivenUp, Plan, Work};
use checkout::bindings::bookshop::platform::call_error::{CallError, Failure};
use checkout::bindings::bookshop::shop::types::{
    Assessment, Book, Done, Event, EventError, Outcome, Progress, Rejection, VectorClock, Verdict,
};
use checkout::{InWords, Service};

/// A service's response to one step of the checkout.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    /// The service's clock.
    pub clock: VectorClock,
    /// The service's verdict on the order. Accepted for steps that make no judgement.
    pub verdict: Verdict,
    /// The fraud model's assessment, if the step uses the model.
    pub assessment: Option<Assessment>,
    /// Suggested books, if the step requests them.
    pub books: Vec<Book>,
}

/// The services involved in one order's checkout.
pub trait Services {
    /// Requests one step of the checkout.
    fn call(&self, work: Work, progress: Progress) -> Call<'_, Result<Answer, EventError>>;

    /// Logs a problem that does not stop the checkout.
    fn notice(&self, text: &str);
}

/// A finished checkout.
#[derive(Debug, PartialEq)]
pub struct Ended {
    /// The outcome, or the error that prevented one.
    pub outcome: Result<Outcome, CallError>,
    /// The orchestrator's final clock.
    pub clock: VectorClock,
    /// The completed events, in the order in which their responses arrived.
    pub events: Vec<Done>,
    /// The fraud model's assessment, if it ran.
    pub assessment: Option<Assessment>,
    /// The services that hold the order.
    pub holders: Vec<Service>,
}

/// Runs all events of an order.
///
/// No new calls start after the first rejection or failure, but calls in flight are awaited. Their
/// clocks must be merged into the final clock. Also, if several events reject the order, the
/// earliest in the list wins, so that identical orders get identical rejections.
pub async fn run(services: &impl Services) -> Ended {
    let mut course = Course::new();
    let mut in_flight = InFlight::new();
    loop {
        while let Some(work) = course.plan.start() {
            course.tick();
            in_flight.push(work, services.call(work, course.progress.clone()));
        }
        let Some((work, answer)) = in_flight.next().await else {
            return course.end();
        };
        match answer {
            Ok(answer) => course.done(work, answer),
            Err(error) => course.not_done(work, error, services),
        }
    }
}

struct Course {
    plan: Plan,
    progress: Progress,
    rejection: Option<(Event, Rejection)>,
    failure: Option<CallError>,
    books: Vec<Book>,
    assessment: Option<Assessment>,
}

impl Course {
    /// Creates the state for a newly received order.
    fn new() -> Self {
        Self {
            plan: Plan::new(),
            progress: Progress {
                clock: VectorClock::ZERO.tick(Service::Orchestrator),
                done: Vec::with_capacity(Event::ALL.len()),
            },
            rejection: None,
            failure: None,
            books: Vec::new(),
            assessment: None,
        }
    }

    /// Advances the clock. Every sent request and received response is an event at the
    /// orchestrator.
    fn tick(&mut self) {
        self.progress.clock = self.progress.clock.tick(Service::Orchestrator);
    }

    fn done(&mut self, work: Work, answer: Answer) {
        self.plan.finish(work);
        self.progress.clock = self.progress.clock.merge(answer.clock);
        self.tick();
        let Work::Event(event) = work else {
            return;
        };
        self.progress.done.push(Done {
            event,
            clock: answer.clock,
        });
        if let Verdict::Rejected(rejection) = answer.verdict {
            self.plan.stop();
            if self
                .rejection
                .as_ref()
                .is_none_or(|(first, _)| event < *first)
            {
                self.rejection = Some((event, rejection));
            }
        }
        self.assessment = self.assessment.take().or(answer.assessment);
        self.books.extend(answer.books);
    }

    fn not_done(&mut self, work: Work, error: EventError, services: &impl Services) {
        self.tick();
        let (name, result) = match (work, &error) {
            (Work::Event(event), EventError::UnknownOrder(_)) => {
                (event.name(), self.plan.repeat(event))
            }
            (Work::Event(event), EventError::OutOfOrder(order)) => {
                (event.name(), self.plan.postpone(event, &order.missing))
            }
            (Work::Event(event), EventError::Call(error)) => {
                (event.name(), self.plan.retry(work, error))
            }
            (Work::Init(_), EventError::Call(error)) => ("init", self.plan.retry(work, error)),
            (Work::Init(_), _) => ("init", Err(GivenUp)),
        };
        let service = work.service().name();
        match (result, error) {
            (Ok(()), EventError::UnknownOrder(_)) => services.notice(&format!(
                "{service} does not have the order; resending it before {name}"
            )),
            (Ok(()), EventError::Call(error)) => {
                services.notice(&format!("retrying {name}: {}", InWords(&error)));
            }
            (Ok(()), _) => services.notice(&format!("{service} postponed {name}")),
            (Err(GivenUp), EventError::Call(error)) => self.fail(error),
            (Err(GivenUp), error) => self.fail(CallError::Incompatible(Failure {
                service: service.into(),
                message: format!("it refuses to run {name}: {}", in_words(&error)),
            })),
        }
    }

    fn fail(&mut self, error: CallError) {
        self.plan.stop();
        self.failure.get_or_insert(error);
    }

    /// Finishes the checkout once nothing is in flight and nothing can start.
    fn end(mut self) -> Ended {
        self.tick();
        let outcome = match (self.rejection, self.failure) {
            (Some((_, rejection)), _) => Ok(Outcome::Rejected(rejection)),
            (None, Some(error)) => Err(error),
            (None, None) if self.plan.is_complete() => Ok(Outcome::Approved(self.books)),
            (None, None) => Err(stuck(&self.plan)),
        };
        let has_order = |service: &Service| {
            *service != Service::Orchestrator && self.plan.is_done(Work::Init(*service))
        };
        Ended {
            outcome,
            clock: self.progress.clock,
            events: self.progress.done,
            assessment: self.assessment,
            holders: Service::ALL.into_iter().filter(has_order).collect(),
        }
    }
}

/// Returns the error for an unsatisfiable event order demanded by the services.
fn stuck(plan: &Plan) -> CallError {
    let is_left = |event: &Event| !plan.is_done(Work::Event(*event));
    let left = Event::ALL
        .into_iter()
        .find(is_left)
        .unwrap_or(Event::Suggest);
    CallError::Incompatible(Failure {
        service: left.service().name().into(),
        message: format!("its prerequisites for {} form a cycle", left.name()),
    })
}

fn in_words(error: &EventError) -> String {
    match error {
        EventError::Call(error) => InWords(error).to_string(),
        EventError::UnknownOrder(_) => "it repeatedly loses the order".into(),
        EventError::OutOfOrder(order) => {
            let missing: Vec<&str> = order.missing.iter().map(|event| event.name()).collect();
            format!("it repeatedly reports {} as missing", missing.join(", "))
        }
    }
}

#[cfg(test)]
mod tests;
