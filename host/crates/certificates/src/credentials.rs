//! A running host's certificates. They are reloaded when the files change, and an inconsistent set
//! never takes effect.

use super::CertificateError;
use super::authority::DAY;
use super::certificate::{CertificateInfo, date};
use super::directory::CertificateDirectory;
use super::files::{self, Files, ValidatedFiles};
use super::identity::Identity;
use super::tls::{self, CONTROL, HTTP_1, HTTP_2, REPLICA};
use super::verify::ClientPolicy;
use arc_swap::ArcSwap;
use bookshop_config::{ClusterName, HostName};
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_telemetry::Log;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::{ClientConfig, ServerConfig};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

/// The polling interval for the files. A revocation should take effect quickly, and reading three
/// small files is cheap.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How long before expiry the warnings start.
pub(super) const WARN_BEFORE: Duration = Duration::from_secs(30 * DAY.as_secs());

/// A cheap handle to this host's certificate, private key and trust roots. File changes take effect
/// without a restart.
#[derive(Clone)]
pub struct Credentials(Arc<Inner>);

struct Inner {
    folder: CertificateDirectory,
    cluster: ClusterName,
    who: Identity,
    os: Os,
    current: ArcSwap<ActiveCredentials>,
    /// Serializes reloads, so that an older read cannot take effect last.
    looking: Mutex<()>,
    changes: watch::Sender<u64>,
}

/// The active files and TLS configurations.
struct ActiveCredentials {
    files: Files,
    facts: CertificateInfo,
    is_revoked: bool,
    server: Arc<ServerConfig>,
    api_server: Arc<ServerConfig>,
    admin_server: Arc<ServerConfig>,
    admin_client: Arc<ClientConfig>,
    client: Arc<ClientConfig>,
    control: Arc<ClientConfig>,
    replica: Arc<ClientConfig>,
    callers: Arc<dyn ClientCertVerifier>,
}

impl Credentials {
    /// Loads a host's files.
    ///
    /// # Errors
    /// A file is missing or invalid, the files are inconsistent, or the certificate has expired or
    /// was revoked.
    pub fn load(
        folder: &Path,
        cluster: &ClusterName,
        host: &HostName,
        os: &Os,
    ) -> Result<Self, CertificateError> {
        let who = Identity::host(cluster, host);
        CertificateDirectory::check_name(&who)?;
        let folder = CertificateDirectory::new(folder, Arc::clone(&os.disk));
        let now = os.clock.wall();
        let (files, usable) = files::look(&folder, &who, None, now)?
            .expect("the first load has no previous files to match");
        if usable.facts.ends < now {
            let date = date(usable.facts.ends);
            return Err(CertificateError::Ended { who, date });
        }
        if usable.is_revoked {
            return Err(CertificateError::Revoked { who });
        }
        let current = ActiveCredentials::make(files, usable, cluster, os)?;
        Ok(Self(Arc::new(Inner {
            folder,
            cluster: cluster.clone(),
            who,
            os: os.clone(),
            current: ArcSwap::from_pointee(current),
            looking: Mutex::new(()),
            changes: watch::channel(0).0,
        })))
    }

