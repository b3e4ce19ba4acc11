//! Builds the WebAssembly components embedded in the binary: the consensus component, the cluster
//! state service, the store and database services and, with the `demo` feature, the shop and the
//! course applications.
//!
//! The published package contains the built components instead of their sources:
//! `cargo xtask package` puts them in the `built` directory.
//!
//! This script runs a nested cargo with a separate target directory, because the outer cargo holds
//! the lock on the usual one. The outer cargo's settings for the binary (flags, wrappers, target)
//! must not affect a component, whose bytes should depend only on its source.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

const PROFILE: &str = "component";

/// An embedded component.
struct Embedded {
    /// The package name.
    package: &'static str,
    /// The compilation target.
    target: &'static str,
    /// The file name that cargo produces.
    file: &'static str,
    /// Source paths relative to the workspace root, in addition to [`SHARED`].
    sources: &'static [&'static str],
}

const EMBEDDED: [Embedded; 4] = [
    Embedded {
        package: "raft-engine",
        target: "wasm32-unknown-unknown",
        file: "raft_engine.wasm",
        sources: &[
            "components/platform/raft/src",
            "components/platform/raft/Cargo.toml",
            "components/small_stack.rs",
            "wit/replica",
        ],
    },
    Embedded {
        package: "control",
        target: "wasm32-wasip2",
        file: "control.wasm",
        sources: &[
            "components/platform/control/src",
            "components/platform/control/Cargo.toml",
            "components/small_stack.rs",
            "components/platform/keys/src",
            "components/platform/keys/Cargo.toml",
            "wit/control",
            "wit/platform",
        ],
    },
    Embedded {
        package: "store",
        target: "wasm32-wasip2",
        file: "store.wasm",
        sources: &[
            "components/platform/store/src",
            "components/platform/store/Cargo.toml",
            "components/small_stack.rs",
            "components/platform/keys/src",
            "components/platform/keys/Cargo.toml",
            "wit/deps/config.wit",
            "wit/platform",
            "wit/store",
        ],
    },
    Embedded {
        package: "sql-database",
        target: "wasm32-wasip2",
        file: "sql_database.wasm",
        sources: &[
            "components/platform/database/src",
            "components/platform/database/Cargo.toml",
            "components/small_stack.rs",
            "wit/database",
            "wit/platform",
        ],
    },
];

/// A file that exists only in the repository.
const SHOP: &str = "config/cluster.toml";
/// The files in `config` that the `demo` feature embeds in the binary, along with their components.
const DEMOS: [&str; 5] = ["cluster", "lab1", "lab1-postgres", "sockets", "day1"];
/// A client program embedded with the demos.
const CLIENT: &str = "socket-client";
/// Source paths of the demos.
const DEMO_SOURCES: [&str; 3] = ["config", "components", "wit"];
/// The text around a component's package name in a cluster file.
const PACKAGE: (&str, &str) = ("build = { cargo = \"", "\" }");

/// Directory of prebuilt components in the published package.
const BUILT: &str = "built";

/// Files that all components depend on.
const SHARED: [&str; 2] = ["Cargo.toml", "Cargo.lock"];

/// Names or prefixes of the outer cargo's environment variables that would affect a nested one.
const OUTER: [&str; 9] = [
    "CARGO_BUILD_",
    "CARGO_CFG_",
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_FEATURE_",
    "CARGO_TARGET_DIR",
    "CARGO_UNSTABLE_",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTFLAGS",
    "TARGET",
];

#[allow(
    clippy::disallowed_methods,
    reason = "build scripts do not run on a host; this one starts a compiler and writes its own output"
)]
fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let variable = |name: &str| {
        let value = std::env::var_os(name);
        PathBuf::from(value.unwrap_or_else(|| panic!("cargo sets {name}")))
    };
    let package = variable("CARGO_MANIFEST_DIR");
    let root = package.ancestors().nth(3).unwrap_or(&package);
    let output = variable("OUT_DIR");
    if !root.join(SHOP).exists() {
        copy(&package.join(BUILT), &output);
        return;
    }
    let has_demos = std::env::var_os("CARGO_FEATURE_DEMO").is_some();
    let demo_sources = DEMO_SOURCES.iter().filter(|_| has_demos);
    // Use paths relative to the package, so that a copy of the repository with its target directory
    // tracks its own changes.
    let sources = EMBEDDED.iter().flat_map(|it| it.sources);
    for source in sources.chain(&SHARED).chain(demo_sources) {
        println!("cargo:rerun-if-changed=../../../{source}");
    }
    let builder = Builder {
        rustc: variable("RUSTC"),
        cargo: variable("CARGO"),
        root: root.to_owned(),
        output,
    };
    builder.share_build_dependencies();
    for embedded in &EMBEDDED {
        builder.build(embedded.package, embedded.target, embedded.file);
    }
    if has_demos {
        builder.demos();
    }
}

/// Copies the files of a directory.
#[allow(
    clippy::disallowed_methods,
    reason = "build scripts do not run on a host and write their own output"
)]
fn copy(from: &Path, to: &Path) {
    let files = std::fs::read_dir(from).unwrap_or_else(|error| {
        panic!(
            "found neither component sources nor prebuilt components in {}: {error}",
            from.display()
        )
    });
    for file in files {
        let file = file.expect("the directory is readable");
        let copied = std::fs::copy(file.path(), to.join(file.file_name()));
        copied.unwrap_or_else(|error| panic!("cannot copy {}: {error}", file.path().display()));
    }
}

