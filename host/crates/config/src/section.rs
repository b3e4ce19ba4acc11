//! Reads one table of the file according to the [reference](mod@super::reference): locations,
//! types, defaults and ranges.
//!
//! The reader works on the spanned document, because `serde` derives stop at the first mistake and
//! do not know a key's path. Every mistake goes to the [`Report`]. An unreadable value becomes its
//! default or `None`, so that the rest of the file is still checked. Values from a file with
//! mistakes are never used.

use std::cell::RefCell;
use std::ops::Range;
use std::str::FromStr;

use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

use super::error::{InvalidValue, KeyLocation, Report};
use super::key_doc::{KeyDoc, WhenOmitted};
use super::kind::Kind;
use super::reference;
use super::suggestion::nearest;

/// A key and a value with their spans in the file.
pub(super) type Key<'a> = &'a Spanned<DeString<'a>>;
pub(super) type Value<'a> = &'a Spanned<DeValue<'a>>;

/// One table of the file.
pub(super) struct Section<'a> {
    pub(super) report: &'a Report<'a>,
    /// Path in the reference: `service.NAME`.
    pub(super) documented: String,
    /// The table's location and its path in the file: `service.fraud-detection`.
    pub(super) place: KeyLocation,
    /// `None` if the table was omitted. Every key then has its default, and no key counts as
    /// missing.
    table: Option<&'a DeTable<'a>>,
    /// Keys that have been read. All others are unknown.
    asked: RefCell<Vec<&'static str>>,
}

impl<'a> Section<'a> {
    /// Creates the section for the top level of the file.
    pub(crate) fn root(report: &'a Report<'a>, table: &'a DeTable<'a>) -> Self {
        Self::new(
            report,
            String::new(),
            KeyLocation {
                key: String::new(),
                span: 0..0,
            },
            Some(table),
        )
    }

    /// Creates the section for a documented table that the file omits.
    pub(crate) fn empty(report: &'a Report<'a>, documented: &str) -> Self {
        Self::new(
            report,
            documented.to_owned(),
            KeyLocation {
                key: String::new(),
                span: 0..0,
            },
            None,
        )
    }

    fn new(
        report: &'a Report<'a>,
        documented: String,
        place: KeyLocation,
        table: Option<&'a DeTable<'a>>,
    ) -> Self {
        Self {
            report,
            documented,
            place,
            table,
            asked: RefCell::default(),
        }
    }

    /// Reports a problem at `place`.
    pub(crate) fn problem(&self, place: &KeyLocation, message: impl Into<String>) {
        self.report.add(place, message);
    }

    /// Returns the table at `name`, or an empty section if it was omitted.
    pub(crate) fn child(&self, name: &str) -> Self {
        let (documented, place) = (
            join(&self.documented, name),
            self.place_of(name, self.place.span.clone()),
        );
        self.optional_child(name)
            .unwrap_or_else(|| Self::new(self.report, documented, place, None))
    }

    /// Returns the table at `name`, if present.
    pub(crate) fn optional_child(&self, name: &str) -> Option<Self> {
        let (doc, place, value) = self.value(name)?;
        let table = self.as_table(doc.kind, &place, value)?;
        Some(Self::new(
            self.report,
            join(&self.documented, name),
            place,
            Some(table),
        ))
    }

