//! `bookshop-host backup`: writes the state of replicated services to a file or standard output,
//! without downtime.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output;
use crate::cli::progress::{Console, Progress};
use bookshop_admin::data::Data;
use bookshop_admin::groups::GroupSummary;
use bookshop_admin::groups::snapshots::{BackupChunk, BackupChunkRequest, PinnedState};
use bookshop_admin::groups::unsettled;
use bookshop_config::builtin::CONTROL;
use bookshop_config::{GroupName, ServiceName};
use bookshop_groups::backup::{BackupError, FORMAT, Header, Pairs, Section, Total, Writer};
use bookshop_os::clock::sleep;
use bookshop_os::{Os, console, stream};
use bookshop_types::slice::SLICES;
use bytes::Bytes;
use clap::Args;
use data_encoding::{DecodeError, HEXLOWER};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Request timeout. The host requests the state from a peer, which waits for a quorum.
const WITHIN: Duration = Duration::from_secs(15);
/// Retry limit for a service that has no leader or loses it at the start. The retries outlast an
/// election.
const TRIES_MAX: u32 = 5;
const TRY_PAUSE: Duration = Duration::from_millis(500);
/// Bytes between progress messages for a large service.
const SAY_EVERY: u64 = 64 << 20;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Output file, which must not exist; `-` for standard output
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Services to back up; defaults to all replicated services
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    services: Vec<ServiceName>,
    /// Print a summary as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Deserialize)]
struct Status {
    cluster: String,
    /// Whether the cluster stores its own state in the `control` service.
    #[serde(default)]
    control: bool,
    #[serde(default)]
    groups: Vec<GroupSummary>,
}

/// Summary of one service's backup.
#[derive(Debug, Serialize)]
pub(super) struct BackupSummary {
    #[serde(flatten)]
    pub section: Section,
    #[serde(flatten)]
    pub total: Total,
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        Self::operation(&error)
    }
}

/// Writes the backup.
///
/// # Errors
/// The host does not respond, a service has no leader, the file cannot be written, or standard
/// output is closed early.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let is_stream = arguments.file == Path::new(stream::STANDARD);
    if is_stream && stream::is_output_read() {
        return Err(Failure::usage(
            "refusing to write a backup to a terminal; specify a file, or pipe it: bookshop-host backup - | gzip > shop.backup.gz",
        ));
    }
    let (status, unfounded) = settled(arguments, os).await?;
    let owners = owners(arguments, &status);
    // The control state is the cluster file, which contains the services' secrets. Include it only
    // on explicit request.
    let is_own = |name: &String| status.control && name == CONTROL;
    let known = status.groups.into_iter().map(|group| group.service);
    let known: Vec<String> = known.collect();
    let mut services: Vec<String> = if arguments.services.is_empty() {
        known.into_iter().filter(|name| !is_own(name)).collect()
    } else {
        let named = arguments.services.iter();
        named.flat_map(|name| groups_of(name, &known)).collect()
    };
    for group in services.extract_if(.., |group| unfounded.contains(group)) {
        console::line(&format!(
            "skipping {group}: it has not been founded, so it has no data"
        ));
    }
    if services.is_empty() {
        return Err(Failure::failed(
            "no service in the cluster has replicated state",
        ));
    }
    if !is_stream && os.blocks.open_to_read(&arguments.file).is_ok() {
        return Err(Failure::usage(format!(
            "{} already exists; choose another file name",
            arguments.file.display()
        )));
    }
    let header = Header {
        format: FORMAT,
        cluster: status.cluster,
        begun_ms: u64::try_from(os.clock.wall().as_millis()).unwrap_or(u64::MAX),
        services,
    };
    if is_stream {
        let writer = Writer::stream(stream::output(), "standard output", &header)?;
        let (bytes, written) = write_all(writer, &header, &owners, arguments, os).await?;
        console::line(&summary(arguments, &header, bytes, &written));
        return Ok(());
    }
    // Write under a temporary name until the backup is complete.
    let part = part_of(&arguments.file);
    // Remove the leftover of an interrupted backup.
    let _ = os.blocks.remove(&part);
    let writer = Writer::create(os.blocks.as_ref(), &part, &header)?;
    let written = write_all(writer, &header, &owners, arguments, os).await;
    let (bytes, written) = written.inspect_err(|_| {
        let _ = os.blocks.remove(&part);
    })?;
    let folder = arguments.file.parent().unwrap_or(Path::new("."));
    let renamed = os.blocks.rename(&part, &arguments.file);
    let renamed = renamed.and_then(|()| os.blocks.sync_folder(folder));
    renamed.map_err(|error| {
        let file = arguments.file.display();
        Failure::failed(format!(
            "cannot rename the finished backup to {file}: {error}"
        ))
    })?;
    Ok(output::line(&summary(arguments, &header, bytes, &written))?)
}

