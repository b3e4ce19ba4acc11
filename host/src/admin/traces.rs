//! `GET /v1/traces` and `GET /v1/traces/ID`: what became of requests, from what all hosts remember of their calls.
//!
//! No host sends spans to another while they serve. The caller has the hosts asked, and [`way`] puts together what they say.

use crate::admin::{Admin, AdminError, client, logs};
use crate::os::clock::sleep;
use crate::os::task;
use crate::telemetry::traces::{Lists, Name, Span, TraceId, identity};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use way::Way;

pub mod way;

/// How long another host may take. One that takes longer is named in the answer.
const WITHIN: Duration = Duration::from_secs(2);
/// How often it is looked for what is worth keeping longer.
const TEND_EVERY: Duration = Duration::from_secs(1);
/// Traces of each kind that are listed unless the request says otherwise, and at most.
const LISTED: u64 = 10;
const LISTED_MAX: u64 = 1_000;
/// Traces that one answer is put together from: an order has about twenty.
const TRACES_MAX: usize = 100;
/// Longest identity that is looked for.
const IDENTITY_BYTES_MAX: usize = 128;

/// A trace by the call that it began with.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Listed {
    /// Its identity.
    pub trace: TraceId,
    /// When it began, in milliseconds since 1970.
    pub began_ms: u64,
    /// Who was called first.
    pub service: Arc<str>,
    /// What was called.
    pub function: Name,
    /// Who called: where it came in, or a service that acts by itself.
    pub caller: Arc<str>,
    /// Where it came in.
    pub host: Arc<str>,
    /// How long it took until the answer.
    pub took_us: u32,
    /// The code of its error.
    pub error: Option<Cow<'static, str>>,
}

impl From<&Span> for Listed {
    fn from(span: &Span) -> Self {
        Self {
            trace: span.trace,
            began_ms: span.began_us / 1_000,
            service: Arc::clone(&span.service),
            function: span.name.clone(),
            caller: Arc::clone(&span.caller),
            host: Arc::clone(&span.host),
            took_us: span.took_us,
            error: span.error.clone(),
        }
    }
}

/// The traces that began lately, of all hosts or of this one.
///
/// # Errors
/// [`AdminError::Invalid`]: `limit` is no number.
pub async fn list(
    admin: &Admin,
    query: &BTreeMap<String, String>,
    is_own: bool,
) -> Result<Value, AdminError> {
    let limit = logs::number(query, "limit")?.unwrap_or(LISTED);
    let limit = limit.min(LISTED_MAX);
    let limit_each = usize::try_from(limit).unwrap_or(usize::MAX);
    let own = admin.traces.lists(limit_each);
    if is_own {
        return Ok(json!(own));
    }
    let path = format!("/v1/traces?scope=host&limit={limit}");
    let (others, silent) = ask::<Lists>(admin, &path).await;
    let all = others.into_iter().chain([own]);
    let spans: Vec<Span> = all
        .flat_map(|lists| [lists.latest, lists.slowest, lists.failed])
        .flatten()
        .collect();
    let mut seen = BTreeSet::new();
    let each = spans.iter().filter(|span| seen.insert(span.span));
    let lists = Lists::of(each.collect(), limit_each);
    let shown = |spans: &[Span]| spans.iter().map(Listed::from).collect::<Vec<_>>();
    Ok(json!({
        "latest": shown(&lists.latest),
        "slowest": shown(&lists.slowest),
        "failed": shown(&lists.failed),
        "silent": silent,
    }))
}

/// What this host remembers of a trace, or of all traces with a call about `id`.
///
/// # Errors
/// [`AdminError::Invalid`]: `traces` has something else than identities of traces.
pub fn own(admin: &Admin, id: &str, query: &BTreeMap<String, String>) -> Result<Value, AdminError> {
    let mut traces: Vec<TraceId> = id.parse().into_iter().collect();
    if let Some(more) = query.get("traces") {
        let more: Result<Vec<TraceId>, _> =
            more.split('+').take(TRACES_MAX).map(str::parse).collect();
        traces.extend(more.map_err(|error| AdminError::Invalid(error.to_string()))?);
    }
    Ok(json!(admin.traces.find(&traces, Some(identity(id)))))
}

