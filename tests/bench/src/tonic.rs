//! The baseline for S4: a unary tonic call over mutual TLS, made by the `tonic-unary` binary in
//! `peers`.

use crate::child::Owned;
use crate::two_hosts::Bytes;
use crate::{Outcome, paths};
use serde::Deserialize;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Timeout for one run, in addition to the requested load duration.
const PATIENCE: Duration = Duration::from_secs(60);

/// The `tonic-unary` binary.
pub struct Tonic(PathBuf);

/// The binary's output.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Calls {
    /// Responses per second.
    pub rate: f64,
    /// Median latency.
    pub p50_us: f64,
    /// 99th percentile latency.
    pub p99_us: f64,
    /// Number of calls, including the warm-up.
    pub done: f64,
    /// Total CPU time of both processes. Reported only under load.
    #[serde(default)]
    pub cpu_ms: f64,
}

impl Tonic {
    /// Locates the built binary.
    ///
    /// # Errors
    /// See [`paths::peer`].
    pub fn find() -> Outcome<Self> {
        paths::peer("tonic-unary").map(Self)
    }

    /// Makes `calls` sequential calls.
    ///
    /// # Errors
    /// The process fails or times out.
    pub fn one_at_a_time(&self, bytes: Bytes, calls: usize) -> Outcome<Calls> {
        self.run("calls", bytes, &[calls], Duration::ZERO)
    }

    /// Keeps `in_flight` calls running for `time`, after the binary's own warm-up.
    ///
    /// # Errors
    /// The process fails or times out.
    pub fn saturated(&self, bytes: Bytes, in_flight: usize, time: Duration) -> Outcome<Calls> {
        let seconds = usize::try_from(time.as_secs().max(1))?;
        self.run("load", bytes, &[in_flight, seconds], time)
    }

    fn run(&self, what: &str, bytes: Bytes, more: &[usize], time: Duration) -> Outcome<Calls> {
        let mut command = Command::new(&self.0);
        command
            .arg(what)
            .args([bytes.request, bytes.answer].map(|it| it.to_string()))
            .args(more.iter().map(usize::to_string))
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stdout(Stdio::piped());
        let printed = Owned::spawn(&mut command)?.output(time + PATIENCE)?;
        let numbers = serde_json::from_str(printed.trim());
        numbers.map_err(|error| format!("tonic-unary printed {printed:?}: {error}").into())
    }
}
