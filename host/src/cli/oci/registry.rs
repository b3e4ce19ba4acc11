//! One repository of an OCI registry, accessed through `oci-client`. Adds logins, retries, time and
//! size limits, and image indexes.
//!
//! `oci-client` opens its own connections, with the proxies and trusted roots of the shared HTTP
//! client. Everything that it downloads is checked against its digest.

use super::error::{Fault, RegistryError};
use super::login::{Login, log_in};
use crate::cli::pack::image::{Descriptor, MANIFEST, digest};
use bookshop_config::Artifact;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::http::{Proxies, USER_AGENT, excerpt, is_loopback};
use bookshop_os::{Os, trust, usage};
use bytes::Bytes;
use futures_util::StreamExt;
use http::HeaderValue;
use oci_client::client::{Certificate, CertificateEncoding, ClientConfig, ClientProtocol};
use oci_client::errors::OciDistributionError;
use oci_client::manifest::{
    IMAGE_MANIFEST_LIST_MEDIA_TYPE, IMAGE_MANIFEST_MEDIA_TYPE, OCI_IMAGE_INDEX_MEDIA_TYPE,
};
use oci_client::secrets::RegistryAuth;
use oci_client::{Client, Reference};
use serde_json::Value;
use std::time::Duration;

/// The names of Docker Hub. The last one serves the API.
pub(crate) const DOCKER_HUB: [&str; 3] = ["docker.io", "index.docker.io", "registry-1.docker.io"];
/// The manifests and indexes of OCI and of Docker.
const ACCEPTED: [&str; 4] = [
    MANIFEST,
    OCI_IMAGE_INDEX_MEDIA_TYPE,
    IMAGE_MANIFEST_MEDIA_TYPE,
    IMAGE_MANIFEST_LIST_MEDIA_TYPE,
];
const CONNECT_WITHIN: Duration = Duration::from_secs(10);
/// The time limit for a login or a manifest.
const REQUEST_WITHIN: Duration = Duration::from_secs(30);
/// The time limit for a blob, sized for the largest component on a slow connection.
const BLOB_WITHIN: Duration = Duration::from_secs(600);
/// Backoff delays for a busy registry, in seconds.
const PAUSES: [u64; 4] = [1, 2, 4, 8];
/// If a registry requests a longer delay, the operation fails instead.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Memory that one operation may use in addition to its blob.
const MEMORY_BYTES_MAX: u64 = 256 << 20;
const MEMORY_CHECK_EVERY: Duration = Duration::from_millis(50);

/// A client for one repository of a registry.
pub(super) struct Registry<'a> {
    artifact: &'a Artifact,
    reference: Reference,
    /// The access that a token must grant.
    actions: &'static str,
    session: Option<Session>,
    os: &'a Os,
}

struct Session {
    client: Client,
    login: Login,
}

/// The limits of one attempt.
#[derive(Clone, Copy)]
struct Limits {
    time: Duration,
    blob_bytes: u64,
}

const SMALL: Limits = Limits {
    time: REQUEST_WITHIN,
    blob_bytes: 0,
};

impl<'a> Registry<'a> {
    /// Creates a read-only client for the repository of `artifact`, without making a request.
    pub(crate) fn for_pull(artifact: &'a Artifact, os: &'a Os) -> Self {
        Self {
            artifact,
            reference: reference(artifact, &artifact.version),
            actions: "pull",
            session: None,
            os,
        }
    }

    /// Like [`Self::for_pull`], with write access.
    pub(crate) fn for_push(artifact: &'a Artifact, os: &'a Os) -> Self {
        Self {
            actions: "pull,push",
            ..Self::for_pull(artifact, os)
        }
    }

    fn error(&self, fault: Fault) -> RegistryError {
        let registry = self.artifact.registry.clone();
        RegistryError { registry, fault }
    }

