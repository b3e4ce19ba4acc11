//! `GET /metrics`: this host's counters since startup and its current gauges, in Prometheus format.
//!
//! The endpoint exposes only data that the host already collects. Each host is scraped separately,
//! and only `bookshop_problems` queries other hosts. Names and units are a stable interface:
//! `docs/observe.md` lists them, and the alerts in `config/prometheus` use them. Label values come
//! from the cluster file, with two bounded exceptions: callers (see
//! [`Callers`](bookshop_telemetry::Callers)) and metrics recorded by services (see
//! [`Metrics`](bookshop_telemetry::Metrics)).

use crate::console::queue::{self, QueueFilter};
use crate::status::LinkStatus;
use crate::{Admin, console, status};
use bookshop_os::{process, usage};
use bookshop_telemetry::exposition::Page;
use bookshop_telemetry::{Level, LogSnapshot};
use std::collections::BTreeMap;
use std::time::Duration;

mod groups;
mod guests;
mod services;

/// Renders the current metrics.
pub(crate) async fn page(admin: &Admin) -> String {
    let mut page = Page::default();
    let part = status::own(admin);
    host(&mut page, admin);
    machine(&mut page, admin);
    peers(&mut page, &part.links);
    services::results(&mut page, &part.services);
    services::links(&mut page, &console::host_report::calls(admin));
    services::costs(&mut page, &part.services);
    services::pool(&mut page, admin);
    groups::replicas(&mut page, &part.groups);
    groups::lags(&mut page, admin).await;
    log(&mut page, &part.log);
    queues(&mut page, admin).await;
    problems(&mut page, admin).await;
    let services = admin.services.iter().map(|slot| &slot.service);
    guests::own(
        &mut page,
        services.map(|it| (&*it.name, &it.metrics, &it.log)),
    );
    page.into_text()
}

fn host(page: &mut Page, admin: &Admin) {
    let labels = [
        ("cluster", admin.config.cluster.name.as_str()),
        ("host", admin.host.as_str()),
        ("version", env!("CARGO_PKG_VERSION")),
    ];
    page.gauge(
        "bookshop_host_info",
        "Identity and version of this host; always 1.",
    )
    .is(&labels, 1);
    let mut lines = page.counter("bookshop_log_lines_total", "Log lines written.");
    let written = admin.log.lock().written();
    for (level, count) in written {
        lines.is(&[("level", Level::name(level))], count);
    }
}

fn peers(page: &mut Page, links: &[LinkStatus]) {
    let mut up = page.gauge(
        "bookshop_peer_up",
        "Whether the peer responds to this host's probes.",
    );
    for link in links {
        up.is(&[("peer", &link.to)], u8::from(link.state == "up"));
    }
    let mut took = page.gauge(
        "bookshop_peer_round_trip_seconds",
        "Round-trip time of the last probe of the peer.",
    );
    for link in links {
        let round_trip = link.round_trip_us.map(Duration::from_micros);
        let round_trip = round_trip.map(|it| it.as_secs_f64());
        took.may_be(&[("peer", &link.to)], round_trip);
    }
    let mut skew = page.gauge(
        "bookshop_peer_clock_skew_seconds",
        "How far the peer's wall clock is ahead of this host's.",
    );
    for link in links {
        #[allow(
            clippy::cast_precision_loss,
            reason = "clock skew is far too small to lose precision"
        )]
        let ahead = link.skew_ms.map(|skew| skew as f64 / 1000.0);
        skew.may_be(&[("peer", &link.to)], ahead);
    }
}

/// Writes process metrics under the standard Prometheus names, which generic dashboards expect.
fn machine(page: &mut Page, admin: &Admin) {
    let uptime = admin.os.clock.monotonic().saturating_sub(admin.started);
    let began = admin.os.clock.wall().saturating_sub(uptime);
    page.gauge(
        "process_start_time_seconds",
        "Start time of the host, in seconds since the Unix epoch.",
    )
    .is(&[], began.as_secs_f64());
    // Omit values that the kernel does not report.
    let used = usage::own().ok();
    #[allow(
        clippy::cast_precision_loss,
        reason = "CPU time is far too small to lose precision"
    )]
    let cpu = used.map(|used| used.cpu_ms as f64 / 1000.0);
    page.counter("process_cpu_seconds_total", "CPU time used by the process.")
        .may_be(&[], cpu);
    page.gauge(
        "process_resident_memory_bytes",
        "Resident memory of the process.",
    )
    .may_be(&[], used.map(|used| used.memory_bytes));
    page.gauge(
        "process_open_fds",
        "Open file descriptors, including connections.",
    )
    .may_be(&[], usage::open_files().ok());
    page.gauge(
        "process_max_fds",
        "Maximum number of open file descriptors.",
    )
    .may_be(&[], process::open_files_max());
}

/// Writes metrics for the write-ahead log shared by this host's replicas.
fn log(page: &mut Page, log: &LogSnapshot) {
    for (name, help, value) in [
        (
            "bookshop_wal_entries_total",
            "Entries appended to the write-ahead log.",
            log.entries,
        ),
        (
            "bookshop_wal_syncs_total",
            "Syncs of the write-ahead log. One sync can persist many entries.",
            log.syncs,
        ),
        (
            "bookshop_wal_written_bytes_total",
            "Bytes written to the write-ahead log.",
            log.bytes,
        ),
    ] {
        page.counter(name, help).is(&[], value);
    }
}

async fn problems(page: &mut Page, admin: &Admin) {
    let parts = status::parts(admin).await;
    let problems = status::problems::of(admin, parts.iter().collect()).await;
    let mut counts: BTreeMap<[&str; 3], u64> = BTreeMap::new();
    for it in &problems {
        let labels = [it.kind.as_str(), it.about.as_str(), it.severity.name()];
        *counts.entry(labels).or_default() += 1;
    }
    let mut family = page.gauge(
        "bookshop_problems",
        "Cluster-wide problems listed by status on this host.",
    );
    for ([kind, about, severity], count) in counts {
        family.is(
            &[("kind", kind), ("about", about), ("severity", severity)],
            count,
        );
    }
}

async fn queues(page: &mut Page, admin: &Admin) {
    let depths = queue::depths(admin, QueueFilter::Led).await;
    let mut entries = page.gauge(
        "bookshop_queue_entries",
        "Entries in an application queue, reported by its leader. Dead entries are no longer retried.",
    );
    for (service, counts) in &depths {
        for (state, count) in counts {
            entries.is(&[("service", service), ("state", state)], count);
        }
    }
}
