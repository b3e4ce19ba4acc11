//! Tests of the engine on a state in memory.

use crate::file::Snapshot;
use crate::{Context, Engine, Error, Limits, Mode, Request, Response, Statement, Value};
use bookshop_os::Os;
use bookshop_storage::state::{Base, View};
use std::time::Duration;

mod hostile;
mod migrations;
mod protocol;
mod statements;
mod transactions;
mod transfer;

/// An engine with a state to which it applies each request's writes.
struct Database {
    engine: Engine,
    view: View,
    name: &'static str,
    limits: Limits,
    os: Os,
    /// The number of keys that the last request wrote.
    written: usize,
}

impl Database {
    /// Creates a database and runs `script` on it.
    async fn new(script: &str) -> Self {
        let mut database = Self {
            engine: Engine::default(),
            view: View::new(Base::empty()),
            name: "",
            limits: Limits {
                cpu: Duration::from_secs(60),
                deadline: Duration::MAX,
                memory_bytes: 64 << 20,
                writes_bytes: Some(64 << 20),
                transaction: Duration::from_secs(600),
                stores_results: false,
            },
            os: Os::real(),
            written: 0,
        };
        let request = Request::Run(vec![Statement::script(script)]);
        database.send(request).await.unwrap();
        database
    }

    fn context(&self) -> Context {
        Context {
            snapshot: Snapshot::open(self.view.clone(), b"q", self.name).unwrap(),
            time_ms: 86_400_000,
            caller: "test".into(),
            limits: self.limits,
            os: self.os.clone(),
        }
    }

    async fn send(&mut self, request: Request) -> Response {
        let done = self.engine.handle(self.context(), request).await?;
        self.written = done.writes.len();
        self.view.apply(done.writes);
        Ok(done.outcomes.into_iter().map(Into::into).collect())
    }

    /// Runs one statement, and returns its rows or its error as text.
    async fn run(&mut self, sql: &str) -> String {
        let request = Request::Run(vec![Statement::new(sql, Vec::new())]);
        show(self.send(request).await)
    }

    /// Runs one statement as a step of a transaction.
    async fn step(&mut self, (id, sequence): (u64, u64), mode: Mode, sql: &str) -> String {
        let request = Request::Step {
            id,
            sequence,
            mode,
            statements: vec![Statement::new(sql, Vec::new())],
        };
        show(self.send(request).await)
    }

    async fn commit(&mut self, (id, sequence): (u64, u64)) -> String {
        let request = Request::Commit {
            id,
            sequence,
            has_key: true,
        };
        show(self.send(request).await)
    }
}

/// Formats rows as `1,a;2,b`, and an error as its message or kind.
fn show(response: Response) -> String {
    let value = |value: &Value| match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => format!("{number:?}"),
        Value::Text(text) => text.clone(),
        Value::Blob(bytes) => hex::encode(bytes),
    };
    let row = |row: &Vec<Value>| row.iter().map(value).collect::<Vec<_>>().join(",");
    match response {
        Ok(outcomes) => {
            let rows = outcomes.iter().flat_map(|it| &it.rows);
            rows.map(row).collect::<Vec<_>>().join(";")
        }
        Err(Error::Busy(_)) => "busy".into(),
        Err(Error::Aborted(_)) => "aborted".into(),
        Err(Error::Locked) => "locked".into(),
        Err(error) => error.to_string(),
    }
}
