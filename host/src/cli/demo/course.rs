//! The applications of docs/courses.md. They use the addresses in their cluster files, which that
//! page documents.

use super::embedded;
use crate::cli::pack::Application;
use clap::ValueEnum;
use std::path::Path;

/// The client for the echo server.
const CLIENT: &str = "socket_client.wasm";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Course {
    /// An API, a worker and a database, any of which may be down
    Lab1,
    /// The same application with PostgreSQL, at DATABASE_URL
    Lab1Postgres,
    /// Two TCP servers and a client
    Sockets,
    /// Failing nodes on a network that loses messages
    Day1,
}

impl Course {
    /// Returns the name of the course's cluster file and directory.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Lab1 => "lab1",
            Self::Lab1Postgres => "lab1-postgres",
            Self::Sockets => "sockets",
            Self::Day1 => "day1",
        }
    }

    /// Returns the application, or `None` if it is not embedded in this binary.
    pub(super) fn application(self) -> Option<Application> {
        let mut application = embedded::application(self.name())?;
        if self == Self::Sockets {
            application
                .files
                .insert(CLIENT.into(), embedded::component(CLIENT)?);
        }
        Some(application)
    }

    /// Returns a first command to try once the application runs in `folder`.
    pub(crate) fn first_command(self, folder: &Path) -> String {
        match self {
            Self::Lab1 | Self::Lab1Postgres => "curl localhost:8280/process".into(),
            Self::Sockets => format!(
                "bookshop-host exec --grant tcp:127.0.0.1:12344 '{}'",
                folder.join(CLIENT).display()
            ),
            Self::Day1 => "bookshop-host call --api :7294 network.play 3 7".into(),
        }
    }
}
