//! Resource limits of a service: `[service.NAME.limits]`. No limit can be disabled.

use std::path::Path;
use std::time::Duration;

use super::error::Report;
use super::section::Section;

/// Resource limits of a service. `default()` matches a cluster file that sets none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Linear memory of one instance, in bytes: 1 MiB to 4 GiB, default 64 MiB.
    pub memory_bytes: u64,
    /// Wall-clock time until a call responds, including waiting: 1 ms to 1 h, default 5 s.
    pub time: Duration,
    /// How long the body of an HTTP request or response may stall: 1 ms to 1 h, default 60 s.
    pub stall: Duration,
    /// CPU time per call: 1 ms to 1 h, default 1 s.
    pub cpu: Duration,
    /// Concurrent calls per host: 1 to 10000, default 128.
    pub concurrency: u32,
    /// Calls queued for a slot per host: at most 100000, default 1024.
    pub queue: u32,
    /// Size of one call's arguments, in bytes: 1 KiB to 256 MiB, default 1 MiB.
    pub arguments_bytes: u64,
    /// Size of one call's result, in bytes: 1 KiB to 256 MiB, default 1 MiB.
    pub result_bytes: u64,
    /// Scratch space per host, in bytes: 4 KiB to 4 GiB, default 16 MiB.
    pub scratch_bytes: u64,
    /// Storage size, in bytes: 4 KiB to 64 GiB, default 64 MiB.
    pub storage_bytes: u64,
    /// Size of the writes of one command, in bytes: 1 MiB to 1 GiB, default 1 MiB.
    pub writes_bytes: u64,
    /// Size of files, embedded files and standard input per host, in bytes: 4 KiB to 16 GiB,
    /// default 64 MiB.
    pub files_bytes: u64,
    /// Size of one instance's `/tmp`, in bytes: 4 KiB to 4 GiB, default 64 MiB.
    pub tmp_bytes: u64,
    /// Log lines per second and host: at most 1000000, default 1000.
    pub log_lines_per_second: u32,
}

impl Limits {
    pub(super) fn read(section: &Section<'_>) -> Self {
        Self {
            memory_bytes: section.size("memory"),
            time: section.duration("time"),
            stall: section.duration("stall"),
            cpu: section.duration("cpu"),
            concurrency: section.count("concurrency"),
            queue: section.count("queue"),
            arguments_bytes: section.size("arguments"),
            result_bytes: section.size("result"),
            scratch_bytes: section.size("scratch"),
            storage_bytes: section.size("storage"),
            writes_bytes: section.size("writes"),
            files_bytes: section.size("files"),
            tmp_bytes: section.size("tmp"),
            log_lines_per_second: section.count("log-lines-per-second"),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        // The reference defines the defaults, so read them as if from an empty section.
        let report = Report::new(Path::new(""), "");
        Self::read(&Section::empty(&report, "service.NAME.limits"))
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn defaults_are_those_of_the_reference() {
        expect![[r#"
            Limits {
                memory_bytes: 67108864,
                time: 5s,
                stall: 60s,
                cpu: 1s,
                concurrency: 128,
                queue: 1024,
                arguments_bytes: 1048576,
                result_bytes: 1048576,
                scratch_bytes: 16777216,
                storage_bytes: 67108864,
                writes_bytes: 1048576,
                files_bytes: 67108864,
                tmp_bytes: 67108864,
                log_lines_per_second: 1000,
            }
        "#]]
        .assert_debug_eq(&Limits::default());
    }
}
