//! `bookshop-host storage check`.

use super::data_directory::{DirectoryContents, Problem, Service};
use super::{Place, data_directory, host};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use crate::cli::table::Table;
use bookshop_config::HostName;
use bookshop_os::Os;
use bookshop_replica::keyspace::{DATA, MESSAGE, SESSION, SQL, TIMER};
use bookshop_storage::state::View;
use bookshop_types::error_chain::chain;
use clap::Args;
use serde::Serialize;
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: Place,
    /// Check only this host; defaults to all hosts in the file
    #[arg(long, value_name = "NAME", value_parser = str::parse::<HostName>)]
    host: Option<HostName>,
    /// Print the findings as JSON
    #[arg(long)]
    json: bool,
}

/// Findings for all hosts.
#[derive(Debug, Serialize)]
struct Audit {
    ok: bool,
    hosts: Vec<HostAudit>,
}

/// Findings for one host.
#[derive(Debug, Serialize)]
struct HostAudit {
    host: String,
    folder: PathBuf,
    /// Whether the host has no data.
    is_empty: bool,
    log: Option<LogAudit>,
    state_file_bytes: Option<u64>,
    services: Vec<ServiceAudit>,
    problems: Vec<Problem>,
}

/// Findings for a write-ahead log.
#[derive(Debug, Serialize)]
struct LogAudit {
    segments: usize,
    /// Total size of all segment files.
    bytes: u64,
    /// Bytes that the next start must read.
    used_bytes: u64,
    /// Size of the torn tail that the next start will truncate. A crash left it, and it was never
    /// acknowledged as durable.
    torn_bytes: u64,
}

/// Findings for one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
struct ServiceAudit {
    service: String,
    /// Total number of applied entries.
    position: u64,
    /// Number of those entries that are in the state store.
    checkpoint: u64,
    /// Number of the service's own keys.
    keys: u64,
    /// Size of those keys and their values, as counted for `limits.storage`.
    bytes: u64,
    timers: u64,
    messages: u64,
    /// Number of known idempotency keys.
    sessions: u64,
}

/// Runs the check and prints the findings.
///
/// # Errors
/// A host is running, or its data is unreadable or corrupt.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let config = arguments.place.config(os)?;
    let names: Vec<&HostName> = match &arguments.host {
        Some(name) => vec![host(&config, name)?],
        None => config.hosts.iter().map(|host| &host.name).collect(),
    };
    // Lock all directories before reading any, so that a running host is detected immediately.
    let mut folders = Vec::new();
    for name in names {
        folders.push((name, data_directory(&config, name, os)?));
    }
    let mut hosts = Vec::new();
    for (name, folder) in folders {
        let mut audit = HostAudit {
            host: name.to_string(),
            folder: config.cluster.data.join(name.as_str()),
            is_empty: folder.is_none(),
            log: None,
            state_file_bytes: None,
            services: Vec::new(),
            problems: Vec::new(),
        };
        if let Some(folder) = folder {
            audit.add(folder.read(false)?);
        }
        hosts.push(audit);
    }
    let audit = Audit {
        ok: hosts.iter().all(|host| host.problems.is_empty()),
        hosts,
    };
    if arguments.json {
        output::json(&audit)?;
    } else {
        output::line(&text(&config.path, &audit, Style::of_stdout()))?;
    }
    if audit.ok {
        Ok(())
    } else {
        Err(Failure::reported(false))
    }
}

impl HostAudit {
    fn add(&mut self, found: DirectoryContents) {
        self.log = found.log.map(|report| LogAudit {
            segments: report.segments.len(),
            bytes: report.segments.iter().map(|segment| segment.bytes).sum(),
            used_bytes: report
                .segments
                .iter()
                .map(|segment| segment.used_bytes)
                .sum(),
            torn_bytes: report.torn.map_or(0, |cut| cut.bytes),
        });
        self.state_file_bytes = found.state_bytes;
        self.problems = found.problems;
        for service in found.services {
            match count(&service) {
                Ok((audit, differences)) => {
                    self.services.push(audit);
                    for what in differences {
                        self.problem(&service.name, &what);
                    }
                }
                Err(what) => self.problem(&service.name, &what),
            }
        }
    }

    fn problem(&mut self, service: &str, what: &str) {
        self.problems.push(Problem {
            file: self.folder.clone(),
            offset: None,
            what: format!("service {service}: {what}"),
        });
    }
}

/// Counts a service's data and compares the counts with its group's metadata.
fn count(service: &Service) -> Result<(ServiceAudit, Vec<String>), String> {
    let (view, meta, position) = service.group.committed();
    let (keys, bytes) = pairs(view, DATA)?;
    let bytes = bytes + pairs(view, SQL)?.1;
    let audit = ServiceAudit {
        service: service.name.clone(),
        position,
        checkpoint: service.checkpoint,
        keys,
        bytes: meta.data_bytes,
        timers: pairs(view, TIMER)?.0,
        messages: pairs(view, MESSAGE)?.0,
        sessions: pairs(view, SESSION)?.0,
    };
    let mut differences = Vec::new();
    for (what, found, counted) in [
        ("bytes of keys and values", bytes, meta.data_bytes),
        ("timers", audit.timers, meta.timers),
        ("messages", audit.messages, meta.messages),
    ] {
        if found != counted {
            differences.push(format!("found {found} {what}, expected {counted}"));
        }
    }
    Ok((audit, differences))
}

/// Returns the number and total size of the pairs whose keys start with `prefix`.
fn pairs(view: &View, prefix: u8) -> Result<(u64, u64), String> {
    let (mut keys, mut bytes) = (0, 0);
    for pair in view.scan(&[prefix], Some(&[prefix + 1]), false) {
        let (key, value) = pair.map_err(|error| chain(&error))?;
        keys += 1;
        bytes += bookshop_replica::transaction::pair_bytes(&key, &value);
    }
    Ok((keys, bytes))
}

