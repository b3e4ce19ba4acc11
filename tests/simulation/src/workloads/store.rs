//! Clients read and write a few keys of a store whose values expire after a second. Each result
//! must match a map at its position in the command order. A value is visible exactly until it
//! expires, whether or not the timer has removed it.

use super::{choose, same};
use bookshop_simulator::{
    ClientOutcome, CommittedEntry, Inspector, ObservedRead, Random, Request, Workload,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Bound;

const SERVICE: &str = "sessions";
const INTERFACE: &str = "bookshop:store/keys";

/// As in the configuration.
const TTL_MS: u64 = 1_000;
/// Number of keys. Small, so that clients contend.
const KEYS: u64 = 8;
/// Too large to be stored inline with its key.
const LONG: usize = 1_100;

/// The stored values and their expiry times.
#[derive(Clone, Default, PartialEq)]
struct Model(BTreeMap<String, (Value, u64)>);

/// The workload.
#[derive(Default)]
pub struct Store {
    model: Model,
    next_key: u64,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Model {
    fn get(&self, key: &Value, time_ms: u64) -> Value {
        let found = self.0.get(text(key));
        let found = found.filter(|(_, expires_ms)| *expires_ms > time_ms);
        found.map_or(Value::Null, |(value, _)| value.clone())
    }

    fn set(&mut self, key: &Value, value: Value, time_ms: u64) {
        self.0
            .insert(text(key).to_owned(), (value, time_ms + TTL_MS));
    }

    fn command(
        &mut self,
        function: &str,
        arguments: &Value,
        time_ms: u64,
    ) -> Result<Value, String> {
        let [first, second, third] = [0, 1, 2].map(|index| &arguments[index]);
        Ok(match function {
            "set" => {
                for pair in first.as_array().into_iter().flatten() {
                    self.set(&pair[0], pair[1].clone(), time_ms);
                }
                json!({ "ok": null })
            }
            "delete" => {
                let keys = first.as_array().into_iter().flatten();
                let removed = keys.filter_map(|key| self.0.remove(text(key)));
                let live = removed.filter(|(_, expires_ms)| *expires_ms > time_ms);
                json!(live.count())
            }
            "add" => {
                let before = match self.get(first, time_ms) {
                    Value::Null => Some(0),
                    value => text(&value["text"]).parse().ok(),
                };
                let (Some(before), Some(by)) = (before, second.as_i64()) else {
                    return Ok(
                        json!({ "err": "the value is not a decimal integer that fits in 64 bits" }),
                    );
                };
                let sum: i64 = before + by;
                self.set(first, json!({ "text": sum.to_string() }), time_ms);
                json!({ "ok": sum })
            }
            "swap" => {
                let is_same = self.get(first, time_ms) == *second;
                if is_same {
                    self.set(first, third.clone(), time_ms);
                }
                json!({ "ok": is_same })
            }
            other => return Err(format!("{other} is not a command")),
        })
    }

    fn query(&self, function: &str, arguments: &Value, time_ms: u64) -> Result<Value, String> {
        Ok(match function {
            "get" => {
                let keys = arguments[0].as_array().into_iter().flatten();
                keys.map(|key| self.get(key, time_ms)).collect()
            }
            "scan" => {
                let (prefix, after) = (text(&arguments[0]), text(&arguments[1]));
                let limit = arguments[2].as_u64().unwrap_or(0) as usize;
                let after = match arguments[1].is_null() {
                    true => Bound::Unbounded,
                    false => Bound::Excluded(after),
                };
                let keys = self.0.range::<str, _>((after, Bound::Unbounded));
                let keys = keys
                    .map(|(key, _)| key)
                    .filter(|key| key.starts_with(prefix));
                let keys: Vec<&String> = keys.take(limit).collect();
                let next = keys.last().filter(|_| keys.len() == limit);
                // Expired keys count towards the page limit until the timer removes them.
                let live = keys.iter().filter(|key| self.0[**key].1 > time_ms);
                json!({ "keys": live.collect::<Vec<_>>(), "next": next })
            }
            other => return Err(format!("{other} is not a query")),
        })
    }
}

fn key(random: &mut Random) -> String {
    let prefix = choose(random, &["user/", "é/"]).copied();
    format!("{}{}", prefix.unwrap_or_default(), random.below(KEYS / 2))
}

fn value(random: &mut Random) -> Value {
    match random.below(20) {
        0 => json!({ "text": "7".repeat(LONG) }),
        1 => json!({ "base64": "/wA=" }),
        2 => json!({ "text": "a text" }),
        _ => json!({ "text": random.below(20).to_string() }),
    }
}

impl Workload for Store {
    fn services(&self) -> &'static [&'static str] {
        &[SERVICE]
    }

    fn next(&mut self, _client: usize, random: &mut Random) -> Option<Request> {
        let key = key(random);
        let (function, arguments) = match random.below(100) {
            0..25 => {
                let count = 1 + random.below(3);
                let pair = |random: &mut Random| json!([self::key(random), value(random)]);
                let pairs: Vec<Value> = (0..count).map(|_| pair(random)).collect();
                ("set", json!([pairs]))
            }
            25..35 => ("delete", json!([[key, self::key(random)]])),
            35..55 => ("add", json!([key, random.below(30) as i64 - 10])),
            55..75 => {
                let seen = match random.chance(700) {
                    true => self.model.get(&json!(key), 0),
                    false => value(random),
                };
                ("swap", json!([key, seen, value(random)]))
            }
            75..90 => ("get", json!([[key, self::key(random)]])),
            _ => {
                let after = random.chance(300).then(|| self::key(random));
                let prefix = choose(random, &["", "user/", "é"]).copied();
                ("scan", json!([prefix, after, 1 + random.below(6)]))
            }
        };
        let key = random.chance(660).then(|| {
            self.next_key += 1;
            format!("key-{}", self.next_key)
        });
        Some(Request {
            service: SERVICE.into(),
            interface: INTERFACE.into(),
            function: function.into(),
            arguments,
            key,
        })
    }

    fn heard(
        &mut self,
        _client: usize,
        _request: &Request,
        _heard: &ClientOutcome,
    ) -> Result<(), String> {
        Ok(())
    }

    fn committed(&mut self, committed: &CommittedEntry<'_>) -> Result<(), String> {
        let time_ms = committed.time_ms;
        if committed.timer.is_some() {
            self.model
                .0
                .retain(|_, (_, expires_ms)| *expires_ms > time_ms);
            return Ok(());
        }
        let Some((_, request)) = committed.request else {
            return Err("the store has an entry with no cause".into());
        };
        let Request {
            function,
            arguments,
            ..
        } = request;
        let expected = self.model.command(function, arguments, time_ms)?;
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
            let expected = self.model.query(function, arguments, looked.time_ms)?;
            return same(what, looked.result, &expected);
        }
        let mut model = self.model.clone();
        let expected = model.command(function, arguments, looked.time_ms)?;
        if model != self.model {
            return Err(format!("{} changed nothing, but should have", what()));
        }
        same(what, looked.result, &expected)
    }

    /// Checks the final state. Every remaining value must still have a pending timer.
    fn settled(&mut self, look: &mut dyn Inspector) -> Result<(), String> {
        let late_ms = look.time_ms(SERVICE).saturating_sub(TTL_MS);
        let is_late = |(_, (_, expires_ms)): &(&String, &(Value, u64))| *expires_ms < late_ms;
        if let Some((key, _)) = self.model.0.iter().find(is_late) {
            return Err(format!("{key} should have expired long ago"));
        }
        for arguments in [json!(["", null, 1_000]), json!(["user/", null, 2])] {
            let asked = look.ask(SERVICE, INTERFACE, "scan", arguments.clone());
            let actual = asked.map_err(|error| format!("scan{arguments}: {error}"))?;
            let expected = self
                .model
                .query("scan", &arguments, look.time_ms(SERVICE))?;
            same(|| format!("final scan{arguments}"), &actual, &expected)?;
        }
        Ok(())
    }
}