/// Number of slices that each partition serves, by service.
type Owners = BTreeMap<String, BTreeMap<String, usize>>;

/// Returns the slice counts of the services in the backup. Slices only move to later partitions, so
/// equal counts mean that none has moved.
fn owners(arguments: &Arguments, status: &Status) -> Owners {
    let mut owners = Owners::new();
    for group in &status.groups {
        let (service, named) = (GroupName::service_of(&group.service), &arguments.services);
        let is_wanted = named.is_empty() || named.iter().any(|it| it.as_str() == service);
        if let Some(slices) = group.slices.filter(|_| is_wanted) {
            let owned = (slices.owned > 0).then(|| (group.service.clone(), slices.owned));
            owners.entry(service.to_owned()).or_default().extend(owned);
        }
    }
    owners
}

/// Waits until no slice is moving, then returns the status and the groups that were never founded.
/// Partitions are read sequentially, so a moving slice could appear in two of them or in none.
async fn settled(arguments: &Arguments, os: &Os) -> Result<(Status, Vec<String>), Failure> {
    let mut tries = 0;
    loop {
        let status: Status = arguments.admin.get(os, "/v1/status", WITHIN).await?;
        let unfounded = unfounded(arguments, &status, os).await;
        let owners = owners(arguments, &status);
        // Slices cannot move while a host of the service is down or a partition is not founded.
        let is_paused = |service: &str| {
            let groups = status
                .groups
                .iter()
                .filter(|it| GroupName::service_of(&it.service) == service);
            let mut replicas = groups.flat_map(|group| &group.replicas);
            replicas.any(|it| it.applied.is_none())
                && owners[service].values().sum::<usize>() == usize::from(SLICES)
        };
        let moving = unsettled(&status.groups).into_iter().find(|(service, _)| {
            let is_empty = status
                .groups
                .iter()
                .filter(|it| GroupName::service_of(&it.service) == *service)
                .all(|it| unfounded.contains(&it.service));
            owners.contains_key(*service) && !is_empty && !is_paused(service)
        });
        match moving {
            None => return Ok((status, unfounded)),
            Some((service, progress)) if tries >= TRIES_MAX => {
                return Err(Failure::failed(format!(
                    "{service}: {progress}; retry the backup when `bookshop-host status` no longer reports this, or specify other services"
                )));
            }
            Some(_) => tries += 1,
        }
        sleep(os.clock.as_ref(), TRY_PAUSE).await;
    }
}

/// Returns the groups that exist on no host. Older versions of the host do not report them.
async fn unfounded(arguments: &Arguments, status: &Status, os: &Os) -> Vec<String> {
    let leaderless = status.groups.iter().filter(|group| group.leader.is_none());
    let mut groups: Vec<String> = leaderless.map(|group| group.service.clone()).collect();
    if groups.is_empty() {
        return groups;
    }
    let Ok(data) = arguments.admin.get::<Data>(os, "/v1/data", WITHIN).await else {
        return Vec::new();
    };
    groups.retain(|group| !data.services.iter().any(|it| it.groups.contains_key(group)));
    groups
}

/// Fails if slices moved while their service was read.
async fn check_whole(before: &Owners, arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    if before.is_empty() {
        return Ok(());
    }
    let after = owners(arguments, &settled(arguments, os).await?.0);
    let mut founded = before.iter().filter(|(_, owners)| !owners.is_empty());
    match founded.find(|(service, owners)| after.get(*service) != Some(*owners)) {
        Some((service, _)) => Err(Failure::failed(format!(
            "{service} gained partitions during the backup; run the backup again"
        ))),
        None => Ok(()),
    }
}

/// Returns a service's groups among the `known` ones. An unknown service is requested anyway, so
/// that the host reports the error.
pub(super) fn groups_of(service: &ServiceName, known: &[String]) -> Vec<String> {
    let is_its = |group: &&String| {
        let name = group.parse::<GroupName>();
        name.is_ok_and(|name| name.service == *service)
    };
    let groups: Vec<String> = known.iter().filter(is_its).cloned().collect();
    match groups.is_empty() {
        true => vec![service.to_string()],
        false => groups,
    }
}

