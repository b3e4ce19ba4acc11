//! The members of a group and their hosts. The roster is part of the group's state, so every
//! snapshot identifies its members.
//!
//! Replica IDs are never reused. A host that lost its disk rejoins under a new ID, because the
//! votes and acknowledgements of the old one are lost.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::founding::Founding;
use super::wit::Members;
use bookshop_config::HostName;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

const FORMAT: u8 = 2;
/// A sentinel ID: the host's replicas are removed, and it does not rejoin automatically.
pub(crate) const KEPT_OUT: u64 = 0;
/// Maximum members of a group, including those joining and leaving. The configuration allows 7
/// replicas.
pub(crate) const MEMBERS_MAX: usize = 64;

/// The members of a group and their hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Roster {
    /// The voters and learners.
    pub members: Members,
    /// The host of each member.
    pub hosts: BTreeMap<u64, HostName>,
    /// The ID for the next added replica.
    pub next_id: u64,
    /// Hosts whose replicas an operator removed. They do not rejoin automatically.
    pub kept_out: BTreeSet<HostName>,
}

impl Roster {
    /// Creates an empty roster, for a replica that is about to join a group.
    #[must_use]
    pub fn empty() -> Self {
        Self {
            members: Members {
                voters: Vec::new(),
                learners: Vec::new(),
                outgoing: Vec::new(),
                learners_next: Vec::new(),
                auto_leave: false,
            },
            hosts: BTreeMap::new(),
            next_id: 1,
            kept_out: BTreeSet::new(),
        }
    }

    /// Creates a group's initial roster: one replica per host, numbered in order from 1.
    #[must_use]
    pub fn first<'a>(hosts: impl IntoIterator<Item = &'a HostName>) -> Self {
        Self::from_number(1, hosts)
    }

    /// Creates an initial roster numbered from `first`.
    #[must_use]
    pub fn from_number<'a>(first: u64, hosts: impl IntoIterator<Item = &'a HostName>) -> Self {
        let mut roster = Self::empty();
        roster.next_id = first;
        for host in hosts {
            roster.members.voters.push(roster.next_id);
            roster.hosts.insert(roster.next_id, host.clone());
            roster.next_id += 1;
        }
        roster
    }

    /// Returns the group's founding.
    #[must_use]
    pub fn founding(&self) -> Founding {
        Founding::of(self.next_id)
    }

    /// Returns the ID of a host's newest replica.
    #[must_use]
    pub fn id_of(&self, host: &HostName) -> Option<u64> {
        let mut hosts = self.hosts.iter().rev();
        hosts.find(|(_, known)| *known == host).map(|(id, _)| *id)
    }

    /// Whether `id` is a member of any kind.
    #[must_use]
    pub fn has(&self, id: u64) -> bool {
        self.all().any(|member| member == id)
    }

    /// Whether `id` is a former member. False for an ID that this roster has not assigned yet.
    #[must_use]
    pub fn has_lost(&self, id: u64) -> bool {
        id < self.next_id && !self.has(id) && !self.hosts.is_empty()
    }

    /// Whether `id` is the only voter.
    #[must_use]
    pub fn is_alone(&self, id: u64) -> bool {
        self.members.voters == [id] && self.members.outgoing.is_empty()
    }

    /// Whether the group is in joint consensus, which requires two majorities during a membership
    /// change.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.members.outgoing.is_empty()
    }

    fn all(&self) -> impl Iterator<Item = u64> + '_ {
        let Members {
            voters,
            learners,
            outgoing,
            learners_next,
            auto_leave: _,
        } = &self.members;
        let lists = [voters, learners, outgoing, learners_next];
        lists.into_iter().flatten().copied()
    }

    /// Applies a change: the new members, and the hosts of the added ones.
    ///
    /// # Errors
    /// [`InvalidRecord`] if `added` was not produced by [`added`].
    pub fn change(&mut self, members: Members, added: Bytes) -> Result<(), InvalidRecord> {
        let mut reader = Reader::new(added);
        while !reader.is_at_end() {
            let (id, host) = read_host(&mut reader)?;
            if id == KEPT_OUT {
                self.kept_out.insert(host);
                continue;
            }
            self.kept_out.remove(&host);
            self.next_id = self.next_id.max(id + 1);
            self.hosts.insert(id, host);
        }
        self.members = members;
        let here: Vec<u64> = self.all().collect();
        self.hosts.retain(|id, _| here.contains(id));
        Ok(())
    }

    /// Encodes the roster for storage.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut writer = Writer::with_capacity(64);
        writer.byte(FORMAT);
        let members = &self.members;
        for list in [
            &members.voters,
            &members.learners,
            &members.outgoing,
            &members.learners_next,
        ] {
            writer.number(list.len() as u64);
            for id in list {
                writer.number(*id);
            }
        }
        writer.byte(u8::from(members.auto_leave));
        writer.number(self.next_id);
        writer.number(self.hosts.len() as u64);
        for (id, host) in &self.hosts {
            write_host(&mut writer, *id, host);
        }
        writer.number(self.kept_out.len() as u64);
        for host in &self.kept_out {
            write_host(&mut writer, KEPT_OUT, host);
        }
        writer.finish()
    }

    /// Decodes the output of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    /// [`InvalidRecord`] if the input is not a valid roster.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, InvalidRecord> {
        let mut reader = Reader::new(bytes);
        if reader.byte()? != FORMAT {
            return Err(InvalidRecord);
        }
        let mut list = || -> Result<Vec<u64>, InvalidRecord> {
            let count = read_count(&mut reader)?;
            (0..count).map(|_| reader.number()).collect()
        };
        let (voters, learners, outgoing, learners_next) = (list()?, list()?, list()?, list()?);
        let auto_leave = match reader.byte()? {
            0 => false,
            1 => true,
            _ => return Err(InvalidRecord),
        };
        let next_id = reader.number()?;
        let count = read_count(&mut reader)?;
        let hosts = (0..count).map(|_| read_host(&mut reader));
        let hosts = hosts.collect::<Result<_, _>>()?;
        let count = read_count(&mut reader)?;
        let kept_out = (0..count).map(|_| Ok(read_host(&mut reader)?.1));
        let kept_out = kept_out.collect::<Result<_, _>>()?;
        if !reader.is_at_end() {
            return Err(InvalidRecord);
        }
        Ok(Self {
            members: Members {
                voters,
                learners,
                outgoing,
                learners_next,
                auto_leave,
            },
            hosts,
            next_id,
            kept_out,
        })
    }
}

