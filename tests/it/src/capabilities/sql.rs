//! Replicated SQL on real hosts, and helpers that drive the `sql` and `sql-state` fixtures.

mod failures;
mod large;
mod leases;
mod limits;
mod migrations;
mod own_state;
mod statements;
mod tools;
mod transactions;

use crate::durability::hosts::Hosts;
use crate::support::cluster::until;
use crate::support::paths::{guest, unique};
use crate::support::test_host::service;
use bookshop_host::client::{CallOptions, Client, ClientError};
use bookshop_os::Os;
use serde_json::{Value, json};
use std::net::SocketAddr;

/// Returns the section of a database. `more` holds extra keys.
pub fn database(name: &str, replicas: usize, more: &str) -> String {
    format!("\n[database.{name}]\nreplicas = {replicas}\n{more}\n")
}

/// Returns the section of a pooled `sql` fixture whose `default` database is `database`.
pub fn application(name: &str, database: &str) -> String {
    // Elections are slow on a busy disk, and calls wait at gates.
    let keys = format!(
        "databases = {{ default = \"{database}\" }}\ninstance = \"pooled\"\nlimits = {{ time = \"120s\" }}"
    );
    service(name, &guest("fixture-sql"), &keys)
}

/// Returns the sections of the database `books` and of the service `app`, which uses it. Its
/// transactions do not expire while a test acts on a busy machine.
pub fn books(replicas: usize) -> String {
    database("books", replicas, "limits = { transaction = \"60s\" }") + &application("app", "books")
}

fn statement(text: &str) -> Value {
    json!({ "text": text, "parameters": [], "names": [] })
}

/// Returns the step that runs one statement.
pub fn query(text: &str) -> Value {
    json!({ "query": statement(text) })
}

/// Returns the step that runs a batch.
pub fn batch(texts: &[&str]) -> Value {
    let statements: Value = texts.iter().copied().map(statement).collect();
    json!({ "batch": statements })
}

/// Returns the step that runs a script.
pub fn script(text: &str) -> Value {
    json!({ "script": text })
}

/// Returns the step that begins a transaction.
pub fn begin(mode: &str) -> Value {
    json!({ "begin": mode })
}

/// Returns a step without arguments, such as `commit`.
pub fn step(name: &str) -> Value {
    json!(name)
}

/// Returns a statement that starts with the table `n (i)` of the numbers in `range`.
pub fn with_numbers(range: std::ops::Range<u64>, rest: &str) -> String {
    let (first, end) = (range.start, range.end);
    format!(
        "WITH RECURSIVE n (i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i + 1 < {end}) {rest}"
    )
}

/// Returns the rows of a step's last outcome as plain JSON, or `None` if it has no columns.
fn rows(result: &Value) -> Option<Value> {
    let outcome = result["ok"].as_array()?.last()?;
    outcome["columns"].as_array()?.first()?;
    let plain = |value: &Value| match value.as_object() {
        Some(case) => case.values().next().cloned(),
        None => Some(Value::Null),
    };
    let row = |row: &Value| -> Option<Value> { row.as_array()?.iter().map(plain).collect() };
    outcome["rows"].as_array()?.iter().map(row).collect()
}

/// Describes a step's result: `ok`, its rows as JSON, `SQLITE_NAME: MESSAGE` or `CASE: MESSAGE`.
pub fn summary(result: &Value) -> String {
    let Some((case, detail)) = result["err"].as_object().and_then(|it| it.iter().next()) else {
        return rows(result).map_or("ok".to_owned(), |rows| rows.to_string());
    };
    let name = detail["name"].as_str().unwrap_or(case);
    let message = detail["message"].as_str().or(detail.as_str());
    format!("{name}: {}", message.expect("error should have a message"))
}

/// A step and its expected [`summary`]. For an error, the message may be partial or omitted.
pub type Case<'a> = (Value, &'a str);

/// Asserts that each step had its expected result, and reports all that did not.
#[track_caller]
fn assert_results(cases: &[Case<'_>], results: &[Value]) {
    let mut wrong = Vec::new();
    for ((step, expected), result) in cases.iter().zip(results) {
        let found = summary(result);
        let (name, part) = expected.split_once(": ").unwrap_or((expected, ""));
        let message = found.strip_prefix(&format!("{name}: "));
        if found != *expected && !message.is_some_and(|it| it.contains(part)) {
            let step = step.to_string();
            wrong.push(format!(
                "{step:.200}\n  expected {expected}\n  found {found:.400}"
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert_eq!(results.len(), cases.len(), "every step should run");
}

fn steps(cases: &[Case<'_>]) -> Vec<Value> {
    cases.iter().map(|(step, _)| step.clone()).collect()
}

/// One database of a fixture, called through one host.
#[derive(Clone, Copy)]
pub struct Sql<'a> {
    pub api: SocketAddr,
    pub service: &'a str,
    pub database: &'a str,
}

impl Sql<'_> {
    /// Returns the `default` database of the service `app`.
    pub fn at(hosts: &Hosts, host: &str) -> Self {
        Self {
            api: hosts.address(host).api,
            service: "app",
            database: "default",
        }
    }

    /// Calls a function of the fixture.
    pub async fn call(
        self,
        function: &str,
        arguments: Value,
        options: &CallOptions,
    ) -> Result<Value, ClientError> {
        let client = Client::connect(self.api, &Os::real()).await?;
        let called = client.call_json(self.service, function, &arguments, options);
        called.await
    }

    /// Runs steps in one call, and returns their results.
    pub async fn try_run(
        self,
        steps: &[Value],
        options: &CallOptions,
    ) -> Result<Vec<Value>, ClientError> {
        let results = self.call("run", json!([self.database, steps]), options);
        Ok(serde_json::from_value(results.await?).expect("results should be a list"))
    }

    /// Like `try_run`, but the call must return.
    pub async fn run(self, steps: &[Value]) -> Vec<Value> {
        let results = self.try_run(steps, &CallOptions::default()).await;
        results.expect("call should succeed")
    }

    /// Runs steps in one call, and checks their results.
    pub async fn check(self, cases: &[Case<'_>]) {
        assert_results(cases, &self.run(&steps(cases)).await);
    }

    /// Runs a script that must succeed.
    pub async fn execute(self, text: &str) {
        self.check(&[(script(text), "ok")]).await;
    }

    /// Returns the rows of a query that must succeed.
    pub async fn rows(self, text: &str) -> Value {
        let result = &self.run(&[query(text)]).await[0];
        rows(result).unwrap_or_else(|| panic!("{text}: {}", summary(result)))
    }

    /// Waits until a query returns the rows in `expected`.
    pub async fn until_rows(self, text: &str, expected: &str) {
        until(&format!("{text} returns {expected}"), async || {
            let results = self.try_run(&[query(text)], &CallOptions::default()).await;
            (summary(&results.ok()?[0]) == expected).then_some(())
        })
        .await;
    }

    /// Checks `before` and `after` in one call, which waits between them until `act` completes.
    pub async fn check_around(
        self,
        before: &[Case<'_>],
        act: impl Future<Output = ()>,
        after: &[Case<'_>],
    ) {
        let (gate, options) = (unique("gate"), CallOptions::default());
        let cases = [before, &[(json!({ "wait": gate }), "ok")], after].concat();
        let control = async |function| {
            let called = self.call(function, json!([gate]), &options).await;
            called.expect("gate should respond")
        };
        let between = async {
            until("the call reaches its gate", async || {
                (control("is-reached").await == true).then_some(())
            })
            .await;
            act.await;
            control("open").await;
        };
        tokio::join!(self.check(&cases), between);
    }
}
