//! The shop inside this program, if it was built with the feature `demo`: its cluster file and components, which `host/build.rs` puts there.

use crate::cli::pack::{Application, Parts, packed, part};
use crate::config::Config;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;

#[cfg(feature = "demo")]
mod embedded {
    include!(concat!(env!("OUT_DIR"), "/shop.rs"));
}

#[cfg(not(feature = "demo"))]
mod embedded {
    pub const CLUSTER: &str = "";
    pub const COMPONENTS: &[(&str, &[u8])] = &[];
}

/// The shop; none if it is not inside.
pub fn application() -> Option<Application> {
    if embedded::COMPONENTS.is_empty() {
        return None;
    }
    let config = Config::parse(Path::new("the shop"), embedded::CLUSTER);
    let config = config.expect("it is the file that the tests run");
    let (mut files, mut parts) = (BTreeMap::new(), BTreeMap::new());
    for service in config.own_services() {
        let component = embedded::COMPONENTS.iter().find(|it| it.0 == service.wasm);
        let (_, component) = component.expect("the build has put all of them there");
        let wasm = part(&service.name, "wasm");
        files.insert(wasm.clone(), Bytes::from_static(component));
        let own = Parts {
            wasm,
            ..Parts::default()
        };
        parts.insert(service.name.to_string(), own);
    }
    let text = packed(embedded::CLUSTER, &parts).expect("it was parsed above");
    Some(Application { text, files })
}

#[cfg(all(test, feature = "demo"))]
mod tests {
    use super::*;

    #[test]
    fn it_is_whole() {
        let shop = application().expect("it is inside");
        let config = shop.config(Path::new("shop.tar"), Path::new("data"));
        let config = config.expect("it is right");
        assert_eq!(config.own_services().count(), shop.files.len());
    }
}
