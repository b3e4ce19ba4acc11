//! Invalid component files. The service reports what is wrong, other services run, and a corrected
//! file is picked up.

use crate::sandbox::hostile_host::{assert_refused, neighbour};
use crate::support::paths::{data, guest, unique};
use crate::support::test_host::{TestHost, service, written};
use std::path::Path;

/// Starts a host with the neighbour and a service that uses this file.
async fn broken(wasm: &Path) -> TestHost {
    TestHost::start(&(service("broken", wasm, "") + &neighbour())).await
}

#[tokio::test]
async fn a_truncated_file_is_refused_and_loaded_once_it_is_whole() {
    let whole = std::fs::read(guest("fixture-hostile")).expect("failed to read the fixture");
    let wasm = written("truncated.wasm", &whole[..whole.len() / 2]);
    let host = broken(&wasm).await;
    let file = wasm.display().to_string();
    assert_refused(&host, "broken", &["cannot compile", &file, "rebuild it"]).await;
    std::fs::write(&wasm, whole).expect("failed to write the component");
    host.until_state("broken", "running").await;
    assert_eq!(host.call("broken.count", &[]).await, Ok(vec!["0".into()]));
    host.stop().await;
}

#[tokio::test]
async fn a_core_module_is_told_from_a_component() {
    let wasm = written(
        "module.wasm",
        &wat::parse_str("(module)").expect("WAT should parse"),
    );
    let host = broken(&wasm).await;
    let file = wasm.display().to_string();
    let parts = [
        &file,
        "is a core module",
        "wasm32-wasip2",
        "wasm-tools component new",
    ];
    assert_refused(&host, "broken", &parts).await;
    host.stop().await;
}

#[tokio::test]
async fn a_file_that_is_no_webassembly_is_refused() {
    for bytes in [&b"#!/bin/sh\necho hello\n"[..], b"", b"\0asm"] {
        let wasm = written("text.wasm", bytes);
        let host = broken(&wasm).await;
        let file = wasm.display().to_string();
        assert_refused(&host, "broken", &[&file, "is not a WebAssembly component"]).await;
        host.stop().await;
    }
}

#[tokio::test]
async fn a_missing_file_is_named_and_loaded_by_itself_when_it_appears() {
    let wasm = data().join("guests").join(unique("late") + ".wasm");
    let host = broken(&wasm).await;
    let file = wasm.display().to_string();
    assert_refused(
        &host,
        "broken",
        &[
            "cannot read component",
            &file,
            "`wasm`",
            "bookshop-host build",
        ],
    )
    .await;
    // Rename into place, as a build tool does. A partial file would cause a different error.
    let made = written(
        "made.wasm",
        &std::fs::read(guest("fixture-hostile")).expect("failed to read the fixture"),
    );
    std::fs::rename(made, &wasm).expect("failed to move the file");
    let status = host.until_state("broken", "running").await;
    assert!(status["reason"].is_null(), "{status}");
    assert_eq!(host.call("broken.count", &[]).await, Ok(vec!["0".into()]));
    host.stop().await;
}
