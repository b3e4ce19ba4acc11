//! The container image: only the binary, the C library and an empty data directory. It is a
//! single-file OCI image layout, built without a daemon.

use super::program::Program;
use super::tarball::tar;
use super::{copy, empty};
use crate::command::{output, program};
use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The image's user ID, which matches no user outside the container.
const USER: &str = "65532";
/// The data directory, which is also the user's home.
const DATA: &str = "data";

/// Builds the image.
///
/// # Errors
/// A file cannot be written, or a tool is missing.
pub fn make(built: &Program) -> Result<Vec<PathBuf>> {
    let files = empty(built.folder.join("files"))?;
    copy(&built.file, &files.join("bookshop-host"))?;
    for library in libraries(built)? {
        copy(&library, &files.join(library.strip_prefix("/")?))?;
    }
    // A volume mounted only for certificates inherits this directory's owner.
    std::fs::create_dir_all(files.join(DATA).join("certs"))?;
    let layer = built.folder.join("layer.tar");
    tar(&files, &layer, &[], &["bookshop-host", "lib", "lib64"])?;
    let owner = [format!("--owner={USER}"), format!("--group={USER}")];
    tar(&files, &layer, &["--append", &owner[0], &owner[1]], &[DATA])?;
    let layout = empty(built.folder.join("layout"))?;
    let layer = Blob::keep(&layout, &std::fs::read(&layer)?)?;
    let config = Blob::keep(&layout, config(&layer).to_string().as_bytes())?;
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": config.describe("application/vnd.oci.image.config.v1+json"),
        "layers": [layer.describe("application/vnd.oci.image.layer.v1.tar")],
    });
    let manifest = Blob::keep(&layout, manifest.to_string().as_bytes())?;
    let mut described = manifest.describe("application/vnd.oci.image.manifest.v1+json");
    described["annotations"] =
        json!({ "org.opencontainers.image.ref.name": format!("bookshop-host:{}", built.version) });
    let index = json!({ "schemaVersion": 2, "manifests": [described] });
    std::fs::write(layout.join("index.json"), index.to_string())?;
    std::fs::write(
        layout.join("oci-layout"),
        r#"{"imageLayoutVersion":"1.0.0"}"#,
    )?;
    let name = format!(
        "bookshop-host-{}-{}-image.tar",
        built.version,
        std::env::consts::ARCH
    );
    let image = built.folder.join(name);
    tar(&layout, &image, &[], &["oci-layout", "index.json", "blobs"])?;
    for folder in [files, layout] {
        std::fs::remove_dir_all(folder)?;
    }
    std::fs::remove_file(built.folder.join("layer.tar"))?;
    println!("image {}", manifest.digest);
    Ok(vec![image])
}

fn config(layer: &Blob) -> Value {
    let architecture = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    json!({
        "architecture": architecture,
        "os": "linux",
        "config": {
            "User": format!("{USER}:{USER}"),
            "Env": [format!("HOME=/{DATA}"), format!("TMPDIR=/{DATA}")],
            "Entrypoint": ["/bookshop-host"],
            "Cmd": ["demo", "--listen", "0.0.0.0"],
            "WorkingDir": format!("/{DATA}"),
            "Volumes": { format!("/{DATA}"): {} },
            "ExposedPorts": { "8080/tcp": {} },
            "StopSignal": "SIGTERM",
        },
        "rootfs": { "type": "layers", "diff_ids": [layer.digest] },
    })
}

/// Returns the binary's shared libraries and the dynamic loader.
fn libraries(built: &Program) -> Result<Vec<PathBuf>> {
    let file = built.file.display().to_string();
    let listed = output(program(&built.root, "ldd", &[&file])).context("cannot run ldd")?;
    let path = |line: &str| {
        let words = line.split_whitespace();
        words
            .map(Path::new)
            .find(|word| word.is_absolute())
            .map(Path::to_owned)
    };
    // The kernel's vDSO has no path.
    Ok(listed.lines().filter_map(path).collect())
}

/// A content-addressed blob.
struct Blob {
    digest: String,
    size: usize,
}

impl Blob {
    fn keep(layout: &Path, content: &[u8]) -> Result<Self> {
        let folder = layout.join("blobs/sha256");
        std::fs::create_dir_all(&folder)?;
        let new = folder.join("new");
        std::fs::write(&new, content)?;
        let sum = output(program(&folder, "sha256sum", &["new"]));
        let sum = sum.context("cannot run sha256sum")?;
        let Some(digest) = sum.split_whitespace().next() else {
            bail!("sha256sum printed nothing");
        };
        std::fs::rename(new, folder.join(digest))?;
        Ok(Self {
            digest: format!("sha256:{digest}"),
            size: content.len(),
        })
    }

    fn describe(&self, media_type: &str) -> Value {
        json!({ "mediaType": media_type, "digest": self.digest, "size": self.size })
    }
}
