//! The components that are built into the host, as bytes.
//!
//! `build.rs` compiles them from `components/`. The packed crate contains them prebuilt.

/// `components/platform/control`, which stores the state of the cluster.
pub static CONTROL: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/control.wasm"));

/// `components/platform/store`, which implements `[store.NAME]`.
pub static STORE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/store.wasm"));

/// `components/platform/database`, which implements `[database.NAME]`.
pub static DATABASE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/sql_database.wasm"));

/// `components/platform/raft`, as a core module.
pub static RAFT: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/raft_engine.wasm"));

/// The demo applications. Both lists are empty without the feature `demo`.
pub mod demos {
    #[cfg(feature = "demo")]
    use built::{CLUSTER_FILES, COMPONENT_FILES};

    #[cfg(feature = "demo")]
    mod built {
        include!(concat!(env!("OUT_DIR"), "/demos.rs"));
    }

    #[cfg(not(feature = "demo"))]
    const CLUSTER_FILES: &[(&str, &str)] = &[];
    #[cfg(not(feature = "demo"))]
    const COMPONENT_FILES: &[(&str, &[u8])] = &[];

    /// The name and text of each cluster file.
    pub static CLUSTERS: &[(&str, &str)] = CLUSTER_FILES;
    /// The file name and bytes of each component.
    pub static COMPONENTS: &[(&str, &[u8])] = COMPONENT_FILES;
}
