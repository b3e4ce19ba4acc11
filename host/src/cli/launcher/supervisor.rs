//! Supervises one host process: starts it, reads its output, restarts it when it dies, and stops it
//! on request.

use bookshop_admin::parent::{FromParent, HostRequest, ToParent, send};
use bookshop_os::clock::timeout;
use bookshop_os::process::{Child, ChildInput, Program};
use bookshop_os::task::{self, Task};
use bookshop_os::{Os, console, json_stderr};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::sync::{mpsc, oneshot};

/// Capacity of one host's order queue. Senders wait when it is full.
const ORDERS_MAX: usize = 16;
/// A host that dies after running this long restarts immediately. Earlier deaths increase the
/// backoff.
const LIVED_LONG: Duration = Duration::from_secs(10);
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// Time beyond the drain timeout after which a draining host is killed.
pub(crate) const KILL_AFTER: Duration = Duration::from_secs(2);
/// Timeout for reading an exited host's last lines. A process that it started may keep the pipe
/// open.
const LAST_LINES: Duration = Duration::from_secs(1);
/// Prefix of the line in which a host prints its fatal error.
const REASON: &str = "error: ";

/// A command to a keeper.
pub(super) enum SupervisorCommand {
    /// Drain the host and leave it stopped.
    Stop(oneshot::Sender<Result<String, String>>),
    /// Start the host if it is stopped.
    Start(oneshot::Sender<Result<String, String>>),
    /// Forward a message to the host.
    Tell(FromParent),
    /// Drain the host and end the keeper.
    Quit,
}

/// An event reported by a keeper.
pub(super) enum SupervisorEvent {
    /// The host's state changed.
    State {
        /// One of the states of [`bookshop_admin::parent::HostStatus`].
        state: &'static str,
        /// Process ID, if there is a process.
        pid: Option<u32>,
    },
    /// The host exited before serving, with this error message.
    NotStarted(String),
    /// The host sent a request to its parent.
    Request(u64, HostRequest),
}

/// Settings for supervising a host.
pub(super) struct SupervisorOptions {
    /// The host's name.
    pub name: String,
    /// The command to run.
    pub program: Program,
    /// Whether to restart the host when it dies.
    pub restart: bool,
    /// The host's drain timeout.
    pub drain_timeout: Duration,
    /// Channel for reports, each with the host's name.
    pub reports: mpsc::Sender<(String, SupervisorEvent)>,
    /// Operating system access.
    pub os: Os,
}

/// Starts the host and its keeper task. Dropping the task kills the host.
#[must_use]
pub(super) fn keep(keeping: SupervisorOptions) -> (mpsc::Sender<SupervisorCommand>, Task<()>) {
    let (orders, receiver) = mpsc::channel(ORDERS_MAX);
    (orders, task::spawn(keeping.run(receiver)))
}

/// How a host process ended.
enum ProcessExit {
    /// It exited unexpectedly.
    Died {
        /// Description of the exit.
        how: String,
        /// The error message, if it never served.
        reason: Option<String>,
    },
    /// The operator stopped it and is waiting for confirmation.
    Stopped(oneshot::Sender<Result<String, String>>),
    /// The launcher is shutting down.
    Quit,
}

impl SupervisorOptions {
    async fn run(self, mut orders: mpsc::Receiver<SupervisorCommand>) {
        let mut backoff = Duration::ZERO;
        loop {
            let started = self.os.clock.monotonic();
            self.report("starting", None).await;
            let end = match self.program.start() {
                Ok(child) => self.attend(child, &mut orders).await,
                Err(error) => {
                    let how = format!("cannot be started: {error}");
                    let reason = Some(how.clone());
                    ProcessExit::Died { how, reason }
                }
            };
            let is_wanted = match end {
                ProcessExit::Quit => return,
                ProcessExit::Stopped(reply) => {
                    self.report("stopped", None).await;
                    // The operator may have disconnected.
                    let _ = reply.send(Ok(format!("host {} is stopped", self.name)));
                    false
                }
                ProcessExit::Died { how, reason } => {
                    let lived = self.os.clock.monotonic().saturating_sub(started);
                    backoff = if lived >= LIVED_LONG {
                        Duration::ZERO
                    } else {
                        (backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX)
                    };
                    let next = if self.restart {
                        format!("restarting in {} ms", backoff.as_millis())
                    } else {
                        "left stopped (--no-restart)".to_owned()
                    };
                    console::line(&format!("{} | {how}; {next}", self.name));
                    self.report(
                        if self.restart {
                            "restarting"
                        } else {
                            "stopped"
                        },
                        None,
                    )
                    .await;
                    if let Some(reason) = reason {
                        let report = SupervisorEvent::NotStarted(reason);
                        // Ignore the error, as in `report`.
                        let _ = self.reports.send((self.name.clone(), report)).await;
                    }
                    self.restart
                }
            };
            let pause = if is_wanted { backoff } else { Duration::MAX };
            if self.pause(pause, &mut orders).await {
                return;
            }
        }
    }

