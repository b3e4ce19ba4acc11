//! Durable state and its read-only functions: `[service.NAME.replicated]`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::error::{InvalidValue, KeyLocation, LocatedValue};
use super::kind::Kind;
use super::name::{InterfaceName, is_kebab};
use super::partitions::Partitions;
use super::section::Section;
use bookshop_types::interface;
use bookshop_types::interface::FunctionName;

/// Replication settings of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replicated {
    /// Number of replicas: 1, 3, 5 or 7. Equals the number of the service's hosts.
    pub replicas: u32,
    /// The read-only functions, without duplicates. Every other function is a command.
    pub queries: Vec<Query>,
    /// The partitioning, or `None` for a single group.
    pub partitions: Option<Partitions>,
    /// How long the result for an idempotency key is stored: 1 s to 720 h, default 24 h.
    pub session_age: Duration,
    /// Maximum total size of those results, in bytes: 64 KiB to 4 GiB, default 16 MiB.
    pub sessions_bytes: u64,
}

impl Replicated {
    /// Returns whether `function` is read-only. This is a linear search, so avoid it on the
    /// per-call path.
    #[must_use]
    pub fn is_query(&self, function: &FunctionName) -> bool {
        self.queries.iter().any(|query| query.matches(function))
    }

    /// Returns the number of groups that hold the state.
    #[must_use]
    pub fn groups(&self) -> u32 {
        self.partitions.as_ref().map_or(1, |it| it.count)
    }
}

/// A read-only function, or an entire read-only interface. Displays in cluster file syntax.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// The interface with its compatible version, such as `bookshop:shop/order-queue@0.1`. Without
    /// a version, it matches all versions.
    pub interface: String,
    /// The function, or `None` for the entire interface.
    pub function: Option<String>,
}

impl Query {
    /// Returns whether this query includes `function`.
    #[must_use]
    pub fn matches(&self, function: &FunctionName) -> bool {
        self.has_interface(&function.interface)
            && self
                .function
                .as_ref()
                .is_none_or(|name| *name == function.function)
    }

    /// Returns whether this query includes every function of `other`.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.has_interface(&other.interface)
            && (self.function.is_none() || self.function == other.function)
    }

    fn has_interface(&self, compatible: &str) -> bool {
        self.interface == compatible || self.interface == interface::without_version(compatible)
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.interface)?;
        match &self.function {
            Some(function) => write!(f, ".{function}"),
            None => Ok(()),
        }
    }
}

impl FromStr for Query {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        // Versions contain dots too, so the last dot starts a function name only if the whole text
        // is not an interface.
        let (interface, function) = match text.parse::<InterfaceName>() {
            Ok(interface) => (interface, None),
            Err(_) => text
                .rsplit_once('.')
                .filter(|(_, function)| is_kebab(function))
                .and_then(|(interface, function)| {
                    Some((interface.parse().ok()?, Some(function.to_owned())))
                })
                .ok_or_else(|| Kind::Queries.invalid(text, meant(text).as_deref()))?,
        };
        Ok(Self {
            interface: interface::compatible(interface.as_str()),
            function,
        })
    }
}

/// Suggests the same name without its version. Errors and `inspect` show shortened versions, which
/// do not parse here.
fn meant(text: &str) -> Option<String> {
    let (path, rest) = text.split_once('@')?;
    path.parse::<InterfaceName>().ok()?;
    let function = rest.rsplit('.').next().filter(|last| is_kebab(last));
    Some(match function {
        Some(function) => format!("{path}.{function}"),
        None => path.to_owned(),
    })
}

/// A partially parsed section with its location. `replicas` is `None` if missing or invalid.
pub(super) struct RawReplicated {
    pub place: KeyLocation,
    pub replicas: Option<u32>,
    rest: Replicated,
}

impl RawReplicated {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let replicas = section.number("replicas", replicas);
        let queries = read_functions(&section, "queries");
        let queries: Vec<Query> = queries.into_iter().map(|at| at.value).collect();
        let rest = Replicated {
            replicas: 0,
            partitions: Partitions::read(&section, &queries),
            queries,
            session_age: section.duration("session-age"),
            sessions_bytes: section.size("sessions"),
        };
        let place = section.place.clone();
        section.finish();
        Self {
            place,
            replicas: replicas.map(|at| at.value),
            rest,
        }
    }

    /// Reads the replica count of a store or database, and takes all other settings from `rest`.
    pub(crate) fn of_data_service(section: &Section<'_>, rest: Replicated) -> Self {
        let replicas = section.number("replicas", replicas);
        Self {
            place: section.place.clone(),
            replicas: replicas.map(|at| at.value),
            rest,
        }
    }

    /// Returns `None` if a part failed to parse, which has already been reported.
    pub(crate) fn complete(self) -> Option<Replicated> {
        Some(Replicated {
            replicas: self.replicas?,
            ..self.rest
        })
    }
}

