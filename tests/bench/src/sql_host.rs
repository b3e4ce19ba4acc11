//! Three hosts with databases, and clients that use them through the pooled `sql` fixture.

use crate::cluster::Cluster;
use crate::cluster_file::{ClusterFile, Draft};
use crate::replicas_host::{HOSTS, Hosts};
use crate::scale::Scale;
use crate::sql_table::{SCHEMA, Table, Work};
use crate::state_host::good;
use crate::state_load::{self, CONNECTIONS, Load};
use crate::{Outcome, paths};
use bookshop_host::client::{CallOptions, Client, Val};
use bookshop_os::{Os, task};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;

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
        for Table { name, .. } in tables {
            text += &format!(
                "[database.{name}]\nreplicas = 3\nlimits = {{ storage = \"4GiB\" }}\n[service.{name}-app]\nwasm = {wasm:?}\ndatabases = {{ default = {name:?} }}\nlimits = {{ time = \"60s\" }}\n"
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
        let pids = self.hosts.pids()?;
        let name = match work {
            Work::Insert => "insert",
            Work::Get => "get",
            Work::Scan => "scan",
            Work::Aggregate => "aggregate",
        };
        task::runtime()?.block_on(async {
            let mut functions = Vec::new();
            for _ in 0..CONNECTIONS.min(clients) {
                let client = Client::connect(api, &Os::real()).await?;
                functions.push(Arc::new(
                    client
                        .function(&format!("{}-app", table.name), name)
                        .await?,
                ));
            }
            let operations = functions.into_iter().cycle().take(clients).map(|function| {
                move |number| {
                    let function = Arc::clone(&function);
                    async move {
                        let arguments: Vec<_> = table
                            .arguments(work, number)
                            .into_iter()
                            .map(Val::String)
                            .collect();
                        let results = function.call(&arguments, &CallOptions::default()).await?;
                        check(&table, work, good(&results)?)
                    }
                }
            });
            state_load::closed_loop(
                operations.collect(),
                &pids,
                scale.warm_up / 4,
                scale.in_process_run,
            )
            .await
        })
    }
}

/// Checks that a call did the work that is being measured.
fn check(table: &Table, work: Work, result: Option<&Val>) -> Outcome {
    match (work, result) {
        (Work::Insert, None) | (Work::Get, Some(Val::Option(Some(_)))) => Ok(()),
        (Work::Scan | Work::Aggregate, Some(Val::S64(bytes))) => table.check_scan(*bytes),
        _ => Err(format!("{work:?} returned {result:?}").into()),
    }
}