    /// Returns the HTTP/2 server configuration for peer connections. It requires a host certificate
    /// of this cluster.
    #[must_use]
    pub fn server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.0.current.load().server)
    }

    /// Returns the HTTP/2 and HTTP/1.1 server configuration for the api address. It requires a host
    /// or client certificate of this cluster.
    #[must_use]
    pub fn api_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.0.current.load().api_server)
    }

    /// Returns the HTTP/1.1 server configuration for a remotely reachable admin address. A client
    /// certificate of this cluster identifies the caller, but is optional.
    #[must_use]
    pub fn admin_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.0.current.load().admin_server)
    }

    /// Returns the client configuration for the remotely reachable admin addresses of other hosts.
    #[must_use]
    pub fn admin_client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.0.current.load().admin_client)
    }

    /// Returns the HTTP/2 client configuration for peer connections. It presents this host's
    /// certificate and accepts only the requested host's.
    #[must_use]
    pub fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.0.current.load().client)
    }

    /// Like [`client`](Self::client), for probes. The peer distinguishes them from calls by the
    /// first handshake message.
    #[must_use]
    pub fn control(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.0.current.load().control)
    }

    /// Like [`client`](Self::client), for messages between replicas.
    #[must_use]
    pub fn replica(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.0.current.load().replica)
    }

    /// Re-verifies the chain that a connected host presented, because the trust roots or revocation
    /// lists may have changed.
    ///
    /// # Errors
    /// The chain would no longer be accepted.
    pub fn verify_again(&self, chain: &[CertificateDer<'_>]) -> Result<(), rustls::Error> {
        let (first, others) = chain
            .split_first()
            .ok_or(rustls::Error::NoCertificatesPresented)?;
        let now = UnixTime::since_unix_epoch(self.0.os.clock.wall());
        let current = self.0.current.load();
        current.callers.verify_client_cert(first, others, now)?;
        Ok(())
    }

    /// Returns the TLS server name of a peer.
    #[must_use]
    pub fn server_name(&self, peer: &HostName) -> ServerName<'static> {
        Identity::host(&self.0.cluster, peer).server_name()
    }

    /// Returns a counter that increases whenever new files take effect. Earlier connections should
    /// then be re-established.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes.subscribe()
    }

    /// Checks the files once and returns whether new ones took effect.
    ///
    /// # Errors
    /// A file is missing or invalid, or the files are inconsistent. The active set then stays in
    /// effect. An expired or revoked certificate of this host is not an error here, so that changes
    /// concerning other hosts still take effect.
    pub fn reload(&self) -> Result<bool, CertificateError> {
        let inner = &self.0;
        let _one_at_a_time = inner.looking.lock().unwrap_or_else(PoisonError::into_inner);
        let current = inner.current.load();
        let now = inner.os.clock.wall();
        let look = files::look(&inner.folder, &inner.who, Some(&current.files), now)?;
        let Some((files, usable)) = look else {
            return Ok(false);
        };
        let next = ActiveCredentials::make(files, usable, &inner.cluster, &inner.os)?;
        inner.current.store(Arc::new(next));
        inner.changes.send_modify(|changes| *changes += 1);
        Ok(true)
    }

    /// Polls the files every second until the future is dropped. Logs each rejected or applied
    /// change once. Warns daily if this host's certificate expires soon, has expired or was
    /// revoked.
    pub async fn watch(self, log: Log) {
        let clock = Arc::clone(&self.0.os.clock);
        let mut refused = None;
        let mut warned: Option<(String, Duration)> = None;
        loop {
            match self.reload() {
                Ok(is_new) => {
                    if is_new {
                        let ends = date(self.0.current.load().facts.ends);
                        let message = format!(
                            "loaded new certificates from {}; this host's certificate expires on {ends}",
                            self.0.folder.path.display()
                        );
                        log.info(None, &message);
                    }
                    refused = None;
                }
                Err(error) => {
                    let reason = with_cause(&error);
                    if refused.as_ref() != Some(&reason) {
                        log.error(
                            None,
                            &format!("kept the old certificates because the new ones are unusable: {reason}"),
                        );
                        refused = Some(reason);
                    }
                }
            }
            let (warning, now) = (self.warning(), clock.monotonic());
            let is_new = |warning: &String| {
                warned
                    .as_ref()
                    .is_none_or(|(said, when)| said != warning || now.saturating_sub(*when) >= DAY)
            };
            if let Some(warning) = warning.filter(is_new) {
                log.warn(None, &warning);
                warned = Some((warning, now));
            }
            sleep(clock.as_ref(), LOOK_EVERY).await;
        }
    }

    /// Returns a warning if this host's certificate needs an operator's attention.
    fn warning(&self) -> Option<String> {
        let Inner { who, os, .. } = self.0.as_ref();
        let (current, now) = (self.0.current.load(), os.clock.wall());
        let ends = current.facts.ends;
        let state = if current.is_revoked {
            "was revoked".to_owned()
        } else if ends < now {
            format!("expired on {}", date(ends))
        } else if ends < now.saturating_add(WARN_BEFORE) {
            format!("expires on {}", date(ends))
        } else {
            return None;
        };
        Some(format!(
            "the certificate of this host {state}; run `bookshop-host certs rotate FILE {}`",
            who.name
        ))
    }
}

impl ActiveCredentials {
    fn make(
        files: Files,
        usable: ValidatedFiles,
        cluster: &ClusterName,
        os: &Os,
    ) -> Result<Self, CertificateError> {
        let server = |admits, protocols: &[&[u8]]| {
            tls::server(&usable, cluster, admits, protocols, &os.clock)
                .map_err(CertificateError::Make)
        };
        let callers =
            tls::callers(&usable, cluster, ClientPolicy::Hosts).map_err(CertificateError::Make)?;
        let client = |protocol| {
            tls::client(&usable, cluster, protocol, &os.clock).map_err(CertificateError::Make)
        };
        Ok(Self {
            server: server(ClientPolicy::Hosts, &[HTTP_2, CONTROL, REPLICA])?,
            api_server: server(ClientPolicy::Everyone, &[HTTP_2, HTTP_1])?,
            admin_server: server(ClientPolicy::Anonymous, &[HTTP_1])?,
            admin_client: client(HTTP_1)?,
            client: client(HTTP_2)?,
            control: client(CONTROL)?,
            replica: client(REPLICA)?,
            callers,
            facts: usable.facts,
            is_revoked: usable.is_revoked,
            files,
        })
    }
}

fn with_cause(error: &CertificateError) -> String {
    match std::error::Error::source(error) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}
