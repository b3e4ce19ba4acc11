//! S4's peer: a unary call with tonic over mutual TLS, by the program `tonic-unary` of the peers.

use crate::child::Owned;
use crate::two_hosts::Bytes;
use crate::{Outcome, paths};
use serde::Deserialize;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Longest for one run, beside the load that it was asked for.
const PATIENCE: Duration = Duration::from_secs(60);

/// The program.
pub struct Tonic(PathBuf);

/// What it prints.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Calls {
    /// Answers a second.
    pub rate: f64,
    /// Median.
    pub p50_us: f64,
    /// 99th percentile.
    pub p99_us: f64,
    /// Calls, those of the warm-up included.
    pub done: f64,
    /// CPU time of both processes for all of them; only under load.
    #[serde(default)]
    pub cpu_ms: f64,
}

impl Tonic {
    /// The one that is built.
    ///
    /// # Errors
    /// See [`paths::peer`].
    pub fn find() -> Outcome<Self> {
        paths::peer("tonic-unary").map(Self)
    }

    /// Makes `calls` calls, one at a time.
    ///
    /// # Errors
    /// The program fails, or takes too long.
    pub fn one_at_a_time(&self, bytes: Bytes, calls: usize) -> Outcome<Calls> {
        self.run("calls", bytes, &[calls], Duration::ZERO)
    }

    /// Keeps `in_flight` calls under way for `time`, after a warm-up of its own.
    ///
    /// # Errors
    /// The program fails, or takes too long.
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
