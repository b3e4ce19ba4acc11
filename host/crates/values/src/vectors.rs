//! Test vectors for a type: its boundary values, with each of its parts covered at least once.
//!
//! They validate a new language or toolchain. A value that does not round-trip indicates a bug in
//! the bindings.

use crate::codec::Shape;
use wasmtime::component::Val;

/// Maximum values per type. A type with more cases is only partly covered.
const VALUES_MAX: usize = 256;
/// The length of long lists and strings. It exceeds the initial buffer sizes of bindings.
const LONG: usize = 1_000;

/// Characters at encoding-length boundaries, characters that need escaping, and neighbours of
/// invalid code points.
const CHARACTERS: [char; 15] = [
    'a',
    '\0',
    '\n',
    '"',
    '\'',
    '\\',
    '\u{7f}',
    'õ',
    '\u{7ff}',
    '漢',
    '\u{d7ff}',
    '\u{e000}',
    '\u{ffff}',
    '😀',
    '\u{10ffff}',
];

/// Returns test values for `shape`, simplest first. Empty if the shape has a part that WAVE or JSON
/// cannot express.
#[must_use]
pub fn vectors(shape: &Shape) -> Vec<Val> {
    let mut values = all(shape);
    values.truncate(VALUES_MAX);
    values
}

/// Integers: zero, one, all bits set, minimum and maximum.
macro_rules! whole {
    ($case:ident, $number:ty) => {{
        let numbers: [$number; 5] = [0, 1, !0, <$number>::MIN, <$number>::MAX];
        distinct(numbers.map(Val::$case))
    }};
}

macro_rules! float {
    ($case:ident, $number:ident) => {
        [
            0.0,
            -0.0,
            1.5,
            $number::MIN,
            $number::MAX,
            $number::MIN_POSITIVE,
            // The smallest subnormal.
            $number::from_bits(1),
            $number::INFINITY,
            $number::NEG_INFINITY,
            $number::NAN,
        ]
        .map(Val::$case)
        .into()
    };
}

fn all(shape: &Shape) -> Vec<Val> {
    match shape {
        Shape::Bool => [false, true].map(Val::Bool).into(),
        Shape::S8 => whole!(S8, i8),
        Shape::U8 => whole!(U8, u8),
        Shape::S16 => whole!(S16, i16),
        Shape::U16 => whole!(U16, u16),
        Shape::S32 => whole!(S32, i32),
        Shape::U32 => whole!(U32, u32),
        Shape::S64 => whole!(S64, i64),
        Shape::U64 => whole!(U64, u64),
        Shape::F32 => float!(Float32, f32),
        Shape::F64 => float!(Float64, f64),
        Shape::Char => CHARACTERS.map(Val::Char).into(),
        Shape::String => texts(),
        Shape::List(item) => lists(&vectors(item)),
        Shape::FixedList(item, length) => {
            let length = usize::try_from(*length).unwrap_or(usize::MAX);
            let items = vectors(item);
            let list = |first| items.iter().cycle().skip(first).take(length).cloned();
            let lists = (0..items.len()).map(|first| Val::FixedLengthList(list(first).collect()));
            lists.collect()
        }
        // Wasmtime does not load components that use maps.
        Shape::Map(..) => Vec::new(),
        Shape::Record(fields) => {
            let rows = rows(fields.iter().map(|(_, shape)| shape));
            let names = || fields.iter().map(|(name, _)| name.clone());
            let record = |row: Vec<Val>| Val::Record(names().zip(row).collect());
            rows.into_iter().map(record).collect()
        }
        Shape::Tuple(items) => rows(items).into_iter().map(Val::Tuple).collect(),
        Shape::Variant(cases) => {
            let case = |(name, shape): &(String, Option<Shape>)| {
                let name = name.clone();
                let payloads = payloads(shape.as_ref()).into_iter();
                payloads.map(move |payload| Val::Variant(name.clone(), payload))
            };
            cases.iter().flat_map(case).collect()
        }
        Shape::Enum(names) => names.iter().cloned().map(Val::Enum).collect(),
        Shape::Option(some) => {
            let some = payloads(Some(some)).into_iter();
            [None].into_iter().chain(some).map(Val::Option).collect()
        }
        Shape::Result(ok, error) => {
            let ok = payloads(ok.as_deref()).into_iter().map(Ok);
            let error = payloads(error.as_deref()).into_iter().map(Err);
            ok.chain(error).map(Val::Result).collect()
        }
        Shape::Flags(names) => {
            let each = names.iter().map(|name| vec![name.clone()]);
            let sets = [Vec::new()].into_iter().chain(each).chain([names.clone()]);
            distinct(sets.map(Val::Flags))
        }
    }
}

fn texts() -> Vec<Val> {
    let whole: String = CHARACTERS.iter().collect();
    let texts = [
        "Ann".to_owned(),
        String::new(),
        " ".to_owned(),
        // One grapheme made of two code points.
        "o\u{303}".to_owned(),
        // Right-to-left text and a zero-width joiner.
        "שלום \u{200d}".to_owned(),
        whole,
        "漢".repeat(LONG),
    ];
    texts.map(Val::String).into()
}

fn lists(items: &[Val]) -> Vec<Val> {
    let Some(first) = items.first() else {
        return Vec::new();
    };
    let lists = [
        Vec::new(),
        vec![first.clone()],
        items.to_vec(),
        vec![first.clone(); LONG],
    ];
    distinct(lists.map(Val::List))
}

/// Returns a case's payloads: a single `None`, or each value of its type.
fn payloads(shape: Option<&Shape>) -> Vec<Option<Box<Val>>> {
    match shape {
        None => vec![None],
        Some(shape) => {
            let values = vectors(shape).into_iter();
            values.map(|value| Some(Box::new(value))).collect()
        }
    }
}

/// Combines the values of several shapes into the fewest rows that include every value of each
/// shape.
#[must_use]
pub fn rows<'a>(shapes: impl IntoIterator<Item = &'a Shape>) -> Vec<Vec<Val>> {
    let columns: Vec<Vec<Val>> = shapes.into_iter().map(vectors).collect();
    let longest = columns.iter().map(Vec::len).max();
    let value = |column: &Vec<Val>, row: usize| column.get(row % column.len().max(1)).cloned();
    let row = |row| columns.iter().map(|column| value(column, row)).collect();
    // A function without parameters has one empty row.
    (0..longest.unwrap_or(1)).map_while(row).collect()
}

fn distinct(values: impl IntoIterator<Item = Val>) -> Vec<Val> {
    values.into_iter().fold(Vec::new(), |mut distinct, value| {
        if !distinct.contains(&value) {
            distinct.push(value);
        }
        distinct
    })
}

#[cfg(test)]
mod tests;
