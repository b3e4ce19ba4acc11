//! A term has at most one leader.

use super::at;
use bookshop_config::HostName;
use bookshop_storage::state::GroupId;
use std::collections::BTreeMap;

/// The leader of each term.
#[derive(Default)]
pub(crate) struct Leaders(BTreeMap<(GroupId, u64), HostName>);

impl Leaders {
    /// Records that a replica claims leadership. Returns whether the claim is new.
    ///
    /// # Errors
    /// Another replica is the leader of that term.
    pub(crate) fn leads(
        &mut self,
        group: GroupId,
        term: u64,
        host: &HostName,
    ) -> Result<bool, String> {
        let mut is_new = false;
        let known = self.0.entry((group, term)).or_insert_with(|| {
            is_new = true;
            host.clone()
        });
        if known != host {
            return Err(format!(
                "{} is the leader of term {term}, but so is {known}",
                at(group, host)
            ));
        }
        Ok(is_new)
    }
}
