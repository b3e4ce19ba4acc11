//! Access control for calls to a service: the `callers` key and the rules for built-in services.
//!
//! [`Callers::refusal`] makes every decision. The router checks it on each call. The linker and
//! `outbox` check it in advance.

use super::error::LocatedValue;
use super::kind::Kind;
use super::name::ServiceName;
use super::section::Section;

/// The caller name of hosts. No service can use it, because service names cannot contain a colon.
pub const HOST: &str = "control:host";
/// Prefix of the caller names used by hosts of any version.
const HOSTS: &str = "control:";
/// The caller name of external clients without a certificate. In `callers`, it matches all clients
/// of `api`.
pub const API: &str = "api";
/// Prefix of the caller names of external clients with a certificate.
const CLIENTS: &str = "client:";

/// The callers allowed to call a service's functions. HTTP requests are not affected: `http` admits
/// them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Callers {
    /// All services and external clients.
    #[default]
    All,
    /// Only hosts.
    Hosts,
    /// Only these services, plus external clients if the list has [`API`].
    Named(Vec<ServiceName>),
    /// The services that list this store in `stores`, and hosts acting for operators.
    Users(Vec<ServiceName>),
    /// The services that list this database in `databases`, and hosts acting for operators.
    DatabaseUsers(Vec<ServiceName>),
}

impl Callers {
    /// Returns why `caller` may not call `callee` and how to fix that, or `None` if the call is
    /// allowed.
    #[must_use]
    pub fn refusal(&self, callee: &str, caller: &str) -> Option<String> {
        match self {
            Self::All => None,
            Self::Hosts => (!caller.starts_with(HOSTS)).then(|| {
                format!(
                    "{caller} may not call it: it stores the complete cluster file and accepts calls only from hosts; operators can view it with `bookshop-host control`"
                )
            }),
            Self::Named(names) => {
                let caller = match caller.starts_with(CLIENTS) {
                    true => API,
                    false => caller,
                };
                let is_named = names.iter().any(|name| name.as_str() == caller);
                (!is_named).then(|| {
                    format!(
                        "{caller} may not call it; to allow it, add \"{caller}\" to callers of [service.{callee}]"
                    )
                })
            }
            Self::Users(names) | Self::DatabaseUsers(names) => {
                let (noun, command) = match self {
                    Self::Users(_) => ("store", "store"),
                    _ => ("database", "sql"),
                };
                let is_user = names.iter().any(|name| name.as_str() == caller);
                (!is_user && !caller.starts_with(HOSTS)).then(|| {
                    format!(
                        "{caller} may not use it: a {noun} is available only to services that list it in {noun}s, and to operators through `bookshop-host {command}`"
                    )
                })
            }
        }
    }

    /// Returns the names listed in the cluster file, or `None` without a list.
    #[must_use]
    pub fn names(&self) -> Option<&[ServiceName]> {
        match self {
            Self::All | Self::Hosts | Self::Users(_) | Self::DatabaseUsers(_) => None,
            Self::Named(names) => Some(names),
        }
    }
}

/// Reads `callers`. Returns `None` if all callers are allowed.
pub(super) fn read(section: &Section<'_>) -> Option<Vec<LocatedValue<ServiceName>>> {
    if !section.is_text("callers") {
        return section.list("callers", str::parse);
    }
    let meant = |text: &str| match text {
        "all" => Ok(()),
        name => Err(Kind::Callers.invalid(name, Some(&format!("[{name:?}]")))),
    };
    section.text_or_default("callers", meant);
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(callers: &Callers, admitted: &[&str], refused: &[&str]) {
        for caller in admitted {
            assert_eq!(callers.refusal("vault", caller), None);
        }
        for caller in refused {
            let refusal = callers.refusal("vault", caller);
            assert!(refusal.is_some(), "{caller}");
        }
    }

    fn named(names: &[&str]) -> Callers {
        let name = |name: &&str| name.parse().expect("a name");
        Callers::Named(names.iter().map(name).collect())
    }

    #[test]
    fn everybody_may_call_unless_the_file_names_who_may() {
        check(&Callers::All, &["shop", "api", "client:ann", HOST], &[]);
        check(
            &named(&["shop"]),
            &["shop"],
            &["api", "client:ann", "client:shop", "sho", "", HOST],
        );
        check(&named(&["api"]), &["api", "client:ann"], &["shop"]);
        check(&named(&[]), &[], &["shop", "api"]);
    }

    #[test]
    fn a_store_is_for_those_who_name_it_and_for_operators() {
        let users = Callers::Users(vec!["shop".parse().expect("a name")]);
        check(&users, &["shop", HOST], &["api", "client:shop", "sho", ""]);
    }

    #[test]
    fn what_is_for_hosts_answers_nobody_else() {
        check(
            &Callers::Hosts,
            &[HOST],
            &["control", "api", "http", "client:control", "shop", ""],
        );
    }
}
