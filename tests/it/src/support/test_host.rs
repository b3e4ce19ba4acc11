//! An in-process host with the services that a test needs, and helpers to query it.

use crate::support::cluster::until;
use crate::support::paths;
use bookshop_admin as admin;
use bookshop_admin::parent::Parent;
use bookshop_certificates as certificates;
use bookshop_config::Config;
use bookshop_host::client::{CallOptions, Client, ClientError};
use bookshop_node::{self as host, Host, StartError};
use bookshop_os::Os;
use bookshop_os::network::TcpStream;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Timeout for any response from the host.
const PATIENCE: Duration = Duration::from_secs(30);

/// A host, its `Os`, and a client connected to it.
pub struct TestHost {
    pub host: Host,
    pub os: Os,
    pub client: Client,
    /// The host's data directory.
    folder: PathBuf,
}

/// The outcome of a call: results as WAVE, or the error code and message.
pub type Called = Result<Vec<String>, Failure>;

/// Why a call, or a request to the admin interface, failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub code: String,
    pub message: String,
}

impl Failure {
    /// Converts an error response from the host. Panics if the host did not respond, which these
    /// tests never expect.
    #[track_caller]
    pub fn of(error: ClientError) -> Self {
        match error {
            ClientError::Refused(error) => Self {
                code: error.code().to_owned(),
                message: error.to_string(),
            },
            ClientError::Rejected { code, message } => Self { code, message },
            ClientError::Connect { .. }
            | ClientError::Lost { .. }
            | ClientError::Timeout { .. }
            | ClientError::Arguments(_)
            | ClientError::Protocol { .. } => panic!("host should respond: {error}"),
        }
    }
}

/// Returns a cluster file with one host named `name` on free ports.
pub fn cluster_file(name: &str, services: &str) -> String {
    format!(
        r#"
[cluster]
name = "test"
data = "{}"
workers = 1
drain-timeout = "2s"

[[host]]
name = "{name}"
http = "127.0.0.1:0"
peer = "127.0.0.1:0"
api = "127.0.0.1:0"
admin = "127.0.0.1:0"

{services}
"#,
        paths::data().display()
    )
}

/// Returns a service section. `more` holds extra keys.
pub fn service(name: &str, wasm: &Path, more: &str) -> String {
    format!("[service.{name}]\nwasm = \"{}\"\n{more}\n", wasm.display())
}

/// Starts a host from a complete cluster file, without connecting to it.
pub async fn start(name: &str, file: &str) -> Result<(Host, Os), StartError> {
    start_on(Os::real(), name, file).await
}

/// Like `start`, with a custom `Os`.
pub async fn start_on(os: Os, name: &str, file: &str) -> Result<(Host, Os), StartError> {
    let config = Config::parse(Path::new("test.toml"), file).expect("config should be valid");
    certificates::prepare(&config, &os)?;
    let options = host::Options {
        config: Arc::new(config),
        name: name.to_owned(),
        program: paths::program(),
        parent: Parent::none(),
        restart: host::Restart::refused(),
        os: os.clone(),
    };
    Ok((host::start(options).await?, os))
}

impl TestHost {
    /// Starts a host with these sections.
    pub async fn start(services: &str) -> Self {
        Self::try_start(&paths::unique("host"), services)
            .await
            .expect("host should start")
    }

    /// Like `start`, but returns the error if the host fails to start.
    pub async fn try_start(name: &str, services: &str) -> Result<Self, StartError> {
        Self::try_start_file(name, &cluster_file(name, services)).await
    }

    /// Like `try_start`, with a complete cluster file.
    pub async fn try_start_file(name: &str, file: &str) -> Result<Self, StartError> {
        Self::try_start_on(Os::real(), name, file).await
    }

    /// Like `try_start_file`, with a custom `Os`.
    pub async fn try_start_on(os: Os, name: &str, file: &str) -> Result<Self, StartError> {
        let (host, os) = start_on(os, name, file).await?;
        let client = Client::connect(host.api, &os).await;
        Ok(Self {
            client: client.expect("failed to connect"),
            host,
            os,
            folder: paths::data().join(name),
        })
    }

    /// Sends one request to the admin interface.
    pub async fn admin(&self, path: &str, body: Option<&Value>) -> Result<Value, Failure> {
        let (status, value) =
            admin::client::request(&self.os, self.host.admin, path, body, PATIENCE)
                .await
                .expect("admin interface should respond");
        if status.is_success() {
            return Ok(value);
        }
        let text = |key: &str| {
            value["error"][key]
                .as_str()
                .expect("error should have a code and a message")
                .to_owned()
        };
        Err(Failure {
            code: text("code"),
            message: text("message"),
        })
    }

    /// Calls `TARGET.FUNCTION` with WAVE arguments.
    pub async fn call(&self, function: &str, arguments: &[&str]) -> Called {
        self.call_with(function, arguments, &CallOptions::default())
            .await
    }

    /// [`call`](Self::call) with options.
    pub async fn call_with(
        &self,
        function: &str,
        arguments: &[&str],
        options: &CallOptions,
    ) -> Called {
        let (target, function) = function.rsplit_once('.').expect("TARGET.FUNCTION");
        let arguments: Vec<String> = arguments.iter().map(|text| (*text).to_owned()).collect();
        let called = self
            .client
            .call_wave(target, function, &arguments, options)
            .await;
        let results = called.map_err(Failure::of)?;
        Ok(results.into_iter().map(|result| result.wave).collect())
    }

