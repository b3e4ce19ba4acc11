//! Applications embedded in the binary by `host/crates/embedded/build.rs` when the `demo` feature
//! is enabled: cluster files and components.

use crate::cli::pack::{Application, PackedPaths, packed, part};
use bookshop_config::Config;
use bookshop_embedded::demos;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;

/// Returns the application of `config/NAME.toml`, or `None` if it is not embedded.
pub(super) fn application(name: &str) -> Option<Application> {
    let (_, text) = demos::CLUSTERS.iter().find(|it| it.0 == name)?;
    let config = Config::parse(Path::new(name), text).expect("embedded cluster files are tested");
    let (mut files, mut parts) = (BTreeMap::new(), BTreeMap::new());
    for service in config.own_services() {
        let wasm = part(&service.name, "wasm");
        files.insert(wasm.clone(), component(&service.wasm)?);
        let own = PackedPaths {
            wasm,
            ..PackedPaths::default()
        };
        parts.insert(service.name.to_string(), own);
    }
    let text = packed(text, &parts).expect("the file was parsed above");
    Some(Application { text, files })
}

/// Returns a component by file name, or `None` if it is not embedded.
pub(super) fn component(file: impl AsRef<Path>) -> Option<Bytes> {
    let found = demos::COMPONENTS
        .iter()
        .find(|it| Path::new(it.0) == file.as_ref());
    found.map(|it| Bytes::from_static(it.1))
}

#[cfg(all(test, feature = "demo"))]
mod tests {
    use super::*;

    #[test]
    fn each_is_whole() {
        for (name, _) in demos::CLUSTERS {
            let application = application(name).expect(name);
            let config = application.config(Path::new(name), Path::new("data"));
            let config = config.expect(name);
            assert_eq!(config.own_services().count(), application.files.len());
        }
    }
}
