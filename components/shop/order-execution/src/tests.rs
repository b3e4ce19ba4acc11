//! Injects crashes, lost responses, delayed calls and workers that sleep through their lease,
//! between every two calls of every path that an order can take.

mod shop;

use crate::{Answer, Call, Cancellation, Cancelled, Execution, Outcome, Status, Step, Work};
use shop::{COPIES, LEASE_MS, Money, Queued, STOCK, Shop, Trouble};

/// An injected fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    /// The worker crashes.
    Crash,
    /// The call takes effect, but its response is lost.
    LostAnswer,
    /// The call takes effect after this many other calls.
    Late(usize),
    /// The worker sleeps until its lease expires, and other workers handle the order in that time.
    Sleep,
    /// Like `Sleep`, but the worker's clock also stops, so it does not notice.
    Freeze,
    /// The worker is signalled to stop.
    Stop,
    /// The customer cancels the order.
    Cancel,
    /// Like `Cancel`, but the cancellation stalls after this many calls until the order is
    /// finished.
    CancelSlowly(usize),
}

/// The shop, with faults injected at some calls.
struct Run {
    shop: Shop,
    faults: Vec<(usize, Fault)>,
    calls: usize,
    late: Vec<(usize, Call)>,
    cancelling: Vec<Cancellation>,
    is_cancelled: bool,
    work: Work,
}

impl Run {
    fn new(trouble: Trouble, work: Work, faults: &[(usize, Fault)]) -> Self {
        Self {
            shop: Shop::new(trouble),
            faults: faults.to_vec(),
            calls: 0,
            late: Vec::new(),
            cancelling: Vec::new(),
            is_cancelled: false,
            work,
        }
    }

    /// Runs a worker on the order, if it can be leased.
    fn work(&mut self) {
        if let Some((order, lease)) = self.shop.dequeue() {
            let execution = Execution::leased(order, lease, self.work, self.shop.now_ms);
            self.drive(execution);
        }
    }

    /// Runs the recovery of orphaned records.
    fn clear_up(&mut self) {
        if let Some(entry) = self.shop.record.clone() {
            self.drive(Execution::found("order", entry, self.shop.now_ms));
        }
    }

    /// Drives an execution until it ends or its worker crashes.
    fn drive(&mut self, mut execution: Execution) -> Option<Outcome> {
        loop {
            match execution.next() {
                Step::Done(outcome) => return Some(outcome),
                Step::Wait(pause_ms) => {
                    self.shop.now_ms += pause_ms;
                    execution.waited(self.shop.now_ms);
                }
                Step::Calls(calls) => {
                    for call in calls {
                        let answer = self.call(&mut execution, &call)?;
                        execution.heard(self.shop.now_ms, &call, answer);
                    }
                }
            }
        }
    }

    /// Makes a call and injects any scheduled fault. Returns `None` if the worker crashes.
    fn call(&mut self, execution: &mut Execution, call: &Call) -> Option<Answer> {
        let number = self.calls;
        self.calls += 1;
        assert!(
            number < 2_000,
            "the run does not terminate: {call:?} {:?}",
            self.shop
        );
        let (due, late) = self.late.drain(..).partition(|(at, _)| *at <= number);
        self.late = late;
        self.perform_late(due);
        self.shop.now_ms += 1;
        let lost = || Answer::Failed("no answer".into());
        let fault = self.faults.iter().find(|(at, _)| *at == number);
        match fault.map(|(_, fault)| *fault) {
            None => {}
            Some(Fault::Crash) => return None,
            Some(Fault::LostAnswer) => {
                self.shop.perform(call);
                return Some(lost());
            }
            Some(Fault::Late(calls)) => {
                self.late.push((number + calls, call.clone()));
                return Some(lost());
            }
            Some(fault @ (Fault::Sleep | Fault::Freeze)) => {
                let before_ms = self.shop.now_ms;
                self.shop.now_ms += LEASE_MS;
                self.work();
                self.clear_up();
                if fault == Fault::Freeze {
                    self.shop.now_ms = before_ms;
                }
            }
            Some(Fault::Stop) => execution.stop(),
            Some(Fault::Cancel) => self.cancel(Cancellation::default(), usize::MAX),
            Some(Fault::CancelSlowly(calls)) => self.cancel(Cancellation::default(), calls),
        }
        Some(self.shop.perform(call))
    }