    /// Fetches the artifact's manifest. An index is followed to its WebAssembly entry.
    ///
    /// # Errors
    /// The registry does not have the manifest, or returns one that does not match its digest.
    pub(super) async fn manifest(&mut self) -> Result<Bytes, RegistryError> {
        let artifact = self.artifact;
        let manifest = self.manifest_at(&artifact.version).await?;
        let parsed = serde_json::from_slice::<Value>(&manifest).unwrap_or_default();
        let Some(entries) = parsed["manifests"].as_array() else {
            return Ok(manifest);
        };
        let chosen = choose(entries).map_err(|reason| self.error(Fault::Refused(reason)))?;
        self.manifest_at(chosen).await
    }

    async fn manifest_at(&mut self, version: &str) -> Result<Bytes, RegistryError> {
        let (artifact, reference) = (self.artifact, &reference(self.artifact, version));
        self.run(SMALL, |client, auth| async move {
            let pulled = client.pull_manifest_raw(reference, &auth, &ACCEPTED).await;
            let (manifest, _) = pulled.map_err(|error| Fault::of(error, artifact))?;
            match version.contains(':') && digest(&manifest) != version {
                true => Err(Fault::Refused(format!(
                    "its content for {version} is corrupt"
                ))),
                false => Ok(manifest),
            }
        })
        .await
    }

    /// Fetches the blob that `described` names. The caller must have checked that its size is
    /// acceptable.
    ///
    /// # Errors
    /// The registry does not have the blob, or returns different bytes.
    pub(crate) async fn blob(&mut self, described: &Descriptor) -> Result<Bytes, RegistryError> {
        let reference = &self.reference.clone();
        let (wanted, size) = (described.digest.as_str(), described.size);
        if !is_digest(wanted) {
            let reason = format!("{:?} is not a sha256 digest", excerpt(wanted));
            return Err(self.error(Fault::Refused(reason)));
        }
        let limits = Limits {
            time: BLOB_WITHIN,
            blob_bytes: size,
        };
        let damaged = || Fault::Refused(format!("its content for {wanted} is corrupt"));
        self.run(limits, |client, _| async move {
            let stream = client.pull_blob_stream(reference, wanted).await;
            let mut stream = stream.map_err(|error| Fault::of(error, format!("blob {wanted}")))?;
            let mut content = Vec::new();
            // The stream ends with an error if the digest differs.
            while let Some(chunk) = stream.next().await {
                let chunk = chunk.map_err(|error| match error.downcast::<reqwest::Error>() {
                    Ok(error) => Fault::Busy(
                        format!("the download was interrupted: {}", error.without_url()),
                        None,
                    ),
                    Err(_) => damaged(),
                })?;
                if (content.len() + chunk.len()) as u64 > size {
                    return Err(damaged());
                }
                content.extend_from_slice(&chunk);
            }
            Ok(Bytes::from(content))
        })
        .await
    }

    /// Uploads a blob, unless the registry already has it.
    ///
    /// # Errors
    /// The registry rejects it.
    pub(crate) async fn put_blob(&mut self, content: &Bytes) -> Result<(), RegistryError> {
        let (artifact, reference) = (self.artifact, &self.reference.clone());
        let (digest, size) = (&digest(content), content.len() as u64);
        let limits = Limits {
            time: BLOB_WITHIN,
            blob_bytes: 0,
        };
        self.run(limits, |client, _| async move {
            // A failure of this check also shows in the upload, with a better message.
            if let Ok(true) = client.blob_exists(reference, digest).await {
                return Ok(());
            }
            // Unlike `push_blob`, this accepts empty files.
            let body = futures_util::stream::iter([Ok(content.clone())]);
            let pushed = client.push_blob_stream(reference, body, digest, Some(size));
            match pushed.await {
                // Some registries omit the blob's location. If the blob is missing, they refuse the
                // manifest.
                Ok(_) | Err(OciDistributionError::RegistryNoLocationError) => Ok(()),
                Err(error) => Err(Fault::of(error, artifact)),
            }
        })
        .await
    }

