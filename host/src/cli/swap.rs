//! `bookshop-host swap`, `rollback` and `versions`: replace one service's component without
//! downtime.

use crate::cli::admin::Admin;
use crate::cli::apply::{Proposal, Waiting};
use crate::cli::cluster_state::{active, no_service};
use crate::cli::failure::Failure;
use crate::cli::output::{self, Style};
use bookshop_config::{ServiceConfig, ServiceName, duration};
use bookshop_control::registry::{Canary, Component, Value};
use bookshop_os::Os;
use bookshop_runtime as component;
use clap::Args;
use std::path::PathBuf;
use std::time::Duration;

mod grant;
mod replace;
mod rollout;
mod versions;

use replace::replace;
use versions::{Version, table, versions};

#[derive(Debug, Args)]
pub(super) struct Swap {
    /// The service
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    service: ServiceName,
    /// The new component
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Roll out as a canary with these successive shares of the calls, and roll back if it performs
    /// worse than the active component; 100% promotes it
    #[arg(long, value_name = "SHARES", value_delimiter = ',', value_parser = percent)]
    canary: Vec<u32>,
    /// Duration of each canary step
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration::parse, requires = "canary")]
    every: Duration,
    /// Add this line to the service's section, for a component that needs more grants than the
    /// active one; repeatable
    #[arg(long, value_name = "LINE", conflicts_with = "canary")]
    grant: Vec<String>,
    /// Only check whether the swap is possible
    #[arg(long, conflicts_with = "grant")]
    dry_run: bool,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Args)]
