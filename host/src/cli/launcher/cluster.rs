//! Runs all hosts of the cluster file as child processes.

use crate::cli::admin::Admin;
use crate::cli::apply::local_edits;
use crate::cli::launcher::readiness::until_up;
use crate::cli::launcher::supervisor::{
    KILL_AFTER, SupervisorCommand, SupervisorEvent, SupervisorOptions, keep,
};
use crate::cli::launcher::{Options, RunError};
use crate::cli::output;
use bookshop_admin::parent::{FromParent, HostRequest, HostStatus};
use bookshop_config::{self as config, Config};
use bookshop_control::host_revision::{RevisionFile, effective};
use bookshop_os::process::{self, Program};
use bookshop_os::service_manager::{self, State};
use bookshop_os::signal::StopSignals;
use bookshop_os::task::{self, Task};
use bookshop_os::{Os, console, json_stderr};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// Capacity of the report queue. Keepers wait when it is full.
const REPORTS_MAX: usize = 64;
/// A previous host that is stopping or orphaned holds its directory and ports until it has drained.
/// After this extra time they are certain to be free.
const LET_GO: Duration = Duration::from_secs(1);

struct Cluster {
    config: Arc<Config>,
    /// The hosts' effective settings, which the control state may have changed since the file was
    /// written.
    running: Vec<config::Host>,
    /// Task that announces that the cluster is up. Started once all hosts are running.
    announcing: Option<Task<()>>,
    /// Message appended to that announcement.
    greeting: Option<String>,
    os: Os,
    hosts: BTreeMap<String, SupervisedHost>,
    started: Duration,
    /// Whether any host has served yet.
    has_served: bool,
    /// Deadline for the first host to start.
    give_up_at: Duration,
}

struct SupervisedHost {
    orders: mpsc::Sender<SupervisorCommand>,
    task: Task<()>,
    status: HostStatus,
    since: Duration,
    /// The reason for the last failed start, cleared on the next attempt.
    failure: Option<String>,
}

/// Runs all hosts until Ctrl-C or SIGTERM, then drains them all.
///
/// # Errors
/// [`RunError::NoneStarts`], [`RunError::System`].
pub(super) async fn run(options: &Options, config: Arc<Config>) -> Result<(), RunError> {
    let mut signals = StopSignals::install()?;
    let path = process::current_program()?;
    let (sender, mut reports) = mpsc::channel(REPORTS_MAX);
    let started = options.os.clock.monotonic();
    let mut cluster = Cluster {
        config: Arc::clone(&config),
        running: running(&config, &options.os),
        announcing: None,
        greeting: options.greeting.clone(),
        os: options.os.clone(),
        hosts: BTreeMap::new(),
        started,
        has_served: false,
        give_up_at: match options.restart {
            true => started + config.cluster.drain_timeout + KILL_AFTER + LET_GO,
            false => started,
        },
    };
    for host in &config.hosts {
        let name = host.name.to_string();
        let mut arguments: Vec<OsString> = vec![
            "run".into(),
            options.config.clone().into(),
            "--host".into(),
            name.clone().into(),
            "--supervised".into(),
        ];
        if json_stderr::is_on() {
            arguments.extend(["--log".into(), "json".into()]);
        }
        if let Some(data) = &options.data {
            arguments.extend(["--data".into(), data.clone().into()]);
        }
        let (orders, task) = keep(SupervisorOptions {
            name: name.clone(),
            program: Program::new(path.clone(), arguments),
            restart: options.restart,
            drain_timeout: config.cluster.drain_timeout,
            reports: sender.clone(),
            os: options.os.clone(),
        });
        let status = HostStatus {
            name: name.clone(),
            state: "starting".into(),
            pid: None,
            uptime_s: None,
        };
        cluster.hosts.insert(
            name,
            SupervisedHost {
                orders,
                task,
                status,
                since: started,
                failure: None,
            },
        );
    }
    drop(sender);
    let clock = Arc::clone(&options.os.clock);
    let patience = clock.sleep_until(cluster.give_up_at);
    tokio::pin!(patience);
    let mut is_patient = true;
    loop {
        if let Some(reasons) = cluster.hopeless(clock.monotonic()) {
            cluster.quit(&mut reports).await;
            return Err(RunError::NoneStarts(reasons));
        }
        tokio::select! {
            biased;
            () = signals.next() => break,
            () = options.stop.notified() => break,
            () = &mut patience, if is_patient => is_patient = false,
            report = reports.recv() => match report {
                Some((name, SupervisorEvent::State { state, pid })) => cluster.changed(&name, state, pid).await,
                Some((name, SupervisorEvent::NotStarted(reason))) => cluster.not_started(&name, reason),
                Some((name, SupervisorEvent::Request(number, request))) => cluster.request(&name, number, request).await,
                None => break,
            },
        }
    }
    service_manager::tell(State::Stopping);
    console::line("stopping all hosts; press Ctrl-C again to stop immediately");
    tokio::select! {
        biased;
        () = cluster.quit(&mut reports) => {}
        () = signals.next() => {}
    }
    Ok(())
}

