//! Parses keys and values from JSON: either plain objects, or the entries that
//! `store list --values --json` prints.
//!
//! The whole file is validated before the first key is set. Ambiguous input, such as another
//! store's export, is refused.

use super::json;
use bookshop_admin::stores::Entry;
use std::collections::BTreeMap;

/// Maximum bytes and keys per request.
const BATCH_BYTES: usize = 500_000;
const BATCH_KEYS: usize = 1_000;
/// Maximum nesting depth of arrays.
const DEPTH_MAX: usize = 128;

/// Fields that hold the value in other stores' export records.
const VALUE_FIELDS: [&str; 5] = ["value", "val", "v", "text", "base64"];
/// Fields that hold the array of records in other stores' exports.
const WRAPPERS: [&str; 6] = ["kvs", "entries", "items", "data", "records", "result"];
const FORMS: &str = r#"expected {"KEY": "VALUE"}, or one object per key: {"key": "KEY", "text": "VALUE"} or {"key": "KEY", "base64": "VkFMVUU="}"#;

/// Parses a file into batches of entries that each fit in one request.
///
/// # Errors
/// Returns a description of the problem, with its line number.
pub fn batches(file: Vec<u8>) -> Result<Vec<Vec<Entry>>, String> {
    let text = json::decode(file)?;
    let mut reader = Reader {
        text: &text,
        entries: Vec::new(),
        seen: BTreeMap::new(),
    };
    for document in json::documents(&text)? {
        reader.value(document, 0)?;
    }
    let (mut batches, mut bytes) = (Vec::<Vec<Entry>>::new(), 0);
    for entry in reader.entries {
        let value = entry.text.as_ref().or(entry.base64.as_ref());
        let size = entry.key.len() + value.map_or(0, String::len);
        bytes += size;
        match batches.last_mut() {
            Some(batch) if bytes <= BATCH_BYTES && batch.len() < BATCH_KEYS => batch.push(entry),
            Some(_) | None => {
                batches.push(vec![entry]);
                bytes = size;
            }
        }
    }
    Ok(batches)
}

struct Reader<'a> {
    text: &'a str,
    entries: Vec<Entry>,
    /// Values of the keys read from plain objects, for detecting duplicates.
    seen: BTreeMap<String, &'a str>,
}

/// Field names with the JSON text of their values.
type Fields<'a> = Vec<(String, &'a str)>;

impl<'a> Reader<'a> {
    fn value(&mut self, value: &'a str, depth: usize) -> Result<(), String> {
        if value.starts_with('[') && depth < DEPTH_MAX {
            return json::children(value).try_for_each(|item| self.value(item, depth + 1));
        }
        if !value.starts_with('{') {
            let start: String = value.chars().take(40).collect();
            return Err(self.at(value, &format!("{start} is not an object; {FORMS}")));
        }
        let fields = self.fields(value)?;
        let has = |name: &str| fields.iter().any(|(field, _)| field == name);
        if fields.len() == 2 && has("key") && (has("text") || has("base64")) {
            let entry = serde_json::from_str::<Entry>(value);
            let wrong = |_| self.at(value, &format!("key and value must be strings; {FORMS}"));
            let entry = entry.map_err(wrong)?;
            entry.value().map_err(|error| self.at(value, &error))?;
            self.entries.push(entry);
            return Ok(());
        }
        if is_record(&fields, depth > 0) || self.is_wrapper(&fields) {
            let reason = format!(
                "this looks like the export of another store, whose values may or may not be encoded; {FORMS}"
            );
            return Err(self.at(value, &reason));
        }
        for (key, value) in fields {
            let before = self.seen.insert(key.clone(), value);
            if before.is_some_and(|before| before != value) {
                let reason = format!(
                    "{key:?} has a second value, and the first would be lost; each field of an object is a key of the store: {FORMS}"
                );
                return Err(self.at(value, &reason));
            }
            let text = match value.starts_with('"') {
                true => self.string(value)?,
                false => json::compact(value),
            };
            self.entries.push(Entry::new(key, text.into_bytes()));
        }
        Ok(())
    }

