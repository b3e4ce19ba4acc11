//! Runs SQL on the calling service's own state, and offers that to the built-in component of
//! `[database.NAME]` as `bookshop:database/engine`.

use crate::files::Node;
use crate::files::embedded::MIGRATIONS;
use crate::imports::capability::{Capability, Link, Requirement};
use crate::imports::{CallState, HasCallState, NoState, StoreData};
use bookshop_config::HOST;
use bookshop_replica::transaction::TransactionError;
use bookshop_sql::file::{Snapshot, Write};
use bookshop_sql::migrations::Migration;
use bookshop_sql::protocol::Encoded;
use bookshop_sql::transfer::Load;
use bookshop_sql::{Context, EncodedRows, Engine, Error, Limits, Request, Response};
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::HasSelf;

pub(in crate::imports) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:database/engine"],
    requirement: Requirement::Setting {
        is_met: |service| service.is_database(),
        line: |_| "# only databases import this interface; import bookshop:platform/sql instead",
    },
    link: Link::Shared(|linker| {
        engine::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: ["wit/platform", "wit/database"],
        inline: "package host:database; world imports { import bookshop:database/engine@0.1.0; }",
        world: "host:database/imports",
        imports: { default: async | trappable },
    });
}
use generated::bookshop::database::engine;

/// SQLite stops this long before the call's deadline, so that the caller learns why.
const DEADLINE_MARGIN: Duration = Duration::from_millis(20);

impl CallState {
    /// Returns what a request needs to run on the service's database `name`.
    pub(super) fn sql_context(&mut self, name: &str) -> Result<Context, Error> {
        let work = self.work().map_err(no_state)?;
        let (view, prefix) = work.sql_state();
        let (time_ms, writes_bytes) =
            (work.time_ms(), work.may_write().then(|| work.writes_room()));
        let config = &self.service.config;
        let database = config.capabilities.sql.database.as_ref();
        Ok(Context {
            snapshot: Snapshot::open(view, &prefix, name)?,
            time_ms,
            caller: Arc::clone(&self.envelope.caller),
            limits: Limits {
                cpu: config.limits.cpu,
                deadline: self.envelope.deadline.saturating_sub(DEADLINE_MARGIN),
                memory_bytes: usize::try_from(config.limits.memory_bytes).unwrap_or(usize::MAX),
                writes_bytes,
                transaction: database.map_or(config.limits.time, |it| it.transaction),
                stores_results: database.is_some(),
            },
            os: self.service.os.clone(),
        })
    }

    /// Runs a request on the service's database `name`, as part of this call.
    pub(super) async fn run_sql(&mut self, name: &str, request: Request) -> Response {
        self.run_engine(name, request).await.map(super::convert)
    }

    /// Responds to an encoded request of `bookshop:database/requests`.
    pub async fn serve_database(&mut self, request: &str) -> String {
        let response = match Request::decode(request) {
            Some(Request::Load(step)) if &*self.envelope.caller == HOST => self.load(step).await,
            Some(request) => self.run_engine("", request).await,
            None => Err(Error::Unavailable {
                message: "the database does not understand the request; upgrade all hosts".into(),
                maybe_executed: false,
            }),
        };
        response.encode()
    }

    async fn run_engine(&mut self, name: &str, request: Request) -> Response<EncodedRows> {
        let (context, service) = (self.sql_context(name)?, Arc::clone(&self.service));
        let engine = service.capabilities.get::<Engine>();
        let done = engine.handle(context, request).await?;
        self.write_sql(done.writes)?;
        Ok(done.outcomes)
    }

    /// Runs a step of an operator's load, which may apply migrations.
    async fn load(&mut self, step: Load) -> Response<EncodedRows> {
        let (mut context, service) = (self.sql_context("")?, Arc::clone(&self.service));
        context.limits.cpu = service.config.limits.time;
        let engine = service.capabilities.get::<Engine>();
        let done = engine.load(context, step, self.migrations()).await?;
        self.write_sql(done.writes)?;
        Ok(done.outcomes)
    }

    pub(super) fn write_sql(&mut self, writes: Vec<Write>) -> Result<(), Error> {
        if writes.is_empty() {
            return Ok(());
        }
        let written = self.work().map_err(no_state)?.write_sql(writes);
        written.map_err(|error| match error {
            TransactionError::ReadOnly => Error::NeedsWrite,
            TransactionError::Read(error) => Error::unavailable(&error),
            limit => Error::LimitExceeded(limit.to_string()),
        })
    }

    /// Returns the migrations that are embedded in the component.
    fn migrations(&self) -> Vec<Migration> {
        let root = self.files.embedded.as_ref();
        let Some(Node::Folder(folder)) = root.and_then(|it| it.entries.get(MIGRATIONS)) else {
            return Vec::new();
        };
        let migration = |(name, node): (&String, &Node)| match node {
            Node::File(file) => Some(Migration {
                name: name.clone(),
                text: String::from_utf8_lossy(&file.content).into_owned(),
            }),
            Node::Folder(_) => None,
        };
        folder.entries.iter().filter_map(migration).collect()
    }
}

fn no_state(error: NoState) -> Error {
    Error::unavailable(&error)
}

impl engine::Host for CallState {
    async fn run(&mut self, request: String) -> wasmtime::Result<String> {
        Ok(self.serve_database(&request).await)
    }

    async fn migrate(&mut self) -> wasmtime::Result<()> {
        let (mut context, service) = (self.sql_context("")?, Arc::clone(&self.service));
        context.limits.cpu = service.config.limits.time;
        let engine = service.capabilities.get::<Engine>();
        let writes = engine.migrate(context, self.migrations()).await?;
        Ok(self.write_sql(writes)?)
    }
}
