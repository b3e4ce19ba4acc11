//! Maps a call of a partitioned service to a slice, by one of its arguments, and a slice to its
//! partition.
//!
//! The slice is the first eight bytes of the SHA-256 of the argument's string form, read as a
//! big-endian integer, modulo 64. An integer's string form is its decimal digits, so its type may
//! be widened. This mapping locates stored data and must never change.

use super::codec::Shape;
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::sync::LazyLock;
use wasmtime::component::Val;

/// The number of slices in every partitioned service, and therefore the maximum number of
/// partitions.
pub const SLICES: u8 = 64;

/// Each slice's partition, for 1 to 64 partitions. Each added partition takes its share one slice
/// at a time from the partition that has the most.
static HOMES: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| {
    let mut homes = vec![0; SLICES.into()];
    let mut shares = vec![SLICES];
    let mut all = vec![homes.clone()];
    for new in 1..SLICES {
        let share = SLICES / (new + 1);
        for _ in 0..share {
            let others = homes.iter_mut().filter(|home| **home != new);
            if let Some(home) = others.max_by_key(|home| shares[usize::from(**home)]) {
                shares[usize::from(*home)] -= 1;
                *home = new;
            }
        }
        shares.push(share);
        all.push(homes.clone());
    }
    all
});

/// A part of a service's state that its calls see as the whole state. It can therefore move to
/// another partition, whatever the service stores in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slice(u8);

impl Slice {
    /// Returns the slice that `text` belongs to.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self(Sha256::digest(text)[7] % SLICES)
    }

    /// Returns the slice whose [byte](Self::byte) starts `key`.
    #[must_use]
    pub fn of_key(key: &[u8]) -> Option<Self> {
        key.first().copied().filter(|it| *it < SLICES).map(Self)
    }

    /// Iterates over all slices in order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..SLICES).map(Self)
    }

    /// Returns the prefix byte of the slice's keys.
    #[must_use]
    pub fn byte(self) -> u8 {
        self.0
    }

    /// Returns the slice's index.
    #[must_use]
    pub fn index(self) -> usize {
        self.0.into()
    }

    /// Returns the slice's zero-based partition when there are `count` partitions. Adding
    /// partitions either leaves the slice in place or moves it to a new partition.
    #[must_use]
    pub fn home(self, count: u32) -> u32 {
        HOMES[count.clamp(1, SLICES.into()) as usize - 1][self.index()].into()
    }
}

/// The position of the partition key among a function's arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Argument {
    parameter: usize,
    /// The field index, if the parameter is a record.
    field: Option<usize>,
}

/// The reason that a function has no usable partition key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoArgument {
    /// No argument or record field has that name.
    #[error("has no argument or record field of that name")]
    Missing,
    /// The argument's type has no defined string form.
    #[error("declares it with a type other than string or integer")]
    OtherType,
}

impl Argument {
    /// Finds the parameter with this name, or else the field with this name in the first record
    /// that has one.
    ///
    /// # Errors
    /// See [`NoArgument`].
    pub fn find(parameters: &[(String, Shape)], name: &str) -> Result<Self, NoArgument> {
        let places = parameters.iter().enumerate();
        let direct = places
            .clone()
            .find(|(_, (parameter, _))| parameter == name)
            .map(|(parameter, (_, shape))| (parameter, None, shape));
        let in_record = || {
            places.clone().find_map(|(parameter, (_, shape))| {
                let Shape::Record(fields) = shape else {
                    return None;
                };
                let mut fields = fields.iter().enumerate();
                let (field, (_, shape)) = fields.find(|(_, (field, _))| field == name)?;
                Some((parameter, Some(field), shape))
            })
        };
        let found = direct.or_else(in_record);
        let (parameter, field, shape) = found.ok_or(NoArgument::Missing)?;
        if !has_text(shape) {
            return Err(NoArgument::OtherType);
        }
        Ok(Self { parameter, field })
    }

    /// Returns the key's string form in a call, or `None` if the arguments do not have the expected
    /// types.
    #[must_use]
    pub fn text<'a>(&self, arguments: &'a [Val]) -> Option<Cow<'a, str>> {
        let argument = arguments.get(self.parameter)?;
        match (self.field, argument) {
            (None, value) => text(value),
            (Some(field), Val::Record(fields)) => text(&fields.get(field)?.1),
            (Some(_), _) => None,
        }
    }
}

fn has_text(shape: &Shape) -> bool {
    matches!(
        shape,
        Shape::String
            | Shape::U8
            | Shape::S8
            | Shape::U16
            | Shape::S16
            | Shape::U32
            | Shape::S32
            | Shape::U64
            | Shape::S64
    )
}

fn text(value: &Val) -> Option<Cow<'_, str>> {
    Some(match value {
        Val::String(text) => Cow::Borrowed(text),
        Val::U8(number) => number.to_string().into(),
        Val::S8(number) => number.to_string().into(),
        Val::U16(number) => number.to_string().into(),
        Val::S16(number) => number.to_string().into(),
        Val::U32(number) => number.to_string().into(),
        Val::S32(number) => number.to_string().into(),
        Val::U64(number) => number.to_string().into(),
        Val::S64(number) => number.to_string().into(),
        _ => return None,
    })
}

