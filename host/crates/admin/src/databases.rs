//! `/v1/databases/NAME`: operator access to a database. Any host serves these requests, using the
//! same calls as services.

use crate::operator::Operator;
use crate::{Admin, AdminError};
use bookshop_config::ServiceConfig;
use bookshop_runtime::imports::sql::client::Database;
use bookshop_sql::transfer::Load;
use bookshop_sql::{Error, Request, Response, Statement};
use data_encoding::BASE64;
use json::{SqlRequest, SqlResponse, StatementRequest};
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub mod json;

/// Maximum time for a request, even if the database's `limits.time` is longer.
pub const WITHIN: Duration = Duration::from_secs(600);

/// Body of `POST /v1/databases/NAME/upload`. [`Load`] describes the steps.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "lowercase", deny_unknown_fields)]
pub enum UploadRequest {
    /// Starts a load.
    Begin {
        /// The load's random ID.
        id: u64,
    },
    /// Stores pages.
    Pages {
        /// The load's ID.
        id: u64,
        /// The number of the first page.
        first: u64,
        /// The pages.
        base64: String,
    },
    /// Deletes inactive pages.
    Discard {
        /// The load's ID.
        id: u64,
    },
}

/// Body of `POST /v1/databases/NAME/load`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadRequest {
    /// The load's ID.
    pub id: u64,
    /// Whether the database may have tables.
    #[serde(default)]
    pub replace: bool,
}

/// Response of `POST /v1/databases/NAME/upload` and `/load`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LoadResponse {
    /// The number of inactive pages that the step deleted.
    pub deleted: u64,
}

/// Runs statements that only read.
///
/// # Errors
/// - [`AdminError::NotFound`]: the database is unknown.
/// - [`AdminError::Invalid`]: the request has neither statements nor a script, or both.
/// - [`AdminError::Sql`]: SQLite refused a statement.
/// - [`AdminError::Refused`]: a statement writes or reaches a limit, or the database is unavailable.
pub async fn query(
    admin: &Admin,
    name: &str,
    request: SqlRequest,
) -> Result<SqlResponse, AdminError> {
    results(open(admin, name)?.read(statements(request)?).await)
}

/// Runs statements in one transaction.
///
/// # Errors
/// As for [`query`], except that statements may write.
pub async fn execute(
    admin: &Admin,
    name: &str,
    request: SqlRequest,
) -> Result<SqlResponse, AdminError> {
    results(open(admin, name)?.run(statements(request)?).await)
}

/// Runs a step of a load that does not change the database's content.
///
/// # Errors
/// The database is unknown, unavailable or full, or the step is invalid.
pub async fn upload(
    admin: &Admin,
    name: &str,
    request: UploadRequest,
) -> Result<LoadResponse, AdminError> {
    let step = match request {
        UploadRequest::Begin { id } => Load::Begin { id },
        UploadRequest::Discard { id } => Load::Discard { id },
        UploadRequest::Pages { id, first, base64 } => {
            let invalid = |error| AdminError::Invalid(format!("the pages are not base64: {error}"));
            let bytes = BASE64.decode(base64.as_bytes()).map_err(invalid)?;
            Load::Pages { id, first, bytes }
        }
    };
    send(admin, name, step).await
}

/// Switches the database to the uploaded file.
///
/// # Errors
/// As for [`upload`]. Also if the database is not empty, or a migration fails.
pub async fn load(
    admin: &Admin,
    name: &str,
    request: LoadRequest,
) -> Result<LoadResponse, AdminError> {
    let LoadRequest { id, replace } = request;
    send(admin, name, Load::Finish { id, replace }).await
}

async fn send(admin: &Admin, name: &str, step: Load) -> Result<LoadResponse, AdminError> {
    let outcomes = open(admin, name)?
        .write(&Request::Load(step))
        .await
        .map_err(refused)?;
    let deleted = outcomes.iter().map(|it| it.affected).sum();
    Ok(LoadResponse { deleted })
}

fn open(admin: &Admin, name: &str) -> Result<Database, AdminError> {
    let mut operator = Operator {
        admin,
        within: WITHIN,
    };
    let id = operator.find("database", name, ServiceConfig::is_database)?;
    let time = admin.config.service(name).map(|it| it.limits.time);
    operator.within = WITHIN.min(time.unwrap_or(WITHIN));
    Ok(Database::new(&mut operator, id, &admin.os))
}

fn statements(request: SqlRequest) -> Result<Vec<Statement>, AdminError> {
    let statement = |StatementRequest { sql, parameters }| {
        Statement::new(sql, parameters.into_iter().map(|it| it.0).collect())
    };
    match (request.statements, request.script) {
        (Some(statements), None) => Ok(statements.into_iter().map(statement).collect()),
        (None, Some(script)) => Ok(vec![Statement::script(script)]),
        (_, _) => Err(AdminError::Invalid(
            "the request needs either statements or a script".into(),
        )),
    }
}

fn results(response: Response) -> Result<SqlResponse, AdminError> {
    let results = response
        .map_err(refused)?
        .into_iter()
        .map(Into::into)
        .collect();
    Ok(SqlResponse { results })
}

fn refused(error: Error) -> AdminError {
    let message = error.to_string();
    match error {
        Error::Refused { code, .. } => AdminError::Sql { code, message },
        Error::Unavailable {
            maybe_executed: true,
            ..
        } => AdminError::Refused(format!("{message}; the change may have taken effect")),
        _ => AdminError::Refused(message),
    }
}
