//! Three hosts with databases, and clients that use them through the pooled `sql` fixture.

use crate::cluster::Cluster;
use crate::cluster_file::{ClusterFile, Draft};
use crate::replicas_host::{HOSTS, Hosts};
use crate::scale::Scale;
use crate::sql_client::{self, Exchange};
use crate::sql_table::{SCHEMA, Table, Work};
use crate::state_load::Load;
use crate::{Outcome, paths};
use bookshop_host::client::{CallOptions, Client};
use bookshop_os::{Os, task};
use serde_json::{Value, json};
use std::net::SocketAddr;

/// Running hosts with one database and one application for each table.
pub struct Databases {
    /// The hosts.
    pub hosts: Hosts,
    /// Restarted hosts read the file, so it must outlive them.
    _file: ClusterFile,
}

impl Databases {
    /// Starts the hosts empty, and fills the tables.
    ///
    /// # Errors
    /// The fixture is not built, the hosts do not start, or a statement fails.
    pub fn start(scale: &Scale, tables: &[Table]) -> Outcome<Self> {
        let mut text = "[cluster]\nname = \"replicas\"\n".to_owned();
        text.extend(HOSTS.map(|host| format!("[[host]]\nname = {host:?}\n")));
        let wasm = paths::guest("fixture-sql")?;
        for Table {
            name, has_lease, ..
        } in tables
        {
            text += &format!(
                "[database.{name}]\nreplicas = 3\nread-lease = {has_lease}\nlimits = {{ storage = \"4GiB\" }}\n[service.{name}-app]\nwasm = {wasm:?}\ndatabases = {{ default = {name:?} }}\nlimits = {{ time = \"60s\" }}\n"
            );
        }
        let file = Draft::of(&text)?.pooled().write()?;
        paths::forget(&HOSTS)?;
        Cluster::prepare(&scale.program, &file)?;
        let names = tables.iter().map(|table| table.name);
        let hosts = Hosts::start_groups(&scale.program, &file, names)?;
        let databases = Self { hosts, _file: file };
        for table in tables {
            for statement in std::iter::once(SCHEMA.to_owned()).chain(table.fill()) {
                databases.query(table, &statement)?;
            }
        }
        Ok(databases)
    }

    /// Returns the `api` address of the host that leads a table's database.
    ///
    /// # Errors
    /// There is no leader.
    pub fn leader(&self, table: &Table) -> Outcome<SocketAddr> {
        Ok(self.hosts.addresses()[self.hosts.settled(table.name)?.leader].api)
    }

    /// Runs a statement, and returns its rows.
    ///
    /// # Errors
    /// The statement fails.
    pub fn query(&self, table: &Table, text: &str) -> Outcome<Value> {
        let statement = json!({ "text": text, "parameters": [], "names": [] });
        let arguments = json!(["default", [{ "query": statement }]]);
        let (api, service) = (self.leader(table)?, format!("{}-app", table.name));
        let results = task::runtime()?.block_on(async {
            let (client, options) = (
                Client::connect(api, &Os::real()).await?,
                CallOptions::default(),
            );
            client
                .call_json(&service, "run", &arguments, &options)
                .await
        })?;
        let rows = results[0]["ok"][0].get("rows").cloned();
        Ok(rows.ok_or_else(|| format!("{text}: {results}"))?)
    }

    /// Measures `clients` clients that call the host at `api`.
    ///
    /// # Errors
    /// A call fails or returns a wrong result.
    pub fn load(
        &self,
        api: SocketAddr,
        table: Table,
        work: Work,
        clients: usize,
        scale: &Scale,
    ) -> Outcome<Load> {
        let server = (api, &self.hosts.pids()?[..]);
        sql_client::load(Fixture(table, work), server, (clients, clients), scale)
    }
}

/// A call of the `sql` fixture, in JSON.
#[derive(Clone, Copy)]
struct Fixture(Table, Work);

impl Exchange for Fixture {
    fn request(self, number: u64) -> (&'static str, String, String) {
        let Self(table, work) = self;
        let function = match work {
            Work::Insert => "insert",
            Work::Get => "get",
            Work::Scan => "scan",
            Work::Aggregate => "aggregate",
        };
        let path = format!("/call/{}-app/{function}", table.name);
        let arguments = Value::from(table.arguments(work, number));
        ("POST", path, arguments.to_string())
    }

    fn is_done(self, body: &str) -> Outcome<bool> {
        let Self(table, work) = self;
        let response: Value = serde_json::from_str(body)?;
        match (work, response["result"].get("ok")) {
            (Work::Insert, Some(Value::Null)) | (Work::Get, Some(Value::String(_))) => {}
            (Work::Scan | Work::Aggregate, Some(Value::Number(bytes))) => {
                table.check_scan(bytes.as_i64().unwrap_or(-1))?;
            }
            _ => return Err(format!("{work:?} returned {body}").into()),
        }
        Ok(true)
    }
}
