//! The CLI's client for a host's admin interface.

use crate::cli::check;
use crate::cli::failure::Failure;
use bookshop_admin::client::{self, AdminEndpoint};
use bookshop_certificates::{Identity, admin_config};
use bookshop_config::{ClusterName, Config, Host, HostName, InvalidValue};
use bookshop_os::{Os, process};
use bytes::Bytes;
use clap::Args;
use http::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

/// Selects the host to connect to.
#[derive(Debug, Clone, Args)]
pub(crate) struct Admin {
    /// Admin address of the host, or HOST@FILE for a host in a cluster file, which may be on
    /// another machine [env: BOOKSHOP_ADMIN] [default: 127.0.0.1:9101]
    #[arg(long = "admin", value_name = "ADDR", value_parser = target)]
    target: Option<Target>,
    /// Client certificate to present to a remote host: a name from cluster.operators or
    /// cluster.readers
    #[arg(long = "admin-as", value_name = "NAME", value_parser = str::parse::<HostName>)]
    client: Option<HostName>,
    /// File with the host's token, required for everyone except root and the user who runs the host
    /// [env: BOOKSHOP_ADMIN_TOKEN_FILE]
    #[arg(long = "admin-token", value_name = "FILE")]
    token_file: Option<PathBuf>,
}

/// A host specified on the command line or taken from a cluster file.
#[derive(Debug, Clone)]
enum Target {
    Address(SocketAddr),
    /// A host in a cluster file that has not been read yet.
    Host {
        name: HostName,
        file: PathBuf,
    },
    Known(Box<ConfiguredHost>),
}

/// A host of a cluster file.
#[derive(Debug, Clone)]
struct ConfiguredHost {
    name: HostName,
    address: SocketAddr,
    cluster: ClusterName,
    certificates: PathBuf,
}

impl ConfiguredHost {
    fn of(config: &Config, host: &Host) -> Self {
        Self {
            name: host.name.clone(),
            address: host.admin,
            cluster: config.cluster.name.clone(),
            certificates: config.cluster.certificates_folder(),
        }
    }
}

fn target(text: &str) -> Result<Target, String> {
    let Some((name, file)) = text.split_once('@') else {
        return address(text).map(Target::Address);
    };
    let name = name
        .parse()
        .map_err(|error: InvalidValue| error.to_string())?;
    let file = file.into();
    Ok(Target::Host { name, file })
}

/// The default admin address.
const DEFAULT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 9101);
/// Environment variable used when `--admin` is not given.
const VARIABLE: &str = "BOOKSHOP_ADMIN";
/// Environment variable used when `--admin-token` is not given.
const TOKEN_VARIABLE: &str = "BOOKSHOP_ADMIN_TOKEN_FILE";

/// Parses an address in any of these forms: `127.0.0.1:9101`, `localhost:9101`, `:9101`, `9101`, or
/// a URL.
pub(super) fn address(text: &str) -> Result<SocketAddr, String> {
    let plain = text
        .strip_prefix("http://")
        .unwrap_or(text)
        .trim_end_matches('/');
    let port = plain
        .strip_prefix("localhost:")
        .or_else(|| plain.strip_prefix(':'))
        .unwrap_or(plain);
    let local = |port: u16| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
    plain
        .parse()
        .or_else(|_| port.parse().map(local))
        .map_err(|_| "expected IP:PORT, for example 127.0.0.1:9101".to_owned())
}

impl Admin {
    /// Targets a host of a cluster file. If its address is not loopback, authenticates with that
    /// host's own certificate.
    #[must_use]
    pub(crate) fn of(config: &Config, host: &Host) -> Self {
        Self::to(Target::Known(Box::new(ConfiguredHost::of(config, host))))
    }

    fn to(target: Target) -> Self {
        Self {
            target: Some(target),
            client: None,
            token_file: None,
        }
    }

    /// Returns the selected host.
    fn target(&self) -> Result<Target, Failure> {
        if let Some(target) = &self.target {
            return Ok(target.clone());
        }
        match process::variable(VARIABLE) {
            Some(text) => {
                target(&text).map_err(|error| Failure::usage(format!("{VARIABLE}: {error}")))
            }
            None => Ok(Target::Address(DEFAULT)),
        }
    }

    /// Targets another host, whose name and address this host reported.
    ///
    /// # Errors
    /// The cluster file is invalid or does not contain that host.
    pub(crate) fn another(
        &self,
        name: &str,
        address: SocketAddr,
        os: &Os,
    ) -> Result<Self, Failure> {
        let target = match self.target()? {
            Target::Host { file, .. } => Target::Host {
                name: name
                    .parse()
                    .map_err(|error: InvalidValue| Failure::failed(error.to_string()))?,
                file,
            },
            Target::Address(_) | Target::Known(_) => Target::Address(address),
        };
        let other = Self {
            client: self.client.clone(),
            ..Self::to(target)
        };
        other.place(os).map(|_| other)
    }