    fn fields(&self, object: &'a str) -> Result<Fields<'a>, String> {
        let (mut fields, mut children) = (Fields::new(), json::children(object));
        while let (Some(name), Some(value)) = (children.next(), children.next()) {
            fields.push((self.string(name)?, value));
        }
        Ok(fields)
    }

    /// Returns whether an object only wraps an array of records, as etcd's export does.
    fn is_wrapper(&self, fields: &Fields<'a>) -> bool {
        let arrays = fields.iter().filter(|(name, value)| {
            WRAPPERS.contains(&name.to_ascii_lowercase().as_str()) && value.starts_with('[')
        });
        let firsts = arrays.filter_map(|&(_, array)| json::children(array).next());
        let mut objects = firsts.filter(|first| first.starts_with('{'));
        objects.any(|object| self.fields(object).is_ok_and(|it| is_record(&it, false)))
    }

    fn string(&self, value: &str) -> Result<String, String> {
        let reason =
            "a string contains an unpaired surrogate, which is not valid Unicode; use base64";
        serde_json::from_str(value).map_err(|_| self.at(value, reason))
    }

    fn at(&self, part: &str, reason: &str) -> String {
        format!("line {}: {reason}", json::line(self.text, part))
    }
}

/// Returns whether an object describes one key and its value. Outside an array, `name` and `id` are
/// too likely to be ordinary keys.
fn is_record(fields: &Fields<'_>, is_in_array: bool) -> bool {
    let has = |names: &[&str]| {
        let mut fields = fields.iter();
        fields.any(|(field, _)| names.iter().any(|name| field.eq_ignore_ascii_case(name)))
    };
    has(&VALUE_FIELDS) && (has(&["key"]) || is_in_array && has(&["k", "name", "id"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(file: impl Into<Vec<u8>>) -> Result<Vec<(String, String)>, String> {
        let pair = |entry: Entry| {
            let value = entry.value().expect("a value");
            (entry.key, String::from_utf8(value).expect("text"))
        };
        Ok(batches(file.into())?
            .into_iter()
            .flatten()
            .map(pair)
            .collect())
    }

    #[track_caller]
    fn check(file: impl Into<Vec<u8>>, expected: &[(&str, &str)]) {
        let pairs = read(file).expect("a valid file");
        let pairs: Vec<_> = pairs.iter().map(|(k, v)| (&**k, &**v)).collect();
        assert_eq!(pairs, expected);
    }

    #[track_caller]
    fn check_refused(file: impl Into<Vec<u8>>, expected: &str) {
        let error = read(file).expect_err("refused");
        assert!(error.contains(expected), "{error}");
    }

    #[test]
    fn a_file_has_an_object_or_what_was_listed() {
        check(
            "\u{feff}{\"a\": \"1\", \"b\": 2, \"c\": [true, null]}\r\n\u{feff}{\"d\":4}",
            &[("a", "1"), ("b", "2"), ("c", "[true,null]"), ("d", "4")],
        );
        check(
            "{\"key\": \"a\", \"text\": \"1\"}\n{\"key\": \"b\", \"base64\": \"Mg==\"}\n",
            &[("a", "1"), ("b", "2")],
        );
        check("[{\"key\": \"a\", \"text\": \"\"}]", &[("a", "")]);
        check(
            r#"{"name": "a", "value": 1}"#,
            &[("name", "a"), ("value", "1")],
        );
        check("{}", &[]);
        check("", &[]);
        let utf16 = "\u{feff}{\"ä\": 1}"
            .encode_utf16()
            .flat_map(u16::to_le_bytes);
        check(utf16.collect::<Vec<u8>>(), &[("ä", "1")]);
    }

    #[test]
    fn numbers_keep_their_digits() {
        check(
            r#"{"id": 123456789012345678901234, "in": {"b": [12.50, 1e999], "a": " \" "}}"#,
            &[
                ("id", "123456789012345678901234"),
                ("in", r#"{"b":[12.50,1e999],"a":" \" "}"#),
            ],
        );
    }

    #[test]
    fn what_could_be_misread_is_refused_with_its_line() {
        for export in [
            r#"[{"key": "a", "flags": 0, "value": "MQ=="}]"#,
            r#"{"Key": "a", "Value": "1"}"#,
            r#"[{"name": "a", "value": "1"}]"#,
            r#"{"key": "a", "text": "1", "ttl": 5}"#,
            r#"{"header": {}, "kvs": [{"key": "YQ==", "value": "MQ=="}]}"#,
        ] {
            check_refused(export, "line 1: this looks like the export");
        }
        check_refused("{\"id\": 1}\n{\"id\": 2}", "line 2: \"id\" has a second");
        check_refused(r#"{"a": 1, "a": 2}"#, "\"a\" has a second");
        check_refused(r#"{"key": "a", "base64": "!"}"#, "not base64");
        check_refused(r#"{"key": "a", "text": 1}"#, "must be strings");
        check_refused("{}\n3", "line 2: 3 is not an object");
        check_refused("{}\n{\n\"a\": ", "line 3 is not JSON");
        check_refused(*b"{\n\"\xe4\": 1}", "line 2 is not UTF-8");
    }

    #[test]
    fn many_keys_come_in_batches() {
        let lines: String = (0..2_500)
            .map(|it| format!("{{\"k{it}\": \"\"}}\n"))
            .collect();
        let batches = batches(lines.into()).expect("JSON");
        let lengths: Vec<usize> = batches.iter().map(Vec::len).collect();
        assert_eq!(lengths, [1_000, 1_000, 500]);
    }

    proptest! {
        #[test]
        fn any_object_is_read_as_serde_json_reads_it(
            object in prop::collection::btree_map("_.*", prop::collection::vec(".*", 0..3), 0..8),
        ) {
            let file = serde_json::to_string_pretty(&object).expect("JSON");
            let compact = |(key, value)| (key, serde_json::json!(value).to_string());
            let expected: Vec<(String, String)> = object.into_iter().map(compact).collect();
            prop_assert_eq!(read(file), Ok(expected));
        }

        #[test]
        fn no_text_panics(file in r#"[\[\]{}":,\\ \n1eä\u{feff}]{0,24}"#) {
            prop_assert!(batches(file.into()).err().is_none_or(|error| error.contains("line")));
        }
    }
}