/// Formats the command's summary.
fn summary(
    arguments: &Arguments,
    header: &Header,
    bytes: u64,
    written: &[BackupSummary],
) -> String {
    if arguments.json {
        let summary = json!({
            "file": arguments.file,
            "cluster": header.cluster,
            "bytes": bytes,
            "services": written,
        });
        return format!("{summary:#}");
    }
    let services = header.services.join(", ");
    format!(
        "{} contains {services} ({bytes} bytes)",
        arguments.file.display()
    )
}

fn part_of(file: &Path) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(".part");
    name.into()
}

async fn write_all(
    mut writer: Writer,
    header: &Header,
    owners: &Owners,
    arguments: &Arguments,
    os: &Os,
) -> Result<(u64, Vec<BackupSummary>), Failure> {
    let console = Console::default();
    let mut written = Vec::new();
    for service in &header.services {
        let one = write(&mut writer, service, arguments, &console, os).await?;
        console.say(&format!(
            "{service}: {} keys and values as of entry {}",
            one.total.pairs, one.section.index
        ));
        written.push(one);
    }
    check_whole(owners, arguments, os).await?;
    Ok((writer.finish()?, written))
}

/// Writes one service's state as of a single log entry.
async fn write(
    writer: &mut Writer,
    service: &str,
    arguments: &Arguments,
    console: &Console,
    os: &Os,
) -> Result<BackupSummary, Failure> {
    let (kept, mut part) = begin(service, None, &arguments.admin, os).await?;
    let section = Section {
        service: service.to_owned(),
        index: kept.index,
        term: kept.term,
        members: kept.members.clone(),
    };
    writer.section(&section)?;
    let (mut bytes, mut said) = (0, 0);
    loop {
        let pairs = decode(&part, service)?;
        let after = pairs.last().map(|(key, _)| hex::encode(key));
        let lengths = pairs.iter().map(|(key, value)| key.len() + value.len());
        bytes += lengths.sum::<usize>() as u64;
        writer.pairs(&pairs)?;
        if part.is_last {
            break;
        }
        if bytes - said >= SAY_EVERY {
            said = bytes;
            console.say(&format!("{service}: {} MiB", bytes >> 20));
        }
        part = chunk(service, &kept, after, &arguments.admin, os).await?;
    }
    let total = writer.total()?;
    Ok(BackupSummary { section, total })
}

/// Pins a service's current state, and returns its first chunk after the hex-encoded key `after`.
pub(super) async fn begin(
    service: &str,
    after: Option<String>,
    admin: &Admin,
    os: &Os,
) -> Result<(PinnedState, BackupChunk), Failure> {
    let path = format!("/v1/groups/{service}/backup");
    let attempt = async || {
        let kept: PinnedState = admin.post(os, &path, &json!({}), WITHIN).await?;
        let part = chunk(service, &kept, after.clone(), admin, os).await?;
        Ok((kept, part))
    };
    // Until the first chunk arrives, it is safe to retry with a newer state.
    for _ in 0..TRIES_MAX {
        match attempt().await {
            Ok(begun) => return Ok(begun),
            Err(_) => sleep(os.clock.as_ref(), TRY_PAUSE).await,
        }
    }
    attempt().await
}

/// Returns the chunk of a pinned state that follows the hex-encoded key `after`.
pub(super) async fn chunk(
    service: &str,
    kept: &PinnedState,
    after: Option<String>,
    admin: &Admin,
    os: &Os,
) -> Result<BackupChunk, Failure> {
    let path = format!("/v1/groups/{service}/chunk");
    let asked: Value = json!(BackupChunkRequest {
        host: kept.host.clone(),
        index: kept.index,
        after,
    });
    admin.post(os, &path, &asked, WITHIN).await
}

/// Returns the keys and values of a chunk.
pub(super) fn decode(part: &BackupChunk, service: &str) -> Result<Pairs, Failure> {
    let pair = |(key, value): &(String, String)| -> Result<(Bytes, Bytes), DecodeError> {
        let bytes = |text: &String| HEXLOWER.decode(text.as_bytes()).map(Bytes::from);
        Ok((bytes(key)?, bytes(value)?))
    };
    let pairs: Result<Pairs, _> = part.pairs.iter().map(pair).collect();
    pairs.map_err(|error| {
        Failure::failed(format!(
            "the host sent an unreadable chunk of {service}: {error}"
        ))
    })
}
