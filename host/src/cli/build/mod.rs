//! Builds the components of a cluster file: wasm through cargo or a configured command, then
//! machine code for all of them.
//!
//! This implements `bookshop-host build`, and the launcher calls [`prepare`] before it starts
//! hosts. Nothing here links or runs a component. An up-to-date component costs one read of its
//! sources.

use crate::cli::failure::Failure;
use crate::cli::oci::fetch;
use crate::cli::progress::{Console, Progress};
use crate::cli::{check, output};
use bookshop_config::{Build, Config, ServiceConfig};
use bookshop_control::{code, migrations};
use bookshop_groups::consensus::Engines;
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::disk::bulk::stamp;
use bookshop_os::{Os, console, process};
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine;
use bookshop_runtime::files::ENTRY_BYTES;
use bookshop_runtime::files::protected::is_left_out;
use bookshop_types::error_chain::chain;
use clap::Args;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

mod cargo;
mod command;
mod error;
mod machine_code;
mod parallel;
mod recipe;
mod record;
mod report;
pub(super) mod sources;
mod staleness;
mod tools;

#[cfg(test)]
pub(crate) mod tests;

pub(super) use error::BuildError;
pub(super) use recipe::{Mode, refuse_dev_build};
pub(super) use report::BuildReport;
pub(super) use staleness::Reason;

/// Arguments of `build`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// Build only these services
    #[arg(value_name = "SERVICE")]
    services: Vec<String>,
}

/// Runs the command.
///
/// # Errors
/// The configuration is invalid, or a component cannot be built or compiled.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let config = check::read(&arguments.config, os)?;
    let services = (!arguments.services.is_empty()).then_some(arguments.services.as_slice());
    let report = build(&config, services, Mode::Full, os, &Console::default()).await?;
    let style = output::Style::of_stderr();
    for (service, reason) in &report.failed {
        console::line(&format!("{} {service}: {reason}", style.bad("error:")));
    }
    output::line(&report.summary())?;
    if report.unbuilt.is_empty() && report.failed.is_empty() {
        Ok(())
    } else {
        Err(Failure::reported(false))
    }
}

/// Builds and compiles everything that a cluster needs before it starts. Prints nothing if
/// everything is up to date.
///
/// A component that builds but that wasmtime rejects only causes a warning. The hosts still run all
/// other components.
///
/// # Errors
/// A component fails to build. Its author is working on it, so running an older build would be
/// misleading.
pub(super) async fn prepare(config: &Config, mode: Mode, os: &Os) -> Result<(), BuildError> {
    let report = build(config, None, mode, os, &Console::default()).await?;
    if !report.unbuilt.is_empty() {
        return Err(BuildError::Components(report.unbuilt.join(", ")));
    }
    for (service, reason) in &report.failed {
        console::line(&format!("warning: {service}: {reason}"));
    }
    if !report.built.is_empty() || report.compiled > 0 {
        console::line(&report.summary());
    }
    Ok(())
}

/// Builds stale components for remote hosts, without compiling machine code for this machine.
///
/// # Errors
/// A component cannot be built.
pub(super) async fn components(config: &Config, os: &Os) -> Result<(), BuildError> {
    let services: Vec<&ServiceConfig> = config.own_services().collect();
    let mut report = BuildReport::default();
    let progress = Console::default();
    wasm(config, &services, Mode::Full, &mut report, os, &progress).await?;
    let failed = report.failed.iter().map(|(service, reason)| {
        console::line(&format!("{service}: {reason}"));
        service
    });
    let unbuilt: Vec<&str> = failed.chain(&report.unbuilt).map(String::as_str).collect();
    match unbuilt.is_empty() {
        true => Ok(()),
        false => Err(BuildError::Components(unbuilt.join(", "))),
    }
}

/// Returns the reason why the component of `service` is stale, or `None` if it is up to date or
/// built externally.
pub(super) fn staleness(
    config: &Config,
    service: &ServiceConfig,
    mode: Mode,
    os: &Os,
) -> Option<Reason> {
    let (disk, wasm) = (os.disk.as_ref(), service.wasm_path(&target(config)));
    match service.build.as_ref()? {
        Build::Cargo(_) => staleness::reason(disk, &wasm, &config.workspace()),
        Build::Command(build) => match recipe::complete(service, build, mode, disk) {
            Ok((build, _)) => command::reason(disk, &wasm, &build),
            // The next build reports the error.
            Err(_) => Some(Reason::Adapter),
        },
    }
}