    /// Uploads the manifest under the artifact's version. Its blobs must already be uploaded.
    ///
    /// # Errors
    /// The registry rejects it.
    pub(crate) async fn put_manifest(&mut self, manifest: &Bytes) -> Result<(), RegistryError> {
        let (artifact, reference) = (self.artifact, &self.reference.clone());
        self.run(SMALL, |client, _| async move {
            let media = HeaderValue::from_static(MANIFEST);
            let pushed = client.push_manifest_raw(reference, manifest.clone(), media);
            let location = pushed.await.map_err(|error| Fault::of(error, artifact))?;
            let stored = location.rsplit('/').next().unwrap_or_default();
            match is_digest(stored) && stored != digest(manifest) {
                true => Err(Fault::Refused("it modified the manifest".into())),
                false => Ok(()),
            }
        })
        .await
    }

    /// Runs an operation, with retries while the registry is busy and one new login if a token has
    /// expired.
    async fn run<T, F: Future<Output = Result<T, Fault>>>(
        &mut self,
        limits: Limits,
        operation: impl Fn(Client, RegistryAuth) -> F,
    ) -> Result<T, RegistryError> {
        let mut pauses = PAUSES.into_iter().map(Duration::from_secs);
        let mut may_have_expired = self.session.is_some();
        loop {
            let fault = match self.attempt(limits, &operation).await {
                Ok(done) => return Ok(done),
                Err(fault) => fault,
            };
            match fault {
                Fault::Unauthorized if std::mem::take(&mut may_have_expired) => self.session = None,
                Fault::Unauthorized => {
                    let advice = self.session.as_ref().map_or("", |it| &it.login.advice);
                    return Err(self.error(Fault::Refused(format!("{fault}: {advice}"))));
                }
                Fault::Busy(_, asked) => {
                    let pause = pauses.next().map(|own| own.max(asked.unwrap_or_default()));
                    match pause.filter(|pause| *pause <= PAUSE_MAX) {
                        Some(pause) => sleep(self.os.clock.as_ref(), pause).await,
                        None => return Err(self.error(fault)),
                    }
                }
                Fault::Unreachable(_) | Fault::Refused(_) => return Err(self.error(fault)),
            }
        }
    }

    async fn attempt<T, F: Future<Output = Result<T, Fault>>>(
        &mut self,
        limits: Limits,
        operation: &impl Fn(Client, RegistryAuth) -> F,
    ) -> Result<T, Fault> {
        let session = match self.session.take() {
            Some(session) => session,
            None => limited(SMALL, self.open(), self.os).await?,
        };
        let session = self.session.insert(session);
        let running = operation(session.client.clone(), session.login.auth.clone());
        limited(limits, running, self.os).await
    }

    async fn open(&self) -> Result<Session, Fault> {
        let registry = self.reference.resolve_registry();
        let authority = registry.parse::<http::uri::Authority>();
        // As in Docker, a registry on this machine needs no certificate.
        let (scheme, protocol) = match authority.is_ok_and(|it| is_loopback(it.host())) {
            true => ("http", ClientProtocol::Http),
            false => ("https", ClientProtocol::Https),
        };
        let origin = format!("{scheme}://{registry}");
        let scope = format!(
            "repository:{}:{}",
            self.reference.repository(),
            self.actions
        );
        let login = log_in(self.artifact, &origin, &scope, self.os).await?;
        let client = client(protocol).map_err(|error| Fault::of(error, self.artifact))?;
        if login.auth != RegistryAuth::Anonymous {
            client.store_auth_if_needed(registry, &login.auth).await;
        }
        Ok(Session { client, login })
    }
}

/// Callers must have checked [`trust::is_system_store_usable`].
fn client(protocol: ClientProtocol) -> Result<Client, OciDistributionError> {
    // Fails only if a provider is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let roots = trust::certificates().iter().map(|root| Certificate {
        encoding: CertificateEncoding::Der,
        data: root.to_vec(),
    });
    let proxies = Proxies::from_environment();
    Client::try_from(ClientConfig {
        protocol,
        // Several large registries do not implement chunked uploads.
        use_monolithic_push: true,
        tls_certs_only: roots.collect(),
        connect_timeout: Some(CONNECT_WITHIN),
        user_agent: USER_AGENT,
        http_proxy: proxies.http,
        https_proxy: proxies.https,
        no_proxy: Some(proxies.exempt),
        ..ClientConfig::default()
    })
}

