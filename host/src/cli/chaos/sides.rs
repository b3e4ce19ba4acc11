//! Parses the two sides of a set of links, such as `alpha beta,gamma`.

use crate::cli::failure::Failure;
use bookshop_admin::chaos::Link;
use bookshop_config::{HostName, InvalidValue};
use std::str::FromStr;

/// The hosts on one side: at least one, without duplicates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Side(Vec<HostName>);

/// An error parsing a side.
#[derive(Debug, thiserror::Error)]
pub(super) enum SideError {
    /// An element is not a valid host name.
    #[error(transparent)]
    Name(#[from] InvalidValue),
    /// A host is listed more than once.
    #[error("{0} is listed twice; remove one")]
    Twice(HostName),
}

impl FromStr for Side {
    type Err = SideError;

    fn from_str(text: &str) -> Result<Self, SideError> {
        let mut hosts: Vec<HostName> = Vec::new();
        for name in text.split(',') {
            let host = name.parse()?;
            if hosts.contains(&host) {
                return Err(SideError::Twice(host));
            }
            hosts.push(host);
        }
        Ok(Self(hosts))
    }
}

/// Returns the links from each host in `one` to each host in `other`, and the reverse links unless
/// `is_one_way`.
///
/// # Errors
/// A host is on both sides.
pub(super) fn links(one: &Side, other: &Side, is_one_way: bool) -> Result<Vec<Link>, Failure> {
    if let Some(host) = one.0.iter().find(|host| other.0.contains(host)) {
        return Err(Failure::usage(format!(
            "{host} is on both sides, but a host has no link to itself; specify different hosts"
        )));
    }
    let mut links = Vec::new();
    for from in &one.0 {
        for to in &other.0 {
            links.push(link(from, to));
            if !is_one_way {
                links.push(link(to, from));
            }
        }
    }
    Ok(links)
}

fn link(from: &HostName, to: &HostName) -> Link {
    Link {
        from: from.to_string(),
        to: to.to_string(),
    }
}
