//! `bookshop-host dev`: runs a cluster and hot swaps components when their sources change.
//!
//! Watches the sources, rebuilds stale components, and swaps in those whose output changed without
//! downtime. If a component fails to build or is incompatible, the error is printed and the cluster
//! keeps running unchanged.

use crate::cli::admin::Admin;
use crate::cli::apply::{Proposal, Waiting, lines};
use crate::cli::build::Mode;
use crate::cli::cluster_state::active;
use crate::cli::failure::Failure;
use crate::cli::lifecycle::DRAIN_WAIT;
use crate::cli::oci::fetch;
use crate::cli::output::Style;
use crate::cli::progress::Console;
use crate::cli::{build, check, launcher, run};
use bookshop_config::{Config, ServiceConfig};
use bookshop_control::difference::DataLossPolicy;
use bookshop_os::clock::sleep;
use bookshop_os::disk::bulk::{Stamp, stamp};
use bookshop_os::{Os, console, stream};
use clap::Args;
use serde::de::IgnoredAny;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// File polling interval, shorter than it takes to save a file and switch to the browser.
const LOOK: Duration = Duration::from_millis(200);

/// Timeout for one check that a host is up.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// Arguments of `dev`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// Use this data directory instead of the one in the cluster file
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

/// Runs the cluster until it is stopped.
///
/// # Errors
/// The errors of `run`, or the cluster has no control state, which hot swaps require.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    // `run` rejects input that can be read only once, with its own explanation.
    let is_file = !stream::is_stream(&arguments.config);
    if is_file && !check::read(&arguments.config, os)?.cluster.control {
        return Err(Failure::usage(format!(
            "{}: hot swaps require the cluster's control state; add control = true under [cluster]",
            arguments.config.display()
        )));
    }
    let file = fetch::application(arguments.config.clone(), arguments.data.as_deref(), os).await?;
    let options = launcher::Options {
        data: arguments.data,
        mode: Mode::Dev,
        ..launcher::Options::new(file, os.clone())
    };
    let mut watcher = Watcher::new(&arguments.config, os);
    tokio::select! {
        biased;
        ended = launcher::run(options) => ended.map_err(run::failure),
        never = watcher.watch() => match never {},
    }
}

/// Watches for edits.
struct Watcher<'a> {
    path: &'a Path,
    os: &'a Os,
    /// Fingerprints of the cluster file and the sources as of the last handled change.
    seen: SourceFingerprints,
}

/// Fingerprints of the cluster file and of each service's sources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct SourceFingerprints {
    file: Option<Stamp>,
    services: BTreeMap<String, u64>,
    /// Fingerprints of the files that each service reads through `files` and `stdin`.
    given: BTreeMap<String, u64>,
}

/// The result of a future that never completes.
enum Never {}

impl<'a> Watcher<'a> {
    fn new(path: &'a Path, os: &'a Os) -> Self {
        Self {
            path,
            os,
            seen: SourceFingerprints::default(),
        }
    }

    async fn watch(&mut self) -> Never {
        // Stale components are built before the hosts start, which can take arbitrarily long.
        while !self.is_up().await {
            sleep(self.os.clock.as_ref(), LOOK).await;
        }
        let (config, mut now) = self.look();
        let services = config.iter().flat_map(Config::own_services);
        for service in services {
            // The service was edited while others were being built, so mark it as unseen.
            let is_stale = |config| build::staleness(config, service, Mode::Dev, self.os).is_some();
            if config.as_ref().is_some_and(is_stale) {
                now.services.remove(service.name.as_str());
            }
        }
        self.seen = now;
        loop {
            sleep(self.os.clock.as_ref(), LOOK).await;
            let (config, now) = self.look();
            if now == self.seen {
                continue;
            }
            let is_file_edited = now.file != self.seen.file;
            let is_edited = |service: &&ServiceConfig| {
                let name = service.name.as_str();
                // An edited cluster file may change how a component is built.
                let is_stale = |config: &Config| {
                    build::staleness(config, service, Mode::Dev, self.os).is_some()
                };
                now.services.get(name) != self.seen.services.get(name)
                    || is_file_edited && config.as_ref().is_some_and(is_stale)
            };
            let is_given_more = |service: &&ServiceConfig| {
                let name = service.name.as_str();
                now.given.get(name) != self.seen.given.get(name)
            };
            let services = || config.iter().flat_map(Config::own_services);
            let name = |service: &ServiceConfig| service.name.to_string();
            let edited: Vec<String> = services().filter(is_edited).map(name).collect();
            let given: Vec<&ServiceConfig> = services().filter(is_given_more).collect();
            // Record the fingerprints before building, so that the next poll detects edits made
            // during the build.
            self.seen = now;
            let acted = match is_file_edited || !edited.is_empty() {
                true => self.act(&edited).await,
                false => Ok(()),
            };
            let acted = match (acted, &config) {
                (Ok(()), Some(config)) => self.read_again(config, &given).await,
                (acted, _) => acted,
            };
            if let Err(failure) = acted {
                let style = Style::of_stderr();
                for message in failure.messages() {
                    console::line(&format!("{} {message}", style.bad("error:")));
                }
                console::line("the cluster keeps running unchanged; watching");
            }
        }
    }