    /// Returns whether the key is present, with a value of any type.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.table.is_some_and(|table| table.contains_key(name))
    }

    /// Returns the `[[name]]` tables in file order.
    pub(crate) fn children(&self, name: &str) -> Vec<Self> {
        let Some((doc, place, value)) = self.value(name) else {
            return Vec::new();
        };
        let DeValue::Array(values) = value.get_ref() else {
            self.mistyped(doc.kind, &place, value);
            return Vec::new();
        };
        let read = |value| {
            let place = KeyLocation {
                key: place.key.clone(),
                span: Spanned::span(value),
            };
            let table = self.as_table(Kind::Table, &place, value)?;
            Some(Self::new(
                self.report,
                join(&self.documented, name),
                place,
                Some(table),
            ))
        };
        values.iter().filter_map(read).collect()
    }

    /// Returns the `[name.…]` tables, whose names the file chooses. `called` is their placeholder
    /// in the reference. An invalid name is reported and returned as `None`.
    pub(crate) fn named<T: FromStr<Err = InvalidValue>>(
        &self,
        name: &'static str,
        called: &str,
    ) -> Vec<(Option<T>, Self)> {
        self.asked.borrow_mut().push(name);
        let Some((key, value)) = self.table.and_then(|table| table.get_key_value(name)) else {
            return Vec::new();
        };
        let place = self.place_of(name, key.span());
        let Some(table) = self.as_table(Kind::Table, &place, value) else {
            return Vec::new();
        };
        let documented = join(&join(&self.documented, name), called);
        let read = |(key, value): (Key<'a>, Value<'a>)| {
            let text: &str = key.get_ref();
            let place = KeyLocation {
                key: join(&place.key, text),
                span: key.span(),
            };
            let read = text
                .parse()
                .map_err(|error: InvalidValue| self.report.add(&place, error.to_string()))
                .ok();
            let table = self.as_table(Kind::Table, &place, value)?;
            Some((
                read,
                Self::new(self.report, documented.clone(), place, Some(table)),
            ))
        };
        table.iter().filter_map(read).collect()
    }

    /// Identifies the section by name instead of by list position: `host.alpha`.
    pub(crate) fn renamed(mut self, name: &str) -> Self {
        self.place.key = join(&self.place.key, name);
        self
    }

    /// Reports every unknown key, with a suggested correction.
    ///
    /// # Panics
    /// A documented key was never read, so the reference and the reader disagree.
    pub(crate) fn finish(self) {
        let Some(table) = self.table else { return };
        let asked = self.asked.borrow();
        let known: Vec<&str> = self.known();
        let unread = known.iter().find(|name| !asked.contains(name));
        assert!(
            unread.is_none(),
            "documented but never read: {unread:?} of [{}]",
            self.documented
        );
        for key in table
            .keys()
            .filter(|key| !known.contains(&key.get_ref().as_ref()))
        {
            let deeper = reference::keys_below(&self.documented)
                .find(|path| path.ends_with(&format!(".{}", key.get_ref())));
            let meant = nearest(key.get_ref(), known.iter().copied())
                .or(deeper.filter(|path| is_fixed(path)));
            let meant = meant
                .map(|meant| format!("did you mean `{meant}`? "))
                .unwrap_or_default();
            let place = KeyLocation {
                key: join(&self.place.key, key.get_ref()),
                span: key.span(),
            };
            self.report.add(
                &place,
                format!("unknown key; {meant}valid keys: {}", known.join(", ")),
            );
        }
    }

    /// Returns the names of the keys that this table may have.
    fn known(&self) -> Vec<&'static str> {
        let first = |path: &'static str| path.split('.').next().unwrap_or(path);
        let mut known: Vec<_> = reference::keys_below(&self.documented).map(first).collect();
        known.dedup();
        known
    }

    /// Returns the documentation, location and value of a key. Returns `None` if the key was
    /// omitted, and reports that if it is required.
    pub(super) fn value(&self, name: &str) -> Option<(&'static KeyDoc, KeyLocation, Value<'a>)> {
        let doc = reference::key(&self.documented, name);
        let table = self.table?;
        let found = table
            .get_key_value(name)
            .map(|(key, value)| (doc, self.place_of(name, key.span()), value));
        let first_time = !self.asked.borrow().contains(&doc.name());
        if first_time {
            self.asked.borrow_mut().push(doc.name());
        }
        if let (true, None, WhenOmitted::Refused(example)) = (first_time, &found, doc.absent) {
            let remedy = match doc.kind {
                Kind::Table | Kind::Tables => format!("add a section {example}"),
                kind => format!("add {name} = {}", kind.literal(example)),
            };
            self.report.add(
                &self.place_of(name, self.place.span.clone()),
                format!("is missing; {remedy}"),
            );
        }
        found
    }

    pub(super) fn as_table(
        &self,
        kind: Kind,
        place: &KeyLocation,
        value: Value<'a>,
    ) -> Option<&'a DeTable<'a>> {
        if let DeValue::Table(table) = value.get_ref() {
            return Some(table);
        }
        self.mistyped(kind, &place_at(place, value), value);
        None
    }

    pub(super) fn mistyped(&self, kind: Kind, place: &KeyLocation, value: Value<'a>) {
        let source = self.report.source(&value.span());
        let is_scalar = !matches!(value.get_ref(), DeValue::Array(_) | DeValue::Table(_));
        let meant = match kind {
            // A number in place of a string only lacks its quotes.
            Kind::Text if is_scalar => Some(source.clone()),
            Kind::Table => self.example_of_table(place),
            // Other formats quote booleans.
            Kind::Boolean => match value.get_ref().as_str() {
                Some(text @ ("true" | "false")) => Some(text.to_owned()),
                _ => None,
            },
            _ => None,
        };
        self.report
            .add(place, kind.mistyped(&source, meant.as_deref()).to_string());
    }

    /// Builds an example of the child table at `place` from its first key.
    fn example_of_table(&self, place: &KeyLocation) -> Option<String> {
        let name = place.key.rsplit('.').next()?;
        let table = join(&self.documented, name);
        let doc = reference::reference().iter().find(|doc| {
            doc.key
                .strip_prefix(&table)
                .is_some_and(|rest| rest.starts_with('.'))
        })?;
        match doc.absent {
            WhenOmitted::Refused(value) | WhenOmitted::Default(value) => Some(format!(
                "{{ {} = {} }}",
                doc.name(),
                doc.kind.literal(value)
            )),
            WhenOmitted::Unused => None,
        }
    }

    pub(super) fn place_of(&self, name: &str, span: Range<usize>) -> KeyLocation {
        KeyLocation {
            key: join(&self.place.key, name),
            span,
        }
    }
}

pub(super) fn place_at(place: &KeyLocation, value: &Spanned<DeValue<'_>>) -> KeyLocation {
    KeyLocation {
        key: place.key.clone(),
        span: value.span(),
    }
}

/// Appends a key to a path, quoted if TOML requires it: `service.a.links."shop:a/b"`.
pub(super) fn join(path: &str, name: &str) -> String {
    let is_bare = !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    let name = if is_bare {
        name.to_owned()
    } else {
        format!("{name:?}")
    };
    if path.is_empty() {
        name
    } else {
        format!("{path}.{name}")
    }
}

/// Returns whether a path has no placeholder segments.
fn is_fixed(path: &str) -> bool {
    !path.chars().any(|character| character.is_ascii_uppercase())
}
