//! Links the shared libraries of a component into one core module, before it is compiled.
//!
//! A Python component has a dozen libraries. For each instance, wasmtime would resolve thousands of
//! their imports and fill their function table. In one module, the table fills lazily, calls are
//! direct, and the addresses of symbols are constants.
//!
//! This file rewrites the component around that module. The result must behave exactly like the
//! original, so a component with any construct that this code does not handle stays as it is.

use program::{Id, Kind, Program};
use std::collections::BTreeMap;
use wasm_encoder::reencode::{Error, Reencode, ReencodeComponent};
use wasm_encoder::{
    Alias, CanonicalFunctionSection, Component, ComponentAliasSection, ComponentSection,
    ComponentSectionId, InstanceSection, ModuleArg, ModuleSection, RawSection,
};
use wasmparser::{
    CanonicalFunction, ComponentAlias, ComponentExternalKind, ComponentOuterAliasKind,
    ComponentType, ComponentTypeRef, Instance, InstantiationArg, Parser, Payload, Validator,
    WasmFeatures,
};

mod encode;
mod library;
mod program;

/// The proposals that the merge handles. They exclude tags and all types other than functions.
const FEATURES: WasmFeatures = WasmFeatures::WASM2
    .union(WasmFeatures::COMPONENT_MODEL)
    .union(WasmFeatures::CM_ASYNC)
    .union(WasmFeatures::EXTENDED_CONST)
    .union(WasmFeatures::MULTI_MEMORY)
    .union(WasmFeatures::TAIL_CALL);
/// The custom section that marks a shared library.
const LIBRARY_SECTION: &str = "dylink.0";

/// Names the construct that prevents a merge.
type Unsupported = &'static str;
type Result<T> = std::result::Result<T, Error<Unsupported>>;

fn unsupported<T>(construct: Unsupported) -> Result<T> {
    Err(Error::UserError(construct))
}

/// Returns `component` with its core modules merged.
///
/// # Errors
/// The component has no shared library, is invalid, or cannot be merged. Compile the original.
pub(super) fn merged(component: &[u8]) -> Result<Vec<u8>> {
    let mut payloads = Parser::new(0).parse_all(component).map_while(|it| it.ok());
    if !payloads.any(|it| matches!(it, Payload::CustomSection(it) if it.name() == LIBRARY_SECTION))
    {
        return unsupported("no shared library");
    }
    // From here on, every index is in range and every import has the right type.
    Validator::new_with_features(FEATURES).validate_all(component)?;
    let mut rewriter = Rewriter::default();
    let mut depth = 0;
    for payload in Parser::new(0).parse_all(component) {
        let payload = payload?;
        match payload {
            Payload::End(_) => depth -= 1,
            _ if depth == 0 => rewriter.section(&payload, component)?,
            Payload::InstanceSection(_) => return unsupported("a nested core instance"),
            _ => {}
        }
        if let Payload::ModuleSection { .. } | Payload::ComponentSection { .. } = payload {
            depth += 1;
        }
    }
    let merged = rewriter.finish()?;
    Validator::new_with_features(FEATURES).validate_all(&merged)?;
    Ok(merged)
}

/// The exports of a core instance.
type Exports<'a> = BTreeMap<&'a str, Id>;

/// Copies a component section by section, and moves its core modules into a [`Program`].
///
/// The merged module is instantiated when the component first needs one of its items, typically
/// the memory. It can import only the functions that the component has lowered until then.
#[derive(Default)]
struct Rewriter<'a> {
    program: Program<'a>,
    /// The original's core modules that it has not instantiated yet.
    modules: Vec<Option<&'a [u8]>>,
    /// The original's core instances.
    instances: Vec<Exports<'a>>,
    /// The original's index spaces of core items.
    items: BTreeMap<Kind, Vec<Id>>,

    /// The output's sections. They follow the merged module, which has the index 0.
    sections: Vec<u8>,
    /// The output's index spaces of core items.
    placed: BTreeMap<Kind, Vec<Id>>,
    /// The output's other core modules and its core instances, as counts.
    separate_modules: u32,
    placed_instances: u32,
    /// The index of the merged module's instance, once it exists.
    merged_instance: Option<u32>,
    /// The lowered functions that came too late for the merged module.
    late: Vec<Id>,
}