/// The way of one request, or of everything that was about one thing: an order by its identity.
///
/// # Errors
/// [`AdminError::Invalid`]: nothing has such an identity. [`AdminError::NotFound`]: no host remembers a call of it.
pub async fn way(admin: &Admin, id: &str) -> Result<Way, AdminError> {
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"-_.:".contains(&it);
    if !(1..=IDENTITY_BYTES_MAX).contains(&id.len()) || !id.bytes().all(is_plain) {
        return Err(AdminError::Invalid(format!(
            "{id:?} is no identity: at most {IDENTITY_BYTES_MAX} letters, digits, and - _ . :"
        )));
    }
    let trace: Option<TraceId> = id.parse().ok();
    let (mut spans, mut silent) = gather(admin, id, &[]).await;
    let mut traces: Vec<TraceId> = spans.iter().map(|span| span.trace).collect();
    traces.sort_unstable();
    traces.dedup();
    traces.truncate(TRACES_MAX);
    if traces.iter().any(|it| Some(*it) != trace) {
        // A host on which a call was about it does not know where else its trace went.
        (spans, silent) = gather(admin, id, &traces).await;
    }
    if spans.is_empty() {
        let silent = match silent.is_empty() {
            true => String::new(),
            false => format!("; {} did not answer", silent.join(", ")),
        };
        return Err(AdminError::NotFound(format!(
            "no host remembers a call about {id}{silent}. Hosts record telemetry.traces-per-second of each service, and forget the oldest when telemetry.traces-memory is full"
        )));
    }
    Ok(Way::new(id, spans, silent))
}

async fn gather(admin: &Admin, id: &str, traces: &[TraceId]) -> (Vec<Span>, Vec<String>) {
    let (others, silent) = ask::<Vec<Span>>(admin, &path(id, traces)).await;
    let named: Vec<TraceId> = id
        .parse()
        .into_iter()
        .chain(traces.iter().copied())
        .collect();
    let own = admin.traces.find(&named, Some(identity(id)));
    (others.into_iter().flatten().chain(own).collect(), silent)
}

/// Keeps what failed or was slow longer than the rest, and all that other hosts know of it, for as long as the host runs.
pub async fn tend(admin: Arc<Admin>) {
    let has_others = admin.config.hosts.len() > 1;
    loop {
        sleep(admin.os.clock.as_ref(), TEND_EVERY).await;
        let traces = admin.traces.settle();
        if let Some(first) = traces.first().filter(|_| has_others) {
            let (others, _) = ask::<Vec<Span>>(&admin, &path(&first.to_string(), &traces)).await;
            admin
                .traces
                .complete(others.into_iter().flatten().collect());
        }
    }
}

/// Where a host says what it remembers of calls about `id`, and of these traces.
fn path(id: &str, traces: &[TraceId]) -> String {
    let mut path = format!("/v1/traces/{id}?scope=host");
    if !traces.is_empty() {
        let traces: Vec<String> = traces.iter().map(ToString::to_string).collect();
        path.push_str(&format!("&traces={}", traces.join("+")));
    }
    path
}

/// What the other hosts answer, and which do not.
async fn ask<T: serde::de::DeserializeOwned + Send + 'static>(
    admin: &Admin,
    path: &str,
) -> (Vec<T>, Vec<String>) {
    let others = admin.config.hosts.iter();
    let others = others.filter(|host| host.name != admin.host);
    let asked: Vec<_> = others
        .map(|host| {
            let (os, place, path) = (admin.os.clone(), admin.place(host), path.to_owned());
            let asked = task::spawn(async move {
                let answered = client::request(&os, place, &path, None, WITHIN).await;
                let (status, value) = answered.ok()?;
                let said = serde_json::from_value(value).ok();
                said.filter(|_| status.is_success())
            });
            (host.name.to_string(), asked)
        })
        .collect();
    let (mut answers, mut silent) = (Vec::new(), Vec::new());
    for (name, task) in asked {
        match task.await {
            Ok(Some(answer)) => answers.push(answer),
            // One that panicked has not answered.
            Ok(None) | Err(_) => silent.push(name),
        }
    }
    (answers, silent)
}
