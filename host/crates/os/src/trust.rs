//! The certificate authorities trusted for TLS connections to servers outside the cluster: HTTP
//! servers, registries, collectors and databases.
//!
//! They are the system's trust store, the certificates in `SSL_CERT_FILE` and `SSL_CERT_DIR`, and
//! the public roots bundled with the binary. They are read once per process. Connections between
//! hosts use the cluster's own CA instead.

use super::process;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use rustls_native_certs::{load_certs_from_paths, load_native_certs};
use std::path::Path;
use std::sync::{Arc, LazyLock};

const FILE_VARIABLE: &str = "SSL_CERT_FILE";
const FOLDER_VARIABLE: &str = "SSL_CERT_DIR";
/// Where Linux distributions keep the system's trust store.
const SYSTEM_FOLDER: &str = "/etc/ssl/certs";

/// Appended to the error for a certificate from an unknown authority.
pub const REMEDY: &str = "; to trust a private certificate authority, add it to the system's trust store or to the file that SSL_CERT_FILE names";

/// Returns every trusted root certificate, without duplicates. Unreadable files and malformed
/// certificates are skipped.
#[must_use]
pub fn certificates() -> &'static [CertificateDer<'static>] {
    static ALL: LazyLock<Vec<CertificateDer<'static>>> = LazyLock::new(|| {
        let mut all = load_native_certs().certs;
        if let Some(file) = process::variable(FILE_VARIABLE) {
            // The loader skips a certificate that follows a byte-order mark.
            all.extend(parse(&std::fs::read(file).unwrap_or_default()));
        }
        if process::variable(FILE_VARIABLE).is_some()
            || process::variable(FOLDER_VARIABLE).is_some()
        {
            // The loader lets either variable replace the system's store. Here they add to it.
            all.extend(load_certs_from_paths(None, Some(Path::new(SYSTEM_FOLDER))).certs);
        }
        all.extend_from_slice(webpki_root_certs::TLS_SERVER_ROOT_CERTS);
        all.sort_unstable_by(|one, other| one[..].cmp(&other[..]));
        all.dedup();
        all.retain(is_usable);
        all
    });
    &ALL
}

/// Returns [`certificates`] as a store, for callers that build their own verifier.
#[must_use]
pub fn roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates().iter().cloned());
    roots
}

/// Returns a client configuration that trusts [`roots`] and presents no certificate.
#[must_use]
pub fn client() -> Arc<ClientConfig> {
    static CLIENT: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| {
        let config = ClientConfig::builder().with_root_certificates(roots());
        Arc::new(config.with_no_client_auth())
    });
    Arc::clone(&CLIENT)
}

/// Parses the certificates in a PEM file, which may start with a byte-order mark. Other content is
/// skipped.
#[must_use]
pub fn parse(pem: &[u8]) -> Vec<CertificateDer<'static>> {
    let pem = pem.strip_prefix("\u{feff}".as_bytes()).unwrap_or(pem);
    CertificateDer::pem_slice_iter(pem).flatten().collect()
}

fn is_usable(certificate: &CertificateDer<'_>) -> bool {
    RootCertStore::empty().add(certificate.clone()).is_ok()
}

/// Whether libraries that load the system's trust store themselves find a certificate. A minimal
/// container has none.
#[must_use]
pub fn is_system_store_usable() -> bool {
    load_native_certs().certs.iter().any(is_usable)
}

/// Restarts this process, with the same arguments, with `SSL_CERT_FILE` naming an in-memory file of
/// [`certificates`]. Returns only on failure.
///
/// `oci-client` panics when it finds no system trust store, even if it is given roots, and a
/// process cannot safely change its own environment.
#[must_use]
pub fn restart_with_store() -> std::io::Error {
    use std::io::Write;
    use std::os::fd::AsRawFd;
    use std::os::unix::process::CommandExt;
    const DESCRIPTORS: &str = "/proc/self/fd/";
    let restart = || -> std::io::Result<std::convert::Infallible> {
        // Without close-on-exec, so that the new process image can open it.
        let file = rustix::fs::memfd_create("roots", rustix::fs::MemfdFlags::empty())?;
        let mut file = std::fs::File::from(file);
        for certificate in certificates() {
            let text = data_encoding::BASE64_MIME.encode(certificate);
            let pem = format!("-----BEGIN CERTIFICATE-----\n{text}-----END CERTIFICATE-----\n");
            file.write_all(pem.as_bytes())?;
        }
        let path = format!("{DESCRIPTORS}{}", file.as_raw_fd());
        // If the new image could not read the file, it would restart forever.
        std::fs::File::open(&path)?;
        Err(std::process::Command::new(process::running_program()?)
            .args(std::env::args_os().skip(1))
            .env(FILE_VARIABLE, path)
            .exec())
    };
    let Err(error) = restart();
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bundled_roots_are_always_trusted() {
        let bundled = webpki_root_certs::TLS_SERVER_ROOT_CERTS;
        assert!(bundled.iter().all(|root| certificates().contains(root)));
        assert_eq!(roots().len(), certificates().len());
    }

    #[test]
    fn a_pem_file_may_have_a_byte_order_mark_and_crlf() {
        let made = rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap();
        let saved = format!("\u{feff}{}", made.cert.pem().replace('\n', "\r\n"));
        assert_eq!(parse(saved.as_bytes()), [made.cert.der().clone()]);
        assert!(parse(b"no PEM").is_empty());
    }
}
