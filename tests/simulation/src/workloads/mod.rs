//! What clients do, and models of what the services promise: written from their interfaces, and knowing nothing of how they work.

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

use bookshop_host::simulation::{Random, Request, Workload};
use clap::ValueEnum;
use serde_json::Value;

/// The workloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Orders come into the queue, and workers carry them out or not.
    Queue,
    /// Keys and values.
    Database,
    /// The same, and a few large values that are overwritten again and again, beside a queue that nobody uses.
    Overwrites,
    /// Decisions are recorded, and approved orders go on to the queue, where nobody takes them.
    Orders,
    /// The same, with workers.
    Shop,
    /// Orders are carried out, from the decision to the parcel, or cancelled.
    Flow,
    /// The same, with a deliberate bug of the coordinator.
    #[value(skip)]
    Mistaken(Mutant),
    /// Two counters with timers and messages.
    Counter,
    /// The cluster's own state: files, and hosts that take turns with them.
    Control,
    /// Keys and values that expire.
    Store,
    /// The demonstration of the first day of a course, again and again.
    Day1,
    /// The two counters, which other versions take the place of that keep counts in another form.
    Upgrade,
    /// A divided service that gets more partitions.
    Partitions,
}

impl Kind {
    /// Those that seeds take turns with.
    pub const TURNS: [Self; 6] = [
        Self::Queue,
        Self::Database,
        Self::Orders,
        Self::Shop,
        Self::Counter,
        Self::Control,
    ];

    /// The one that a seed runs if nothing else is asked for.
    pub fn of_seed(seed: u64) -> Self {
        let turns = Self::TURNS.len() as u64;
        match Self::TURNS[(seed % turns) as usize] {
            // In three of eight turns, with another number of hosts each.
            Self::Counter if matches!(seed / turns % 8, 1..=3) => Self::Upgrade,
            // With one host, and with three.
            Self::Database if matches!(seed / turns % 8, 1 | 6) => Self::Overwrites,
            Self::Orders if matches!(seed / turns % 8, 1 | 6) => Self::Store,
            Self::Shop if matches!(seed / turns % 8, 1 | 3 | 6) => Self::Flow,
            kind => kind,
        }
    }

    /// Its name on the command line.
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
        }
    }

    /// How many calls it takes until much has happened.
    pub fn calls(self) -> u64 {
        match self {
            // An order takes about 25.
            Self::Flow | Self::Mistaken(_) => 800,
            // A demonstration takes about thirty, all of one client.
            Self::Day1 => 600,
            _ => 200,
        }
    }

    /// A new one, of which nothing has happened yet.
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
            Self::Store => Box::new(store::Store::default()),
            Self::Day1 => Box::new(day1::Day1::default()),
        }
    }
}

/// A call; two of three have an idempotency key.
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

/// One of some things.
fn choose<'a, T>(random: &mut Random, things: &'a [T]) -> Option<&'a T> {
    things.get(random.below(things.len() as u64) as usize)
}

/// Nothing, if both are the same.
fn same(what: impl FnOnce() -> String, actual: &Value, expected: &Value) -> Result<(), String> {
    if actual == expected {
        return Ok(());
    }
    Err(format!(
        "{}: {actual}, where the model has {expected}",
        what()
    ))
}
