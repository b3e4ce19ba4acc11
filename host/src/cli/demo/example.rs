//! Example applications that are embedded as sources. `demo` builds them on first use, so that
//! compiling this binary needs only Rust.

use crate::cli::failure::Failure;
use crate::cli::pack::Application;
use bookshop_os::Os;
use bytes::Bytes;
use clap::ValueEnum;
use std::path::Path;

/// Pairs each path with its contents. `host/conduit` is a link to the example. The files are named
/// one by one, because a clone in which the example has run also holds its data and its key.
macro_rules! conduit {
    ($($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("../../../conduit/", $path)))),*]
    };
}

const CONDUIT_CLUSTER: &str = include_str!("../../../conduit/cluster.toml");
const CONDUIT_SOURCES: &[(&str, &str)] = conduit![
    "README.md",
    "api/auth.ts",
    "api/database.ts",
    "api/http.ts",
    "api/migrations/0000_tables.sql",
    "api/migrations/meta/0000_snapshot.json",
    "api/migrations/meta/_journal.json",
    "api/package.json",
    "api/routes/articles.ts",
    "api/routes/comments.ts",
    "api/routes/lists.ts",
    "api/routes/profiles.ts",
    "api/routes/users.ts",
    "api/schema.ts",
    "api/service.test.ts",
    "api/service.ts",
    "api/tsconfig.json",
    "api/views.ts",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Example {
    /// The RealWorld blogging API in TypeScript, on replicated SQLite; needs Node 20 and npm
    Conduit,
}

/// Returns Conduit's cluster file and sources.
pub(super) fn conduit() -> Application {
    let file = |&(path, text): &(&str, &'static str)| (path.to_owned(), Bytes::from(text));
    Application {
        text: CONDUIT_CLUSTER.to_owned(),
        files: CONDUIT_SOURCES.iter().map(file).collect(),
    }
}

/// Creates the key that signs Conduit's tokens, unless an earlier run did.
///
/// # Errors
/// The key cannot be written.
pub(super) fn create_token_key(folder: &Path, os: &Os) -> Result<(), Failure> {
    let secrets = folder.join("secrets");
    let path = secrets.join("token-key");
    if os.disk.entry(&path).is_ok() {
        return Ok(());
    }
    let key = [(); 4].map(|()| format!("{:016x}", os.entropy.next()));
    let created = os.disk.create_folder(&secrets);
    let written = created.and_then(|()| os.disk.write_private(&path, key.concat().as_bytes()));
    written.map_err(|error| super::cannot_write(&path, &error))
}
