//! Pushes components and applications to a registry, pulls them, and runs them from it. The tests
//! use a mock registry.

use crate::capabilities::files::embedding;
use crate::durability::hosts::KEYS;
use crate::support::cluster::{Cluster, write_config_with};
use crate::support::outside::server::{Answer, Asked, Server, status};
use crate::support::paths;
use crate::support::test_host::written;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use tokio::process::Command;

mod answers;

/// The credentials `ann:books`, encoded as login tools store them.
const LOGIN: &str = "YW5uOmJvb2tz";
const TOKEN: &str = "for-an-hour";

/// The registry's contents: blobs by digest, and manifests by tag and digest.
type Kept = Arc<Mutex<BTreeMap<String, Vec<u8>>>>;

/// A hook that can override the registry's response.
type Interceptor = Arc<Mutex<Box<dyn Fn(&Asked) -> Option<Answer> + Send>>>;

/// A registry that requires a token and redirects blob downloads, as large registries do.
struct Registry {
    server: Server,
    kept: Kept,
    interceptor: Interceptor,
    /// Working directory and home directory of the binary.
    folder: PathBuf,
    /// Extra environment variables for the binary.
    variables: Vec<(&'static str, String)>,
}

impl Registry {
    async fn start() -> Self {
        let kept = Kept::default();
        let interceptor: Interceptor = Arc::new(Mutex::new(Box::new(|_| None)));
        let (keeping, first) = (Arc::clone(&kept), Arc::clone(&interceptor));
        let server = Server::start(move |asked| {
            let intercepted = first.lock().expect("lock poisoned")(asked);
            intercepted.unwrap_or_else(|| answer(asked, &keeping))
        })
        .await;
        let folder = paths::data().join("registries").join(paths::unique("here"));
        std::fs::create_dir_all(&folder).expect("failed to create the directory");
        let login = json!({ "auths": { server.address.to_string(): { "auth": LOGIN } } });
        std::fs::write(folder.join("login.json"), login.to_string()).expect("written");
        Self {
            server,
            kept,
            interceptor,
            folder,
            variables: Vec::new(),
        }
    }

    fn intercept(&self, answer: impl Fn(&Asked) -> Option<Answer> + Send + 'static) {
        *self.interceptor.lock().expect("lock poisoned") = Box::new(answer);
    }

    /// Builds a command for the binary that uses this login, and none of the current user's logins
    /// or proxy exemptions.
    fn program(&self) -> Command {
        let mut program = Command::new(paths::program());
        for name in [
            "HOME",
            "DOCKER_CONFIG",
            "XDG_RUNTIME_DIR",
            "XDG_CONFIG_HOME",
        ] {
            program.env(name, &self.folder);
        }
        let path = std::env::var("PATH").expect("PATH should be set");
        program
            .current_dir(&self.folder)
            .env("PATH", format!("{}:{path}", self.folder.display()))
            .env("REGISTRY_AUTH_FILE", self.folder.join("login.json"))
            .env_remove("NO_PROXY")
            .env_remove("no_proxy")
            .envs(self.variables.clone());
        program
    }

    /// Runs the binary and returns its exit code, stdout and stderr.
    async fn run(&self, arguments: &[&str]) -> (i32, String, String) {
        let output = self
            .program()
            .args(arguments)
            .output()
            .await
            .expect("failed to run the binary");
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
        let code = output.status.code().expect("it ends");
        (code, text(output.stdout), text(output.stderr))
    }

    /// Runs a push or pull that must succeed, and returns the pinned reference.
    async fn moves(&self, arguments: &[&str]) -> String {
        let (code, printed, errors) = self.run(&[arguments, &["--json"]].concat()).await;
        assert_eq!(code, 0, "{arguments:?}: {errors}");
        let moved: Value = serde_json::from_str(&printed).expect("JSON");
        moved["reference"].as_str().expect("a text").to_owned()
    }

