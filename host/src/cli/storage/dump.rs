//! `bookshop-host storage dump`.

use super::data_directory::{Problem, Service};
use super::display::{DisplayBytes, moment};
use super::{Place, data_directory, host};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use bookshop_config::{GroupName, HostName};
use bookshop_os::Os;
use bookshop_replica::bytes::InvalidRecord;
use bookshop_replica::entry::{Entry, Kind};
use bookshop_replica::keyspace::{
    self, DATA, MESSAGE, META, MessageId, Meta, SESSION, TIMER_ORDER,
};
use bookshop_replica::sessions::{self, SessionSummary};
use bookshop_replica::wit::EntryKind;
use bookshop_replica::{member, messages, timers};
use bookshop_storage::state::View;
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use clap::Args;
use serde::Serialize;
use std::error::Error;

mod text;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: Place,
    /// The host
    #[arg(long, value_name = "NAME", value_parser = str::parse::<HostName>)]
    host: HostName,
    /// Print only this service; defaults to all services with data on the host
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Also print the log entries
    #[arg(long)]
    entries: bool,
    /// Maximum number of items of each kind; for log entries, the last ones
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: usize,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
}

/// A host's data.
#[derive(Debug, Serialize)]
struct Dump {
    host: String,
    services: Vec<ServiceDump>,
    problems: Vec<Problem>,
}

/// A service's data.
#[derive(Debug, Serialize)]
struct ServiceDump {
    service: String,
    position: u64,
    checkpoint: u64,
    meta: MetaDump,
    keys: TruncatedList<PairDump>,
    timers: TruncatedList<TimerDump>,
    messages: TruncatedList<MessageDump>,
    sessions: TruncatedList<SessionDump>,
    /// `None` unless requested.
    entries: Option<TruncatedList<EntryDump>>,
}

/// A possibly truncated list.
#[derive(Debug, Serialize)]
struct TruncatedList<T> {
    /// Total number of items.
    total: u64,
    shown: Vec<T>,
}

/// Metadata of the whole state.
#[derive(Debug, Serialize)]
struct MetaDump {
    time: String,
    time_ms: u64,
    data_bytes: u64,
    session_bytes: u64,
    expired_sessions: u64,
    message_bytes: u64,
}

#[derive(Debug, Serialize)]
struct PairDump {
    key: DisplayBytes,
    value: DisplayBytes,
    bytes: usize,
}

#[derive(Debug, Serialize)]
struct TimerDump {
    key: DisplayBytes,
    due: String,
    due_ms: u64,
    payload: DisplayBytes,
}

#[derive(Debug, Serialize)]
struct MessageDump {
    /// Log index and ordinal.
    id: String,
    service: String,
    function: String,
    arguments: String,
    tag: String,
}

#[derive(Debug, Serialize)]
struct SessionDump {
    /// The first half of the key's SHA-256.
    key_hash: String,
    /// Time of the result. `None` if the result has expired.
    answered: Option<String>,
    answer_bytes: Option<usize>,
}

#[derive(Debug, Serialize)]
struct EntryDump {
    index: u64,
    /// The term of the leader that created the entry.
    term: u64,
    /// The entry type. `term` is a leader's first entry, which changes nothing. `members` is a
    /// membership change.
    kind: &'static str,
    /// `None` if no component ran, as for `version`.
    time: Option<String>,
    /// The first bytes of the SHA-256 of the component that ran.
    version: Option<String>,
    writes: Vec<WriteDump>,
}

#[derive(Debug, Serialize)]
struct WriteDump {
    /// The kind of key.
    kind: &'static str,
    key: DisplayBytes,
    /// `None` for a deletion.
    value: Option<DisplayBytes>,
}

