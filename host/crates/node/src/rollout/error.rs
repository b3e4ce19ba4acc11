//! Rollout errors.

use crate::{RestartError, StartError};
use bookshop_control::components::ComponentsError;
use bookshop_control::host_revision::RevisionError;
use bookshop_control::registry::{ApplyError, LeaseError, RegistryError};
use bookshop_os::task::TaskError;
use bookshop_services::supervisor::SupervisorError;
use bookshop_transport::component_replication::ReplicationError;

/// A failure that currently keeps a host from following the active revision.
#[derive(Debug, thiserror::Error)]
pub(super) enum RolloutError {
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Turn(#[from] LeaseError),
    #[error("the file that this host was started with cannot become the first revision")]
    First(#[source] ApplyError),
    #[error("cannot apply a canary step or rollback")]
    Own(#[source] ApplyError),
    #[error("component of {service}")]
    Spread {
        service: String,
        #[source]
        source: ReplicationError,
    },
    #[error(transparent)]
    Components(#[from] ComponentsError),
    #[error("could not read the cluster file {0} when this host started")]
    File(String),
    #[error(transparent)]
    Taken(#[from] RevisionError),
    #[error(transparent)]
    Task(#[from] TaskError),
}

/// The reason why a host cannot run a revision.
#[derive(Debug, thiserror::Error)]
pub(super) enum RevisionFailure {
    #[error("{}", .0.join("; "))]
    Services(Vec<String>),
    #[error("cannot test-load its services: {0}")]
    Engine(String),
    #[error(transparent)]
    Address(#[from] Box<StartError>),
    #[error("{0}")]
    Worse(String),
    #[error(transparent)]
    Swap(#[from] SupervisorError),
    #[error(transparent)]
    Restart(#[from] RestartError),
}
