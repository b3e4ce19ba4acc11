//! TLS for database connections: the client configuration for an address, and the handshake.

use super::certificate::{Verification, Verifier};
use super::wire::Stream;
use bookshop_config::capabilities::postgres::{Options, Server, SslMode};
use bookshop_os::network::TcpStream;
use bookshop_os::{Disk, trust};
use bytes::BytesMut;
use postgres_protocol::message::frontend;
use rustls::ClientConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use sha2::{Digest, Sha256, Sha384, Sha512};
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_rustls::TlsConnector;
use x509_parser::oid_registry::{
    OID_PKCS1_SHA384WITHRSA, OID_PKCS1_SHA512WITHRSA, OID_SIG_ECDSA_WITH_SHA384,
    OID_SIG_ECDSA_WITH_SHA512, OID_SIG_ED25519,
};
use x509_parser::parse_x509_certificate;

/// Hint appended to a handshake error.
pub(super) const REMEDY: &str = "to trust a private CA or a self-signed certificate, set its file with ?sslrootcert= in the address or with SSL_CERT_FILE in the environment of this host; ?sslmode=disable connects without TLS";

/// TLS settings for connections to one server.
#[derive(Clone)]
pub(super) struct Tls {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    is_direct: bool,
}

impl Tls {
    /// Configures server verification according to `options`. Rereads the files each time, so that
    /// renewed certificates apply to the next connection.
    ///
    /// # Errors
    /// A problem with a file, worded to follow the server's name.
    pub(super) fn verified(
        server: &Server,
        options: &Options,
        disk: &dyn Disk,
    ) -> Result<Self, String> {
        let verification = match &options.root_file {
            None => Verification::Full(trust::certificates().to_vec()),
            Some(file) => {
                let roots = certificates("sslrootcert", file, disk)?;
                match options.ssl_mode {
                    SslMode::Require => Verification::Issuer(roots),
                    _ => Verification::Full(roots),
                }
            }
        };
        let identity = match (&options.certificate_file, &options.key_file) {
            (Some(chain), Some(key)) => Some((
                certificates("sslcert", chain, disk)?,
                PrivateKeyDer::from_pem_slice(&read("sslkey", key, disk)?)
                    .map_err(|_| unusable("sslkey", key, "it contains no unencrypted PEM key"))?,
            )),
            _ => None,
        };
        Self::new(server, options, verification, identity)
    }

    /// Accepts any certificate. Only for a server on this machine, which could also be used without
    /// TLS.
    pub(crate) fn unverified(server: &Server, options: &Options) -> Result<Self, String> {
        Self::new(server, options, Verification::None, None)
    }

    fn new(
        server: &Server,
        options: &Options,
        verification: Verification,
        identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    ) -> Result<Self, String> {
        let builder = ClientConfig::builder();
        let provider = Arc::clone(builder.crypto_provider());
        let verifier = Verifier {
            verification,
            algorithms: provider.signature_verification_algorithms,
        };
        let builder = builder
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match identity {
            None => builder.with_no_client_auth(),
            Some((chain, key)) => {
                // `with_client_auth_cert` would refuse a version 1 certificate, which PostgreSQL
                // accepts.
                let key = provider.key_provider.load_private_key(key);
                let key = key.map_err(|error| format!("cannot be used with sslkey: {error}"))?;
                let identity = CertifiedKey::new(chain, key);
                builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity)))
            }
        };
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        let name = ServerName::try_from(server.name.clone());
        Ok(Self {
            config: Arc::new(config),
            name: name.map_err(|error| format!("cannot be verified: {error}"))?,
            is_direct: options.is_direct_tls,
        })
    }

    /// Secures a new connection. Also returns the data that binds a login to the server's
    /// certificate (RFC 5929).
    pub(super) async fn connect(
        &self,
        mut stream: TcpStream,
    ) -> io::Result<(Box<dyn Stream>, Option<Vec<u8>>)> {
        if !self.is_direct {
            let mut request = BytesMut::new();
            frontend::ssl_request(&mut request);
            stream.write_all(&request).await?;
            // Exactly one byte: anything else that arrives before the handshake is unauthenticated.
            if stream.read_u8().await? != b'S' {
                return Err(io::Error::other("the server does not offer TLS"));
            }
        }
        let connector = TlsConnector::from(Arc::clone(&self.config));
        let stream = connector.connect(self.name.clone(), stream).await?;
        let chain = stream.get_ref().1.peer_certificates();
        let digest = chain.and_then(|chain| digest(chain.first()?));
        Ok((Box::new(stream), digest))
    }
}

fn certificates(
    option: &str,
    file: &Path,
    disk: &dyn Disk,
) -> Result<Vec<CertificateDer<'static>>, String> {
    let found = trust::parse(&read(option, file, disk)?);
    match found.is_empty() {
        true => Err(unusable(option, file, "it contains no PEM certificate")),
        false => Ok(found),
    }
}

fn read(option: &str, file: &Path, disk: &dyn Disk) -> Result<Vec<u8>, String> {
    let bytes = disk.read(file);
    let bytes = bytes.map_err(|error| unusable(option, file, &error.to_string()))?;
    let text = bytes.strip_prefix("\u{feff}".as_bytes());
    Ok(text.unwrap_or(&bytes).to_vec())
}

fn unusable(option: &str, file: &Path, reason: &str) -> String {
    format!("cannot be used with {option}={}: {reason}", file.display())
}

/// Hashes a certificate with the hash function of its signature, but at least SHA-256. Returns
/// `None` if the signature algorithm defines no hash function.
fn digest(certificate: &[u8]) -> Option<Vec<u8>> {
    let (_, parsed) = parse_x509_certificate(certificate).ok()?;
    let signed = &parsed.signature_algorithm.algorithm;
    let is = |others: &[_]| others.contains(signed);
    if is(&[OID_SIG_ED25519]) {
        return None;
    }
    Some(
        if is(&[OID_PKCS1_SHA384WITHRSA, OID_SIG_ECDSA_WITH_SHA384]) {
            Sha384::digest(certificate).to_vec()
        } else if is(&[OID_PKCS1_SHA512WITHRSA, OID_SIG_ECDSA_WITH_SHA512]) {
            Sha512::digest(certificate).to_vec()
        } else {
            Sha256::digest(certificate).to_vec()
        },
    )
}