/// Returns a fingerprint that changes when a source of `service` is written, added, renamed or
/// removed. For an externally built component, it tracks the component file.
pub(super) fn changed(config: &Config, service: &ServiceConfig, os: &Os) -> u64 {
    let (disk, wasm) = (os.disk.as_ref(), service.wasm_path(&target(config)));
    fingerprint(&match &service.build {
        Some(Build::Cargo(_)) => staleness::files(disk, &wasm, &config.workspace()),
        Some(Build::Command(build)) => sources::of(disk, build).files,
        None => match service.migrations() {
            Some(folder) => sources::look(disk, &[folder.to_owned()]).files,
            None => vec![wasm],
        },
    })
}

/// Like [`changed`], for the files that `service` reads through `files` and `stdin`.
pub(super) fn given(service: &ServiceConfig, os: &Os) -> u64 {
    let around = &service.surroundings;
    let paths: Vec<PathBuf> = around.files.iter().chain(&around.stdin).cloned().collect();
    let files_max = usize::try_from(service.limits.files_bytes / ENTRY_BYTES).unwrap_or(usize::MAX);
    let is_read = |path: &Path| !paths.iter().any(|root| is_left_out(path, root));
    fingerprint(&sources::find(os.disk.as_ref(), &paths, files_max, is_read).files)
}

fn fingerprint(files: &[PathBuf]) -> u64 {
    let mut hasher = DefaultHasher::new();
    for file in files {
        (file, stamp(file)).hash(&mut hasher);
    }
    hasher.finish()
}

/// Returns cargo's target directory for the workspace of `config`.
pub(super) fn target(config: &Config) -> PathBuf {
    config.cargo_target(process::variable("CARGO_TARGET_DIR"))
}

/// Builds the stale components of `services` (all by default), then compiles those without
/// machine code. One failure does not stop the other builds, and the report
/// lists every failure.
///
/// # Errors
/// Nothing could be built at all.
pub(super) async fn build(
    config: &Config,
    services: Option<&[String]>,
    mode: Mode,
    os: &Os,
    progress: &dyn Progress,
) -> Result<BuildReport, BuildError> {
    let started = os.clock.monotonic();
    let chosen = choose(config, services)?;
    fetch::components(config, os).await?;
    code::write(config, os)?;
    let mut report = BuildReport {
        services: chosen.len(),
        ..BuildReport::default()
    };
    for service in &chosen {
        if let Err(error) = migrations::write(service, os.disk.as_ref()) {
            progress.say(&format!("{}: {}", service.name, chain(&error)));
            report.unbuilt.push(service.name.to_string());
        }
    }
    wasm(config, &chosen, mode, &mut report, os, progress).await?;
    machine_code(config, &target(config), &chosen, &mut report, os, progress).await?;
    report.took = os.clock.monotonic().saturating_sub(started);
    Ok(report)
}

fn choose<'a>(
    config: &'a Config,
    services: Option<&[String]>,
) -> Result<Vec<&'a ServiceConfig>, BuildError> {
    let Some(names) = services else {
        return Ok(config.services.iter().collect());
    };
    let find = |name: &String| {
        config.service(name).ok_or_else(|| {
            let known = config
                .services
                .iter()
                .map(|service| service.name.to_string())
                .collect::<Vec<_>>()
                .join(", ");
            BuildError::UnknownService {
                name: name.clone(),
                known,
            }
        })
    };
    names.iter().map(find).collect()
}

/// The outcome of building one component.
enum BuildOutcome {
    /// The component is up to date.
    Well,
    /// The compiler failed and has printed its errors.
    Refused,
    /// The build failed for this reason.
    Not(String),
}

