//! TLS configurations: TLS 1.3 only, mutual authentication, and a full handshake on every
//! connection.
//!
//! Session resumption is disabled. A resumed session relies on the original verification, so a
//! since-revoked certificate could still open connections. Peer connections are also few and
//! long-lived, so resumption would save little.

use super::files::ValidatedFiles;
use super::verify::{ClientPolicy, ClientVerifier, ServerVerifier};
use bookshop_config::ClusterName;
use bookshop_os::Clock;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::UnixTime;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig};
use std::fmt;
use std::sync::Arc;

/// The ALPN ID of HTTP/2.
pub(super) const HTTP_2: &[u8] = b"h2";
/// The ALPN ID of HTTP/2 connections that carry only probes. The acceptor routes connections by it.
pub(super) const CONTROL: &[u8] = b"bookshop-control";
/// The ALPN ID of the non-HTTP protocol between replicas.
pub const REPLICA: &[u8] = b"bookshop-replica";
/// The ALPN ID of HTTP/1.1.
pub(super) const HTTP_1: &[u8] = b"http/1.1";

/// This host's wall clock, used to check certificate validity.
struct WallClock(Arc<dyn Clock>);

impl fmt::Debug for WallClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Wall")
    }
}

impl TimeProvider for WallClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.0.wall()))
    }
}

/// Builds a configuration for incoming connections.
///
/// # Errors
/// The TLS library rejects the files. The message gives the reason.
pub(super) fn server(
    usable: &ValidatedFiles,
    cluster: &ClusterName,
    admits: ClientPolicy,
    protocols: &[&[u8]],
    clock: &Arc<dyn Clock>,
) -> Result<Arc<ServerConfig>, String> {
    let verifier = callers(usable, cluster, admits)?;
    let mut config = ServerConfig::builder_with_details(
        Arc::clone(&usable.provider),
        Arc::new(WallClock(Arc::clone(clock))),
    )
    .with_protocol_versions(&[&TLS13])
    .map_err(|error| error.to_string())?
    .with_client_cert_verifier(verifier)
    .with_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(&usable.own))));
    config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

/// Builds the verifier for client certificates.
///
/// # Errors
/// The TLS library rejects the files. The message gives the reason.
pub(super) fn callers(
    usable: &ValidatedFiles,
    cluster: &ClusterName,
    admits: ClientPolicy,
) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let builder = WebPkiClientVerifier::builder_with_provider(
        Arc::clone(&usable.roots),
        Arc::clone(&usable.provider),
    );
    // Only CAs that have revoked a certificate have a list, so an unknown revocation status is
    // acceptable.
    let webpki = builder
        .with_crls(usable.lists.iter().cloned())
        .only_check_end_entity_revocation()
        .allow_unknown_revocation_status()
        .build()
        .map_err(|error: VerifierBuilderError| error.to_string())?;
    Ok(Arc::new(ClientVerifier {
        webpki,
        cluster: cluster.clone(),
        admits,
    }))
}

/// The purpose of a peer connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Calls and all other HTTP traffic.
    Calls,
    /// Probes.
    Control,
    /// Messages between replicas.
    Replica,
}

/// Determines a connection's purpose from the start of its `ClientHello`. Returns `None` if more
/// bytes are needed.
#[must_use]
pub fn purpose(mut bytes: &[u8]) -> Option<Purpose> {
    let mut acceptor = rustls::server::Acceptor::default();
    if acceptor.read_tls(&mut bytes).is_err() {
        return Some(Purpose::Calls);
    }
    // The acceptor later rejects an invalid handshake and reports the reason.
    let Ok(accepted) = acceptor.accept() else {
        return Some(Purpose::Calls);
    };
    let accepted = accepted?;
    let hello = accepted.client_hello();
    let protocols = hello.alpn().into_iter().flatten();
    let mut purposes = protocols.filter_map(|protocol| match protocol {
        CONTROL => Some(Purpose::Control),
        REPLICA => Some(Purpose::Replica),
        _ => None,
    });
    Some(purposes.next().unwrap_or(Purpose::Calls))
}

/// Builds a configuration for outgoing connections to hosts.
///
/// # Errors
/// The TLS library rejects the files. The message gives the reason.
pub(super) fn client(
    usable: &ValidatedFiles,
    cluster: &ClusterName,
    protocol: &[u8],
    clock: &Arc<dyn Clock>,
) -> Result<Arc<ClientConfig>, String> {
    let builder = WebPkiServerVerifier::builder_with_provider(
        Arc::clone(&usable.roots),
        Arc::clone(&usable.provider),
    );
    let webpki = builder
        .with_crls(usable.lists.iter().cloned())
        .only_check_end_entity_revocation()
        .allow_unknown_revocation_status()
        .build()
        .map_err(|error| error.to_string())?;
    let verifier = ServerVerifier {
        webpki,
        cluster: cluster.clone(),
    };
    let mut config = ClientConfig::builder_with_details(
        Arc::clone(&usable.provider),
        Arc::new(WallClock(Arc::clone(clock))),
    )
    .with_protocol_versions(&[&TLS13])
    .map_err(|error| error.to_string())?
    // Any custom verifier is "dangerous" to rustls. This one runs all webpki checks first.
    .dangerous()
    .with_custom_certificate_verifier(Arc::new(verifier))
    .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(&usable.own))));
    config.alpn_protocols = vec![protocol.to_vec()];
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}
