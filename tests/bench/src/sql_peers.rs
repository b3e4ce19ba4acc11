//! The baselines of the `sql` benchmark: three nodes of dqlite, and plain SQLite on a file.

use crate::cluster_file::free_addresses;
use crate::replicas_peers::Servers;
use crate::scale::Scale;
use crate::sql_client::{self, Exchange};
use crate::sql_table::{SCHEMA, Table, Work};
use crate::state_load::{self, Load};
use crate::{Outcome, paths};
use bookshop_os::task;
use rusqlite::{Connection, params_from_iter};
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use tokio::sync::Mutex;

const NODES: usize = 3;
/// The database that `dqlite-demo` uses.
const DATABASE: &str = "demo";

/// Three `dqlite-demo` processes. Each is a dqlite node with a small HTTP application.
pub struct Dqlite {
    servers: Servers,
    apis: Vec<SocketAddr>,
    nodes: Vec<SocketAddr>,
    table: Table,
}

impl Dqlite {
    /// Returns whether Debian's `go-dqlite` is installed.
    #[must_use]
    pub fn is_installed() -> bool {
        let runs = |program| Command::new(program).arg("--help").output().is_ok();
        runs("dqlite") && runs("dqlite-demo")
    }

    /// Starts three voters with default settings, and fills the table.
    ///
    /// # Errors
    /// They do not start.
    pub fn start(table: Table) -> Outcome<Self> {
        let (apis, nodes) = (free_addresses(NODES)?, free_addresses(NODES)?);
        let mut servers = Servers::new()?;
        for (api, node) in apis.iter().zip(&nodes) {
            let mut command = Command::new("dqlite-demo");
            command.args(["--api", &api.to_string(), "--db", &node.to_string()]);
            command.arg("--dir").arg(&servers.folder);
            if *node != nodes[0] {
                command.args(["--join", &nodes[0].to_string()]);
            }
            servers.running.push(Some(Servers::spawn(&mut command)?));
            // A node listens once it has joined and taken its role.
            servers.until_listening(&apis)?;
        }
        let dqlite = Self {
            servers,
            apis,
            nodes,
            table,
        };
        // With fewer voters, a write would be durable on fewer disks than the host's.
        let members = dqlite.shell(".cluster")?;
        if members.matches("voter").count() != NODES {
            return Err(format!("dqlite does not have {NODES} voters: {members}").into());
        }
        for statement in table.fill() {
            dqlite.shell(&statement)?;
        }
        Ok(dqlite)
    }

    fn shell(&self, line: &str) -> Outcome<String> {
        let nodes: Vec<_> = self.nodes.iter().map(SocketAddr::to_string).collect();
        let arguments = ["--servers", &nodes.join(","), DATABASE, line];
        let output = Command::new("dqlite").args(arguments).output()?;
        match output.status.success() {
            true => Ok(String::from_utf8(output.stdout)?),
            false => Err(format!("dqlite: {}", String::from_utf8_lossy(&output.stderr)).into()),
        }
    }

    /// Measures `clients` clients at the leader, with at most `in_flight` requests at a time.
    ///
    /// dqlite refuses a write while another is being replicated, so a client repeats it.
    ///
    /// # Errors
    /// A request fails for another reason.
    pub fn load(
        &self,
        work: Work,
        clients: usize,
        in_flight: usize,
        scale: &Scale,
    ) -> Outcome<Load> {
        let leader: SocketAddr = self.shell(".leader")?.trim().parse()?;
        let place = self.nodes.iter().position(|node| *node == leader);
        let api = self.apis[place.ok_or("dqlite's leader is not one of its nodes")?];
        let server = (api, &self.servers.pids()[..]);
        sql_client::load(Demo(self.table, work), server, (clients, in_flight), scale)
    }
}

/// An operation of `dqlite-demo`.
#[derive(Clone, Copy)]
struct Demo(Table, Work);

impl Exchange for Demo {
    fn request(self, number: u64) -> (&'static str, String, String) {
        let mut arguments = self.0.arguments(self.1, number).into_iter();
        let path = format!("/{}", arguments.next().unwrap_or_default());
        match arguments.next() {
            Some(value) => ("PUT", path, value),
            None => ("GET", path, String::new()),
        }
    }

    fn is_done(self, body: &str) -> Outcome<bool> {
        // The application reports errors in the body, with status 200.
        match body.strip_prefix("Error") {
            None => Ok(true),
            Some(error) if error.contains("database is locked") => Ok(false),
            Some(error) => Err(format!("dqlite{error}").into()),
        }
    }
}

/// The same table in a file, with SQLite's default settings, in this process.
pub struct Plain {
    connection: Arc<Mutex<Connection>>,
    table: Table,
}

impl Plain {
    /// Creates the file and fills the table.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn create(table: Table) -> Outcome<Self> {
        let connection = Connection::open(paths::data()?.join("plain.sqlite"))?;
        connection.execute_batch(&format!("DROP TABLE IF EXISTS model; {SCHEMA}"))?;
        for statement in table.fill() {
            connection.execute_batch(&statement)?;
        }
        let connection = Arc::new(Mutex::new(connection));
        Ok(Self { connection, table })
    }

    /// Measures range scans, which are aggregates unless `work` is [`Work::Scan`].
    ///
    /// # Errors
    /// A statement fails or returns a wrong result.
    pub fn load(&self, work: Work, scale: &Scale) -> Outcome<Load> {
        let (connection, table) = (Arc::clone(&self.connection), self.table);
        let operation = move |number| {
            let (connection, bounds) = (Arc::clone(&connection), table.arguments(work, number));
            async move { table.check_scan(scan(&*connection.lock().await, work, &bounds)?) }
        };
        let pids = [std::process::id()];
        let load = state_load::closed_loop(
            vec![operation],
            &pids,
            scale.warm_up / 4,
            scale.in_process_run,
        );
        task::runtime()?.block_on(load)
    }
}

/// Does what the fixture's `scan` or `aggregate` does.
fn scan(connection: &Connection, work: Work, bounds: &[String]) -> Outcome<i64> {
    let prepare = |columns| {
        connection.prepare_cached(&format!(
            "SELECT {columns} FROM model WHERE key >= ? AND key < ?"
        ))
    };
    let bounds = params_from_iter(bounds);
    if work != Work::Scan {
        return Ok(prepare("sum(length(value))")?.query_row(bounds, |row| row.get(0))?);
    }
    let rows: Vec<(String, String)> = prepare("key, value")?
        .query_map(bounds, |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect::<Result<_, _>>()?;
    Ok(rows.iter().map(|(_, value)| value.len() as i64).sum())
}