    fn perform_late(&mut self, calls: Vec<(usize, Call)>) {
        for (_, call) in calls {
            self.shop.perform(&call);
        }
    }

    fn cancel(&mut self, mut cancellation: Cancellation, calls_max: usize) {
        for _ in 0..calls_max {
            match cancellation.next() {
                Step::Calls(calls) => {
                    let answer = self.shop.perform(&calls[0]);
                    cancellation.heard(&calls[0], answer);
                }
                Step::Wait(_) => panic!("a cancellation never waits"),
                Step::Done(cancelled) => {
                    assert!(!matches!(cancelled, Cancelled::Unknown(_)));
                    self.is_cancelled |= cancelled == Cancelled::Done;
                    return;
                }
            }
        }
        self.cancelling.push(cancellation);
    }

    /// Runs further workers until nothing is left to do.
    fn finish(&mut self) {
        for _ in 0..100 {
            self.work();
            let is_done = matches!(self.shop.queued, Queued::Gone | Queued::Dead);
            if is_done {
                for cancellation in std::mem::take(&mut self.cancelling) {
                    self.cancel(cancellation, usize::MAX);
                }
            }
            if is_done && self.shop.record.is_none() && self.late.is_empty() {
                return;
            }
            if is_done {
                let late = std::mem::take(&mut self.late);
                self.perform_late(late);
                self.clear_up();
            }
            self.shop.now_ms += LEASE_MS;
        }
        panic!("the order never finishes: {:?}", self.shop);
    }

    /// Checks that money, stock and history agree, and that the order took effect at most once.
    /// Returns whether it was executed.
    fn balance(&self) -> bool {
        let shop = &self.shop;
        let stock = if shop.trouble.is_out_of_stock {
            1
        } else {
            STOCK
        };
        let is_completed = match shop.history.last() {
            Some((Status::Completed, _)) => true,
            Some((Status::Failed, _)) => false,
            Some((Status::Processing, _)) => panic!("the order is stuck in processing"),
            // The only worker that ever held the order crashed immediately.
            None => shop.queued != Queued::Dead,
        };
        assert_eq!(shop.available + shop.sold, stock, "no copy is lost");
        assert_eq!(shop.reserved, 0);
        if is_completed {
            let effects = (shop.money, shop.sold, shop.parcels, shop.queued);
            assert_eq!(effects, (Money::Shop, COPIES, 1, Queued::Gone));
            assert!(
                !self.is_cancelled,
                "the cancellation was confirmed to the customer"
            );
        } else {
            assert!(matches!(shop.money, Money::Customer | Money::Refunded));
            assert_eq!((shop.sold, shop.parcels), (0, 0));
        }
        is_completed
    }
}

/// Runs with these faults. Returns whether the order was executed, and the number of calls.
fn run(trouble: Trouble, work: Work, faults: &[(usize, Fault)]) -> (bool, usize) {
    let tried = std::panic::catch_unwind(|| {
        let mut run = Run::new(trouble, work, faults);
        run.finish();
        (run.balance(), run.calls)
    });
    tried.unwrap_or_else(|_| panic!("with {faults:?} at {trouble:?}"))
}

const FAULTS: [Fault; 13] = [
    Fault::Crash,
    Fault::LostAnswer,
    Fault::Late(1),
    Fault::Late(4),
    Fault::Late(1_000),
    Fault::Sleep,
    Fault::Freeze,
    Fault::Stop,
    Fault::Cancel,
    Fault::CancelSlowly(1),
    Fault::CancelSlowly(2),
    Fault::CancelSlowly(3),
    Fault::CancelSlowly(4),
];

