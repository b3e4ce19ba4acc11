//! The component's imports and exports, generated from its world.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/io.wit",
        "../../../wit/deps/clocks.wit",
        "../../../wit/deps/random.wit",
        "../../../wit/deps/filesystem.wit",
        "../../../wit/deps/sockets.wit",
        "../../../wit/deps/cli.wit",
        "../../../wit/deps/http.wit",
        "../../../wit/deps/config.wit",
        "../../../wit/deps/logging.wit",
        "../../../wit/platform",
        "../../../wit/shop",
    ],
    world: "bookshop:shop/payment-service",
    with: {
        "bookshop:platform/call-error@0.1.0": checkout::bindings::bookshop::platform::call_error,
        "bookshop:platform/telemetry@0.1.0": checkout::bindings::bookshop::platform::telemetry,
    },
    additional_derives: [PartialEq],
    generate_all,
});

// Native builds only run tests, and the native linker cannot parse the export names.
#[cfg(target_arch = "wasm32")]
export!(Payments);
#[cfg(target_arch = "wasm32")]
use crate::Payments;
