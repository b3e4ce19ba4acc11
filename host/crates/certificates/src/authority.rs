//! A certificate authority (CA): a signing certificate, plus its private key on the issuing
//! machine.

use super::CertificateError;
use super::certificate::{CertificateInfo, moment};
use super::directory::CertificateDirectory;
use super::identity::{Identity, Role};
use super::pem;
use super::revocation::List;
use bookshop_config::ClusterName;
use bookshop_os::Os;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DistinguishedName,
    DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose,
    PublicKeyData, RevokedCertParams, SanType, SerialNumber,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

/// Certificates are backdated by this much, so that a host with a slow clock accepts them
/// immediately. One day covers any clock set to the wrong time zone.
const CLOCK_SKEW: Duration = DAY;
/// A CA's lifetime. It is long because a CA outlives its hosts, and replacing it requires an
/// operator.
const LIFE: Duration = Duration::from_secs(10 * 365 * DAY.as_secs());
pub(super) const DAY: Duration = Duration::from_secs(86_400);

/// A certificate authority.
pub(super) struct Authority {
    pub certificate: CertificateDer<'static>,
    pub facts: CertificateInfo,
    /// The certificate as stored in the file.
    pub pem: String,
    key: Option<KeyPair>,
}

/// A newly issued certificate and its private key.
pub(super) struct IssuedCertificate {
    pub certificate_pem: String,
    pub key_pem: String,
    /// Expiry time since the Unix epoch.
    pub ends: Duration,
}

impl Authority {
    /// Creates a new CA for a cluster.
    pub(crate) fn make(cluster: &ClusterName, os: &Os) -> Result<Self, CertificateError> {
        let mut number = [0; 6];
        os.entropy.fill(&mut number);
        // Each CA needs a unique name as well as a unique key, because revocation lists are looked
        // up by issuer name.
        let name = format!("authority {}", hex::encode(number));
        let now = os.clock.wall();
        let mut params = params(cluster.as_str(), &name, now, now.saturating_add(LIFE), os);
        // The CA signs hosts and clients, but no intermediate CAs.
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate()?;
        let certificate = params.self_signed(&key)?;
        let facts = CertificateInfo::read(certificate.der()).map_err(CertificateError::Make)?;
        Ok(Self {
            facts,
            pem: certificate.pem(),
            certificate: certificate.into(),
            key: Some(key),
        })
    }

    /// Reads the CAs in a directory, newest first. Returns an empty list if the file does not
    /// exist.
    ///
    /// # Errors
    /// A file is unreadable or invalid.
    pub(crate) fn read_all(folder: &CertificateDirectory) -> Result<Vec<Self>, CertificateError> {
        let text = |path: &Path| {
            let content = folder.read(path)?.unwrap_or_default();
            String::from_utf8(content).map_err(|_| unusable(path, "is not valid UTF-8"))
        };
        let (path, key_path) = (folder.authority(), folder.authority_key());
        let mut keys = Vec::new();
        for key in PrivateKeyDer::pem_slice_iter(text(&key_path)?.as_bytes()) {
            let key = key.map_err(|error| unusable(&key_path, &pem::broken(&error)))?;
            keys.push(KeyPair::try_from(&key).map_err(|_| {
                unusable(&key_path, "holds an unsupported key; use an ECDSA P-256 or P-384, Ed25519 or RSA key in PKCS #8 format")
            })?);
        }
        let certificates = text(&path)?;
        let read = |pem: &str| {
            let certificate = CertificateDer::from_pem_slice(pem.as_bytes())
                .map_err(|error| unusable(&path, &pem::broken(&error)))?;
            let facts = CertificateInfo::read(&certificate)
                .map_err(|reason| unusable(&path, &format!("holds {reason}")))?;
            let fits = |key: &KeyPair| key.subject_public_key_info() == facts.public_key;
            Ok(Self {
                key: keys
                    .iter()
                    .position(fits)
                    .map(|index| keys.swap_remove(index)),
                certificate,
                facts,
                pem: pem.to_owned(),
            })
        };
        pem::blocks(&certificates, "CERTIFICATE")
            .into_iter()
            .map(read)
            .collect()
    }

    /// Returns the CA's display name.
    pub(crate) fn name(&self) -> &str {
        &self.facts.common_name
    }

