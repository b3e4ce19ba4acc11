//! Renders the cluster for a terminal of a given size.

use super::stats::{ClusterStats, Row, Status};
use crate::cli::output::{self, Style, TextStyle};
use crate::cli::table::{Cell, Table};
use bookshop_admin::QueueSize;
use std::cmp::Reverse;

/// The sort order of services.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    Rate,
    Errors,
    Latency,
    Cpu,
    Memory,
    Name,
}

/// The key and label of each sort order.
const ORDERS: [(char, &str, Order); 6] = [
    ('r', "rate", Order::Rate),
    ('e', "errors", Order::Errors),
    ('l', "latency", Order::Latency),
    ('c', "cpu", Order::Cpu),
    ('m', "memory", Order::Memory),
    ('n', "name", Order::Name),
];

/// Maximum number of problems shown. `status` shows all.
const PROBLEMS_MAX: usize = 3;

impl Order {
    /// Returns the sort order for a key.
    pub(super) fn of(key: char) -> Option<Self> {
        let known = ORDERS.into_iter().find(|(own, ..)| *own == key);
        known.map(|(.., order)| order)
    }

    fn sort(self, rows: &mut [Row]) {
        // Convert to thousandths, because floats do not implement `Ord`.
        let size = |value: f64| Reverse((value * 1000.0) as u64);
        match self {
            Self::Rate => rows.sort_by_key(|row| size(row.rate)),
            Self::Errors => rows.sort_by_key(|row| size(row.errors)),
            Self::Latency => rows.sort_by_key(|row| Reverse(row.p99_us)),
            Self::Cpu => rows.sort_by_key(|row| size(row.cores)),
            Self::Memory => rows.sort_by_key(|row| Reverse(row.memory_bytes)),
            Self::Name => rows.sort_by(|a, b| a.name.cmp(&b.name)),
        }
    }
}

/// The view's sort order, scroll position and style.
pub(super) struct View {
    pub order: Order,
    /// Number of table lines scrolled off the top.
    skipped: usize,
    style: Style,
}

impl View {
    /// Creates a view that shows the busiest services first.
    pub(super) fn new(style: Style) -> Self {
        Self {
            order: Order::Rate,
            skipped: 0,
            style,
        }
    }

    /// Scrolls up one line.
    pub(super) fn up(&mut self) {
        self.skipped = self.skipped.saturating_sub(1);
    }

    /// Scrolls down one line.
    pub(super) fn down(&mut self) {
        self.skipped += 1;
    }

    /// Renders the lines, clipped to the terminal's size.
    pub(super) fn lines(
        &mut self,
        figures: &ClusterStats,
        (columns, rows): (usize, usize),
    ) -> Vec<String> {
        let mut head = Vec::new();
        let mut body = Vec::new();
        if let Some(answer) = &figures.answer {
            head.push(self.summary(&answer.status, figures));
            let problems = answer.status.problems.iter().take(PROBLEMS_MAX);
            head.extend(problems.map(|it| {
                let about = self.style.bad(&format!("{}:", it.about));
                format!(
                    "{about} {}",
                    self.style.paint(TextStyle::Plain, &it.message)
                )
            }));
            head.extend(answer.queues.iter().map(|it| self.queue(it)));
            head.push(String::new());
            let mut services = figures.rows.clone();
            self.order.sort(&mut services);
            body.extend(table(&services).lines(self.style));
            if !answer.status.groups.is_empty() {
                body.push(String::new());
                body.extend(groups(&answer.status).lines(self.style));
            }
        }
        if let Some(problem) = &figures.problem {
            head.insert(0, self.style.bad(problem));
        }
        let room = rows.saturating_sub(head.len() + 1);
        self.skipped = self.skipped.min(body.len().saturating_sub(room));
        let shown = body.into_iter().skip(self.skipped).take(room);
        head.extend(shown);
        head.truncate(rows.saturating_sub(1));
        head.push(self.keys());
        head.iter().map(|line| fitted(line, columns)).collect()
    }

