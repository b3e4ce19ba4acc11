//! The pipe between a host and its parent process (`bookshop-host run`).
//!
//! Each line is one JSON object. The host reads [`FromParent`] from standard input, writes
//! [`ToParent`] to standard output, and logs to standard error. EOF on standard input means that
//! the parent has exited, for whatever reason. The host then drains and stops.

use bookshop_os::task::{self, Task};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::sync::{mpsc, oneshot, watch};

/// Capacity of the outgoing queue. Each request waits for its response, so there is at most one per
/// admin request.
const REQUESTS_MAX: usize = 64;

/// The status of a host process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostStatus {
    /// Host name.
    pub name: String,
    /// `starting`, `running`, `stopping`, `stopped` (by the operator), `restarting` (exited
    /// unexpectedly, or restarting in place) or `unknown`.
    pub state: String,
    /// Process ID, if there is a process.
    pub pid: Option<u32>,
    /// Seconds since the process started or restarted in place.
    pub uptime_s: Option<u64>,
}

/// An operator's request to the parent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HostRequest {
    /// Drain this host and leave it stopped.
    Stop(String),
    /// Start this host again.
    Start(String),
}

/// A message from the parent.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FromParent {
    /// The status of all hosts, sent whenever it changes. Uptimes are as of that change.
    Hosts(Vec<HostStatus>),
    /// The response to a request: a success or error message.
    Answer(u64, Result<String, String>),
}

/// A message from a host.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ToParent {
    /// The host is serving.
    Ready,
    /// The host is draining and will become ready again as a new image in the same process.
    Restarting,
    /// A request, with an ID for matching the response.
    Request(u64, HostRequest),
}

/// The reason why a request to the parent failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParentError {
    /// This host was started standalone.
    #[error(
        "this host was started standalone (--host) and cannot stop or start hosts; use the tool that started it"
    )]
    Alone,
    /// The parent refused.
    #[error("{0}")]
    Refused(String),
    /// The parent has exited.
    #[error("the process that started this host has exited")]
    Gone,
}

/// A handle to the parent process, if there is one.
#[derive(Clone)]
pub struct Parent {
    hosts: watch::Receiver<Vec<HostStatus>>,
    outgoing: Option<mpsc::Sender<Outgoing>>,
}

type Reply = oneshot::Sender<Result<String, String>>;

enum Outgoing {
    Ready,
    Restarting,
    Request(HostRequest, Reply),
}

impl Parent {
    /// Creates a handle for a standalone host.
    #[must_use]
    pub fn none() -> Self {
        Self {
            hosts: watch::channel(Vec::new()).1,
            outgoing: None,
        }
    }

    /// Connects to the parent over this host's standard input and output. The returned task
    /// finishes when the parent exits.
    pub fn connect(
        input: impl AsyncRead + Send + Unpin + 'static,
        output: impl AsyncWrite + Send + Unpin + 'static,
    ) -> (Self, Task<()>) {
        let (hosts_sender, hosts) = watch::channel(Vec::new());
        let (outgoing, receiver) = mpsc::channel(REQUESTS_MAX);
        let waiting = Arc::new(Mutex::new(BTreeMap::new()));
        let writer = task::spawn(write(output, receiver, Arc::clone(&waiting)));
        let reader = task::spawn(async move {
            let _writer = writer;
            read(input, &hosts_sender, &waiting).await;
        });
        (
            Self {
                hosts,
                outgoing: Some(outgoing),
            },
            reader,
        )
    }

    /// Returns the host statuses last sent by the parent. Empty if there is no parent.
    #[must_use]
    pub fn hosts(&self) -> Vec<HostStatus> {
        self.hosts.borrow().clone()
    }

    /// Notifies the parent, if any, that this host is serving.
    pub async fn ready(&self) {
        if let Some(outgoing) = &self.outgoing {
            // The reader task detects when the parent has exited.
            let _ = outgoing.send(Outgoing::Ready).await;
        }
    }

    /// Notifies the parent of a restart in place, so that the brief outage is not treated as a
    /// failure.
    pub async fn restarting(&self) {
        if let Some(outgoing) = &self.outgoing {
            let _ = outgoing.send(Outgoing::Restarting).await;
        }
    }

    /// Requests that the parent stop or start a host, and waits for completion.
    ///
    /// # Errors
    /// See [`ParentError`].
    pub async fn request(&self, request: HostRequest) -> Result<String, ParentError> {
        let outgoing = self.outgoing.as_ref().ok_or(ParentError::Alone)?;
        let (reply, answer) = oneshot::channel();
        outgoing
            .send(Outgoing::Request(request, reply))
            .await
            .map_err(|_| ParentError::Gone)?;
        answer
            .await
            .map_err(|_| ParentError::Gone)?
            .map_err(ParentError::Refused)
    }
}

type PendingReplies = Arc<Mutex<BTreeMap<u64, Reply>>>;

async fn write(
    mut output: impl AsyncWrite + Unpin,
    mut outgoing: mpsc::Receiver<Outgoing>,
    waiting: PendingReplies,
) {
    let mut number = 0;
    while let Some(next) = outgoing.recv().await {
        let message = match next {
            Outgoing::Ready => ToParent::Ready,
            Outgoing::Restarting => ToParent::Restarting,
            Outgoing::Request(request, reply) => {
                number += 1;
                waiting
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .insert(number, reply);
                ToParent::Request(number, request)
            }
        };
        if send(&mut output, &message).await.is_err() {
            return;
        }
    }
}

async fn read(
    input: impl AsyncRead + Unpin,
    hosts: &watch::Sender<Vec<HostStatus>>,
    waiting: &PendingReplies,
) {
    let mut lines = BufReader::new(input).lines();
    // Treat a read error like EOF.
    while let Ok(Some(line)) = lines.next_line().await {
        match serde_json::from_str(&line) {
            Ok(FromParent::Hosts(now)) => drop(hosts.send(now)),
            Ok(FromParent::Answer(number, answer)) => {
                if let Some(reply) = waiting
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .remove(&number)
                {
                    // The caller may have stopped waiting.
                    let _ = reply.send(answer);
                }
            }
            // A newer parent may send messages that this host does not understand.
            Err(_) => {}
        }
    }
}

/// Writes one protocol line.
///
/// # Errors
/// Writing to the pipe failed.
pub async fn send(
    output: &mut (impl AsyncWrite + Unpin),
    message: &impl Serialize,
) -> std::io::Result<()> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    output.write_all(&line).await?;
    output.flush().await
}
