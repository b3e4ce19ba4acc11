use super::*;
use bookshop_telemetry::traces::Identities;
use expect_test::{Expect, expect};

/// Parses `SPAN<PARENT HOST BEGAN+TOOK`. Optional markers: `>HOST` for the target host, `@` before
/// the host for an incoming remote call, and `!ERROR`.
fn span(text: &str) -> Span {
    let mut parts = text.split(' ');
    let mut next = || parts.next().expect("SPAN<PARENT HOST BEGAN+TOOK");
    let (ids, host, times) = (next(), next(), next());
    let (id, parent) = ids.split_once('<').unwrap_or((ids, "0"));
    let number = |text: &str| text.parse::<u64>().expect("a number");
    let (host, to) = host.split_once('>').unwrap_or((host, ""));
    let (times, error) = times.split_once('!').unwrap_or((times, ""));
    let (began, took) = times.split_once('+').expect("BEGAN+TOOK");
    Span {
        trace: TraceId(1),
        span: SpanId(number(id)),
        parent: Some(SpanId(number(parent))).filter(|it| it.0 > 0),
        host: host.trim_start_matches('@').into(),
        service: "service".into(),
        name: Name::Request(id.into()),
        caller: "http".into(),
        began_us: number(began),
        took_us: number(took) as u32,
        waited_us: 0,
        version: 1,
        attempts: u32::from(!to.is_empty()),
        to: Some(to.into()).filter(|it: &Arc<str>| !it.is_empty()),
        error: Some(error.to_owned().into()).filter(|it: &Cow<'_, str>| !it.is_empty()),
        status: None,
        enters: match host.starts_with('@') {
            true => Entry::Host,
            false => Entry::Within,
        },
        about: Identities::default(),
    }
}

#[track_caller]
fn check(spans: &[&str], expected: Expect) {
    let way = CallTree::new("id", spans.iter().map(|text| span(text)).collect(), vec![]);
    let line = |call: &Call| {
        let indent = "  ".repeat(call.depth as usize);
        let later = if call.is_later { " later" } else { "" };
        let error = call.error.as_deref().unwrap_or_default();
        let (start, end) = (call.start_us, call.start_us + call.took_us);
        format!(
            "{indent}{} {} {start}..{end}{later}{error}",
            call.function, call.host
        )
    };
    let lines: Vec<String> = way.calls.iter().map(line).collect();
    expected.assert_eq(&lines.join("\n"));
}

#[test]
fn each_call_stands_below_its_caller_in_the_order_of_time() {
    check(
        &["3<1 a 150+10", "2<1 a 110+20", "4<2 a 111+5", "1 a 100+90"],
        expect![[r#"
            1 a 0..90
              2 a 10..30
                4 a 11..16
              3 a 50..60"#]],
    );
}

#[test]
fn a_call_on_another_host_is_one_call() {
    check(
        &[
            "1 a 100+90",
            "2<1 a>b 110+50",
            "3<2 @b 120+30",
            "4<3 b 125+5",
        ],
        expect![[r#"
            1 a 0..90
              2 b 10..60
                4 b 25..30"#]],
    );
}

#[test]
fn clocks_that_differ_do_not_take_a_call_out_of_its_caller() {
    check(
        &["2 a>b 100+50", "3<2 @b 5000+30", "4<3 b 5010+5"],
        expect![[r#"
            2 b 0..50
              4 b 30..35"#]],
    );
    check(
        &["2 a>b 9000+50", "3<2 @b 100+30", "4<3 b 110+5"],
        expect![[r#"
            2 b 0..50
              4 b 10..15"#]],
    );
}

#[test]
fn one_that_was_sent_twice_is_shown_with_both() {
    let mut spans: Vec<Span> = ["2 a>c 100+90", "3<2 @b 110+10!trapped", "4<2 @c 150+10"]
        .map(span)
        .into();
    spans[0].attempts = 2;
    let way = CallTree::new("id", spans, vec![]);
    let shown: Vec<(&str, u32)> = way.calls.iter().map(|it| (&*it.host, it.depth)).collect();
    assert_eq!(shown, [("c", 0), ("b", 1), ("c", 1)]);
}

#[test]
fn what_begins_after_the_answer_is_later() {
    check(
        &["1 a 100+10", "2<1 a 115+5"],
        expect![[r#"
            1 a 0..10
              2 a 15..20 later"#]],
    );
}

#[test]
fn a_call_whose_caller_nobody_remembers_is_a_first_one() {
    check(&["2<1 a 100+10"], expect!["2 a 0..10"]);
}

#[test]
fn very_many_are_cut_off() {
    let spans = (1..5_000).map(|it| span(&format!("{it} a {it}+1")));
    assert_eq!(
        CallTree::new("id", spans.collect(), vec![]).calls.len(),
        CALLS_MAX
    );
    // Each call is the child of the previous one, as in a message cycle.
    let spans = (1..5_000).map(|it| span(&format!("{it}<{} a {it}+1", it - 1)));
    let way = CallTree::new("id", spans.collect(), vec![]);
    assert_eq!(way.calls.len(), DEPTH_MAX as usize);
}
