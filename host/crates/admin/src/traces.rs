//! `GET /v1/traces` and `GET /v1/traces/ID`: request traces, assembled from the spans that all
//! hosts retain.
//!
//! Hosts do not exchange spans while serving a call. The host that handles the request queries the
//! others, and [`call_tree`] assembles their responses.

use crate::{Admin, AdminError, client, logs};
use bookshop_os::clock::sleep;
use bookshop_os::task;
use bookshop_telemetry::traces::{Lists, Name, Span, TraceId, identity};
use call_tree::CallTree;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub mod call_tree;

/// Timeout for a peer. Peers that time out are listed in the response.
const WITHIN: Duration = Duration::from_secs(2);
/// Interval between scans for traces to retain longer.
const TEND_EVERY: Duration = Duration::from_secs(1);
/// Default and maximum number of traces listed per category.
const LISTED: u64 = 10;
const LISTED_MAX: u64 = 1_000;
/// Maximum number of traces merged into one response. An order has about twenty.
const TRACES_MAX: usize = 100;
/// Maximum length of an ID to search for.
const IDENTITY_BYTES_MAX: usize = 128;

/// The response to `GET /v1/traces`: the trace lists of all hosts.
#[derive(Debug, Serialize, Deserialize)]
pub struct TraceLists {
    /// The most recent traces.
    pub latest: Vec<TraceSummary>,
    /// The slowest traces.
    pub slowest: Vec<TraceSummary>,
    /// The traces that failed.
    pub failed: Vec<TraceSummary>,
    /// The hosts that did not respond.
    pub silent: Vec<String>,
}

/// A trace, summarized by its root call.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TraceSummary {
    /// Trace ID.
    pub trace: TraceId,
    /// Start time, in Unix milliseconds.
    pub began_ms: u64,
    /// The first service called.
    pub service: Arc<str>,
    /// The function called.
    pub function: Name,
    /// The caller: an entry point, or a service acting on its own.
    pub caller: Arc<str>,
    /// The host at which the trace entered the cluster.
    pub host: Arc<str>,
    /// Time until the response.
    pub took_us: u32,
    /// Error code, if the call failed.
    pub error: Option<Cow<'static, str>>,
}

impl From<&Span> for TraceSummary {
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

/// Lists recent traces from all hosts, or from this host if `is_own`.
///
/// # Errors
/// [`AdminError::Invalid`]: `limit` is not a number.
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
    let shown = |spans: &[Span]| spans.iter().map(TraceSummary::from).collect::<Vec<_>>();
    Ok(json!(TraceLists {
        latest: shown(&lists.latest),
        slowest: shown(&lists.slowest),
        failed: shown(&lists.failed),
        silent
    }))
}

/// Returns this host's spans of a trace, or of all traces with a call that mentions `id`.
///
/// # Errors
/// [`AdminError::Invalid`]: `traces` contains an invalid trace ID.
pub fn own(admin: &Admin, id: &str, query: &BTreeMap<String, String>) -> Result<Value, AdminError> {
    let mut traces: Vec<TraceId> = id.parse().into_iter().collect();
    if let Some(more) = query.get("traces") {
        let more: Result<Vec<TraceId>, _> =
            more.split('+').take(TRACES_MAX).map(str::parse).collect();
        traces.extend(more.map_err(|error| AdminError::Invalid(error.to_string()))?);
    }
    Ok(json!(admin.traces.find(&traces, Some(identity(id)))))
}

/// Returns the call tree of one request, or of all requests that mention an ID such as an order ID.
///
/// # Errors
/// - [`AdminError::Invalid`]: the ID is malformed.
/// - [`AdminError::NotFound`]: no host has a matching span.
pub async fn call_tree(admin: &Admin, id: &str) -> Result<CallTree, AdminError> {
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"-_.:".contains(&it);
    if !(1..=IDENTITY_BYTES_MAX).contains(&id.len()) || !id.bytes().all(is_plain) {
        return Err(AdminError::Invalid(format!(
            "invalid ID {id:?}: use at most {IDENTITY_BYTES_MAX} letters, digits, and - _ . :"
        )));
    }
    let trace: Option<TraceId> = id.parse().ok();
    let (mut spans, mut silent) = gather(admin, id, &[]).await;
    let mut traces: Vec<TraceId> = spans.iter().map(|span| span.trace).collect();
    traces.sort_unstable();
    traces.dedup();
    traces.truncate(TRACES_MAX);
    if traces.iter().any(|it| Some(*it) != trace) {
        // A host with a matching call does not know where else its trace went, so query all hosts
        // by trace ID.
        (spans, silent) = gather(admin, id, &traces).await;
    }
    if spans.is_empty() {
        let silent = match silent.is_empty() {
            true => String::new(),
            false => format!("; {} did not respond", silent.join(", ")),
        };
        return Err(AdminError::NotFound(format!(
            "no host has a recorded call for {id}{silent}. Hosts record up to telemetry.traces-per-second traces per service and evict the oldest when telemetry.traces-memory is full"
        )));
    }
    Ok(CallTree::new(id, spans, silent))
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

/// Background task that retains failed and slow traces longer, and completes them with spans from
/// other hosts. Runs for the lifetime of the host.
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

/// Returns the path that fetches one host's spans for `id` and for these traces.
fn path(id: &str, traces: &[TraceId]) -> String {
    let mut path = format!("/v1/traces/{id}?scope=host");
    if !traces.is_empty() {
        let traces: Vec<String> = traces.iter().map(ToString::to_string).collect();
        path.push_str(&format!("&traces={}", traces.join("+")));
    }
    path
}

/// Queries all peers. Returns their responses and the names of those that did not respond.
pub(crate) async fn ask<T: serde::de::DeserializeOwned + Send + 'static>(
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
            // A task that panicked counts as no response.
            Ok(None) | Err(_) => silent.push(name),
        }
    }
    (answers, silent)
}
