//! The standard registry format for a component: the CNCF Wasm OCI artifact
//! (<https://tag-runtime.cncf.io/wgs/wasm/deliverables/wasm-oci-artifact/>).

use crate::cli::inspect::describe::{Interface, describe};
use crate::cli::pack::InvalidPackInput;
use crate::cli::pack::image::{Descriptor, Image, Manifest};
use bookshop_os::http::excerpt;
use bytes::Bytes;
use serde_json::json;
use std::collections::BTreeSet;
use std::path::Path;

/// Media type of the component layer.
pub(crate) const WASM: &str = "application/wasm";
/// The layer types under which tools store a component. The first is the standard one; wasm-to-oci,
/// Spin and older versions of wash use others.
const LAYERS: [&str; 5] = [
    WASM,
    "application/vnd.wasm.content.layer.v1+wasm",
    "application/vnd.module.wasm.content.layer.v1+wasm",
    "application/vnd.bytecodealliance.wasm.component.layer.v0+wasm",
    "application/vnd.w3c.wasm.module.v1+wasm",
];
/// Media type of the config blob, which lists imports and exports.
const CONFIG: &str = "application/vnd.wasm.config.v0+json";

/// Builds the artifact for the component in `bytes`, which was read from `path`. The result is
/// reproducible.
///
/// # Errors
/// The bytes are not a component.
pub(super) fn image(path: &Path, bytes: Bytes) -> Result<Image, String> {
    let description = describe(path, &bytes)?;
    let names = |interfaces: &[Interface]| -> Vec<String> {
        interfaces
            .iter()
            .map(|interface| interface.name.clone())
            .collect()
    };
    let layer = Descriptor::new(WASM, &bytes);
    let config = json!({
        // The field is required, and a fixed date keeps the artifact reproducible.
        "created": "1970-01-01T00:00:00Z",
        "architecture": "wasm",
        "os": "wasip2",
        "layerDigests": [layer.digest],
        "component": {
            "exports": names(&description.exports),
            "imports": names(&description.imports),
            "target": null,
        },
    });
    let config = Bytes::from(config.to_string());
    let described = Descriptor::new(CONFIG, &config);
    let blobs = [
        (described.digest.clone(), config),
        (layer.digest.clone(), bytes),
    ];
    let manifest = Manifest::new(None, described, vec![layer]);
    Ok(Image {
        manifest: manifest.to_json(),
        blobs: blobs.into(),
    })
}

/// Returns the layer that holds the component, or `None` if the manifest describes an application.
///
/// # Errors
/// The manifest has no component, or several.
pub(super) fn layer(manifest: &Manifest) -> Result<Option<&Descriptor>, InvalidPackInput> {
    if manifest.is_application() {
        return Ok(None);
    }
    let layers = manifest.layers.iter();
    let mut found = layers.filter(|layer| LAYERS.contains(&layer.media_type.as_str()));
    match (found.next(), found.next()) {
        (Some(layer), None) => Ok(Some(layer)),
        (_, Some(_)) => Err(InvalidPackInput::new("it has several components")),
        (None, None) => {
            let types = manifest.layers.iter().map(|it| it.media_type.as_str());
            let types = Vec::from_iter(types.collect::<BTreeSet<_>>()).join(", ");
            Err(InvalidPackInput::new(format!(
                "it is neither a component nor an application: its layers are of type [{}], not {WASM}",
                excerpt(&types)
            )))
        }
    }
}
