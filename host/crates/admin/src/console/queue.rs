//! The console's `queue` section: the contents of an application queue, and actions on its dead
//! letters.
//!
//! No service name is hard-coded. A queue is any service with an interface that has all of
//! [`FUNCTIONS`]. `docs/services.md` describes their signatures. They are called as an operator's
//! API client would call them, so the service's `callers` setting applies.

use crate::{Admin, AdminError, MessageResponse};
use bookshop_call::dispatch::{CallLocality, Invocation};
use bookshop_call::envelope::{Envelope, Recording};
use bookshop_services::group::GroupHandle;
use bookshop_services::types::FunctionType;
use bookshop_services::{Slot, address};
use bookshop_types::interface::FunctionName;
use bookshop_values::json::to_json;
use bookshop_values::payload::Payload;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The functions that identify a queue interface.
const FUNCTIONS: [&str; 6] = ["depth", "peek", "in-flight", "dead", "redrive", "discard"];
/// Entry states.
const KINDS: [&str; 4] = ["ready", "delayed", "leased", "dead"];
/// Caller identity: an operator, as with `bookshop-host call`.
const CALLER: &str = "api";
/// Call timeout. The whole console update waits for the call.
const WITHIN: Duration = Duration::from_millis(800);
/// Timeout for a redrive or discard, long enough to span an election.
const DECISION_WITHIN: Duration = Duration::from_secs(5);
/// Maximum number of entries shown per state.
const ENTRIES_MAX: u32 = 50;
/// Length of the depth history, in seconds.
const DEPTHS_MAX: usize = 180;
/// Maximum age of a cached result when there are no writes. Leases expire without a write.
const EVERY: Duration = Duration::from_secs(5);

/// The queue's cached contents and depth history.
#[derive(Default)]
pub(crate) struct Depths {
    depths: VecDeque<u64>,
    /// The position of the queue's state at the last poll, and the time of that poll.
    at: Option<(u64, Duration)>,
    shown: Value,
}

/// Cached dead letter count of each queue, with the time it was read. Reading calls the service, so
/// frequent `status` polls share one result.
#[derive(Default)]
pub(crate) struct DeadLetterCounts(Mutex<BTreeMap<Arc<str>, (Duration, u64)>>);

impl DeadLetterCounts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, (Duration, u64)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Body of `POST /v1/console/queue/redrive` and `discard`.
#[derive(Debug, Deserialize)]
pub(crate) struct DeadLetterRequest {
    /// The entry's ID.
    pub id: String,
}

struct Queue<'a> {
    slot: &'a Slot,
    interface: String,
}

impl Depths {
    /// Returns the `queue` section, or `null` if the application has no queue.
    pub(crate) async fn look(&mut self, admin: &Admin) -> Value {
        let Some(queue) = find(admin) else {
            return Value::Null;
        };
        let now = admin.os.clock.monotonic();
        let statuses = queue.slot.groups.iter().filter_map(GroupHandle::status);
        let position = statuses
            .map(|status| status.position)
            .reduce(u64::wrapping_add);
        let is_same = |(seen, at)| position == Some(seen) && now.saturating_sub(at) < EVERY;
        if !self.at.is_some_and(is_same) {
            self.at = position.map(|position| (position, now));
            self.shown = match queue.show(admin).await {
                Ok(shown) => shown,
                Err(problem) => json!({ "problem": problem, "entries": [], "counts": {} }),
            };
            let dead = self.shown["counts"]["dead"].as_u64().unwrap_or(0);
            let name = Arc::clone(&queue.slot.service.name);
            admin.console.dead.lock().insert(name, (now, dead));
            self.shown["service"] = json!(&*queue.slot.service.name);
            self.shown["interface"] = json!(queue.interface);
        }
        if self.depths.len() == DEPTHS_MAX {
            self.depths.pop_front();
        }
        let open = ["ready", "delayed", "leased"].map(|it| self.shown["counts"][it].as_u64());
        self.depths.push_back(open.iter().flatten().sum());
        let mut shown = self.shown.clone();
        shown["depth_history"] = json!(self.depths);
        shown
    }
}

/// Requeues or discards a dead letter.
///
/// # Errors
/// - [`AdminError::NotFound`]: there is no queue.
/// - [`AdminError::Refused`]: the call to the queue failed.
pub(crate) async fn decide(
    admin: &Admin,
    verb: &str,
    decision: &DeadLetterRequest,
) -> Result<Value, AdminError> {
    let queue = find(admin);
    let queue =
        queue.ok_or_else(|| AdminError::NotFound("no service implements a queue".into()))?;
    let called = queue.call(admin, verb, json!([decision.id]), DECISION_WITHIN);
    called.await.map_err(AdminError::Refused)?;
    let done = if verb == "redrive" {
        "was requeued"
    } else {
        "was discarded"
    };
    Ok(MessageResponse::json(format!("{} {done}", decision.id)))
}

