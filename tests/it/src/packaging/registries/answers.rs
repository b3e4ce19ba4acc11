//! Less common responses of real registries, and formats of real login files.

use super::{LOGIN, Registry, bytes};
use crate::sandbox::hostile_host::assert_parts;
use crate::support::cluster::{Cluster, write_config};
use crate::support::outside::server::{ENDLESS, HANG_UP, Server, status};
use crate::support::paths;
use crate::support::test_host::service;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// Starts a registry with the greeter as `team/greeter:1`, and returns it with the pinned
/// reference.
async fn with_greeter() -> (Registry, String) {
    let registry = Registry::start().await;
    let file = paths::guest("greeter").display().to_string();
    let name = registry.name("team/greeter:1");
    let pinned = registry.moves(&["push", &file, &name]).await;
    (registry, pinned)
}

impl Registry {
    /// Pulls a tag of the greeter. Returns the pinned reference, or the error message.
    async fn pull(&self, tag: &str) -> String {
        let name = self.name(&format!("team/greeter:{tag}"));
        let (code, said, errors) = self.run(&["pull", &name, "--json"]).await;
        if code != 0 {
            assert_eq!(code, 1, "{errors}");
            return errors;
        }
        let pulled = bytes(&self.folder.join("greeter.wasm"));
        assert!(pulled == bytes(&paths::guest("greeter")));
        let moved: Value = serde_json::from_str(&said).expect("JSON");
        moved["reference"].as_str().expect("a text").to_owned()
    }

    fn keep(&self, tag: &str, manifest: &Value) {
        let mut kept = self.kept.lock().expect("lock poisoned");
        kept.insert(tag.into(), manifest.to_string().into());
    }
}

#[tokio::test]
async fn logins_are_found_in_every_form_that_docker_and_podman_write() {
    let (registry, pinned) = with_greeter().await;
    let host = registry.name("");
    let host = host.trim_end_matches('/');
    let helper = registry.folder.join("docker-credential-test");
    let script =
        "#!/bin/sh\ncat >/dev/null\necho '{\"Username\": \"ann\", \"Secret\": \"books\"}'\n";
    std::fs::write(&helper, script).expect("written");
    std::fs::set_permissions(&helper, PermissionsExt::from_mode(0o755))
        .expect("failed to set permissions");
    let login = json!({ "auth": LOGIN });
    let (url, team) = (format!("https://{host}/v1/"), format!("{host}/team"));
    let pinned = pinned.as_str();
    for (file, expected) in [
        (
            json!({ "auths": { host: {} }, "credsStore": "test" }),
            pinned,
        ),
        (json!({ "credHelpers": { host: "test" } }), pinned),
        (json!({ "auths": { url: login } }), pinned),
        (json!({ "auths": { team: login } }), pinned),
        (
            json!({ "auths": { host: { "identitytoken": "refresh" } } }),
            pinned,
        ),
        (json!({}), "no login is stored; run `docker login"),
        (
            json!({ "auths": { host: { "auth": "YTpi" } } }),
            "is not accepted",
        ),
        (
            json!({ "credsStore": "gone" }),
            "docker-credential-gone cannot be run",
        ),
    ] {
        std::fs::write(registry.folder.join("login.json"), file.to_string()).expect("written");
        assert_parts(&registry.pull("1").await, &[expected]);
    }
}

#[tokio::test]
async fn indexes_and_other_layer_types_are_pulled_or_named() {
    let (registry, pinned) = with_greeter().await;
    let digest = pinned
        .split_once('@')
        .expect("reference should be pinned")
        .1;
    let entry = |digest: &str, os: &str, architecture: &str| json!({ "digest": digest, "platform": { "os": os, "architecture": architecture } });
    let linux = entry(&format!("sha256:{}", "0".repeat(64)), "linux", "amd64");
    let wasm = entry(digest, "wasip2", "wasm");
    registry.keep("index", &json!({ "manifests": [linux, wasm] }));
    assert_eq!(registry.pull("index").await, pinned);
    registry.keep("index", &json!({ "manifests": [linux] }));
    assert_parts(&registry.pull("index").await, &["index", "linux/amd64"]);

    let manifest = registry.kept.lock().expect("lock poisoned")["1"].clone();
    let mut manifest: Value = serde_json::from_slice(&manifest).expect("JSON");
    for (media, expected) in [
        ("application/vnd.wasm.content.layer.v1+wasm", "@sha256:"),
        ("application/vnd.oci.image.layer.v1.tar", "layer.v1.tar"),
    ] {
        manifest["layers"][0]["mediaType"] = media.into();
        registry.keep("other", &manifest);
        assert_parts(&registry.pull("other").await, &[expected]);
    }
}

