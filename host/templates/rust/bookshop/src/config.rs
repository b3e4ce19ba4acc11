//! The strings and secrets under `config` in the service's section of the cluster file.

use crate::{Error, ErrorKind, Result, platform};

/// Returns a setting, or `None` if the cluster file lacks it.
#[track_caller]
pub fn get(key: &str) -> Result<Option<String>> {
    match platform::config::get(key) {
        Ok(value) => Ok(value),
        Err(error) => Err(Error::other(error)),
    }
}

/// Returns a setting. If the cluster file lacks it, the error names the line to add.
#[track_caller]
pub fn require(key: &str) -> Result<String> {
    let line = format!("config = {{ {key:?} = \"VALUE\" }}");
    let missing = format!("the setting {key:?} is missing; add {line} to the service's section");
    Ok(get(key)?.ok_or(ErrorKind::NotConfigured(missing))?)
}