/// Prints a host's data.
///
/// # Errors
/// The host is running, has no data for that service, or its data is unreadable or corrupt.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let config = arguments.place.config(os)?;
    let name = host(&config, &arguments.host)?;
    let Some(folder) = data_directory(&config, name, os)? else {
        let path = config.cluster.data.join(name.as_str());
        return Err(Failure::failed(format!(
            "host {name} has no data: {} contains neither a log nor a state store",
            path.display()
        )));
    };
    let found = folder.read(arguments.entries)?;
    let mut dump = Dump {
        host: name.to_string(),
        services: Vec::new(),
        problems: found.problems,
    };
    let wanted = |service: &&Service| {
        let name = arguments.service.as_ref();
        name.is_none_or(|name| *name == service.name || is_partition(&service.name, name))
    };
    for service in found.services.iter().filter(wanted) {
        match ServiceDump::of(service, arguments) {
            Ok(service) => dump.services.push(service),
            Err(error) => dump.problems.push(Problem {
                file: folder.path().to_path_buf(),
                offset: None,
                what: format!("service {}: {}", service.name, chain(error.as_ref())),
            }),
        }
    }
    if let (Some(service), true, true) = (
        &arguments.service,
        dump.services.is_empty(),
        dump.problems.is_empty(),
    ) {
        let known: Vec<&str> = found.services.iter().map(|it| it.name.as_str()).collect();
        let known = known.join(", ");
        return Err(Failure::failed(format!(
            "host {name} has no data for service {service}; it has {known}"
        )));
    }
    if arguments.json {
        output::json(&dump)?;
    } else {
        output::line(&text::text(&dump, Style::of_stdout()))?;
    }
    if dump.problems.is_empty() {
        Ok(())
    } else {
        Err(Failure::reported(false))
    }
}

type DumpResult<T> = Result<T, Box<dyn Error>>;

impl ServiceDump {
    fn of(service: &Service, arguments: &Arguments) -> DumpResult<Self> {
        let (view, meta, position) = service.group.committed();
        let limit = arguments.limit;
        Ok(Self {
            service: service.name.clone(),
            position,
            checkpoint: service.checkpoint,
            meta: meta.into(),
            keys: list(view, DATA, limit, |key, value| {
                Ok(PairDump {
                    key: key[1..].into(),
                    value: value.as_ref().into(),
                    bytes: value.len(),
                })
            })?,
            timers: list(view, TIMER_ORDER, limit, |key, _| timer(view, &key))?,
            messages: list(view, MESSAGE, limit, |key, _| message(view, &key))?,
            sessions: list(view, SESSION, limit, |key, value| session(&key, value))?,
            entries: arguments
                .entries
                .then(|| entries(&service.entries, limit))
                .transpose()?,
        })
    }
}

/// Lists the pairs whose keys start with `prefix`.
fn list<T>(
    view: &View,
    prefix: u8,
    limit: usize,
    mut read: impl FnMut(Bytes, Bytes) -> DumpResult<T>,
) -> DumpResult<TruncatedList<T>> {
    let mut listed = TruncatedList {
        total: 0,
        shown: Vec::new(),
    };
    for pair in view.scan(&[prefix], Some(&[prefix + 1]), false) {
        let (key, value) = pair?;
        listed.total += 1;
        if listed.shown.len() < limit {
            listed.shown.push(read(key, value)?);
        }
    }
    Ok(listed)
}

fn timer(view: &View, key: &Bytes) -> DumpResult<TimerDump> {
    let (due_ms, key) = keyspace::split_numbered(key)?;
    let timer = timers::read(view, &(due_ms, key))?;
    let (key, payload) = timer.ok_or("the timer index refers to a missing timer")?;
    Ok(TimerDump {
        key: key.as_bytes().into(),
        due: moment(due_ms),
        due_ms,
        payload: payload.as_ref().into(),
    })
}

fn message(view: &View, key: &Bytes) -> DumpResult<MessageDump> {
    let id = MessageId::from_key(key)?;
    let message = messages::read(view, id)?.ok_or(InvalidRecord)?;
    Ok(MessageDump {
        id: format!("{}.{}", id.index, id.ordinal),
        service: message.service,
        function: format!("{}.{}", message.interface, message.function),
        arguments: message.arguments,
        tag: message.tag,
    })
}

