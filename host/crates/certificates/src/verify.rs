//! Certificate verifiers: the webpki checks (chain, dates, purpose, revocation, name), plus cluster
//! and role.
//!
//! No webpki check is skipped. The additions only reject more certificates and give operators
//! clearer reasons.

use super::certificate::CertificateInfo;
use super::identity::{Identity, Role};
use bookshop_config::ClusterName;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, SignatureScheme,
};
use std::sync::Arc;

/// The reason for rejecting a possibly genuine certificate. Displays after "refused ADDRESS: ".
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("its certificate belongs to cluster {theirs}, not {ours}")]
    OtherCluster { theirs: String, ours: ClusterName },
    #[error("its certificate names neither a host nor a client of a cluster")]
    Unnamed,
    #[error("its certificate belongs to {who}, and only hosts may connect here")]
    NotAHost { who: Identity },
    #[error("its certificate belongs to {who}, not {wanted}")]
    OtherHost { who: Identity, wanted: String },
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}

/// The callers that a server admits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ClientPolicy {
    /// Hosts of the cluster.
    Hosts,
    /// Hosts and clients of the cluster.
    Everyone,
    /// Hosts, clients, and callers without a certificate, which must authenticate another way.
    Anonymous,
}

/// Verifies client certificates.
#[derive(Debug)]
pub(super) struct ClientVerifier {
    pub webpki: Arc<dyn ClientCertVerifier>,
    pub cluster: ClusterName,
    pub admits: ClientPolicy,
}

/// Verifies server certificates.
#[derive(Debug)]
pub(super) struct ServerVerifier {
    pub webpki: Arc<WebPkiServerVerifier>,
    pub cluster: ClusterName,
}

/// Reads a certificate's identity before verification. The unverified name is used only to reject,
/// because "wrong cluster" is a more helpful error than "unknown CA".
fn named(certificate: &CertificateDer<'_>, ours: &ClusterName) -> Result<Option<Identity>, Error> {
    let facts = CertificateInfo::read(certificate)
        .map_err(|_| Error::InvalidCertificate(CertificateError::BadEncoding))?;
    match facts.identity {
        Some(who) if who.cluster != ours.as_str() => Err(Refusal::OtherCluster {
            theirs: who.cluster,
            ours: ours.clone(),
        }
        .into()),
        who => Ok(who),
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // Send no hints, so that a client with a certificate from another CA presents it and gets a
        // specific error.
        &[]
    }

    fn client_auth_mandatory(&self) -> bool {
        self.admits != ClientPolicy::Anonymous && self.webpki.client_auth_mandatory()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let who = named(certificate, &self.cluster)?;
        let verified = self
            .webpki
            .verify_client_cert(certificate, intermediates, now)?;
        let who = who.ok_or(Refusal::Unnamed)?;
        match (who.role, self.admits) {
            (Role::Host, _) | (Role::Client, ClientPolicy::Everyone | ClientPolicy::Anonymous) => {
                Ok(verified)
            }
            (Role::Client, ClientPolicy::Hosts) => Err(Refusal::NotAHost { who }.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let who = named(certificate, &self.cluster)?;
        let verified = self.webpki.verify_server_cert(
            certificate,
            intermediates,
            server_name,
            ocsp_response,
            now,
        );
        let name_differs = matches!(
            verified,
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. }
            ))
        );
        match who {
            Some(who) if name_differs => {
                let wanted = server_name.to_str();
                let wanted = Identity::of_names([wanted.as_ref()].into_iter())
                    .map_or_else(|| wanted.into_owned(), |wanted| wanted.to_string());
                Err(Refusal::OtherHost { who, wanted }.into())
            }
            Some(Identity {
                role: Role::Host, ..
            }) => verified,
            Some(who) => verified.and_then(|_| Err(Refusal::NotAHost { who }.into())),
            None => verified.and_then(|_| Err(Refusal::Unnamed.into())),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.webpki
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.webpki.supported_verify_schemes()
    }
}
