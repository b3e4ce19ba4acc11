//! Compares the file passed to `run` with the active revision. If the file was edited, shows the
//! changes and applies it.

use crate::cli::admin::Admin;
use crate::cli::apply::{Proposal, Waiting, lines};
use crate::cli::cluster_state::{WITHIN, active};
use crate::cli::failure::Failure;
use crate::cli::output::Style;
use bookshop_control::difference::DataLossPolicy;
use bookshop_control::registry::Value;
use bookshop_os::{Os, console};
use std::path::Path;

/// Applies the file at `path` through `admin`, unless it has been applied before, and prints the
/// outcome.
pub(crate) async fn put_in_force(path: &Path, admin: Admin, os: &Os) {
    let said = match compare(path, admin, os).await {
        Ok(Some(said)) => said,
        Ok(None) => return,
        Err(failure) => format!(
            "{} was not applied, and the hosts keep running the active file:\n{}",
            path.display(),
            failure.messages().join("\n")
        ),
    };
    console::line(&said);
}

async fn compare(path: &Path, admin: Admin, os: &Os) -> Result<Option<String>, Failure> {
    let (state, current) = active(&admin, os).await?;
    let proposal = Proposal::read(path, os).await?;
    if proposal.is(&current) {
        return Ok(None);
    }
    let before = state
        .history
        .iter()
        .filter(|it| it.revision != current.revision && it.has_config);
    for entry in before {
        let at = format!("/v1/control/revisions/{}", entry.revision);
        let value: Value = admin.get(os, &at, WITHIN).await?;
        if proposal.is(&value) {
            let file = path.display();
            return Ok(Some(format!(
                "{file} is revision {}; revision {}, by {}, is active. To roll back: bookshop-host apply {file}",
                value.revision, current.revision, current.applied_by
            )));
        }
    }
    let kept_in = state.data.as_deref();
    let proposal = proposal.with_data(&admin, os).await;
    let changes = proposal.changes(&current, DataLossPolicy::Refused, kept_in)?;
    let shown = lines(
        &changes,
        &proposal.config,
        Some(&current),
        Style::of_stderr(),
    );
    let file = path.display();
    let since = format!(
        "{file} differs from the active file (revision {}):",
        current.revision
    );
    console::line(&format!("{since}\n{}", shown.join("\n")));
    let current = proposal
        .migrate(current, &Waiting::default(), &admin, os)
        .await?;
    let put = proposal.put_in_force(
        current.revision,
        &changes,
        DataLossPolicy::Refused,
        &admin,
        os,
    );
    let revision = put.await?;
    Ok(Some(format!(
        "revision {revision} is active; rolling out, one host at a time"
    )))
}
