//! The files that one certificate holder needs. They are read as a set and accepted only if
//! consistent.

use super::CertificateError;
use super::certificate::CertificateInfo;
use super::directory::CertificateDirectory;
use super::identity::{Identity, Role};
use super::pem;
use super::revocation::List;
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::sign::CertifiedKey;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Maximum attempts to read a consistent set while the files are being replaced.
const LOOKS: usize = 3;

/// The contents of one holder's files.
#[derive(PartialEq, Eq)]
pub(super) struct Files {
    authority: Vec<u8>,
    certificate: Vec<u8>,
    keys: Vec<u8>,
    revoked: Option<Vec<u8>>,
}

/// A consistent set of files, parsed for TLS.
pub(super) struct ValidatedFiles {
    pub provider: Arc<CryptoProvider>,
    pub roots: Arc<RootCertStore>,
    pub lists: Vec<CertificateRevocationListDer<'static>>,
    pub own: Arc<CertifiedKey>,
    pub facts: CertificateInfo,
    /// Whether the holder's own certificate is on a revocation list.
    pub is_revoked: bool,
}

/// Reads a holder's files and checks their consistency. Returns `None` if they equal `in_effect`.
///
/// # Errors
/// A file is missing or unreadable, or the files are inconsistent.
pub(super) fn look(
    folder: &CertificateDirectory,
    who: &Identity,
    in_effect: Option<&Files>,
    now: Duration,
) -> Result<Option<(Files, ValidatedFiles)>, CertificateError> {
    let mut files = Files::read(folder, who)?;
    let mut looks = 1;
    loop {
        if Some(&files) == in_effect {
            return Ok(None);
        }
        let error = match files.check(folder, who, now) {
            Ok(usable) => return Ok(Some((files, usable))),
            Err(error) => error,
        };
        // Files are replaced one at a time, so the read may have raced with a replacement.
        let again = Files::read(folder, who)?;
        looks += 1;
        if again == files || looks > LOOKS {
            return Err(error);
        }
        files = again;
    }
}

impl Files {
    fn read(folder: &CertificateDirectory, who: &Identity) -> Result<Self, CertificateError> {
        let Some(authority) = folder.read(&folder.authority())? else {
            return Err(CertificateError::NoAuthority {
                folder: folder.path.clone(),
                file: "FILE".to_owned(),
            });
        };
        let needed = |path: std::path::PathBuf| {
            folder
                .read(&path)?
                .ok_or_else(|| CertificateError::missing(who, path))
        };
        Ok(Self {
            authority,
            certificate: needed(folder.certificate(who))?,
            keys: needed(folder.key(who))?,
            revoked: folder.read(&folder.revoked())?,
        })
    }