    /// Resolves the host's address and TLS settings.
    fn place(&self, os: &Os) -> Result<(SocketAddr, AdminEndpoint), Failure> {
        let known = match self.target()? {
            Target::Address(address) if address.ip().is_loopback() => {
                return Ok((address, address.into()));
            }
            Target::Address(address) => {
                return Err(Failure::usage(format!(
                    "{address} is on another machine, so its certificate must be verified: use HOST@FILE, where FILE is the cluster file"
                )));
            }
            Target::Known(known) => *known,
            Target::Host { name, file } => {
                let config = check::read(&file, os)?;
                let index = config.host_index(name.as_str());
                let index = index.map_err(|error| Failure::usage(error.to_string()))?;
                ConfiguredHost::of(&config, &config.hosts[index])
            }
        };
        let ConfiguredHost {
            name,
            address,
            cluster,
            certificates,
        } = known;
        if address.ip().is_loopback() {
            return Ok((address, address.into()));
        }
        let own = Identity::host(&cluster, &name);
        let who = self
            .client
            .as_ref()
            .map(|it| Identity::client(&cluster, it));
        let who = who.as_ref().unwrap_or(&own);
        let config = admin_config(&certificates, who, &cluster, os);
        let config = config.map_err(|error| Failure::operation(&error))?;
        Ok((
            address,
            AdminEndpoint::secured(address, config, own.server_name()),
        ))
    }

    /// Sends a GET request.
    ///
    /// # Errors
    /// The host does not respond, or returns an error.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        os: &Os,
        path: &str,
        within: Duration,
    ) -> Result<T, Failure> {
        self.exchange(os, path, None, within).await
    }

    /// Sends a POST request.
    ///
    /// # Errors
    /// The host does not respond, or returns an error.
    pub(crate) async fn post<T: DeserializeOwned>(
        &self,
        os: &Os,
        path: &str,
        body: &Value,
        within: Duration,
    ) -> Result<T, Failure> {
        self.exchange(os, path, Some(body), within).await
    }

    async fn exchange<T: DeserializeOwned>(
        &self,
        os: &Os,
        path: &str,
        body: Option<&Value>,
        within: Duration,
    ) -> Result<T, Failure> {
        let token = self.token(os)?;
        let (address, place) = self.place(os)?;
        let token = token.as_deref();
        let answered = client::request_with(token, os, place, path, body, within).await?;
        read(address, path, answered)
    }

    /// Checks whether the host is ready.
    ///
    /// # Errors
    /// The host is not ready, or does not respond.
    pub(crate) async fn ready(&self, os: &Os, within: Duration) -> Result<(), Failure> {
        let token = self.token(os)?;
        let (_, place) = self.place(os)?;
        let asked = client::request_with(
            token.as_deref(),
            os,
            place,
            client::READY_PATH,
            None,
            within,
        );
        let (status, answer) = asked.await?;
        match status.is_success() {
            true => Ok(()),
            false => Err(Failure::failed(answer.as_str().unwrap_or_default().trim())),
        }
    }

    /// Uploads a component.
    ///
    /// # Errors
    /// The host does not respond, or returns an error.
    pub(crate) async fn hand_over<T: DeserializeOwned>(
        &self,
        os: &Os,
        component: Bytes,
        within: Duration,
    ) -> Result<T, Failure> {
        let token = self.token(os)?;
        let (address, place) = self.place(os)?;
        let answered = client::hand_over(token.as_deref(), os, place, component, within).await?;
        read(address, client::COMPONENTS_PATH, answered)
    }

    /// Reads the token, if a token file was specified.
    fn token(&self, os: &Os) -> Result<Option<String>, Failure> {
        let named = process::variable(TOKEN_VARIABLE).map(PathBuf::from);
        let Some(file) = self.token_file.clone().or(named) else {
            return Ok(None);
        };
        client::read_token(&file, os).map(Some).map_err(|error| {
            Failure::usage(format!(
                "cannot read the token in {}: {error}",
                file.display()
            ))
        })
    }
}

fn read<T: DeserializeOwned>(
    address: SocketAddr,
    path: &str,
    (status, answer): (StatusCode, Value),
) -> Result<T, Failure> {
    if !status.is_success() {
        return Err(refusal(status, &answer));
    }
    // Report the request path and the decoding error instead of the whole response, which may be
    // long.
    serde_json::from_value(answer).map_err(|error| {
        Failure::failed(format!(
            "unexpected response from {address} to {path} ({error}); are the host and the CLI the same version?"
        ))
    })
}

fn refusal(status: StatusCode, answer: &Value) -> Failure {
    let message = answer
        .pointer("/error/message")
        .and_then(Value::as_str)
        .map_or_else(
            || format!("the host responded with {status}"),
            ToOwned::to_owned,
        );
    if status == StatusCode::BAD_REQUEST {
        Failure::usage(message)
    } else {
        Failure::failed(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_address_may_be_typed_in_short() {
        let full = Ok("127.0.0.1:9102".parse().expect("an address"));
        for text in [
            "127.0.0.1:9102",
            "localhost:9102",
            ":9102",
            "9102",
            "http://127.0.0.1:9102/",
        ] {
            assert_eq!(address(text), full, "{text}");
        }
        assert!(address("alpha:9102").is_err());
        assert!(address("127.0.0.1").is_err());
    }

    #[test]
    fn a_refusal_says_what_the_host_said() {
        let answer = json!({ "error": { "code": "invalid", "message": "no such function" } });
        assert_eq!(
            refusal(StatusCode::BAD_REQUEST, &answer),
            Failure::usage("no such function")
        );
        assert_eq!(
            refusal(StatusCode::NOT_FOUND, &answer),
            Failure::failed("no such function")
        );
        assert_eq!(
            refusal(StatusCode::BAD_GATEWAY, &Value::Null),
            Failure::failed("the host responded with 502 Bad Gateway")
        );
    }
}
