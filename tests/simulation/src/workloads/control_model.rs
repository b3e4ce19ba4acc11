//! Model of the cluster files in `bookshop:control/registry`: all files ever applied, and which of
//! them are still visible.

use super::control_turns_model::TurnsModel;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Limits from the interface's documentation.
const ENTRIES_MAX: usize = 50;
const FILES_MAX: usize = 16;
const CONFIG_BYTES_MAX: usize = 256 << 10;
const COMPONENTS_MAX: usize = 1_000;
const BY_BYTES_MAX: usize = 128;
const SUMMARY_BYTES_MAX: usize = 2 << 10;
const SERVICE_BYTES: std::ops::RangeInclusive<usize> = 1..=63;
const DIGEST_DIGITS: usize = 64;

/// A file that was applied.
#[derive(Debug, Clone, PartialEq)]
struct Revision {
    config: String,
    /// Keyed by service.
    components: BTreeMap<String, Value>,
    by: String,
    summary: String,
    at_ms: u64,
    /// The withdrawal that this revision made, or null.
    withdrawal: Value,
}

/// The model of the registry.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ControlModel {
    /// The first element is revision 1. The model never removes one, and omits evicted revisions
    /// from results instead.
    revisions: Vec<Revision>,
    turns: TurnsModel,
}

impl ControlModel {
    /// Applies a command and returns the expected result. An `invalid` error has an empty message
    /// here, because the message is only for humans.
    pub fn command(
        &mut self,
        function: &str,
        arguments: &Value,
        caller: Caller,
        now_ms: u64,
    ) -> Result<Value, String> {
        let text = |place: usize| arguments[place].as_str().unwrap_or_default();
        let number = |place: usize| arguments[place].as_u64().unwrap_or_default();
        let current = self.revision();
        Ok(match (function, caller) {
            ("report", Caller::Other(_)) => json!(false),
            ("apply" | "withdraw" | "take-turn", Caller::Other(name)) => {
                json!({ "err": { "not-allowed": name } })
            }
            ("apply" | "withdraw", Caller::Host) => match self.apply(arguments, now_ms) {
                Ok(revision) => json!({ "ok": revision }),
                Err(refusal) => json!({ "err": refusal }),
            },
            ("take-turn", Caller::Host) => {
                match self.turns.take(text(0), number(1), current, now_ms) {
                    Ok(()) => json!({ "ok": null }),
                    Err(refusal) => json!({ "err": refusal }),
                }
            }
            ("report", Caller::Host) => {
                json!(self.turns.report(text(0), number(1), &arguments[2], now_ms))
            }
            (other, Caller::Host | Caller::Other(_)) => {
                return Err(format!(
                    "the registry executed {other}, which is not a command"
                ));
            }
        })
    }

    /// Returns the expected result of a query at `now_ms`.
    pub fn query(&self, function: &str, arguments: &Value, now_ms: u64) -> Result<Value, String> {
        let number = arguments[0].as_u64().unwrap_or_default();
        Ok(match function {
            "current" => self.at(self.revision()),
            "at" => self.at(number),
            "history" => self.history(usize::try_from(number).unwrap_or(usize::MAX)),
            "revisions" => self.revisions(usize::try_from(number).unwrap_or(usize::MAX)),
            "standings" => self.turns.standings(),
            "current-turn" => self.turns.current(now_ms),
            other => {
                return Err(format!("the registry served {other}, which is not a query"));
            }
        })
    }

    /// Returns the active revision, or 0 if there is none.
    pub fn revision(&self) -> u64 {
        self.revisions.len() as u64
    }

    /// Returns whether a host was granted the turn and has not released it.
    pub fn is_taking_up(&self) -> bool {
        self.turns.is_out()
    }