async fn wasm(
    config: &Config,
    services: &[&ServiceConfig],
    mode: Mode,
    report: &mut BuildReport,
    os: &Os,
    progress: &dyn Progress,
) -> Result<(), BuildError> {
    let (disk, workspace) = (os.disk.as_ref(), config.workspace());
    let target = &target(config);
    let mut stale: Vec<(&ServiceConfig, Build, Reason)> = Vec::new();
    for &service in services {
        let wasm = service.wasm_path(target);
        match &service.build {
            Some(build @ Build::Cargo(_)) => match staleness::reason(disk, &wasm, &workspace) {
                Some(reason) => stale.push((service, build.clone(), reason)),
                None => staleness::adopt(disk, &wasm, &workspace),
            },
            Some(Build::Command(build)) => {
                match recipe::prepare(config, service, build, mode, disk) {
                    Ok(build) => match command::reason(disk, &wasm, &build) {
                        Some(reason) => stale.push((service, Build::Command(build), reason)),
                        None => command::adopt(disk, &wasm, &build),
                    },
                    Err(why) => {
                        progress.say(&format!("{}: {why}", service.name));
                        report.unbuilt.push(service.name.to_string());
                    }
                }
            }
            None => {}
        }
    }
    if stale.is_empty() {
        return Ok(());
    }
    let reasons: Vec<String> = stale
        .iter()
        .map(|(service, _, reason)| format!("  {}: {reason}", service.name))
        .collect();
    progress.say(&format!(
        "building {} of {} components\n{}",
        stale.len(),
        services.len(),
        reasons.join("\n")
    ));
    let is_cargo = |build: &Build| matches!(build, Build::Cargo(_));
    if stale.iter().any(|(_, build, _)| is_cargo(build)) {
        cargo::prepare(&workspace, os, progress).await?;
    }
    let mut commands = parallel::build(target, &stale, os, progress).await;
    // Two services may run the same package.
    let mut packages: BTreeMap<String, bool> = BTreeMap::new();
    for (service, build, reason) in stale {
        let (wasm, name) = (service.wasm_path(target), service.name.to_string());
        let made = match &build {
            Build::Command(_) => commands.remove(&name).expect("every command has run"),
            Build::Cargo(package) => {
                let now = UNIX_EPOCH + os.clock.wall();
                if !packages.contains_key(package.as_str()) {
                    for warning in staleness::touch(disk, &wasm, &workspace, now) {
                        progress.say(&warning);
                    }
                }
                // Files edited while cargo runs are newer than this, so they make the component
                // stale again.
                let started = os.clock.wall();
                let is_built = match packages.get(package.as_str()) {
                    Some(is_built) => *is_built,
                    None => cargo::build(&workspace, target, package).await?,
                };
                packages.insert(package.clone(), is_built);
                match is_built {
                    true => cargo::made(os, &wasm, &workspace, target, package, started),
                    false => BuildOutcome::Refused,
                }
            }
        };
        match made {
            BuildOutcome::Well => report.built.push((name, reason)),
            BuildOutcome::Refused => report.unbuilt.push(name),
            BuildOutcome::Not(why) => report.failed.push((name, why)),
        }
    }
    Ok(())
}

async fn machine_code(
    config: &Config,
    target: &Path,
    services: &[&ServiceConfig],
    report: &mut BuildReport,
    os: &Os,
    progress: &dyn Progress,
) -> Result<(), BuildError> {
    let engine = engine::compiler().map_err(|error| BuildError::Engine(format!("{error:#}")))?;
    let program =
        process::running_program().map_err(|error| BuildError::Engine(error.to_string()))?;
    let compiler = Compiler::new(
        program,
        config.cluster.data.join(COMPILED_FOLDER),
        os.clone(),
    );
    if services.iter().any(|service| service.replicated.is_some()) {
        // Otherwise each host would compile it separately when they start together.
        Engines::kept(&compiler).map_err(|error| BuildError::Engine(error.to_string()))?;
    }
    let is_reported = |service: &ServiceConfig| {
        let name = service.name.as_str();
        report.unbuilt.iter().any(|unbuilt| unbuilt == name)
            || report.failed.iter().any(|(failed, _)| failed == name)
    };
    let mut files: BTreeMap<PathBuf, Vec<String>> = BTreeMap::new();
    for service in services.iter().filter(|service| !is_reported(service)) {
        files
            .entry(service.wasm_path(target))
            .or_default()
            .push(service.name.to_string());
    }
    let paths: Vec<PathBuf> = files.keys().cloned().collect();
    let (compiled, failures) =
        machine_code::compile(&paths, &engine, &compiler, os, progress).await;
    report.compiled = compiled;
    for failure in failures {
        let services = files.remove(&failure.wasm).unwrap_or_default();
        report.failed.extend(
            services
                .into_iter()
                .map(|service| (service, chain(&failure.error))),
        );
    }
    Ok(())
}
