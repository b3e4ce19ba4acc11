//! Reads the values of one table: strings, addresses, numbers with or without a unit, booleans and
//! lists.
//!
//! An omitted or invalid value becomes the default from the [reference](mod@super::reference), or
//! `None`.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use toml::de::{DeInteger, DeValue};

use super::error::{InvalidValue, KeyLocation, LocatedValue};
use super::key_doc::WhenOmitted;
use super::kind::Kind;
use super::reference;
use super::section::{Key, Section, Value, join, place_at};
use super::{duration, size};

/// Parses a machine name with a port, such as `shop-0.shop:7101`. Returns `None` for anything else,
/// including `localhost`, which stands for a local address.
fn machine(text: &str) -> Option<(SocketAddr, Option<String>)> {
    /// Maximum length of a domain name (RFC 1035).
    const CHARACTERS_MAX: usize = 253;
    let (name, port) = text.rsplit_once(':')?;
    let port = port.parse().ok().filter(|port| *port > 0)?;
    let letter = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    let is_label = |label: &str| !label.is_empty() && label.chars().all(letter);
    let is_name = name.len() <= CHARACTERS_MAX
        && name.contains(|c: char| c.is_ascii_alphabetic())
        && name != "localhost"
        && name.trim_end_matches('.').split('.').all(is_label);
    let all = SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
    is_name.then(|| (all, Some(name.to_owned())))
}

impl<'a> Section<'a> {
    /// Reads a string with `parse`. Returns `None` if it is omitted or invalid.
    pub(crate) fn text<T>(
        &self,
        name: &str,
        parse: impl FnOnce(&str) -> Result<T, InvalidValue>,
    ) -> Option<LocatedValue<T>> {
        let (doc, _, value) = self.value(name)?;
        let place = self.place_of(name, value.span());
        let DeValue::String(text) = value.get_ref() else {
            self.mistyped(doc.kind, &place, value);
            return None;
        };
        match parse(text) {
            Ok(value) => Some(LocatedValue { value, place }),
            Err(error) => {
                self.report.add(&place, error.to_string());
                None
            }
        }
    }

