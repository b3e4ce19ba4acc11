//! `bookshop-host group`: manages the replicas, leadership and membership of a service.

use crate::cli::admin::Admin;
use crate::cli::backup;
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::groups::GroupSummary;
use bookshop_admin::groups::snapshots::Snapshots;
use bookshop_config::{GroupName, HostName};
use bookshop_os::Os;
use bookshop_runtime::short_digest;
use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

mod discard;
pub(super) mod recover;

/// Request timeout. The host queries all peers or waits for an election.
const WITHIN: Duration = Duration::from_secs(15);
/// Timeout for a membership change. A leader transfers leadership before it is removed.
const CHANGE_WITHIN: Duration = Duration::from_secs(30);
/// Timeout for a snapshot. The replicas write their checkpoints sequentially.
const SNAPSHOT_WITHIN: Duration = Duration::from_secs(300);

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Show the replicas of a service
    #[command(after_help = "Example:\n  bookshop-host group members database")]
    Members(Members),
    /// Add a removed host back to a service's group
    #[command(
        after_help = "The cluster file must place the service on the host. The host gets a new replica, which becomes a voter once it has caught up.\nHosts that are new in the file or lost their disk join automatically; use this only for a host that was removed.\n\nExample:\n  bookshop-host group add database gamma"
    )]
    Add(Change),
    /// Remove a host's replica from a service's group
    #[command(
        after_help = "The replica's data stays on disk, and the host keeps running without it. It rejoins only after `group add`.\nIf it is the leader, leadership is transferred first. To move a service permanently, change the cluster file as well.\n\nExample:\n  bookshop-host group remove database gamma"
    )]
    Remove(Change),
    /// Checkpoint every replica of a service into its state store, so that the log can be compacted
    #[command(
        after_help = "Hosts also do this automatically (`cluster.checkpoint-interval`). The exit code is 1 if any replica fails.\n\nExample:\n  bookshop-host group snapshot database"
    )]
    Snapshot(Snapshot),
    /// Recover a group from one replica after permanently losing the majority; data that only the
    /// others had is lost
    #[command(
        after_help = "This is a last resort. Stop the host first (`bookshop-host stop-host NAME`). Its replica becomes the only member of a new group and keeps all its data. Once it starts, the other hosts,\nincluding those that return with their disks, discard their data and join it. Choose the most up-to-date host, as shown by `storage check`. The command is refused while a majority responds.\n\nExample:\n  bookshop-host group recover database config/cluster.toml --host beta --accept-data-loss"
    )]
    Recover(recover::Arguments),
    /// Delete the replica of a service on one stopped host
    #[command(
        after_help = "Resolves a conflict between two foundings of a group: discard the replicas of the unwanted founding. At its next start, the host joins the other one.\nIt also frees the space of a service that was removed from a cluster file without `apply`.\n\nExample:\n  bookshop-host group discard database config/cluster.toml --host gamma --accept-data-loss"
    )]
    Discard(discard::Arguments),
    /// Transfer a service's leadership to another replica
    #[command(
        after_help = "Examples:\n  bookshop-host group transfer database\n  bookshop-host group transfer database --to gamma"
    )]
    Transfer(Transfer),
}

#[derive(Debug, Deserialize)]
struct Status {
    #[serde(default)]
    groups: Vec<GroupSummary>,
}

