//! Strings as shorthand for bytes in WAVE. A `list<u8>` may be written as a string, which means its
//! UTF-8 bytes. It is displayed as a string if it contains only printable characters.

use std::ops::Range;
use wasmtime::component::types::Type;
use wasmtime::component::wasm_wave::ast::Node;
use wasmtime::component::wasm_wave::untyped::UntypedValue;
use wasmtime::component::{Val, wasm_wave::parser::ParserError};

/// Parses a value of type `ty`.
///
/// # Errors
/// The input is not valid WAVE, or does not match the type.
pub(super) fn read(ty: &Type, text: &str) -> wasmtime::Result<Val> {
    match plain(ty, text) {
        Ok(Some(plain)) => Val::from_wave(ty, &plain),
        // Let the standard parser report any error.
        Ok(None) | Err(_) => Val::from_wave(ty, text),
    }
}

/// Rewrites strings as integer lists wherever the type expects bytes. Returns `None` if there are
/// no such strings.
fn plain(ty: &Type, text: &str) -> Result<Option<String>, ParserError> {
    let value = UntypedValue::parse(text)?;
    let mut places = Vec::new();
    find(ty, value.node(), text, &mut places);
    if places.is_empty() {
        return Ok(None);
    }
    let (mut plain, mut done) = (String::new(), 0);
    for (place, bytes) in places {
        plain.push_str(&text[done..place.start]);
        plain.push_str(&format!("{bytes:?}"));
        done = place.end;
    }
    plain.push_str(&text[done..]);
    Ok(Some(plain))
}

/// Finds, in source order, the strings where the type expects bytes. Skips anything that does not
/// match the type.
fn find(ty: &Type, node: &Node, source: &str, places: &mut Vec<(Range<usize>, Vec<u8>)>) {
    match ty {
        Type::List(list) if matches!(list.ty(), Type::U8) => {
            if let Ok(text) = node.as_str(source) {
                places.push((node.span(), text.as_bytes().to_vec()));
            }
        }
        Type::List(list) => {
            for item in node.as_list().into_iter().flatten() {
                find(&list.ty(), item, source, places);
            }
        }
        Type::Tuple(tuple) => {
            for (ty, item) in tuple.types().zip(node.as_tuple().into_iter().flatten()) {
                find(&ty, item, source, places);
            }
        }
        Type::Record(record) => {
            for (name, value) in node.as_record(source).into_iter().flatten() {
                let mut fields = record.fields();
                if let Some(field) = fields.find(|field| field.name == name) {
                    find(&field.ty, value, source, places);
                }
            }
        }
        Type::Variant(variant) => {
            if let Ok((label, Some(payload))) = node.as_variant(source)
                && let Some(case) = variant.cases().find(|case| case.name == label)
                && let Some(ty) = case.ty
            {
                find(&ty, payload, source, places);
            }
        }
        Type::Option(option) => match node.as_option() {
            Ok(Some(value)) => find(&option.ty(), value, source, places),
            Ok(None) => {}
            // `some` may be omitted.
            Err(_) => find(&option.ty(), node, source, places),
        },
        Type::Result(result) => {
            let (ty, value) = match node.as_result() {
                Ok(Ok(value)) => (result.ok(), value),
                Ok(Err(value)) => (result.err(), value),
                // `ok` may be omitted.
                Err(_) => (result.ok(), Some(node)),
            };
            if let (Some(ty), Some(value)) = (ty, value) {
                find(&ty, value, source, places);
            }
        }
        // No other type contains bytes that could be written as a string.
        _ => {}
    }
}

