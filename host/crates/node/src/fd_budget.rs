//! The file descriptor budget: how many client connections a host can accept after reserving
//! descriptors for its own work.
//!
//! Without descriptors for its log a host exits, and without descriptors for its peers it is cut
//! off, so those come first.

use bookshop_config::Config;
use bookshop_telemetry::Log;

/// Descriptors that every host needs: log, state store, listeners, threads, the admin interface
/// with all its connections, loaded components, and the outgoing connections of services.
const OWN_FILES: u64 = 192;
/// Connections between one thread and one peer: one per lane in each direction.
const PER_THREAD_AND_PEER: u64 = 6;
/// Non-serving threads that call other hosts: groups, daemons, and the host's own.
const OTHER_THREADS: u64 = 3;
/// At most 1/`RESERVED_SHARE_MAX` of the limit is reserved, so that a small limit leaves enough for
/// clients.
const RESERVED_SHARE_MAX: u64 = 2;
/// Clients of `api` get 1/`API_SHARE` of the connection slots.
const API_SHARE: u64 = 4;
/// Maximum connections of each kind per serving thread. One takes about ten kilobytes.
const PER_THREAD_MAX: usize = 16 << 10;
/// Below this many HTTP slots, the host logs a warning.
const FEW: u64 = 1_000;

/// Connection limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FdBudget {
    /// Maximum connections of HTTP clients.
    pub http: usize,
    /// Maximum connections of `api` clients.
    pub api: usize,
    open_files: u64,
}

impl FdBudget {
    /// Computes the limits for a host with `threads` serving threads and a limit of `open_files`
    /// descriptors.
    #[must_use]
    pub(crate) fn of(config: &Config, threads: usize, open_files: u64) -> Self {
        let peers = config.hosts.len().saturating_sub(1) as u64;
        let for_peers = peers * PER_THREAD_AND_PEER * (threads as u64 + OTHER_THREADS);
        let reserved = (OWN_FILES + for_peers).min(open_files / RESERVED_SHARE_MAX);
        let places = open_files - reserved;
        let count = |places: u64| {
            let places = usize::try_from(places).unwrap_or(usize::MAX);
            places.min(threads * PER_THREAD_MAX).max(1)
        };
        Self {
            http: count(places - places / API_SHARE),
            api: count(places / API_SHARE),
            open_files,
        }
    }

    /// Logs a warning if the HTTP limit is low.
    pub(crate) fn warn(&self, log: &Log) {
        if (self.http as u64) < FEW {
            log.warn(
                None,
                &format!(
                    "this host may open {} files, so it accepts at most {} HTTP client connections and closes idle ones to admit new ones; to allow more, raise the hard limit of open files (ulimit -Hn)",
                    self.open_files, self.http
                ),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[track_caller]
    fn check(hosts: u16, threads: usize, open_files: u64, expected: (usize, usize)) {
        let host = |number: u16| {
            let port = 20_000 + 4 * number;
            format!(
                "[[host]]\nname = \"h{number}\"\nhttp = \"127.0.0.1:{port}\"\npeer = \"127.0.0.1:{}\"\napi = \"127.0.0.1:{}\"\nadmin = \"127.0.0.1:{}\"\n",
                port + 1,
                port + 2,
                port + 3
            )
        };
        let hosts: String = (0..hosts).map(host).collect();
        let file = format!("[cluster]\nname = \"c\"\n{hosts}");
        let config = Config::parse(Path::new("c.toml"), &file).expect("a valid cluster file");
        let room = FdBudget::of(&config, threads, open_files);
        assert_eq!((room.http, room.api), expected);
    }

    #[test]
    fn customers_get_what_log_and_peers_leave() {
        check(1, 2, 1_024, (624, 208));
        check(3, 2, 1_024, (579, 193));
        check(7, 64, 1_024, (384, 128));
        check(3, 2, 20_000, (14_811, 4_937));
        check(3, 2, 64, (24, 8));
        check(1, 1, 0, (1, 1));
    }

    #[test]
    fn threads_bound_the_connections_if_descriptors_do_not() {
        check(3, 2, 1 << 20, (32_768, 32_768));
    }
}
