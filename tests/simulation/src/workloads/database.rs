//! Clients read and write a few keys, individually and in transactions. Each result must match the
//! model at its position in the command order.
//!
//! Some keys are only used in single-key calls. Their client-observed history is also checked for
//! linearizability, without using the command order.

use super::database_model::DatabaseModel;
use super::{choose, request, same};
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, Workload,
};
use linearizability::register::{Begun, Registers};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const SERVICE: &str = "database";
const INTERFACE: &str = "bookshop:shop/database";

/// Number of keys. Small, so that clients contend.
const KEYS: u64 = 12;
/// Number of keys for single-key calls. Even smaller: the linearizability search is slow with many
/// concurrent calls on one key.
const REGISTERS: u64 = 3;
/// For the overwriting workload: the per-mille share of calls that overwrite large values, the
/// values per call, and their size. One run writes about a hundred times the stored size.
const OVERWRITES: u32 = 700;
const OVERWRITTEN: u64 = 12;
const OVERWRITTEN_BYTES: usize = 3_000;

/// Per-mille share of seeds that load extra keys, and of calls that load them until all exist.
const LOADING: u32 = 500;
const LOADS: u32 = 300;
/// Upper bound on the base-2 logarithm of the number of loaded keys, and their approximate total
/// size.
const LOADED_DOUBLINGS: u64 = 11;
const LOADED_BYTES: u64 = 60_000;
/// Value sizes, one of which each seed uses.
const LOADED_VALUES: [u64; 4] = [0, 3, 40, 900];
/// Approximate limit for one `load` call. The logs of simulated hosts do not accept large entries.
const LOAD_BYTES: u64 = 8_000;

/// Loads otherwise unused keys, so that states vary in size: almost empty, many tiny keys, or a few
/// large values.
struct Loading {
    next: u64,
    keys: u64,
    value_bytes: u64,
}

impl Loading {
    /// Draws the parameters for one seed.
    fn draw(random: &mut Random) -> Self {
        let value_bytes = choose(random, &LOADED_VALUES).copied().unwrap_or(0);
        let keys = 1 << random.below(LOADED_DOUBLINGS);
        let keys = keys.min(LOADED_BYTES / (value_bytes + 20));
        Self {
            next: 0,
            keys: if random.chance(LOADING) { keys } else { 0 },
            value_bytes,
        }
    }

    /// Returns the next pairs to load, or `None` if all are loaded or the rest is deferred.
    fn next(&mut self, random: &mut Random) -> Option<Value> {
        if self.next >= self.keys || !random.chance(LOADS) {
            return None;
        }
        let count = LOAD_BYTES / (self.value_bytes + 20);
        let first = self.next;
        self.next = self.keys.min(first + count);
        let pair = |number: u64| {
            let value = vec![number % 256; self.value_bytes as usize];
            json!({ "key": format!("loaded/{number}"), "value": value })
        };
        Some((first..self.next).map(pair).collect())
    }
}

/// The workload.
#[derive(Default)]
pub struct Database {
    loading: Option<Loading>,
    model: DatabaseModel,
    next_key: u64,
    registers: Registers,
    /// Each client's in-flight call on a register key.
    begun: BTreeMap<usize, Begun>,
    is_overwriting: bool,
}

fn key(random: &mut Random) -> String {
    let prefix = choose(random, &["stock/", "stock-", "é/"])
        .copied()
        .unwrap_or_default();
    format!("{prefix}{}", random.below(KEYS / 3))
}

fn value(random: &mut Random) -> Value {
    if random.chance(15) {
        // Too large to be stored inline with its key.
        let byte = random.below(256);
        return json!(vec![byte; 1_100]);
    }
    if random.chance(600) {
        return json!(random.below(20).to_le_bytes());
    }
    let bytes: Vec<u64> = (0..random.below(6)).map(|_| random.below(256)).collect();
    json!(bytes)
}

impl Database {
    /// Creates a workload that mostly overwrites a few large values, next to an idle service.
    pub fn overwriting() -> Self {
        Self {
            is_overwriting: true,
            ..Self::default()
        }
    }

    fn overwrite(random: &mut Random) -> Value {
        let set = |number: u64| {
            let value = vec![random.below(256); OVERWRITTEN_BYTES];
            json!({ "set": { "key": format!("large/{number}"), "value": value } })
        };
        let operations: Vec<Value> = (0..OVERWRITTEN).map(set).collect();
        json!([[], operations, []])
    }

    /// Returns a single-key call on a register key.
    fn register(&self, random: &mut Random) -> (&'static str, Value) {
        let key = format!("register/{}", random.below(REGISTERS));
        match random.below(100) {
            0..40 => ("get", json!([key])),
            40..65 => ("set", json!([key, value(random)])),
            65..72 => ("update", json!([key, value(random)])),
            72..80 => ("delete", json!([key])),
            _ => {
                let expected = self.revision(random, &key);
                let value = random.chance(800).then(|| value(random));
                ("compare-and-swap", json!([key, expected, value]))
            }
        }
    }

    /// Picks a revision that a client might expect.
    fn revision(&self, random: &mut Random, key: &str) -> Option<u64> {
        if random.chance(700) {
            return self.model.revision_of(key);
        }
        Some(random.below(self.model.revision() + 2))
    }

    fn condition(&self, random: &mut Random) -> Value {
        let key = key(random);
        let test = match random.below(5) {
            0 => json!("exists"),
            1 => json!("absent"),
            2 => json!({ "at-revision": self.revision(random, &key).unwrap_or(0) }),
            3 => json!({ "equals": value(random) }),
            _ => json!({ "at-least": random.below(10) }),
        };
        json!({ "key": key, "test": test })
    }

