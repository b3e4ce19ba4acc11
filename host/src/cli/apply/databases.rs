//! Asks the databases of a cluster about their migrations.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use bookshop_admin::databases::WITHIN;
use bookshop_config::{Config, ServiceConfig};
use bookshop_os::Os;
use serde_json::{Value, json};

async fn query(database: &str, sql: &str, admin: &Admin, os: &Os) -> Result<Value, Failure> {
    let path = format!("/v1/databases/{database}/query");
    let request = json!({ "statements": [{ "sql": sql }] });
    admin.post(os, &path, &request, WITHIN).await
}

/// Returns the names of the migrations that `database` has applied. Returns none if the database
/// is new, has never had migrations, or does not respond. Later steps report the last case.
pub(super) async fn applied(database: &str, admin: &Admin, os: &Os) -> Vec<String> {
    let response = query(database, "SELECT name FROM _bookshop_migrations", admin, os).await;
    let response = response.unwrap_or_default();
    let rows = response["results"][0]["rows"]
        .as_array()
        .into_iter()
        .flatten();
    rows.filter_map(|row| Some(row[0].as_str()?.to_owned()))
        .collect()
}

/// Waits until the databases that `after` adds have applied their migrations. No host could try
/// those on a copy.
///
/// # Errors
/// A migration fails, or a database does not respond.
pub(super) async fn wait_for_new(
    before: &Config,
    after: &Config,
    admin: &Admin,
    os: &Os,
) -> Result<(), Failure> {
    for database in after.services.iter().filter(|it| it.migrations().is_some()) {
        let name = database.name.as_str();
        if !before.service(name).is_some_and(ServiceConfig::is_database) {
            query(name, "SELECT 1", admin, os)
                .await
                .map_err(|failure| {
                    Failure::failed(format!(
                        "the revision is active, but its new database {name} is not ready: {}",
                        failure.messages().join("; ")
                    ))
                })?;
        }
    }
    Ok(())
}
