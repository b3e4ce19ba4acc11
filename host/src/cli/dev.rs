//! `bookshop-host dev`: runs a cluster, and swaps what is edited.
//!
//! Watches the files that components are made from; what is stale is built, and what came out
//! otherwise than before takes its place while the hosts serve. What does not build, or does not fit, is said, and everything runs on as it was.

use crate::cli::admin::Admin;
use crate::cli::apply::{Proposal, Waiting, lines};
use crate::cli::cluster_state::active;
use crate::cli::failure::Failure;
use crate::cli::lifecycle::DRAIN_WAIT;
use crate::cli::output::Style;
use crate::cli::progress::Console;
use crate::cli::{build, check, run};
use crate::config::{Config, ServiceConfig};
use crate::control::difference::Losses;
use crate::os::clock::sleep;
use crate::os::disk::bulk::{Stamp, stamp};
use crate::os::{Os, console, stream};
use clap::Args;
use serde::de::IgnoredAny;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How often files are looked at: sooner than anybody who saves one looks at the page.
const LOOK: Duration = Duration::from_millis(200);

/// How long a host may take to say that it is up before it is asked again.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// What follows `dev` on the command line.
#[derive(Debug, Args)]
pub struct Arguments {
    /// The cluster file
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// Keep everything here instead of where the cluster file says
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

/// Runs until it is told to stop.
///
/// # Errors
/// As of `run`; or the cluster keeps no state of its own, by which components are swapped.
pub async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    // Whatever can be read only once `run` refuses, and says why.
    let is_file = !stream::is_stream(&arguments.config);
    if is_file && !check::read(&arguments.config, os)?.cluster.control {
        return Err(Failure::usage(format!(
            "{}: components are swapped by way of the cluster's own state; write control = true below [cluster]",
            arguments.config.display()
        )));
    }
    let running = run::Arguments::all_hosts(arguments.config.clone(), arguments.data);
    let mut watcher = Watcher::new(&arguments.config, os);
    tokio::select! {
        biased;
        ended = run::run(running, os) => ended,
        never = watcher.watch() => match never {},
    }
}

/// Sees what was edited.
struct Watcher<'a> {
    path: &'a Path,
    os: &'a Os,
    /// When the file, and what each component is made from, was changed, as far as it was acted on.
    seen: Seen,
}

/// Fingerprints of the cluster file, and by service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Seen {
    file: Option<Stamp>,
    services: BTreeMap<String, u64>,
    /// What each of them reads by `files` and `stdin`.
    given: BTreeMap<String, u64>,
}

/// What nobody waits for.
enum Never {}

impl<'a> Watcher<'a> {
    fn new(path: &'a Path, os: &'a Os) -> Self {
        Self {
            path,
            os,
            seen: Seen::default(),
        }
    }

    async fn watch(&mut self) -> Never {
        // What is stale when the hosts start is built before they do, which takes as long as its compilers do.
        while !self.is_up().await {
            sleep(self.os.clock.as_ref(), LOOK).await;
        }
        let (config, mut now) = self.look();
        let services = config.iter().flat_map(Config::own_services);
        for service in services {
            // Edited while others were built: not yet seen.
            let is_stale = |config| build::staleness(config, service, self.os).is_some();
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
                // An edited file may build something otherwise.
                let is_stale =
                    |config: &Config| build::staleness(config, service, self.os).is_some();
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
            // Noted before cargo runs: what is edited meanwhile is seen with the next look.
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
                console::line("everything runs on as it was; watching");
            }
        }
    }

    /// Whether a host answers.
    async fn is_up(&self) -> bool {
        let config = check::read(self.path, self.os).ok();
        let first = |config: &Config| Some(Admin::of(config, config.hosts.first()?));
        let Some(admin) = config.as_ref().and_then(first) else {
            return false;
        };
        let status = admin.get::<IgnoredAny>(self.os, "/v1/status", ANSWER_WITHIN);
        status.await.is_ok()
    }

    /// The file, if it makes sense, and when everything was changed.
    fn look(&self) -> (Option<Config>, Seen) {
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
        let seen = Seen {
            file,
            services: changed.collect(),
            given: given.collect(),
        };
        (config, seen)
    }

    /// Builds what was edited, and puts in force what came out.
    async fn act(&self, edited: &[String]) -> Result<(), Failure> {
        let config = check::read(self.path, self.os)?;
        let started = self.os.clock.monotonic();
        let (target, progress) = (build::target(&config), Console::default());
        let report = build::build(&config, &target, Some(edited), self.os, &progress).await?;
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

    /// Has hosts read the files of `services` again.
    async fn read_again(
        &self,
        config: &Config,
        services: &[&ServiceConfig],
    ) -> Result<(), Failure> {
        let admin = config.hosts.first().map(|host| Admin::of(config, host));
        let admin = admin.ok_or_else(|| Failure::usage("the cluster file has no host"))?;
        for service in services {
            // Any host has all of them do it.
            let path = format!("/v1/services/{}/start", service.name);
            let _: IgnoredAny = admin.post(self.os, &path, &json!({}), DRAIN_WAIT).await?;
            console::line(&format!("{} has the files that were edited", service.name));
        }
        Ok(())
    }

    async fn put_in_force(&self, admin: Admin, started: Duration) -> Result<(), Failure> {
        let (state, current) = active(&admin, self.os).await?;
        let kept_in = state.data.as_deref();
        let proposal = Proposal::read(self.path, self.os).await?;
        if proposal.is(&current) {
            console::line("built; the components are the same as before");
            return Ok(());
        }
        let proposal = proposal.with_data(&admin, self.os).await;
        let changes = proposal.changes(&current, Losses::Refused, kept_in)?;
        let shown = lines(
            &changes,
            &proposal.config,
            Some(&current),
            Style::of_stderr(),
        );
        console::line(&shown.join("\n"));
        proposal.check_fits(&current, &admin, self.os).await?;
        let config = proposal.config.clone();
        let put =
            proposal.put_in_force(current.revision, &changes, Losses::Refused, &admin, self.os);
        let revision = put.await?;
        let waiting = Waiting::default();
        waiting.wait(&config, revision, &admin, self.os).await?;
        let took = self.os.clock.monotonic().saturating_sub(started);
        console::line(&format!(
            "all hosts run what was edited, {:.1} s after it was seen; watching",
            took.as_secs_f64()
        ));
        Ok(())
    }
}
