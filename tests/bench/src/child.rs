//! Child processes of a benchmark. They never outlive it, however it ends.

use crate::{Outcome, cluster};
use bookshop_os::signal::StopSignals;
use bookshop_os::task;
use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeSet;
use std::io::Read;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The polling interval while waiting for a measuring process. It is long, to avoid disturbing the
/// measurement.
const SELDOM: Duration = Duration::from_millis(20);

/// The PIDs of the running children.
static RUNNING: Mutex<BTreeSet<i32>> = Mutex::new(BTreeSet::new());

/// A child process that is killed on drop if it is still running.
pub struct Owned(Child);

impl Owned {
    /// Starts the process.
    ///
    /// # Errors
    /// The process cannot be started.
    pub fn spawn(command: &mut Command) -> Outcome<Self> {
        // Hold the lock while spawning, so that the signal handler cannot run before the PID is
        // registered.
        let mut running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
        let child = command.spawn().map_err(|error| {
            format!("cannot start {}: {error}", command.get_program().display())
        })?;
        running.insert(Pid::from_child(&child).as_raw_nonzero().get());
        Ok(Self(child))
    }

    /// Returns the process ID.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Returns the exit status, if the process has exited.
    pub fn ended(&mut self) -> Option<String> {
        let status = self.0.try_wait().ok().flatten()?;
        Some(status.to_string())
    }

    /// Waits until the process's `address` accepts connections.
    ///
    /// # Errors
    /// The process exited, or the address is not listening within `patience`.
    pub fn until_listening(&mut self, address: SocketAddr, patience: Duration) -> Outcome {
        let end = Instant::now() + patience;
        while TcpStream::connect(address).is_err() {
            if let Some(status) = self.ended() {
                return Err(format!("the process for {address} exited with {status}").into());
            }
            if Instant::now() >= end {
                return Err(format!("nothing is listening on {address}").into());
            }
            std::thread::sleep(cluster::POLL);
        }
        Ok(())
    }

    /// Waits for the process to exit and returns its output, which must fit in a pipe buffer (64
    /// KiB on Linux).
    ///
    /// # Errors
    /// The process failed, or did not exit within `patience` and was killed.
    pub fn output(mut self, patience: Duration) -> Outcome<String> {
        let end = Instant::now() + patience;
        let status = loop {
            match self.0.try_wait()? {
                Some(status) => break status,
                None if Instant::now() < end => std::thread::sleep(SELDOM),
                None => return Err(format!("not done within {} s", patience.as_secs()).into()),
            }
        };
        let mut printed = String::new();
        if let Some(stdout) = &mut self.0.stdout {
            stdout.read_to_string(&mut printed)?;
        }
        if status.success() {
            Ok(printed)
        } else {
            Err(format!("the process exited with {status}: {printed}").into())
        }
    }

    /// Kills the process and waits for it to exit.
    pub fn kill(&mut self) {
        // The process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }

    /// Sends SIGTERM.
    pub fn terminate(&self) {
        // The process may have just exited.
        let _ = kill_process(Pid::from_child(&self.0), Signal::TERM);
    }
}

impl Drop for Owned {
    fn drop(&mut self) {
        let pid = Pid::from_child(&self.0).as_raw_nonzero().get();
        self.kill();
        RUNNING
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(&pid);
    }
}

/// Kills a grandchild process to simulate a crash.
///
/// # Errors
/// The process does not exist.
pub fn kill(pid: u32) -> Outcome {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    kill_process(pid.ok_or("invalid process ID")?, Signal::KILL)?;
    Ok(())
}

/// Makes Ctrl-C and SIGTERM stop all children before this process exits.
///
/// # Errors
/// The thread or the signal handlers cannot be created.
pub fn stop_with_this_process() -> Outcome {
    let runtime = task::runtime()?;
    let mut signals = runtime.block_on(async { StopSignals::install() })?;
    task::thread("signals", move || {
        runtime.block_on(signals.next());
        for pid in RUNNING
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
        {
            if let Some(pid) = Pid::from_raw(*pid) {
                // A cluster drains before it exits. Other processes exit immediately.
                let _ = kill_process(pid, Signal::TERM);
            }
        }
        std::process::exit(130);
    })?;
    Ok(())
}