impl<'a> Rewriter<'a> {
    /// Handles one section of the outermost component.
    fn section(&mut self, payload: &Payload<'a>, component: &'a [u8]) -> Result<()> {
        match payload {
            Payload::ModuleSection {
                unchecked_range, ..
            } => self.modules.push(component.get(unchecked_range.clone())),
            Payload::InstanceSection(instances) => {
                for instance in instances.clone() {
                    let exports = self.instance(instance?)?;
                    self.instances.push(exports);
                }
            }
            Payload::ComponentAliasSection(aliases) => {
                for alias in aliases.clone() {
                    self.alias(alias?)?;
                }
            }
            Payload::ComponentCanonicalSection(functions) => {
                for function in functions.clone() {
                    self.canonical(function?)?;
                }
            }
            // Names would refer to the old indices, and nothing else affects the compiled code.
            Payload::CustomSection(_) => {}
            other => {
                if mentions_core_items(other)? {
                    return unsupported("a destructor, or a module that is passed around");
                }
                if let Some((id, range)) = other.as_section() {
                    let data = &component[range];
                    self.emit(&RawSection { id, data });
                }
            }
        }
        Ok(())
    }

    fn instance(&mut self, instance: Instance<'a>) -> Result<Exports<'a>> {
        match instance {
            Instance::FromExports(exports) => exports
                .iter()
                .map(|it| Ok((it.name, self.item(Kind::of(it.kind)?, it.index))))
                .collect(),
            Instance::Instantiate { module_index, args } => {
                match self.modules[module_index as usize].take() {
                    Some(module) => self.instantiate(module, &args),
                    None => unsupported("a module with two instances"),
                }
            }
        }
    }

    fn instantiate(
        &mut self,
        module: &'a [u8],
        arguments: &[InstantiationArg<'a>],
    ) -> Result<Exports<'a>> {
        let library = library::Library::parse(module)?;
        let mut imports = Vec::new();
        for import in &library.imports {
            let argument = arguments.iter().find(|it| it.name == import.module);
            let instance = argument.expect("a valid component supplies every import");
            imports.push(self.export(instance.index, import.name)?);
        }
        if !imports.iter().any(|it| self.late.contains(it)) {
            return self.program.add(library, &imports);
        }

        // Such a module stores the late functions in a table, through which the others call them.
        let mut groups = BTreeMap::<&str, Exports>::new();
        for (import, id) in library.imports.iter().zip(imports) {
            self.program.share(id)?;
            let group = groups.entry(import.module).or_default();
            group.insert(import.name, id);
        }
        self.emit(&RawSection {
            id: ComponentSectionId::CoreModule.into(),
            data: module,
        });
        self.separate_modules += 1;
        let mut arguments = Vec::new();
        for (name, group) in groups {
            arguments.push((name, ModuleArg::Instance(self.bundle(group))));
        }
        self.emit_instance(InstanceSection::new().instantiate(self.separate_modules, arguments));
        Ok(Exports::new())
    }

    fn alias(&mut self, alias: ComponentAlias<'a>) -> Result<()> {
        match alias {
            ComponentAlias::CoreInstanceExport {
                instance_index,
                name,
                ..
            } => {
                let id = self.export(instance_index, name)?;
                self.items.entry(id.kind).or_default().push(id);
            }
            ComponentAlias::InstanceExport {
                kind: ComponentExternalKind::Module,
                ..
            }
            | ComponentAlias::Outer {
                kind: ComponentOuterAliasKind::CoreModule,
                ..
            } => return unsupported("an alias of a module"),
            other => {
                let alias = self.component_alias(other)?;
                self.emit(ComponentAliasSection::new().alias(alias));
            }
        }
        Ok(())
    }

    fn canonical(&mut self, function: CanonicalFunction) -> Result<()> {
        let is_core = !matches!(function, CanonicalFunction::Lift { .. });
        let mut section = CanonicalFunctionSection::new();
        self.parse_component_canonical(&mut section, function)?;
        self.emit(&section);
        if is_core {
            let id = self.program.import();
            self.items.entry(id.kind).or_default().push(id);
            self.placed.entry(id.kind).or_default().push(id);
            if self.merged_instance.is_some() {
                self.late.push(id);
            }
        }
        Ok(())
    }

    fn item(&self, kind: Kind, index: u32) -> Id {
        self.items[&kind][index as usize]
    }

    fn export(&self, instance: u32, name: &str) -> Result<Id> {
        match self.instances[instance as usize].get(name) {
            Some(id) => Ok(*id),
            None => unsupported("an export of a module that stays separate"),
        }
    }

    /// Returns the index of an item in the output. The merged module exports it if necessary.
    fn place(&mut self, id: Id) -> u32 {
        let placed = self.placed.entry(id.kind).or_default();
        if let Some((index, _)) = (0..).zip(placed).find(|(_, it)| **it == id) {
            return index;
        }
        let instance = self.instantiate_merged();
        self.program.export(id);
        self.emit(
            ComponentAliasSection::new().alias(Alias::CoreInstanceExport {
                instance,
                kind: id.kind.into(),
                name: &id.name(),
            }),
        );
        self.placed.entry(id.kind).or_default().push(id);
        self.place(id)
    }

    fn instantiate_merged(&mut self) -> u32 {
        if let Some(instance) = self.merged_instance {
            return instance;
        }
        let lowered = self.placed.entry(Kind::Function).or_default();
        let lowered: Vec<_> = lowered.iter().map(|id| (id.name(), *id)).collect();
        let imports = self.bundle(lowered.iter().map(|(name, id)| (&**name, *id)).collect());
        let arguments = [(encode::IMPORTS, ModuleArg::Instance(imports))];
        let instance = self.emit_instance(InstanceSection::new().instantiate(0, arguments));
        *self.merged_instance.insert(instance)
    }

    /// Emits an instance that consists of existing items, and returns its index.
    fn bundle(&mut self, items: Exports) -> u32 {
        let place = |(name, id): (_, Id)| (name, id.kind.into(), self.place(id));
        let items: Vec<_> = items.into_iter().map(place).collect();
        self.emit_instance(InstanceSection::new().export_items(items))
    }

    fn emit_instance(&mut self, instance: &InstanceSection) -> u32 {
        self.emit(instance);
        self.placed_instances += 1;
        self.placed_instances - 1
    }

    fn emit(&mut self, section: &impl ComponentSection) {
        section.append_to_component(&mut self.sections);
    }

    fn finish(mut self) -> Result<Vec<u8>> {
        // An instantiation can fail, so it must happen even if nothing uses it.
        self.instantiate_merged();
        let mut component = Component::new();
        component.section(&ModuleSection(&encode::module(&self.program)?));
        let mut component = component.finish();
        component.extend(self.sections);
        Ok(component)
    }
}

/// Translates the core indices in a canonical function.
impl Reencode for Rewriter<'_> {
    type Error = Unsupported;

