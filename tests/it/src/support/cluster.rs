//! Runs the binary as a user would: a cluster of child processes on free ports.

use crate::support::{paths, ports};
use bookshop_admin::client;
use bookshop_host::client::Client;
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::Os;
use serde_json::Value;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// Default timeout for anything a test waits for. Allows for a machine that is busy with other
/// tests.
pub const PATIENCE: Duration = Duration::from_secs(180);
/// A first build fetches toolchains and compiles interpreters while other tests run.
const BUILD_PATIENCE: Duration = Duration::from_secs(600);
/// Polling interval for conditions.
const LOOK_EVERY: Duration = Duration::from_millis(5);

/// Number of log lines per host that a failing test prints.
pub const LINES_SHOWN: usize = 40;

/// Cluster keys that most tests use.
pub const KEYS: &str = "workers = 1\ndrain-timeout = \"5s\"\n";

/// Addresses of one host.
#[derive(Debug, Clone)]
pub struct Addresses {
    pub name: &'static str,
    pub http: SocketAddr,
    pub api: SocketAddr,
    pub peer: SocketAddr,
    pub admin: SocketAddr,
}

/// A running `bookshop-host run`.
pub struct Cluster {
    pub file: PathBuf,
    pub hosts: Vec<Addresses>,
    pub process: Child,
    pub os: Os,
    lines: Arc<Mutex<Vec<String>>>,
    reading: tokio::task::JoinHandle<()>,
}

/// Exit status and output of a cluster.
pub struct Ended {
    pub status: std::process::ExitStatus,
    pub lines: Vec<String>,
}

/// Reserves free ports that no other test gets.
pub fn free_ports(count: usize) -> Vec<u16> {
    ports::free_ports(&paths::data().join("next-port"), count)
}

