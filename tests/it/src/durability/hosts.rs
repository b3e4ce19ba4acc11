//! Hosts that run as child processes of the test, without a supervisor. The test decides when to
//! kill and restart them.

use crate::support::cluster::{
    Addresses, LINES_SHOWN, PATIENCE, kill, until_within, write_config_with,
};
use crate::support::paths;
use bookshop_admin as admin;
use bookshop_call::call_error::CallError;
use bookshop_certificates as certificates;
use bookshop_config::Config;
use bookshop_host::client::{CallOptions, Client, ClientError};
use bookshop_os::Os;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::{Child, Command};

/// Time for the first start of the largest component, an interpreter, on a busy machine.
const COMPILED_WITHIN: Duration = Duration::from_secs(900);

/// Frequent probes, so that hosts reconnect quickly after a kill. A checkpoint every second, so
/// that some kills hit one.
pub const KEYS: &str = "workers = 1\ndrain-timeout = \"5s\"\nprobe-interval = \"50ms\"\nprobe-timeout = \"2s\"\ncheckpoint-interval = \"1s\"\n";

/// The hosts of a cluster file.
pub struct Hosts {
    pub file: PathBuf,
    pub addresses: Vec<Addresses>,
    pub os: Os,
    processes: BTreeMap<&'static str, Child>,
    /// Number of kills so far.
    pub kills: u32,
}

/// Prints the hosts' logs if the test failed.
impl Drop for Hosts {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            return;
        }
        for host in &self.addresses {
            let log = self.log(host.name);
            let lines: Vec<&str> = log.lines().collect();
            let first = lines.len().saturating_sub(LINES_SHOWN);
            eprintln!("log of {}:\n{}", host.name, lines[first..].join("\n"));
        }
    }
}