fn session(key: &Bytes, value: Bytes) -> DumpResult<SessionDump> {
    let key_hash = hex::encode(&key[1..]);
    Ok(match sessions::kept(value)? {
        SessionSummary::Answer { time_ms, bytes } => SessionDump {
            key_hash,
            answered: Some(moment(time_ms)),
            answer_bytes: Some(bytes),
        },
        SessionSummary::Used => SessionDump {
            key_hash,
            answered: None,
            answer_bytes: None,
        },
    })
}

fn entries(entries: &[(u64, Bytes)], limit: usize) -> DumpResult<TruncatedList<EntryDump>> {
    let last = entries.iter().skip(entries.len().saturating_sub(limit));
    let shown: DumpResult<Vec<EntryDump>> = last
        .map(|record| {
            let logged = member::decode_record(record.clone())?;
            let made = |kind, entry: Option<Entry>| EntryDump {
                index: logged.index,
                term: logged.term,
                kind,
                time: entry.as_ref().map(|entry| moment(entry.time_ms)),
                version: entry.as_ref().map(|entry| hex::encode(entry.version)),
                writes: entry.map_or_else(Vec::new, |entry| {
                    entry.writes.iter().map(WriteDump::of).collect()
                }),
            };
            Ok(match logged.kind {
                EntryKind::Change => made("members", None),
                EntryKind::Normal if logged.data.is_empty() => made("term", None),
                EntryKind::Normal => {
                    let entry = Entry::from_bytes(logged.data.clone())?;
                    let kind = match entry.kind {
                        Kind::Command => "command",
                        Kind::Timer => "timer",
                        Kind::Reply => "reply",
                        Kind::Move => "move",
                    };
                    made(kind, Some(entry))
                }
            })
        })
        .collect();
    Ok(TruncatedList {
        total: entries.len() as u64,
        shown: shown?,
    })
}

impl WriteDump {
    fn of((key, value): &(Bytes, Option<Bytes>)) -> Self {
        let (kind, rest) = match key.split_first() {
            _ if key.as_ref() == META => ("meta", &key[1..]),
            Some((&keyspace::MIGRATED, rest)) => ("migrated", rest),
            Some((&keyspace::SLICE, rest)) => ("slice", rest),
            Some((&DATA, rest)) => ("key", rest),
            Some((&keyspace::SQL, rest)) => ("sql", rest),
            Some((&keyspace::CHUNK, rest)) => ("chunk", rest),
            _ if key.as_ref() == keyspace::READERS => ("readers", &key[1..]),
            Some((&SESSION, rest)) => ("session", rest),
            Some((&(keyspace::SESSION_ORDER | keyspace::EXPIRED_ORDER), rest)) => {
                ("session-order", rest)
            }
            Some((&keyspace::TIMER, rest)) => ("timer", rest),
            Some((&TIMER_ORDER, rest)) => ("timer-order", rest),
            Some((&MESSAGE, rest)) => ("message", rest),
            Some(_) | None => ("unknown", key.as_ref()),
        };
        Self {
            kind,
            key: rest.into(),
            value: value.as_ref().map(|value| value.as_ref().into()),
        }
    }
}

impl From<Meta> for MetaDump {
    fn from(meta: Meta) -> Self {
        Self {
            time: moment(meta.time_ms),
            time_ms: meta.time_ms,
            data_bytes: meta.data_bytes,
            session_bytes: meta.session_bytes,
            expired_sessions: meta.expired_sessions,
            message_bytes: meta.message_bytes,
        }
    }
}
/// Returns whether a group is a partition of `service`.
fn is_partition(group: &str, service: &str) -> bool {
    let name = group.parse::<GroupName>();
    name.is_ok_and(|name| name.service.as_str() == service)
}