    fn summary(&self, status: &Status, figures: &ClusterStats) -> String {
        let hosts = status.hosts.iter().map(|host| {
            let paint = match host.state.as_str() {
                "running" => TextStyle::Good,
                _ => TextStyle::Bad,
            };
            self.style
                .paint(paint, &format!("{} {}", host.name, host.state))
        });
        let sum = |of: fn(&Row) -> f64| figures.rows.iter().map(of).sum::<f64>();
        format!(
            "{}  {}  {:.0} calls/s, {:.0} failed",
            self.style.bold(&status.cluster),
            hosts.collect::<Vec<_>>().join(", "),
            sum(|row| row.rate),
            sum(|row| row.errors),
        )
    }

    fn queue(&self, queue: &QueueSize) -> String {
        let count = |(kind, count): (&String, &u64)| {
            let paint = match kind.as_str() {
                "dead" if *count > 0 => TextStyle::Bad,
                _ => TextStyle::Plain,
            };
            self.style.paint(paint, &format!("{count} {kind}"))
        };
        let counts: Vec<String> = queue.entries.iter().map(count).collect();
        format!("{}: {}", self.style.bold(&queue.service), counts.join(", "))
    }

    fn keys(&self) -> String {
        let keys = ORDERS.map(|(key, name, order)| {
            let text = format!("{key} {name}");
            match order == self.order {
                true => self.style.bold(&text),
                false => self.style.paint(TextStyle::Dim, &text),
            }
        });
        let other = self.style.paint(TextStyle::Dim, "↑↓ scroll  q quit");
        format!("{}  {other}", keys.join("  "))
    }
}

fn table(rows: &[Row]) -> Table {
    let mut table = Table::new(&[
        "SERVICE",
        ">CALLS/S",
        ">FAILED/S",
        ">P50",
        ">P99",
        ">CPU",
        ">MEMORY",
        "STATE",
    ]);
    let time = |time: Option<u64>| time.map_or_else(|| "-".to_owned(), output::microseconds);
    for row in rows {
        let failed = match row.errors > 0.0 {
            true => TextStyle::Bad,
            false => TextStyle::Dim,
        };
        let state = match row.state.as_str() {
            "running" => TextStyle::Dim,
            "failed" => TextStyle::Bad,
            _ => TextStyle::Warn,
        };
        table.row([
            row.name.as_str().into(),
            format!("{:.1}", row.rate).into(),
            Cell::new(failed, format!("{:.1}", row.errors)),
            time(row.p50_us).into(),
            time(row.p99_us).into(),
            format!("{:.0} %", row.cores * 100.0).into(),
            output::size(row.memory_bytes).into(),
            Cell::new(state, row.state.as_str()),
        ]);
    }
    table
}

fn groups(status: &Status) -> Table {
    let mut table = Table::new(&["STATE OF", "LEADER", ">TERM", ">POSITION", "BEHIND"]);
    for group in &status.groups {
        let newest = group.newest();
        let behind = group.replicas.iter().filter_map(|replica| {
            let host = &replica.host;
            match replica.applied {
                Some(applied) if applied == newest => None,
                Some(applied) => Some(format!("{host} -{}", newest.saturating_sub(applied))),
                None => Some(format!("{host} {}", replica.role)),
            }
        });
        let behind = behind.collect::<Vec<_>>().join(", ");
        let leader = match &group.leader {
            Some(leader) => Cell::new(TextStyle::Good, leader.as_str()),
            None => Cell::new(TextStyle::Bad, "none"),
        };
        table.row([
            group.service.as_str().into(),
            leader,
            group.term.to_string().into(),
            newest.to_string().into(),
            Cell::new(TextStyle::Warn, behind),
        ]);
    }
    table
}

