//! The component's imports and exports, generated from its world.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/clocks-0.3.wit",
        "../../../wit/platform",
        "../../../wit/day1",
    ],
    world: "bookshop:day1/node-service",
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Day1Node);
#[cfg(target_arch = "wasm32")]
use crate::Day1Node;
