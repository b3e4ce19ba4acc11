//! Links the component with a small stack. A smaller initial memory speeds up instantiation.

#[allow(
    clippy::disallowed_methods,
    reason = "cargo passes the target in an environment variable; build scripts do not run on a host"
)]
fn main() {
    println!("cargo:rerun-if-changed=../../small_stack.rs");
    if std::env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|architecture| architecture == "wasm32") {
        println!("cargo:rustc-link-arg-cdylib=-zstack-size=131072");
    }
}
