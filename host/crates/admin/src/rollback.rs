//! Single-request rollback to an earlier revision of the cluster file, or from a canary to the
//! stable version.
//!
//! These are the equivalents of `bookshop-host apply --revision N`, `rollback` and `swap` for data
//! that the cluster already has. `registry` validates the change.

use crate::control::{self, ApplyRequest, ApplyResponse};
use crate::{Admin, AdminError};
use bookshop_config::Config;
use bookshop_control::difference::{Side, difference, summary};
use bookshop_control::registry::{Application, Component, SUMMARY_BYTES_MAX, Value};

/// The author recorded in the history.
const BY: &str = "console";

/// Applies the file and components of an earlier revision.
///
/// # Errors
/// - [`AdminError::NotFound`]: the revision is not retained.
/// - [`AdminError::Refused`]: the revision is already active, or cannot be applied in the current
///   state.
pub(crate) async fn to_revision(
    admin: &Admin,
    revision: &str,
) -> Result<ApplyResponse, AdminError> {
    let earlier = control::at(admin, revision).await?;
    let current = current(admin).await?;
    put(admin, &current, earlier.config, earlier.components).await
}

/// Ends a service's canary. Promotes it to all calls if `is_taken`, and otherwise withdraws it.
///
/// # Errors
/// - [`AdminError::NotFound`]: the service has no canary.
/// - [`AdminError::Refused`]: see [`to_revision`].
pub(crate) async fn trial(
    admin: &Admin,
    service: &str,
    is_taken: bool,
) -> Result<ApplyResponse, AdminError> {
    let current = current(admin).await?;
    let mut components = current.components.clone();
    let tried = components.iter_mut().find(|it| it.service == service);
    let tried = tried.and_then(|it| Some((it.canary.take()?, it)));
    let Some((canary, component)) = tried else {
        let message = format!("{service} has no canary");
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
    let current = control::show(admin).await?.current;
    current.ok_or_else(|| AdminError::Refused("the cluster has no active revision yet".into()))
}

async fn put(
    admin: &Admin,
    current: &Value,
    config: String,
    components: Vec<Component>,
) -> Result<ApplyResponse, AdminError> {
    if current.config == config && current.components == components {
        let message = format!(
            "the active revision {} is already identical",
            current.revision
        );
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
    let apply = ApplyRequest {
        application: Application {
            base: current.revision,
            config,
            components,
            by: BY.into(),
            summary: summary(&changes, SUMMARY_BYTES_MAX),
        },
        accept_data_loss: false,
    };
    control::apply(admin, &apply).await
}
