//! `bookshop-host check`: loads and links a cluster file's components as a host would, without
//! starting anything.

use crate::cli::build;
use crate::cli::failure::Failure;
use crate::cli::oci::fetch;
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::pack::cluster_input::{self, OpenedClusterFile};
use crate::cli::progress::Console;
use crate::cli::table::{Cell, Table};
use bookshop_call::dispatch::ServiceId;
use bookshop_config::{Config, ConfigError, Problem, ServiceConfig};
use bookshop_control::{code, migrations};
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::{Os, process};
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine;
use bookshop_runtime::files::ServiceFiles;
use bookshop_runtime::files::protected::ProtectedPaths;
use bookshop_runtime::imports::capability;
use bookshop_runtime::linker::{Exporter, Exporters, ServiceLinker};
use bookshop_runtime::short_digest;
use bookshop_runtime::{self as component, LoadedComponent};
use bookshop_types::error_chain::chain;
use bookshop_types::interface;
use clap::Args;
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use wasmtime::Engine;

mod stored_data;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// Build stale components first
    #[arg(long)]
    build: bool,
    /// Print the findings as JSON
    #[arg(long)]
    json: bool,
}

/// The complete result of the check.
#[derive(Debug, Serialize)]
struct Findings<'a> {
    ok: bool,
    problems: &'a [Problem],
    services: &'a [Finding],
}

/// The result for one service.
#[derive(Debug, Serialize)]
struct Finding {
    name: String,
    ok: bool,
    /// The reason why the component is stale. It can run, but is older than its sources.
    stale: Option<String>,
    digest: Option<String>,
    bytes: Option<usize>,
    exports: Vec<String>,
    error: Option<String>,
    /// A requirement that cannot be checked from this machine.
    note: Option<String>,
}

/// Reads a cluster file, either standalone or from a packed application.
///
/// # Errors
/// The file is unreadable or invalid.
pub(crate) fn read(path: &Path, os: &Os) -> Result<Config, ConfigError> {
    match cluster_input::read(path, os)? {
        cluster_input::ClusterInput::File(text) => parse(path, &text, os),
        cluster_input::ClusterInput::Packed(application) => {
            application.config(path, &application.home(path)?)
        }
    }
}

/// Parses `text` as the cluster file at `path`.
///
/// # Errors
/// The file is invalid.
pub(crate) fn parse(path: &Path, text: &str, os: &Os) -> Result<Config, ConfigError> {
    let mut config = Config::read(path, |_| Ok(text.to_owned()))?;
    // Older versions did not expand `~` and stored data in a directory with that name. Keep using
    // it if it exists.
    let called_home = config.cluster.data_called_home.take();
    if let Some(folder) = called_home.filter(|folder| os.disk.list(folder).is_ok()) {
        config.keep_in(&folder);
    }
    Ok(config)
}

/// Runs all checks and prints the findings.
///
/// # Errors
/// The configuration is invalid, or a service cannot run.
pub(crate) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let opened = match OpenedClusterFile::read(&arguments.config, os) {
        Ok(opened) => opened,
        Err(error) if arguments.json => {
            output::json(&Findings {
                ok: false,
                problems: error.problems(),
                services: &[],
            })?;
            return Err(Failure::reported(true));
        }
        Err(error) => return Err(error.into()),
    };
    let mut config = opened.config.clone();
    // Report the user's file, not the temporary unpacked copy.
    config.path.clone_from(&arguments.config);
    if arguments.build {
        // The check below reports build failures for each service.
        build::build(&config, None, build::Mode::Full, os, &Console::default()).await?;
    }
    let findings = check(&config, os).await?;
    let is_ok = findings.iter().all(|finding| finding.ok);
    if arguments.json {
        output::json(&Findings {
            ok: is_ok,
            problems: &[],
            services: &findings,
        })?;
    } else {
        output::line(&text(&config, &findings, Style::of_stdout()))?;
    }
    if is_ok {
        Ok(())
    } else {
        Err(Failure::reported(false))
    }
}