struct Builder {
    rustc: PathBuf,
    cargo: PathBuf,
    /// The workspace root.
    root: PathBuf,
    /// Output directory for the components.
    output: PathBuf,
}

impl Builder {
    /// Returns the nested cargo's target directory, a sibling of the output directories. Clippy and
    /// each feature set get a separate output directory, and would otherwise repeat the build.
    fn target_directory(&self) -> PathBuf {
        self.output.join("../../bookshop-embedded")
    }

    /// Links the nested build's directory of native dependencies to the one that the workspace's
    /// other components use, so that wit-bindgen compiles once. The WebAssembly dependencies stay
    /// separate, because their flags differ. A failure only costs time, so it is ignored.
    #[allow(
        clippy::disallowed_methods,
        reason = "build scripts do not run on a host and write their own output"
    )]
    fn share_build_dependencies(&self) {
        let nested = self.target_directory();
        // The nested directory is `target/release/build/bookshop-embedded`.
        let shared = Path::new("../../..").join(PROFILE);
        let _ = std::fs::create_dir_all(&nested)
            .and_then(|()| std::fs::create_dir_all(nested.join(&shared)))
            .and_then(|()| std::os::unix::fs::symlink(shared, nested.join(PROFILE)));
    }

    /// Builds the demo components, and generates `demos.rs`, which embeds them and their cluster
    /// files as constants.
    #[allow(
        clippy::disallowed_methods,
        reason = "build scripts do not run on a host and write their own output"
    )]
    fn demos(&self) {
        let name = |line: &str| {
            let name = line.strip_prefix(PACKAGE.0)?.split_once(PACKAGE.1)?.0;
            Some(name.to_owned())
        };
        let mut constants = "pub const CLUSTER_FILES: &[(&str, &str)] = &[\n".to_owned();
        // Two services may use the same package.
        let mut packages = BTreeSet::from([CLIENT.to_owned()]);
        for demo in DEMOS {
            let text = std::fs::read_to_string(self.root.join(format!("config/{demo}.toml")));
            let text = text.expect("the cluster file is readable UTF-8");
            constants += &format!("    ({demo:?}, {text:?}),\n");
            packages.extend(text.lines().filter_map(name));
        }
        constants += "];\npub const COMPONENT_FILES: &[(&str, &[u8])] = &[\n";
        for package in packages {
            let file = format!("{}.wasm", package.replace('-', "_"));
            self.build(&package, "wasm32-wasip2", &file);
            constants += &format!("    ({file:?}, include_bytes!({file:?})),\n");
        }
        std::fs::write(self.output.join("demos.rs"), constants + "];\n")
            .expect("demos.rs is writable");
    }

    /// Builds one component. All are built sequentially in one directory, so their native build
    /// dependencies are compiled once.
    #[allow(
        clippy::disallowed_methods,
        reason = "build scripts do not run on a host; this one starts a compiler and writes its own output"
    )]
    fn build(&self, package: &str, target: &str, file: &str) {
        add_target(&self.rustc, target, &self.root);
        let folder = self.target_directory();
        let mut cargo = Command::new(&self.cargo);
        for (name, _) in std::env::vars_os() {
            let is_outer = |outer: &&str| name.to_string_lossy().starts_with(*outer);
            if OUTER.iter().any(is_outer) {
                cargo.env_remove(&name);
            }
        }
        let status = cargo
            .current_dir(&self.root)
            .env("CARGO_ENCODED_RUSTFLAGS", flags(&self.root))
            .args(["build", "--locked", "--package", package])
            .args(["--target", target, "--profile", PROFILE])
            .arg("--target-dir")
            .arg(&folder)
            .status();
        assert!(
            status.is_ok_and(|status| status.success()),
            "the package {package} does not compile for {target}; if the target is missing, run `rustup target add {target}`"
        );
        let built = folder.join(target).join(PROFILE).join(file);
        std::fs::copy(&built, self.output.join(file))
            .unwrap_or_else(|error| panic!("cannot copy {}: {error}", built.display()));
    }
}

/// Adds the target to the toolchain if it is missing. Errors are ignored here, because they recur
/// and are reported when the target is used.
#[allow(
    clippy::disallowed_methods,
    reason = "build scripts do not run on a host; this one runs the compiler and rustup"
)]
fn add_target(rustc: &Path, target: &str, root: &Path) {
    let asked = Command::new(rustc)
        .args(["--print", "target-libdir", "--target", target])
        .output();
    let folder = asked
        .ok()
        .and_then(|asked| String::from_utf8(asked.stdout).ok());
    if folder.is_none_or(|folder| !Path::new(folder.trim()).is_dir()) {
        let _ = Command::new("rustup")
            .args(["target", "add", target])
            .current_dir(root)
            .status();
    }
}

/// Returns flags that remap local paths, so that identical sources give identical bytes.
#[allow(
    clippy::disallowed_methods,
    reason = "cargo passes its home directory in environment variables; build scripts do not run on a host"
)]
fn flags(root: &Path) -> String {
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cargo")));
    let remap = |from: &Path, to: &str| format!("--remap-path-prefix={}={to}", from.display());
    let mut flags = vec![remap(root, ".")];
    flags.extend(home.map(|home| remap(&home, "cargo")));
    flags.join("\x1f")
}
