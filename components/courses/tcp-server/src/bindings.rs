//! Host interfaces other than sockets and time, which the `wasip3` crate provides.

wit_bindgen::generate!({
    inline: "package bookshop:tcp-server; world server { import wasi:config/store@0.2.0-rc.1; import bookshop:platform/lifecycle@0.1.0; }",
    path: ["../../../wit/deps/config.wit", "../../../wit/platform"],
    world: "bookshop:tcp-server/server",
    generate_all,
});