async fn check(config: &Config, os: &Os) -> Result<Vec<Finding>, Failure> {
    let engine = engine::compiler()
        .map_err(|error| Failure::failed(format!("cannot start wasmtime: {error:#}")))?;
    let linker = ServiceLinker::new(&engine)
        .map_err(|error| Failure::failed(format!("cannot start wasmtime: {error:#}")))?;
    let program = process::running_program().map_err(|error| Failure::operation(&error))?;
    let compiler = Compiler::new(
        program,
        config.cluster.data.join(COMPILED_FOLDER),
        os.clone(),
    );
    fetch::components(config, os).await?;
    code::write(config, os).map_err(|error| Failure::operation(&error))?;
    let target = build::target(config);
    let mut loaded: Vec<Result<LoadedComponent, String>> = Vec::new();
    for service in &config.services {
        if let Err(error) = migrations::write(service, os.disk.as_ref()) {
            loaded.push(Err(chain(&error)));
            continue;
        }
        let component = component::load(&service.wasm_path(&target), &engine, &compiler, os).await;
        loaded.push(component.map_err(|error| chain(&error)));
    }
    let exporters = exporters(config, &loaded, &engine);
    let misfits = stored_data::misfits(config, os);
    let findings = config.services.iter().zip(loaded).map(|(service, loaded)| {
        let result = match &loaded {
            Ok(loaded) => linker
                .link(service, loaded, &exporters)
                .map_err(|error| chain(&error))
                .and_then(|_| files(config, service, loaded, os))
                .and_then(|()| capability::check(service, os)),
            Err(reason) => Err(reason.clone()),
        };
        let result = result.and_then(|()| match misfits.get(service.name.as_str()) {
            Some(misfit) => Err(misfit.clone()),
            None => Ok(()),
        });
        let loaded = loaded.as_ref().ok();
        Finding {
            name: service.name.to_string(),
            ok: result.is_ok(),
            stale: build::staleness(config, service, build::Mode::Full, os)
                .map(|reason| reason.to_string()),
            digest: loaded.map(|loaded| loaded.digest.clone()),
            bytes: loaded.map(|loaded| loaded.bytes),
            exports: loaded
                .map(|loaded| loaded.exported_interfaces(&engine))
                .unwrap_or_default(),
            error: result.err(),
            note: spread_files(config, service),
        }
    });
    Ok(findings.collect())
}

/// Checks that a service's files are readable on this machine, and fit beside the embedded ones.
fn files(
    config: &Config,
    service: &ServiceConfig,
    loaded: &LoadedComponent,
    os: &Os,
) -> Result<(), String> {
    let limit = service.limits.files_bytes;
    let read = ServiceFiles::read(
        &service.surroundings,
        limit,
        &ProtectedPaths::of(config),
        os.disk.as_ref(),
    );
    let room = read.and_then(|given| given.check_room(&loaded.embedded, limit));
    room.map_err(|error| chain(&error))
}

/// Returns a note if a service reads files that must be identical on several machines.
fn spread_files(config: &Config, service: &ServiceConfig) -> Option<String> {
    let around = &service.surroundings;
    let paths = around.files.iter().chain(&around.stdin);
    let paths: Vec<String> = paths.map(|path| path.display().to_string()).collect();
    let hosts = config.hosts.iter();
    let hosts: Vec<_> = hosts
        .filter(|host| service.is_placed_on(&host.name))
        .collect();
    let machines: BTreeSet<_> = hosts
        .iter()
        .map(|host| (&host.machine, host.peer.ip()))
        .collect();
    if paths.is_empty() || machines.len() < 2 {
        return None;
    }
    let hosts: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
    Some(format!(
        "it reads {}, which must exist on each of its hosts: {}",
        paths.join(" and "),
        hosts.join(", ")
    ))
}

