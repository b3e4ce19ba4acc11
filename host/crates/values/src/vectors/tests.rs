use super::*;
use crate::codec::MessageType;
use expect_test::{Expect, expect};

fn shape(json: &str) -> Shape {
    serde_json::from_str(json).expect("a shape")
}

/// Checks all vectors of a type in WAVE syntax.
#[track_caller]
fn check(json: &str, expected: Expect) {
    let values = vectors(&shape(json));
    let texts: Vec<String> = values
        .iter()
        .map(|value| value.to_wave().expect("the value has a WAVE form"))
        .collect();
    expected.assert_eq(&texts.join(" "));
}

#[test]
fn every_part_of_a_type_has_its_edges() {
    check(r#""s8""#, expect!["0 1 -1 -128 127"]);
    check(r#""u64""#, expect!["0 1 18446744073709551615"]);
    check(
        r#""f32""#,
        expect![
            "0 -0 1.5 -340282350000000000000000000000000000000 340282350000000000000000000000000000000 0.000000000000000000000000000000000000011754944 0.000000000000000000000000000000000000000000001 inf -inf nan"
        ],
    );
    check(
        r#"{"record": [["is-new", "bool"], ["size", {"enum": ["s", "m", "l"]}]]}"#,
        expect!["{is-new: false, size: s} {is-new: true, size: m} {is-new: false, size: l}"],
    );
    check(
        r#"{"variant": [["none", null], ["some", "bool"]]}"#,
        expect!["%none %some(false) %some(true)"],
    );
    check(
        r#"{"option": {"result": [null, "bool"]}}"#,
        expect!["none some(ok) some(err(false)) some(err(true))"],
    );
    check(r#"{"flags": ["a", "b"]}"#, expect!["{} {a} {b} {a, b}"]);
    check(
        r#"{"fixed-list": ["bool", 3]}"#,
        expect!["[false, true, false] [true, false, true]"],
    );
}

#[test]
fn what_is_large_stays_within_bounds_and_can_be_sent() {
    let cases: Vec<String> = (0..1_000).map(|it| format!("c{it}")).collect();
    let many = Shape::Enum(cases);
    assert_eq!(vectors(&many).len(), VALUES_MAX);
    let mut nested = Shape::String;
    for _ in 0..12 {
        nested = Shape::List(Box::new(Shape::Option(Box::new(nested))));
    }
    let message = MessageType::new(vec![("value".to_owned(), nested.clone())]);
    for value in vectors(&nested) {
        let bytes = message
            .encode(&[value])
            .expect("the value matches its type");
        assert!(bytes.len() < 1 << 20, "{} bytes", bytes.len());
    }
    let map = r#"{"tuple": ["u8", {"map": ["string", "u8"]}]}"#;
    assert!(vectors(&shape(map)).is_empty());
}

#[test]
fn a_function_gets_each_value_in_as_few_calls_as_that_takes() {
    let shapes = [Shape::Bool, Shape::U8];
    assert_eq!(rows(&shapes).len(), 3);
    let none: [Shape; 0] = [];
    assert_eq!(rows(&none), [Vec::new()]);
}