    fn operations(random: &mut Random) -> Value {
        let count = random.below(4);
        let operation = |random: &mut Random| {
            let key = key(random);
            match random.below(5) {
                0 => json!({ "set": { "key": key, "value": value(random) } }),
                1 => json!({ "delete": key }),
                2 => json!({ "get": key }),
                _ => {
                    let amount = random.below(30) as i64 - 10;
                    json!({ "add": { "key": key, "amount": amount } })
                }
            }
        };
        (0..count).map(|_| operation(random)).collect()
    }

    fn selection(random: &mut Random) -> Value {
        match random.below(4) {
            0 => json!({ "prefix": "" }),
            1 => json!({ "prefix": "stock/" }),
            2 => json!({ "range": { "low": key(random), "high": key(random) } }),
            _ => json!({ "range": { "low": key(random), "high": null } }),
        }
    }
}

impl Workload for Database {
    fn services(&self) -> &'static [&'static str] {
        if self.is_overwriting {
            return &["database", "order-queue"];
        }
        &["database"]
    }

    fn next(&mut self, client: usize, random: &mut Random) -> Option<Request> {
        let key = key(random);
        let loading = self
            .loading
            .get_or_insert_with(|| Loading::draw(random))
            .next(random);
        let (function, arguments) = match random.below(100) {
            _ if loading.is_some() => ("load", json!([loading])),
            _ if self.is_overwriting && random.chance(OVERWRITES) => {
                ("transaction", Self::overwrite(random))
            }
            _ if random.chance(250) => {
                let (function, arguments) = self.register(random);
                let begun = self.registers.begin(function, &arguments);
                self.begun.extend(begun.map(|begun| (client, begun)));
                (function, arguments)
            }
            0..20 => ("set", json!([key, value(random)])),
            20..28 => ("update", json!([key, value(random)])),
            28..38 => ("delete", json!([key])),
            38..52 => {
                let value = if random.chance(800) {
                    value(random)
                } else {
                    Value::Null
                };
                (
                    "compare-and-swap",
                    json!([key, self.revision(random, &key), value]),
                )
            }
            52..72 => {
                let count = random.below(3);
                let conditions: Vec<Value> = (0..count).map(|_| self.condition(random)).collect();
                let lists = (Self::operations(random), Self::operations(random));
                ("transaction", json!([conditions, lists.0, lists.1]))
            }
            72..75 => {
                let count = random.below(4);
                let pair = |random: &mut Random| json!({ "key": self::key(random), "value": value(random) });
                let pairs: Vec<Value> = (0..count).map(|_| pair(random)).collect();
                ("load", json!([pairs]))
            }
            75..85 => ("get", json!([key])),
            85..92 => {
                let after = random.chance(300).then(|| self::key(random));
                let limit = 1 + random.below(8);
                (
                    "scan",
                    json!([Self::selection(random), after, limit, random.chance(200)]),
                )
            }
            92..98 => {
                let revision = self.model.revision();
                let after = revision.saturating_sub(random.below(40));
                let prefix = choose(random, &["", "stock", "é"]).copied();
                ("changes", json!([after, prefix, 1 + random.below(10)]))
            }
            _ => ("status", json!([])),
        };
        Some(request(
            random,
            SERVICE,
            function,
            arguments,
            &mut self.next_key,
        ))
    }

    fn heard(
        &mut self,
        client: usize,
        request: &Request,
        heard: &ClientOutcome,
    ) -> Result<(), String> {
        if let Some(begun) = self.begun.remove(&client) {
            match heard {
                ClientOutcome::Result(result) => self.registers.end(&begun, result),
                ClientOutcome::Error(_) if request.key.is_none() => self.registers.forget(&begun),
                // The call may take effect at any time, or took effect so long ago that its stored
                // result has expired.
                ClientOutcome::Error(_) | ClientOutcome::Nothing => {}
            }
        }
        Ok(())
    }

    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        let Some((_, request)) = committed.request else {
            return Err("the database has an entry that no client caused".into());
        };
        let Request {
            function,
            arguments,
            ..
        } = request;
        let expected = self.model.command(function, arguments)?;
        same(
            || format!("{function}{arguments}"),
            committed.result,
            &expected,
        )
    }

    fn looked(&mut self, looked: &ObservedRead<'_>) -> Result<(), String> {
        let Request {
            function,
            arguments,
            ..
        } = looked.request;
        let what = || format!("{function}{arguments}");
        if looked.is_query {
            return same(what, looked.result, &self.model.query(function, arguments)?);
        }
        let mut model = self.model.clone();
        let expected = model.command(function, arguments)?;
        if model != self.model {
            return Err(format!("{} changed nothing, but should have", what()));
        }
        same(what, looked.result, &expected)
    }

    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String> {
        let checked = self.registers.check();
        checked.map_err(|(key, verdict)| format!("the history of {key} is {verdict}"))?;
        let mut ask = |function: &str, arguments: Value| {
            let expected = self.model.query(function, &arguments)?;
            let asked = look.ask(SERVICE, INTERFACE, function, arguments.clone());
            let actual = asked.map_err(|error| format!("{function}{arguments}: {error}"))?;
            same(
                || format!("final {function}{arguments}"),
                &actual,
                &expected,
            )
        };
        ask("status", json!([]))?;
        ask("scan", json!([{ "prefix": "" }, null, 1000, false]))?;
        ask(
            "changes",
            json!([self.model.revision().saturating_sub(50), "", 1000]),
        )
    }
}
