//! `bookshop:platform/sql`: SQLite databases that the cluster replicates.
//!
//! A replicated service runs SQL on its own state ([`engine`]). Any other service calls the
//! databases that it lists ([`client`]), each of which is a replicated service.

use crate::imports::capability::{Capability, Link, Requirement, State};
use crate::imports::{CallState, HasCallState, StoreData};
use bookshop_call::dispatch::ServiceId;
use bookshop_sql::{Engine, Outcome, Request, Statement};
use wasmtime::component::HasSelf;

pub mod client;
pub(super) mod engine;
pub(super) mod observe;
mod transaction;
mod values;

use observe::Observation;
pub use transaction::OpenTransactions;

pub(super) const DATABASES_LINE: &str = r#"databases = { default = "DATABASE" } # and a section [database.DATABASE] with replicas = 1, or 3 on three hosts"#;

pub(super) const CAPABILITY: Capability = Capability {
    interfaces: &["bookshop:platform/sql"],
    requirement: Requirement::Grant(DATABASES_LINE),
    link: Link::Shared(|linker| {
        sql::add_to_linker::<_, HasSelf<CallState>>(linker, StoreData::state_mut)
    }),
    state: Some(|_| State::new(Engine::default())),
    ..Capability::DEFAULT
};

mod generated {
    #![allow(
        missing_docs,
        clippy::all,
        reason = "generated from WIT, documented there"
    )]
    wasmtime::component::bindgen!({
        path: "wit/platform",
        inline: "package host:sql; world imports { import bookshop:platform/sql@0.1.0; }",
        world: "host:sql/imports",
        imports: { default: async | trappable },
        with: { "bookshop:platform/sql.transaction": crate::imports::sql::transaction::Handle },
    });
}
use generated::bookshop::platform::sql;

/// Return type of the interface's functions. The outer error is a misused handle, and traps.
type ImportResult<T> = wasmtime::Result<Result<T, sql::Error>>;
type Outcomes = Result<Vec<Outcome>, sql::Error>;

/// Where a guest's database is.
#[derive(Clone, Copy)]
enum Target {
    /// In the service's own state.
    Own,
    /// In a `[database.NAME]`.
    Database(ServiceId),
}

impl CallState {
    fn target(&self, name: &str) -> Result<Target, sql::Error> {
        if self.service.config.replicated.is_some() {
            return Ok(Target::Own);
        }
        let id = self.service.databases.get(name).ok_or_else(|| {
            sql::Error::NotConfigured(format!(
                "the service has no database {name:?}; add databases = {{ {name:?} = \"DATABASE\" }} to [service.{}], and a section [database.DATABASE]",
                self.service.name
            ))
        })?;
        Ok(Target::Database(*id))
    }

    fn observe_sql(&self, statements: &[Statement]) -> Observation {
        Observation::begin(self, statements.iter().map(|it| it.text.as_str()))
    }

    fn database(&mut self, id: ServiceId) -> client::Database {
        let os = self.service.os.clone();
        client::Database::new(self, id, &os)
    }

    async fn run_statements(&mut self, name: &str, statements: Vec<Statement>) -> Outcomes {
        let target = self.target(name)?;
        let _observation = self.observe_sql(&statements);
        let response = match target {
            Target::Own => self.run_sql(name, Request::Run(statements)).await,
            Target::Database(id) => self.database(id).run(statements).await,
        };
        Ok(response?)
    }

    fn erase_database(&mut self, name: &str) -> Result<(), sql::Error> {
        let Target::Own = self.target(name)? else {
            return Err(sql::Error::NotConfigured(
                "only a replicated service can erase a database, and only its own; remove a [database.NAME] from the cluster file instead".into(),
            ));
        };
        let snapshot = self.sql_context(name)?.snapshot;
        Ok(self.write_sql(snapshot.deletions().collect())?)
    }
}

impl sql::Host for CallState {
    async fn query(
        &mut self,
        database: String,
        statement: sql::Statement,
    ) -> ImportResult<sql::Outcome> {
        let statements = vec![statement.into()];
        Ok(self.run_statements(&database, statements).await.map(only))
    }

    async fn batch(
        &mut self,
        database: String,
        statements: Vec<sql::Statement>,
    ) -> ImportResult<Vec<sql::Outcome>> {
        let outcomes = self.run_statements(&database, convert(statements)).await;
        Ok(outcomes.map(convert))
    }

    async fn script(&mut self, database: String, text: String) -> ImportResult<u64> {
        let script = vec![Statement::script(text)];
        Ok(self.run_statements(&database, script).await.map(affected))
    }

    async fn erase(&mut self, database: String) -> ImportResult<()> {
        Ok(self.erase_database(&database))
    }
}

fn convert<A: Into<B>, B>(items: Vec<A>) -> Vec<B> {
    items.into_iter().map(Into::into).collect()
}

/// Returns the outcome of a single statement.
fn only(mut outcomes: Vec<Outcome>) -> sql::Outcome {
    outcomes.pop().unwrap_or_default().into()
}

fn affected(outcomes: Vec<Outcome>) -> u64 {
    outcomes.into_iter().map(|it| it.affected).sum()
}
