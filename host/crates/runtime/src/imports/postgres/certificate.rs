//! Verifies a database's certificate by libpq's rules, which are more permissive than the Web
//! PKI's.
//!
//! The recipes in PostgreSQL's manual produce three kinds of certificate that rustls rejects: a
//! self-signed CA as the server's certificate, a name only in the Common Name, and X.509 version 1.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::net::IpAddr;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::X509Version;

/// The checks that a certificate must pass.
#[derive(Debug)]
pub(super) enum Verification {
    /// No checks.
    None,
    /// The certificate must be one of these roots, or be issued by one.
    Issuer(Vec<CertificateDer<'static>>),
    /// Like `Issuer`, and the certificate must also match the server's name.
    Full(Vec<CertificateDer<'static>>),
}

/// The verifier for rustls.
#[derive(Debug)]
pub(super) struct Verifier {
    /// The checks to perform.
    pub verification: Verification,
    /// The accepted signature algorithms.
    pub algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let (Verification::Issuer(roots) | Verification::Full(roots)) = &self.verification else {
            return Ok(ServerCertVerified::assertion());
        };
        let certificate = parse(end_entity)?;
        let parsed_roots: Vec<_> = roots.iter().filter_map(|root| parse(root).ok()).collect();
        let is_version_1 = certificate.version() == X509Version::V1;
        let is_issued = || parsed_roots.iter().any(|root| issued(root, &certificate));
        if roots.iter().any(|root| root[..] == end_entity[..]) || (is_version_1 && is_issued()) {
            check_validity(&certificate, now)?;
        } else if is_version_1 || certificate.is_ca() {
            return Err(CertificateError::UnknownIssuer.into());
        } else {
            let mut store = RootCertStore::empty();
            store.add_parsable_certificates(roots.iter().cloned());
            let (parsed, all) = (
                ParsedCertificate::try_from(end_entity)?,
                self.algorithms.all,
            );
            verify_server_cert_signed_by_trust_anchor(&parsed, &store, intermediates, now, all)?;
        }
        if matches!(self.verification, Verification::Full(_)) {
            let may_use_common_name = !is_constrained(&certificate, intermediates, &parsed_roots);
            if !names(&certificate, &name.to_str(), may_use_common_name) {
                return Err(CertificateError::NotValidForName.into());
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        // Verifying with the raw key works for any certificate version.
        let key = parse(certificate)?.public_key().raw.to_vec().into();
        crypto::verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse(der: &[u8]) -> Result<X509Certificate<'_>, CertificateError> {
    let (_, certificate) =
        parse_x509_certificate(der).map_err(|_| CertificateError::BadEncoding)?;
    Ok(certificate)
}

/// Returns whether `root` is a CA without name constraints that signed the certificate directly.
fn issued(root: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
    root.subject().as_raw() == certificate.issuer().as_raw()
        && (root.is_ca() || (root.version() == X509Version::V1 && root.subject() == root.issuer()))
        && !has_constraints(root)
        && certificate
            .verify_signature(Some(root.public_key()))
            .is_ok()
}

fn has_constraints(authority: &X509Certificate<'_>) -> bool {
    !matches!(authority.name_constraints(), Ok(None))
}

fn check_validity(
    certificate: &X509Certificate<'_>,
    now: UnixTime,
) -> Result<(), CertificateError> {
    let validity = certificate.validity();
    match now.as_secs().cast_signed() {
        now if now < validity.not_before.timestamp() => Err(CertificateError::NotValidYet),
        now if now > validity.not_after.timestamp() => Err(CertificateError::Expired),
        _ => Ok(()),
    }
}

/// Returns whether a CA in the chain has name constraints. rustls enforces them for alternative
/// names, but not for the Common Name.
fn is_constrained(
    certificate: &X509Certificate<'_>,
    intermediates: &[CertificateDer<'_>],
    roots: &[X509Certificate<'_>],
) -> bool {
    let constrains = |link: &X509Certificate<'_>| {
        let mut issuers = roots
            .iter()
            .filter(|root| root.subject().as_raw() == link.issuer().as_raw());
        has_constraints(link) || issuers.any(has_constraints)
    };
    let mut links = intermediates.iter().map(|der| parse(der));
    constrains(certificate) || links.any(|link| link.as_ref().map_or(true, constrains))
}

/// Returns whether the certificate matches `host`. The Common Name counts only without an
/// alternative name of the same kind as `host`.
fn names(certificate: &X509Certificate<'_>, host: &str, may_use_common_name: bool) -> bool {
    let Ok(extension) = certificate.subject_alternative_name() else {
        return false;
    };
    let ip = host.parse::<IpAddr>().ok();
    let matches = |pattern: &str| match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) if ip.is_none() => domain.eq_ignore_ascii_case(rest),
        _ => pattern.eq_ignore_ascii_case(host),
    };
    let alternatives = extension.iter().flat_map(|it| &it.value.general_names);
    let results: Vec<bool> = alternatives
        .filter_map(|name| match (name, ip) {
            (GeneralName::DNSName(name), None) => Some(matches(name)),
            (GeneralName::IPAddress(bytes), Some(IpAddr::V4(ip))) => Some(*bytes == ip.octets()),
            (GeneralName::IPAddress(bytes), Some(IpAddr::V6(ip))) => Some(*bytes == ip.octets()),
            _ => None,
        })
        .collect();
    if !results.is_empty() || !may_use_common_name {
        return results.contains(&true);
    }
    let common_name = certificate.subject().iter_common_name().next();
    common_name.is_some_and(|name| name.as_str().is_ok_and(matches))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};
    use std::time::Duration;

    fn self_signed(common_name: &str, alternatives: &[&str]) -> CertificateDer<'static> {
        let alternatives: Vec<String> = alternatives.iter().map(|it| (*it).to_owned()).collect();
        let mut params = CertificateParams::new(alternatives).expect("valid names");
        params
            .distinguished_name
            .push(DnType::CommonName, common_name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        params.self_signed(&key).expect("signed").into()
    }

    fn verify(
        shown: &CertificateDer<'_>,
        trusted: &CertificateDer<'static>,
        host: &str,
        year: u64,
    ) -> Result<(), Error> {
        let verifier = Verifier {
            verification: Verification::Full(vec![trusted.clone()]),
            algorithms: crypto::ring::default_provider().signature_verification_algorithms,
        };
        let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 86_400));
        let name = ServerName::try_from(host).expect("a name");
        verifier
            .verify_server_cert(shown, &[], &name, &[], now)
            .map(drop)
    }