    /// Reads a string with `parse`. If it is omitted or invalid, returns the default, located at
    /// the section header.
    pub(crate) fn text_or_default<T>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, InvalidValue>,
    ) -> LocatedValue<T> {
        let documented =
            || parse(self.default(name)).expect("defaults parse: a test reads them all");
        let read = self.text(name, &parse);
        read.unwrap_or_else(|| LocatedValue {
            value: documented(),
            place: self.place.clone(),
        })
    }

    /// Reads a socket address.
    pub(crate) fn address(&self, name: &str) -> Option<LocatedValue<SocketAddr>> {
        self.text(name, |text| {
            // A host name or a bare port usually means this machine.
            let port = text
                .rsplit(':')
                .next()
                .unwrap_or_default()
                .parse::<u16>()
                .ok();
            let meant = port.map(|port| format!("127.0.0.1:{port}"));
            text.parse()
                .map_err(|_| Kind::Address.invalid(text, meant.as_deref()))
        })
    }

    /// Reads a socket address or a machine name with a port. For a name, returns the wildcard
    /// address with that port, and the name.
    pub(crate) fn address_or_name(
        &self,
        name: &str,
    ) -> Option<LocatedValue<(SocketAddr, Option<String>)>> {
        let named = self
            .value(name)
            .and_then(|(_, _, value)| match value.get_ref() {
                DeValue::String(text) => machine(text),
                _ => None,
            });
        match named {
            Some(named) => self.text(name, |_| Ok(named)),
            None => self
                .address(name)
                .map(|LocatedValue { value, place }| LocatedValue {
                    value: (value, None),
                    place,
                }),
        }
    }

    /// Reads a size in bytes, or its default.
    pub(crate) fn size(&self, name: &str) -> u64 {
        self.ranged(name, size::parse)
    }

    /// Reads a duration, or its default.
    pub(crate) fn duration(&self, name: &str) -> Duration {
        self.ranged(name, duration::parse)
    }

    /// Reads an integer, or its default. `T` must cover the range in the reference.
    pub(crate) fn count<T: TryFrom<i128>>(&self, name: &str) -> T {
        let count = self.ranged(name, |text| {
            text.parse::<i128>()
                .map_err(|_| Kind::Count.mistyped(text, None))
        });
        T::try_from(count).ok().expect(
            "the range in the reference fits the type: a test reads both ends of every range",
        )
    }

    /// Reads an integer that a range cannot describe, using `parse`. Returns `None` if it is
    /// omitted or invalid.
    pub(crate) fn number<T>(
        &self,
        name: &str,
        parse: impl FnOnce(i128) -> Result<T, InvalidValue>,
    ) -> Option<LocatedValue<T>> {
        let (doc, _, value) = self.value(name)?;
        let place = self.place_of(name, value.span());
        let DeValue::Integer(number) = value.get_ref() else {
            self.mistyped(doc.kind, &place, value);
            return None;
        };
        match parse(integer(number)) {
            Ok(value) => Some(LocatedValue { value, place }),
            Err(error) => {
                self.report.add(&place, error.to_string());
                None
            }
        }
    }

    /// Reads a boolean, or its default.
    pub(crate) fn boolean(&self, name: &str) -> bool {
        let documented = || self.default(name) == "true";
        let Some((doc, place, value)) = self.value(name) else {
            return documented();
        };
        if let DeValue::Boolean(value) = value.get_ref() {
            return *value;
        }
        self.mistyped(doc.kind, &place_at(&place, value), value);
        documented()
    }

    /// Returns the key's location if it is present.
    pub(crate) fn place_if_present(&self, name: &str) -> Option<KeyLocation> {
        self.value(name).map(|(_, place, _)| place)
    }

    /// Reads a list of strings, each with `parse`. Returns `None` if the key is omitted or is not a
    /// list.
    pub(crate) fn list<T>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, InvalidValue>,
    ) -> Option<Vec<LocatedValue<T>>> {
        let (doc, place, value) = self.value(name)?;
        let DeValue::Array(values) = value.get_ref() else {
            let (source, place) = (self.report.source(&value.span()), place_at(&place, value));
            if value.get_ref().is_str() {
                self.report
                    .add(&place, format!("{source} is not a list; write [{source}]"));
            } else {
                self.mistyped(doc.kind, &place, value);
            }
            return None;
        };
        if values.is_empty() && doc.kind == Kind::Hosts {
            self.report.add(
                &place_at(&place, value),
                "the list of hosts is empty; add a host, or write \"all\"",
            );
        }
        let mut read = Vec::new();
        for value in values {
            let place = place_at(&place, value);
            match value.get_ref() {
                DeValue::String(text) => match parse(text) {
                    Ok(value) => read.push(LocatedValue { value, place }),
                    Err(error) => self.report.add(&place, error.to_string()),
                },
                _ => self.mistyped(
                    match doc.kind {
                        Kind::Hosts | Kind::Callers => Kind::Name,
                        kind => kind,
                    },
                    &place,
                    value,
                ),
            }
        }
        Some(read)
    }

    /// Returns whether the key's value is a string rather than a list.
    pub(crate) fn is_text(&self, name: &str) -> bool {
        self.value(name)
            .is_some_and(|(_, _, value)| value.get_ref().is_str())
    }

    /// Reads a table of strings with arbitrary keys, empty if omitted. A value that is a table is
    /// parsed by `or`, whose error describes the accepted forms.
    pub(crate) fn texts_or<T>(
        &self,
        name: &str,
        or: impl Fn(&DeValue<'a>) -> Result<T, &'static str>,
    ) -> Vec<(String, Result<String, T>)> {
        let Some((doc, place, value)) = self.value(name) else {
            return Vec::new();
        };
        let Some(table) = self.as_table(doc.kind, &place, value) else {
            return Vec::new();
        };
        let read = |(key, value): (Key<'a>, Value<'a>)| {
            let key: &str = key.get_ref();
            let place = || KeyLocation {
                key: join(&place.key, key),
                span: value.span(),
            };
            let read = match value.get_ref() {
                DeValue::String(text) => Ok(text.to_string()),
                other @ DeValue::Table(_) => match or(other) {
                    Ok(read) => Err(read),
                    Err(remedy) => {
                        self.report.add(&place(), remedy);
                        return None;
                    }
                },
                _ => {
                    self.mistyped(Kind::Text, &place(), value);
                    return None;
                }
            };
            Some((key.to_owned(), read))
        };
        table.iter().filter_map(read).collect()
    }

    /// Reads a table of strings with arbitrary keys, each with `parse`. Empty if omitted.
    pub(crate) fn texts<T>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, InvalidValue>,
    ) -> Vec<(String, LocatedValue<T>)> {
        let Some((doc, place, value)) = self.value(name) else {
            return Vec::new();
        };
        let Some(table) = self.as_table(doc.kind, &place, value) else {
            return Vec::new();
        };
        let read = |(key, value): (Key<'a>, Value<'a>)| {
            let key: &str = key.get_ref();
            let place = KeyLocation {
                key: join(&place.key, key),
                span: value.span(),
            };
            let DeValue::String(text) = value.get_ref() else {
                self.mistyped(Kind::Name, &place, value);
                return None;
            };
            match parse(text) {
                Ok(value) => Some((key.to_owned(), LocatedValue { value, place })),
                Err(error) => {
                    self.report.add(&place, error.to_string());
                    None
                }
            }
        };
        table.iter().filter_map(read).collect()
    }

    /// Reads a number that has a range, with or without a unit.
    fn ranged<T: PartialOrd>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, InvalidValue>,
    ) -> T {
        let documented = |text| parse(text).expect("the reference parses: a test reads all of it");
        self.written(name, &parse)
            .unwrap_or_else(|| documented(self.default(name)))
    }

    fn written<T: PartialOrd>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, InvalidValue>,
    ) -> Option<T> {
        let (doc, _, value) = self.value(name)?;
        let place = self.place_of(name, value.span());
        let (text, typed) = match value.get_ref() {
            DeValue::String(text) if doc.kind != Kind::Count => {
                (text.to_string(), format!("{text:?}"))
            }
            DeValue::Integer(number) if doc.kind == Kind::Count => {
                (integer(number).to_string(), number.to_string())
            }
            _ => {
                self.mistyped(doc.kind, &place, value);
                return None;
            }
        };
        let number = parse(&text)
            .map_err(|error| self.report.add(&place, error.to_string()))
            .ok()?;
        let (least, greatest) = doc.range?;
        let bound = |text| parse(text).expect("the reference parses: a test reads all of it");
        if number < bound(least) || number > bound(greatest) {
            let (least, greatest) = (doc.kind.literal(least), doc.kind.literal(greatest));
            self.report.add(
                &place,
                format!("{typed} is out of range; write a value from {least} to {greatest}"),
            );
            return None;
        }
        Some(number)
    }

    fn default(&self, name: &str) -> &'static str {
        match reference::key(&self.documented, name).absent {
            WhenOmitted::Default(default) => default,
            WhenOmitted::Refused(_) | WhenOmitted::Unused => {
                panic!("{name} of [{}] has no default", self.documented)
            }
        }
    }
}

/// Parses an integer in any base. Overflow becomes `i128::MAX`, which every range rejects.
fn integer(number: &DeInteger<'_>) -> i128 {
    i128::from_str_radix(number.as_str(), number.radix()).unwrap_or(i128::MAX)
}
