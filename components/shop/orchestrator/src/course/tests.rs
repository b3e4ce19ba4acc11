use super::*;
use checkout::bindings::bookshop::platform::call_error::Unavailability;
use checkout::bindings::bookshop::shop::types::EventOrder;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// Scripted services. Time advances in rounds, and each round polls every in-flight call once.
struct Script {
    /// For each step, the successive results of its calls: the duration in rounds and a result
    /// keyword.
    answers: RefCell<BTreeMap<char, Vec<(u32, String)>>>,
    clocks: RefCell<[VectorClock; 4]>,
    /// The steps in the order in which they were requested, and the notices.
    log: RefCell<String>,
}

fn letter(work: Work) -> char {
    let place = Work::ALL.iter().position(|other| *other == work);
    ['V', 'F', 'S', 'a', 'b', 'c', 'd', 'e', 'f'][place.expect("the step is in Work::ALL")]
}

impl Script {
    /// Parses a script such as `b:2:rejects b:fails`. An unscripted call takes one round and
    /// accepts.
    fn read(text: &str) -> Self {
        let mut answers: BTreeMap<char, Vec<(u32, String)>> = BTreeMap::new();
        for part in text.split_whitespace() {
            let fields: Vec<&str> = part.split(':').collect();
            let (rounds, word) = match fields[1..] {
                [word] => (1, word),
                [rounds, word] => (rounds.parse().expect("a number"), word),
                _ => panic!("invalid script item {part}"),
            };
            let letter = fields[0].chars().next().expect("a letter");
            answers
                .entry(letter)
                .or_default()
                .push((rounds, word.into()));
        }
        Self {
            answers: RefCell::new(answers),
            clocks: RefCell::new([VectorClock::ZERO; 4]),
            log: RefCell::default(),
        }
    }

    fn answer(&self, work: Work, progress: &Progress, word: &str) -> Result<Answer, EventError> {
        let service = work.service();
        let (name, message) = (service.name().to_owned(), word.to_owned());
        if word == "late" {
            let failure = Failure {
                service: name,
                message,
            };
            return Err(EventError::Call(CallError::DeadlineExceeded(failure)));
        }
        if matches!(word, "dies" | "stopped") {
            return Err(EventError::Call(CallError::Unavailable(Unavailability {
                service: name,
                message,
                maybe_executed: word == "dies",
            })));
        }
        let Work::Event(event) = work else {
            return match word {
                "accepts" => Ok(self.accepted(service, progress)),
                "fails" => Err(EventError::Call(CallError::Cancelled)),
                other => panic!("{other} is not a valid result for init"),
            };
        };
        match word {
            "accepts" => Ok(self.accepted(service, progress)),
            "rejects" => Ok(Answer {
                verdict: Verdict::Rejected(Rejection {
                    code: event.name().into(),
                    message: String::new(),
                    service: service.name().into(),
                }),
                ..self.accepted(service, progress)
            }),
            "fails" => Err(EventError::Call(CallError::Cancelled)),
            "unknown" => Err(EventError::UnknownOrder(String::new())),
            "early" => Err(EventError::OutOfOrder(EventOrder {
                event,
                missing: vec![Event::VerifyUser],
            })),
            "never" => Err(EventError::OutOfOrder(EventOrder {
                event,
                missing: vec![Event::Suggest],
            })),
            other => panic!("unknown result {other}"),
        }
    }

    fn accepted(&self, service: Service, progress: &Progress) -> Answer {
        let own = &mut self.clocks.borrow_mut()[service as usize];
        *own = own.merge(progress.clock).tick(service);
        Answer {
            clock: *own,
            verdict: Verdict::Accepted,
            assessment: None,
            books: Vec::new(),
        }
    }
}

impl Services for Script {
    fn call(&self, work: Work, progress: Progress) -> Call<'_, Result<Answer, EventError>> {
        let letter = letter(work);
        self.log.borrow_mut().push(letter);
        let mut answers = self.answers.borrow_mut();
        let script = answers.get_mut(&letter).filter(|script| !script.is_empty());
        let (rounds, word) = script.map_or((1, "accepts".into()), |script| script.remove(0));
        Box::pin(async move {
            Rounds(rounds).await;
            self.answer(work, &progress, &word)
        })
    }

    fn notice(&self, _: &str) {
        self.log.borrow_mut().push('!');
    }
}

/// A future that stays pending for this many polls.
struct Rounds(u32);

impl Future for Rounds {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        match self.0.checked_sub(1) {
            Some(left) => {
                self.0 = left;
                Poll::Pending
            }
            None => Poll::Ready(()),
        }
    }
}

fn run_script(text: &str) -> (String, Ended) {
    let script = Script::read(text);
    let mut running = Box::pin(run(&script));
    let mut context = Context::from_waker(Waker::noop());
    let ended = (0..1_000).find_map(|_| match running.as_mut().poll(&mut context) {
        Poll::Ready(ended) => Some(ended),
        Poll::Pending => None,
    });
    drop(running);
    (script.log.into_inner(), ended.expect("it ends"))
}