    #[test]
    fn names_match_as_in_libpq() {
        for (common_name, alternatives, host, is_accepted) in [
            ("DB.example", &[][..], "db.example", true),
            ("db.example", &[], "other.example", false),
            ("db.example", &["other.example"], "db.example", false),
            ("x", &["*.example.org"], "db.example.org", true),
            ("x", &["*.example.org"], "a.db.example.org", false),
            ("x", &["*.example.org"], "example.org", false),
            ("x", &["10.0.0.1"], "10.0.0.1", true),
            ("10.0.0.2", &["10.0.0.1"], "10.0.0.2", false),
            ("10.0.0.2", &["db.example"], "10.0.0.2", true),
            ("*.0.0.2", &[], "10.0.0.2", false),
        ] {
            let certificate = self_signed(common_name, alternatives);
            let verified = verify(&certificate, &certificate, host, 2030);
            assert_eq!(
                verified.is_ok(),
                is_accepted,
                "{common_name} {alternatives:?} {host}"
            );
        }
    }

    #[test]
    fn a_self_signed_certificate_needs_the_trusted_key_and_expires() {
        let (trusted, other) = (self_signed("db", &[]), self_signed("db", &[]));
        let unknown = Err(CertificateError::UnknownIssuer.into());
        assert_eq!(verify(&other, &trusted, "db", 2030), unknown);
        let expired = Err(CertificateError::Expired.into());
        assert_eq!(verify(&trusted, &trusted, "db", 5000), expired);
    }
}