impl Cluster {
    fn not_started(&mut self, name: &str, reason: String) {
        if let Some(kept) = self.hosts.get_mut(name) {
            kept.failure = Some(reason);
        }
    }

    /// Returns the hosts' startup errors if none has ever served and waiting will not help. The
    /// caller, especially a service manager, must not mistake this for a running cluster.
    fn hopeless(&self, now: Duration) -> Option<String> {
        if self.has_served || now < self.give_up_at {
            return None;
        }
        let reason = |(name, kept): (&String, &SupervisedHost)| {
            let failure = kept.failure.as_ref()?;
            Some(format!("{name}: {failure}"))
        };
        let reasons: Option<Vec<String>> = self.hosts.iter().map(reason).collect();
        reasons.map(|reasons| reasons.join("\n"))
    }

    async fn changed(&mut self, name: &str, state: &'static str, pid: Option<u32>) {
        let now = self.os.clock.monotonic();
        self.has_served |= state == "running";
        if let Some(kept) = self.hosts.get_mut(name) {
            if state == "starting" {
                kept.failure = None;
            }
            // A host that restarts in place keeps its PID, but its uptime is reset.
            if kept.status.pid != pid || kept.status.state == "restarting" {
                kept.since = now;
            }
            kept.status = HostStatus {
                name: name.to_owned(),
                state: state.to_owned(),
                pid,
                uptime_s: None,
            };
        }
        let statuses: Vec<HostStatus> = self
            .config
            .hosts
            .iter()
            .filter_map(|host| self.hosts.get(host.name.as_str()))
            .map(|kept| kept.status_at(now))
            .collect();
        for kept in self.hosts.values() {
            // A full queue means that the host is not reading. It will receive the next update.
            let _ = kept
                .orders
                .try_send(SupervisorCommand::Tell(FromParent::Hosts(statuses.clone())));
        }
        let is_new = self.announcing.is_none();
        if is_new && statuses.iter().all(|status| status.state == "running") {
            self.announce();
        }
    }

    /// Announces the cluster once it is up, then compares the file with the active revision.
    fn announce(&mut self) {
        let (config, os) = (Arc::clone(&self.config), self.os.clone());
        let (hosts, started) = (self.running.clone(), self.started);
        let greeting = self.greeting.take();
        self.announcing = Some(task::spawn(async move {
            until_up(&config, &hosts, &os).await;
            let took = os.clock.monotonic().saturating_sub(started);
            say_up(&config, &hosts, took);
            service_manager::tell(State::Ready);
            if let Some(greeting) = greeting {
                console::line(&greeting);
            }
            if let Some(first) = hosts.first().filter(|_| config.cluster.control) {
                local_edits::put_in_force(&config.path, Admin::of(&config, first), &os).await;
            }
        }));
    }

