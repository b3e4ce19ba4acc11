//! The values in a service's tables, such as `config` and `env`, that come from this host instead
//! of the cluster file.
//!
//! They are read each time the service is loaded, so `stop` and `start` pick up new values. They
//! stay in memory and are passed only to the component.

use arc_swap::ArcSwap;
use bookshop_config::{Secret, ServiceConfig};
use bookshop_os::{Os, process};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

/// Maximum size of a value. Certificates and keys take a few KiB.
const SECRET_BYTES_MAX: usize = 64 << 10;

/// A failure to read a secret. Messages never include the value.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The secret's file cannot be read on this host.
    #[error(
        "{key}: cannot read {secret} on this host; create the file and make it readable by the user who runs the host"
    )]
    File {
        /// The key, with its table.
        key: String,
        /// The secret's source.
        secret: Secret,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The variable is not set.
    #[error(
        "{key}: {name} is not set in the environment of this host; set it where the host is started"
    )]
    Env {
        /// The key, with its table.
        key: String,
        /// The variable.
        name: String,
    },
    /// The value is not UTF-8, or is too long.
    #[error("{key}: {secret} is not valid UTF-8 or exceeds {SECRET_BYTES_MAX} bytes")]
    NotText {
        /// The key, with its table.
        key: String,
        /// The secret's source.
        secret: Secret,
    },
}

/// The secrets of one table, by name.
type Values = Arc<BTreeMap<String, String>>;

/// The most recently loaded secrets of a service.
#[derive(Default)]
pub struct Secrets {
    tables: ArcSwap<BTreeMap<&'static str, Values>>,
    /// Returned before the first load, so that a call need not allocate.
    empty: Values,
}

impl Secrets {
    /// Reloads all secrets. Keeps the previous values if any secret cannot be read.
    ///
    /// # Errors
    /// See [`SecretError`].
    pub fn load(&self, service: &ServiceConfig, os: &Os) -> Result<(), SecretError> {
        let mut tables = BTreeMap::new();
        for table in service.tables() {
            let mut values = BTreeMap::new();
            for (name, secret) in table.secrets {
                let key = format!("{}.{name}", table.key);
                values.insert(name.clone(), read(&key, secret, os)?);
            }
            tables.insert(table.key, Arc::new(values));
        }
        self.tables.store(Arc::new(tables));
        Ok(())
    }

    /// Returns the secrets in the table `key`, one of [`ServiceConfig::tables`].
    pub(crate) fn table(&self, key: &str) -> Values {
        Arc::clone(self.tables.load().get(key).unwrap_or(&self.empty))
    }
}

/// Reads one value. `key` names it in errors.
///
/// # Errors
/// See [`SecretError`].
pub fn read(key: &str, secret: &Secret, os: &Os) -> Result<String, SecretError> {
    let key = key.to_owned();
    match secret {
        Secret::Env(name) => process::variable(name).ok_or_else(|| SecretError::Env {
            key,
            name: name.clone(),
        }),
        Secret::File(path) => {
            let bytes = os.disk.read(path).map_err(|source| SecretError::File {
                key: key.clone(),
                secret: secret.clone(),
                source,
            })?;
            let text = String::from_utf8(bytes).ok();
            let mut text = text
                .filter(|text| text.len() <= SECRET_BYTES_MAX)
                .ok_or_else(|| SecretError::NotText {
                    key,
                    secret: secret.clone(),
                })?;
            // Strip the trailing newline that editors and `echo` add.
            let end = text.strip_suffix('\n').unwrap_or(&text);
            text.truncate(end.strip_suffix('\r').unwrap_or(end).len());
            Ok(text)
        }
    }
}
