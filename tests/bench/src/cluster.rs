//! A `bookshop-host run` process that a benchmark starts, monitors and always stops.

use crate::child::Owned;
use crate::cluster_file::{Addresses, ClusterFile};
use crate::shop_client::ShopClient;
use crate::{Outcome, paths, process};
use std::collections::BTreeMap;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The first start may build and compile components.
const FIRST_START_TIMEOUT: Duration = Duration::from_secs(300);
/// Longer than the drain timeout of the shop.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// The polling interval of waits.
pub const POLL: Duration = Duration::from_millis(1);

/// A running cluster, or one host of it.
pub struct Cluster {
    child: Owned,
    log: PathBuf,
    /// The cluster's hosts.
    pub hosts: Vec<Addresses>,
    places: BTreeMap<String, usize>,
    /// The time at which the process was started.
    pub started: Instant,
}

/// Runs a CLI command against a host.
///
/// # Errors
/// The command failed. The error holds its stderr.
pub fn operate(program: &Path, admin: SocketAddr, arguments: &[&str]) -> Outcome {
    let mut command = Command::new(program);
    let admin = admin.to_string();
    let output = command.args(arguments).args(["--admin", &admin]).output()?;
    match output.status.success() {
        true => Ok(()),
        false => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            Err(format!("{arguments:?}: {stderr}").into())
        }
    }
}

impl Cluster {
    /// Starts all hosts in the file.
    ///
    /// # Errors
    /// The binary cannot be started.
    pub fn start(program: &Path, file: &ClusterFile) -> Outcome<Self> {
        Self::spawn(program, file, &[])
    }

    /// Starts only the first host in the file, directly as the child process.
    ///
    /// # Errors
    /// The binary cannot be started.
    pub fn start_one(program: &Path, file: &ClusterFile) -> Outcome<Self> {
        let host = file.hosts.first().ok_or("the file has no hosts")?;
        Self::spawn(program, file, &["--host", &host.name])
    }

    /// Starts and stops the cluster once, so that all components are built and their compiled code
    /// is cached.
    ///
    /// # Errors
    /// The cluster does not start.
    pub fn prepare(program: &Path, file: &ClusterFile) -> Outcome {
        let mut cluster = Self::start(program, file)?;
        cluster.until_running(FIRST_START_TIMEOUT)?;
        cluster.stop()
    }

    fn spawn(program: &Path, file: &ClusterFile, more: &[&str]) -> Outcome<Self> {
        let log = paths::data()?.join("cluster.log");
        std::fs::create_dir_all(paths::data()?)?;
        let output = File::create(&log)?;
        let mut command = Command::new(program);
        command.arg("run").arg(&file.path).args(more);
        // Capturing a backtrace for every guest error would distort the measurement.
        command
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        let started = Instant::now();
        let child = Owned::spawn(&mut command)?;
        Ok(Self {
            child,
            log,
            hosts: file.hosts.clone(),
            places: file.places.clone(),
            started,
        })
    }

    /// Returns the log output so far.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn said(&self) -> Outcome<String> {
        Ok(std::fs::read_to_string(&self.log)?)
    }

    /// Returns the ID of the started process.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.pid()
    }

    /// Returns the hosts' process IDs, in order.
    ///
    /// # Errors
    /// A host does not respond.
    pub fn host_pids(&self) -> Outcome<Vec<u32>> {
        let client = ShopClient::new()?;
        let pid = |host: &Addresses| {
            let status = client.status(host.admin)?;
            let hosts = status["hosts"].as_array().into_iter().flatten();
            let own = hosts
                .filter(|status| status["name"] == host.name.as_str())
                .find_map(|status| status["pid"].as_u64());
            own.and_then(|pid| u32::try_from(pid).ok())
                .ok_or_else(|| format!("{} does not report its process ID", host.name).into())
        };
        self.hosts.iter().map(pid).collect()
    }

    /// Waits until every service is running on all of its hosts.
    ///
    /// # Errors
    /// They are not running within `patience`, or the process exited.
    pub fn until_running(&mut self, patience: Duration) -> Outcome {
        let client = ShopClient::new()?;
        let (hosts, places) = (self.hosts.clone(), self.places.clone());
        self.until(patience, || {
            for host in &hosts {
                let status = client.status(host.admin)?;
                for service in status["services"].as_array().into_iter().flatten() {
                    let wanted = service["name"].as_str().and_then(|name| places.get(name));
                    // The host's built-in services are not in the file.
                    if wanted.is_some()
                        && service["hosts"].as_array().map(Vec::len) != wanted.copied()
                    {
                        return Err(format!(
                            "{} is {}: {}",
                            service["name"], service["state"], service["reason"]
                        )
                        .into());
                    }
                }
            }
            Ok(())
        })
    }

    /// Retries `attempt` until it succeeds.
    ///
    /// # Errors
    /// The last error of `attempt` after `patience`, or the process exited.
    pub fn until<T>(
        &mut self,
        patience: Duration,
        mut attempt: impl FnMut() -> Outcome<T>,
    ) -> Outcome<T> {
        let end = Instant::now() + patience;
        loop {
            let error = match attempt() {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            if let Some(status) = self.child.ended() {
                return Err(format!("the host exited with {status}:\n{}", self.log_end()).into());
            }
            if Instant::now() >= end {
                return Err(format!(
                    "not ready within {} s: {error}\n{}",
                    patience.as_secs(),
                    self.log_end()
                )
                .into());
            }
            std::thread::sleep(POLL);
        }
    }

    /// Kills the process to simulate a crash. Use it only for a single host, because child hosts
    /// would be left behind.
    pub fn kill(mut self) {
        self.child.kill();
    }

    /// Drains and stops the cluster, and checks that no process remains.
    ///
    /// # Errors
    /// The cluster had to be killed, or left a host running.
    pub fn stop(mut self) -> Outcome {
        let hosts = self.host_pids().unwrap_or_default();
        if !self.end(STOP_TIMEOUT) {
            return Err(format!(
                "the host did not stop within {} s:\n{}",
                STOP_TIMEOUT.as_secs(),
                self.log_end()
            )
            .into());
        }
        match hosts.into_iter().find(|pid| process::is_alive(*pid)) {
            Some(pid) => Err(format!("process {pid} outlived its parent").into()),
            None => Ok(()),
        }
    }

    /// Sends SIGTERM and returns whether the process exited within `patience`.
    fn end(&mut self, patience: Duration) -> bool {
        if self.child.ended().is_some() {
            return true;
        }
        self.child.terminate();
        let end = Instant::now() + patience;
        while Instant::now() < end {
            if self.child.ended().is_some() {
                return true;
            }
            std::thread::sleep(POLL);
        }
        // Dropping the handle kills the process. Its hosts then see their pipe close and exit too.
        false
    }

    fn log_end(&self) -> String {
        let text = std::fs::read(&self.log).unwrap_or_default();
        let start = text.len().saturating_sub(2_000);
        String::from_utf8_lossy(&text[start..]).into_owned()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.end(STOP_TIMEOUT);
    }
}
