//! Tracks which members of a group read entry format 2.
//!
//! Each response to the leader shows what the sender's process reads. The leader also records that
//! in the group's state, so that later leaders know it of a member that is down.

use super::super::bytes::{InvalidRecord, Reader, Writer};
use super::super::entry::Write;
use super::super::keyspace::READERS;
use bookshop_config::HostName;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// What a replica knows about the members' binaries.
#[derive(Default)]
pub(super) struct Readers {
    own: u64,
    /// All members, including learners.
    members: BTreeMap<u64, HostName>,
    /// Whether a member reads format 2, by its last response on the current connection.
    heard: BTreeMap<u64, bool>,
    /// The members that read it according to the committed state.
    recorded: BTreeSet<u64>,
}

impl Readers {
    pub(super) fn set_members(&mut self, own: u64, members: &BTreeMap<u64, HostName>) {
        (self.own, self.members) = (own, members.clone());
        self.heard.retain(|id, _| members.contains_key(id));
    }

    /// Loads the value of [`READERS`].
    pub(super) fn load(&mut self, value: Option<Bytes>) -> Result<(), InvalidRecord> {
        let mut reader = Reader::new(value.unwrap_or_default());
        self.recorded.clear();
        while !reader.is_at_end() {
            self.recorded.insert(reader.number()?);
        }
        Ok(())
    }

    /// Records a member's response. Returns its host if that shows a downgrade.
    pub(super) fn hear(&mut self, id: u64, reads: bool) -> Option<&HostName> {
        let (host, did_read) = (self.members.get(&id)?, self.reads(id));
        self.heard.insert(id, reads);
        (did_read && !reads).then_some(host)
    }

    /// Forgets a member's responses, because its host may have restarted with another binary.
    pub(super) fn forget(&mut self, id: u64) {
        self.heard.remove(&id);
    }

    /// Whether the member's current process has shown that it reads format 2.
    pub(super) fn is_confirmed(&self, id: u64) -> bool {
        self.heard.get(&id) == Some(&true)
    }

    /// Returns the host of a member that is not known to read format 2.
    pub(super) fn outdated(&self) -> Option<HostName> {
        let outdated = self.members.iter().find(|(id, _)| !self.reads(**id));
        outdated.map(|(_, host)| host.clone())
    }

    /// Whether another leader would know less than this one.
    pub(super) fn has_news(&self) -> bool {
        let is_news = |id: &u64| self.reads(*id) != self.recorded.contains(id);
        self.members.len() > 1 && self.members.keys().any(is_news)
    }

    /// Returns the write that records what is known.
    pub(super) fn to_write(&self) -> Write {
        let mut writer = Writer::default();
        for id in self.members.keys().filter(|id| self.reads(**id)) {
            writer.number(*id);
        }
        (Bytes::from_static(READERS), Some(writer.finish()))
    }

    fn reads(&self, id: u64) -> bool {
        let heard = self.heard.get(&id).copied();
        id == self.own || heard.unwrap_or_else(|| self.recorded.contains(&id))
    }
}
