//! Finds the partition key among the arguments of a call, and joins the results of all partitions.
//!
//! An integer key is hashed as its decimal digits, so its type may become wider. Stored data is
//! placed by this rule, so it must never change.

use super::codec::Shape;
use std::borrow::Cow;
use wasmtime::component::Val;

/// The position of the partition key among a function's arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Argument {
    parameter: usize,
    /// The field index, if the parameter is a record.
    field: Option<usize>,
}

/// The reason that a function has no usable partition key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PartitionKeyError {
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
    /// See [`PartitionKeyError`].
    pub fn find(parameters: &[(String, Shape)], name: &str) -> Result<Self, PartitionKeyError> {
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
        let (parameter, field, shape) = found.ok_or(PartitionKeyError::Missing)?;
        if !has_text(shape) {
            return Err(PartitionKeyError::OtherType);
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
    fn check(
        parameters: &[(&str, Shape)],
        arguments: &[Val],
        expected: Result<&str, PartitionKeyError>,
    ) {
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
            Err(PartitionKeyError::Missing),
        );
        check(
            &[("id", Shape::Bool)],
            &[],
            Err(PartitionKeyError::OtherType),
        );
        check(
            &[("id", Shape::Option(Box::new(Shape::String)))],
            &[],
            Err(PartitionKeyError::OtherType),
        );
    }
}