/// Writes a cluster file with these hosts and sections. Returns its path and the hosts' addresses.
pub fn write_config(hosts: &[&'static str], sections: &str) -> (PathBuf, Vec<Addresses>) {
    write_config_with(hosts, KEYS, sections)
}

/// Like `write_config`, with custom cluster keys instead of [`KEYS`].
pub fn write_config_with(
    hosts: &[&'static str],
    keys: &str,
    sections: &str,
) -> (PathBuf, Vec<Addresses>) {
    let folder = paths::data()
        .join("clusters")
        .join(paths::unique("cluster"));
    // An earlier run may have had the same process ID.
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(folder.join("data")).expect("failed to create the directory");
    share_compiled(&folder.join("data"));
    let mut text = format!(
        "[cluster]\nname = \"test\"\ndata = \"{}\"\n{keys}",
        folder.join("data").display()
    );
    let mut addresses = Vec::new();
    for (name, ports) in hosts.iter().zip(free_ports(hosts.len() * 4).chunks(4)) {
        let at = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
        let (http, admin, peer, api) = (at(ports[0]), at(ports[1]), at(ports[2]), at(ports[3]));
        write!(
            text,
            "\n[[host]]\nname = \"{name}\"\nhttp = \"{http}\"\nadmin = \"{admin}\"\npeer = \"{peer}\"\napi = \"{api}\"\n",
        )
        .expect("writing to a String cannot fail");
        addresses.push(Addresses {
            name,
            http,
            api,
            peer,
            admin,
        });
    }
    let file = folder.join("cluster.toml");
    std::fs::write(&file, text + sections).expect("failed to write the cluster file");
    (file, addresses)
}

/// Links a data directory to the compilation cache that all tests share, so that components are not
/// recompiled for each cluster.
pub fn share_compiled(data: &Path) {
    let shared = paths::data().join(COMPILED_FOLDER);
    std::fs::create_dir_all(&shared).expect("failed to create the directory");
    let link = data.join(COMPILED_FOLDER);
    std::os::unix::fs::symlink(shared, link).expect("failed to create the symlink");
}

/// Returns whether this is a full run (`cargo xtask test --all`) rather than a sample.
pub fn is_everything_tried() -> bool {
    std::env::var_os("BOOKSHOP_TEST_ALL").is_some()
}

/// The host that stores the state of the replicated services in clusters that use [`shop`].
pub const KEEPER: &str = "alpha";

/// Returns the sections of the shop's services, using the built components. Services with
/// persistent state run on [`KEEPER`], and all others on every host.
pub fn shop() -> String {
    let mut sections = String::new();
    for name in [
        "frontend",
        "orchestrator",
        "transaction-verification",
        "fraud-detection",
        "suggestions",
        "inventory",
        "accounts",
        "fixture-idle-executor",
    ] {
        let more = match name {
            "frontend" => "http = { path = \"/\" }\n",
            _ => "",
        };
        let wasm = paths::guest(name);
        write!(
            sections,
            "\n[service.{name}]\nwasm = \"{}\"\n{more}",
            wasm.display()
        )
        .expect("writing to a String cannot fail");
    }
    sections
        + &database(KEEPER)
        + &participants(KEEPER)
        + &orders(KEEPER)
        + &order_queue(KEEPER, "")
}

/// Returns the sections of the payment and fulfilment services, on one host.
pub fn participants(host: &str) -> String {
    let payment = ["get", "totals"].map(|name| format!("bookshop:shop/payment.{name}"));
    let fulfilment = ["bookshop:shop/fulfilment.track"];
    replicated("payment", "payment", host, &payment, "")
        + &replicated("fulfilment", "fulfilment", host, &fulfilment, "")
}

/// Returns the section of the shop's database, on one host.
pub fn database(host: &str) -> String {
    let queries = ["get", "scan", "changes", "status"];
    let queries = queries.map(|name| format!("bookshop:shop/database.{name}"));
    replicated("database", "database", host, &queries, "")
}

/// Returns the section of the orders service, which stores the shop's decisions, on one host.
pub fn orders(host: &str) -> String {
    let queries = ["bookshop:shop/orders.get", "bookshop:shop/orders.list"];
    replicated("orders", "orders", host, &queries, "")
}

/// Returns the section of the shop's queue, on one host. `more` holds extra keys.
pub fn order_queue(host: &str, more: &str) -> String {
    let queries = ["depth", "oldest-age", "in-flight", "dead", "peek", "find"];
    let queries = queries.map(|name| format!("bookshop:shop/order-queue.{name}"));
    replicated("order-queue", "order-queue", host, &queries, more)
}

/// Returns the section of a replicated service, on one host. `more` holds extra keys.
pub fn replicated(
    name: &str,
    guest: &str,
    host: &str,
    queries: &[impl std::fmt::Debug],
    more: &str,
) -> String {
    let wasm = paths::guest(guest);
    let wasm = wasm.display();
    format!(
        "\n[service.{name}]\nwasm = \"{wasm}\"\nhosts = [\"{host}\"]\nreplicated = {{ replicas = 1, queries = {queries:?} }}\n{more}\n"
    )
}

impl Cluster {
    /// Starts a cluster of these hosts and waits until all of them serve.
    pub async fn start(hosts: &[&'static str], sections: &str, flags: &[&str]) -> Self {
        let (file, addresses) = write_config(hosts, sections);
        let cluster = Self::spawn(&file, addresses, flags);
        for host in &cluster.hosts {
            cluster.until_state(host.name, "running").await;
        }
        cluster
    }

    /// Starts a cluster without waiting for it.
    pub fn spawn(file: &Path, hosts: Vec<Addresses>, flags: &[&str]) -> Self {
        Self::spawn_by("run", file, hosts, flags)
    }

    /// Like `spawn`, with a command other than `run`.
    pub fn spawn_by(command: &str, file: &Path, hosts: Vec<Addresses>, flags: &[&str]) -> Self {
        Self::spawn_program(Command::new(paths::program()), command, file, hosts, flags)
    }

    /// Starts a cluster whose hosts are limited to `open_files` file descriptors.
    pub fn spawn_with_open_files(open_files: u32, file: &Path, hosts: Vec<Addresses>) -> Self {
        let mut shell = Command::new("sh");
        let limited = format!("ulimit -n {open_files}; exec \"$0\" \"$@\"");
        shell.arg("-c").arg(limited).arg(paths::program());
        Self::spawn_program(shell, "run", file, hosts, &[])
    }

    /// Starts a cluster whose hosts also trust the CAs in a file.
    pub fn spawn_trusting(authorities: &Path, file: &Path, hosts: Vec<Addresses>) -> Self {
        let mut program = Command::new(paths::program());
        program.env("SSL_CERT_FILE", authorities);
        Self::spawn_program(program, "run", file, hosts, &[])
    }

    /// Starts `program`, whose environment the test has prepared.
    pub fn spawn_program(
        mut program: Command,
        command: &str,
        file: &Path,
        hosts: Vec<Addresses>,
        flags: &[&str],
    ) -> Self {
        let mut process = program
            // `dev` builds the sources that its test edits, and must not overwrite the components
            // that all tests share.
            .env_remove("CARGO_TARGET_DIR")
            .arg(command)
            .arg(file)
            .args(flags)
            .stdin(Stdio::null())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("failed to run the binary");
        let stderr = process.stderr.take().expect("stderr should be piped");
        let lines: Arc<Mutex<Vec<String>>> = Arc::default();
        let kept = Arc::clone(&lines);
        let reading = tokio::spawn(async move {
            let mut lines = BufReader::new(stderr).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                kept.lock().expect("lock poisoned").push(line);
            }
        });
        Self {
            file: file.to_owned(),
            hosts,
            process,
            os: Os::real(),
            lines,
            reading,
        }
    }

    /// Waits until `run` or `dev` has built its components and the cluster is up. Fails immediately
    /// if the process exits.
    pub async fn until_built(&self) {
        until_within(BUILD_PATIENCE, "everything is built", async || {
            assert!(!self.reading.is_finished(), "the process has exited");
            self.status_of(self.hosts[0].name).await
        })
        .await;
        self.until_said("is up").await;
    }

    /// Waits until the process has printed `text`.
    pub async fn until_said(&self, text: &str) {
        until(&format!("{text:?} is printed"), async || {
            let lines = self.lines.lock().expect("lock poisoned");
            lines.iter().any(|line| line.contains(text)).then_some(())
        })
        .await;
    }

    /// Returns a host's addresses.
    pub fn host(&self, name: &str) -> &Addresses {
        self.hosts
            .iter()
            .find(|host| host.name == name)
            .expect("host should be in the cluster file")
    }

    /// Sends one request to a host's admin interface. Returns `None` if the host does not respond.
    pub async fn admin(&self, host: &str, path: &str, body: Option<&Value>) -> Option<Value> {
        let address = self.host(host).admin;
        let answer = client::request(&self.os, address, path, body, PATIENCE).await;
        answer.ok().map(|(_, value)| value)
    }

    /// Connects to a host's API.
    pub async fn client(&self, host: &str) -> Client {
        let client = Client::connect(self.host(host).api, &self.os).await;
        client.expect("failed to connect")
    }

    /// Returns a host's entry in the cluster status, from the first host that responds.
    pub async fn status_of(&self, name: &str) -> Option<Value> {
        for asked in &self.hosts {
            if let Some(status) = self.admin(asked.name, "/v1/status", None).await {
                let hosts = status["hosts"]
                    .as_array()
                    .expect("hosts should be an array");
                return hosts.iter().find(|host| host["name"] == name).cloned();
            }
        }
        None
    }

    /// Waits until a host is in `state`, and returns its entry in `status`.
    pub async fn until_state(&self, name: &str, state: &str) -> Value {
        let what = format!("host {name} is {state}");
        until(&what, async || {
            self.status_of(name)
                .await
                .filter(|host| host["state"] == state)
        })
        .await
    }

    /// Checks out an order in the shop's JSON format. Returns the HTTP status and the response
    /// body.
    pub async fn checkout(&self, host: &str, order: &Value) -> Option<(u16, Value)> {
        let address = self.host(host).http;
        let answer = client::request(&self.os, address, "/checkout", Some(order), PATIENCE).await;
        answer.ok().map(|(status, value)| (status.as_u16(), value))
    }

    /// Sends SIGTERM and waits for the process to exit. Deletes the hosts' stored data after a
    /// clean exit.
    pub async fn terminate(self) -> Ended {
        let pid = self.process.id().expect("it runs");
        kill(pid, "TERM").await;
        let data = self.file.with_file_name("data");
        let folders: Vec<PathBuf> = self.hosts.iter().map(|host| data.join(host.name)).collect();
        let ended = self.ended().await;
        if ended.status.success() {
            folders.iter().for_each(|folder| paths::remove_kept(folder));
        }
        ended
    }

    /// Waits for the process to exit.
    pub async fn ended(mut self) -> Ended {
        let ended = tokio::time::timeout(PATIENCE, self.process.wait()).await;
        let status = ended
            .expect("cluster should drain in time")
            .expect("failed to wait for the process");
        (&mut self.reading)
            .await
            .expect("failed to read the output");
        let lines = std::mem::take(&mut *self.lines.lock().expect("lock poisoned"));
        Ended { status, lines }
    }
}

/// Prints the hosts' output if the test failed.
impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Ok(lines) = self.lines.lock()
        {
            let first = lines.len().saturating_sub(LINES_SHOWN * self.hosts.len());
            eprintln!("host output:\n{}", lines[first..].join("\n"));
        }
    }
}

/// Sends a signal to a process.
pub async fn kill(pid: u32, signal: &str) {
    let status = Command::new("kill")
        .arg(format!("-{signal}"))
        .arg(pid.to_string())
        .status()
        .await;
    assert!(
        status.expect("failed to run kill").success(),
        "process {pid} should exist"
    );
}

/// Returns whether a process exists and is not a zombie.
pub fn is_alive(pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"));
    status.is_ok_and(|status| !status.contains("State:\tZ"))
}

/// Polls `look` until it returns a value.
pub async fn until<T>(what: &str, look: impl AsyncFnMut() -> Option<T>) -> T {
    until_within(PATIENCE, what, look).await
}

/// Like `until`, with a custom timeout.
pub async fn until_within<T>(
    patience: Duration,
    what: &str,
    mut look: impl AsyncFnMut() -> Option<T>,
) -> T {
    let started = Instant::now();
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(
            started.elapsed() < patience,
            "waited {} s until {what}",
            patience.as_secs()
        );
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
