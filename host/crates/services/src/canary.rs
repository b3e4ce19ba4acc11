//! A second version of a service that gets a share of the calls alongside the active one. It is
//! either a canary on trial, or the previous version, kept for a while as a latency baseline.

use crate::version::Version;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::ServiceId;
use bookshop_call::signature::Signature;
use bookshop_runtime::linker::HTTP_INTERFACE;
use bookshop_telemetry::CallStats;
use bookshop_types::interface::FunctionName;
use bookshop_values::payload::Payload;
use std::sync::Arc;
use std::time::Duration;

/// A second version.
pub struct Canary {
    /// The version.
    pub version: Arc<Version>,
    /// Whether this is the previous version, kept for comparison. Otherwise it is on trial.
    pub is_former: bool,
    /// The percentage of calls, 1 to 99.
    pub percent: u32,
    /// Call outcomes since this version was added, across all changes of its share.
    pub sides: Arc<CanaryStats>,
}

/// Call metrics of the two versions.
#[derive(Default)]
pub struct CanaryStats {
    /// The active version.
    pub stable: CallStats,
    /// The second version.
    pub canary: CallStats,
}

impl Canary {
    /// Whether this version has the function with the caller's signature. Callers are linked
    /// against a trial version in advance, but the previous version may lack new functions.
    #[must_use]
    pub fn has(&self, function: &FunctionName, caller: Option<&Signature>) -> bool {
        let fits = || self.version.fit(function, caller).is_ok();
        // An HTTP request goes to whichever handler the version has.
        let has = || match function.interface == HTTP_INTERFACE {
            true => self.version.http.is_some(),
            false => self.version.exports.contains_key(function),
        };
        !self.is_former || (has() && fits())
    }

    /// Whether this version gets the calls of a trace. All calls of one request to one service go
    /// to the same version, as do those of a retry with the same trace. The choice differs between
    /// services.
    #[must_use]
    pub fn takes(&self, service: ServiceId, trace_id: u128) -> bool {
        place(service, trace_id) < self.percent
    }
}

/// Hashes a trace uniformly into one of 100 buckets.
fn place(service: ServiceId, trace_id: u128) -> u32 {
    let halves = (trace_id >> 64) as u64 ^ trace_id as u64;
    // Callers choose trace IDs and may use sequential ones. The SplitMix64 finaliser (Steele et
    // al., 2014) spreads those too.
    let mut mixed = halves ^ (u64::from(service.0) << 32);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^= mixed >> 31;
    (((mixed >> 32) * 100) >> 32) as u32
}

/// Records a call for one version. A call that was refused before it reached the version is not
/// counted against it.
pub fn count(side: &CallStats, called: &Result<Payload, CallError>, latency: Duration) {
    match called {
        Ok(_) => side.completed(latency),
        Err(error) if error.blames_callee() => {
            side.refused_or_failed();
            side.faulted();
        }
        Err(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traces_are_spread_evenly_however_they_are_chosen() {
        let random = |seed: u128| seed.wrapping_mul(0x2d99_787a_9e3f_2c1b_5851_f42d_4c95_7f2d);
        let in_turn: fn(u128) -> u128 = |seed| seed;
        let upper: fn(u128) -> u128 = |seed| seed << 64;
        for trace in [random, in_turn, upper] {
            let share = |percent| {
                let traces = (1..=20_000_u128).map(trace);
                let taken = traces.filter(|trace| place(ServiceId(3), *trace) < percent);
                taken.count()
            };
            for percent in [1, 5, 25, 50, 99] {
                let expected = 200 * percent as usize;
                let (least, most) = (expected * 8 / 10, expected * 12 / 10);
                assert!((least..=most).contains(&share(percent)), "{percent} %");
            }
        }
    }

    #[test]
    fn a_larger_share_keeps_the_traces_of_a_smaller_one_and_services_choose_differently() {
        let places: Vec<u32> = (0..100).map(|trace| place(ServiceId(1), trace)).collect();
        assert!(places.iter().all(|place| *place < 100));
        let others: Vec<u32> = (0..100).map(|trace| place(ServiceId(2), trace)).collect();
        assert_ne!(places, others);
    }

    #[test]
    fn only_failures_of_the_version_itself_count() {
        let side = CallStats::default();
        let service = || "a".to_owned();
        let message = || "why".to_owned();
        let failures = [
            CallError::Trapped {
                service: service(),
                message: message(),
            },
            CallError::Overloaded {
                service: service(),
                retry_after: Duration::ZERO,
            },
            CallError::Cancelled,
        ];
        for failure in failures {
            count(&side, &Err(failure), Duration::ZERO);
        }
        count(
            &side,
            &Ok(Payload::Values(Vec::new())),
            Duration::from_nanos(7),
        );
        let counted = side.snapshot();
        assert_eq!(
            (counted.calls, counted.faults, counted.latency.count()),
            (2, 1, 1)
        );
    }
}