const NO_TROUBLE: Trouble = Trouble {
    is_declined: false,
    is_out_of_stock: false,
    is_refused: false,
    networks_down_until_ms: 0,
    attempts_max: 5,
    is_full: false,
};

const WORK: Work = Work {
    duration_ms: 40_000,
    fails: false,
};

/// Tries every fault at every call, and every pair of faults at every pair of calls.
#[track_caller]
fn check(trouble: Trouble, is_completed: bool) {
    let (was_completed, calls) = run(trouble, WORK, &[]);
    assert_eq!(was_completed, is_completed);
    for first in 0..calls {
        for fault in FAULTS {
            let (was_completed, calls) = run(trouble, WORK, &[(first, fault)]);
            let may_fail = matches!(fault, Fault::Cancel | Fault::CancelSlowly(_));
            // An order with a single attempt may lose it.
            let must_complete = is_completed && !may_fail && trouble.attempts_max > 1;
            assert!(was_completed || !must_complete, "{first} {fault:?}");
            assert!(is_completed || !was_completed, "{first} {fault:?}");
            for second in first + 1..calls {
                for other in FAULTS {
                    let faults = [(first, fault), (second, other)];
                    let (was_completed, _) = run(trouble, WORK, &faults);
                    assert!(is_completed || !was_completed, "{faults:?}");
                }
            }
        }
    }
}

#[test]
fn an_order_is_carried_out_once() {
    check(NO_TROUBLE, true);
}

#[test]
fn a_customer_who_cannot_pay_gets_nothing() {
    let is_declined = true;
    check(
        Trouble {
            is_declined,
            ..NO_TROUBLE
        },
        false,
    );
}

#[test]
fn books_that_are_not_there_are_not_sold() {
    let is_out_of_stock = true;
    check(
        Trouble {
            is_out_of_stock,
            ..NO_TROUBLE
        },
        false,
    );
}

#[test]
fn what_the_courier_refuses_is_refunded() {
    let is_refused = true;
    check(
        Trouble {
            is_refused,
            ..NO_TROUBLE
        },
        false,
    );
}

#[test]
fn participants_that_evict_all_they_may_charge_ship_and_refund_once() {
    for (is_refused, is_out_of_stock) in [(false, false), (true, false), (false, true)] {
        let trouble = Trouble {
            is_refused,
            is_out_of_stock,
            is_full: true,
            ..NO_TROUBLE
        };
        check(trouble, !is_refused && !is_out_of_stock);
    }
}

#[test]
fn recovery_ships_a_paid_order_that_waits_for_a_worker() {
    let paid_and_unshipped = (0..20).find_map(|call| {
        let mut run = Run::new(NO_TROUBLE, WORK, &[(call, Fault::Crash)]);
        run.work();
        (run.shop.money == Money::Shop).then_some(run)
    });
    let mut run = paid_and_unshipped.expect("a crash can occur between charging and shipping");
    run.shop.now_ms += LEASE_MS;
    run.clear_up();
    assert_eq!(run.shop.parcels, 1);
    assert!(run.shop.record.is_some(), "the order is still queued");
    run.finish();
    assert!(run.balance());
}

#[test]
fn an_order_waits_for_card_networks_that_are_down() {
    let networks_down_until_ms = 1_090_000;
    check(
        Trouble {
            networks_down_until_ms,
            ..NO_TROUBLE
        },
        true,
    );
}

#[test]
fn an_order_whose_last_attempt_died_leaves_nothing_behind() {
    let attempts_max = 1;
    check(
        Trouble {
            attempts_max,
            ..NO_TROUBLE
        },
        true,
    );
}

#[test]
fn work_that_always_fails_ends_among_the_dead() {
    let work = Work {
        duration_ms: 5,
        fails: true,
    };
    let mut run = Run::new(NO_TROUBLE, work, &[]);
    run.finish();
    assert!(!run.balance());
    assert_eq!((run.shop.queued, run.shop.attempts), (Queued::Dead, 5));
}