/// Truncates a line to `columns`, not counting escape sequences.
fn fitted(line: &str, columns: usize) -> String {
    let (mut text, mut column, mut rest) = (String::new(), 0, line.chars());
    while let Some(character) = rest.next() {
        if character == '\u{1b}' {
            text.push(character);
            // An escape sequence ends with a letter and has no width.
            for part in rest.by_ref() {
                text.push(part);
                if part.is_ascii_alphabetic() {
                    break;
                }
            }
        } else if column < columns {
            text.push(character);
            column += 1;
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::top::stats::ClusterSample;
    use expect_test::expect;
    use serde_json::json;
    use std::time::Duration;

    fn figures() -> ClusterStats {
        let service = |name: &str, calls: u64, p99_us: u64| {
            json!({ "name": name, "state": "running", "calls": calls, "errors": calls / 10,
                "recent": { "p50_us": 80, "p99_us": p99_us }, "counters": { "cpu_ns": calls * 1_000_000, "memory_bytes": 3 << 20,
                "instances": 0, "commands": 0, "consensus_steps": 0, "consensus_messages": 0, "messages_delivered": 0 } })
        };
        let answer = |calls: u64| {
            ClusterSample {
            status: serde_json::from_value(json!({
                "cluster": "shop",
                "problems": [{ "about": "payment", "message": "it fails", "remedy": "" }],
                "hosts": [{ "name": "alpha", "state": "running" }, { "name": "beta", "state": "stopped" }],
                "services": [service("payment", 0, 9_000), service("orders", calls, 900)],
                "groups": [{ "service": "orders", "partition": 0, "leader": "alpha", "term": 3, "replicas": [
                    { "host": "alpha", "role": "leader", "applied": 12, "state_hash": null },
                    { "host": "beta", "role": "unreachable", "applied": null, "state_hash": null },
                ] }],
            }))
            .expect("a status"),
            queues: serde_json::from_value(json!([{ "service": "order-queue", "entries": { "ready": 4, "dead": 1 } }])).expect("queues"),
        }
        };
        let mut figures = ClusterStats::default();
        figures.add(answer(0), Duration::from_secs(1));
        figures.add(answer(100), Duration::from_secs(2));
        figures
    }

    #[test]
    fn the_busiest_service_is_first() {
        let mut view = View::new(Style::PLAIN);
        expect![[r#"
            shop  alpha running, beta stopped  100 calls/s, 10 failed
            payment: it fails
            order-queue: 1 dead, 4 ready

            SERVICE  CALLS/S  FAILED/S    P50      P99   CPU   MEMORY  STATE
            orders     100.0      10.0  80 us   900 us  10 %  3.0 MiB  running
            payment      0.0       0.0  80 us  9.00 ms   0 %  3.0 MiB  running

            STATE OF  LEADER  TERM  POSITION  BEHIND
            orders    alpha      3        12  beta unreachable
            r rate  e errors  l latency  c cpu  m memory  n name  ↑↓ scroll  q quit"#]]
        .assert_eq(&view.lines(&figures(), (100, 40)).join("\n"));
        view.order = Order::of('l').expect("a key");
        let lines = view.lines(&figures(), (100, 40));
        assert!(lines[5].starts_with("payment"), "{lines:?}");
        assert_eq!(Order::of('x'), None);
    }

    #[test]
    fn it_fits_into_any_terminal() {
        let figures = figures();
        for size in [(0, 0), (1, 1), (20, 3), (33, 7), (80, 24)] {
            let mut view = View::new(Style::of_terminal());
            for _ in 0..50 {
                view.down();
                let lines = view.lines(&figures, size);
                assert!(lines.len() <= size.1.max(1), "{size:?}: {lines:?}");
                for line in lines {
                    let shown = crate::cli::top::view::fitted(&line, usize::MAX);
                    let looks = shown.matches('\u{1b}').count();
                    assert!(shown.chars().count() <= size.0 + looks * 5, "{line:?}");
                }
            }
            view.up();
        }
    }
}
