//! An application as an OCI artifact: a manifest that references the cluster file and every other
//! file by digest, plus their contents.
//!
//! As a single file it is an OCI image layout in a tar archive
//! (<https://github.com/opencontainers/image-spec>), which registry tools support. Every length and
//! digest is verified before any content is returned.

use super::bundle::{self, BUNDLE};
use super::{Application, CLUSTER_FILE, InvalidPackInput, archive};
use bookshop_runtime as component;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The artifact type.
const ARTIFACT: &str = "application/vnd.bookshop.application.v1";
const CLUSTER: &str = "application/vnd.bookshop.cluster.v1+toml";
const WASM: &str = "application/wasm";
const OTHER: &str = "application/octet-stream";
/// Media type of a manifest.
pub(crate) const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";
/// Media type and content of the empty config.
const EMPTY: (&str, &[u8]) = ("application/vnd.oci.empty.v1+json", b"{}");

/// The annotation that tools use as a layer's file name.
const TITLE: &str = "org.opencontainers.image.title";
/// The annotation by which tools find a manifest in the index.
const TAG: &str = "org.opencontainers.image.ref.name";

const LAYOUT_FILE: &str = "oci-layout";
const LAYOUT: &str = r#"{"imageLayoutVersion":"1.0.0"}"#;
const INDEX_FILE: &str = "index.json";
const BLOBS: &str = "blobs/sha256/";
const SHA256: &str = "sha256:";

/// Size limit for a manifest, which has one entry per file.
pub(crate) const MANIFEST_BYTES_MAX: usize = 4 << 20;

/// An OCI content descriptor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    pub media_type: String,
    pub digest: String,
    pub size: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// An OCI image manifest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Manifest {
    schema_version: u32,
    media_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    artifact_type: Option<String>,
    pub config: Descriptor,
    pub layers: Vec<Descriptor>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Index {
    schema_version: u32,
    media_type: Option<String>,
    manifests: Vec<Descriptor>,
}

/// A manifest and the blobs that it references.
pub(crate) struct Image {
    pub manifest: Bytes,
    /// Blobs by digest, including the algorithm prefix.
    pub blobs: BTreeMap<String, Bytes>,
}

impl Manifest {
    /// Creates a manifest. Without `artifact`, the config's media type identifies the artifact
    /// type.
    pub(crate) fn new(artifact: Option<&str>, config: Descriptor, layers: Vec<Descriptor>) -> Self {
        Self {
            schema_version: 2,
            media_type: Some(MANIFEST.into()),
            artifact_type: artifact.map(str::to_owned),
            config,
            layers,
        }
    }

    /// Parses an untrusted manifest.
    ///
    /// # Errors
    /// The text is not a valid manifest.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, InvalidPackInput> {
        parsed("the manifest", text)
    }

    /// Serializes the manifest. Its digest is computed over these bytes.
    #[must_use]
    pub(crate) fn to_json(&self) -> Bytes {
        json(self)
    }

    /// Returns whether the manifest describes an application.
    #[must_use]
    pub(crate) fn is_application(&self) -> bool {
        self.layers.iter().any(|layer| layer.media_type == CLUSTER)
    }
}

impl Descriptor {
    /// Creates the descriptor for `content`.
    #[must_use]
    pub(crate) fn new(media_type: &str, content: &[u8]) -> Self {
        Self {
            media_type: media_type.to_owned(),
            digest: digest(content),
            size: content.len() as u64,
            annotations: BTreeMap::new(),
        }
    }

    fn annotated(mut self, key: &str, value: &str) -> Self {
        self.annotations.insert(key.to_owned(), value.to_owned());
        self
    }

    /// Finds and verifies the described blob.
    fn find(&self, blobs: &BTreeMap<String, Bytes>) -> Result<Bytes, InvalidPackInput> {
        let Self { digest, size, .. } = self;
        let blob = blobs.get(digest);
        let blob = blob.ok_or_else(|| InvalidPackInput::new(format!("{digest} is missing")))?;
        if blob.len() as u64 != *size || *digest != self::digest(blob) {
            return Err(InvalidPackInput::new(format!("{digest} is corrupt")));
        }
        Ok(blob.clone())
    }
}

/// Returns the digest of `content` in registry format.
#[must_use]
pub(crate) fn digest(content: &[u8]) -> String {
    format!("{SHA256}{}", component::digest(content))
}

impl Image {
    /// Builds the image of an application.
    #[must_use]
    pub(crate) fn of(application: &Application) -> Self {
        let mut blobs = BTreeMap::new();
        let mut add = |media_type: &str, content: Bytes| {
            let descriptor = Descriptor::new(media_type, &content);
            blobs.insert(descriptor.digest.clone(), content);
            descriptor
        };
        let config = add(EMPTY.0, Bytes::from_static(EMPTY.1));
        let text = application.text.clone().into();
        let mut layers = vec![add(CLUSTER, text).annotated(TITLE, CLUSTER_FILE)];
        let (files, bundle) = bundle::split(&application.files);
        layers.extend(bundle.map(|bundle| add(BUNDLE, bundle)));
        for (name, content) in &files {
            let media_type = match name.ends_with(".wasm") {
                true => WASM,
                false => OTHER,
            };
            layers.push(add(media_type, content.clone()).annotated(TITLE, name));
        }
        Self {
            manifest: Manifest::new(Some(ARTIFACT), config, layers).to_json(),
            blobs,
        }
    }