/// Converts a value for display.
#[must_use]
pub(super) fn shown(value: &Val) -> Val {
    let all = |values: &[Val]| values.iter().map(shown).collect();
    let payload = |value: &Option<Box<Val>>| value.as_deref().map(|value| Box::new(shown(value)));
    match value {
        Val::List(items) => text(items).map_or_else(|| Val::List(all(items)), Val::String),
        Val::Tuple(items) => Val::Tuple(all(items)),
        Val::Record(fields) => Val::Record(
            fields
                .iter()
                .map(|(name, value)| (name.clone(), shown(value)))
                .collect(),
        ),
        Val::Variant(case, value) => Val::Variant(case.clone(), payload(value)),
        Val::Option(value) => Val::Option(payload(value)),
        Val::Result(Ok(value)) => Val::Result(Ok(payload(value))),
        Val::Result(Err(value)) => Val::Result(Err(payload(value))),
        other => other.clone(),
    }
}

/// Returns the bytes as a string, or `None` if they are not printable text.
fn text(items: &[Val]) -> Option<String> {
    let byte = |item: &Val| match item {
        Val::U8(byte) => Some(*byte),
        _ => None,
    };
    let bytes: Option<Vec<u8>> = items.iter().map(byte).collect();
    let text = String::from_utf8(bytes?).ok()?;
    let is_printable = !text.is_empty() && !text.chars().any(char::is_control);
    is_printable.then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_runtime::engine;
    use wasmtime::component::Component;
    use wasmtime::component::types::ComponentItem;

    /// Returns `ty` as the type of the only parameter of a component's only function.
    fn parameter(ty: &str) -> Type {
        let text = format!(
            r#"(component
                (import "f" (func (param "a" {ty}))))"#
        );
        let bytes = wat::parse_str(text).expect("valid component WAT");
        let engine = engine::compiler().expect("an engine");
        let component = Component::new(&engine, bytes).expect("a component");
        let ty = component.component_type();
        let (_, item) = ty.imports(&engine).next().expect("an import");
        let ComponentItem::ComponentFunc(function) = item.ty else {
            panic!("no function")
        };
        function.params().next().expect("a parameter").1
    }

    #[track_caller]
    fn check(ty: &str, text: &str, expected: &str) {
        let value = read(&parameter(ty), text).expect(text);
        assert_eq!(value.to_wave().expect("printable"), expected);
    }

    #[test]
    fn a_text_stands_for_its_bytes() {
        check("(list u8)", r#""aé""#, "[97, 195, 169]");
        check("(list u8)", "[97]", "[97]");
        check("(list u8)", r#""""#, "[]");
        check("string", r#""a""#, r#""a""#);
        check(
            "(list (list u8))",
            r#"["a", [98], "c"]"#,
            "[[97], [98], [99]]",
        );
        check("(option (list u8))", r#"some("a")"#, "some([97])");
        check("(option (list u8))", r#""a""#, "some([97])");
        check(
            "(result (list u8) (error string))",
            r#"ok("a")"#,
            "ok([97])",
        );
        check(
            "(tuple string (list u8))",
            r#"("a", "a")"#,
            r#"("a", [97])"#,
        );
    }

    #[test]
    fn what_is_no_text_of_bytes_is_refused_as_ever() {
        for text in ["a", r#"["a"]"#, "\"a", "[256]"] {
            assert!(read(&parameter("(list u8)"), text).is_err(), "{text}");
        }
    }

    #[test]
    fn bytes_that_are_printable_are_shown_as_text() {
        let bytes = |bytes: &[u8]| Val::List(bytes.iter().copied().map(Val::U8).collect());
        let check = |value: Val, expected: &str| {
            assert_eq!(shown(&value).to_wave().expect("printable"), expected);
        };
        check(bytes(b"v"), r#""v""#);
        check(bytes(b""), "[]");
        check(bytes(b"a\n"), "[97, 10]");
        check(bytes(&[255]), "[255]");
        check(bytes(&7_u64.to_le_bytes()), "[7, 0, 0, 0, 0, 0, 0, 0]");
        let entry = Val::Record(vec![("value".into(), bytes(b"v"))]);
        let some = Val::Option(Some(Box::new(entry)));
        check(
            Val::Result(Ok(Some(Box::new(some)))),
            r#"ok(some({value: "v"}))"#,
        );
    }
}