/// A queue in the response to `GET /v1/queues`.
#[derive(Debug, Serialize, Deserialize)]
pub struct QueueSize {
    /// The service that implements the queue.
    pub service: String,
    /// The number of entries in each state.
    pub entries: BTreeMap<String, u64>,
}

/// Returns the size of every queue of the application.
pub(crate) async fn sizes(admin: &Admin) -> Vec<QueueSize> {
    let depths = depths(admin, QueueFilter::All).await.into_iter();
    let sizes = depths.map(|(service, counts)| {
        let entries = counts
            .map(|(state, count)| (state.to_owned(), count))
            .into();
        QueueSize { service, entries }
    });
    sizes.collect()
}

/// Selects which queues to report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum QueueFilter {
    /// All queues of the application.
    All,
    /// Only queues led by this host, so that polling all hosts reports each queue once.
    Led,
}

/// Returns each queue's entry counts by state.
pub(crate) async fn depths(
    admin: &Admin,
    which: QueueFilter,
) -> Vec<(String, [(&'static str, u64); 4])> {
    let clock = admin.os.clock.as_ref();
    let until = clock.monotonic().saturating_add(WITHIN);
    let mut depths = Vec::new();
    for queue in all(admin) {
        let is_here = match queue.slot.groups.first() {
            Some(group) => group.serves(),
            None => queue.slot.running().is_some(),
        };
        let left = until.saturating_sub(clock.monotonic());
        if (which == QueueFilter::Led && !is_here) || left.is_zero() {
            continue;
        }
        // Omit an unresponsive queue from this sample. Its failure is reported elsewhere.
        if let Ok(counts) = queue.call(admin, "depth", json!([]), left).await {
            let counts = KINDS.map(|kind| (kind, sum(&counts, kind)));
            depths.push((queue.slot.service.name.to_string(), counts));
        }
    }
    depths
}

/// Returns each queue's dead letter count, at most [`EVERY`] old. An unresponsive queue counts
/// as 0.
pub(crate) async fn dead(admin: &Admin) -> Vec<(String, u64)> {
    let (now, counts) = (admin.os.clock.monotonic(), &admin.console.dead);
    let mut dead = Vec::new();
    for queue in all(admin) {
        let (name, groups) = (&queue.slot.service.name, &queue.slot.groups);
        let known = counts.lock().get(name).copied();
        let count = match known.filter(|(at, _)| now.saturating_sub(*at) < EVERY) {
            Some((_, count)) => count,
            // Without a leader, the call would only time out and count as an error.
            None if !groups.iter().all(GroupHandle::knows_leader) => 0,
            None => {
                let depth = queue.call(admin, "depth", json!([]), WITHIN).await;
                let count = depth.map_or(0, |depth| sum(&depth, "dead"));
                counts.lock().insert(Arc::clone(name), (now, count));
                count
            }
        };
        dead.push((name.to_string(), count));
    }
    dead
}

/// Returns the first queue, which is the one that the console shows.
fn find(admin: &Admin) -> Option<Queue<'_>> {
    all(admin).next()
}

fn all(admin: &Admin) -> impl Iterator<Item = Queue<'_>> {
    admin.services.iter().filter_map(|slot| {
        let types = slot.types()?;
        let has = |interface: &str, function: &str| {
            let mut all = types.iter();
            all.any(|it| it.name.interface == interface && it.name.function == function)
        };
        let mut interfaces = types.iter().map(|it| it.name.interface.clone());
        let interface = interfaces.find(|it| FUNCTIONS.iter().all(|name| has(it, name)))?;
        Some(Queue { slot, interface })
    })
}

impl Queue<'_> {
    async fn show(&self, admin: &Admin) -> Result<Value, String> {
        let counts = self.call(admin, "depth", json!([]), WITHIN).await?;
        let of = |kind: &str| sum(&counts, kind);
        let mut entries = Vec::new();
        let page = json!([null, ENTRIES_MAX]);
        for (kinds, function, arguments) in [
            (&["dead"][..], "dead", &page),
            (&["leased"], "in-flight", &page),
            (&["ready", "delayed"], "peek", &json!([ENTRIES_MAX])),
        ] {
            if kinds.iter().any(|kind| of(kind) > 0) {
                let listed = self
                    .call(admin, function, arguments.clone(), WITHIN)
                    .await?;
                let listed = listed.get("entries").unwrap_or(&listed);
                entries.extend(listed.as_array().into_iter().flatten().map(entry));
            }
        }
        let counts = KINDS.map(|kind| (kind.to_owned(), json!(of(kind))));
        Ok(
            json!({ "problem": null, "counts": serde_json::Map::from_iter(counts), "entries": entries }),
        )
    }

    /// Calls a function and returns its success value.
    async fn call(
        &self,
        admin: &Admin,
        function: &str,
        arguments: Value,
        within: Duration,
    ) -> Result<Value, String> {
        let name = FunctionName {
            interface: self.interface.as_str().into(),
            function: function.into(),
        };
        let types = self.slot.types();
        let types = types.and_then(|types| types.get(&name).cloned());
        let types = types.ok_or_else(|| format!("{name} no longer exists"))?;
        let values = address::arguments(&types, &arguments.to_string())?;
        let deadline = admin.os.clock.monotonic().saturating_add(within);
        let (entropy, hops_max) = (admin.os.entropy.as_ref(), admin.config.cluster.hops_max);
        let mut envelope = Envelope::enter(entropy, &CALLER.into(), deadline, hops_max);
        // This call runs about once a second and would dominate the trace list.
        envelope.recording = Recording::Nothing;
        let answer = Arc::clone(&admin.dispatch).dispatch(Invocation {
            service: self.slot.service.id,
            function: Arc::clone(&types.name),
            types: Some(Arc::clone(&types.signature)),
            arguments: Payload::Values(values),
            envelope,
            reach: CallLocality::Cluster,
        });
        let answer = answer.await.map_err(|error| error.to_string())?;
        said(&types, &answer)
    }
}