    fn name(&self, name: &str) -> String {
        format!("{}/{name}", self.server.address)
    }
}

fn answer(asked: &Asked, kept: &Kept) -> Answer {
    let (own, authorization) = (asked.header("host"), asked.header("authorization"));
    let mut kept = kept.lock().expect("lock poisoned");
    let path = asked.path.as_str();
    let last = path.rsplit('/').next().unwrap_or_default();
    let none = String::new;
    if path.starts_with("/token") {
        let is_refresh = String::from_utf8_lossy(&asked.body).ends_with("refresh_token=refresh");
        return match is_refresh || authorization == format!("Basic {LOGIN}") {
            true => (200, none(), json!({ "token": TOKEN }).to_string().into()),
            false => (401, none(), Vec::new()),
        };
    }
    if path.starts_with("/store/") {
        // Credentials go only to the registry's own host.
        assert_eq!(
            authorization,
            format!("Bearer {TOKEN}"),
            "a redirect to the same host should keep the token"
        );
        return kept
            .get(last)
            .map_or((404, none(), Vec::new()), |it| (200, none(), it.clone()));
    }
    if authorization != format!("Bearer {TOKEN}") {
        let wanted = format!(
            "www-authenticate: Bearer realm=\"http://{own}/token\",service=\"here\",scope=\"all of it\"\r\n"
        );
        return (401, wanted, Vec::new());
    }
    match (asked.method.as_str(), kept.get(last)) {
        // Require a content length, as Google's registries do.
        ("POST" | "PUT", _) if asked.header("content-length").is_empty() => status(411),
        ("POST", _) => (202, "location: /upload?state=1\r\n".into(), Vec::new()),
        ("PUT", _) => {
            let key = path
                .rsplit_once("digest=")
                .map_or(last, |(_, digest)| digest);
            kept.insert(key.to_owned(), asked.body.clone());
            let digest = format!("sha256:{}", bookshop_runtime::digest(&asked.body));
            kept.insert(digest, asked.body.clone());
            (201, none(), Vec::new())
        }
        (_, None) => (404, none(), Vec::new()),
        ("GET", Some(_)) if path.contains("/blobs/") => (
            307,
            format!("location: http://{own}/store/{last}\r\n"),
            Vec::new(),
        ),
        (_, Some(bytes)) => (200, none(), bytes.clone()),
    }
}

fn bytes(file: &Path) -> Vec<u8> {
    std::fs::read(file).expect("failed to read the file")
}

#[tokio::test]
async fn a_component_runs_from_a_registry_and_comes_back_as_it_was() {
    let registry = Registry::start().await;
    let wasm = paths::guest("greeter");
    let file = wasm.display().to_string();
    let name = registry.name("shop/greeter:1.0");
    let pinned = registry.moves(&["push", &file, &name]).await;
    assert!(pinned.contains("/shop/greeter@sha256:"), "{pinned}");
    let pulled = registry.folder.join("pulled.wasm");
    let to = pulled.display().to_string();
    for from in [&name, &pinned] {
        assert_eq!(registry.moves(&["pull", from, "-o", &to]).await, pinned);
        assert_eq!(bytes(&pulled), bytes(&wasm));
    }

    let section = format!("\n[service.greeter]\nwasm = \"oci://{name}\"\nstorage = \"volatile\"\n");
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &section);
    let path = file.display().to_string();
    // `check` fetches the component, so the hosts find it without contacting the registry.
    let (code, printed, errors) = registry.run(&["check", &path]).await;
    assert_eq!(code, 0, "{printed}{errors}");
    assert!(errors.contains("fetched"), "{errors}");
    registry.kept.lock().expect("lock poisoned").clear();
    let cluster = Cluster::spawn(&file, addresses, &[]);
    cluster.until_state("alpha", "running").await;
    let api = cluster.host("alpha").api.to_string();
    let call = ["call", "greeter.greet", "\"Ann\"", "--api", &api];
    let (code, _, errors) = registry.run(&call).await;
    assert_eq!(code, 0, "{errors}");
    assert!(cluster.terminate().await.status.success());
}

