//! Child processes. A child is killed when its handle is dropped. A child that reads its stdin sees
//! EOF when this process exits.

use super::listeners::{self, Listeners};
use super::service_manager;
use std::convert::Infallible;
use std::ffi::OsString;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use tokio::net::unix::pipe;
use tokio::process::Command;
pub use tokio::process::{Child, ChildStdin as ChildInput};

/// A program to run.
#[derive(Debug, Clone)]
pub struct Program {
    /// The file to execute.
    pub path: PathBuf,
    /// The command-line arguments.
    pub arguments: Vec<OsString>,
    /// The working directory. Defaults to that of this process.
    pub folder: Option<PathBuf>,
    /// Environment variables that the child does not inherit.
    pub without: &'static [&'static str],
}

impl Program {
    /// Creates a command that runs `path` with `arguments`.
    pub fn new<A: Into<OsString>>(
        path: impl Into<PathBuf>,
        arguments: impl IntoIterator<Item = A>,
    ) -> Self {
        Self {
            path: path.into(),
            arguments: arguments.into_iter().map(Into::into).collect(),
            folder: None,
            without: &[],
        }
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        command.args(&self.arguments).kill_on_drop(true);
        // Ctrl-C in a terminal reaches every process in the foreground group. Each child decides
        // how to handle it.
        if let Some(folder) = &self.folder {
            command.current_dir(folder);
        }
        // Many development shells set this, and wasmtime would then capture a native backtrace for
        // every guest error.
        command.env_remove("RUST_BACKTRACE");
        // Inherited sockets are not meant for child processes.
        command.env_remove(listeners::VARIABLE);
        for variable in service_manager::VARIABLES {
            command.env_remove(variable);
        }
        for variable in self.without {
            command.env_remove(variable);
        }
        command
    }

    /// Runs the command to completion with empty stdin, and returns its exit status and stderr.
    ///
    /// # Errors
    /// The process could not be started.
    pub async fn run(&self) -> io::Result<(ExitStatus, String)> {
        let output = self
            .command()
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .output()
            .await?;
        Ok((
            output.status,
            String::from_utf8_lossy(&output.stderr).into_owned(),
        ))
    }

    /// Runs the command to completion, attached to this process's terminal.
    ///
    /// # Errors
    /// The process could not be started.
    pub async fn run_attached(&self) -> io::Result<ExitStatus> {
        self.command().stdin(Stdio::null()).status().await
    }

    /// Spawns the command with pipes for stdin, stdout and stderr.
    ///
    /// # Errors
    /// The process could not be started.
    pub fn start(&self) -> io::Result<Child> {
        // Use a separate process group: Ctrl-C must reach only the parent, which then drains its
        // children in order.
        self.command()
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
    }
}

/// The running binary, even if its file has since been replaced or removed.
const RUNNING: &str = "/proc/self/exe";

/// Returns the path from which the binary was started. The file at that path may have changed
/// since.
///
/// # Errors
/// Returns the OS error.
pub fn current_program() -> io::Result<PathBuf> {
    std::env::current_exe()
}

/// Returns a path that lets child processes execute exactly the running binary, even if its file
/// was replaced or removed.
///
/// # Errors
/// Returns the OS error.
pub fn running_program() -> io::Result<PathBuf> {
    let running = Path::new(RUNNING);
    // Not available on every system or in every container.
    match std::fs::metadata(running) {
        Ok(_) => Ok(running.to_owned()),
        Err(_) => current_program(),
    }
}

/// Re-executes the running binary with the same PID, arguments, environment and standard streams.
/// All other state is lost, except that `listeners` keep listening and are picked up by
/// [`super::Network::listen`]. Returns only on failure.
///
/// # Errors
/// Returns the OS error. `listeners` stay open in that case.
pub fn replace(listeners: &Listeners) -> io::Result<Infallible> {
    let passed = listeners.pass()?;
    let file = |path: &Path| std::fs::metadata(path).map(|file| (file.dev(), file.ino()));
    let running = Path::new(RUNNING);
    // Prefer the original path if it is still the same file, because the kernel names a process
    // after the executed path.
    let path = match (current_program(), file(running)) {
        (Ok(path), Ok(is)) if file(&path).is_ok_and(|other| other == is) => path,
        (Ok(path), Err(_)) => path,
        (_, Ok(_)) => running.to_owned(),
        (Err(error), Err(_)) => return Err(error),
    };
    let mut arguments = std::env::args_os();
    let mut command = std::process::Command::new(path);
    if let Some(name) = arguments.next() {
        command.arg0(name);
    }
    Err(command
        .args(arguments)
        .env(listeners::VARIABLE, passed)
        .exec())
}

/// Returns an environment variable if it is set and is valid UTF-8.
#[must_use]
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Returns the effective UID of this process.
#[must_use]
pub fn user() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Returns the name of the user that this process runs as, if any.
#[must_use]
pub fn user_name() -> Option<String> {
    whoami::username().ok()
}

/// Returns the PID of this process.
#[must_use]
pub fn id() -> u32 {
    std::process::id()
}

/// Kills this process immediately, like a crash or `kill -9`, with no cleanup or notification.
pub fn kill() {
    // A process needs no permission to signal itself, so this does not return.
    let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::KILL);
}

/// Lowers this process's scheduling priority. Best effort: failure is ignored.
pub fn yield_to_others() {
    use rustix::process::{getpriority_process, setpriority_process};
    /// Below anything that serves requests, above idle-only work.
    const NICE: i32 = 10;
    // Keep an even lower priority that the operator gave the host. As root, this call could
    // otherwise raise it.
    let own = getpriority_process(None).unwrap_or(NICE);
    let _ = setpriority_process(None, own.max(NICE));
}

/// Limits this process's address space and CPU time. Best effort: on failure the existing limits
/// stay.
pub fn restrict(memory_bytes: u64, cpu_seconds: u64) {
    use rustix::process::{Resource, Rlimit, setrlimit};
    let limit = |value| Rlimit {
        current: Some(value),
        maximum: Some(value),
    };
    let _ = setrlimit(Resource::As, limit(memory_bytes));
    let _ = setrlimit(Resource::Cpu, limit(cpu_seconds));
}

/// Raises the soft limit on open files to the hard limit, and returns the resulting limit. On most
/// systems, shells and service managers set a lower soft limit for the sake of old programs.
#[must_use]
pub fn raise_open_files() -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        maximum: limit.maximum,
    };
    let current = match setrlimit(Resource::Nofile, raised) {
        Ok(()) => limit.maximum,
        Err(_refused) => limit.current,
    };
    current.unwrap_or(u64::MAX)
}

/// Returns the limit on open files, or `None` if unlimited.
#[must_use]
pub fn open_files_max() -> Option<u64> {
    use rustix::process::{Resource, getrlimit};
    getrlimit(Resource::Nofile).current
}

/// Returns this process's stdin and stdout as pipes, for a process spawned by [`Program::start`].
///
/// # Errors
/// Stdin or stdout is not a pipe.
pub fn parent_pipes() -> io::Result<(pipe::Receiver, pipe::Sender)> {
    let input = io::stdin().as_fd().try_clone_to_owned()?;
    let output = io::stdout().as_fd().try_clone_to_owned()?;
    Ok((
        pipe::Receiver::from_owned_fd(input)?,
        pipe::Sender::from_owned_fd(output)?,
    ))
}
