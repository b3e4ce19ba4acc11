//! A [`Shape`] prepared for decoding. Properties that the decoder needs for every element are
//! precomputed.

use super::Shape;
use wasmtime::component::Val;

/// The encoding and decoding plan for a type.
#[derive(Debug, Clone)]
pub(super) enum Plan {
    Bool,
    S8,
    U8,
    S16,
    U16,
    S32,
    U32,
    S64,
    U64,
    F32,
    F64,
    Char,
    String,
    /// `list<u8>`, the usual type of files and images.
    Bytes,
    List(Box<Element>),
    FixedList(Box<Element>, u32),
    Map(Box<Entry>),
    Record(Record),
    Tuple(Vec<Plan>),
    Variant(Vec<(String, Option<Plan>)>),
    Enum(Vec<String>),
    Option(Box<Plan>),
    Result(Option<Box<Plan>>, Option<Box<Plan>>),
    Flags(Vec<String>),
}

/// The plan and minimum size of a list element.
#[derive(Debug, Clone)]
pub(super) struct Element {
    pub plan: Plan,
    pub least: MinSize,
}

/// The plans and minimum size of a map entry.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub key: Plan,
    pub value: Plan,
    pub least: MinSize,
}

/// A record's fields, and the memory that they use per value, including their names.
#[derive(Debug, Clone)]
pub(super) struct Record {
    pub fields: Vec<(String, Plan)>,
    pub memory_bytes: usize,
}

/// The minimum size of a value of a type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MinSize {
    /// Encoded bytes.
    pub encoded: usize,
    /// Bytes as counted by `payload::value_bytes`.
    pub counted: usize,
}

impl MinSize {
    const NOTHING: Self = Self::of(0, 0);

    const fn of(encoded: usize, counted: usize) -> Self {
        Self { encoded, counted }
    }

    fn and(self, other: Self) -> Self {
        Self {
            encoded: self.encoded.saturating_add(other.encoded),
            counted: self.counted.saturating_add(other.counted),
        }
    }

    fn or(self, other: Self) -> Self {
        Self {
            encoded: self.encoded.min(other.encoded),
            counted: self.counted.min(other.counted),
        }
    }

    fn times(self, count: u32) -> Self {
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        Self {
            encoded: self.encoded.saturating_mul(count),
            counted: self.counted.saturating_mul(count),
        }
    }
}

/// Approximates the real size of an allocation, which allocators round up.
pub(super) const fn allocation(bytes: usize) -> usize {
    bytes.next_multiple_of(16)
}

impl Plan {
    pub(super) fn of(shape: &Shape) -> Self {
        plan(shape).0
    }

    /// Returns the WIT name of the type's kind, for error messages.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Plan::Bool => "bool",
            Plan::S8 => "s8",
            Plan::U8 => "u8",
            Plan::S16 => "s16",
            Plan::U16 => "u16",
            Plan::S32 => "s32",
            Plan::U32 => "u32",
            Plan::S64 => "s64",
            Plan::U64 => "u64",
            Plan::F32 => "f32",
            Plan::F64 => "f64",
            Plan::Char => "char",
            Plan::String => "string",
            Plan::Bytes | Plan::List(_) => "list",
            Plan::FixedList(..) => "list of fixed length",
            Plan::Map(_) => "map",
            Plan::Record(_) => "record",
            Plan::Tuple(_) => "tuple",
            Plan::Variant(_) => "variant",
            Plan::Enum(_) => "enum",
            Plan::Option(_) => "option",
            Plan::Result(..) => "result",
            Plan::Flags(_) => "flags",
        }
    }
}

