use super::*;
use crate::cli::build::tests::folder;
use crate::cli::wit::packages;
use bookshop_config::Config;
use bookshop_os::disk::RealDisk;

const STORE: &str = "stores = { default = \"kept\" }\n[store.kept]\nreplicas = 1";

fn adapter(root: &Path, language: Language, settings: &str) -> Result<Adapter, String> {
    let host = "http = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\napi = \"127.0.0.1:3\"\nadmin = \"127.0.0.1:4\"";
    let text = format!(
        "[cluster]\nname = \"shop\"\n[[host]]\nname = \"alpha\"\n{host}\n[service.hello]\nwasm = \"a.wasm\"\n{settings}"
    );
    let config = Config::parse(Path::new("cluster.toml"), &text).expect("a valid file");
    let service = config.service("hello").expect("the service");
    Adapter::new(service, language, root, &RealDisk)
}

fn write(path: PathBuf, text: &str) {
    let written = RealDisk.write_atomic(&path, text.as_bytes());
    written.expect("written");
}

#[test]
fn a_refresh_restores_the_adapter_and_keeps_generated_files() {
    let root = folder("adapter-refresh");
    let adapter = adapter(&root, Language::Python, "").expect("generated");
    adapter.write(&RealDisk).expect("written");
    let at = |name: &str| root.join("bookshop").join(name);
    let (build, modified) = (
        RealDisk.read(&at("build.py")),
        RealDisk.modified(&at("wit/world.wit")),
    );
    write(at("build.py"), "edited");
    write(at("old/removed.py"), "outdated");
    write(at("generated/cache"), "kept");
    write(at(MARKER.0), &MARKER.1.replace('\n', "\r\n"));
    adapter.write(&RealDisk).expect("refreshed");
    assert_eq!(
        RealDisk.read(&at("build.py")).ok(),
        Some(build.expect("it existed"))
    );
    assert_eq!(RealDisk.modified(&at("wit/world.wit")).ok(), modified.ok());
    assert!(RealDisk.read(&at("old/removed.py")).is_err());
    assert!(RealDisk.read(&at("generated/cache")).is_ok());
}

#[test]
fn a_directory_with_the_users_files_is_not_overwritten() {
    let root = folder("adapter-foreign");
    write(root.join("bookshop/models.py"), "mine");
    let adapter = adapter(&root, Language::Python, "").expect("generated");
    let error = adapter.write(&RealDisk).expect_err("refused");
    assert!(error.contains("that directory has other files"), "{error}");
    assert_eq!(
        RealDisk.list(&root.join("bookshop")).expect("listed").len(),
        1
    );
}

#[test]
fn interpreters_import_stores_only_if_the_service_has_one() {
    let root = folder("adapter-stores");
    let imports_stores = |language, settings| {
        let adapter = adapter(&root, language, settings).expect("generated");
        adapter.files["wit/world.wit"].contains("wasi:keyvalue")
    };
    assert!(!imports_stores(Language::Javascript, ""));
    assert!(imports_stores(Language::Javascript, STORE));
    assert!(imports_stores(Language::Rust, ""));
}

#[test]
fn the_services_own_world_is_merged() {
    let root = folder("adapter-world");
    let own = "package shop:a@0.1.0;\ninterface %list { get: async func(); }\nworld service { import bookshop:platform/scratch@0.1.0; export %list; }";
    write(root.join("wit/world.wit"), own);
    // A copy from an earlier release lacks interfaces that the library needs.
    write(
        root.join("wit/deps/platform.wit"),
        "package bookshop:platform@0.1.0;\ninterface scratch {}",
    );
    let merged = adapter(&root, Language::Python, "").expect("generated");
    merged.write(&RealDisk).expect("written");
    packages::read(&RealDisk, &root.join("bookshop/wit")).expect("valid WIT");
    let world = &merged.files["wit/world.wit"];
    assert!(
        world.contains("  import bookshop:platform/scratch@0.1.0;\n"),
        "{world}"
    );
    assert!(
        world.ends_with("  export shop:a/%list@0.1.0;\n}\n") && !world.contains("incoming-handler"),
        "{world}"
    );
    assert!(!merged.files["wit/deps/shop-a-0.1.0.wit"].contains("async"));

    write(
        root.join("wit/world.wit"),
        "package a:b;\nworld service { export run: func(); }",
    );
    let error = adapter(&root, Language::Python, "").err().expect("refused");
    assert!(
        error.ends_with(
            "run is declared directly in the world; move it to an interface of the package"
        ),
        "{error}"
    );
}