fn text(file: &Path, audit: &Audit, style: Style) -> String {
    let mut table = Table::new(&[
        "HOST",
        "SERVICE",
        ">POSITION",
        ">CHECKPOINT",
        ">KEYS",
        ">BYTES",
        ">TIMERS",
        ">MESSAGES",
        ">SESSIONS",
    ]);
    for host in &audit.hosts {
        for service in &host.services {
            let numbers = [service.position, service.checkpoint, service.keys];
            let more = [service.timers, service.messages, service.sessions];
            let mut cells = vec![host.host.as_str().into(), service.service.as_str().into()];
            cells.extend(numbers.map(|number| number.to_string().into()));
            cells.push(output::size(service.bytes).into());
            cells.extend(more.map(|number| number.to_string().into()));
            table.row(cells);
        }
    }
    let mut lines = Vec::new();
    if audit.hosts.iter().any(|host| !host.services.is_empty()) {
        lines = table.lines(style);
        lines.push(String::new());
    }
    lines.extend(audit.hosts.iter().map(in_words));
    let problems = |host: &HostAudit| host.problems.len();
    for host in &audit.hosts {
        for problem in &host.problems {
            let text = problem.text();
            lines.push(format!("{} {}: {text}", style.bad("error:"), host.host));
        }
        if problems(host) > 0 {
            lines.push(format!(
                "{} cannot start in this state. If you move {folder} away, services with several replicas recover their data from the other hosts, and the data of all other services is lost. Restore an older copy of {folder} only if no service on it has several replicas: an old copy lacks what this host has since promised the others.",
                host.host,
                folder = host.folder.display()
            ));
        }
    }
    let hosts = output::count(audit.hosts.len(), "host");
    let problems = match audit.hosts.iter().map(problems).sum() {
        0 => "no problems".to_owned(),
        some => output::count(some, "problem"),
    };
    lines.push(format!("{}: {hosts}, {problems}", file.display()));
    lines.join("\n")
}

fn in_words(host: &HostAudit) -> String {
    let name = &host.host;
    if host.is_empty {
        return format!("{name} has no data");
    }
    let log = host.log.as_ref().map_or("no log".to_owned(), |log| {
        let torn = match log.torn_bytes {
            0 => String::new(),
            bytes => format!(
                " (the last {} were being written when the host was terminated, and will be truncated)",
                output::size(bytes)
            ),
        };
        format!(
            "the log uses {} of {} in {}{torn}",
            output::size(log.used_bytes),
            output::size(log.bytes),
            output::count(log.segments, "segment")
        )
    });
    let state = host
        .state_file_bytes
        .map_or("no state store".to_owned(), |bytes| {
            format!("the state store is {}", output::size(bytes))
        });
    format!("{name}: {log}, {state}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    fn healthy() -> HostAudit {
        HostAudit {
            host: "beta".into(),
            folder: "data/beta".into(),
            is_empty: false,
            log: Some(LogAudit {
                segments: 2,
                bytes: 64 << 20,
                used_bytes: 12 << 10,
                torn_bytes: 0,
            }),
            state_file_bytes: Some(1 << 20),
            services: vec![ServiceAudit {
                service: "order-queue".into(),
                position: 120,
                checkpoint: 100,
                keys: 42,
                bytes: 9_300,
                timers: 1,
                messages: 0,
                sessions: 20,
            }],
            problems: Vec::new(),
        }
    }

    #[test]
    fn a_line_for_each_service_and_each_host() {
        let empty = HostAudit {
            host: "alpha".into(),
            is_empty: true,
            log: None,
            state_file_bytes: None,
            services: Vec::new(),
            ..healthy()
        };
        let audit = Audit {
            ok: true,
            hosts: vec![empty, healthy()],
        };
        expect![[r#"
            HOST  SERVICE      POSITION  CHECKPOINT  KEYS    BYTES  TIMERS  MESSAGES  SESSIONS
            beta  order-queue       120         100    42  9.1 KiB       1         0        20

            alpha has no data
            beta: the log uses 12.0 KiB of 64.0 MiB in 2 segments, the state store is 1.0 MiB
            c.toml: 2 hosts, no problems"#]]
        .assert_eq(&text(Path::new("c.toml"), &audit, Style::PLAIN));
    }

    #[test]
    fn a_problem_is_named_with_its_place_and_the_way_out() {
        let mut host = healthy();
        host.services.clear();
        host.state_file_bytes = None;
        host.log = host.log.map(|log| LogAudit {
            torn_bytes: 1024,
            ..log
        });
        host.problems = vec![
            Problem {
                file: "data/beta/log/0000000001.log".into(),
                offset: Some(1536),
                what: "a damaged sector".into(),
            },
            Problem {
                file: "data/beta/state/state.redb".into(),
                offset: None,
                what: "the state store is missing".into(),
            },
        ];
        let audit = Audit {
            ok: false,
            hosts: vec![host],
        };
        expect![[r#"
            beta: the log uses 12.0 KiB of 64.0 MiB in 2 segments (the last 1.0 KiB were being written when the host was terminated, and will be truncated), no state store
            error: beta: data/beta/log/0000000001.log at byte 1536: a damaged sector
            error: beta: data/beta/state/state.redb: the state store is missing
            beta cannot start in this state. If you move data/beta away, services with several replicas recover their data from the other hosts, and the data of all other services is lost. Restore an older copy of data/beta only if no service on it has several replicas: an old copy lacks what this host has since promised the others.
            c.toml: 1 host, 2 problems"#]]
        .assert_eq(&text(Path::new("c.toml"), &audit, Style::PLAIN));
    }
}
