//! The shop's types and the host's scratch and telemetry interfaces, generated from a dedicated
//! world.
//!
//! Services map these in the `with` clause of their bindings, so they all share one clock type.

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
    world: "bookshop:shop/checkout-library",
    additional_derives: [PartialEq],
    generate_all,
});
