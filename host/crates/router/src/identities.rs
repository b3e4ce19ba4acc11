//! Finds the IDs among a call's arguments, so that traces can be searched by order or customer.

use bookshop_telemetry::traces::{IDENTITIES_MAX, Identities, identity};
use wasmtime::component::Val;

/// Maximum search depth: a record argument and the records nested in it.
const DEPTH_MAX: usize = 3;
/// Maximum fields inspected per call, regardless of argument size.
const FIELDS_MAX: usize = 64;

/// Returns the IDs in a call's arguments: the first strings whose parameter or field name is `id`
/// or ends in `-id`.
#[must_use]
pub(crate) fn identities<'a>(arguments: impl Iterator<Item = (&'a str, &'a Val)>) -> Identities {
    let mut found = Found::default();
    for (name, value) in arguments {
        found.look(name, value, 0);
    }
    found.hashes
}

#[derive(Default)]
struct Found {
    hashes: Identities,
    count: usize,
    looked_at: usize,
}

impl Found {
    fn look(&mut self, name: &str, value: &Val, depth: usize) {
        self.looked_at += 1;
        if self.count == IDENTITIES_MAX || self.looked_at > FIELDS_MAX {
            return;
        }
        match value {
            Val::String(text) if name == "id" || name.ends_with("-id") => {
                self.hashes[self.count] = identity(text);
                self.count += 1;
            }
            Val::Record(fields) if depth < DEPTH_MAX => {
                for (name, value) in fields {
                    self.look(name, value, depth + 1);
                }
            }
            Val::Option(Some(value)) => self.look(name, value, depth),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> Val {
        Val::String(text.into())
    }

    fn record<const N: usize>(fields: [(&str, Val); N]) -> Val {
        let fields = fields.into_iter();
        Val::Record(fields.map(|(name, value)| (name.into(), value)).collect())
    }

    #[track_caller]
    fn check(name: &str, value: &Val, expected: &[&str]) {
        let found = identities([(name, value)].into_iter());
        let found: Vec<u64> = found.into_iter().filter(|hash| *hash != 0).collect();
        let expected: Vec<u64> = expected.iter().map(|text| identity(text)).collect();
        assert_eq!(found, expected, "{name}: {value:?}");
    }

    #[test]
    fn an_identity_is_a_text_that_is_called_so() {
        check("order-id", &text("7f-1"), &["7f-1"]);
        check("id", &text("7F-1"), &["7f-1"]);
        check("identity", &text("7f-1"), &[]);
        check("order-id", &Val::U64(7), &[]);
        check("id", &Val::Option(Some(Box::new(text("a")))), &["a"]);
    }

    #[test]
    fn it_may_be_in_a_record() {
        let order = record([("id", text("a")), ("user", record([("name", text("b"))]))]);
        check("order", &order, &["a"]);
        check("queued", &record([("order", order)]), &["a"]);
        let deep = (0..9).fold(text("a"), |value, _| record([("id", value)]));
        check("order", &deep, &[]);
    }

    #[test]
    fn the_first_of_many_count() {
        let names: Vec<String> = (0..1_000).map(|number| format!("{number}-id")).collect();
        let fields = names.iter().map(|name| (name.clone(), text(name)));
        check("all", &Val::Record(fields.collect()), &["0-id", "1-id"]);
        let others = (0..FIELDS_MAX).map(|number| (number.to_string(), text("b")));
        let fields = others.chain([("id".into(), text("a"))]);
        check("all", &Val::Record(fields.collect()), &[]);
    }
}