fn replicas(number: i128) -> Result<u32, InvalidValue> {
    match number {
        1 => Ok(1),
        3 => Ok(3),
        5 => Ok(5),
        7 => Ok(7),
        // A quorum is a majority, so an even count adds a point of failure without adding
        // tolerance.
        2 | 4 | 6 => Err(InvalidValue(format!(
            "{number} replicas survive no more failures than {}; write 1, 3, 5 or 7",
            number - 1
        ))),
        8.. => Err(InvalidValue(format!(
            "a service has at most 7 replicas, not {number}; write 1, 3, 5 or 7"
        ))),
        _ => Err(InvalidValue(format!(
            "a service has at least one replica, not {number}; write 1, 3, 5 or 7"
        ))),
    }
}

/// Reads a list of functions. Reports and drops duplicate or overlapping entries.
pub(super) fn read_functions(section: &Section<'_>, key: &str) -> Vec<LocatedValue<Query>> {
    let mut queries: Vec<LocatedValue<Query>> = Vec::new();
    for LocatedValue {
        value: query,
        place,
    } in section.list(key, str::parse).unwrap_or_default()
    {
        let others = queries.iter().map(|other| &other.value);
        let mut others = others.filter(|other| other.covers(&query) || query.covers(other));
        match others.next() {
            None => queries.push(LocatedValue {
                value: query,
                place,
            }),
            Some(other) if *other == query => {
                section.problem(&place, format!("\"{query}\" is listed twice; remove one"));
            }
            Some(other) => {
                let (part, whole) = if other.covers(&query) {
                    (&query, other)
                } else {
                    (other, &query)
                };
                section.problem(
                    &place,
                    format!("\"{part}\" is already covered by \"{whole}\"; remove one"),
                );
            }
        }
    }
    queries
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    #[track_caller]
    fn check(query: &str, function: &str, expected: bool) {
        let (interface, function) = function.rsplit_once('.').expect("interface and function");
        let replicated = Replicated {
            replicas: 1,
            queries: vec![query.parse().expect("a query")],
            partitions: None,
            session_age: Duration::ZERO,
            sessions_bytes: 0,
        };
        let function = FunctionName {
            interface: interface.to_owned(),
            function: function.to_owned(),
        };
        assert_eq!(
            replicated.is_query(&function),
            expected,
            "{query}: {function}"
        );
    }

    #[test]
    fn an_interface_without_version_is_every_version_of_it() {
        check("a:b/c.d", "a:b/c@0.1.d", true);
        check("a:b/c.d", "a:b/c@7.d", true);
        check("a:b/c.d", "a:b/c.d", true);
        check("a:b/c.d", "a:b/c@0.1.e", false);
        check("a:b/c.d", "a:b/cc@0.1.d", false);
        check("a:b/c", "a:b/c@0.1.anything", true);
        check("a:b/c", "a:b/d@0.1.anything", false);
    }

    #[test]
    fn an_interface_with_a_version_is_what_is_compatible_with_it() {
        check("a:b/c@0.1.3.d", "a:b/c@0.1.d", true);
        check("a:b/c@0.1.3.d", "a:b/c@0.1.e", false);
        check("a:b/c@0.1.3.d", "a:b/c@0.2.d", false);
        check("a:b/c@1.2.3", "a:b/c@1.d", true);
        check("a:b/c@1.2.3", "a:b/c@2.d", false);
        check("a:b/c@1.2.3", "a:b/c.d", false);
        check("a:b/c@0.2.0-draft", "a:b/c@0.2.0-draft.d", true);
    }

    #[test]
    fn a_function_outside_any_interface_is_a_command() {
        check("a:b/c", ".d", false);
    }

    #[track_caller]
    fn check_refused(text: &str, expected: Expect) {
        let message = text.parse::<Query>().expect_err("not a query").to_string();
        expected.assert_eq(&message);
    }

    #[test]
    fn what_is_no_query_is_refused_with_what_was_probably_meant() {
        check_refused(
            "depth",
            expect![[
                r#""depth" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#
            ]],
        );
        check_refused(
            "bookshop:shop/order-queue.",
            expect![[
                r#""bookshop:shop/order-queue." is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#
            ]],
        );
        check_refused(
            "bookshop:shop/order-queue.Depth",
            expect![[
                r#""bookshop:shop/order-queue.Depth" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#
            ]],
        );
        check_refused(
            "bookshop:shop/order-queue@0.1.depth",
            expect![[
                r#""bookshop:shop/order-queue@0.1.depth" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#
            ]],
        );
        check_refused(
            "bookshop:shop/order-queue@0.1",
            expect![[
                r#""bookshop:shop/order-queue@0.1" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue""#
            ]],
        );
        check_refused(
            "",
            expect![[
                r#""" is not an interface or function name; write namespace:package/interface or namespace:package/interface.function in kebab-case, with or without @version, for example "bookshop:shop/order-queue.depth""#
            ]],
        );
    }
}