fn exporters(
    config: &Config,
    loaded: &[Result<LoadedComponent, String>],
    engine: &Engine,
) -> Exporters {
    let exporter =
        |((index, service), loaded): ((u32, &ServiceConfig), &Result<LoadedComponent, String>)| {
            let functions = loaded.as_ref().ok()?.exports(engine);
            Some((
                ServiceId(index),
                Exporter {
                    name: service.name.to_string(),
                    callers: service.callers.clone(),
                    functions,
                },
            ))
        };
    (0..)
        .zip(&config.services)
        .zip(loaded)
        .filter_map(exporter)
        .collect()
}

fn text(config: &Config, findings: &[Finding], style: Style) -> String {
    let mut table = Table::new(&["SERVICE", "STATE", "SHA-256", ">SIZE", "EXPORTS"]);
    for finding in findings {
        let state = match (finding.ok, &finding.stale) {
            (true, None) => Cell::new(TextStyle::Good, "ok"),
            (true, Some(_)) => Cell::new(TextStyle::Warn, "ok, stale"),
            (false, _) => Cell::new(TextStyle::Bad, "wrong"),
        };
        let digest = finding.digest.as_deref().map(short_digest).unwrap_or("-");
        let size = finding
            .bytes
            .map_or_else(|| "-".to_owned(), |bytes| output::size(bytes as u64));
        table.row([
            finding.name.as_str().into(),
            state,
            digest.into(),
            size.into(),
            exports(&finding.exports).into(),
        ]);
    }
    let mut lines = table.lines(style);
    for Finding {
        name, stale, error, ..
    } in findings
    {
        if let Some(error) = error {
            lines.push(format!("{} {name}: {error}", style.bad("error:")));
        } else if let Some(reason) = stale {
            lines.push(format!(
                "{} {name} is stale: {reason}; run `bookshop-host build`",
                style.paint(TextStyle::Warn, "warning:")
            ));
        }
    }
    for finding in findings {
        if let Some(note) = &finding.note {
            lines.push(format!("note: {}: {note}", finding.name));
        }
    }
    let able = findings.iter().filter(|finding| finding.ok).count();
    let (hosts, services) = (
        output::count(config.hosts.len(), "host"),
        output::count(findings.len(), "service"),
    );
    lines.push(format!(
        "{}: {hosts}, {able} of {services} can run",
        config.path.display()
    ));
    lines.join("\n")
}

/// Formats exported interface names without their versions.
fn exports(names: &[String]) -> String {
    if names.is_empty() {
        "-".to_owned()
    } else {
        names
            .iter()
            .map(|name| interface::without_version(name))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn a_line_for_each_service_and_the_errors_below() {
        let config = Config::parse(
            Path::new("config/shop.toml"),
            r#"
            [cluster]
            name = "shop"
            [[host]]
            name = "alpha"
            http = "127.0.0.1:1"
            peer = "127.0.0.1:2"
            api = "127.0.0.1:3"
            admin = "127.0.0.1:4"
            "#,
        )
        .expect("a configuration");
        let findings = [
            Finding {
                name: "payment".into(),
                ok: true,
                stale: Some("lib.rs changed".into()),
                digest: Some("00112233445566778899".into()),
                bytes: Some(62_694),
                exports: vec!["bookshop:shop/payment@0.1.0".into()],
                error: None,
                note: Some(
                    "it reads assets, which has to be on each of its hosts: alpha, beta".into(),
                ),
            },
            Finding {
                name: "audit".into(),
                ok: false,
                stale: None,
                digest: None,
                bytes: None,
                exports: vec![],
                error: Some("cannot read component audit.wasm".into()),
                note: None,
            },
        ];
        expect![[r#"
            SERVICE  STATE      SHA-256           SIZE  EXPORTS
            payment  ok, stale  001122334455  61.2 KiB  bookshop:shop/payment
            audit    wrong      -                    -  -
            warning: payment is stale: lib.rs changed; run `bookshop-host build`
            error: audit: cannot read component audit.wasm
            note: payment: it reads assets, which has to be on each of its hosts: alpha, beta
            config/shop.toml: 1 host, 1 of 2 services can run"#]]
        .assert_eq(&text(&config, &findings, Style::PLAIN));
    }
}
