//! Replicated SQL on three hosts, compared with dqlite, with plain SQLite, and with itself at ten
//! times the rows.

use crate::report::{Report, Row, grouped};
use crate::scale::Scale;
use crate::sql_host::Databases;
use crate::sql_peers::{Dqlite, Plain};
use crate::sql_table::{Table, Work};
use crate::state_load::{self, Load};
use crate::{Outcome, process};

const ROWS: u32 = 100_000;
const VALUE_BYTES: u64 = 100;
/// The operations and their client counts. Inserts are last, because they change the tables.
const CASES: [(&str, Work, usize); 6] = [
    ("range scan, rows to the guest", Work::Scan, 1),
    ("range scan, aggregate", Work::Aggregate, 1),
    ("point read", Work::Get, 1),
    ("point read", Work::Get, 64),
    ("insert", Work::Insert, 1),
    ("insert", Work::Insert, 64),
];

const HOST: &str = "host";
const LARGER: &str = "host, 10 × the rows";
const UNLEASED: &str = "host, without read-lease";
const PLAIN: &str = "plain SQLite";
const DQLITE: &str = "dqlite";
const DQLITE_QUEUED: &str = "dqlite, clients take turns";

/// A required ratio of two rates.
enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Goal {
    fn row(&self, what: String, clients: usize, ratio: f64) -> Row {
        let (required, is_met) = match *self {
            Self::AtLeast(bound) => (format!("at least {bound}"), ratio >= bound),
            Self::AtMost(bound) => (format!("at most {bound}"), ratio <= bound),
        };
        let row = Row::new(what).count("clients", clients);
        let row = row.number("ratio", ratio, 2).text("required", required);
        row.text("met", if is_met { "yes" } else { "no" })
    }
}

/// The systems under measurement, which all hold the same table.
struct Systems {
    tables: [Table; 3],
    databases: Databases,
    plain: Plain,
    dqlite: Option<Dqlite>,
}

impl Systems {
    /// Runs one case on each system that takes part in it.
    fn round(
        &self,
        work: Work,
        clients: usize,
        scale: &Scale,
    ) -> Outcome<Vec<(&'static str, Load)>> {
        let host = |table: Table| {
            let leader = self.databases.leader(&table)?;
            self.databases.load(leader, table, work, clients, scale)
        };
        let mut loads = vec![(HOST, host(self.tables[0])?)];
        if matches!(work, Work::Scan | Work::Aggregate) {
            loads.push((PLAIN, self.plain.load(work, scale)?));
            return Ok(loads);
        }
        loads.push((LARGER, host(self.tables[1])?));
        if work == Work::Get {
            loads.push((UNLEASED, host(self.tables[2])?));
        }
        if let Some(dqlite) = &self.dqlite {
            loads.push((DQLITE, dqlite.load(work, clients, clients, scale)?));
            if clients > 1 {
                // dqlite runs one write at a time, and its application keeps two idle connections.
                let in_flight = if work == Work::Insert { 1 } else { 2 };
                loads.push((DQLITE_QUEUED, dqlite.load(work, clients, in_flight, scale)?));
            }
        }
        Ok(loads)
    }
}

/// Measures all cases, alternating between the systems.
///
/// # Errors
/// The fixture is not built, a system does not start, or an operation fails.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    let rows = u64::from(scale.amount(ROWS));
    let tables = [
        ("small", 1, true),
        ("large", 10, true),
        ("unleased", 1, false),
    ];
    let tables = tables.map(|(name, factor, has_lease)| Table {
        name,
        rows: factor * rows,
        has_lease,
        value_bytes: VALUE_BYTES,
    });
    let dqlite = Dqlite::is_installed().then(|| Dqlite::start(tables[0]));
    if dqlite.is_none() {
        report.note("dqlite was skipped: install it with `apt-get install go-dqlite`.");
    }
    let systems = Systems {
        tables,
        dqlite: dqlite.transpose()?,
        databases: Databases::start(scale, &tables)?,
        plain: Plain::create(tables[0])?,
    };
    let [rows, scanned] = [rows, tables[0].scan_rows()].map(|count| grouped(count as f64, 0));
    report.begin(
        "sql",
        &format!("Three replicas of {rows} rows with values of {VALUE_BYTES} bytes; a range has {scanned} rows"),
    );
    let mut goals = Vec::new();
    for (what, work, clients) in CASES {
        let mut loads = Vec::new();
        for _ in 0..scale.rounds {
            loads.extend(systems.round(work, clients, scale)?);
        }
        let mut rate = |system: &str| {
            let own = loads.extract_if(.., |(name, _)| *name == system);
            let (load, spread) = state_load::median(own.map(|(_, load)| load).collect())?;
            let row = Row::new(format!("{what}: {system}")).count("clients", clients);
            report.row(&state_load::cells(row, &load, spread));
            Some(load.rate)
        };
        let host = rate(HOST).ok_or("there must be at least one round")?;
        // This row has no goal.
        rate(UNLEASED);
        let mut add = |goal: Goal, how: &str, ratio: Option<f64>| {
            goals.extend(ratio.map(|ratio| goal.row(format!("{what}: {how}"), clients, ratio)));
        };
        add(
            Goal::AtMost(3.0),
            "time over plain SQLite's",
            rate(PLAIN).map(|it| it / host),
        );
        add(
            Goal::AtMost(1.5),
            "slowdown at 10 × the rows",
            rate(LARGER).map(|it| host / it),
        );
        let best = [DQLITE, DQLITE_QUEUED]
            .into_iter()
            .filter_map(rate)
            .reduce(f64::max);
        let faster = Goal::AtLeast(if work == Work::Insert { 1.5 } else { 2.0 });
        add(faster, "rate over dqlite's best", best.map(|it| host / it));
    }
    report.begin("sql-goals", "Ratios of the rates above");
    goals.iter().for_each(|row| report.row(row));
    systems.databases.hosts.stop()
}

/// Measures each host's peak memory while it fills, reads and writes a database of 1 GiB.
///
/// # Errors
/// The fixture is not built, the hosts do not start, or an operation fails.
pub fn memory(scale: &Scale, report: &mut Report) -> Outcome {
    // A row fills one page of 1 KiB. Scaled down twice, because a twentieth is still slow.
    let table = Table {
        name: "huge",
        rows: u64::from(scale.amount(scale.amount(1 << 20))),
        value_bytes: 900,
        has_lease: true,
    };
    let databases = Databases::start(scale, &[table])?;
    for (work, clients) in [(Work::Aggregate, 1), (Work::Get, 64), (Work::Insert, 64)] {
        for host in databases.hosts.addresses() {
            databases.load(host.api, table, work, clients, scale)?;
        }
    }
    let pragma = |name| -> Outcome<f64> {
        let rows = databases.query(&table, &format!("PRAGMA {name}"))?;
        Ok(rows[0][0]["integer"]
            .as_f64()
            .ok_or("the pragma returned no number")?)
    };
    let size = grouped(
        pragma("page_count")? * pragma("page_size")? / f64::from(1 << 20),
        0,
    );
    report.begin(
        "sql-memory",
        &format!("Peak resident memory with a database of {size} MiB; at most 300 MiB is required"),
    );
    for (host, pid) in databases
        .hosts
        .addresses()
        .iter()
        .zip(databases.hosts.pids()?)
    {
        report.row(&Row::new(&host.name).number("peak MiB", process::peak_mib(pid)?, 0));
    }
    databases.hosts.stop()
}
