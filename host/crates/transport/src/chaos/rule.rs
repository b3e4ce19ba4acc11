//! The faults on one link, and their effect on each message.

use super::{ChaosError, DELAY_MAX, LASTS_MAX, MessageAction, Percent};
use bookshop_config::duration;
use bookshop_os::Entropy;
use std::fmt;
use std::time::Duration;

/// The delay before messages are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delay {
    mean: Duration,
    jitter: Duration,
}

/// A fault to inject. An omitted kind stays unchanged, and a zero drop rate or delay clears that
/// kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fault {
    drop: Option<Percent>,
    delay: Option<Delay>,
    lasts: Option<Duration>,
}

/// A value with an optional expiry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExpiringValue<T> {
    /// The value.
    pub value: T,
    /// The expiry time on the host's monotonic clock, or `None` to last until healed.
    pub expires: Option<Duration>,
}

/// The faults on one link, at most one of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rule {
    /// The percentage of messages to drop.
    pub drop: Option<ExpiringValue<Percent>>,
    /// The delay for the remaining messages.
    pub delay: Option<ExpiringValue<Delay>>,
}

impl Delay {
    /// Creates a delay that is uniformly distributed within `mean` ± `jitter`.
    ///
    /// # Errors
    /// [`ChaosError::Invalid`]: their sum exceeds [`DELAY_MAX`], or `jitter` exceeds `mean`.
    pub fn new(mean: Duration, jitter: Duration) -> Result<Self, ChaosError> {
        if jitter > mean {
            return Err(ChaosError::Invalid(format!(
                "the jitter {} exceeds the delay {}, so some delays would be negative; lower the jitter",
                duration::format(jitter),
                duration::format(mean)
            )));
        }
        let delay = Self { mean, jitter };
        if mean.saturating_add(jitter) > DELAY_MAX {
            return Err(ChaosError::Invalid(format!(
                "a delay of {delay} can exceed {}; use a shorter delay, or drop the messages",
                duration::format(DELAY_MAX)
            )));
        }
        Ok(delay)
    }

    /// Returns the mean delay.
    #[must_use]
    pub fn mean(self) -> Duration {
        self.mean
    }

    /// Returns the maximum deviation from the mean.
    #[must_use]
    pub fn jitter(self) -> Duration {
        self.jitter
    }

    /// Samples the delay for one message.
    fn draw(self, entropy: &dyn Entropy) -> Duration {
        if self.jitter.is_zero() {
            return self.mean;
        }
        let shortest = self.mean.saturating_sub(self.jitter);
        let steps = 2 * self.jitter.as_nanos() + 1;
        // Jitter is at most half the maximum delay, far below 2^64 nanoseconds.
        let step = (u128::from(entropy.next()) * steps) >> 64;
        shortest.saturating_add(Duration::from_nanos(
            u64::try_from(step).unwrap_or(u64::MAX),
        ))
    }
}

impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&duration::format(self.mean))?;
        if !self.jitter.is_zero() {
            write!(f, " ± {}", duration::format(self.jitter))?;
        }
        Ok(())
    }
}

impl Fault {
    /// Creates a fault that expires after `lasts`, if given.
    ///
    /// # Errors
    /// Returns [`ChaosError::Invalid`] if both `drop` and `delay` are `None`, or `lasts` is zero or
    /// exceeds [`LASTS_MAX`].
    pub fn new(
        drop: Option<Percent>,
        delay: Option<Delay>,
        lasts: Option<Duration>,
    ) -> Result<Self, ChaosError> {
        let invalid = |message: String| Err(ChaosError::Invalid(message));
        if drop.is_none() && delay.is_none() {
            return invalid(
                "nothing to inject; specify a percentage of messages to drop, or a delay".into(),
            );
        }
        match lasts {
            Some(Duration::ZERO) => {
                invalid("a fault with zero duration has no effect; use a longer duration".into())
            }
            Some(lasts) if lasts > LASTS_MAX => invalid(format!(
                "a fault's duration can be at most {}; without a duration it lasts until it is healed",
                duration::format(LASTS_MAX)
            )),
            Some(_) | None => Ok(Self { drop, delay, lasts }),
        }
    }
}

impl Rule {
    /// Returns whether the rule has no faults.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.drop.is_none() && self.delay.is_none()
    }

    /// Decides the fate of one message at `now`.
    pub(super) fn fate(&self, now: Duration, entropy: &dyn Entropy) -> MessageAction {
        let is_dropped = |share: Percent| share == Percent::ALL || share.contains(entropy.next());
        if self
            .drop
            .is_some_and(|drop| drop.is_valid(now) && is_dropped(drop.value))
        {
            return MessageAction::Drop;
        }
        match self.delay {
            Some(delay) if delay.is_valid(now) => MessageAction::Delay(delay.value.draw(entropy)),
            Some(_) | None => MessageAction::Deliver,
        }
    }

    /// Replaces the fault kinds that `fault` specifies, starting at `now`.
    pub(super) fn apply(&mut self, fault: Fault, now: Duration) {
        let expires = fault.lasts.map(|lasts| now.saturating_add(lasts));
        if let Some(value) = fault.drop {
            self.drop = (value != Percent::NONE).then_some(ExpiringValue { value, expires });
        }
        if let Some(value) = fault.delay {
            self.delay = (!value.mean.is_zero()).then_some(ExpiringValue { value, expires });
        }
    }

    /// Removes and returns the faults that have expired by `now`.
    pub(super) fn end_expired(&mut self, now: Duration) -> Self {
        Self {
            drop: self.drop.take_if(|drop| !drop.is_valid(now)),
            delay: self.delay.take_if(|delay| !delay.is_valid(now)),
        }
    }

    /// Returns the earliest expiry time of the faults.
    pub(super) fn expires(&self) -> Option<Duration> {
        let drop = self.drop.and_then(|drop| drop.expires);
        let delay = self.delay.and_then(|delay| delay.expires);
        drop.into_iter().chain(delay).min()
    }

    /// Describes the rule as of `now`: `20% are dropped for 9s, delayed by 50ms ± 20ms`.
    #[must_use]
    pub fn describe(&self, now: Duration) -> String {
        let drop = self
            .drop
            .map(|drop| format!("{} are dropped{}", drop.value, drop.rest(now)));
        let delay = self
            .delay
            .map(|delay| format!("delayed by {}{}", delay.value, delay.rest(now)));
        let parts: Vec<String> = drop.into_iter().chain(delay).collect();
        if parts.is_empty() {
            return "delivered".to_owned();
        }
        parts.join(", ")
    }
}

/// Converts to milliseconds for display. Rounds up, so a non-zero duration never shows as zero.
#[must_use]
pub fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

impl<T> ExpiringValue<T> {
    fn is_valid(&self, now: Duration) -> bool {
        self.expires.is_none_or(|expires| now < expires)
    }

    /// Returns the time remaining at `now`, or `None` if the fault lasts until healed.
    #[must_use]
    pub fn left(&self, now: Duration) -> Option<Duration> {
        self.expires.map(|expires| expires.saturating_sub(now))
    }

    fn rest(&self, now: Duration) -> String {
        match self.left(now) {
            // An expired fault shows no remaining time.
            None | Some(Duration::ZERO) => String::new(),
            Some(left) if left < Duration::from_secs(1) => {
                let left = Duration::from_millis(milliseconds(left));
                format!(" for {}", duration::format(left))
            }
            // Round up to seconds, so a duration that was just set does not show as "59999ms".
            Some(left) => {
                let seconds = left.as_millis().div_ceil(1_000);
                let left = Duration::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX));
                format!(" for {}", duration::format(left))
            }
        }
    }
}
