//! Runtime fault injection on the links from this host to its peers.
//!
//! The transport calls [`Chaos::fate`] before sending each message, and `admin::chaos` sets and
//! heals faults. A rule applies to one direction and lives in the sender's memory, so a restart
//! clears it. This module never touches a connection. A drop is silent, so to the waiting side it
//! looks like a lost message.

use bookshop_config::{Config, HostName};
use bookshop_os::Os;
use bookshop_telemetry::Log;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

mod percent;
mod rule;

#[cfg(test)]
mod tests;

pub use percent::Percent;
pub use rule::{Delay, ExpiringValue, Fault, Rule, milliseconds};

/// Maximum message delay: longer than almost every deadline, yet short enough to keep the backlog
/// small.
pub const DELAY_MAX: Duration = Duration::from_secs(60);
/// Maximum duration of a timed fault. For a longer fault, omit the duration and heal it explicitly.
pub(crate) const LASTS_MAX: Duration = Duration::from_secs(24 * 3600);

/// The outcome for one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageAction {
    /// Send the message now.
    Deliver,
    /// Send the message after this delay, at most [`DELAY_MAX`]. Later messages do not wait for it.
    Delay(Duration),
    /// Drop the message.
    Drop,
}

/// The reason a fault cannot be injected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChaosError {
    /// The configuration does not enable fault injection.
    #[error(
        "fault injection requires `[chaos] enabled = true` in {} (two lines: the header, then the key); add them and restart the hosts", .file.display()
    )]
    Disabled {
        /// The cluster file.
        file: PathBuf,
    },
    /// The fault is invalid. The message explains how to fix it.
    #[error("{0}")]
    Invalid(String),
}

/// The faults on all of one host's outgoing links. Clones share state.
#[derive(Clone)]
pub struct Chaos(Arc<Inner>);

struct Inner {
    /// The cluster file, if it does not enable chaos.
    disabled_by: Option<PathBuf>,
    /// One link per configured host, in order. This host's own link never has a rule.
    links: Vec<Link>,
    /// Wakes the task that waits for the next rule to expire.
    changed: Notify,
    log: Log,
    os: Os,
}

struct Link {
    to: HostName,
    is_own: bool,
    /// Whether `rule` is non-empty. Checking this is the only cost on a healthy link.
    is_faulty: AtomicBool,
    rule: Mutex<Rule>,
}

impl Chaos {
    /// Creates the links from `host`, with no faults.
    #[must_use]
    pub fn new(config: &Config, host: &HostName, log: Log, os: Os) -> Self {
        let link = |to: &bookshop_config::Host| Link {
            to: to.name.clone(),
            is_own: to.name == *host,
            is_faulty: AtomicBool::new(false),
            rule: Mutex::default(),
        };
        Self(Arc::new(Inner {
            disabled_by: (!config.chaos.enabled).then(|| config.path.clone()),
            links: config.hosts.iter().map(link).collect(),
            changed: Notify::new(),
            log,
            os,
        }))
    }

    /// Decides the fate of a message to the host at index `to` in `Config::hosts`. On a healthy
    /// link this is one atomic load.
    ///
    /// # Panics
    /// Panics if `to` is out of range, which is a bug in the caller.
    #[must_use]
    pub fn fate(&self, to: usize) -> MessageAction {
        let link = &self.0.links[to];
        if !link.is_faulty.load(Ordering::Relaxed) {
            return MessageAction::Deliver;
        }
        let rule = *link.lock();
        let os = &self.0.os;
        rule.fate(os.clock.monotonic(), os.entropy.as_ref())
    }

    /// Checks that fault injection is enabled.
    ///
    /// # Errors
    /// [`ChaosError::Disabled`] if it is not.
    pub fn check_enabled(&self) -> Result<(), ChaosError> {
        match &self.0.disabled_by {
            None => Ok(()),
            Some(file) => Err(ChaosError::Disabled { file: file.clone() }),
        }
    }

    /// Injects `fault` into the link to the host at index `to`. It replaces an existing fault of
    /// the same kind and preserves the other kind. Returns the link's resulting rule.
    ///
    /// # Errors
    /// See [`ChaosError`]. A host has no link to itself.
    pub fn set(&self, to: usize, fault: Fault) -> Result<Rule, ChaosError> {
        self.check_enabled()?;
        let link = self.link(to)?;
        let now = self.now();
        self.sweep(now);
        let (before, after) = {
            let mut rule = link.lock();
            let before = *rule;
            rule.apply(fault, now);
            link.is_faulty.store(!rule.is_empty(), Ordering::Relaxed);
            (before, *rule)
        };
        let was = if before.is_empty() {
            String::new()
        } else {
            format!("; before: {}", before.describe(now))
        };
        let is = after.describe(now);
        self.warn(&format!("messages to {}: {is}{was}", link.to));
        self.0.changed.notify_one();
        Ok(after)
    }

    /// Removes all faults from the link to the host at index `to`, and returns whether it had any.
    ///
    /// # Errors
    /// See [`ChaosError`]. A host has no link to itself.
    pub fn heal(&self, to: usize) -> Result<bool, ChaosError> {
        self.check_enabled()?;
        let link = self.link(to)?;
        let now = self.now();
        self.sweep(now);
        let healed = {
            let mut rule = link.lock();
            link.is_faulty.store(false, Ordering::Relaxed);
            std::mem::take(&mut *rule)
        };
        if healed.is_empty() {
            return Ok(false);
        }
        let was = healed.describe(now);
        self.info(&format!("messages to {}: healed; before: {was}", link.to));
        Ok(true)
    }

    /// Returns the peer index and rule of each faulty link.
    #[must_use]
    pub fn rules(&self) -> Vec<(usize, Rule)> {
        self.sweep(self.now());
        let links = self.0.links.iter().map(|link| *link.lock()).enumerate();
        links.filter(|(_, rule)| !rule.is_empty()).collect()
    }

    /// Expires faults on time until the future is dropped. Needed only for timely log lines, not
    /// for [`fate`](Self::fate).
    pub async fn expire(self) {
        loop {
            let changed = self.0.changed.notified();
            match self.sweep(self.now()) {
                None => changed.await,
                Some(moment) => tokio::select! {
                    biased;
                    () = changed => {}
                    () = self.0.os.clock.sleep_until(moment) => {}
                },
            }
        }
    }

    /// Removes the faults that have expired by `now`, and returns the next expiry time.
    fn sweep(&self, now: Duration) -> Option<Duration> {
        let mut next = None;
        for link in &self.0.links {
            let ended = {
                let mut rule = link.lock();
                let ended = rule.end_expired(now);
                link.is_faulty.store(!rule.is_empty(), Ordering::Relaxed);
                next = rule.expires().into_iter().chain(next).min();
                ended
            };
            if !ended.is_empty() {
                let was = ended.describe(now);
                self.info(&format!("messages to {}: expired: {was}", link.to));
            }
        }
        next
    }

    fn link(&self, to: usize) -> Result<&Link, ChaosError> {
        let link = &self.0.links[to];
        if link.is_own {
            let message = format!(
                "{} has no link to itself; name two different hosts",
                link.to
            );
            return Err(ChaosError::Invalid(message));
        }
        Ok(link)
    }

    /// Returns the monotonic time against which rules expire.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.0.os.clock.monotonic()
    }

    fn warn(&self, message: &str) {
        self.0.log.warn(None, &format!("chaos: {message}"));
    }

    fn info(&self, message: &str) {
        self.0.log.info(None, &format!("chaos: {message}"));
    }
}

impl Link {
    fn lock(&self) -> MutexGuard<'_, Rule> {
        self.rule.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