    /// Returns whether the first host responds.
    async fn is_up(&self) -> bool {
        let config = check::read(self.path, self.os).ok();
        let first = |config: &Config| Some(Admin::of(config, config.hosts.first()?));
        let Some(admin) = config.as_ref().and_then(first) else {
            return false;
        };
        let status = admin.get::<IgnoredAny>(self.os, "/v1/status", ANSWER_WITHIN);
        status.await.is_ok()
    }

    /// Returns the cluster file, if valid, and the current fingerprints.
    fn look(&self) -> (Option<Config>, SourceFingerprints) {
        let file = stamp(self.path);
        let config = check::read(self.path, self.os).ok();
        let services = config.iter().flat_map(Config::own_services);
        let config_of = config.as_ref();
        let changed = services.filter_map(|service| {
            let changed = build::changed(config_of?, service, self.os);
            Some((service.name.to_string(), changed))
        });
        let given = config.iter().flat_map(Config::own_services);
        let given = given.map(|it| (it.name.to_string(), build::given(it, self.os)));
        let seen = SourceFingerprints {
            file,
            services: changed.collect(),
            given: given.collect(),
        };
        (config, seen)
    }

    /// Builds the edited services and applies the result.
    async fn act(&self, edited: &[String]) -> Result<(), Failure> {
        let config = check::read(self.path, self.os)?;
        let started = self.os.clock.monotonic();
        let progress = Console::default();
        let report = build::build(&config, Some(edited), Mode::Dev, self.os, &progress).await?;
        if !report.unbuilt.is_empty() {
            return Err(Failure::failed(format!(
                "{} cannot be built",
                report.unbuilt.join(", ")
            )));
        }
        if let Some((service, reason)) = report.failed.first() {
            return Err(Failure::failed(format!("{service}: {reason}")));
        }
        let host = config.hosts.first();
        let host = host.ok_or_else(|| Failure::usage("the cluster file has no host"))?;
        self.put_in_force(Admin::of(&config, host), started).await
    }

    /// Makes the hosts reload the files of `services`.
    async fn read_again(
        &self,
        config: &Config,
        services: &[&ServiceConfig],
    ) -> Result<(), Failure> {
        let admin = config.hosts.first().map(|host| Admin::of(config, host));
        let admin = admin.ok_or_else(|| Failure::usage("the cluster file has no host"))?;
        for service in services {
            // The receiving host forwards the request to all others.
            let path = format!("/v1/services/{}/start", service.name);
            let _: IgnoredAny = admin.post(self.os, &path, &json!({}), DRAIN_WAIT).await?;
            console::line(&format!("{} reloaded the edited files", service.name));
        }
        Ok(())
    }

    async fn put_in_force(&self, admin: Admin, started: Duration) -> Result<(), Failure> {
        let (state, current) = active(&admin, self.os).await?;
        let kept_in = state.data.as_deref();
        let proposal = Proposal::read(self.path, self.os).await?;
        if proposal.is(&current) {
            console::line("built; the components are unchanged");
            return Ok(());
        }
        let proposal = proposal.with_data(&admin, self.os).await;
        let changes = proposal.changes(&current, DataLossPolicy::Refused, kept_in)?;
        let shown = lines(
            &changes,
            &proposal.config,
            Some(&current),
            Style::of_stderr(),
        );
        console::line(&shown.join("\n"));
        let waiting = Waiting::default();
        let current = proposal.migrate(current, &waiting, &admin, self.os).await?;
        proposal.check_fits(&current, &admin, self.os).await?;
        let config = proposal.config.clone();
        let put = proposal.put_in_force(
            current.revision,
            &changes,
            DataLossPolicy::Refused,
            &admin,
            self.os,
        );
        let revision = put.await?;
        waiting.wait(&config, revision, &admin, self.os).await?;
        let took = self.os.clock.monotonic().saturating_sub(started);
        console::line(&format!(
            "all hosts run the change, {:.1} s after it was detected; watching",
            took.as_secs_f64()
        ));
        Ok(())
    }
}
