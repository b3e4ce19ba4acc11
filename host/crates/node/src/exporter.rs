//! Exports recorded traces to an OpenTelemetry collector over OTLP, if the cluster file or the
//! environment names one.
//!
//! Calls never wait for the exporter. Spans wait in a bounded queue; those that do not fit are
//! dropped and counted.

use bookshop_config::{Config, HostName};
use bookshop_os::clock::{Elapsed, sleep, timeout};
use bookshop_os::http::{Client, Options, Proxies};
use bookshop_os::{Os, process};
use bookshop_telemetry::Log;
use bookshop_telemetry::traces::Traces;
use bytes::Bytes;
use prost::Message;
use send::{ExportResponse, Failure};
use settings::Settings;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

mod message;
mod send;
mod settings;

/// Initial and maximum retry backoff. The delay doubles after each failure.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// A batch is dropped after failing for this long, so that no single batch blocks the queue
/// forever.
const RETRY_FOR: Duration = Duration::from_secs(300);
/// The same warning is logged at most this often.
const WARN_EVERY: Duration = Duration::from_secs(300);

/// The task that exports a host's traces.
pub(crate) struct Exporter {
    settings: Settings,
    resource: message::Resource,
    client: Client,
    traces: Arc<Traces>,
    /// Becomes true when the host stops. Dropping it signals the host that the flush is done.
    stopping: watch::Receiver<bool>,
    /// The kind and time of the last warning. Cleared when a batch is fully accepted.
    warned: Option<(&'static str, Duration)>,
    log: Log,
    os: Os,
}

impl Exporter {
    /// Returns `None` if no collector is configured, or if the environment disables export.
    #[must_use]
    pub(crate) fn new(
        config: &Config,
        host: &HostName,
        traces: &Arc<Traces>,
        log: &Log,
        os: &Os,
    ) -> Option<Self> {
        let collector = config.telemetry.otlp.as_ref();
        let warn = |line: String| log.warn(None, &line);
        let settings = Settings::read(collector, &process::variable, &warn, os);
        traces.unsent().set_wanted(settings.is_some());
        let resource = message::Resource {
            cluster: config.cluster.name.to_string(),
            host: host.to_string(),
        };
        Some(Self::with(settings?, resource, traces, log, os))
    }

    fn with(
        settings: Settings,
        resource: message::Resource,
        traces: &Arc<Traces>,
        log: &Log,
        os: &Os,
    ) -> Self {
        let options = Options {
            proxies: Proxies::from_environment(),
            tls: settings.tls.clone(),
            is_http2: settings.is_grpc,
            ..Options::default()
        };
        Self {
            settings,
            resource,
            client: Client::new(options, os),
            traces: Arc::clone(traces),
            stopping: traces.stopping(),
            warned: None,
            log: log.clone(),
            os: os.clone(),
        }
    }

    /// Exports until the host stops, then flushes the queue.
    pub(crate) async fn run(mut self) {
        loop {
            self.traces.gather();
            let batch = self.traces.unsent().take(self.settings.batch_max);
            if !batch.is_empty() {
                let message = message::request(&self.resource, &self.settings, &batch);
                let rejected = self.deliver(message.encode_to_vec().into()).await;
                let dropped = rejected.unwrap_or(batch.len()).min(batch.len());
                let mut unsent = self.traces.unsent();
                unsent.took(batch.len() - dropped, true);
                unsent.took(dropped, false);
                if rejected.is_none() && self.is_stopping() {
                    return;
                }
            } else if self.is_stopping() {
                return;
            }
            if batch.len() < self.settings.batch_max {
                self.pause(self.settings.interval).await;
            }
        }
    }

    fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// Waits for `duration`, or until the host stops.
    async fn pause(&mut self, duration: Duration) {
        let stopping = self.stopping.wait_for(|is_stopping| *is_stopping);
        let _ = timeout(self.os.clock.as_ref(), duration, stopping).await;
    }

    /// Sends a batch, with retries. Returns the number of rejected spans, or `None` if the
    /// collector never gave a final response.
    async fn deliver(&mut self, message: Bytes) -> Option<usize> {
        let clock = Arc::clone(&self.os.clock);
        let give_up = clock.monotonic().saturating_add(RETRY_FOR);
        let mut pause = PAUSE.0;
        loop {
            let within = self.settings.timeout;
            let sent = send::send(&self.client, &self.settings, &message, clock.as_ref());
            let sent = timeout(clock.as_ref(), within, sent).await;
            let late = |Elapsed| {
                let reason = format!("it did not respond within {} ms", within.as_millis());
                Err(Failure::Retryable(reason, None))
            };
            let (reason, asked) = match sent.unwrap_or_else(late) {
                Ok(accepted) => return Some(self.accepted(&accepted)),
                Err(Failure::Permanent(reason)) => {
                    self.warn("refused a batch of spans, which is dropped", &reason);
                    return Some(usize::MAX);
                }
                Err(Failure::Retryable(reason, asked)) => (reason, asked),
            };
            self.warn("is not accepting traces", &reason);
            if self.is_stopping() {
                return None;
            }
            // Add up to 25% jitter, so that hosts do not retry in lockstep.
            let jitter = pause / 1024 * u32::from(self.os.entropy.next().to_le_bytes()[0]);
            match asked.filter(|asked| !asked.is_zero()) {
                // A delay requested by the collector also applies during shutdown and to the next
                // batch.
                Some(asked) => sleep(clock.as_ref(), asked.min(RETRY_FOR) + jitter).await,
                None => self.pause(pause + jitter).await,
            }
            if clock.monotonic() >= give_up {
                return None;
            }
            pause = (pause * 2).min(PAUSE.1);
        }
    }

    fn accepted(&mut self, accepted: &ExportResponse) -> usize {
        let ExportResponse { rejected, message } = accepted;
        if *rejected > 0 {
            self.warn(
                "rejected spans",
                &format!("{rejected} of a batch: {message}"),
            );
        } else if !message.is_empty() {
            self.warn("accepted spans with a warning", message);
        } else if self.warned.take().is_some() {
            let (name, dropped) = (&self.settings.name, self.traces.unsent().dropped());
            let line = format!(
                "{name} is accepting traces again; {dropped} spans were dropped since this host started"
            );
            self.log.info(None, &line);
        }
        *rejected
    }

    fn warn(&mut self, kind: &'static str, reason: &str) {
        let now = self.os.clock.monotonic();
        let is_repeat = |(last, at): (&str, Duration)| last == kind && now < at + WARN_EVERY;
        if !self.warned.is_some_and(is_repeat) {
            self.warned = Some((kind, now));
            let line = format!("{} {kind}: {reason}", self.settings.name);
            self.log.warn(None, &line);
        }
    }
}

#[cfg(test)]
mod tests;
