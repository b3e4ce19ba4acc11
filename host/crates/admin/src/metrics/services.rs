//! Metrics for the results and resource usage of service calls.

use crate::Admin;
use crate::console::host_report::Calls;
use crate::status::ServiceStatus;
use bookshop_telemetry::exposition::Page;
use bookshop_telemetry::{CallStatsSnapshot, CountersSnapshot};
use std::time::Duration;

/// Metric families, each with its name, help text and accessor.
type Table<'a, T> = &'a [(&'a str, &'a str, fn(&T) -> u64)];

/// Writes the rate, errors and duration of calls executed on this host, by service.
pub(super) fn results(page: &mut Page, services: &[ServiceStatus]) {
    let here = || services.iter().filter(|it| it.state != "elsewhere");
    let mut up = page.gauge(
        "bookshop_service_up",
        "Whether a service placed on this host accepts calls here.",
    );
    for service in here() {
        up.is(&named(service), u8::from(service.state == "running"));
    }
    let figures: Vec<_> = here().map(|it| (named(it), &it.figures)).collect();
    calls(
        page,
        [
            "bookshop_service_calls_total",
            "Calls to a service on this host, including failed calls.",
        ],
        [
            "bookshop_service_errors_total",
            "Calls that produced no result: refused, timed out or trapped.",
        ],
        [
            "bookshop_service_duration_seconds",
            "Duration of calls that produced a result.",
        ],
        &figures,
    );
    let mut faults = page.counter(
        "bookshop_service_faults_total",
        "Failed calls caused by the service itself.",
    );
    for (labels, figures) in &figures {
        faults.is(labels, figures.faults);
    }
}

/// Writes the same metrics for calls that originated on this host, by caller and callee. Durations
/// include the transit to other hosts.
pub(super) fn links(page: &mut Page, links: &[Calls]) {
    let labels = |link: &'_ Calls| [("caller", link.from.clone()), ("service", link.to.clone())];
    let labels: Vec<_> = links.iter().map(labels).collect();
    let figures: Vec<_> = labels
        .iter()
        .zip(links)
        .map(|(labels, link)| {
            let labels = labels
                .each_ref()
                .map(|(name, value)| (*name, value.as_str()));
            (labels, &link.figures)
        })
        .collect();
    calls(
        page,
        [
            "bookshop_link_calls_total",
            "Calls from a service or entry point to a service, as seen by the caller.",
        ],
        [
            "bookshop_link_errors_total",
            "Calls that produced no result, as seen by the caller.",
        ],
        [
            "bookshop_link_duration_seconds",
            "Time that callers waited for a result.",
        ],
        &figures,
    );
}

fn calls<const N: usize>(
    page: &mut Page,
    [calls, calls_help]: [&str; 2],
    [errors, errors_help]: [&str; 2],
    [duration, duration_help]: [&str; 2],
    all: &[([(&str, &str); N], &CallStatsSnapshot)],
) {
    let mut family = page.counter(calls, calls_help);
    for (labels, figures) in all {
        family.is(labels, figures.calls);
    }
    let mut family = page.counter(errors, errors_help);
    for (labels, figures) in all {
        family.is(labels, figures.errors);
    }
    let mut family = page.histogram(duration, duration_help);
    for (labels, figures) in all {
        let total = Duration::from_nanos(figures.total_ns);
        family.took(labels, &figures.latency, total);
    }
}

/// Writes the services' current resource usage and the cumulative cost of their calls.
pub(super) fn costs(page: &mut Page, services: &[ServiceStatus]) {
    let here: Vec<_> = services
        .iter()
        .filter(|it| it.state != "elsewhere")
        .collect();
    let gauges: Table<ServiceStatus> = &[
        ("bookshop_service_calls_running", "Calls in flight.", |it| {
            it.running.into()
        }),
        (
            "bookshop_service_calls_waiting",
            "Calls waiting for admission.",
            |it| it.waiting.into(),
        ),
    ];
    let gauges = gauges.iter().chain(&[(
        "bookshop_service_memory_bytes",
        "Memory used by a service's instances, including idle ones.",
        (|it| it.counters.memory_bytes) as fn(&ServiceStatus) -> u64,
    )]);
    for (name, help, of) in gauges {
        let mut family = page.gauge(name, help);
        here.iter().for_each(|it| family.is(&named(it), of(it)));
    }
    let mut stored = page.gauge(
        "bookshop_service_storage_bytes",
        "Size of a service's stored data on this host.",
    );
    for service in &here {
        stored.may_be(&named(service), service.storage.map(|it| it.bytes));
    }
    let mut limit = page.gauge(
        "bookshop_service_storage_limit_bytes",
        "A service's storage limit (limits.storage).",
    );
    for service in &here {
        limit.may_be(&named(service), service.storage.map(|it| it.limit));
    }
    let counters: Table<CountersSnapshot> = &[
        (
            "bookshop_service_instances_total",
            "Component instances created.",
            |it| it.instances,
        ),
        (
            "bookshop_service_commands_total",
            "Commands, timer handlers and response handlers run on replicated state.",
            |it| it.commands,
        ),
        (
            "bookshop_service_consensus_messages_total",
            "Consensus messages sent by a service's replicas.",
            |it| it.consensus_messages,
        ),
        (
            "bookshop_service_messages_delivered_total",
            "Outbox messages delivered and answered.",
            |it| it.messages_delivered,
        ),
    ];
    for (name, help, of) in counters {
        let mut family = page.counter(name, help);
        here.iter()
            .for_each(|it| family.is(&named(it), of(&it.counters)));
    }
    let mut cpu = page.counter(
        "bookshop_service_cpu_seconds_total",
        "CPU time used by a service's instances.",
    );
    for service in &here {
        let time = Duration::from_nanos(service.counters.cpu_ns);
        cpu.is(&named(service), time.as_secs_f64());
    }
    let mut given_up = page.counter(
        "bookshop_service_messages_given_up_total",
        "Outbox messages abandoned because a retry would fail again.",
    );
    here.iter()
        .for_each(|it| given_up.is(&named(it), it.given_up));
}

/// Writes metrics for wasmtime's instance pool, which all services share.
pub(super) fn pool(page: &mut Page, admin: &Admin) {
    let version = admin.services.iter().find_map(|slot| slot.running());
    // There is no pool if the kernel refused to reserve the address space.
    let Some(pool) = version.and_then(|it| it.pre.engine().pooling_allocator_metrics()) else {
        return;
    };
    page.gauge(
        "bookshop_pool_instances",
        "Existing component instances, both busy and idle.",
    )
    .is(&[], pool.component_instances());
    page.gauge(
        "bookshop_pool_memories",
        "Linear memories of those instances.",
    )
    .is(&[], pool.memories());
    let idle = [
        pool.unused_memory_bytes_resident(),
        pool.unused_table_bytes_resident(),
        pool.unused_stack_bytes_resident().unwrap_or(0),
    ];
    page.gauge(
        "bookshop_pool_idle_bytes",
        "Resident memory retained for future instances.",
    )
    .is(&[], idle.iter().sum::<usize>());
}

fn named(service: &ServiceStatus) -> [(&str, &str); 1] {
    [("service", &service.name)]
}