    /// Returns a service's entry in `status`.
    pub async fn service(&self, name: &str) -> Value {
        let status = self
            .admin("/v1/status", None)
            .await
            .expect("status should succeed");
        let services = status["services"]
            .as_array()
            .expect("services should be an array");
        services
            .iter()
            .find(|service| service["name"] == name)
            .expect("service should be configured")
            .clone()
    }

    /// Returns a service's log lines.
    pub async fn log(&self, service: &str) -> Vec<String> {
        let log = self
            .admin(&format!("/v1/logs?service={service}"), None)
            .await
            .expect("log request should succeed");
        let lines = log["lines"].as_array().expect("lines should be an array");
        lines
            .iter()
            .map(|line| {
                line["message"]
                    .as_str()
                    .expect("line should have a message")
                    .to_owned()
            })
            .collect()
    }

    /// Returns the number of running and queued calls to a service on this host.
    pub async fn under_way(&self, service: &str) -> (u64, u64) {
        let status = self
            .admin("/v1/status?scope=host", None)
            .await
            .expect("status should succeed");
        let services = status["services"]
            .as_array()
            .expect("services should be an array");
        let service = services
            .iter()
            .find(|part| part["name"] == service)
            .expect("service should be configured");
        let count = |key: &str| service[key].as_u64().expect("a count");
        (count("running"), count("waiting"))
    }

    /// Waits until a service has exactly this many running and queued calls.
    pub async fn until_under_way(&self, service: &str, running: u64, waiting: u64) {
        let what = format!("{running} calls to {service} are running and {waiting} are queued");
        until(&what, async || {
            (self.under_way(service).await == (running, waiting)).then_some(())
        })
        .await;
    }

    /// Waits until a service is in `state`, and returns its entry in `status`.
    pub async fn until_state(&self, service: &str, state: &str) -> Value {
        let what = format!("{service} is {state}");
        until(&what, async || {
            Some(self.service(service).await).filter(|found| found["state"] == state)
        })
        .await
    }

    /// Connects to the HTTP listener.
    pub async fn connect(&self) -> TcpStream {
        self.os
            .network
            .connect(self.host.http)
            .await
            .expect("failed to connect")
    }

    /// Sends raw bytes to the HTTP listener and reads until the host closes. A reset counts as a
    /// close.
    pub async fn send_raw(&self, request: &[u8]) -> String {
        let mut stream = self.connect().await;
        stream
            .write_all(request)
            .await
            .expect("failed to send the request");
        read_raw(&mut stream).await
    }

    /// Sends raw bytes to the HTTP listener and reads the response.
    pub async fn send(&self, request: &[u8]) -> Reply {
        Reply::parse(&self.send_raw(request).await)
    }

    /// Sends a `GET` request for `path`.
    pub async fn get(&self, path: &str) -> Reply {
        self.send(
            format!("GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n").as_bytes(),
        )
        .await
    }

    /// Drains and stops the host, and deletes its stored data.
    pub async fn stop(self) {
        assert_eq!(self.end().await, 0, "no call should be cut off");
    }

    /// Like `stop`, but returns the number of calls that were cut off.
    pub async fn end(self) -> u32 {
        let cut_off = self.host.stop().await;
        paths::remove_kept(&self.folder);
        cut_off
    }
}

async fn read_raw(stream: &mut TcpStream) -> String {
    let mut bytes = Vec::new();
    let read = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut bytes)).await;
    // Ignore a reset: only the bytes received before it matter.
    let _ = read.expect("host should respond in time");
    String::from_utf8_lossy(&bytes).into_owned()
}

/// A raw HTTP response.
#[derive(Debug)]
pub struct Reply {
    pub status: u16,
    pub head: String,
    /// The body, including any chunk framing.
    pub body: String,
}

impl Reply {
    /// Reads until the host closes.
    pub async fn read(stream: &mut TcpStream) -> Self {
        Self::parse(&read_raw(stream).await)
    }

    #[track_caller]
    fn parse(text: &str) -> Self {
        let (head, body) = text
            .split_once("\r\n\r\n")
            .unwrap_or_else(|| panic!("not an HTTP response: {text:?}"));
        let status = head
            .split(' ')
            .nth(1)
            .and_then(|status| status.parse().ok());
        Self {
            status: status.expect("response should have a status line"),
            head: head.to_ascii_lowercase(),
            body: body.to_owned(),
        }
    }

    /// Returns the code and message of an error response.
    #[track_caller]
    pub fn error(&self) -> (String, String) {
        assert!(
            self.head.contains("content-type: application/json"),
            "{self:?}"
        );
        let value: Value =
            serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"));
        let text = |key: &str| {
            value["error"][key]
                .as_str()
                .expect("error should have a code and a message")
                .to_owned()
        };
        (text("code"), text("message"))
    }
}

/// Compiles a WAT fixture under tests/fixtures, and returns the component's path.
pub fn text_guest(name: &str) -> PathBuf {
    let text = paths::repository()
        .join("tests/fixtures")
        .join(format!("{name}.wat"));
    written(
        &format!("{name}.wasm"),
        &wat::parse_file(&text).expect("fixture should be valid WAT"),
    )
}

/// Writes these bytes to a uniquely named file, and returns its path.
pub fn written(name: &str, bytes: &[u8]) -> PathBuf {
    let folder = paths::data().join("guests");
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    let path = folder.join(paths::unique("guest") + "-" + name);
    std::fs::write(&path, bytes).expect("failed to write the file");
    path
}
