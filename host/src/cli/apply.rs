//! `bookshop-host apply`: shows what a cluster file changes, then makes it the active one.

use crate::cli::admin::Admin;
use crate::cli::cluster_state::{self, WITHIN};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use bookshop_admin::control::ControlStatus;
use bookshop_config::Config;
use bookshop_control::difference::{Change, DataLossPolicy, Sign};
use bookshop_control::registry::Value;
use bookshop_os::{Os, console};
use clap::Args;
use serde::Serialize;
use std::path::PathBuf;

mod copies;
mod databases;
pub(crate) mod local_edits;
mod proposal;
mod removal;
mod rollout;
mod storage;

pub(crate) use proposal::Proposal;
pub(crate) use rollout::Waiting;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The cluster file
    #[arg(value_name = "FILE", required_unless_present = "revision")]
    file: Option<PathBuf>,
    /// Roll back to this revision, including its components
    #[arg(long, value_name = "N", conflicts_with = "file")]
    revision: Option<u64>,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Allow deleting the data of removed services
    #[arg(long)]
    accept_data_loss: bool,
    #[command(flatten)]
    waiting: Waiting,
    /// Print the changes and the revision as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// The command's JSON output.
#[derive(Debug, Serialize)]
struct ApplyOutput<'a> {
    /// The revision compared against, or 0 if there was none.
    base: u64,
    changes: &'a [Change],
    /// The new active revision. `None` if nothing was applied.
    revision: Option<u64>,
}

/// Shows the changes, asks for confirmation, applies the file, and waits for the rollout.
///
/// # Errors
/// The file is invalid or makes an unsupported change, a component is missing, the host does not
/// respond or refuses, or a host cannot run the revision.
pub(crate) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let admin = &arguments.admin;
    let proposal = match (&arguments.file, arguments.revision) {
        (Some(file), _) => Proposal::read(file, os).await?,
        (None, revision) => {
            let revision = revision.unwrap_or_default();
            let path = format!("/v1/control/revisions/{revision}");
            Proposal::again(admin.get(os, &path, WITHIN).await?)?
        }
    };
    proposal.refuse_dev_builds(os)?;
    let losses = if arguments.accept_data_loss {
        DataLossPolicy::Accepted
    } else {
        DataLossPolicy::Refused
    };
    let state = cluster_state::state(admin, os).await?;
    let proposal = proposal.with_data(admin, os).await;
    let current = state.current.as_ref();
    let base = current.map_or(0, |value| value.revision);
    let changes = match current {
        Some(value) => proposal.changes(value, losses, state.data.as_deref())?,
        None => {
            // Only the refusals matter here: the components of that file are unknown.
            if let Some(running) = started_with(&state) {
                proposal.changes(&running, losses, state.data.as_deref())?;
            }
            Vec::new()
        }
    };
    let mut applied = ApplyOutput {
        base,
        changes: &changes,
        revision: None,
    };
    let config = proposal.config.clone();
    if !arguments.json {
        let lines = lines(&changes, &config, current, Style::of_stdout());
        output::line(&lines.join("\n"))?;
    }
    if let Some(active) = current {
        storage::warn(active, &config, admin, os).await;
    }
    if let Some(active) = current.filter(|_| arguments.dry_run) {
        proposal.try_migrations(active, admin, os).await?;
    }
    if !arguments.dry_run && !current.is_some_and(|value| proposal.is(value)) {
        agree(arguments)?;
        let base = match current.cloned() {
            Some(active) => {
                proposal
                    .migrate(active, &arguments.waiting, admin, os)
                    .await?
                    .revision
            }
            None => base,
        };
        let put = proposal.put_in_force(base, &changes, losses, admin, os);
        applied.revision = Some(put.await?);
    }
    if arguments.json {
        output::json(&applied)?;
    }
    let Some(revision) = applied.revision else {
        return Ok(());
    };
    if !arguments.json {
        output::line(&format!("revision {revision} is active"))?;
    }
    settle(current, &config, revision, &arguments.waiting, admin, os).await
}

