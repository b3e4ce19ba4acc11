//! Going back with one request: to an earlier revision of the cluster's file, or to what a service had before a trial.
//!
//! The same as `bookshop-host apply --revision N`, `rollback` and `swap`, of which all is in the cluster already. `registry` decides whether it can be done.

use crate::admin::registry::{self, Apply, Done};
use crate::admin::{Admin, AdminError};
use crate::config::Config;
use crate::control::difference::{Side, difference, summary};
use crate::control::registry::{Application, Component, SUMMARY_BYTES_MAX, Value};

/// Who did it, for the history.
const BY: &str = "console";

/// Puts the file of an earlier revision in force, with the components of then.
///
/// # Errors
/// [`AdminError::NotFound`]: it is not kept. [`AdminError::Refused`]: it is active, or cannot be applied as things are.
pub async fn to_revision(admin: &Admin, revision: &str) -> Result<Done, AdminError> {
    let earlier = registry::at(admin, revision).await?;
    let current = current(admin).await?;
    put(admin, &current, earlier.config, earlier.components).await
}

/// Ends the trial of a version: it gets all calls of its service if `is_taken`, and none otherwise.
///
/// # Errors
/// [`AdminError::NotFound`]: the service has none on trial. [`AdminError::Refused`]: as for [`to_revision`].
pub async fn trial(admin: &Admin, service: &str, is_taken: bool) -> Result<Done, AdminError> {
    let current = current(admin).await?;
    let mut components = current.components.clone();
    let tried = components.iter_mut().find(|it| it.service == service);
    let tried = tried.and_then(|it| Some((it.canary.take()?, it)));
    let Some((canary, component)) = tried else {
        let message = format!("{service} has no version on trial");
        return Err(AdminError::NotFound(message));
    };
    if is_taken {
        *component = Component {
            service: service.to_owned(),
            digest: canary.digest,
            bytes: canary.bytes,
            canary: None,
        };
    }
    let config = current.config.clone();
    put(admin, &current, config, components).await
}

async fn current(admin: &Admin) -> Result<Value, AdminError> {
    let current = registry::show(admin).await?.current;
    current.ok_or_else(|| AdminError::Refused("the cluster has no active revision yet".into()))
}

async fn put(
    admin: &Admin,
    current: &Value,
    config: String,
    components: Vec<Component>,
) -> Result<Done, AdminError> {
    if current.config == config && current.components == components {
        let message = format!("revision {} says the same already", current.revision);
        return Err(AdminError::Refused(message));
    }
    let read = |text: &str| {
        let read = Config::parse(&admin.config.path, text);
        read.map_err(|error| AdminError::Refused(error.to_string()))
    };
    let (before, after) = (read(&current.config)?, read(&config)?);
    let changes = difference(
        Side {
            config: &before,
            components: &current.components,
        },
        Side {
            config: &after,
            components: &components,
        },
    );
    let apply = Apply {
        application: Application {
            base: current.revision,
            config,
            components,
            by: BY.into(),
            summary: summary(&changes, SUMMARY_BYTES_MAX),
        },
        accept_data_loss: false,
    };
    registry::apply(admin, &apply).await
}
