//! The core modules of a component with their imports resolved, and which of their items are used.

use super::library::Library;
use super::{Exports, Result, unsupported};
use std::collections::{BTreeMap, BTreeSet};
use wasm_encoder::ExportKind;
use wasmparser::{ElementItems, ElementKind, ExternalKind, Operator, OperatorsReader, TypeRef};

/// An index space of core items.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Function,
    Table,
    Memory,
    Global,
}

impl Kind {
    pub(super) fn of(kind: ExternalKind) -> Result<Self> {
        match kind {
            ExternalKind::Func => Ok(Self::Function),
            ExternalKind::Table => Ok(Self::Table),
            ExternalKind::Memory => Ok(Self::Memory),
            ExternalKind::Global => Ok(Self::Global),
            ExternalKind::Tag | ExternalKind::FuncExact => unsupported("a tag or an exact type"),
        }
    }
}

impl From<Kind> for ExportKind {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Function => Self::Func,
            Kind::Table => Self::Table,
            Kind::Memory => Self::Memory,
            Kind::Global => Self::Global,
        }
    }
}

/// Identifies an item, whatever its names and indices in the modules that import it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Id {
    pub kind: Kind,
    /// The defining part. `None` for a function that the component lowers.
    pub part: Option<usize>,
    /// The position among the items of this kind that the part or the component defines.
    pub position: usize,
}

impl Id {
    /// Returns the name under which the merged module imports or exports the item.
    pub(super) fn name(self) -> String {
        let part = self.part.map(|it| format!("{it}.")).unwrap_or_default();
        format!("{:?} {part}{}", self.kind, self.position)
    }
}

/// One instantiated module.
pub(super) struct Part<'a> {
    pub library: Library<'a>,
    /// Its index spaces: imports first, then definitions.
    pub items: BTreeMap<Kind, Vec<Id>>,
}

impl Part<'_> {
    pub(super) fn item(&self, kind: Kind, index: u32) -> Id {
        self.items[&kind][index as usize]
    }
}

/// The modules that become one.
#[derive(Default)]
pub(super) struct Program<'a> {
    /// In the order of instantiation, which is also the order in which their segments apply.
    pub parts: Vec<Part<'a>>,
    /// The lowered functions that the parts import, each with a part and its index of the type.
    pub imports: BTreeMap<Id, (usize, u32)>,
    /// The items that the rest of the component uses.
    pub exports: BTreeSet<Id>,
    /// The number of lowered functions.
    lowered: usize,
    /// The tables that a separate module initialises after the merged one.
    shared_tables: BTreeSet<Id>,
}

impl<'a> Program<'a> {
    /// Declares the next function that the component lowers.
    pub(super) fn import(&mut self) -> Id {
        self.lowered += 1;
        Id {
            kind: Kind::Function,
            part: None,
            position: self.lowered - 1,
        }
    }

    pub(super) fn export(&mut self, id: Id) {
        self.exports.insert(id);
    }

    /// Declares that a module outside the program imports an item.
    pub(super) fn share(&mut self, id: Id) -> Result<()> {
        match id.kind {
            Kind::Function => {}
            Kind::Table => drop(self.shared_tables.insert(id)),
            Kind::Memory | Kind::Global => return unsupported("state in a separate module"),
        }
        Ok(())
    }

    /// Adds a module whose imports resolve to `imports`, and returns its exports.
    pub(super) fn add(&mut self, library: Library<'a>, imports: &[Id]) -> Result<Exports<'a>> {
        let number = self.parts.len();
        let mut items = BTreeMap::<Kind, Vec<Id>>::new();
        for (import, id) in library.imports.iter().zip(imports) {
            items.entry(id.kind).or_default().push(*id);
            if let (TypeRef::Func(ty), None) = (import.ty, id.part) {
                self.imports.insert(*id, (number, ty));
            }
        }
        for (kind, count) in [
            (Kind::Function, library.bodies.len()),
            (Kind::Table, library.tables.len()),
            (Kind::Memory, library.memories.len()),
            (Kind::Global, library.globals.len()),
        ] {
            let defined = (0..count).map(|position| Id {
                kind,
                part: Some(number),
                position,
            });
            items.entry(kind).or_default().extend(defined);
        }
        let part = Part { library, items };
        for element in &part.library.elements {
            if let ElementKind::Active { table_index, .. } = element.kind
                && let table = part.item(Kind::Table, table_index.unwrap_or(0))
                && self.shared_tables.contains(&table)
            {
                return unsupported("element segments that would change their order");
            }
        }
        let exports = part.library.exports.iter();
        let exports = exports.map(|it| Ok((it.name, part.item(Kind::of(it.kind)?, it.index))));
        let exports = exports.collect();
        self.parts.push(part);
        exports
    }

    /// Returns the functions that can run and the globals that can change.
    ///
    /// The libraries keep the addresses of their symbols in mutable globals. Only initialisation
    /// code sets them, and that code is unreachable in a snapshot.
    pub(super) fn live(&self) -> Result<BTreeSet<Id>> {
        let mut pending: Vec<Id> = self.exports.iter().copied().collect();
        for part in &self.parts {
            for global in &part.library.globals {
                scan(part, global.init_expr.get_operators_reader(), &mut pending)?;
            }
            for element in &part.library.elements {
                match element.items.clone() {
                    ElementItems::Functions(functions) => {
                        for function in functions {
                            pending.push(part.item(Kind::Function, function?));
                        }
                    }
                    ElementItems::Expressions(_, expressions) => {
                        for expression in expressions {
                            scan(part, expression?.get_operators_reader(), &mut pending)?;
                        }
                    }
                }
            }
        }
        let mut live = BTreeSet::new();
        while let Some(id) = pending.pop() {
            if let (true, Kind::Function, Some(part)) = (live.insert(id), id.kind, id.part) {
                let part = &self.parts[part];
                let code = part.library.bodies[id.position].get_operators_reader()?;
                scan(part, code, &mut pending)?;
            }
        }
        Ok(live)
    }
}

/// Collects the functions that `code` refers to, and the globals that it sets.
fn scan(part: &Part, code: OperatorsReader, found: &mut Vec<Id>) -> Result<()> {
    for operator in code {
        match operator? {
            Operator::Call { function_index }
            | Operator::ReturnCall { function_index }
            | Operator::RefFunc { function_index } => {
                found.push(part.item(Kind::Function, function_index));
            }
            Operator::GlobalSet { global_index } => {
                found.push(part.item(Kind::Global, global_index));
            }
            _ => {}
        }
    }
    Ok(())
}
