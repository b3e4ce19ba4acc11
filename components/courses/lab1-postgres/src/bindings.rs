//! The component's imports and exports, generated from its world.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/config.wit",
        "../../../wit/deps/clocks-0.3.wit",
        "../../../wit/platform",
        "../../../wit/courses",
    ],
    world: "bookshop:courses/lab1-postgres",
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Requests);
#[cfg(target_arch = "wasm32")]
use crate::Requests;