impl Hosts {
    /// Starts hosts with these names and services, and waits until all of them are ready.
    pub async fn start(names: &[&'static str], sections: &str) -> Self {
        let mut hosts = Self::prepare(names, KEYS, sections);
        for name in names {
            hosts.launch(name);
        }
        for name in names {
            hosts.serves(name).await;
        }
        // A host founds its groups only after its peers respond, so a test must not kill one sooner.
        for name in names {
            until_within(PATIENCE, &format!("{name} is ready"), async || {
                let status = hosts.status(name).await?;
                let waits = status["waits"].as_array();
                waits.is_none_or(Vec::is_empty).then_some(())
            })
            .await;
        }
        hosts
    }

    /// Writes the cluster file and certificates for these hosts, keys and services, without
    /// starting any host.
    pub fn prepare(names: &[&'static str], keys: &str, sections: &str) -> Self {
        let (file, addresses) = write_config_with(names, keys, sections);
        let hosts = Self {
            file,
            addresses,
            os: Os::real(),
            processes: BTreeMap::new(),
            kills: 0,
        };
        let config = std::fs::read_to_string(&hosts.file).expect("failed to read the cluster file");
        let config = Config::parse(&hosts.file, &config).expect("config should be valid");
        certificates::prepare(&config, &hosts.os).expect("failed to create certificates");
        hosts
    }

    /// Starts a host without waiting for it.
    pub fn launch(&mut self, name: &'static str) {
        self.launch_with(name, &[]);
    }

    /// Like `launch`, with extra flags.
    pub fn launch_with(&mut self, name: &'static str, flags: &[&str]) {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.log_file(name));
        let process = Command::new(paths::program())
            .arg("run")
            .arg(&self.file)
            .args(["--host", name])
            .args(flags)
            .stdin(Stdio::null())
            .stderr(log.expect("failed to open the log file"))
            .kill_on_drop(true)
            .spawn();
        let process = process.expect("failed to run the binary");
        let earlier = self.processes.insert(name, process);
        assert!(earlier.is_none(), "{name} is already running");
    }

    /// Waits until a host runs all its services.
    pub async fn serves(&self, name: &str) {
        until_within(COMPILED_WITHIN, &format!("{name} serves"), async || {
            let status = self.status(name).await?;
            let services = status["services"].as_array()?;
            let is_up = |service: &Value| {
                matches!(service["state"].as_str(), Some("running" | "elsewhere"))
            };
            services.iter().all(is_up).then_some(())
        })
        .await;
    }

    /// Returns a host's own status, or `None` if it does not respond.
    pub async fn status(&self, name: &str) -> Option<Value> {
        let admin = self.address(name).admin;
        let path = "/v1/status?scope=host";
        let answer = admin::client::request(&self.os, admin, path, None, PATIENCE).await;
        answer.ok().map(|(_, status)| status)
    }

    /// Kills a host with SIGKILL. For the process, this is equivalent to a power loss.
    pub async fn kill(&mut self, name: &str) {
        let mut process = self.processes.remove(name).expect("host should be running");
        process.kill().await.expect("failed to kill the process");
        self.kills += 1;
    }

    /// Returns a host's process ID.
    pub fn pid(&self, name: &str) -> u32 {
        let process = self.processes.get(name).and_then(Child::id);
        process.expect("host should be running")
    }

    /// Returns whether a host was launched and has not been killed or stopped since.
    pub fn runs(&self, name: &str) -> bool {
        self.processes.contains_key(name)
    }

    /// Kills a host and starts it again.
    pub async fn restart(&mut self, name: &'static str) {
        self.kill(name).await;
        self.launch(name);
        self.serves(name).await;
    }

    /// Stops a host gracefully and waits for it to exit.
    pub async fn stop(&mut self, name: &str) {
        let mut process = self.processes.remove(name).expect("host should be running");
        kill(process.id().expect("host should be running"), "TERM").await;
        let ended = tokio::time::timeout(PATIENCE, process.wait()).await;
        let status = ended
            .expect("host should drain in time")
            .expect("failed to wait for the process");
        assert!(status.success(), "{name}: {status}: {}", self.log(name));
    }

    /// Stops all running hosts and deletes their stored data.
    pub async fn stop_all(mut self) {
        let running: Vec<&str> = self.processes.keys().copied().collect();
        for name in running {
            self.stop(name).await;
        }
        for host in &self.addresses {
            paths::remove_kept(&self.folder(host.name));
        }
    }

    /// Waits for a host to exit with an error, and returns its last log line.
    pub async fn ended(&mut self, name: &str) -> String {
        let mut process = self
            .processes
            .remove(name)
            .expect("host should have been launched");
        let ended = tokio::time::timeout(PATIENCE, process.wait()).await;
        let status = ended
            .expect("it ends")
            .expect("failed to wait for the process");
        assert!(
            !status.success(),
            "{name} exited successfully: {}",
            self.log(name)
        );
        let log = self.log(name);
        log.lines().last().unwrap_or_default().to_owned()
    }

    /// Returns a host's addresses.
    pub fn address(&self, name: &str) -> &Addresses {
        let found = self.addresses.iter().find(|host| host.name == name);
        found.expect("host should be in the cluster file")
    }

    /// Returns a host's data directory.
    pub fn folder(&self, name: &str) -> PathBuf {
        self.file.with_file_name("data").join(name)
    }

    /// Returns a host's log across all its restarts.
    pub fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.log_file(name)).unwrap_or_default()
    }

    fn log_file(&self, name: &str) -> PathBuf {
        self.file.with_file_name(format!("{name}.txt"))
    }

    /// Calls `SERVICE.FUNCTION` on a host that must respond.
    pub async fn call(
        &self,
        at: &str,
        function: &str,
        arguments: &Value,
    ) -> Result<Value, CallError> {
        self.call_with(at, function, arguments, &CallOptions::default())
            .await
    }

    /// Like `call`, with options.
    pub async fn call_with(
        &self,
        at: &str,
        function: &str,
        arguments: &Value,
        options: &CallOptions,
    ) -> Result<Value, CallError> {
        match self.try_call(at, function, arguments, options).await {
            Ok(value) => Ok(value),
            Err(ClientError::Refused(error)) => Err(error),
            Err(error) => panic!("{at} did not respond: {error}\n{}", self.log(at)),
        }
    }

    /// Like `call_with`, for a host that may be down.
    pub async fn try_call(
        &self,
        at: &str,
        function: &str,
        arguments: &Value,
        options: &CallOptions,
    ) -> Result<Value, ClientError> {
        let (service, function) = function.split_once('.').expect("SERVICE.FUNCTION");
        let client = Client::connect(self.address(at).api, &self.os).await?;
        client
            .call_json(service, function, arguments, options)
            .await
    }
}

/// Returns call options with an idempotency key.
pub fn with_key(key: &str) -> CallOptions {
    CallOptions {
        idempotency_key: Some(key.into()),
        ..CallOptions::default()
    }
}