    fn function_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.place(self.item(Kind::Function, index)))
    }

    fn memory_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.place(self.item(Kind::Memory, index)))
    }

    fn table_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.place(self.item(Kind::Table, index)))
    }
}

impl ReencodeComponent for Rewriter<'_> {}

/// Returns whether a section defines or uses a core index, and so cannot be copied unchanged.
fn mentions_core_items(payload: &Payload) -> Result<bool> {
    use wasmparser::ComponentInstance::{FromExports, Instantiate};
    let is_module = |kind| kind == ComponentExternalKind::Module;
    let mut found = false;
    match payload {
        Payload::ComponentTypeSection(types) => {
            for ty in types.clone() {
                found |= matches!(ty?, ComponentType::Resource { dtor: Some(_), .. });
            }
        }
        Payload::ComponentImportSection(imports) => {
            for import in imports.clone() {
                found |= matches!(import?.ty, ComponentTypeRef::Module(_));
            }
        }
        Payload::ComponentExportSection(exports) => {
            for export in exports.clone() {
                found |= is_module(export?.kind);
            }
        }
        Payload::ComponentInstanceSection(instances) => {
            for instance in instances.clone() {
                found |= match instance? {
                    Instantiate { args, .. } => args.iter().any(|it| is_module(it.kind)),
                    FromExports(exports) => exports.iter().any(|it| is_module(it.kind)),
                };
            }
        }
        _ => {}
    }
    Ok(found)
}

#[cfg(test)]
mod tests;