#[derive(Debug, Args)]
pub(super) struct Members {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Transfer {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    /// The new leader's host; defaults to the most up-to-date follower
    #[arg(long, value_name = "HOST", value_parser = str::parse::<HostName>)]
    to: Option<HostName>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Change {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    /// The host
    #[arg(value_name = "HOST", value_parser = str::parse::<HostName>)]
    host: HostName,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Snapshot {
    /// The service, or one of its partitions as shown by `status`
    #[arg(value_name = "SERVICE", value_parser = str::parse::<GroupName>)]
    service: GroupName,
    /// Print the positions as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

/// Runs a `group` subcommand.
///
/// # Errors
/// The host does not respond, the group is unknown, or the operation is refused.
pub(super) async fn run(command: Command, os: &Os) -> Result<(), Failure> {
    match command {
        Command::Members(Members {
            service,
            json,
            admin,
        }) => {
            let mut groups: Vec<GroupSummary> = Vec::new();
            for group in groups_of(&service, &admin, os).await? {
                let path = format!("/v1/groups/{group}");
                groups.push(admin.get(os, &path, WITHIN).await?);
            }
            if json {
                return Ok(one_or_all(&groups)?);
            }
            let style = Style::of_stdout();
            let texts: Vec<String> = groups.iter().map(|group| text(group, style)).collect();
            Ok(output::line(&texts.join("\n\n"))?)
        }
        Command::Add(change) => change.make(os, "add").await,
        Command::Remove(change) => change.make(os, "remove").await,
        Command::Snapshot(Snapshot {
            service,
            json,
            admin,
        }) => {
            let mut all: Vec<Snapshots> = Vec::new();
            for group in groups_of(&service, &admin, os).await? {
                let path = format!("/v1/groups/{group}/snapshot");
                all.push(admin.post(os, &path, &json!({}), SNAPSHOT_WITHIN).await?);
            }
            if json {
                one_or_all(&all)?;
            } else {
                let style = Style::of_stdout();
                let texts: Vec<String> = all.iter().map(|taken| snapshots(taken, style)).collect();
                output::line(&texts.join("\n\n"))?;
            }
            let mut replicas = all.iter().flat_map(|taken| &taken.replicas);
            if replicas.all(|taken| taken.error.is_none()) {
                Ok(())
            } else {
                Err(Failure::reported(false))
            }
        }
        Command::Recover(arguments) => recover::run(&arguments, os).await,
        Command::Discard(arguments) => discard::run(&arguments, os),
        Command::Transfer(Transfer {
            service,
            to,
            json,
            admin,
        }) => {
            let body = json!({ "to": to.map(|to| to.to_string()) });
            post(&service, "transfer", &body, WITHIN, json, &admin, os).await
        }
    }
}

/// Returns all groups of a service, or only the named partition.
async fn groups_of(name: &GroupName, admin: &Admin, os: &Os) -> Result<Vec<String>, Failure> {
    if name.partition.is_some() {
        return Ok(vec![name.to_string()]);
    }
    let status: Status = admin.get(os, "/v1/status", WITHIN).await?;
    let known: Vec<String> = status.groups.into_iter().map(|it| it.service).collect();
    Ok(backup::groups_of(&name.service, &known))
}

/// Sends a request to each group of a service and prints the results.
async fn post(
    service: &GroupName,
    verb: &str,
    body: &Value,
    within: Duration,
    json: bool,
    admin: &Admin,
    os: &Os,
) -> Result<(), Failure> {
    let mut all: Vec<Value> = Vec::new();
    for group in groups_of(service, admin, os).await? {
        let path = format!("/v1/groups/{group}/{verb}");
        let done: Value = admin.post(os, &path, body, within).await?;
        if !json {
            output::line(done["message"].as_str().unwrap_or("done"))?;
        }
        all.push(done);
    }
    if json {
        one_or_all(&all)?;
    }
    Ok(())
}

/// Prints a single group's result as a JSON object, or several as an array.
fn one_or_all(all: &[impl Serialize]) -> std::io::Result<()> {
    match all {
        [one] => output::json(one),
        all => output::json(&all),
    }
}

impl Change {
    async fn make(self, os: &Os, verb: &str) -> Result<(), Failure> {
        let Self {
            service,
            host,
            json,
            admin,
        } = self;
        let body = json!({ "host": host.to_string() });
        post(&service, verb, &body, CHANGE_WITHIN, json, &admin, os).await
    }
}

fn text(group: &GroupSummary, style: Style) -> String {
    let mut table = Table::new(&[
        "HOST",
        ">ID",
        "MEMBER",
        "ROLE",
        ">APPLIED",
        ">MATCHED",
        ">LAG",
        "ACTIVE",
        "STATE HASH",
    ]);
    let nothing = || Cell::new(TextStyle::Dim, "-");
    let number = |number: Option<u64>| number.map_or_else(nothing, |it| it.to_string().into());
    for replica in &group.replicas {
        let hash = replica.state_hash.as_deref().map(|hash| {
            let hash = short_digest(hash);
            // A large state is hashed only occasionally, and hashes are comparable only at the same
            // entry.
            match replica
                .state_hash_at
                .filter(|at| replica.applied != Some(*at))
            {
                Some(at) => format!("{hash} at {at}"),
                None => hash.to_string(),
            }
        });
        let hash = match &replica.diverged {
            Some(_) => Cell::new(TextStyle::Bad, "diverged"),
            None => hash.map_or_else(nothing, Cell::from),
        };
        let newest = group.newest();
        let behind = replica
            .applied
            .map(|applied| newest.saturating_sub(applied));
        table.row([
            replica.host.as_str().into(),
            number(replica.id),
            replica.member.as_deref().map_or_else(nothing, Cell::from),
            role(&replica.role),
            number(replica.applied),
            number(replica.matched),
            number(replica.lag.or(behind)),
            match replica.active {
                Some(true) => Cell::from("yes"),
                Some(false) => Cell::new(TextStyle::Bad, "no"),
                None => nothing(),
            },
            hash,
        ]);
    }
    let mut lines = vec![format!(
        "{}, term {}",
        style.bold(&group.service),
        group.term
    )];
    lines.extend(table.lines(style));
    if !group.kept_out.is_empty() {
        lines.push(format!("removed: {}", group.kept_out.join(", ")));
    }
    if !group.is_complete() {
        let (copies, wanted) = (group.copies, group.copies_wanted);
        let summary = format!("{copies} of {wanted} replicas are voters with the complete state:");
        lines.push(style.paint(TextStyle::Warn, &summary));
        lines.extend(group.missing().iter().map(|it| format!("  {it}")));
    }
    for replica in &group.replicas {
        if let Some(diverged) = &replica.diverged {
            lines.push(format!("{}: {diverged}", replica.host));
        }
    }
    lines.join("\n")
}

fn snapshots(taken: &Snapshots, style: Style) -> String {
    let mut table = Table::new(&["HOST", ">APPLIED", ">CHECKPOINT", "LOG"]);
    let nothing = || Cell::new(TextStyle::Dim, "-");
    for replica in &taken.replicas {
        let Some(positions) = &replica.positions else {
            let error = replica.error.as_deref().unwrap_or("no response");
            table.row([
                replica.host.as_str().into(),
                nothing(),
                nothing(),
                Cell::new(TextStyle::Bad, error),
            ]);
            continue;
        };
        let log = if positions.log_first > positions.log_last {
            "empty".to_owned()
        } else {
            format!("{} to {}", positions.log_first, positions.log_last)
        };
        table.row([
            replica.host.as_str().into(),
            positions.applied.to_string().into(),
            positions.checkpoint.to_string().into(),
            log.into(),
        ]);
    }
    let mut lines = vec![style.bold(&taken.service)];
    lines.extend(table.lines(style));
    lines.join("\n")
}

/// Returns a role's cell, coloured by health.
fn role(role: &str) -> Cell {
    let paint = match role {
        "leader" => TextStyle::Good,
        "unreachable" => TextStyle::Bad,
        "candidate" => TextStyle::Warn,
        _ => TextStyle::Plain,
    };
    Cell::new(paint, role)
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn members_are_a_table() {
        let group: GroupSummary = serde_json::from_value(json!({
            "service": "orders", "partition": 0, "leader": "beta", "term": 7, "kept_out": ["delta"], "replicas": [
                { "host": "alpha", "role": "follower", "applied": 1230, "id": 1, "member": "voter", "matched": 1232, "lag": 2, "active": true, "state_hash": "00112233445566778899", "state_hash_at": 1200 },
                { "host": "beta", "role": "leader", "applied": 1234, "id": 2, "member": "voter", "matched": 1234, "lag": 0, "active": true, "state_hash": null, "state_hash_at": null },
                { "host": "gamma", "role": "unreachable", "applied": null, "id": 4, "member": "learner", "matched": 0, "lag": 1234, "active": false, "state_hash": null, "state_hash_at": null },
                { "host": "delta", "role": "removed", "applied": 1000, "diverged": "its state as of entry 900 is not that of a majority", "state_hash": null, "state_hash_at": null },
            ],
        }))
        .expect("a group");
        expect![[r"
            orders, term 7
            HOST   ID  MEMBER   ROLE         APPLIED  MATCHED   LAG  ACTIVE  STATE HASH
            alpha   1  voter    follower        1230     1232     2  yes     001122334455 at 1200
            beta    2  voter    leader          1234     1234     0  yes     -
            gamma   4  learner  unreachable        -        0  1234  no      -
            delta   -  -        removed         1000        -   234  -       diverged
            removed: delta
            delta: its state as of entry 900 is not that of a majority"]]
        .assert_eq(&text(&group, Style::PLAIN));
    }

    #[test]
    fn copies_that_are_missing_are_said_below_the_table() {
        let group: GroupSummary = serde_json::from_value(json!({
            "service": "orders", "partition": 0, "leader": "alpha", "term": 7, "copies": 1, "copies_wanted": 3, "replicas": [
                { "host": "alpha", "role": "leader", "applied": 1234, "id": 1, "member": "voter", "matched": 1234, "lag": 0, "active": true, "state_hash": null, "state_hash_at": null },
                { "host": "beta", "role": "unreachable", "applied": null, "state_hash": null, "state_hash_at": null },
                { "host": "gamma", "role": "learner", "applied": 0, "id": 4, "member": "learner", "matched": 0, "lag": 1234, "active": true, "state_hash": null, "state_hash_at": null,
                  "fetching": { "from": "alpha", "bytes": 450_000, "total_bytes": 1_000_000, "problem": null } },
                { "host": "gamma", "role": "unreachable", "applied": null, "id": 3, "member": "voter", "matched": 0, "lag": 1234, "active": false, "state_hash": null, "state_hash_at": null },
            ],
        }))
        .expect("a group");
        expect![[r#"
            orders, term 7
            HOST   ID  MEMBER   ROLE         APPLIED  MATCHED   LAG  ACTIVE  STATE HASH
            alpha   1  voter    leader          1234     1234     0  yes     -
            beta    -  -        unreachable        -        -     -  -       -
            gamma   4  learner  learner            0        0  1234  yes     -
            gamma   3  voter    unreachable        -        0  1234  no      -
            1 of 3 replicas are voters with the complete state:
              beta has no replica yet or is not responding
              gamma is fetching the state from alpha: 45 % of 0.9 MiB"#]]
        .assert_eq(&text(&group, Style::PLAIN));
    }

    #[test]
    fn snapshots_are_a_table() {
        let taken: Snapshots = serde_json::from_value(json!({
            "service": "orders", "replicas": [
                { "host": "alpha", "positions": { "applied": 1230, "checkpoint": 1230, "log_first": 900, "log_last": 1230 }, "error": null },
                { "host": "beta", "positions": { "applied": 1230, "checkpoint": 1230, "log_first": 1231, "log_last": 1230 }, "error": null },
                { "host": "gamma", "positions": null, "error": "host gamma: no host answers" },
            ],
        }))
        .expect("snapshots");
        expect![[r"
            orders
            HOST   APPLIED  CHECKPOINT  LOG
            alpha     1230        1230  900 to 1230
            beta      1230        1230  empty
            gamma        -           -  host gamma: no host answers"]]
        .assert_eq(&snapshots(&taken, Style::PLAIN));
    }
}
