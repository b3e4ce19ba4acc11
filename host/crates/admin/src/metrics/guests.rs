//! Metrics that services record through `bookshop:platform/telemetry`.

use bookshop_telemetry::exposition::Page;
use bookshop_telemetry::metrics::{Kind, MetricError, MetricSnapshot, Value};
use bookshop_telemetry::{Metrics, ServiceLog};
use std::collections::BTreeMap;

/// Prefix for guest metric names, which prevents collisions with host metrics.
const PREFIX: &str = "bookshop_guest_";
const HELP: &str = "Recorded by the code of services.";

/// A service's name, its metrics, and the log that receives its metric errors.
pub(super) type Service<'a> = (&'a str, &'a Metrics, &'a ServiceLog);

/// Writes the metrics of all services. Metrics with the same name form one family, so they must
/// have the same kind as in the first service that uses the name.
pub(super) fn own<'a>(page: &mut Page, services: impl Iterator<Item = Service<'a>>) {
    let mut families = BTreeMap::<String, (Kind, Vec<(&str, MetricSnapshot)>)>::new();
    for (service, metrics, log) in services {
        for metric in metrics.snapshot() {
            let family = families.entry(metric.name.clone());
            let (kind, members) = family.or_insert_with(|| (metric.kind, Vec::new()));
            if *kind == metric.kind {
                members.push((service, metric));
                continue;
            }
            let error = MetricError::OtherService(metric.name, *kind);
            if metrics.is_new(&error) {
                log.warn(&error.to_string());
            }
        }
    }
    for (name, (kind, members)) in &families {
        let name = format!("{PREFIX}{name}");
        let mut family = match kind {
            Kind::Counter => page.counter(&name, HELP),
            Kind::Gauge => page.gauge(&name, HELP),
            Kind::Histogram => page.histogram(&name, HELP),
        };
        for (service, metric) in members {
            for (values, value) in &metric.series {
                let own = metric.labels.iter().zip(values);
                let own = own.map(|(label, value)| (label.as_str(), value.as_str()));
                let labels: Vec<(&str, &str)> =
                    [("service", *service)].into_iter().chain(own).collect();
                match value {
                    Value::Count(count) => family.is(&labels, count),
                    Value::Number(number) => family.is(&labels, number),
                    Value::Distribution {
                        bounds,
                        counts,
                        sum,
                    } => family.had(&labels, bounds, counts, *sum),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_os::Os;
    use bookshop_telemetry::Log;
    use bookshop_telemetry::metrics::Change;
    use expect_test::expect;
    use std::sync::Arc;

    #[test]
    fn services_share_a_metric_if_it_is_of_one_kind() {
        let log = Log::silent("test", Arc::clone(&Os::real().clock));
        let log = ServiceLog::new(log, "any".into(), 10);
        let (one, other) = (Metrics::default(), Metrics::default());
        let labels = || vec![("result".to_owned(), "approved".to_owned())];
        for (metrics, name, change) in [
            (&one, "orders", Change::Count(2)),
            (&other, "orders", Change::Count(3)),
            (&one, "size", Change::Set(1.5)),
            (&other, "size", Change::Observe(1.0)),
        ] {
            assert_eq!(metrics.record(name, labels(), change), Ok(()));
        }
        let mut page = Page::default();
        own(
            &mut page,
            [("a", &one, &log), ("b", &other, &log)].into_iter(),
        );
        expect![[r#"
            # HELP bookshop_guest_orders_total Recorded by the code of services.
            # TYPE bookshop_guest_orders_total counter
            bookshop_guest_orders_total{service="a",result="approved"} 2
            bookshop_guest_orders_total{service="b",result="approved"} 3
            # HELP bookshop_guest_size Recorded by the code of services.
            # TYPE bookshop_guest_size gauge
            bookshop_guest_size{service="a",result="approved"} 1.5
        "#]]
        .assert_eq(&page.into_text());
    }
}
