//! Generates the table of the files in `templates`, which the binary embeds.

#![allow(
    clippy::disallowed_methods,
    reason = "build scripts do not run on a host"
)]

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Directories that tools create when a contributor runs them in a template.
const GENERATED: [&str; 4] = ["__pycache__", "generated", "node_modules", "target"];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=templates");
    let mut files = Vec::new();
    find(Path::new("templates"), &mut files)?;
    files.sort();
    let mut table = String::from("&[\n");
    for file in files {
        let name = file.strip_prefix("templates")?;
        let path = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {file:?})");
        writeln!(table, "    ({name:?}, include_str!({path})),")?;
    }
    let output = Path::new(&env::var("OUT_DIR")?).join("templates.rs");
    Ok(fs::write(output, table + "]\n")?)
}

fn find(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || GENERATED.contains(&name.as_str()) {
            continue;
        }
        match entry.file_type()?.is_dir() {
            true => find(&entry.path(), files)?,
            false => files.push(entry.path()),
        }
    }
    Ok(())
}
