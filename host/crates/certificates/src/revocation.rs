//! Certificate revocation lists: a CA's unexpired certificates that must be rejected.

use super::pem;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject;
use std::time::Duration;
use x509_parser::prelude::{CertificateRevocationList, FromDer};
use x509_parser::x509::SubjectPublicKeyInfo;

/// One CA's revocation list.
pub(super) struct List {
    pub der: CertificateRevocationListDer<'static>,
    /// The list as stored in the file.
    pub pem: String,
    /// The CA's encoded distinguished name.
    pub issuer: Vec<u8>,
    /// The list number, which increases with each list that the CA issues.
    pub number: u64,
    /// Serial numbers, with their revocation times since the Unix epoch.
    pub revoked: Vec<(Vec<u8>, Duration)>,
}

impl List {
    /// Parses all lists in a file.
    ///
    /// # Errors
    /// A list is invalid. The message is meant to follow the file name.
    pub(crate) fn read_all(content: &[u8]) -> Result<Vec<Self>, String> {
        let text = std::str::from_utf8(content).map_err(|_| "is not valid UTF-8".to_owned())?;
        let lists: Vec<_> = pem::blocks(text, "X509 CRL");
        if lists.is_empty() {
            return Err("holds no revocation list; remove it if nothing is revoked".to_owned());
        }
        lists.into_iter().map(Self::read).collect()
    }

    fn read(pem: &str) -> Result<Self, String> {
        let broken =
            |error: &dyn std::fmt::Display| format!("holds an invalid revocation list ({error})");
        let der = CertificateRevocationListDer::from_pem_slice(pem.as_bytes())
            .map_err(|error| pem::broken(&error))?;
        let (_, parsed) =
            CertificateRevocationList::from_der(&der).map_err(|error| broken(&error))?;
        let seconds = |moment: i64| Duration::from_secs(u64::try_from(moment).unwrap_or(0));
        let revoked = parsed.iter_revoked_certificates().map(|entry| {
            (
                entry.serial().to_bytes_be(),
                seconds(entry.revocation_date.timestamp()),
            )
        });
        let number = parsed
            .crl_number()
            .and_then(|number| number.try_into().ok());
        Ok(Self {
            revoked: revoked.collect(),
            issuer: parsed.issuer().as_raw().to_vec(),
            number: number.unwrap_or(0),
            pem: pem.to_owned(),
            der,
        })
    }

    /// Returns whether the list's signature verifies against this encoded public key.
    pub(crate) fn is_signed_by(&self, public_key: &[u8]) -> bool {
        let Ok((_, list)) = CertificateRevocationList::from_der(&self.der) else {
            return false;
        };
        SubjectPublicKeyInfo::from_der(public_key)
            .is_ok_and(|(_, key)| list.verify_signature(&key).is_ok())
    }

    /// Returns whether the list revokes this certificate.
    pub(crate) fn has(&self, issuer: &[u8], serial: &[u8]) -> bool {
        self.issuer == issuer && self.revoked.iter().any(|(revoked, _)| revoked == serial)
    }
}
