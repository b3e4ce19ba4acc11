//! Log messages for failed TLS handshakes. In each message, "it" is the remote side.

use super::certificate::date;
use super::verify::Refusal;
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error, InvalidMessage, PeerIncompatible};
use std::io::{self, ErrorKind};
use std::time::Duration;

/// Explains a failed TLS handshake to an operator, for example "it presented no certificate".
///
/// `error` comes from the handshake or the first read after it. A non-TLS error keeps its own
/// message.
#[must_use]
pub fn explain(error: &io::Error) -> String {
    let inner = error.get_ref();
    if let Some(error) = inner.and_then(|inner| inner.downcast_ref::<Error>()) {
        return tls(error);
    }
    match error.kind() {
        ErrorKind::UnexpectedEof => "it closed the connection during the handshake".to_owned(),
        ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted | ErrorKind::BrokenPipe => {
            "it aborted the connection during the handshake".to_owned()
        }
        _ => error.to_string(),
    }
}

fn tls(error: &Error) -> String {
    let said = match error {
        Error::NoCertificatesPresented => "it presented no certificate",
        Error::InvalidCertificate(reason) => return certificate(reason),
        Error::InvalidMessage(
            InvalidMessage::InvalidContentType | InvalidMessage::UnknownProtocolVersion,
        ) => "it does not speak TLS",
        Error::PeerIncompatible(
            PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::Tls12NotOfferedOrEnabled
            | PeerIncompatible::ServerDoesNotSupportTls12Or13
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
        ) => "it does not speak TLS 1.3",
        Error::NoApplicationProtocol => "it offers no supported protocol (hosts use HTTP/2)",
        Error::AlertReceived(alert) => return received(*alert),
        other => return format!("the handshake failed: {other}"),
    };
    said.to_owned()
}

fn certificate(reason: &CertificateError) -> String {
    let day = |moment: &UnixTime| date(Duration::from_secs(moment.as_secs()));
    let said = match reason {
        CertificateError::Other(other) => match other.0.downcast_ref::<Refusal>() {
            Some(refusal) => return refusal.to_string(),
            None => return format!("its certificate was rejected: {other}"),
        },
        CertificateError::ExpiredContext { not_after, .. } => {
            return format!("its certificate expired on {}", day(not_after));
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            let day = day(not_before);
            return format!(
                "its certificate is not valid until {day}, which is ahead of this host's clock; check for clock skew"
            );
        }
        CertificateError::Revoked => "its certificate was revoked",
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate is not signed by this cluster's CA"
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "its certificate is not valid for this side of a connection"
        }
        other => return format!("its certificate was rejected: {other}"),
    };
    said.to_owned()
}

/// Explains the alert that the remote side sent before closing the connection.
fn received(alert: AlertDescription) -> String {
    let said = match alert {
        AlertDescription::CertificateRequired => "it requires a certificate and received none",
        AlertDescription::CertificateRevoked => {
            "it reports that this side's certificate was revoked"
        }
        AlertDescription::CertificateExpired => {
            "it reports that this side's certificate has expired or is not yet valid"
        }
        AlertDescription::UnknownCA => "it does not trust the CA of this side's certificate",
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::AccessDenied => {
            "it rejected this side's certificate; see its log for the reason"
        }
        AlertDescription::ProtocolVersion => "it does not speak TLS 1.3",
        AlertDescription::NoApplicationProtocol => {
            "it offers no supported protocol (hosts use HTTP/2)"
        }
        other => return format!("it aborted the handshake: {other:?}"),
    };
    said.to_owned()
}
