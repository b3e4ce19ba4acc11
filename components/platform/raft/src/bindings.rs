//! The component's imports and exports, generated from its world. The consensus code also uses
//! these records internally.

wit_bindgen::generate!({
    path: "../../../wit/replica",
    world: "engine",
    additional_derives: [PartialEq, Eq],
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Component);
#[cfg(target_arch = "wasm32")]
use crate::component::Component;
