//! The workspace's packages, from `cargo metadata`.

use crate::command::{cargo, output};
use anyhow::{Context, Result};
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// The package of the host binary.
pub const PROGRAM: &str = "bookshop-host";

/// Packages that the host builds and embeds itself.
const EMBEDDED: [&str; 4] = ["control", "raft-engine", "sql-database", "store"];

/// Directories of packages that compile to WebAssembly.
const GUESTS: [&str; 2] = ["components", "tests/fixtures"];

/// The packages, in workspace order.
#[derive(Debug, Deserialize)]
pub struct Workspace {
    packages: Vec<Package>,
    workspace_root: PathBuf,
    target_directory: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Package {
    name: String,
    #[serde(default)]
    version: String,
    manifest_path: PathBuf,
    /// The registries that the package may go to. `None` allows all, and an empty list none.
    publish: Option<Vec<String>>,
    dependencies: Vec<Dependency>,
    targets: Vec<Target>,
}

#[derive(Debug, Deserialize)]
struct Dependency {
    name: String,
}

#[derive(Debug, Deserialize)]
struct Target {
    kind: Vec<String>,
}

impl Workspace {
    /// Runs `cargo metadata`.
    ///
    /// # Errors
    /// A manifest is invalid.
    pub fn read(root: &Path) -> Result<Self> {
        let printed = output(cargo(
            root,
            &["metadata", "--no-deps", "--format-version", "1"],
        ));
        Self::parse(
            &printed
                .context("cannot read the workspace; run `cargo metadata --no-deps` to see why")?,
        )
    }

    fn parse(metadata: &str) -> Result<Self> {
        serde_json::from_str(metadata).context("cannot parse the output of `cargo metadata`")
    }

    /// Returns cargo's target directory.
    pub fn target(&self) -> &Path {
        &self.target_directory
    }

    /// Returns the version of a package.
    ///
    /// # Errors
    /// There is no such package.
    pub fn version(&self, name: &str) -> Result<&str> {
        let package = self.packages.iter().find(|package| package.name == name);
        let package = package.with_context(|| format!("there is no package {name}"))?;
        Ok(&package.version)
    }

    /// Returns the packages that become components: libraries with exports, and binaries, which are
    /// daemons. Excludes embedded packages such as the Raft component, which are built with the
    /// host.
    pub fn guests(&self) -> Vec<&str> {
        let folders = GUESTS.map(|folder| self.workspace_root.join(folder));
        let is_guest = |package: &&Package| {
            folders
                .iter()
                .any(|folder| package.manifest_path.starts_with(folder))
                && !EMBEDDED.contains(&package.name.as_str())
                && package.targets.iter().any(|target| {
                    target
                        .kind
                        .iter()
                        .any(|kind| kind == "cdylib" || kind == "bin")
                })
        };
        self.packages
            .iter()
            .filter(is_guest)
            .map(|package| package.name.as_str())
            .collect()
    }

    /// Splits all packages into two groups: the host with its dependents and dependencies, and the
    /// rest.
    ///
    /// Cargo unifies the features of packages built together. Built alone, the first group reuses
    /// the wasmtime build of `cargo run`. Built with the rest, it would compile wasmtime a second
    /// time.
    pub fn groups(&self) -> [Vec<&str>; 2] {
        let depends = |package: &Package, name: &str| {
            let mut names = package.dependencies.iter().map(|needed| &needed.name);
            names.any(|needed| needed == name)
        };
        let has_engine =
            |package: &&Package| self.is_in(package, "host") || depends(package, PROGRAM);
        let (engine, rest): (Vec<&Package>, Vec<&Package>) =
            self.packages.iter().partition(has_engine);
        [engine, rest].map(|packages| {
            packages
                .into_iter()
                .map(|package| package.name.as_str())
                .collect()
        })
    }

    /// Returns the binary's package and the packages of `host/crates`.
    pub fn host_crates(&self) -> Vec<&str> {
        self.names(|package| package.name == PROGRAM || self.is_in(package, "host/crates"))
    }

    /// Returns the packages that `cargo install` needs.
    pub fn published(&self) -> Vec<&str> {
        self.names(|package| self.is_in(package, "host") && package.publish.is_none())
    }

    fn names(&self, is_wanted: impl Fn(&Package) -> bool) -> Vec<&str> {
        let wanted = self.packages.iter().filter(|package| is_wanted(package));
        wanted.map(|package| package.name.as_str()).collect()
    }

    fn is_in(&self, package: &Package, directory: &str) -> bool {
        package
            .manifest_path
            .starts_with(self.workspace_root.join(directory))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn workspace() -> Workspace {
        let package = |name: &str, folder: &str, kind: &str, dependencies: &[&str]| {
            json!({
                "name": name,
                "manifest_path": format!("/clone/{folder}/Cargo.toml"),
                "targets": [{ "kind": [kind] }],
                "dependencies": dependencies.iter().map(|name| json!({ "name": name })).collect::<Vec<_>>(),
            })
        };
        let packages = [
            package("bookshop-host", "host", "bin", &["wasmtime", "shop-load"]),
            package("shop-load", "host/load", "lib", &["hyper"]),
            package(
                "orders",
                "components/shop/orders",
                "cdylib",
                &["wit-bindgen"],
            ),
            package("raft-engine", "components/platform/raft", "cdylib", &[]),
            package(
                "control",
                "components/platform/control",
                "cdylib",
                &["wit-bindgen"],
            ),
            package("rules", "components/rules", "lib", &[]),
            package("it", "tests/it", "test", &["bookshop-host"]),
            package("fixture-trap", "tests/fixtures/trap", "cdylib", &[]),
            package("fixture-daemon", "tests/fixtures/daemon", "bin", &[]),
            package("xtask", "tests/xtask", "bin", &[]),
        ];
        Workspace::parse(&json!({ "packages": packages, "workspace_root": "/clone", "target_directory": "/clone/target" }).to_string())
            .expect("metadata should parse")
    }

    #[test]
    fn components_and_fixtures_are_guests() {
        assert_eq!(
            workspace().guests(),
            ["orders", "fixture-trap", "fixture-daemon"]
        );
    }

    #[test]
    fn what_contains_the_engine_is_a_group_of_its_own() {
        let workspace = workspace();
        let [engine, rest] = workspace.groups();
        assert_eq!(engine, ["bookshop-host", "shop-load", "it"]);
        assert_eq!(
            rest,
            [
                "orders",
                "raft-engine",
                "control",
                "rules",
                "fixture-trap",
                "fixture-daemon",
                "xtask"
            ]
        );
    }
}