/// Encodes the hosts of added members as the context of a change. The ID [`KEPT_OUT`] marks a host
/// that must not rejoin.
#[must_use]
pub fn added<'a>(hosts: impl IntoIterator<Item = (u64, &'a HostName)>) -> Bytes {
    let mut writer = Writer::default();
    for (id, host) in hosts {
        write_host(&mut writer, id, host);
    }
    writer.finish()
}

fn write_host(writer: &mut Writer, id: u64, host: &HostName) {
    writer.number(id);
    writer.text(host.as_str());
}

fn read_count(reader: &mut Reader) -> Result<usize, InvalidRecord> {
    let count = usize::try_from(reader.number()?).map_err(|_| InvalidRecord)?;
    if count > MEMBERS_MAX {
        return Err(InvalidRecord);
    }
    Ok(count)
}

fn read_host(reader: &mut Reader) -> Result<(u64, HostName), InvalidRecord> {
    let id = reader.number()?;
    let name = reader.text()?;
    let name = std::str::from_utf8(&name).map_err(|_| InvalidRecord)?;
    Ok((id, name.parse().map_err(|_| InvalidRecord)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(name: &str) -> HostName {
        name.parse().unwrap()
    }

    fn roster() -> Roster {
        Roster::first([&host("alpha"), &host("beta"), &host("gamma")])
    }

    #[test]
    fn a_roster_is_read_as_it_was_written_and_not_if_it_is_cut_short() {
        let mut roster = roster();
        roster.kept_out.insert(host("delta"));
        let bytes = roster.to_bytes();
        assert_eq!(Roster::from_bytes(bytes.clone()), Ok(roster));
        for length in 0..bytes.len() {
            assert_eq!(
                Roster::from_bytes(bytes.slice(..length)),
                Err(InvalidRecord),
                "{length}"
            );
        }
    }

    #[test]
    fn a_host_that_comes_back_without_its_disk_has_a_new_number() {
        let mut roster = roster();
        let new = roster.next_id;
        let mut members = roster.members.clone();
        members.learners.push(new);
        let beta = host("beta");
        roster.change(members, added([(new, &beta)])).unwrap();
        assert_eq!(roster.id_of(&beta), Some(4));
        let mut members = roster.members.clone();
        members.voters = vec![1, 3, 4];
        members.learners.clear();
        roster.change(members, Bytes::new()).unwrap();
        assert_eq!(roster.hosts.keys().copied().collect::<Vec<_>>(), [1, 3, 4]);
        assert_eq!(roster.next_id, 5);
    }

    #[test]
    fn a_host_that_was_removed_stays_out_until_it_is_added_again() {
        let (mut roster, beta) = (roster(), host("beta"));
        let mut members = roster.members.clone();
        members.voters = vec![1, 3];
        roster
            .change(members.clone(), added([(KEPT_OUT, &beta)]))
            .unwrap();
        assert!(roster.has_lost(2) && !roster.has_lost(3) && !roster.has_lost(4));
        assert!(roster.kept_out.contains(&beta));
        members.learners.push(4);
        roster.change(members, added([(4, &beta)])).unwrap();
        assert!(roster.kept_out.is_empty() && !roster.has_lost(4));
    }

    #[test]
    fn a_member_is_alone_only_if_no_other_majority_counts() {
        let mut roster = Roster::first([&host("alpha")]);
        assert!(roster.is_alone(1));
        roster.members.outgoing = vec![2];
        assert!(!roster.is_alone(1) && roster.is_joint());
    }
}
