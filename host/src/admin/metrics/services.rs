//! Metrics for the results and resource usage of service calls.

use crate::admin::Admin;
use crate::admin::console::share::Calls;
use crate::admin::status::ServicePart;
use crate::telemetry::exposition::Page;
use crate::telemetry::{CountersSnapshot, FiguresSnapshot};
use std::time::Duration;

/// Metric families, each with its name, help text and accessor.
type Table<'a, T> = &'a [(&'a str, &'a str, fn(&T) -> u64)];

/// Writes the rate, errors and duration of calls executed on this host, by service.
pub fn results(page: &mut Page, services: &[ServicePart]) {
    let here = || services.iter().filter(|it| it.state != "elsewhere");
    let mut up = page.gauge(
        "bookshop_service_up",
        "Whether a service that is placed on this host takes calls here.",
    );
    for service in here() {
        up.is(&named(service), u8::from(service.state == "running"));
    }
    let figures: Vec<_> = here().map(|it| (named(it), &it.figures)).collect();
    calls(
        page,
        [
            "bookshop_service_calls_total",
            "Calls of a service on this host, failed ones included.",
        ],
        [
            "bookshop_service_errors_total",
            "Calls without an answer: refused, late, trapped.",
        ],
        [
            "bookshop_service_duration_seconds",
            "How long the calls of a service took that were answered.",
        ],
        &figures,
    );
    let mut faults = page.counter(
        "bookshop_service_faults_total",
        "Calls without an answer for which the service is to blame.",
    );
    for (labels, figures) in &figures {
        faults.is(labels, figures.faults);
    }
}

/// Writes the same metrics for calls that originated on this host, by caller and callee. Durations
/// include the transit to other hosts.
pub fn links(page: &mut Page, links: &[Calls]) {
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
            "Calls from one service, or a way in, to a service, as the caller sees them.",
        ],
        [
            "bookshop_link_errors_total",
            "Those that brought no answer.",
        ],
        [
            "bookshop_link_duration_seconds",
            "How long callers waited for their answers.",
        ],
        &figures,
    );
}

fn calls<const N: usize>(
    page: &mut Page,
    [calls, calls_help]: [&str; 2],
    [errors, errors_help]: [&str; 2],
    [duration, duration_help]: [&str; 2],
    all: &[([(&str, &str); N], &FiguresSnapshot)],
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
pub fn costs(page: &mut Page, services: &[ServicePart]) {
    let here: Vec<_> = services
        .iter()
        .filter(|it| it.state != "elsewhere")
        .collect();
    let gauges: Table<ServicePart> = &[
        ("bookshop_service_calls_running", "Calls under way.", |it| {
            it.running.into()
        }),
        (
            "bookshop_service_calls_waiting",
            "Calls that wait for their turn.",
            |it| it.waiting.into(),
        ),
    ];
    let gauges = gauges.iter().chain(&[(
        "bookshop_service_memory_bytes",
        "Memory that the instances of a service have, those included that wait for their next call.",
        (|it| it.counters.memory_bytes) as fn(&ServicePart) -> u64,
    )]);
    for (name, help, of) in gauges {
        let mut family = page.gauge(name, help);
        here.iter().for_each(|it| family.is(&named(it), of(it)));
    }
    let mut stored = page.gauge(
        "bookshop_service_storage_bytes",
        "What a service stores here.",
    );
    for service in &here {
        stored.may_be(&named(service), service.storage.map(|it| it.bytes));
    }
    let mut limit = page.gauge(
        "bookshop_service_storage_limit_bytes",
        "What it may store: limits.storage.",
    );
    for service in &here {
        limit.may_be(&named(service), service.storage.map(|it| it.limit));
    }
    let counters: Table<CountersSnapshot> = &[
        (
            "bookshop_service_instances_total",
            "Instances of a component that were created.",
            |it| it.instances,
        ),
        (
            "bookshop_service_commands_total",
            "Commands, and handlers of timers and answers, that ran on replicated state.",
            |it| it.commands,
        ),
        (
            "bookshop_service_consensus_messages_total",
            "Messages that replicas of a service sent to others.",
            |it| it.consensus_messages,
        ),
        (
            "bookshop_service_messages_delivered_total",
            "Messages of an outbox that were delivered and answered.",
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
        "Time of processors that the instances of a service took.",
    );
    for service in &here {
        let time = Duration::from_nanos(service.counters.cpu_ns);
        cpu.is(&named(service), time.as_secs_f64());
    }
    let mut given_up = page.counter(
        "bookshop_service_messages_given_up_total",
        "Messages of an outbox that were given up: sent again they would fail again.",
    );
    here.iter()
        .for_each(|it| given_up.is(&named(it), it.given_up));
}

/// Writes metrics for wasmtime's instance pool, which all services share.
pub fn pool(page: &mut Page, admin: &Admin) {
    let version = admin.services.iter().find_map(|slot| slot.running());
    // There is no pool if the kernel refused to reserve the address space.
    let Some(pool) = version.and_then(|it| it.pre.engine().pooling_allocator_metrics()) else {
        return;
    };
    page.gauge(
        "bookshop_pool_instances",
        "Instances of components that exist now, at work or kept for their next call.",
    )
    .is(&[], pool.component_instances());
    page.gauge("bookshop_pool_memories", "Linear memories that they have.")
        .is(&[], pool.memories());
    let idle = [
        pool.unused_memory_bytes_resident(),
        pool.unused_table_bytes_resident(),
        pool.unused_stack_bytes_resident().unwrap_or(0),
    ];
    page.gauge(
        "bookshop_pool_idle_bytes",
        "Memory that is kept for instances to come.",
    )
    .is(&[], idle.iter().sum::<usize>());
}

fn named(service: &ServicePart) -> [(&str, &str); 1] {
    [("service", &service.name)]
}
