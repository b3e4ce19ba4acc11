//! `bookshop-host wit bindings`: generates bindings for a Go or C service from its world.
//!
//! The generators are those of [wit-bindgen](https://github.com/bytecodealliance/wit-bindgen). The
//! generated Go imports two support packages. This command also writes our own implementation of
//! them (`templates/go/support`), so that a build fetches nothing.

use super::packages;
use crate::cli::failure::Failure;
use crate::cli::output;
use bookshop_os::{Disk, Os};
use clap::{Args, ValueEnum};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use wit_bindgen_core::{Files, WorldGenerator};
use wit_parser::{Resolve, WorldId};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Language {
    /// Packages in the output directory, plus one next to it for each exported interface
    Go,
    /// bindings.h and bindings.c
    C,
}

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The service's language
    language: Language,
    /// Output directory
    #[arg(long, value_name = "DIR", default_value = "bindings")]
    out: PathBuf,
    /// Directory with the world's package, and its dependencies in `deps`
    #[arg(long, value_name = "DIR", default_value = "wit")]
    wit: PathBuf,
    /// The service's world
    #[arg(long, value_name = "NAME", default_value = "service")]
    world: String,
}

/// Import prefix in the generated Go, which is rewritten to the local support packages.
const GO_RUNTIME: &str = "go.bytecodealliance.org/pkg/wit/";

/// Stub for a function that the generated C needs to link. It normally comes from an object file
/// with the types.
const C_TYPES: &str = "\n// `bookshop-host wit component` adds the types.\nvoid __component_type_object_force_link_bindings(void) {}\n";

/// The support packages, except for [`go_tuples`]. The paths are fixed: after a rename, the old
/// file would remain in existing applications and redeclare its types.
const GO_SUPPORT: [(&str, &str); 4] = [
    (
        "wit/types/option.go",
        include_str!("../../../templates/go/support/option.go"),
    ),
    (
        "wit/types/result.go",
        include_str!("../../../templates/go/support/result.go"),
    ),
    (
        "wit/types/unit.go",
        include_str!("../../../templates/go/support/unit.go"),
    ),
    (
        "wit/runtime/runtime.go",
        include_str!("../../../templates/go/support/runtime.go"),
    ),
];

/// The longest tuple that the Go generator accepts.
const GO_TUPLE_FIELDS_MAX: usize = 16;

/// Runs the command.
///
/// # Errors
/// The world is unreadable or uses features that the language does not support, or a file cannot be
/// written.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let disk = os.disk.as_ref();
    let (resolve, package) = packages::read(disk, &arguments.wit).map_err(Failure::usage)?;
    let world = resolve.select_world(&[package], Some(&arguments.world));
    let world =
        world.map_err(|error| Failure::usage(format!("{}: {error:#}", arguments.wit.display())))?;
    let files = match arguments.language {
        Language::Go => go(resolve, world, &arguments.out, disk)?,
        Language::C => c(resolve, world, &arguments.out)?,
    };
    for (path, text) in files {
        let written = disk.write_atomic(&path, text.as_bytes());
        written.map_err(|error| {
            Failure::failed(format!("cannot write {}: {error}", path.display()))
        })?;
        output::line(&format!("write {}", path.display()))?;
    }
    Ok(())
}

/// Runs a generator and returns its files by name.
fn generate(
    mut generator: Box<dyn WorldGenerator>,
    mut resolve: Resolve,
    world: WorldId,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut files = Files::default();
    let generated = generator.generate(&mut resolve, world, &mut files);
    generated.map_err(|error| Failure::usage(format!("{error:#}")))?;
    let texts = files
        .iter()
        .map(|(name, bytes)| (name.to_owned(), String::from_utf8_lossy(bytes).into_owned()));
    Ok(texts.collect())
}

/// Generates Go bindings under `out`, plus a stub package for each exported interface. The author
/// edits the stubs, so they are written only once.
fn go(
    resolve: Resolve,
    world: WorldId,
    out: &Path,
    disk: &dyn Disk,
) -> Result<BTreeMap<PathBuf, String>, Failure> {
    let module = go_module(disk, Path::new("")).map_err(Failure::usage)?;
    let below = out.components().map(|part| match part {
        std::path::Component::Normal(name) => name.to_str(),
        _ => None,
    });
    let below: Option<Vec<&str>> = below.collect();
    let below = below.filter(|parts| !parts.is_empty()).ok_or_else(|| {
        Failure::usage(format!(
            "--out: {} is not a subdirectory of the module; use --out bindings",
            out.display()
        ))
    })?;
    let package = format!("{module}/{}", below.join("/"));
    let options = wit_bindgen_go::Opts {
        format: wit_bindgen_go::Format::False,
        generate_stubs: true,
        pkg_name: Some(package.clone()),
        export_pkg_name: Some(module),
        ..wit_bindgen_go::Opts::default()
    };
    let generated = generate(options.build(), resolve, world)?;
    let mut files = BTreeMap::new();
    for (name, text) in generated {
        if text.contains("go.bytecodealliance.org/pkg/wit/async") {
            return Err(Failure::usage(
                "the world has `async` functions, which Go does not support: remove `async`, and write dependency packages with `bookshop-host wit packages NAME --sync --out wit/deps`",
            ));
        }
        let text = text.replace(GO_RUNTIME, &format!("{package}/wit/"));
        let text = freeing(&text, &package);
        let Some(interface) = name
            .strip_prefix("export_")
            .and_then(|name| name.split('/').next())
        else {
            files.insert(out.join(&name), text);
            continue;
        };
        let own = PathBuf::from(format!("export_{interface}"));
        let is_begun = disk.list(&own).is_ok_and(|files| !files.is_empty());
        if !is_begun && name.ends_with(".go") {
            files.insert(own.join("service.go"), stubs(&text));
        }
    }
    for (name, text) in GO_SUPPORT {
        files.insert(out.join(name), text.to_owned());
    }
    files.insert(out.join("wit/types/tuple.go"), go_tuples());
    Ok(files)
}

