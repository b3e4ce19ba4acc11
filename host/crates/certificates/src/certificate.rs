//! Parses the fields of a certificate without verifying it.

use super::identity::Identity;
use rustls::pki_types::CertificateDer;
use std::time::Duration;
use time::OffsetDateTime;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

/// The parsed fields of a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CertificateInfo {
    /// The holder, or `None` for a CA.
    pub identity: Option<Identity>,
    /// The display name.
    pub common_name: String,
    /// The serial number without leading zeros, unique per issuer.
    pub serial: Vec<u8>,
    /// The issuer's encoded distinguished name.
    pub issuer: Vec<u8>,
    /// The subject's encoded distinguished name.
    pub subject: Vec<u8>,
    /// The encoded public key.
    pub public_key: Vec<u8>,
    /// Start of validity, since the Unix epoch.
    pub starts: Duration,
    /// End of validity, since the Unix epoch.
    pub ends: Duration,
}

impl CertificateInfo {
    /// Parses a certificate.
    ///
    /// # Errors
    /// The bytes are not a valid certificate. The message is a noun phrase that follows "holds".
    pub(crate) fn read(certificate: &CertificateDer<'_>) -> Result<Self, String> {
        let (rest, parsed) = X509Certificate::from_der(certificate)
            .map_err(|_| "data that is not a certificate".to_owned())?;
        if !rest.is_empty() {
            return Err("a certificate with trailing data".to_owned());
        }
        let names = parsed
            .subject_alternative_name()
            .map_err(|_| "a certificate without readable names".to_owned())?;
        let names = names
            .iter()
            .flat_map(|names| &names.value.general_names)
            .filter_map(|name| match name {
                GeneralName::DNSName(name) => Some(*name),
                _ => None,
            });
        let common_name = parsed
            .subject()
            .iter_common_name()
            .next()
            .and_then(|name| name.as_str().ok())
            .unwrap_or_default();
        Ok(Self {
            identity: Identity::of_names(names),
            common_name: common_name.to_owned(),
            serial: parsed.serial.to_bytes_be(),
            issuer: parsed.issuer().as_raw().to_vec(),
            subject: parsed.subject().as_raw().to_vec(),
            public_key: parsed.public_key().raw.to_vec(),
            starts: since_1970(parsed.validity().not_before.timestamp()),
            ends: since_1970(parsed.validity().not_after.timestamp()),
        })
    }
}

/// Clamps times before the Unix epoch to the epoch.
fn since_1970(seconds: i64) -> Duration {
    Duration::from_secs(u64::try_from(seconds).unwrap_or(0))
}

/// Converts a Unix time to a certificate timestamp in whole seconds.
pub(super) fn moment(since_1970: Duration) -> OffsetDateTime {
    i64::try_from(since_1970.as_secs())
        .ok()
        .and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok())
        // Only reached if the clock is off by thousands of years.
        .unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

/// Formats a Unix time as a UTC date, such as `2026-01-31`.
pub(super) fn date(since_1970: Duration) -> String {
    let moment = moment(since_1970);
    format!(
        "{:04}-{:02}-{:02}",
        moment.year(),
        u8::from(moment.month()),
        moment.day()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_written_as_in_iso_8601() {
        let day = |seconds| date(Duration::from_secs(seconds));
        assert_eq!(day(0), "1970-01-01");
        assert_eq!(day(1_767_225_599), "2025-12-31");
        assert_eq!(day(1_767_225_600), "2026-01-01");
    }

    #[test]
    fn rubbish_is_no_certificate() {
        for bytes in [&b""[..], b"\0", b"hello", &[0x30, 0x82, 0xff, 0xff]] {
            assert!(CertificateInfo::read(&CertificateDer::from(bytes)).is_err());
        }
    }
}
