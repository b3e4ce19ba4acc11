//! `bookshop-host chaos …`: injects faults into the links of a running cluster.
//!
//! Each command becomes one request. The receiving host resolves the host names and forwards it.
//! Checks that do not need the names run here.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::lifecycle::DRAIN_WAIT;
use crate::cli::output;
use bookshop_admin::MessageResponse;
use bookshop_admin::chaos::{HealRequest, Injection, Link, TargetHost};
use bookshop_config::{HostName, ServiceName, duration};
use bookshop_os::Os;
use bookshop_transport::chaos::Percent;
use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::json;
use sides::Side;
use std::time::Duration;

mod show;
mod sides;

#[cfg(test)]
mod tests;

/// Request timeout. The receiving host allows its peers two seconds.
const WITHIN: Duration = Duration::from_secs(10);

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Partition the network: block all messages between two groups of hosts, in both directions
    #[command(
        after_help = "Examples:\n  bookshop-host chaos partition alpha beta,gamma\n  bookshop-host chaos partition alpha beta,gamma --for 10s"
    )]
    Partition(Partition),
    /// Drop a percentage of the messages between hosts
    #[command(
        after_help = "A share of 0% removes the fault.\n\nExamples:\n  bookshop-host chaos drop alpha beta 20%\n  bookshop-host chaos drop alpha beta,gamma 0.5% --one-way --for 10s"
    )]
    Drop(Loss),
    /// Delay the messages between hosts
    #[command(
        after_help = "A delay of 0ms removes the fault.\n\nExamples:\n  bookshop-host chaos delay alpha beta 50ms --jitter 20ms\n  bookshop-host chaos delay alpha beta 2s --one-way --for 1min"
    )]
    Delay(Wait),
    /// Stop a service on one host only
    #[command(
        after_help = "Use `chaos start-service` to start it again; `chaos heal` does not.\n\nExample:\n  bookshop-host chaos stop-service fraud-detection beta"
    )]
    StopService(Service),
    /// Start a service on one host
    #[command(after_help = "Example:\n  bookshop-host chaos start-service fraud-detection beta")]
    StartService(Service),
    /// Remove all drops, delays and partitions, or only those between the given hosts
    #[command(
        after_help = "Examples:\n  bookshop-host chaos heal\n  bookshop-host chaos heal alpha beta,gamma"
    )]
    Heal(Heal),
    /// Show the links that have a fault
    #[command(
        after_help = "Examples:\n  bookshop-host chaos show\n  bookshop-host chaos show --json"
    )]
    Show(show::Arguments),
}