    /// Returns the digest that identifies the image in registries.
    #[must_use]
    pub(crate) fn digest(&self) -> String {
        digest(&self.manifest)
    }

    /// Extracts the application.
    ///
    /// # Errors
    /// The image is not an application, is incomplete, or has files outside the application's
    /// layout.
    pub(crate) fn application(&self) -> Result<Application, InvalidPackInput> {
        let manifest = Manifest::parse(&self.manifest)?;
        let mut text = None;
        let mut files = BTreeMap::new();
        for layer in &manifest.layers {
            let content = layer.find(&self.blobs)?;
            if layer.media_type == CLUSTER {
                let read = String::from_utf8(content.into());
                text =
                    Some(read.map_err(|_| InvalidPackInput::new("its cluster file is not text"))?);
                continue;
            }
            let named = match layer.annotations.get(TITLE) {
                _ if layer.media_type == BUNDLE => bundle::read(&content)?,
                Some(name) => BTreeMap::from([(name.clone(), content)]),
                None => return Err(InvalidPackInput::new("it has a file without a name")),
            };
            for (name, content) in named {
                if files.insert(name.clone(), content).is_some() {
                    return Err(InvalidPackInput::new(format!("it contains {name} twice")));
                }
            }
        }
        let text = text.ok_or_else(|| {
            InvalidPackInput::new(
                "it is not an application, because it has no cluster file; create one with `bookshop-host pack`",
            )
        })?;
        Application::new(text, files)
    }

    /// Returns an upper bound for the size of [`Self::to_archive`].
    #[must_use]
    pub(crate) fn archive_bytes_max(&self) -> u64 {
        /// The header and padding of an entry; also enough for the index.
        const AROUND: usize = 1024;
        let blobs = self.blobs.values().chain([&self.manifest]);
        (blobs.map(|blob| blob.len() + AROUND).sum::<usize>() + 3 * AROUND) as u64
    }

    /// Serializes the image as one tar file.
    #[must_use]
    pub(crate) fn to_archive(&self) -> Vec<u8> {
        let descriptor = Descriptor::new(MANIFEST, &self.manifest).annotated(TAG, "latest");
        let index = json(&Index {
            schema_version: 2,
            media_type: Some(INDEX.into()),
            manifests: vec![descriptor],
        });
        let mut files: BTreeMap<String, &[u8]> = BTreeMap::new();
        files.insert(LAYOUT_FILE.into(), LAYOUT.as_bytes());
        files.insert(INDEX_FILE.into(), &index);
        let own = (self.digest(), &self.manifest);
        for (digest, content) in self.blobs.iter().chain([(&own.0, own.1)]) {
            let name = digest.strip_prefix(SHA256).unwrap_or(digest);
            files.insert(format!("{BLOBS}{name}"), content);
        }
        archive::write(
            files
                .iter()
                .map(|(name, content)| (name.as_str(), *content)),
        )
    }

    /// Reads an image from a tar file.
    ///
    /// # Errors
    /// The archive is corrupt, is not an image layout, or has several images.
    pub(crate) fn from_archive(archive: &Bytes) -> Result<Self, InvalidPackInput> {
        let mut blobs = BTreeMap::new();
        let mut index = None;
        for (name, content) in archive::read(archive)? {
            if name == INDEX_FILE {
                index = Some(content);
            } else if let Some(digest) = name.strip_prefix(BLOBS) {
                blobs.insert(format!("{SHA256}{digest}"), content);
            }
        }
        let index = index.ok_or_else(|| {
            InvalidPackInput::new(
                "it is a plain archive, not an application; create one with `bookshop-host pack`",
            )
        })?;
        let index: Index = parsed("its index", &index)?;
        let [manifest] = index.manifests.as_slice() else {
            let count = index.manifests.len();
            return Err(InvalidPackInput::new(format!(
                "it has {count} images instead of one"
            )));
        };
        let manifest = manifest.find(&blobs)?;
        Ok(Self { manifest, blobs })
    }
}

fn json(value: &impl Serialize) -> Bytes {
    let text = serde_json::to_vec(value);
    text.expect("the value contains only strings and numbers")
        .into()
}

