//! The applications of docs/courses.md. They keep the addresses of their files, which that page names.

use super::embedded;
use crate::cli::pack::Application;
use clap::ValueEnum;
use std::path::Path;

/// The program that talks to the echo server.
const CLIENT: &str = "socket_client.wasm";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Course {
    /// An api, a worker and a database, of which any may be down
    Lab1,
    /// The same with PostgreSQL, at DATABASE_URL
    Lab1Postgres,
    /// Two TCP servers and a client
    Sockets,
    /// Nodes that fail, on a network that loses messages
    Day1,
}

impl Course {
    /// That of its cluster file, and of its folder.
    pub fn name(self) -> &'static str {
        match self {
            Self::Lab1 => "lab1",
            Self::Lab1Postgres => "lab1-postgres",
            Self::Sockets => "sockets",
            Self::Day1 => "day1",
        }
    }

    /// `None` when it is not inside this program.
    pub fn application(self) -> Option<Application> {
        let mut application = embedded::application(self.name())?;
        if self == Self::Sockets {
            application
                .files
                .insert(CLIENT.into(), embedded::component(CLIENT)?);
        }
        Some(application)
    }

    /// A first command to type once it runs in `folder`.
    pub fn first_command(self, folder: &Path) -> String {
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
