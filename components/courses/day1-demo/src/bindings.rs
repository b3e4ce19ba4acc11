//! The component's imports and exports, generated from its world.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/clocks-0.3.wit",
        "../../../wit/platform",
        "../../../wit/day1",
    ],
    world: "bookshop:day1/demo-service",
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Day1Demo);
#[cfg(target_arch = "wasm32")]
use crate::component::Day1Demo;