/// Aborts an operation that uses too much time or memory. `oci-client` reads manifests and error
/// bodies without a limit, so this monitors the process's memory.
async fn limited<T>(
    limits: Limits,
    operation: impl Future<Output = Result<T, Fault>>,
    os: &Os,
) -> Result<T, Fault> {
    let clock = os.clock.as_ref();
    let memory = || usage::own().map_or(0, |usage| usage.memory_bytes);
    let overflow = async {
        // A growing buffer is copied, so a blob briefly takes several times its size.
        let allowed = memory() + MEMORY_BYTES_MAX + 3 * limits.blob_bytes;
        while memory() <= allowed {
            sleep(clock, MEMORY_CHECK_EVERY).await;
        }
    };
    let late = format!("it did not respond within {} s", limits.time.as_secs());
    tokio::select! {
        biased;
        () = overflow => Err(Fault::Refused("its response is too large".into())),
        done = timeout(clock, limits.time, operation) => done.unwrap_or(Err(Fault::Unreachable(late))),
    }
}

/// `version` is a tag or a digest. Both are passed as a tag, because `oci-client` panics on some
/// pushes by digest.
fn reference(artifact: &Artifact, version: &str) -> Reference {
    let mut registry = artifact.registry.to_ascii_lowercase();
    let mut name = artifact.name.clone();
    if DOCKER_HUB.contains(&registry.as_str()) {
        DOCKER_HUB[2].clone_into(&mut registry);
        if !name.contains('/') {
            name.insert_str(0, "library/");
        }
    }
    Reference::with_tag(registry, name, version.to_owned())
}

/// Validates a digest from a registry, since it becomes part of URLs and error messages.
fn is_digest(text: &str) -> bool {
    let digits = text.strip_prefix("sha256:").unwrap_or_default();
    digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// Returns the digest of the index entry to use: the WebAssembly entry with the newest WASI
/// version, or else the only entry without a platform.
fn choose(entries: &[Value]) -> Result<&str, String> {
    fn platform<'a>(entry: &'a Value, part: &str) -> &'a str {
        entry["platform"][part].as_str().unwrap_or_default()
    }
    let built_for = |architecture: &'static str| {
        let entries = entries.iter();
        entries.filter(move |entry| platform(entry, "architecture") == architecture)
    };
    let wasm = built_for("wasm").chain(built_for("wasm32"));
    let wasm = wasm.max_by_key(|entry| platform(entry, "os"));
    let only = built_for("").next().filter(|_| built_for("").count() == 1);
    let chosen = wasm.or(only).and_then(|entry| entry["digest"].as_str());
    chosen.filter(|chosen| is_digest(chosen)).ok_or_else(|| {
        let name = |entry: &Value| format!("{}/{}", platform(entry, "os"), platform(entry, "architecture"));
        let names = entries.iter().map(name).collect::<Vec<_>>().join(", ");
        format!(
            "the reference points to an index with no WebAssembly entry (it has: {}); specify one entry by its digest",
            excerpt(&names)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn docker_hub_names_lead_to_its_api() {
        let check = |text: &str, registry: &str, repository: &str| {
            let reference = reference(&text.parse().unwrap(), "1");
            let found = (reference.resolve_registry(), reference.repository());
            assert_eq!(found, (registry, repository), "{text}");
        };
        check("docker.io/ann/x", "registry-1.docker.io", "ann/x");
        check("Docker.io/x", "registry-1.docker.io", "library/x");
        check("index.docker.io/x", "registry-1.docker.io", "library/x");
        check("a.test:5000/x", "a.test:5000", "x");
    }
}
