//! Process and machine statistics from `/proc`.

use crate::Outcome;
use std::time::Duration;

/// The tick rate at which Linux reports CPU time, on every architecture that the host supports.
const TICKS_PER_SECOND: f64 = 100.0;
/// Indexes of `utime` and `cutime` after the name in `/proc/PID/stat` (proc_pid_stat(5)). `stime`
/// and `cstime` follow them.
const OWN_TIME: usize = 11;
const CHILDREN_TIME: usize = 13;

/// Returns a process's CPU time.
///
/// # Errors
/// The process does not exist.
pub fn cpu(pid: u32) -> Outcome<Duration> {
    time(&pid.to_string(), OWN_TIME)
}

/// Returns the CPU time of a process's threads whose names start with `name`.
///
/// # Errors
/// The process does not exist.
pub fn threads_cpu(pid: u32, name: &str) -> Outcome<Duration> {
    let mut sum = Duration::ZERO;
    for thread in std::fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = format!("{pid}/task/{}", thread?.file_name().display());
        if std::fs::read_to_string(format!("/proc/{thread}/comm"))
            .is_ok_and(|it| it.starts_with(name))
        {
            sum += time(&thread, OWN_TIME)?;
        }
    }
    Ok(sum)
}

/// Returns the CPU time of this process's reaped children.
///
/// # Errors
/// `/proc` is not available.
pub fn children_cpu() -> Outcome<Duration> {
    time("self", CHILDREN_TIME)
}

fn time(process: &str, place: usize) -> Outcome<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    // The name before the last parenthesis may contain anything.
    let fields: Vec<&str> = stat
        .rsplit(')')
        .next()
        .unwrap_or_default()
        .split_whitespace()
        .collect();
    let ticks = |place: usize| {
        fields
            .get(place)
            .and_then(|field| field.parse::<f64>().ok())
            .ok_or("/proc/PID/stat is too short")
    };
    Ok(Duration::from_secs_f64(
        (ticks(place)? + ticks(place + 1)?) / TICKS_PER_SECOND,
    ))
}

/// A process's memory usage.
#[derive(Debug, Clone, Copy)]
pub struct Memory {
    /// Resident set size in MiB.
    pub rss_mib: f64,
    /// Proportional set size in MiB: shared pages are split evenly among their processes.
    pub pss_mib: f64,
    /// Anonymous memory in MiB, which this process alone costs.
    pub anonymous_mib: f64,
}

impl Memory {
    /// Reads a process's current memory usage.
    ///
    /// # Errors
    /// The process does not exist.
    pub fn of(pid: u32) -> Outcome<Self> {
        let rollup = std::fs::read_to_string(format!("/proc/{pid}/smaps_rollup"))?;
        let mib = |key: &str| {
            kib(&rollup, key)
                .map(|kib| kib / 1024.0)
                .ok_or(format!("/proc/{pid}/smaps_rollup has no {key}"))
        };
        Ok(Self {
            rss_mib: mib("Rss:")?,
            pss_mib: mib("Pss:")?,
            anonymous_mib: mib("Anonymous:")?,
        })
    }
}

/// Returns the most resident memory that a process has had, in MiB.
///
/// # Errors
/// The process does not exist.
pub fn peak_mib(pid: u32) -> Outcome<f64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    Ok(kib(&status, "VmHWM:").ok_or("/proc/PID/status has no VmHWM")? / 1024.0)
}

fn kib(text: &str, key: &str) -> Option<f64> {
    let line = text.lines().find_map(|line| line.strip_prefix(key))?;
    line.trim().trim_end_matches("kB").trim().parse().ok()
}

/// Returns the total flush count of all disks. Each `fdatasync` of an overwritten file causes one
/// flush. This is field 16 of `/proc/diskstats`, counted after a disk's three identifiers
/// (Documentation/admin-guide/iostats.rst in Linux).
///
/// # Errors
/// `/proc` is not available.
pub fn flushes() -> Outcome<f64> {
    /// The field's zero-based column.
    const PLACE: usize = 18;
    let stats = std::fs::read_to_string("/proc/diskstats")?;
    let flushes = |line: &str| line.split_whitespace().nth(PLACE)?.parse::<f64>().ok();
    Ok(stats.lines().filter_map(flushes).sum())
}

/// CPU seconds since boot, summed over all cores.
#[derive(Debug, Clone, Copy)]
pub struct Machine {
    /// Busy time, including the kernel.
    pub busy: f64,
    /// Steal time: the hypervisor ran something else while this machine had runnable work.
    pub stolen: f64,
}

impl Machine {
    /// Reads the current totals.
    ///
    /// # Errors
    /// `/proc` is not available.
    pub fn now() -> Outcome<Self> {
        let stat = std::fs::read_to_string("/proc/stat")?;
        let line = stat.lines().next().unwrap_or_default();
        let ticks: Vec<f64> = line
            .split_whitespace()
            .skip(1)
            .filter_map(|field| field.parse().ok())
            .collect();
        let [user, nice, system, _idle, _wait, irq, softirq, steal, ..] = ticks[..] else {
            return Err("/proc/stat is too short".into());
        };
        Ok(Self {
            busy: (user + nice + system + irq + softirq) / TICKS_PER_SECOND,
            stolen: steal / TICKS_PER_SECOND,
        })
    }

    /// Returns the difference from `earlier`.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        Self {
            busy: self.busy - earlier.busy,
            stolen: self.stolen - earlier.stolen,
        }
    }
}

/// Returns whether a process is running.
#[must_use]
pub fn is_alive(pid: u32) -> bool {
    // A process that exited but was not reaped is still listed as a zombie.
    std::fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| {
        !stat
            .rsplit(')')
            .next()
            .unwrap_or_default()
            .trim_start()
            .starts_with('Z')
    })
}

/// Returns the number of cores available to this process.
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