    /// Returns the private key as PEM, if it is available.
    pub(crate) fn key_pem(&self) -> Option<String> {
        self.key.as_ref().map(KeyPair::serialize_pem)
    }

    /// Returns whether the CA can sign.
    pub(crate) fn has_key(&self) -> bool {
        self.key.is_some()
    }

    /// Generates a key and signs a certificate for it that also lists `addresses`. The certificate
    /// is valid for `days` or until this CA expires, whichever is shorter.
    pub(crate) fn issue(
        &self,
        who: &Identity,
        addresses: &[IpAddr],
        days: u32,
        folder: &CertificateDirectory,
        os: &Os,
    ) -> Result<IssuedCertificate, CertificateError> {
        let now = os.clock.wall();
        let ends = now
            .saturating_add(DAY.saturating_mul(days))
            .min(self.facts.ends);
        let mut params = params(&who.cluster, &who.name, now, ends, os);
        let name = who.dns_name().try_into()?;
        params.subject_alt_names = vec![SanType::DnsName(name)];
        let addresses = addresses.iter().copied().map(SanType::IpAddress);
        params.subject_alt_names.extend(addresses);
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = match who.role {
            Role::Host => vec![
                ExtendedKeyUsagePurpose::ServerAuth,
                ExtendedKeyUsagePurpose::ClientAuth,
            ],
            Role::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
        };
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &self.issuer(folder)?)?;
        Ok(IssuedCertificate {
            certificate_pem: certificate.pem(),
            key_pem: key.serialize_pem(),
            ends,
        })
    }

    /// Returns a signed revocation list with the entries of `list` plus `serial`. Entries for
    /// certificates that must have expired are dropped.
    pub(crate) fn revoke(
        &self,
        list: Option<&List>,
        serial: &[u8],
        folder: &CertificateDirectory,
        os: &Os,
    ) -> Result<String, CertificateError> {
        let now = os.clock.wall();
        let earlier = list.map(|list| list.revoked.as_slice()).unwrap_or_default();
        // A certificate never outlives its CA, so one revoked more than a CA lifetime ago has
        // expired.
        let is_of_use = |(_, when): &&(Vec<u8>, Duration)| when.saturating_add(LIFE) > now;
        let revoked = earlier
            .iter()
            .filter(is_of_use)
            .map(|(serial, when)| (serial.as_slice(), *when))
            .chain([(serial, now)]);
        let entry = |(serial, when): (&[u8], Duration)| RevokedCertParams {
            serial_number: SerialNumber::from_slice(serial),
            revocation_time: moment(when),
            reason_code: None,
            invalidity_date: None,
        };
        let params = CertificateRevocationListParams {
            this_update: moment(now),
            // Hosts never reject a list as stale, because it is rewritten only on revocation.
            next_update: moment(now.saturating_add(LIFE)),
            crl_number: SerialNumber::from(list.map_or(1, |list| list.number.saturating_add(1))),
            issuing_distribution_point: None,
            revoked_certs: revoked.map(entry).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        Ok(params.signed_by(&self.issuer(folder)?)?.pem()?)
    }

    fn issuer(
        &self,
        folder: &CertificateDirectory,
    ) -> Result<Issuer<'_, &KeyPair>, CertificateError> {
        let Some(key) = &self.key else {
            return Err(CertificateError::NoKey {
                authority: self.name().to_owned(),
                path: folder.authority_key(),
            });
        };
        Ok(Issuer::from_ca_cert_der(&self.certificate, key)?)
    }
}

/// Returns the parameters common to all certificates.
fn params(cluster: &str, name: &str, now: Duration, ends: Duration, os: &Os) -> CertificateParams {
    let mut params = CertificateParams::default();
    let mut subject = DistinguishedName::new();
    subject.push(DnType::OrganizationName, cluster);
    subject.push(DnType::CommonName, name);
    params.distinguished_name = subject;
    let mut serial = [0; 16];
    os.entropy.fill(&mut serial);
    // Parsers expect a positive, fixed-length serial number. This leaves 126 random bits.
    serial[0] = serial[0] & 0x3f | 0x40;
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params.not_before = moment(now.saturating_sub(CLOCK_SKEW));
    params.not_after = moment(ends);
    params
}

fn unusable(path: &Path, reason: &str) -> CertificateError {
    CertificateError::Unusable {
        path: path.to_owned(),
        reason: reason.to_owned(),
    }
}