    /// Waits until the host should start (`false`) or the launcher is shutting down (`true`).
    async fn pause(&self, pause: Duration, orders: &mut mpsc::Receiver<SupervisorCommand>) -> bool {
        let until = self.os.clock.monotonic().saturating_add(pause);
        loop {
            tokio::select! {
                biased;
                order = orders.recv() => match order {
                    None | Some(SupervisorCommand::Quit) => return true,
                    Some(SupervisorCommand::Start(reply)) => {
                        let _ = reply.send(Ok(format!("host {} is starting", self.name)));
                        return false;
                    }
                    Some(SupervisorCommand::Stop(reply)) => {
                        self.report("stopped", None).await;
                        let _ = reply.send(Ok(format!("host {} is stopped", self.name)));
                        return Box::pin(self.pause(Duration::MAX, orders)).await;
                    }
                    Some(SupervisorCommand::Tell(_)) => {}
                },
                () = self.os.clock.sleep_until(until) => return false,
            }
        }
    }

    /// Supervises one process until it exits.
    async fn attend(
        &self,
        mut child: Child,
        orders: &mut mpsc::Receiver<SupervisorCommand>,
    ) -> ProcessExit {
        let pid = child.id();
        self.report("starting", pid).await;
        let mut input = child.stdin.take();
        let mut log = child
            .stderr
            .take()
            .map(|stderr| task::spawn(print(self.name.clone(), stderr)));
        let mut has_served = false;
        let mut said = child
            .stdout
            .take()
            .map(|stdout| BufReader::new(stdout).lines());
        loop {
            tokio::select! {
                biased;
                status = child.wait() => {
                    let how = status.map_or_else(|error| error.to_string(), |status| status.to_string());
                    let how = format!("exited unexpectedly ({how})");
                    let said = match log.take() {
                        Some(log) => timeout(self.os.clock.as_ref(), LAST_LINES, log).await.ok(),
                        None => None,
                    };
                    let said = said.and_then(Result::ok).flatten();
                    let reason = (!has_served).then(|| said.unwrap_or_else(|| how.clone()));
                    return ProcessExit::Died { how, reason };
                }
                order = orders.recv() => match order {
                    None | Some(SupervisorCommand::Quit) => {
                        self.end(child, input, pid).await;
                        return ProcessExit::Quit;
                    }
                    Some(SupervisorCommand::Stop(reply)) => {
                        self.end(child, input, pid).await;
                        return ProcessExit::Stopped(reply);
                    }
                    Some(SupervisorCommand::Start(reply)) => drop(reply.send(Ok(format!("host {} is already running", self.name)))),
                    Some(SupervisorCommand::Tell(message)) => {
                        if let Some(input) = &mut input {
                            // A host that has closed its input is about to exit, which is detected
                            // above.
                            let _ = send(input, &message).await;
                        }
                    }
                },
                line = next_line(&mut said) => match line.and_then(|line| serde_json::from_str(&line).ok()) {
                    Some(ToParent::Ready) => {
                        has_served = true;
                        self.report("running", pid).await;
                    }
                    Some(ToParent::Restarting) => self.report("restarting", pid).await,
                    Some(ToParent::Request(number, request)) => drop(self.reports.send((self.name.clone(), SupervisorEvent::Request(number, request))).await),
                    None => {}
                },
            }
        }
    }

    /// Closes the host's standard input, which makes it drain, and waits. Kills the host on
    /// timeout.
    async fn end(&self, mut child: Child, input: Option<ChildInput>, pid: Option<u32>) {
        self.report("stopping", pid).await;
        drop(input);
        if timeout(
            self.os.clock.as_ref(),
            self.drain_timeout + KILL_AFTER,
            child.wait(),
        )
        .await
        .is_err()
        {
            console::line(&format!(
                "{} | did not stop in time and was killed",
                self.name
            ));
            // The process may have just exited.
            let _ = child.kill().await;
        }
    }

    async fn report(&self, state: &'static str, pid: Option<u32>) {
        // The receiver is dropped only during shutdown.
        let _ = self
            .reports
            .send((self.name.clone(), SupervisorEvent::State { state, pid }))
            .await;
    }
}

/// Reads the next line of a host's standard output. Never resolves after EOF.
async fn next_line<R: AsyncRead + Unpin>(
    lines: &mut Option<tokio::io::Lines<BufReader<R>>>,
) -> Option<String> {
    if let Some(reader) = lines {
        if let Ok(Some(line)) = reader.next_line().await {
            return Some(line);
        }
        *lines = None;
    }
    std::future::pending().await
}

/// Prints a host's log lines, prefixed with its name. Returns its fatal error, if it printed one.
async fn print(name: String, stderr: impl AsyncRead + Unpin) -> Option<String> {
    let mut lines = BufReader::new(stderr).lines();
    let mut reason = None;
    while let Ok(Some(line)) = lines.next_line().await {
        let said = if json_stderr::is_on() {
            let line = json_stderr::of_host(&name, &line);
            let said = line
                .get("message")
                .and_then(|it| it.as_str())
                .map(str::to_owned);
            json_stderr::write(line);
            said.unwrap_or_default()
        } else {
            console::line(&format!("{name} | {line}"));
            line
        };
        if let Some(said) = said.strip_prefix(REASON) {
            reason = Some(said.to_owned());
        }
    }
    reason
}