/// Generates the types `Tuple1`, `Tuple2` and so on, with the fields `F0`, `F1` and so on.
fn go_tuples() -> String {
    let tuple = |count: usize| {
        let types: Vec<String> = (0..count).map(|index| format!("T{index}")).collect();
        let fields: Vec<String> = (0..count)
            .map(|index| format!("\tF{index} T{index}\n"))
            .collect();
        let (types, fields) = (types.join(", "), fields.concat());
        format!("\ntype Tuple{count}[{types} any] struct {{\n{fields}}}\n")
    };
    let tuples: String = (1..=GO_TUPLE_FIELDS_MAX).map(tuple).collect();
    format!(
        "// Written by `bookshop-host wit bindings go`. Do not edit.\n\npackage wit_types\n{tuples}"
    )
}

/// Lets Go free memory while the service's own functions run, but not during calls to other
/// services. See `wit/runtime/runtime.go`.
fn freeing(text: &str, package: &str) -> String {
    let mut parts = text.split("\nfunc ");
    let mut freeing = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_on =
            part.starts_with("wasm_export_") && !part.starts_with("wasm_export_post_return_");
        let body = part.find("{\n").map(|at| at + 2);
        let calls_others = body.is_some_and(|body| part[body..].contains("wasm_import_"));
        freeing += "\nfunc ";
        match body.filter(|_| is_on || calls_others) {
            Some(body) => {
                let (head, rest) = part.split_at(body);
                freeing += &format!("{head}        defer witRuntime.Freeing({is_on})()\n{rest}");
            }
            None => freeing += part,
        }
    }
    let is_imported = freeing.contains("witRuntime \"") || !freeing.contains("witRuntime.");
    match is_imported {
        true => freeing,
        false => {
            let import = format!("import (\nwitRuntime \"{package}/wit/runtime\"\n");
            freeing.replacen("import (\n", &import, 1)
        }
    }
}

/// Returns the name of the Go module in `folder`.
///
/// # Errors
/// Returns a message if there is no module.
pub(crate) fn go_module(disk: &dyn Disk, folder: &Path) -> Result<String, String> {
    let file = folder.join("go.mod");
    let text = disk.read(&file).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    module_of(text.trim_start_matches('\u{feff}')).ok_or_else(|| {
        format!(
            "no Go module in {}: create one with `go mod init NAME` in the service's directory",
            file.display()
        )
    })
}

/// Returns the module name from a `go.mod`.
fn module_of(text: &str) -> Option<String> {
    let line = text
        .lines()
        .find_map(|line| line.trim().strip_prefix("module "))?;
    Some(line.split_whitespace().next()?.trim_matches('"').to_owned())
}

/// Strips the "do not edit" header from stubs, which the author is meant to edit.
fn stubs(text: &str) -> String {
    let code = text.find("\npackage ").map_or(0, |at| at + 1);
    text[code..].to_owned()
}

fn c(resolve: Resolve, world: WorldId, out: &Path) -> Result<BTreeMap<PathBuf, String>, Failure> {
    let options = wit_bindgen_c::Opts {
        // Files named after the world would overwrite the author's `service.c`.
        rename_world: Some("bindings".into()),
        no_object_file: true,
        ..wit_bindgen_c::Opts::default()
    };
    let mut generated = generate(options.build(), resolve, world)?;
    *generated.entry("bindings.c".into()).or_default() += C_TYPES;
    let files = generated.into_iter();
    Ok(files.map(|(name, text)| (out.join(name), text)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_freed_in_functions_that_are_called_and_not_in_those_that_call() {
        let text = "package x\n\nimport (\n)\n\nfunc wasm_import_c(at uintptr)\n\nfunc wasm_export_a_b(at uintptr) uintptr {\nx\n}\n\nfunc wasm_export_post_return_a_b(at uintptr) {\n}\n\nfunc C(name string) {\nwasm_import_c(0)\n}\n";
        let expected = text
            .replace(
                "import (\n",
                "import (\nwitRuntime \"shop/bindings/wit/runtime\"\n",
            )
            .replace("\nx\n", "\n        defer witRuntime.Freeing(true)()\nx\n")
            .replace(
                "\nwasm_import_c(0)",
                "\n        defer witRuntime.Freeing(false)()\nwasm_import_c(0)",
            );
        assert_eq!(freeing(text, "shop/bindings"), expected);
        assert_eq!(freeing("package y\n", "shop/bindings"), "package y\n");
    }

    #[test]
    fn a_module_is_named_by_its_first_line() {
        assert_eq!(
            module_of("module prices\n\ngo 1.24\n").as_deref(),
            Some("prices")
        );
        assert_eq!(
            module_of("// mine\r\nmodule \"shop.example/prices\"\r\n").as_deref(),
            Some("shop.example/prices")
        );
        assert_eq!(module_of("go 1.24\n"), None);
    }
}