fn parsed<'a, T: Deserialize<'a>>(what: &str, text: &'a [u8]) -> Result<T, InvalidPackInput> {
    if text.len() > MANIFEST_BYTES_MAX {
        return Err(InvalidPackInput::new(format!(
            "{what} is longer than {MANIFEST_BYTES_MAX} bytes"
        )));
    }
    serde_json::from_slice(text)
        .map_err(|error| InvalidPackInput::new(format!("{what} is invalid: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    fn application() -> Application {
        let file =
            |name: &str, text: &'static str| (name.to_owned(), Bytes::from_static(text.as_bytes()));
        let files = [
            file("cluster.d/a.wasm", "code"),
            file("cluster.d/b.wasm", "code"),
        ];
        Application::new("[cluster]\n".into(), files.into()).expect("it fits")
    }

    #[test]
    fn packed_and_unpacked_it_is_the_same_and_packed_again_the_same_bytes() {
        let (one, other) = (Image::of(&application()), Image::of(&application()));
        let archive = one.to_archive();
        assert_eq!(archive, other.to_archive());
        let read = Image::from_archive(&archive.into()).expect("a complete image");
        assert_eq!(
            read.application().expect("the image is an application"),
            application()
        );
        // Content shared by two services is stored once.
        assert_eq!(one.blobs.len(), 3);
    }

    proptest::proptest! {
        #[test]
        fn any_folder_comes_back_as_it_was_packed(
            entries in proptest::collection::vec(("[a-zä ]{1,120}", proptest::bool::ANY), 0..300),
        ) {
            let entry = |(number, (name, is_folder)): (usize, (String, bool))| match is_folder {
                true => (format!("cluster.d/site/{number}/{name}/"), Bytes::new()),
                false => (format!("cluster.d/site/{number}/{name}"), name.into()),
            };
            let files = entries.into_iter().enumerate().map(entry).collect();
            let packed = Application::new("[cluster]\n".into(), files).expect("it fits");
            let read = Image::from_archive(&Image::of(&packed).to_archive().into());
            proptest::prop_assert_eq!(read.and_then(|image| image.application()), Ok(packed));
        }
    }

    #[test]
    fn what_is_not_as_its_manifest_says_is_refused() {
        check(|_, _| {}, expect!["an application"]);
        check(
            |_, blobs| drop(blobs.remove(&digest(b"code"))),
            expect![
                "sha256:5694d08a2e53ffcae0c3103e5ad6f6076abd960eb1f8a56577040bc1028f702b is missing"
            ],
        );
        check(
            |_, blobs| drop(blobs.insert(digest(b"code"), Bytes::from_static(b"evil"))),
            expect![
                "sha256:5694d08a2e53ffcae0c3103e5ad6f6076abd960eb1f8a56577040bc1028f702b is corrupt"
            ],
        );
        let replace = |from: &'static str, to: &'static str| {
            move |manifest: &mut String, _: &mut BTreeMap<String, Bytes>| {
                *manifest = manifest.replace(from, to)
            }
        };
        check(
            replace("\"size\":4", "\"size\":5"),
            expect![
                "sha256:5694d08a2e53ffcae0c3103e5ad6f6076abd960eb1f8a56577040bc1028f702b is corrupt"
            ],
        );
        check(
            replace("cluster.d/a.wasm", "../a.wasm"),
            expect!["it contains ../a.wasm, but an application's files must be in cluster.d"],
        );
        check(
            replace("cluster.d/a.wasm", "cluster.d/../../a.wasm"),
            expect!["it contains cluster.d/../../a.wasm, which escapes its directory"],
        );
        check(
            replace("cluster.d/a.wasm", "cluster.d/b.wasm"),
            expect!["it contains cluster.d/b.wasm twice"],
        );
        check(
            replace("cluster.d/a.wasm", "cluster.d/b.wasm/a"),
            expect!["it contains cluster.d/b.wasm as both a file and a directory"],
        );
        check(
            replace(CLUSTER, OTHER),
            expect![
                "it is not an application, because it has no cluster file; create one with `bookshop-host pack`"
            ],
        );
        check(
            |manifest, _| manifest.clear(),
            expect!["the manifest is invalid: EOF while parsing a value at line 1 column 0"],
        );
    }

    #[test]
    fn whatever_byte_is_changed_it_is_refused_or_the_same() {
        let archive = Image::of(&application()).to_archive();
        for at in 0..archive.len() {
            for change in [1, 0x80, 0xff] {
                let mut changed = archive.clone();
                changed[at] ^= change;
                let image = Image::from_archive(&changed.into());
                if let Ok(read) = image.and_then(|image| image.application()) {
                    assert_eq!(read, application(), "byte {at}");
                }
            }
        }
        for length in 0..archive.len() - 1024 {
            let cut = Bytes::copy_from_slice(&archive[..length]);
            assert!(Image::from_archive(&cut).is_err(), "{length} bytes");
        }
    }

    #[test]
    fn an_archive_of_something_else_says_what_to_do() {
        let archive = archive::write([("a.txt", &b"a"[..])]);
        let error = Image::from_archive(&archive.into())
            .err()
            .map(|error| error.to_string());
        expect!["it is a plain archive, not an application; create one with `bookshop-host pack`"]
            .assert_eq(&error.unwrap_or_default());
    }

    #[track_caller]
    fn check(change: impl FnOnce(&mut String, &mut BTreeMap<String, Bytes>), expected: Expect) {
        let Image {
            manifest,
            mut blobs,
        } = Image::of(&application());
        let mut manifest = String::from_utf8(manifest.into()).expect("valid JSON");
        change(&mut manifest, &mut blobs);
        let manifest = manifest.into();
        let read = Image { manifest, blobs }.application();
        let said = read.map_or_else(|error| error.to_string(), |_| "an application".into());
        expected.assert_eq(&said);
    }
}
