//! Client workloads, and models of the services' guarantees. The models are based only on the
//! interfaces, not on the implementations.

mod bank;
mod control;
mod control_files;
mod control_model;
mod control_turns_model;
mod counter;
mod database;
mod database_model;
mod day1;
mod flow;
mod ledger;
mod orders;
mod orders_model;
mod queue;
mod queue_model;
mod shop;
mod store;

pub use flow::Mutant;

use bookshop_simulator::{Random, Request, Workload};
use clap::ValueEnum;
use serde_json::Value;

/// The workloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Orders are enqueued, and workers may or may not execute them.
    Queue,
    /// Keys and values.
    Database,
    /// Like `database`, plus a few large values that are overwritten repeatedly, next to an idle
    /// queue.
    Overwrites,
    /// Decisions are recorded, and approved orders are enqueued but never dequeued.
    Orders,
    /// Like `orders`, with workers.
    Shop,
    /// Orders are executed from decision to shipment, or cancelled.
    Flow,
    /// Like `flow`, with a deliberate coordinator bug.
    #[value(skip)]
    Mistaken(Mutant),
    /// Two counters with timers and messages.
    Counter,
    /// The cluster's control state: cluster files, and hosts that take turns switching to them.
    Control,
    /// Keys and values that expire.
    Store,
    /// The first-day course demo, run repeatedly.
    Day1,
    /// The two counters, upgraded to versions that store counts in a different format.
    Upgrade,
    /// A partitioned service that gains partitions.
    Partitions,
    /// Transfers and audits in a SQL database.
    Bank,
}

impl Kind {
    /// The workloads that the seeds cycle through.
    pub const TURNS: [Self; 6] = [
        Self::Queue,
        Self::Database,
        Self::Orders,
        Self::Shop,
        Self::Counter,
        Self::Control,
    ];

    /// Returns a seed's default workload.
    pub fn of_seed(seed: u64) -> Self {
        let turns = Self::TURNS.len() as u64;
        match Self::TURNS[(seed % turns) as usize] {
            // In three of eight cycles, each with a different number of hosts.
            Self::Counter if matches!(seed / turns % 8, 1..=3) => Self::Upgrade,
            // With one host, and with three.
            Self::Database if matches!(seed / turns % 8, 1 | 6) => Self::Overwrites,
            Self::Orders if matches!(seed / turns % 8, 1 | 6) => Self::Store,
            Self::Shop if matches!(seed / turns % 8, 1 | 3 | 6) => Self::Flow,
            kind => kind,
        }
    }

    /// Returns the workload's command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::Database => "database",
            Self::Overwrites => "overwrites",
            Self::Orders => "orders",
            Self::Shop => "shop",
            Self::Flow | Self::Mistaken(_) => "flow",
            Self::Counter => "counter",
            Self::Control => "control",
            Self::Store => "store",
            Self::Day1 => "day1",
            Self::Upgrade => "upgrade",
            Self::Partitions => "partitions",
            Self::Bank => "bank",
        }
    }

    /// Returns the number of calls that this workload needs to exercise enough behaviour.
    pub fn calls(self) -> u64 {
        match self {
            // An order takes about 25 calls.
            Self::Flow | Self::Mistaken(_) => 800,
            // A demo takes about thirty calls, all from one client.
            Self::Day1 => 600,
            // A transaction takes about six calls, and more while it waits for the lock.
            Self::Bank => 400,
            _ => 200,
        }
    }

    /// Creates the workload in its initial state.
    pub fn begin(self, clients: usize, calls: u64) -> Box<dyn Workload> {
        match self {
            Self::Queue => Box::new(queue::Queue::new(clients)),
            Self::Database => Box::new(database::Database::default()),
            Self::Overwrites => Box::new(database::Database::overwriting()),
            Self::Orders => Box::new(shop::Shop::new(clients, shop::Workers::None)),
            Self::Shop => Box::new(shop::Shop::new(clients, shop::Workers::Some)),
            Self::Flow => Box::new(flow::Flow::new(clients, calls, None)),
            Self::Mistaken(mutant) => Box::new(flow::Flow::new(clients, calls, Some(mutant))),
            Self::Counter => Box::new(counter::Counter::default()),
            Self::Upgrade => Box::new(counter::Counter::upgraded()),
            Self::Control => Box::new(control::Control::new(clients)),
            Self::Partitions => Box::new(ledger::Ledger::default()),
            Self::Bank => Box::new(bank::Bank::default()),
            Self::Store => Box::new(store::Store::default()),
            Self::Day1 => Box::new(day1::Day1::default()),
        }
    }
}

/// Builds a call. Two in three have an idempotency key.
fn request(
    random: &mut Random,
    service: &str,
    function: &str,
    arguments: Value,
    next_key: &mut u64,
) -> Request {
    let key = random.chance(660).then(|| {
        *next_key += 1;
        format!("key-{next_key}")
    });
    Request {
        service: service.into(),
        interface: format!("bookshop:shop/{service}"),
        function: function.into(),
        arguments,
        key,
    }
}

/// Picks a random element.
fn choose<'a, T>(random: &mut Random, things: &'a [T]) -> Option<&'a T> {
    things.get(random.below(things.len() as u64) as usize)
}

/// Returns an error if `actual` differs from `expected`.
fn same(what: impl FnOnce() -> String, actual: &Value, expected: &Value) -> Result<(), String> {
    if actual == expected {
        return Ok(());
    }
    Err(format!(
        "{}: got {actual}, but the model expects {expected}",
        what()
    ))
}
