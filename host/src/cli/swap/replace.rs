//! Replaces a service's component: validates it, activates it and waits for the rollout.

use super::{How, of, rollout};
use crate::cli::apply::Proposal;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_control::difference::DataLossPolicy;
use bookshop_control::registry::{Component, Value};
use bookshop_os::Os;
use bookshop_runtime::{Digest, short_digest};
use serde::Serialize;
use std::path::PathBuf;

/// The command's JSON output.
#[derive(Debug, Serialize)]
struct SwapOutput<'a> {
    service: &'a str,
    before: &'a str,
    after: &'a str,
    /// The new component's initial share of the calls. `None` if it receives all of them.
    percent: Option<u32>,
    /// The new revision. `None` if nothing changed.
    revision: Option<u64>,
}

/// Activates `component` in `value`, which is `base` with any additional grants.
///
/// # Errors
/// The host does not respond or refuses, or a host cannot run the component or detects a
/// regression.
pub(super) async fn replace(
    base: &Value,
    value: Value,
    component: Component,
    file: Option<(Digest, PathBuf)>,
    how: &How,
    is_dry_run: bool,
    os: &Os,
) -> Result<(), Failure> {
    let service = component.service.clone();
    let before = of(base, &service)?.clone();
    let newest = component.named().last();
    let digest = newest.map_or_else(|| component.digest.clone(), |newest| newest.digest);
    let is_granted = value.config != base.config;
    let mut swapped = SwapOutput {
        service: &service,
        before: &before.digest,
        after: &digest,
        percent: component.canary.as_ref().map(|canary| canary.percent),
        revision: None,
    };
    if before == component && !is_granted {
        let line = format!(
            "{service} already has this component ({})",
            short_digest(&digest)
        );
        return said(how, &swapped, &line);
    }
    let (old, new) = (short_digest(&before.digest), short_digest(&digest));
    let proposal = Proposal::with_component(value, component.clone(), file)?;
    let in_file = proposal.config.service(&service);
    let is_replicated = in_file.is_some_and(|it| it.replicated.is_some());
    if component.canary.is_some() && is_replicated {
        return Err(Failure::usage(format!(
            "the state of {service} is replicated, and the leader executes all its commands; swap it without --canary"
        )));
    }
    let changes = proposal.changes(base, DataLossPolicy::Refused, None)?;
    proposal.check_fits(base, &how.admin, os).await?;
    if is_dry_run {
        let line = format!("{service}: {old} → {new} is possible; nothing was changed");
        return said(how, &swapped, &line);
    }
    let config = proposal.config.clone();
    let put = proposal.put_in_force(
        base.revision,
        &changes,
        DataLossPolicy::Refused,
        &how.admin,
        os,
    );
    let revision = put.await?;
    swapped.revision = Some(revision);
    let line = match (swapped.percent, &before.canary) {
        (Some(percent), _) => format!(
            "{service}: {new} gets {percent} % of the calls, {old} the rest, revision {revision} is active"
        ),
        (None, Some(canary)) if before.digest == digest => format!(
            "{service}: {} no longer gets calls, revision {revision} is active",
            short_digest(&canary.digest)
        ),
        (None, _) => format!("{service}: {old} → {new}, revision {revision} is active"),
    };
    said(how, &swapped, &line)?;
    match &component.canary {
        Some(canary) if how.waiting.is_wanted() => {
            rollout::wait(&config, &service, canary, revision, how, os).await
        }
        Some(_) | None => how.waiting.wait(&config, revision, &how.admin, os).await,
    }
}

fn said(how: &How, swapped: &SwapOutput<'_>, line: &str) -> Result<(), Failure> {
    if how.json {
        return Ok(output::json(swapped)?);
    }
    Ok(output::line(line)?)
}
