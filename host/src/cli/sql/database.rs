//! The command's requests to one database.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_admin::databases::WITHIN;
use bookshop_admin::databases::json::{JsonValue, SqlRequest, SqlResponse, StatementRequest};
use bookshop_os::Os;
use bookshop_sql::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::time::Duration;

/// Extra time for a response, so that the host's timeout comes first and explains itself.
const MARGIN: Duration = Duration::from_secs(15);

/// A database, and the host through which the command reaches it.
pub(super) struct Database<'a> {
    pub name: &'a str,
    pub admin: &'a Admin,
    pub os: &'a Os,
    /// Whether results are printed as JSON.
    pub is_json: bool,
}

impl Database<'_> {
    /// Sends a request to `/v1/databases/NAME/ROUTE`.
    pub(super) async fn post<T: DeserializeOwned>(
        &self,
        route: &str,
        body: &impl Serialize,
    ) -> Result<T, Failure> {
        let path = format!("/v1/databases/{}/{route}", self.name);
        self.admin
            .post(self.os, &path, &json!(body), WITHIN + MARGIN)
            .await
    }

    /// Runs statements in one transaction, through the route `query` or `execute`.
    pub(super) async fn run(
        &self,
        route: &str,
        statements: Vec<StatementRequest>,
    ) -> Result<SqlResponse, Failure> {
        let request = SqlRequest {
            statements: Some(statements),
            script: None,
        };
        self.post(route, &request).await
    }

    /// Fails unless the database exists and responds.
    pub(super) async fn ping(&self) -> Result<(), Failure> {
        self.run("query", Vec::new()).await.map(drop)
    }

    /// Runs a query with text parameters, and returns the text values of its rows.
    pub(super) async fn texts(
        &self,
        sql: &str,
        parameters: &[&str],
    ) -> Result<Vec<String>, Failure> {
        let parameters = parameters
            .iter()
            .map(|&text| JsonValue(Value::Text(text.into())));
        let query = StatementRequest {
            sql: sql.into(),
            parameters: parameters.collect(),
        };
        let results = self.run("query", vec![query]).await?.results;
        let values = results.into_iter().flat_map(|result| result.rows).flatten();
        let text = |JsonValue(value)| match value {
            Value::Text(text) => Some(text),
            _ => None,
        };
        Ok(values.filter_map(text).collect())
    }

    /// Prints the summary of an export or a load.
    pub(super) fn report(
        &self,
        text: &str,
        file: &std::path::Path,
        bytes: u64,
    ) -> Result<(), Failure> {
        let file = file.to_string_lossy();
        Ok(match self.is_json {
            true => output::json(&json!({ "database": self.name, "file": file, "bytes": bytes })),
            false => output::line(&format!("{text} ({})", output::size(bytes))),
        }?)
    }
}
