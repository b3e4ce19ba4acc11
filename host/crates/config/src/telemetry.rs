//! Call tracing settings: `[telemetry]`.

use super::collector::Collector;
use super::section::Section;

/// Limits and destination of recorded traces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Telemetry {
    /// Traces that a host records per second and service: 0 to 1000000, default 50.
    pub traces_per_second: u32,
    /// Memory for recorded traces on each host: 64 KiB to 4 GiB, default 16 MiB.
    pub traces_bytes: u64,
    /// The collector that also receives the traces, if any.
    pub otlp: Option<Collector>,
}

impl Telemetry {
    pub(super) fn read(section: Section<'_>) -> Self {
        let telemetry = Self {
            traces_per_second: section.count("traces-per-second"),
            traces_bytes: section.size("traces-memory"),
            otlp: section.text("otlp", str::parse).map(|it| it.value),
        };
        section.finish();
        telemetry
    }
}