/// Returns the plan for a shape and the minimum size of its values.
fn plan(shape: &Shape) -> (Plan, MinSize) {
    match shape {
        Shape::Bool => (Plan::Bool, MinSize::of(1, 1)),
        Shape::S8 => (Plan::S8, MinSize::of(1, 1)),
        Shape::U8 => (Plan::U8, MinSize::of(1, 1)),
        Shape::S16 => (Plan::S16, MinSize::of(1, 2)),
        Shape::U16 => (Plan::U16, MinSize::of(1, 2)),
        Shape::S32 => (Plan::S32, MinSize::of(1, 4)),
        Shape::U32 => (Plan::U32, MinSize::of(1, 4)),
        Shape::S64 => (Plan::S64, MinSize::of(1, 8)),
        Shape::U64 => (Plan::U64, MinSize::of(1, 8)),
        Shape::F32 => (Plan::F32, MinSize::of(4, 4)),
        Shape::F64 => (Plan::F64, MinSize::of(8, 8)),
        Shape::Char => (Plan::Char, MinSize::of(1, 4)),
        Shape::String => (Plan::String, MinSize::of(1, 8)),
        Shape::List(shape) if **shape == Shape::U8 => (Plan::Bytes, MinSize::of(1, 8)),
        Shape::List(shape) => (Plan::List(Box::new(element(shape))), MinSize::of(1, 8)),
        Shape::FixedList(shape, count) => {
            let element = element(shape);
            let least = element.least.times(*count);
            (Plan::FixedList(Box::new(element), *count), least)
        }
        Shape::Map(key, value) => {
            let ((key, of_key), (value, of_value)) = (plan(key), plan(value));
            let least = of_key.and(of_value);
            let entry = Entry { key, value, least };
            (Plan::Map(Box::new(entry)), MinSize::of(1, 8))
        }
        Shape::Record(fields) => record(fields),
        Shape::Tuple(elements) => {
            let (plans, least): (Vec<_>, Vec<_>) = elements.iter().map(plan).unzip();
            (Plan::Tuple(plans), sum(least))
        }
        Shape::Variant(cases) => {
            let case = |(name, payload): &(String, Option<Shape>)| {
                let (plan, least) = optional(payload.as_ref());
                ((name.clone(), plan), least)
            };
            let (cases, least): (Vec<_>, Vec<_>) = cases.iter().map(case).unzip();
            let least = least.into_iter().reduce(MinSize::or);
            let least = MinSize::of(1, 1).and(least.unwrap_or(MinSize::NOTHING));
            (Plan::Variant(cases), least)
        }
        Shape::Enum(names) => (Plan::Enum(names.clone()), MinSize::of(1, 4)),
        Shape::Option(some) => (Plan::Option(Box::new(plan(some).0)), MinSize::of(1, 1)),
        Shape::Result(ok, error) => {
            let (ok, of_ok) = optional(ok.as_deref());
            let (error, of_error) = optional(error.as_deref());
            let least = MinSize::of(1, 1).and(of_ok.or(of_error));
            (Plan::Result(ok.map(Box::new), error.map(Box::new)), least)
        }
        Shape::Flags(names) => {
            let least = MinSize::of(names.len().div_ceil(8), 4);
            (Plan::Flags(names.clone()), least)
        }
    }
}

fn element(shape: &Shape) -> Element {
    let (plan, least) = plan(shape);
    Element { plan, least }
}

fn record(fields: &[(String, Shape)]) -> (Plan, MinSize) {
    let names = fields.iter().map(|(name, _)| allocation(name.len()));
    let memory_bytes = allocation(size_of::<(String, Val)>() * fields.len()) + names.sum::<usize>();
    let field = |(name, shape): &(String, Shape)| {
        let (plan, least) = plan(shape);
        ((name.clone(), plan), least)
    };
    let (fields, least): (Vec<_>, Vec<_>) = fields.iter().map(field).unzip();
    let record = Record {
        fields,
        memory_bytes,
    };
    (Plan::Record(record), sum(least))
}

fn optional(shape: Option<&Shape>) -> (Option<Plan>, MinSize) {
    shape.map_or((None, MinSize::NOTHING), |shape| {
        let (plan, least) = plan(shape);
        (Some(plan), least)
    })
}

fn sum(least: Vec<MinSize>) -> MinSize {
    least.into_iter().fold(MinSize::NOTHING, MinSize::and)
}
