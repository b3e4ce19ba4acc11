//! Resource usage of this process, as reported by the kernel.

use serde::{Deserialize, Serialize};
use std::fs;
use std::io;
use std::time::Duration;

/// The kernel counts CPU time in hundredths of a second on all supported platforms.
const TICK_MS: u64 = 10;

/// CPU and memory usage of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// CPU time since the process started, summed over all cores.
    pub cpu_ms: u64,
    /// Current resident memory.
    pub memory_bytes: u64,
}

/// Returns this process's usage.
///
/// # Errors
/// `/proc` is unavailable or has an unexpected format.
pub fn own() -> io::Result<Usage> {
    let (stat, status) = (
        fs::read_to_string("/proc/self/stat")?,
        fs::read_to_string("/proc/self/status")?,
    );
    let foreign = || {
        io::Error::new(
            io::ErrorKind::InvalidData,
            "the kernel reports usage in an unexpected format",
        )
    };
    read(&stat, &status).ok_or_else(foreign)
}

/// Returns the CPU time that the current thread has used.
#[must_use]
pub fn thread_cpu() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::try_from(time).unwrap_or_default()
}

/// Returns the number of open file descriptors, including sockets.
///
/// # Errors
/// `/proc/self/fd` cannot be read.
pub fn open_files() -> io::Result<usize> {
    // Reading the directory uses one descriptor itself.
    Ok(fs::read_dir("/proc/self/fd")?.count().saturating_sub(1))
}

fn read(stat: &str, status: &str) -> Option<Usage> {
    // The second field is the process name in parentheses, which may contain spaces.
    let (_, fields) = stat.rsplit_once(") ")?;
    let mut times = fields.split(' ').skip(11);
    let mut ticks = || times.next()?.parse::<u64>().ok();
    let (user, system) = (ticks()?, ticks()?);
    let resident = status.lines().find_map(|it| it.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = resident.trim().trim_end_matches(" kB").parse().ok()?;
    Some(Usage {
        cpu_ms: (user + system) * TICK_MS,
        memory_bytes: kibibytes << 10,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_spaces_and_parentheses_moves_no_field() {
        let stat = "7 (a (b) c) S 1 7 7 0 -1 4194560 100 0 0 0 250 50 0 0 20 0 9 0 5 1 2";
        let status = "Name:\ta\nVmHWM:\t  2100 kB\nVmRSS:\t  2048 kB\n";
        let expected = Usage {
            cpu_ms: 3000,
            memory_bytes: 2 << 20,
        };
        assert_eq!(read(stat, status), Some(expected));
        assert_eq!(read("", status), None);
        assert_eq!(read(stat, ""), None);
    }

    #[test]
    fn this_process_takes_some() {
        let usage = own().expect("Linux reports usage");
        assert!(usage.memory_bytes > 1 << 20, "{usage:?}");
        let before = open_files().expect("Linux lists file descriptors");
        assert!(before >= 3, "the standard streams are open: {before}");
    }
}
