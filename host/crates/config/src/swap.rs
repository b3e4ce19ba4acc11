//! Monitoring of a component after a hot swap: `[service.NAME.swap]`.

use std::time::Duration;

use super::section::Section;

/// How long a host monitors a new component, and how much worse than its predecessor it may be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Swap {
    /// How long a host monitors before the next host swaps: 1 ms to 1 min, default 2 s.
    pub watch: Duration,
    /// Allowed increase in failures per thousand calls: 0 to 1000, default 5.
    pub errors_max_permille: u32,
    /// Maximum median latency, as a percentage of the other version's: 100 to 100000, default 300.
    pub latency_max_percent: u32,
}

impl Swap {
    pub(super) fn read(section: Section<'_>) -> Self {
        let swap = Self {
            watch: section.duration("watch"),
            errors_max_permille: section.count("errors-max-permille"),
            latency_max_percent: section.count("latency-max-percent"),
        };
        section.finish();
        swap
    }
}

/// The settings of built-in services, which have no `swap` section.
impl Default for Swap {
    fn default() -> Self {
        Self {
            watch: Duration::from_secs(2),
            errors_max_permille: 5,
            latency_max_percent: 300,
        }
    }
}