    async fn request(&mut self, from: &str, number: u64, request: HostRequest) {
        let (target, is_stop) = match &request {
            HostRequest::Stop(target) => (target, true),
            HostRequest::Start(target) => (target, false),
        };
        let Some(kept) = self.hosts.get(target) else {
            let known = self.hosts.keys().cloned().collect::<Vec<_>>().join(", ");
            return self.answer(
                from,
                number,
                Err(format!(
                    "unknown host {target}; hosts of this cluster: {known}"
                )),
            );
        };
        let (reply, done) = oneshot::channel();
        let order = if is_stop {
            SupervisorCommand::Stop(reply)
        } else {
            SupervisorCommand::Start(reply)
        };
        if target == from && is_stop {
            // Respond first, because a stopped host cannot receive the response.
            let others = self
                .config
                .hosts
                .iter()
                .filter(|host| host.name.as_str() != target)
                .map(|host| host.admin.to_string())
                .collect::<Vec<_>>();
            let how = if others.is_empty() {
                String::new()
            } else {
                format!(
                    "; to start it again: --admin {} start-host {target}",
                    others.join(" or ")
                )
            };
            self.answer(from, number, Ok(format!("host {target} is draining{how}")));
        }
        let orders = kept.orders.clone();
        let back = self.hosts.get(from).map(|kept| kept.orders.clone());
        let is_own = target == from;
        // Wait for the drain in a separate task so that other hosts are not blocked.
        task::spawn(async move {
            if orders.send(order).await.is_err() {
                return;
            }
            if let (Ok(answer), Some(back), false) = (done.await, back, is_own && is_stop) {
                let _ = back
                    .send(SupervisorCommand::Tell(FromParent::Answer(number, answer)))
                    .await;
            }
        })
        .release();
    }

    fn answer(&self, to: &str, number: u64, answer: Result<String, String>) {
        if let Some(kept) = self.hosts.get(to) {
            // A host that just sent a request has space in its queue, unless it is not reading
            // responses anyway.
            let _ = kept
                .orders
                .try_send(SupervisorCommand::Tell(FromParent::Answer(number, answer)));
        }
    }

    /// Drains all hosts concurrently and waits for the last one.
    async fn quit(&mut self, reports: &mut mpsc::Receiver<(String, SupervisorEvent)>) {
        for kept in self.hosts.values() {
            let _ = kept.orders.send(SupervisorCommand::Quit).await;
        }
        // Keepers finish when their hosts exit. Discard their reports until then.
        while reports.recv().await.is_some() {}
        for kept in std::mem::take(&mut self.hosts).into_values() {
            let _ = kept.task.await;
        }
    }
}

fn say_up(config: &Config, hosts: &[config::Host], took: Duration) {
    console::line(&format!(
        "{} is up: {} in {:.2} s",
        config.cluster.name,
        output::count(config.hosts.len(), "host"),
        took.as_secs_f64()
    ));
    for host in hosts {
        console::line(&format!(
            "  {:<12} http://{}   admin http://{}",
            host.name.as_str(),
            host.http,
            host.admin
        ));
    }
}

/// Returns the effective settings of each host in the file, according to its recorded revision.
fn running(file: &Config, os: &Os) -> Vec<config::Host> {
    let running = |host: &config::Host| {
        let folder = file.cluster.data.join(host.name.as_str());
        // The host itself reports any error in this file.
        let taken = RevisionFile::read(&folder, os).ok()?.taken;
        let config = effective(file, host.name.as_str(), &taken).ok()?;
        config.host(host.name.as_str()).cloned()
    };
    let hosts = file.hosts.iter();
    match file.cluster.control {
        true => hosts
            .map(|host| running(host).unwrap_or_else(|| host.clone()))
            .collect(),
        false => hosts.cloned().collect(),
    }
}

impl SupervisedHost {
    fn status_at(&self, now: Duration) -> HostStatus {
        let uptime = self
            .status
            .pid
            .map(|_| now.saturating_sub(self.since).as_secs());
        HostStatus {
            uptime_s: uptime,
            ..self.status.clone()
        }
    }
}