fn said(types: &FunctionType, answer: &Payload) -> Result<Value, String> {
    let (Payload::Values(values), Some(ty)) = (answer, types.ty.results().next()) else {
        return Err(format!("{} returns nothing", types.name));
    };
    let value = values.first().map(|value| to_json(value, &ty));
    let value = value.unwrap_or_default();
    match (value.get("ok"), value.get("err")) {
        (Some(said), _) => Ok(said.clone()),
        (None, Some(error)) => Err(format!("{} returned the error {error}", types.name)),
        (None, None) => Ok(value),
    }
}

/// Returns the record's `kind` count, or the sum over its nested records. Priority queues have one
/// record per priority.
fn sum(counts: &Value, kind: &str) -> u64 {
    let inner = counts.as_object().into_iter().flat_map(|it| it.values());
    let own = counts.get(kind).and_then(Value::as_u64);
    own.unwrap_or_else(|| inner.map(|it| sum(it, kind)).sum())
}

/// Converts an entry to the form that the page displays.
fn entry(entry: &Value) -> Value {
    let fields = entry.as_object().into_iter().flatten();
    // The payload is the first record-valued field other than `state`.
    let content = fields.clone().filter(|(name, _)| *name != "state");
    let content = content
        .map(|(_, value)| value)
        .find(|value| value.is_object());
    let own = content.and_then(Value::as_object).into_iter().flatten();
    let (ids, others): (Vec<_>, Vec<_>) = own.partition(|(name, _)| name.ends_with("id"));
    let mut words = Vec::new();
    others
        .iter()
        .for_each(|(_, value)| texts(value, &mut words));
    let (state, more) = match &entry["state"] {
        Value::Object(state) => state
            .iter()
            .next()
            .map_or(("", &Value::Null), |(name, more)| (name.as_str(), more)),
        state => (state.as_str().unwrap_or_default(), &Value::Null),
    };
    json!({
        "id": ids.first().map(|(_, id)| id),
        "text": words.join(", "),
        "state": state,
        "attempts": entry["attempts"],
        "came_ms": entry["enqueued-at-ms"],
        "worker": more.get("worker"),
        "until_ms": more.get("expires-at-ms").or(Some(more).filter(|it| it.is_number())),
        "reason": entry["reason"],
    })
}

fn texts<'a>(value: &'a Value, found: &mut Vec<&'a str>) {
    match value {
        Value::String(text) => found.push(text),
        Value::Array(items) => items.iter().for_each(|item| texts(item, found)),
        Value::Object(fields) => fields.values().for_each(|field| texts(field, found)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_those_of_all_priorities() {
        let counts = json!({ "fast": { "ready": 1, "dead": 0 }, "slow": { "ready": 2, "dead": 4 }, "total": 7 });
        assert_eq!(
            [
                sum(&counts, "ready"),
                sum(&counts, "dead"),
                sum(&counts, "leased")
            ],
            [3, 4, 0]
        );
        assert_eq!(sum(&json!({ "ready": 5 }), "ready"), 5);
    }

    #[test]
    fn an_entry_is_told_by_its_identity_and_its_texts() {
        let leased = json!({ "leased": { "token": 1, "worker": "w", "expires-at-ms": 9 } });
        let shown = entry(&json!({
            "number": 1, "order": { "order-id": "e9", "items": [{ "name": "Emma", "quantity": 1 }], "shipping-method": "express" },
            "enqueued-at-ms": 3, "attempts": 2, "state": leased, "reason": null,
        }));
        assert_eq!(
            shown,
            json!({ "id": "e9", "text": "Emma, express", "state": "leased", "attempts": 2, "came_ms": 3, "worker": "w", "until_ms": 9, "reason": null })
        );
        let delayed = entry(&json!({ "job": { "id": "a" }, "state": { "delayed": 7 } }));
        assert_eq!(
            [&delayed["state"], &delayed["until_ms"]],
            [&json!("delayed"), &json!(7)]
        );
        assert_eq!(entry(&json!({ "state": "ready" }))["state"], "ready");
    }
}