#[derive(Debug, Args)]
pub(super) struct Partition {
    #[command(flatten)]
    between: Between,
    #[command(flatten)]
    lasting: Lasting,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Loss {
    #[command(flatten)]
    between: Between,
    /// Percentage of messages to drop, for example 20% or 0.5%
    #[arg(value_name = "SHARE", value_parser = str::parse::<Percent>)]
    share: Percent,
    /// Affect only messages from the first group of hosts to the second
    #[arg(long)]
    one_way: bool,
    #[command(flatten)]
    lasting: Lasting,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Wait {
    #[command(flatten)]
    between: Between,
    /// The delay, at most 60s including jitter
    #[arg(value_name = "TIME", value_parser = milliseconds)]
    time: u64,
    /// Maximum random deviation from the delay, in either direction
    #[arg(long, value_name = "TIME", value_parser = milliseconds, default_value = "0ms")]
    jitter: u64,
    /// Affect only messages from the first group of hosts to the second
    #[arg(long)]
    one_way: bool,
    #[command(flatten)]
    lasting: Lasting,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Service {
    /// The service
    #[arg(value_name = "SERVICE", value_parser = str::parse::<ServiceName>)]
    service: ServiceName,
    /// The host
    #[arg(value_name = "HOST", value_parser = str::parse::<HostName>)]
    host: HostName,
    #[command(flatten)]
    admin: Admin,
}

#[derive(Debug, Args)]
pub(super) struct Heal {
    /// Comma-separated hosts on one side; omit to heal all links
    #[arg(value_name = "HOSTS", value_parser = str::parse::<Side>, requires = "other")]
    one: Option<Side>,
    /// Comma-separated hosts on the other side
    #[arg(value_name = "HOSTS", value_parser = str::parse::<Side>)]
    other: Option<Side>,
    #[command(flatten)]
    admin: Admin,
}

/// The links between two groups of hosts.
#[derive(Debug, Args)]
pub(super) struct Between {
    /// Comma-separated hosts on one side
    #[arg(value_name = "HOSTS", value_parser = str::parse::<Side>)]
    one: Side,
    /// Comma-separated hosts on the other side
    #[arg(value_name = "HOSTS", value_parser = str::parse::<Side>)]
    other: Side,
}

#[derive(Debug, Args)]
pub(super) struct Lasting {
    /// Remove the fault after this time; by default it lasts until `chaos heal`
    #[arg(long = "for", value_name = "TIME", value_parser = milliseconds)]
    for_ms: Option<u64>,
}

/// Runs the command.
///
/// # Errors
/// The host does not respond or refuses, or the arguments are invalid.
pub(super) async fn run(command: &Command, os: &Os) -> Result<(), Failure> {
    match command {
        Command::Partition(partition) => {
            post(&partition.admin, os, "/v1/chaos", &partition.request()?).await
        }
        Command::Drop(loss) => post(&loss.admin, os, "/v1/chaos", &loss.request()?).await,
        Command::Delay(wait) => post(&wait.admin, os, "/v1/chaos", &wait.request()?).await,
        Command::StopService(service) => service.post(os, "stop").await,
        Command::StartService(service) => service.post(os, "start").await,
        Command::Heal(heal) => post(&heal.admin, os, "/v1/chaos/heal", &heal.request()?).await,
        Command::Show(arguments) => show::run(arguments, os).await,
    }
}

impl Partition {
    fn request(&self) -> Result<Injection, Failure> {
        Ok(Injection {
            drop_percent: Some(Percent::ALL),
            ..injection(self.between.links(false)?, &self.lasting)
        })
    }
}

impl Loss {
    fn request(&self) -> Result<Injection, Failure> {
        Ok(Injection {
            drop_percent: Some(self.share),
            ..injection(self.between.links(self.one_way)?, &self.lasting)
        })
    }
}

impl Wait {
    fn request(&self) -> Result<Injection, Failure> {
        Ok(Injection {
            delay_ms: Some(self.time),
            jitter_ms: Some(self.jitter),
            ..injection(self.between.links(self.one_way)?, &self.lasting)
        })
    }
}

impl Heal {
    fn request(&self) -> Result<HealRequest, Failure> {
        let links = match (&self.one, &self.other) {
            (Some(one), Some(other)) => Some(sides::links(one, other, false)?),
            // The parser rejects a single side.
            (None | Some(_), _) => None,
        };
        Ok(HealRequest { links })
    }
}

impl Between {
    fn links(&self, is_one_way: bool) -> Result<Vec<Link>, Failure> {
        sides::links(&self.one, &self.other, is_one_way)
    }
}

impl Service {
    async fn post(&self, os: &Os, verb: &str) -> Result<(), Failure> {
        let path = format!("/v1/chaos/services/{}/{verb}", self.service);
        let place = TargetHost {
            host: self.host.to_string(),
        };
        let done: MessageResponse = self
            .admin
            .post(os, &path, &json!(place), DRAIN_WAIT)
            .await?;
        Ok(output::line(&done.message)?)
    }
}

fn injection(links: Vec<Link>, lasting: &Lasting) -> Injection {
    Injection {
        links,
        drop_percent: None,
        delay_ms: None,
        jitter_ms: None,
        for_ms: lasting.for_ms,
    }
}

/// Parses a duration into milliseconds, the unit of the admin interface.
fn milliseconds(text: &str) -> Result<u64, String> {
    let time = duration::parse(text).map_err(|error| error.to_string())?;
    if time.subsec_nanos() % 1_000_000 > 0 {
        let example = duration::format(Duration::from_millis(
            bookshop_transport::chaos::milliseconds(time),
        ));
        return Err(format!(
            "{text:?} is finer than the timer resolution; use whole milliseconds, for example {example:?}"
        ));
    }
    // Saturate, since a duration that overflows is refused as too long anyway.
    Ok(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

async fn post(admin: &Admin, os: &Os, path: &str, request: &impl Serialize) -> Result<(), Failure> {
    let done: MessageResponse = admin.post(os, path, &json!(request), WITHIN).await?;
    Ok(output::line(&done.message)?)
}
