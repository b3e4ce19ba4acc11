//! `/livez` and `/readyz`: health checks for orchestrators and load balancers. They need no token
//! and return 200 on success or 503 on failure.
//!
//! A host that does not respond to `/livez` should be restarted. A host that fails `/readyz` should
//! temporarily receive no traffic.

use crate::{Admin, status};
use bookshop_transport::probe::Intention;
use http::{Method, StatusCode};

/// A health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Probe {
    /// Checks that the host responds at all.
    Live,
    /// Checks that the host serves everything placed on it.
    Ready,
}

impl Probe {
    pub(crate) const ALL: [Self; 2] = [Self::Live, Self::Ready];

    /// Returns the health check that matches a request, if any.
    #[must_use]
    pub(crate) fn of(method: &Method, path: &str) -> Option<Self> {
        let is_read = *method == Method::GET || *method == Method::HEAD;
        let name = path.strip_prefix('/').filter(|_| is_read)?;
        Self::ALL.into_iter().find(|probe| probe.name() == name)
    }

    /// Returns the path without its slash, which is also the key in `routes/operations.json`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Live => "livez",
            Self::Ready => "readyz",
        }
    }

    /// Returns the response. Only operators see the reason for a failure.
    #[must_use]
    pub(crate) fn answer(self, admin: &Admin, is_operator: bool) -> (StatusCode, String) {
        let missing = match self {
            // A host whose state is no longer safe exits by itself.
            Self::Live => Vec::new(),
            Self::Ready if *admin.intention.borrow() != Intention::Stay => {
                vec!["the host is stopping".into()]
            }
            Self::Ready => status::waits(admin),
        };
        match (missing.is_empty(), is_operator) {
            (true, _) => (StatusCode::OK, "ok\n".into()),
            (false, true) => (
                StatusCode::SERVICE_UNAVAILABLE,
                format!("not ready: {}\n", missing.join("; ")),
            ),
            (false, false) => (StatusCode::SERVICE_UNAVAILABLE, "not ready\n".into()),
        }
    }
}