#[tokio::test]
async fn an_application_goes_through_a_registry_and_damage_is_noticed() {
    let registry = Registry::start().await;
    let wasm = written("greeter.wasm", &embedding("greeter", &[("/app/a", "text")]));
    let section = format!("\n[service.greeter]\nwasm = {wasm:?}\nstorage = \"volatile\"\n");
    let (file, _) = write_config_with(&["alpha"], KEYS, &section);
    let [packed, pulled] = ["packed.tar", "pulled.tar"].map(|name| registry.folder.join(name));
    let [file, first, second] = [&file, &packed, &pulled].map(|path| path.display().to_string());
    let (code, _, errors) = registry.run(&["pack", &file, "-o", &first]).await;
    assert_eq!(code, 0, "{errors}");
    let name = registry.name("shop:1.0");
    let pinned = registry.moves(&["push", &file, &name]).await;
    assert_eq!(registry.moves(&["push", &first, &name]).await, pinned);
    assert_eq!(
        registry.moves(&["pull", &name, "-o", &second]).await,
        pinned
    );
    assert_eq!(bytes(&packed), bytes(&pulled));
    let piped = registry
        .program()
        .args(["pull", &name, "-o", "-"])
        .output()
        .await;
    assert!(piped.expect("failed to run the binary").stdout == bytes(&packed));

    let digest = format!("sha256:{}", bookshop_runtime::digest(&bytes(&wasm)));
    let evil = bytes(&paths::guest("payment"));
    let before = registry
        .kept
        .lock()
        .expect("lock poisoned")
        .insert(digest, evil);
    assert!(before.is_some());
    let (code, _, errors) = registry.run(&["pull", &pinned, "-o", &second]).await;
    assert_eq!(code, 1, "{errors}");
    assert!(
        errors.contains("is corrupt") || errors.contains("cannot be read"),
        "{errors}"
    );
    let (code, _, errors) = registry
        .run(&["pull", &registry.name("nothing"), "-o", &second])
        .await;
    assert_eq!(code, 1);
    assert!(errors.contains("it has no"), "{errors}");
}

#[tokio::test]
async fn an_archive_with_private_files_is_not_pushed() {
    let registry = Registry::start().await;
    let wasm = paths::guest("fixture-program");
    let section = format!("\n[service.program]\nwasm = {wasm:?}\nfiles = \"site\"\n");
    let (file, _) = write_config_with(&["alpha"], KEYS, &section);
    let (site, layout) = (file.with_file_name("site"), file.with_file_name("layout"));
    std::fs::create_dir(&site).expect("made");
    std::fs::write(site.join("placeholder"), "private").expect("written");
    let archive = file.with_file_name("old.tar").display().to_string();
    let tar = async |arguments: &[&str]| {
        let mut tar = tokio::process::Command::new("tar");
        let status = tar.args(arguments).current_dir(&layout).status().await;
        assert!(status.expect("failed to run tar").success());
    };
    // Only earlier releases pack such names, so replace a name of the same length in the manifest.
    for private in ["admin-token", ".git/config"] {
        registry
            .run(&["pack", &file.display().to_string(), "-o", &archive])
            .await;
        std::fs::create_dir_all(&layout).expect("made");
        tar(&["xf", &archive]).await;
        let read = |name: &str| std::fs::read_to_string(layout.join(name)).expect("text");
        let index = read("index.json");
        let before = &index
            .split_once("sha256:")
            .expect("index should contain a digest")
            .1[..64];
        let manifest = read(&format!("blobs/sha256/{before}")).replace("placeholder", private);
        let after = bookshop_runtime::digest(manifest.as_bytes());
        std::fs::write(layout.join("blobs/sha256").join(&after), manifest).expect("written");
        std::fs::write(layout.join("index.json"), index.replace(before, &after)).expect("written");
        tar(&["cf", &archive, "."]).await;
        let (code, _, printed) = registry
            .run(&["push", &archive, &registry.name("old:1")])
            .await;
        assert!(code == 1 && printed.contains(private), "{printed}");
    }
    assert!(registry.kept.lock().expect("lock poisoned").is_empty());
}