/// Returns the file that the host runs while there is no revision, as revision 0.
fn started_with(state: &ControlStatus) -> Option<Value> {
    Some(Value {
        revision: 0,
        config: state.started_with.as_ref()?.config.clone()?,
        components: Vec::new(),
        applied_by: String::new(),
        applied_at_ms: 0,
    })
}

/// Waits until the hosts run `revision`, whose file is `config`, and have created the replicas that
/// it adds relative to `before`. Returns immediately if waiting is disabled.
///
/// # Errors
/// A host cannot run the revision, or the wait times out.
pub(crate) async fn settle(
    before: Option<&Value>,
    config: &Config,
    revision: u64,
    waiting: &Waiting,
    admin: &Admin,
    os: &Os,
) -> Result<(), Failure> {
    if !waiting.is_wanted() {
        return Ok(());
    }
    let until = os.clock.monotonic() + waiting.patience();
    waiting.wait(config, revision, admin, os).await?;
    let before = before.and_then(|value| Config::parse(&config.path, &value.config).ok());
    if let Some(before) = &before {
        removal::wait(before, config, os).await;
    }
    let grown = before.as_ref().map(|before| copies::grown(before, config));
    copies::wait(grown.unwrap_or_default(), until, config, admin, os).await?;
    match &before {
        Some(before) => databases::wait_for_new(before, config, admin, os).await,
        None => Ok(()),
    }
}

/// Formats the changes for display.
pub(crate) fn lines(
    changes: &[Change],
    config: &Config,
    current: Option<&Value>,
    style: Style,
) -> Vec<String> {
    let Some(current) = current else {
        let (hosts, services) = (config.hosts.len(), config.own_services().count());
        let (hosts, services) = (
            output::count(hosts, "host"),
            output::count(services, "service"),
        );
        return vec![format!("first cluster file: {hosts}, {services}")];
    };
    if changes.is_empty() {
        let revision = current.revision;
        return vec![format!("no changes: identical to revision {revision}")];
    }
    let line = |change: &Change| {
        let paint = match change.sign() {
            Sign::Added => TextStyle::Good,
            Sign::Removed => TextStyle::Bad,
            Sign::Changed => TextStyle::Warn,
        };
        style.paint(paint, &change.to_string())
    };
    changes.iter().map(line).collect()
}

/// Asks the user for confirmation.
fn agree(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.yes {
        return Ok(());
    }
    // A prompt would be mixed into the JSON on standard output.
    if arguments.json || !console::is_answered() {
        return Err(Failure::usage(
            "cannot ask for confirmation without a terminal: pass --yes to apply, or --dry-run to preview",
        ));
    }
    match console::confirm("apply these changes?") {
        Ok(true) => Ok(()),
        Ok(false) => Err(Failure::failed("nothing was applied")),
        Err(error) => Err(Failure::failed(format!(
            "nothing was applied: cannot read the answer: {error}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_control::difference::{Side, difference};
    use expect_test::expect;
    use std::path::Path;

    const FILE: &str = "[cluster]\nname = \"shop\"\n[[host]]\nname = \"alpha\"\nhttp = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\napi = \"127.0.0.1:3\"\nadmin = \"127.0.0.1:4\"\n[service.a]\nwasm = \"a.wasm\"\n";

    #[test]
    fn changes_are_shown_as_lines() {
        let config = |text: &str| Config::parse(Path::new("shop.toml"), text).expect("a file");
        let value = Value {
            revision: 3,
            config: FILE.into(),
            components: Vec::new(),
            applied_by: "ann".into(),
            applied_at_ms: 0,
        };
        let (before, after) = (
            config(FILE),
            config(&FILE.replace("service.a", "service.b")),
        );
        let side = |config| Side {
            config,
            components: &[],
        };
        let shown =
            |changes: &[Change], current| lines(changes, &after, current, Style::PLAIN).join("\n");
        let changes = difference(side(&before), side(&after));
        expect![[r"
            - service a
            + service b (on alpha)"]]
        .assert_eq(&shown(&changes, Some(&value)));
        expect!["no changes: identical to revision 3"].assert_eq(&shown(&[], Some(&value)));
        expect!["first cluster file: 1 host, 1 service"].assert_eq(&shown(&[], None));
    }
}
