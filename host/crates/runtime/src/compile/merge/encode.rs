//! Writes a [`Program`] as one core module, without unreachable functions and constant globals.

use super::program::{Id, Kind, Part, Program};
use super::{Result, Unsupported};
use std::collections::BTreeMap;
use wasm_encoder::reencode::{Reencode, utils};
use wasm_encoder::{
    CodeSection, DataCountSection, DataSection, ElementSection, EntityType, ExportSection,
    FunctionSection, GlobalSection, ImportSection, Instruction, MemorySection, Module, NameMap,
    NameSection, TableSection, TypeSection,
};
use wasmparser::Operator;

/// The module name of all imports.
pub(super) const IMPORTS: &str = "lowered";

/// What becomes of the items in the merged module.
#[derive(Default)]
struct Layout {
    indices: BTreeMap<Id, u32>,
    counts: BTreeMap<Kind, u32>,
    /// The values of the globals that never change.
    constants: BTreeMap<Id, i32>,
}

impl Layout {
    fn of(program: &Program) -> Result<Self> {
        let live = program.live()?;
        let mut layout = Self::default();
        for id in program.imports.keys().filter(|id| live.contains(id)) {
            layout.keep(*id);
        }
        for (number, part) in program.parts.iter().enumerate() {
            let items = part.items.values().flatten();
            for id in items.filter(|id| id.part == Some(number)) {
                match id.kind {
                    Kind::Function if !live.contains(id) => {}
                    Kind::Global if !live.contains(id) => match layout.initial_value(part, *id)? {
                        Some(value) => drop(layout.constants.insert(*id, value)),
                        None => layout.keep(*id),
                    },
                    _ => layout.keep(*id),
                }
            }
        }
        Ok(layout)
    }

    fn keep(&mut self, id: Id) {
        let count = self.counts.entry(id.kind).or_default();
        self.indices.insert(id, *count);
        *count += 1;
    }

    /// Returns the initial value of a global, if it is a sum of `i32` constants.
    fn initial_value(&self, part: &Part, global: Id) -> Result<Option<i32>> {
        let expression = &part.library.globals[global.position].init_expr;
        let mut sum = 0_i32;
        for operator in expression.get_operators_reader() {
            let term = match operator? {
                Operator::I32Const { value } => Some(value),
                Operator::GlobalGet { global_index } => self.constant(part, global_index),
                Operator::I32Add | Operator::End => continue,
                _ => None,
            };
            let Some(term) = term else {
                return Ok(None);
            };
            sum = sum.wrapping_add(term);
        }
        Ok(Some(sum))
    }

    fn constant(&self, part: &Part, global: u32) -> Option<i32> {
        let global = part.item(Kind::Global, global);
        self.constants.get(&global).copied()
    }
}

pub(super) fn module(program: &Program) -> Result<Module> {
    let layout = Layout::of(program)?;
    let (mut types, mut functions) = (TypeSection::new(), FunctionSection::new());
    let (mut tables, mut memories) = (TableSection::new(), MemorySection::new());
    let (mut globals, mut elements) = (GlobalSection::new(), ElementSection::new());
    let (mut code, mut data) = (CodeSection::new(), DataSection::new());
    let (mut first_types, mut names) = (Vec::new(), NameMap::new());
    for (number, part) in program.parts.iter().enumerate() {
        let library = &part.library;
        let mut translator = Translator {
            layout: &layout,
            part,
            first_type: types.len(),
            first_element: elements.len(),
            first_data: data.len(),
        };
        first_types.push(types.len());
        for ty in &library.types {
            types.ty().func_type(&translator.func_type(ty.clone())?);
        }
        for (old, id) in part.items.values().flat_map(|ids| (0..).zip(ids)) {
            let Some(new) = layout.indices.get(id).filter(|_| id.part == Some(number)) else {
                continue;
            };
            let at = id.position;
            match id.kind {
                Kind::Function => {
                    functions.function(translator.type_index(library.signatures[at])?);
                    translator.parse_function_body(&mut code, library.bodies[at].clone())?;
                    if let Some(name) = library.names.get(&old) {
                        names.append(*new, name);
                    }
                }
                Kind::Table => translator.parse_table(&mut tables, library.tables[at].clone())?,
                Kind::Memory => {
                    memories.memory(translator.memory_type(library.memories[at])?);
                }
                Kind::Global => {
                    translator.parse_global(&mut globals, library.globals[at].clone())?;
                }
            }
        }
        for element in &library.elements {
            translator.parse_element(&mut elements, element.clone())?;
        }
        for datum in &library.data {
            translator.parse_data(&mut data, datum.clone())?;
        }
    }

    let (mut imports, mut exports) = (ImportSection::new(), ExportSection::new());
    for (id, (part, ty)) in &program.imports {
        if layout.indices.contains_key(id) {
            let ty = EntityType::Function(first_types[*part] + ty);
            imports.import(IMPORTS, &id.name(), ty);
        }
    }
    for id in &program.exports {
        exports.export(&id.name(), id.kind.into(), layout.indices[id]);
    }
    let mut name_section = NameSection::new();
    name_section.functions(&names);
    let mut module = Module::new();
    module
        .section(&types)
        .section(&imports)
        .section(&functions)
        .section(&tables)
        .section(&memories)
        .section(&globals)
        .section(&exports)
        .section(&elements)
        .section(&DataCountSection { count: data.len() })
        .section(&code)
        .section(&data)
        .section(&name_section);
    Ok(module)
}

/// Translates the indices of one part to those of the merged module.
struct Translator<'a> {
    layout: &'a Layout,
    part: &'a Part<'a>,
    first_type: u32,
    first_element: u32,
    first_data: u32,
}

impl Translator<'_> {
    fn index(&self, kind: Kind, index: u32) -> Result<u32> {
        match self.layout.indices.get(&self.part.item(kind, index)) {
            Some(index) => Ok(*index),
            None => super::unsupported("a reference to a removed item"),
        }
    }
}

impl Reencode for Translator<'_> {
    type Error = Unsupported;

    fn function_index(&mut self, index: u32) -> Result<u32> {
        self.index(Kind::Function, index)
    }

    fn table_index(&mut self, index: u32) -> Result<u32> {
        self.index(Kind::Table, index)
    }

    fn memory_index(&mut self, index: u32) -> Result<u32> {
        self.index(Kind::Memory, index)
    }

    fn global_index(&mut self, index: u32) -> Result<u32> {
        self.index(Kind::Global, index)
    }

    fn type_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_type + index)
    }

    fn element_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_element + index)
    }

    fn data_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_data + index)
    }

    fn instruction<'a>(&mut self, operator: Operator<'a>) -> Result<Instruction<'a>> {
        if let Operator::GlobalGet { global_index } = operator
            && let Some(value) = self.layout.constant(self.part, global_index)
        {
            return Ok(Instruction::I32Const(value));
        }
        utils::instruction(self, operator)
    }
}