#[tokio::test]
async fn a_busy_registry_is_retried_and_a_broken_one_is_named() {
    let (registry, pinned) = with_greeter().await;
    let has_refused = AtomicBool::new(false);
    registry.intercept(move |asked| {
        let refuses =
            asked.path.contains("/manifests/") && !has_refused.swap(true, Ordering::SeqCst);
        refuses.then(|| status(429))
    });
    assert_eq!(registry.pull("1").await, pinned);
    // A token that expires between the manifest and the blob.
    let has_refused = AtomicBool::new(false);
    registry.intercept(move |asked| {
        let refuses = asked.path.contains("/blobs/") && !has_refused.swap(true, Ordering::SeqCst);
        refuses.then(|| status(401))
    });
    assert_eq!(registry.pull("1").await, pinned);
    registry.intercept(|asked| {
        let down = (503, "retry-after: 3600\r\n".into(), Vec::new());
        asked.path.starts_with("/token").then_some(down)
    });
    let parts = ["token service responded with 503", "3600 s"];
    assert_parts(&registry.pull("1").await, &parts);
    registry.intercept(|asked| asked.path.contains("/store/").then(|| status(ENDLESS)));
    assert_parts(&registry.pull("1").await, &["is corrupt"]);
    registry.intercept(|asked| asked.path.contains("/manifests/").then(|| status(ENDLESS)));
    assert_parts(&registry.pull("1").await, &["too large"]);
}

#[tokio::test]
async fn a_redirect_to_another_server_carries_no_token() {
    let (registry, pinned) = with_greeter().await;
    let wasm = bytes(&paths::guest("greeter"));
    let store = Server::start(move |_| (200, String::new(), wasm.clone())).await;
    let location = format!("location: http://{}/blob\r\n", store.address);
    registry.intercept(move |asked| {
        // A redirect body that is longer than the smallest blobs.
        let page = "<html>moved</html>".repeat(1 << 16).into();
        asked
            .path
            .contains("/blobs/")
            .then(|| (307, location.clone(), page))
    });
    assert_eq!(registry.pull("1").await, pinned);
    assert_eq!(store.asked()[0].header("authorization"), "");
}

#[tokio::test]
async fn docker_hub_is_reached_through_the_proxy_and_loopback_is_not() {
    let (mut registry, pinned) = with_greeter().await;
    let proxy = Server::start(|_| status(403)).await;
    let url = format!("http://{}", proxy.address);
    for name in ["HTTP_PROXY", "HTTPS_PROXY"] {
        registry.variables.push((name, url.clone()));
    }
    assert_eq!(registry.pull("1").await, pinned);
    assert!(proxy.asked().is_empty());
    // The proxy refuses the tunnel, so nothing leaves this machine.
    let (code, _, errors) = registry.run(&["pull", "docker.io/greeter"]).await;
    assert_eq!(code, 1);
    assert_parts(&errors, &["the proxy", &url]);
    assert_eq!(proxy.asked()[0].path, "registry-1.docker.io:443");
}

#[tokio::test]
async fn an_application_starts_from_its_copy_while_the_registry_is_down() {
    let mut registry = Registry::start().await;
    // As in a minimal container, libraries find no trust store.
    let nothing = registry.folder.join("nothing").display().to_string();
    for name in ["SSL_CERT_FILE", "SSL_CERT_DIR"] {
        registry.variables.push((name, nothing.clone()));
    }
    let greeter = service(
        "greeter",
        &paths::guest("greeter"),
        "storage = \"volatile\"",
    );
    let (file, addresses) = write_config(&["alpha"], &greeter);
    let name = registry.name("shop:1");
    let path = file.display().to_string();
    registry.moves(&["push", &path, &name]).await;
    let keep = ["pull", &name, "-o", "shop.tar", "--keep-if-down"];
    registry.moves(&keep).await;
    let data = file.with_file_name("data").display().to_string();
    let (reference, flags) = (format!("oci://{name}"), ["--data", data.as_str()]);
    for is_down in [false, true] {
        registry.intercept(move |_| is_down.then(|| status(HANG_UP)));
        let (program, hosts) = (registry.program(), addresses.clone());
        let cluster = Cluster::spawn_program(program, "run", Path::new(&reference), hosts, &flags);
        cluster.until_built().await;
        let ended = cluster.terminate().await;
        let has_kept = ended.lines.iter().any(|line| line.contains("keeping"));
        assert_eq!(has_kept, is_down, "{:?}", ended.lines);
    }
    registry.moves(&keep).await;

    // Another reference has no copy, a damaged copy is not used, and a refusal is not an outage.
    let other = format!("oci://{}", registry.name("shop:2"));
    assert_eq!(registry.run(&["run", &other, "--data", &data]).await.0, 1);
    let copy = registry.folder.join("shop.tar");
    let whole = bytes(&copy);
    std::fs::write(&copy, &whole[..whole.len() / 2]).expect("written");
    assert_eq!(registry.run(&keep).await.0, 1);
    std::fs::write(&copy, whole).expect("written");
    registry.intercept(|_| Some(status(404)));
    assert_eq!(registry.run(&keep).await.0, 1);
}