pub(super) struct Rollback {
    /// The service
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    service: ServiceName,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Args)]
pub(super) struct Versions {
    /// The service
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    service: ServiceName,
    /// Print the versions as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
struct How {
    #[command(flatten)]
    waiting: Waiting,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    admin: Admin,
}

impl Swap {
    /// Activates the component for the service and waits until all hosts run it.
    ///
    /// # Errors
    /// The file is not a component, the host does not respond or refuses, or a host cannot run the
    /// component or detects a regression. All hosts then keep the current component.
    pub(super) async fn run(self, os: &Os) -> Result<(), Failure> {
        let bytes = os.disk.read(&self.file);
        let bytes = bytes.map_err(|error| {
            Failure::usage(format!("cannot read {}: {error}", self.file.display()))
        })?;
        component::check_header(&self.file, &bytes).map_err(|error| Failure::operation(&error))?;
        crate::cli::build::refuse_dev_build(&self.file, os.disk.as_ref())?;
        let (_, mut current) = active(&self.how.admin, os).await?;
        let config = Proposal::again(current.clone())?.config;
        if config
            .service(self.service.as_str())
            .is_some_and(ServiceConfig::is_database)
        {
            return Err(Failure::usage(format!(
                "{} is a database, which has no component to swap; add a file to its migrations, then run `bookshop-host apply`",
                self.service
            )));
        }
        let before = of(&current, self.service.as_str())?.clone();
        let (digest, bytes) = (component::digest(&bytes), bytes.len() as u64);
        let file = Some((digest.clone(), self.file));
        let component = match self.canary.split_first() {
            None => Component {
                digest,
                bytes,
                canary: None,
                ..before
            },
            Some((percent, then)) => Component {
                canary: Some(Canary {
                    digest,
                    bytes,
                    percent: *percent,
                    then: then.to_vec(),
                    every_ms: u64::try_from(self.every.as_millis()).unwrap_or(u64::MAX),
                }),
                ..before
            },
        };
        check_shares(&self.canary)?;
        let base = current.clone();
        for line in &self.grant {
            current.config = grant::add(&current.config, self.service.as_str(), line)?;
        }
        replace(&base, current, component, file, &self.how, self.dry_run, os).await
    }
}

/// `25%`, or `25`.
fn percent(text: &str) -> Result<u32, String> {
    let number = text.trim().trim_end_matches('%').trim_end();
    let number: Option<u32> = number.parse().ok();
    let number = number.filter(|number| (1..=100).contains(number));
    number.ok_or_else(|| "a share must be between 1% and 100%".into())
}

fn check_shares(shares: &[u32]) -> Result<(), Failure> {
    if shares.first() == Some(&100) {
        return Err(Failure::usage(
            "a canary cannot start at 100 %; omit --canary",
        ));
    }
    match shares.windows(2).find(|pair| pair[0] >= pair[1]) {
        Some(pair) => Err(Failure::usage(format!(
            "shares must increase, but {}% comes after {}%",
            pair[1], pair[0]
        ))),
        None => Ok(()),
    }
}

impl Rollback {
    /// Reactivates the service's previous component.
    ///
    /// # Errors
    /// There is no previous component. See also [`Swap::run`].
    pub(super) async fn run(self, os: &Os) -> Result<(), Failure> {
        let (state, current) = active(&self.how.admin, os).await?;
        let in_force = of(&current, self.service.as_str())?.clone();
        let component = if in_force.canary.is_some() {
            // With a canary, the stable component is the previous one.
            Component {
                canary: None,
                ..in_force
            }
        } else {
            let versions = versions(&state, self.service.as_str(), &self.how.admin, os).await?;
            // Skip versions that hosts could not run or rolled back.
            let is_good = |it: &&Version| it.was_in_force && it.failures.is_empty();
            let mut others = versions.iter().filter(|it| it.digest != in_force.digest);
            let Some(before) = others.find(is_good) else {
                return Err(Failure::failed(format!(
                    "{} has no other component in the retained revisions; `bookshop-host versions {0}` lists them",
                    self.service
                )));
            };
            Component {
                digest: before.digest.clone(),
                bytes: before.bytes,
                ..in_force
            }
        };
        let base = current.clone();
        replace(&base, current, component, None, &self.how, false, os).await
    }
}

impl Versions {
    /// Lists the service's current and previous components.
    ///
    /// # Errors
    /// The service is unknown, or the host does not respond.
    pub(super) async fn run(self, os: &Os) -> Result<(), Failure> {
        let (state, current) = active(&self.admin, os).await?;
        of(&current, self.service.as_str())?;
        let versions = versions(&state, self.service.as_str(), &self.admin, os).await?;
        if self.json {
            return Ok(output::json(&versions)?);
        }
        let now_ms = u64::try_from(os.clock.wall().as_millis()).unwrap_or(u64::MAX);
        Ok(output::line(&table(&versions, now_ms, Style::of_stdout()))?)
    }
}

/// Returns a service's component.
fn of<'a>(value: &'a Value, service: &str) -> Result<&'a Component, Failure> {
    let found = value.components.iter().find(|it| it.service == service);
    let known = value.components.iter().map(|it| it.service.as_str());
    found.ok_or_else(|| no_service(service, known))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn shares(text: &str, expected: Result<&[u32], &str>) {
        let read: Result<Vec<u32>, String> = text.split(',').map(percent).collect();
        let checked = read.and_then(|shares| match check_shares(&shares) {
            Ok(()) => Ok(shares),
            Err(failure) => Err(failure.messages().join("; ")),
        });
        match (checked, expected) {
            (Ok(shares), Ok(expected)) => assert_eq!(shares, expected),
            (Err(error), Err(expected)) => assert!(error.contains(expected), "{error}"),
            (checked, _) => panic!("{checked:?}"),
        }
    }

    #[test]
    fn shares_are_percentages_that_grow() {
        shares("5%,25%,100%", Ok(&[5, 25, 100]));
        shares("5, 50", Ok(&[5, 50]));
        shares("0%", Err("a share must be between 1% and 100%"));
        shares("101%", Err("a share must be between 1% and 100%"));
        shares("few", Err("a share must be between 1% and 100%"));
        shares(
            "25%,5%",
            Err("shares must increase, but 5% comes after 25%"),
        );
        shares("100%", Err("omit --canary"));
    }
}
