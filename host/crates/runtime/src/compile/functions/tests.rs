//! Tests of what the function cache stores and evicts.

#![allow(
    clippy::disallowed_methods,
    reason = "the tests simulate disk corruption"
)]

use super::*;
use crate::engine;
use std::process;
use std::time::Duration;

const FUNCTIONS: u32 = 1000;

/// Builds a component with many functions, each adding a different constant, and `greeting` in its
/// memory.
fn component(first: u32, greeting: &str) -> Vec<u8> {
    let function = |it: u32| {
        format!(
            "(func (export \"f{it}\") (param i32) (result i32) local.get 0 i32.const {it} i32.add)"
        )
    };
    let functions: String = (first..first + FUNCTIONS).map(function).collect();
    let text = format!(
        "(component (core module $m (memory 1) (data (i32.const 0) {greeting:?}) {functions}) (core instance (instantiate $m)))"
    );
    wat::parse_str(text).expect("valid WebAssembly text")
}

fn folder(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("bookshop-functions-{name}-{}", process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    folder
}

/// Compiles `wasm` with the cache in `folder`, and returns the number of cache misses.
#[track_caller]
fn compiled(wasm: &[u8], folder: &Path, bounds: Bounds) -> usize {
    let functions = Arc::new(Functions::open(folder, &Os::real()));
    let engine =
        engine::compiler_knowing(functions.clone()).expect("wasmtime supports this platform");
    let code = engine
        .precompile_component(wasm)
        .expect("a valid component");
    let plain = engine::compiler().expect("wasmtime supports this platform");
    let plain = plain.precompile_component(wasm).expect("a valid component");
    assert!(code == plain, "cached and uncached code must be identical");
    // Two threads may both miss the cache and compile the same function.
    let mut added = functions.added.lock().expect("no panic").functions.clone();
    added.sort();
    added.dedup();
    functions.keep_within(bounds);
    added.len()
}

/// Asserts that about `expected` functions were compiled. wasmtime gives a few percent of the
/// functions a different key each time, so those always miss.
#[track_caller]
fn assert_new(compiled: usize, expected: usize) {
    let most = expected + FUNCTIONS as usize / 20;
    assert!(
        (expected..=most).contains(&compiled),
        "compiled {compiled}, expected {expected}"
    );
}

const ROOMY: Bounds = Bounds {
    bytes: BYTES_MAX,
    files: FILES_MAX,
};

#[test]
fn an_edited_component_compiles_only_what_is_new() {
    let folder = folder("edited");
    let first = compiled(&component(0, "Hello"), &folder, ROOMY);
    assert!(first >= FUNCTIONS as usize, "{first}");
    assert_new(compiled(&component(0, "Tere"), &folder, ROOMY), 0);
    assert_new(compiled(&component(300, "Tere"), &folder, ROOMY), 300);
    std::fs::remove_dir_all(folder).expect("removed");
}

#[test]
fn damaged_functions_are_compiled_again() {
    let folder = folder("damaged");
    let wasm = component(0, "Hello");
    let all = compiled(&wasm, &folder, ROOMY);
    let path = paths(&folder, &Os::real()).remove(0);
    let whole = std::fs::read(&path).expect("the file was written");
    // A corrupt last byte loses one function. A corrupt first byte or index loses them all.
    let none = all - FUNCTIONS as usize / 50;
    for (at, missing) in [(whole.len() - 1, 1), (HEADER_BYTES, none), (0, none)] {
        let mut content = whole.clone();
        content[at] ^= 1;
        std::fs::write(&path, content).expect("written");
        assert_new(compiled(&wasm, &folder, ROOMY), missing);
        let _ = std::fs::remove_dir_all(&folder);
        std::fs::create_dir_all(&folder).expect("made");
    }
    for length in [0, 5, HEADER_BYTES + 5] {
        std::fs::write(&path, &whole[..length]).expect("written");
        let functions = Functions::open(&folder, &Os::real());
        assert!(functions.places.is_empty(), "{length} bytes");
    }
    std::fs::remove_dir_all(folder).expect("removed");
}

#[test]
fn what_was_not_used_for_longest_goes_first() {
    let folder = folder("oldest");
    let os = Os::real();
    let age = |path: &Path, seconds| {
        let moment = UNIX_EPOCH + os.clock.wall() - Duration::from_secs(seconds);
        os.disk.set_modified(path, moment).expect("the file exists");
    };
    compiled(&component(0, "a"), &folder, ROOMY);
    let used = paths(&folder, &os).remove(0);
    compiled(&component(100, "b"), &folder, ROOMY);
    for path in paths(&folder, &os) {
        age(&path, if path == used { 60 } else { 30 });
    }
    // The older file is used again, so the newer one is evicted.
    let two = Bounds { files: 2, ..ROOMY };
    let both = component(0, "c");
    assert_new(compiled(&both, &folder, two), 0);
    assert!(compiled(&component(200, "d"), &folder, two) > 0);
    let left = paths(&folder, &os);
    assert!(left.len() == 2 && left.contains(&used), "{left:?}");
    remove_oldest(&folder, Bounds { bytes: 1, ..ROOMY }, &os);
    assert!(paths(&folder, &os).is_empty());
    std::fs::remove_dir_all(folder).expect("removed");
}
