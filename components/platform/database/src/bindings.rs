//! The component's imports and exports, generated from its world.

wit_bindgen::generate!({
    path: ["../../../wit/platform", "../../../wit/database"],
    world: "bookshop:database/database",
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Service);
#[cfg(target_arch = "wasm32")]
use crate::Service;
