//! The CLI's client for a host's API endpoint.

use crate::cli::admin::address;
use crate::cli::check;
use crate::cli::failure::Failure;
use bookshop_certificates::{self as certificates, Identity};
use bookshop_client::Client;
use bookshop_config::{self as config, HostName};
use bookshop_os::{Os, process};
use clap::Args;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The default API address.
const DEFAULT: &str = "127.0.0.1:7201";
/// Environment variable used when `--api` is not given.
const VARIABLE: &str = "BOOKSHOP_API";

/// Selects the host to call through.
#[derive(Debug, Clone, Args)]
pub(super) struct Api {
    /// API address of a host on this machine [env: BOOKSHOP_API] [default: 127.0.0.1:7201]
    #[arg(long = "api", value_name = "ADDR", value_parser = address)]
    address: Option<SocketAddr>,
    /// Cluster file, for calling through a host on another machine
    #[arg(long, value_name = "FILE", requires_all = ["host", "client"], conflicts_with = "address")]
    cluster: Option<PathBuf>,
    /// Host in the cluster file to call through
    #[arg(long, value_name = "NAME", requires = "cluster", value_parser = str::parse::<HostName>)]
    host: Option<HostName>,
    /// Client certificate to present, created with `certs issue FILE NAME --client`
    #[arg(long = "as", id = "client", value_name = "NAME", requires = "cluster", value_parser = str::parse::<HostName>)]
    client: Option<HostName>,
}

impl Api {
    /// Connects to the host.
    ///
    /// # Errors
    /// The host does not respond, or either side rejects the other's certificate.
    pub(super) async fn connect(&self, os: &Os) -> Result<Client, Failure> {
        match (&self.cluster, &self.host, &self.client) {
            (Some(file), Some(host), Some(client)) => certified(file, host, client, os).await,
            (_, _, _) => Ok(Client::connect(self.address()?, os).await?),
        }
    }

    fn address(&self) -> Result<SocketAddr, Failure> {
        let text = process::variable(VARIABLE).filter(|it| !it.is_empty());
        let fallback = || address(text.as_deref().unwrap_or(DEFAULT));
        let found = self.address.map_or_else(fallback, Ok);
        found.map_err(|error| Failure::usage(format!("{VARIABLE}: {error}")))
    }
}

/// Returns a host's API address. A wildcard address is replaced by the address at which peers reach
/// the host.
async fn located(host: &config::Host, os: &Os) -> Result<SocketAddr, Failure> {
    let mut address = host.api;
    match &host.machine {
        _ if !address.ip().is_unspecified() => {}
        None => address.set_ip(host.peer.ip()),
        Some(machine) => {
            let found = os.network.resolve(machine).await;
            let found = found
                .map_err(|error| Failure::failed(format!("cannot resolve {machine}: {error}")))?;
            address.set_ip(found[0]);
        }
    }
    Ok(address)
}

async fn certified(
    file: &Path,
    host: &HostName,
    client: &HostName,
    os: &Os,
) -> Result<Client, Failure> {
    let config = check::read(file, os)?;
    let index = config
        .host_index(host.as_str())
        .map_err(|error| Failure::usage(error.to_string()))?;
    let cluster = &config.cluster.name;
    let address = located(&config.hosts[index], os).await?;
    let tls =
        certificates::client_config(&config.cluster.certificates_folder(), cluster, client, os)
            .map_err(|error| Failure::operation(&error))?;
    let name = Identity::host(cluster, host).server_name();
    Ok(Client::connect_tls(address, tls, name, os).await?)
}
