use super::*;

fn labels(labels: &[(&str, &str)]) -> Labels {
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    labels.iter().map(owned).collect()
}

/// Returns a metric's series, keyed by label values.
fn series(metrics: &Metrics, name: &str) -> Vec<(String, Value)> {
    let found = metrics.snapshot().into_iter().find(|it| it.name == name);
    let series = found.expect("the metric exists").series.into_iter();
    let joined = |(values, value): (Vec<String>, Value)| (values.join(" "), value);
    series.map(joined).collect()
}

#[test]
fn each_kind_keeps_what_it_is_told() {
    let metrics = Metrics::default();
    let record = |name: &str, change: Change| {
        let recorded = metrics.record(name, Vec::new(), change);
        recorded.expect("the change is valid");
    };
    record("orders", Change::Count(2));
    record("orders_total", Change::Count(3));
    record("running", Change::Add(3));
    record("running", Change::Add(-1));
    record("left", Change::Set(7.5));
    record("left", Change::Add(1));
    for value in [0.0, 1.0, 1.5, 3e9] {
        record("size", Change::Observe(value));
    }
    let only = |name: &str| series(&metrics, name).remove(0).1;
    assert_eq!(only("orders_total"), Value::Count(5));
    assert_eq!(only("running"), Value::Number(2.0));
    assert_eq!(only("left"), Value::Number(8.5));
    let Value::Distribution { counts, sum, .. } = only("size") else {
        panic!("expected a histogram");
    };
    assert_eq!((counts[0], counts[1], counts[2]), (2, 1, 0));
    assert_eq!((counts.last(), sum), (Some(&1), 3e9 + 2.5));
}

#[test]
fn labels_are_the_same_in_any_order_and_say_nothing_of_customers() {
    let metrics = Metrics::default();
    for pairs in [
        [("a", "1"), ("b", "ann@example.org")],
        [("b", "bob@example.org"), ("a", "1")],
    ] {
        let recorded = metrics.record("orders", labels(&pairs), Change::Count(1));
        assert_eq!(recorded, Ok(()));
    }
    let expected = ("1 [e-mail]".to_owned(), Value::Count(2));
    assert_eq!(series(&metrics, "orders_total"), [expected]);
}

#[track_caller]
fn check(name: &str, pairs: &[(&str, &str)], change: Change, expected: &str) {
    let metrics = Metrics::default();
    let before = metrics.record("known", labels(&[("a", "1")]), Change::Count(1));
    assert_eq!(before, Ok(()));
    let error = metrics.record(name, labels(pairs), change);
    let error = error.expect_err("the change should be rejected");
    assert!(error.to_string().contains(expected), "{error}");
    assert!(metrics.is_new(&error) && !metrics.is_new(&error));
    assert_eq!(metrics.snapshot().len(), 1);
}

#[test]
fn what_is_wrong_is_named_and_told_once() {
    const ONE: Change = Change::Count(1);
    check("", &[], ONE, "\"\"");
    check("9lives", &[], ONE, "9lives");
    check("orders of ann@example.org", &[], ONE, "orders of [e-mail]");
    check("size_sum", &[], Change::Observe(1.0), "size_sum");
    check("a", &[("service", "x")], ONE, "service");
    check("a", &[("b", "1"), ("b", "2")], ONE, "\"b\"");
    check("a", &[("__b", "1")], ONE, "__b");
    check("known", &[], ONE, "[a]");
    check("known", &[("a", "1")], Change::Add(1), "a counter");
    check("a", &[], Change::Set(f64::NAN), "not finite");
    check("a", &[], Change::Observe(-1.0), "negative");
}

#[test]
fn further_series_are_one_and_further_metrics_none() {
    let metrics = Metrics::default();
    let mut refused = 0;
    for number in 0..SERIES_MAX + 10 {
        let pairs = labels(&[("number", &number.to_string())]);
        match metrics.record("many", pairs, Change::Count(1)) {
            Ok(()) => {}
            Err(MetricError::TooManySeries) => refused += 1,
            Err(error) => panic!("{error}"),
        }
    }
    let all = series(&metrics, "many_total");
    assert_eq!((refused, all.len()), (10, SERIES_MAX + 1));
    assert!(all.contains(&(OTHERS.to_owned(), Value::Count(10))));
    for number in 1..METRICS_MAX {
        let recorded = metrics.record(&format!("m{number}"), Vec::new(), Change::Add(1));
        assert_eq!(recorded, Ok(()));
    }
    let beyond = metrics.record("beyond", Vec::new(), Change::Add(1));
    assert_eq!(beyond, Err(MetricError::TooMany));
}
