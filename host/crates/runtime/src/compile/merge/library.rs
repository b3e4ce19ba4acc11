//! The sections of one core module, as the merge needs them.

use super::{Result, unsupported};
use std::collections::BTreeMap;
use wasmparser::{
    CustomSectionReader, Data, Element, Export, FuncType, FunctionBody, Global, Import,
    KnownCustom, MemoryType, Name, Parser, Payload, Table,
};

/// A valid core module. Its indices are still its own.
#[derive(Default)]
pub(super) struct Library<'a> {
    pub types: Vec<FuncType>,
    pub imports: Vec<Import<'a>>,
    /// The type index of each of `bodies`.
    pub signatures: Vec<u32>,
    pub bodies: Vec<FunctionBody<'a>>,
    pub tables: Vec<Table<'a>>,
    pub memories: Vec<MemoryType>,
    pub globals: Vec<Global<'a>>,
    pub exports: Vec<Export<'a>>,
    pub elements: Vec<Element<'a>>,
    pub data: Vec<Data<'a>>,
    /// Function names by index, for backtraces and profiles.
    pub names: BTreeMap<u32, &'a str>,
}

impl<'a> Library<'a> {
    pub(super) fn parse(module: &'a [u8]) -> Result<Self> {
        let mut library = Self::default();
        for payload in Parser::new(0).parse_all(module) {
            match payload? {
                Payload::TypeSection(it) => library.types = all(it.into_iter_err_on_gc_types())?,
                Payload::ImportSection(it) => library.imports = all(it.into_imports())?,
                Payload::FunctionSection(it) => library.signatures = all(it)?,
                Payload::CodeSectionEntry(body) => library.bodies.push(body),
                Payload::TableSection(it) => library.tables = all(it)?,
                Payload::MemorySection(it) => library.memories = all(it)?,
                Payload::GlobalSection(it) => library.globals = all(it)?,
                Payload::ExportSection(it) => library.exports = all(it)?,
                Payload::ElementSection(it) => library.elements = all(it)?,
                Payload::DataSection(it) => library.data = all(it)?,
                Payload::CustomSection(it) => library.names.extend(function_names(&it)),
                // It could observe the order of instantiation. A snapshot has already run it.
                Payload::StartSection { .. } => return unsupported("a start function"),
                _ => {}
            }
        }
        Ok(library)
    }
}

fn all<T>(items: impl IntoIterator<Item = wasmparser::Result<T>>) -> wasmparser::Result<Vec<T>> {
    items.into_iter().collect()
}

/// Validation does not cover names, so this skips malformed ones.
fn function_names<'a>(section: &CustomSectionReader<'a>) -> Vec<(u32, &'a str)> {
    let mut found = Vec::new();
    if let KnownCustom::Name(subsections) = section.as_known() {
        for subsection in subsections.map_while(|it| it.ok()) {
            if let Name::Function(names) = subsection {
                let names = names.into_iter().map_while(|it| it.ok());
                found.extend(names.map(|it| (it.index, it.name)));
            }
        }
    }
    found
}