/// Returns whether results of these types can be joined across partitions: they must be lists, or
/// results that hold a list.
#[must_use]
pub fn can_join(results: &[(String, Shape)]) -> bool {
    match results {
        [(_, Shape::List(_))] => true,
        [(_, Shape::Result(Some(answer), _))] => matches!(**answer, Shape::List(_)),
        _ => false,
    }
}

/// Concatenates [joinable](can_join) results, or returns the first error.
#[must_use]
pub fn join(answers: Vec<Vec<Val>>) -> Vec<Val> {
    let (mut joined, mut is_result) = (Vec::new(), false);
    for answer in answers.into_iter().flatten() {
        match answer {
            Val::List(items) => joined.extend(items),
            Val::Result(Ok(Some(answer))) => {
                is_result = true;
                if let Val::List(items) = *answer {
                    joined.extend(items);
                }
            }
            other => return vec![other],
        }
    }
    let joined = Val::List(joined);
    vec![match is_result {
        true => Val::Result(Ok(Some(Box::new(joined)))),
        false => joined,
    }]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These numbers locate all stored data, so no version may change them.
    #[test]
    fn a_key_stays_in_its_slice_for_ever() {
        let slices = ["", "17", "-17", "order-1", "Öö"].map(Slice::of);
        assert_eq!(slices.map(Slice::byte), [20, 23, 2, 12, 40]);
        assert_eq!(slices.map(|slice| slice.home(8)), [3, 2, 0, 5, 7]);
    }

    #[test]
    fn partitions_have_equal_shares_and_only_a_new_one_takes_slices() {
        for count in 2..=64 {
            for partition in 0..count {
                let share = Slice::all().filter(|it| it.home(count) == partition);
                let even = 64 / count as usize;
                assert!((even..=even + 1).contains(&share.count()), "{count}");
            }
            for slice in Slice::all() {
                assert!([slice.home(count - 1), count - 1].contains(&slice.home(count)));
            }
        }
    }

    #[test]
    fn keys_are_spread_evenly() {
        let mut counts = [0_u32; 8];
        for number in 0..8000 {
            counts[Slice::of(&format!("order-{number}")).home(8) as usize] += 1;
        }
        assert!(
            counts.iter().all(|count| (850..1150).contains(count)),
            "{counts:?}"
        );
    }

    #[test]
    fn lists_are_joined_and_an_error_is_the_answer_of_all() {
        let list = |items: &[u8]| Val::List(items.iter().copied().map(Val::U8).collect());
        let ok = |items: &[u8]| Val::Result(Ok(Some(Box::new(list(items)))));
        let failed = || Val::Result(Err(Some(Box::new(Val::Bool(true)))));
        let check = |answers: [Val; 3], expected| {
            assert_eq!(join(answers.map(|it| vec![it]).into()), [expected]);
        };
        check([list(&[1, 2]), list(&[]), list(&[3])], list(&[1, 2, 3]));
        check([ok(&[1]), ok(&[2]), ok(&[])], ok(&[1, 2]));
        check([ok(&[1]), failed(), ok(&[2])], failed());
        let of = |shape| can_join(&[(String::new(), shape)]);
        let list = || Box::new(Shape::List(Box::new(Shape::U8)));
        assert!(of(*list()) && of(Shape::Result(Some(list()), None)));
        assert!(!of(Shape::U32) && !of(Shape::Result(None, None)) && !can_join(&[]));
    }

    #[track_caller]
    fn check(parameters: &[(&str, Shape)], arguments: &[Val], expected: Result<&str, NoArgument>) {
        let parameters: Vec<_> = parameters
            .iter()
            .map(|(name, shape)| ((*name).to_owned(), shape.clone()))
            .collect();
        let found = Argument::find(&parameters, "id");
        let text = found.map(|found| found.text(arguments).expect("the key has a string form"));
        assert_eq!(text.as_deref(), expected.as_deref());
    }

    #[test]
    fn the_argument_is_a_parameter_or_a_field_of_a_record() {
        let record = |name: &str, shape| {
            Shape::Record(vec![("x".into(), Shape::Bool), (name.into(), shape)])
        };
        let given = |name: &str, value| {
            Val::Record(vec![("x".into(), Val::Bool(true)), (name.into(), value)])
        };
        let text = |text: &str| Val::String(text.into());
        check(&[("id", Shape::String)], &[text("a")], Ok("a"));
        check(
            &[("n", Shape::U8), ("id", Shape::S64)],
            &[Val::U8(1), Val::S64(-17)],
            Ok("-17"),
        );
        check(
            &[("order", record("id", Shape::U32))],
            &[given("id", Val::U32(17))],
            Ok("17"),
        );
        // The parameter takes precedence over the field.
        check(
            &[
                ("order", record("id", Shape::String)),
                ("id", Shape::String),
            ],
            &[given("id", text("a")), text("b")],
            Ok("b"),
        );
        check(
            &[("order", record("no", Shape::U32))],
            &[],
            Err(NoArgument::Missing),
        );
        check(&[("id", Shape::Bool)], &[], Err(NoArgument::OtherType));
        check(
            &[("id", Shape::Option(Box::new(Shape::String)))],
            &[],
            Err(NoArgument::OtherType),
        );
    }
}
