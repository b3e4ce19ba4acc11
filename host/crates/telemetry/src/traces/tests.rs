use super::*;
use bookshop_os::clock::RealClock;

const SECOND_US: u64 = 1_000_000;
/// Capacity for 400 recent and 400 retained spans.
const SMALL: u64 = 800 * 256;

pub(super) fn span(trace: u128, service: &str, began_us: u64, took_us: u32) -> Span {
    Span {
        trace: TraceId(trace),
        span: SpanId(trace as u64),
        parent: None,
        host: "alpha".into(),
        service: service.into(),
        name: Name::Request("GET /".into()),
        caller: "http".into(),
        began_us,
        took_us,
        waited_us: 0,
        version: 1,
        attempts: 0,
        to: None,
        error: None,
        status: None,
        enters: Entry::Cluster,
        about: Identities::default(),
    }
}

fn failed(trace: u128, service: &str, began_us: u64) -> Span {
    Span {
        error: Some("trapped".into()),
        ..span(trace, service, began_us, 10)
    }
}

fn traces(options: &Options) -> Arc<Traces> {
    Arc::new(Traces::new(options, Arc::new(RealClock::start())))
}

fn options() -> Options {
    Options {
        hosts: vec!["alpha".into()],
        own: 0,
        services: 2,
        traces_per_second: 5,
        memory_bytes: SMALL,
        is_exported: false,
    }
}

fn ids(spans: &[Span]) -> Vec<u128> {
    spans.iter().map(|span| span.trace.0).collect()
}

#[test]
fn what_any_thread_recorded_is_found_at_once() {
    let traces = traces(&options());
    let recorders = [traces.recorder(), traces.recorder()];
    recorders[0].record(span(7, "a", 0, 1));
    let mut other = span(7, "b", 1, 1);
    other.span = SpanId(8);
    recorders[1].record(other);
    recorders[1].record(span(9, "b", 2, 1));
    let found = traces.find(&[TraceId(7)], None);
    assert_eq!(found.len(), 2);
    drop(recorders);
    assert_eq!(traces.find(&[TraceId(9)], None).len(), 1);
    assert_eq!(
        lock(&traces.buffers).len(),
        0,
        "buffers of exited threads are dropped"
    );
}

#[test]
fn a_trace_is_found_by_what_one_of_its_calls_is_about() {
    let traces = traces(&options());
    let recorder = traces.recorder();
    recorder.record(span(7, "a", 0, 1));
    let mut about = span(7, "b", 1, 1);
    (about.span, about.about) = (SpanId(8), [0, identity("Order-1")]);
    recorder.record(about);
    recorder.record(span(9, "b", 2, 1));
    assert_eq!(ids(&traces.find(&[], Some(identity("order-1")))), [7, 7]);
    assert!(traces.find(&[], Some(identity("order-2"))).is_empty());
}

#[test]
fn each_service_has_a_number_of_its_own() {
    let recorder = traces(&options()).recorder();
    let now = Duration::from_secs(100);
    let chosen = |service| (0..100).filter(|_| recorder.chooses(service, now)).count();
    assert_eq!([chosen(0), chosen(1), chosen(2)], [5, 5, 0]);
    let taken = (0..100).filter(|_| recorder.takes_failure(0, now));
    assert_eq!(taken.count(), 5);
}

#[test]
fn lists_have_the_latest_the_slowest_and_those_that_failed() {
    let mut store = Store::new(SMALL);
    store.add(
        (0..20)
            .map(|it| span(it, "a", it as u64, 100 - it as u32))
            .collect(),
    );
    store.add(vec![failed(20, "a", 20), failed(21, "a", 21)]);
    let lists = store.lists(3);
    assert_eq!(ids(&lists.latest), [21, 20, 19]);
    assert_eq!(ids(&lists.slowest), [0, 1, 2]);
    assert_eq!(ids(&lists.failed), [21, 20]);
}

#[test]
fn what_is_called_all_the_time_leaves_room_for_others() {
    let mut store = Store::new(SMALL);
    store.add(vec![span(1, "b", 1, 10), span(2, "c", 2, 10)]);
    store.add((10..30).map(|it| span(it, "a", it as u64, 10)).collect());
    assert_eq!(ids(&store.lists(4).latest), [29, 28, 2, 1]);
}

#[test]
fn what_failed_or_was_slow_outlives_the_rest() {
    let mut store = Store::new(SMALL);
    store.add(vec![failed(1, "a", 0), span(2, "a", 0, 9_000)]);
    store.add((10..30).map(|it| span(it, "a", 1, 10)).collect());
    let parts = store.choose(10 * SECOND_US);
    assert_eq!(parts.len(), 5, "{parts:?}");
    let many = (100..1_000).map(|it| span(it, "a", 20 * SECOND_US, 5));
    store.add(many.collect());
    drop(store.choose(30 * SECOND_US));
    assert_eq!(store.recent.len(), 400, "the limit is reached");
    let found = |id| !store.find(&[TraceId(id)], None).is_empty();
    assert_eq!(
        [1, 2, 15, 100, 999].map(found),
        [true, true, false, false, true]
    );
}

#[test]
fn a_flood_is_looked_at_before_it_is_forgotten() {
    let mut store = Store::new(SMALL);
    for it in 0..5_000 {
        store.add(vec![match it {
            7 => failed(7, "a", SECOND_US),
            _ => span(it, "a", SECOND_US, 5),
        }]);
    }
    assert_eq!(store.find(&[TraceId(7)], None).len(), 1);
}

#[test]
fn one_service_that_fails_takes_no_room_of_another() {
    let mut store = Store::new(SMALL);
    store.add(vec![failed(1, "quiet", SECOND_US)]);
    store.add(
        (10..10_000)
            .map(|it| failed(it, "loud", SECOND_US))
            .collect(),
    );
    drop(store.choose(60 * SECOND_US));
    let kept: Vec<&str> = store.kept.spans().map(|span| &*span.service).collect();
    assert_eq!(kept.iter().filter(|it| **it == "loud").count(), 8);
    assert_eq!(store.find(&[TraceId(1)], None).len(), 1);
}

#[test]
fn what_is_kept_has_a_bound_and_the_oldest_go() {
    let mut store = Store::new(SMALL);
    for window in 0..100 {
        let began = window * 600 * SECOND_US;
        let trace = |it: u64| failed(u128::from(window * 100 + it), "a", began);
        store.add((0..8).map(trace).collect());
        drop(store.choose(began + 60 * SECOND_US));
    }
    assert_eq!(store.kept.spans().count(), 400);
    let oldest = store.kept.spans().map(|span| span.began_us).min();
    assert_eq!(oldest, Some(50 * 600 * SECOND_US));
}

#[test]
fn a_kept_trace_is_completed_by_what_others_know() {
    let mut store = Store::new(SMALL);
    store.add(vec![failed(1, "a", 0), span(2, "b", 0, 1)]);
    assert_eq!(store.choose(10 * SECOND_US), [TraceId(1), TraceId(2)]);
    let elsewhere = |trace| Span {
        span: SpanId(77),
        host: "beta".into(),
        enters: Entry::Host,
        ..span(trace, "c", 0, 1)
    };
    store.complete(vec![elsewhere(1), elsewhere(1), elsewhere(9)]);
    assert_eq!(store.find(&[TraceId(1)], None).len(), 2);
    assert!(
        store.find(&[TraceId(9)], None).is_empty(),
        "the trace is not retained"
    );
    assert!(
        store.choose(20 * SECOND_US).is_empty(),
        "other hosts are queried only once"
    );
}