    fn apply(&mut self, arguments: &Value, now_ms: u64) -> Result<u64, Value> {
        let text = |place: usize| arguments[place].as_str().unwrap_or_default().to_owned();
        let list = arguments[2].as_array().map_or(&[][..], Vec::as_slice);
        let applied = Revision {
            config: text(1),
            components: by_service(list),
            by: text(3),
            summary: text(4),
            at_ms: now_ms,
            withdrawal: arguments[5].clone(),
        };
        let bounds = [
            ("config-bytes", applied.config.len(), CONFIG_BYTES_MAX),
            ("components", list.len(), COMPONENTS_MAX),
            ("by-bytes", applied.by.len(), BY_BYTES_MAX),
            ("summary-bytes", applied.summary.len(), SUMMARY_BYTES_MAX),
        ];
        if let Some((what, actual, most)) = bounds.iter().find(|(_, actual, most)| actual > most) {
            return Err(json!({ "too-large": { "what": what, "actual": actual, "most": most } }));
        }
        let is_doubled = applied.components.len() < list.len();
        if is_doubled || !list.iter().all(is_well_formed) {
            return Err(json!({ "invalid": "" }));
        }
        let current = self.revision();
        let is_same = |newest: &Revision| {
            (&newest.config, &newest.components) == (&applied.config, &applied.components)
        };
        if self.revisions.last().is_some_and(is_same) {
            return Err(json!({ "unchanged": current }));
        }
        if arguments[0].as_u64() != Some(current) {
            return Err(json!({ "superseded": current }));
        }
        self.revisions.push(applied);
        Ok(self.revision())
    }

    /// Returns the newest revisions with their numbers, newest first.
    fn newest(&self, most: usize) -> impl Iterator<Item = (usize, &Revision)> {
        let numbered = self.revisions.iter().enumerate();
        let numbered = numbered.map(|(place, revision)| (place + 1, revision));
        numbered.rev().take(most)
    }

    fn at(&self, wanted: u64) -> Value {
        let mut kept = self.newest(FILES_MAX);
        let found = kept.find(|(number, _)| *number as u64 == wanted);
        found.map_or(Value::Null, |(number, revision)| {
            json!({
                "revision": number,
                "config": revision.config,
                "components": revision.components.values().collect::<Vec<_>>(),
                "applied-by": revision.by,
                "applied-at-ms": revision.at_ms,
            })
        })
    }

    fn entry(&self, number: usize, revision: &Revision) -> Value {
        json!({
            "revision": number,
            "applied-by": revision.by,
            "applied-at-ms": revision.at_ms,
            "summary": revision.summary,
            "has-config": !self.at(number as u64).is_null(),
        })
    }

    fn history(&self, limit: usize) -> Value {
        let entry = |(number, revision)| self.entry(number, revision);
        self.newest(limit.min(ENTRIES_MAX)).map(entry).collect()
    }

    fn revisions(&self, limit: usize) -> Value {
        let entry = |(number, revision): (usize, &Revision)| {
            let mut entry = self.entry(number, revision);
            entry["withdrawal"] = revision.withdrawal.clone();
            entry
        };
        self.newest(limit.min(ENTRIES_MAX)).map(entry).collect()
    }
}

/// The caller, as far as the registry distinguishes callers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// A host.
    Host,
    /// Any other caller, with its name.
    Other(&'static str),
}

fn service(component: &Value) -> &str {
    component["service"].as_str().unwrap_or_default()
}

fn by_service(components: &[Value]) -> BTreeMap<String, Value> {
    let pair = |component: &Value| (service(component).to_owned(), component.clone());
    components.iter().map(pair).collect()
}

fn is_well_formed(component: &Value) -> bool {
    let digest = component["digest"].as_str().unwrap_or_default();
    SERVICE_BYTES.contains(&service(component).len())
        && digest.len() == DIGEST_DIGITS
        && digest
            .chars()
            .all(|digit| "0123456789abcdef".contains(digit))
        && (component["canary"].is_null() || grows(&component["canary"]))
}

/// Returns whether a canary's shares are strictly increasing.
fn grows(canary: &Value) -> bool {
    let then = canary["then"].as_array().into_iter().flatten();
    let shares = std::iter::once(&canary["percent"]).chain(then);
    let shares: Vec<u64> = shares.filter_map(Value::as_u64).collect();
    shares.windows(2).all(|pair| pair[0] < pair[1])
}
