//! TLS configurations for external clients with a client certificate.

use super::CertificateError;
use super::certificate::date;
use super::directory::CertificateDirectory;
use super::files;
use super::identity::Identity;
use super::tls;
use bookshop_config::{ClusterName, HostName};
use bookshop_os::Os;
use rustls::ClientConfig;
use std::path::Path;
use std::sync::Arc;

/// Returns the HTTP/2 configuration for a cluster's api addresses. It presents the certificate of
/// the client `name` and accepts only the requested host's. Reads `clients/NAME.pem`, its key,
/// `authority.pem` and `revoked.pem` from `folder` once.
///
/// # Errors
/// A file is missing or invalid, the files are inconsistent, or the certificate has expired or was
/// revoked.
pub fn client_config(
    folder: &Path,
    cluster: &ClusterName,
    name: &HostName,
    os: &Os,
) -> Result<Arc<ClientConfig>, CertificateError> {
    let who = Identity::client(cluster, name);
    config(folder, &who, cluster, tls::HTTP_2, os)
}

/// Like [`client_config`], but HTTP/1.1 for remotely reachable admin addresses. It presents the
/// certificate of `who`, which may be a host.
///
/// # Errors
/// Same as [`client_config`].
pub fn admin_config(
    folder: &Path,
    who: &Identity,
    cluster: &ClusterName,
    os: &Os,
) -> Result<Arc<ClientConfig>, CertificateError> {
    config(folder, who, cluster, tls::HTTP_1, os)
}

fn config(
    folder: &Path,
    who: &Identity,
    cluster: &ClusterName,
    protocol: &[u8],
    os: &Os,
) -> Result<Arc<ClientConfig>, CertificateError> {
    CertificateDirectory::check_name(who)?;
    let folder = CertificateDirectory::new(folder, Arc::clone(&os.disk));
    let now = os.clock.wall();
    let (_, usable) = files::look(&folder, who, None, now)?
        .expect("the first load has no previous files to match");
    if usable.facts.ends < now {
        let date = date(usable.facts.ends);
        return Err(CertificateError::Ended {
            who: who.clone(),
            date,
        });
    }
    if usable.is_revoked {
        return Err(CertificateError::Revoked { who: who.clone() });
    }
    tls::client(&usable, cluster, protocol, &os.clock).map_err(CertificateError::Make)
}
