//! The component's imports and exports, generated from its world.
//!
//! They use the WIT variant without `async`, because a `wasi:http@0.2` export may not wait on an
//! `async` import.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/io.wit",
        "../../../wit/deps/clocks.wit",
        "../../../wit/deps/random.wit",
        "../../../wit/deps/filesystem.wit",
        "../../../wit/deps/sockets.wit",
        "../../../wit/deps/cli.wit",
        "../../../wit/deps/http.wit",
        "../../../wit/deps/logging.wit",
        "../../../wit/deps/config.wit",
        "../../../wit/sync/platform",
        "../../../wit/sync/shop",
    ],
    world: "bookshop:shop/frontend",
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Frontend);
#[cfg(target_arch = "wasm32")]
use crate::Frontend;