/// Runs a checkout. `expected` lists the requested steps in order, followed by the outcome.
#[track_caller]
fn check(script: &str, expected: &str) {
    let (log, ended) = run_script(script);
    let outcome = match &ended.outcome {
        Ok(Outcome::Approved(_)) => "approved".into(),
        Ok(Outcome::Rejected(rejection)) => format!("rejected by {}", rejection.code),
        Err(CallError::Incompatible(failure)) => {
            format!("{} is wrong: {}", failure.service, failure.message)
        }
        Err(CallError::Unavailable(failure)) => failure.message.clone(),
        Err(CallError::DeadlineExceeded(failure)) => failure.message.clone(),
        Err(error) => format!("{error:?}"),
    };
    assert_eq!(format!("{log} {outcome}"), expected);
}

#[test]
fn approves_when_every_event_is_done() {
    check("", "VFSabcdef approved");
    check("V:9:accepts", "VFSabcdef approved");
    check("a:9:accepts", "VFSabdcef approved");
}

#[test]
fn the_first_rejection_cancels_what_has_not_started() {
    check("a:rejects", "VFSab rejected by verify-items");
    check("b:rejects", "VFSabc rejected by verify-user");
    check("c:rejects", "VFSabcd rejected by verify-card");
    check("d:rejects", "VFSabcd rejected by check-user-fraud");
    check("e:rejects", "VFSabcde rejected by check-card-fraud");
}

#[test]
fn of_rejections_that_overlap_the_earliest_event_decides() {
    check("a:5:rejects b:rejects", "VFSab rejected by verify-items");
    check("c:9:rejects d:rejects", "VFSabcd rejected by verify-card");
}

#[test]
fn a_failure_ends_the_checkout_unless_the_order_is_rejected_anyway() {
    check("F:fails", "VFSab CallError::Cancelled");
    check("c:fails", "VFSabcd CallError::Cancelled");
    check("a:fails b:5:rejects", "VFSab rejected by verify-user");
    check("a:5:rejects b:fails", "VFSab rejected by verify-items");
}

#[test]
fn an_order_that_a_service_lost_is_handed_over_again() {
    check("c:unknown", "VFSabcd!Vcef approved");
    check("e:unknown", "VFSabcde!Fef approved");
    check("a:unknown b:unknown", "VFSab!V!abcdef approved");
}

#[test]
fn a_call_whose_host_died_is_repeated_on_another() {
    check("e:dies e:unknown", "VFSabcde!e!Fef approved");
    check("f:late f:dies", "VFSabcdef!f!f approved");
    for letter in "VFSabcdef".chars() {
        let (_, ended) = run_script(&format!("{letter}:dies"));
        assert!(
            matches!(ended.outcome, Ok(Outcome::Approved(_))),
            "{letter}"
        );
    }
}

#[test]
fn repeats_of_failed_calls_are_bounded() {
    check(&"e:dies ".repeat(4), "VFSabcde!e!e!e dies");
    check("e:late e:late", "VFSabcde!e late");
    check("e:stopped", "VFSabcde stopped");
}

#[test]
fn an_event_that_came_too_early_is_repeated_later() {
    check("b:9:accepts c:early", "VFSabc!cdef approved");
}

#[test]
fn services_that_never_agree_end_the_checkout() {
    check(
        "a:never",
        "VFSab!d transaction-verification is wrong: its prerequisites for verify-items form a cycle",
    );
    check(
        &"c:unknown ".repeat(9),
        "VFSabcd!Vc!Vc!Vc!Vc!Vc!Vc!Vc!Vc transaction-verification is wrong: it refuses to run verify-card: it repeatedly loses the order",
    );
}

#[test]
fn the_final_clock_covers_every_event_and_each_service_that_has_the_order() {
    for script in [
        "",
        "a:5:accepts",
        "c:rejects",
        "a:5:rejects b:rejects",
        "d:fails",
        "e:unknown",
    ] {
        let (_, ended) = run_script(script);
        assert_eq!(
            ended.holders,
            &Service::ALL[1..],
            "all services hold the order after {script}"
        );
        for done in &ended.events {
            assert!(done.clock < ended.clock, "{script}: {done:?}");
        }
    }
}

#[test]
fn a_service_that_did_not_take_the_order_has_nothing_to_forget() {
    let (_, ended) = run_script("F:fails");
    let names: Vec<&str> = ended.holders.iter().map(|holder| holder.name()).collect();
    assert_eq!(names, ["transaction-verification", "suggestions"]);
}

#[test]
fn clocks_tell_the_order_of_events_and_which_of_them_overlap() {
    let (_, ended) = run_script("");
    let clock = |event: Event| {
        let done = ended.events.iter().find(|done| done.event == event);
        done.expect("the event is done").clock
    };
    for event in Event::ALL {
        for before in event.after() {
            assert!(clock(*before) < clock(event), "{before:?} before {event:?}");
        }
    }
    let (c, d) = (clock(Event::VerifyCard), clock(Event::CheckUserFraud));
    assert_eq!(c.partial_cmp(&d), None, "{c:?} and {d:?} are concurrent");
}
