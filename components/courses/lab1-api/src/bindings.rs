//! The services that are called, generated from the component's world.

wit_bindgen::generate!({
    path: [
        "../../../wit/deps/config.wit",
        "../../../wit/deps/clocks-0.3.wit",
        "../../../wit/platform",
        "../../../wit/courses",
    ],
    world: "bookshop:courses/lab1-api",
    with: {
        "bookshop:platform/call-error@0.1.0": checkout::bindings::bookshop::platform::call_error,
    },
    generate_all,
});