    fn check(
        &self,
        folder: &CertificateDirectory,
        who: &Identity,
        now: Duration,
    ) -> Result<ValidatedFiles, CertificateError> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let authorities = certificates(&folder.authority(), &self.authority)?;
        let mut roots = RootCertStore::empty();
        let mut anchors = Vec::new();
        for authority in authorities {
            let unusable = |reason: String| unusable(&folder.authority(), reason);
            anchors.push(
                CertificateInfo::read(&authority)
                    .map_err(|reason| unusable(format!("holds {reason}")))?,
            );
            roots.add(authority).map_err(|error| {
                unusable(format!(
                    "holds a certificate that cannot act as a CA ({error})"
                ))
            })?;
        }
        let roots = Arc::new(roots);
        let path = folder.certificate(who);
        let chain = certificates(&path, &self.certificate)?;
        let facts = CertificateInfo::read(&chain[0])
            .map_err(|reason| unusable(&path, format!("holds {reason}")))?;
        names(&path, &facts, who)?;
        let own = Arc::new(self.certified_key(folder, who, &chain, &provider)?);
        is_signed(&chain, &facts, who, &roots, &provider, now).map_err(|error| {
            let reason = format!(
                "is not signed by a CA in {} ({error}); copy a matching set of files from `bookshop-host certs`",
                folder.authority().display()
            );
            unusable(&path, reason)
        })?;
        let lists = self.lists(folder, &anchors)?;
        Ok(ValidatedFiles {
            is_revoked: lists
                .iter()
                .any(|list| list.has(&facts.issuer, &facts.serial)),
            lists: lists.into_iter().map(|list| list.der).collect(),
            provider,
            roots,
            own,
            facts,
        })
    }

    /// Pairs the chain with its matching key. The key file holds two keys while a certificate is
    /// being replaced.
    fn certified_key(
        &self,
        folder: &CertificateDirectory,
        who: &Identity,
        chain: &[CertificateDer<'static>],
        provider: &CryptoProvider,
    ) -> Result<CertifiedKey, CertificateError> {
        let path = folder.key(who);
        for key in PrivateKeyDer::pem_slice_iter(&self.keys) {
            let key = key.map_err(|error| unusable(&path, pem::broken(&error)))?;
            if let Ok(own) = CertifiedKey::from_der(chain.to_vec(), key, provider) {
                return Ok(own);
            }
        }
        let reason = format!(
            "holds no key that matches {}; copy a matching certificate and key from `bookshop-host certs`",
            folder.certificate(who).display()
        );
        Err(unusable(&path, reason))
    }

    /// Returns the revocation lists of the trusted CAs. Lists of retired CAs are ignored.
    fn lists(
        &self,
        folder: &CertificateDirectory,
        anchors: &[CertificateInfo],
    ) -> Result<Vec<List>, CertificateError> {
        let path = folder.revoked();
        let Some(content) = &self.revoked else {
            return Ok(Vec::new());
        };
        let mut lists = List::read_all(content).map_err(|reason| unusable(&path, reason))?;
        lists.retain(|list| anchors.iter().any(|anchor| anchor.subject == list.issuer));
        let is_genuine = |list: &List| {
            anchors.iter().any(|anchor| {
                anchor.subject == list.issuer && list.is_signed_by(&anchor.public_key)
            })
        };
        // A list with a bad signature would fail every handshake with a certificate from its CA.
        if lists.iter().all(is_genuine) {
            Ok(lists)
        } else {
            Err(unusable(&path, "holds a revocation list that its CA did not sign; restore the file, or run `bookshop-host certs revoke` again".to_owned()))
        }
    }
}

impl CertificateError {
    pub(super) fn missing(who: &Identity, path: std::path::PathBuf) -> Self {
        Self::Missing {
            option: match who.role {
                Role::Host => "",
                Role::Client => " --client",
            },
            who: who.clone(),
            path,
        }
    }
}

/// Verifies that the chain leads to a trusted CA for every usage that its holder needs. Expiry is
/// checked elsewhere.
fn is_signed(
    chain: &[CertificateDer<'_>],
    facts: &CertificateInfo,
    who: &Identity,
    roots: &Arc<RootCertStore>,
    provider: &Arc<CryptoProvider>,
    now: Duration,
) -> Result<(), rustls::Error> {
    let moment = UnixTime::since_unix_epoch(now.clamp(facts.starts, facts.ends.max(facts.starts)));
    let other =
        |error: rustls::server::VerifierBuilderError| rustls::Error::General(error.to_string());
    let as_client =
        WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), Arc::clone(provider))
            .build()
            .map_err(other)?;
    as_client.verify_client_cert(&chain[0], &chain[1..], moment)?;
    if who.role == Role::Host {
        let as_server =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(roots), Arc::clone(provider))
                .build()
                .map_err(other)?;
        as_server.verify_server_cert(&chain[0], &chain[1..], &who.server_name(), &[], moment)?;
    }
    Ok(())
}

/// Parses the certificates in a file, of which there must be at least one.
fn certificates(
    path: &Path,
    content: &[u8],
) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let read: Vec<_> = CertificateDer::pem_slice_iter(content)
        .collect::<Result<_, _>>()
        .map_err(|error| unusable(path, pem::broken(&error)))?;
    if read.is_empty() {
        return Err(unusable(path, "holds no certificate".to_owned()));
    }
    Ok(read)
}

fn names(path: &Path, facts: &CertificateInfo, who: &Identity) -> Result<(), CertificateError> {
    match &facts.identity {
        Some(identity) if identity == who => Ok(()),
        Some(identity) => {
            let reason = format!(
                "is the certificate of {identity} of cluster {}, not of {who} of cluster {}",
                identity.cluster, who.cluster
            );
            Err(unusable(path, reason))
        }
        None => Err(unusable(
            path,
            format!(
                "has no identity; its subject alternative names must include {}",
                who.dns_name()
            ),
        )),
    }
}

fn unusable(path: &Path, reason: String) -> CertificateError {
    CertificateError::Unusable {
        path: path.to_owned(),
        reason,
    }
}
