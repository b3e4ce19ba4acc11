//! Tests of commands that are staged over several entries.

use super::*;
use crate::chunks;
use crate::entry::Entry;
use crate::roster::Roster;
use crate::wit::{self, MessageKind};
use bookshop_config::HostName;
use bookshop_storage::state::{Fold, HeldView};

const VALUE_BYTES: usize = 100_000;
const VALUES: usize = 60;

impl Host {
    fn large() -> Self {
        let mut host = Self::new();
        host.writes_bytes_max = 8 << 20;
        host.allow_staging();
        host
    }

    fn allow_staging(&mut self) {
        let chunk_bytes = chunks::size_for(self.writes_bytes_max);
        self.group.set_chunk_bytes(chunk_bytes);
    }

    /// Runs a command that writes 6 MB.
    fn write_large(&mut self, id: u64) {
        self.command(id, session(id as u8, 1));
        self.run(&format!("command {id}"), fill);
    }

    fn commit_all(&mut self) {
        while self.group.is_busy() && self.job.is_none() {
            self.commit();
        }
    }

    /// Counts the committed pairs under a prefix.
    fn count(&self, prefix: u8) -> usize {
        let view = self.group.committed().0;
        view.scan(&[prefix], Some(&[prefix + 1]), false).count()
    }

    /// Returns the number of committed values and chunks.
    fn stored(&self) -> (usize, usize) {
        (self.count(b'd'), self.count(b'c'))
    }

    fn write_checkpoint(&mut self) {
        let (applied, layer) = self.group.freeze().expect("there is a state");
        let group = self.id();
        let fold = Fold {
            group,
            applied,
            layer,
        };
        self.store.fold(&[fold]).expect("room");
    }

    fn finish_checkpoint(&mut self) {
        let base = self.store.base(self.id()).expect("readable");
        self.group.folded(base);
    }

    fn set_members(&mut self, own: u64, names: &[&str]) {
        let hosts: Vec<HostName> = names.iter().map(|it| it.parse().expect("a name")).collect();
        self.group.set_members(own, &Roster::first(&hosts));
    }

    /// Delivers a response from a member that runs this binary or an older one.
    fn hear(&mut self, from: u64, is_current: bool) {
        let mut response = raft_message(MessageKind::HeartbeatResponse, from, 1);
        if is_current {
            response = self.group.outgoing(response).expect("it has no entries");
        }
        self.group.hear(&response);
        self.pass(100);
    }

    #[track_caller]
    fn check_outdated(&mut self, name: &str) {
        let told = self.told.pop().expect("a response");
        assert!(told.contains("Outdated") && told.contains(name), "{told}");
        assert!(self.log.iter().all(|(_, entry)| entry.first() != Some(&2)));
    }
}

fn fill(work: &mut CallTransaction) {
    for number in 0..VALUES {
        let key = format!("k{number}");
        work.set(key.as_bytes(), vec![b'v'; VALUE_BYTES])
            .expect("room");
    }
}

fn raft_message(kind: MessageKind, from: u64, to: u64) -> wit::Message {
    wit::Message {
        kind,
        to,
        from,
        term: 1,
        log_term: 0,
        index: 0,
        commit: 0,
        commit_term: 0,
        reject: false,
        reject_hint: 0,
        request_snapshot: 0,
        priority: 0,
        context: Vec::new(),
        entries: Vec::new(),
        snapshot: None,
    }
}

#[test]
fn a_large_command_takes_effect_at_once_and_other_jobs_wait() {
    let mut host = Host::large();
    host.command(1, session(1, 1));
    host.run("command 1", |work| {
        fill(work);
        work.set_timer("t".into(), 5_000, vec![]).expect("room");
        work.send(message("m")).expect("room");
    });
    host.command(2, None);
    while host.told.is_empty() {
        assert!(host.group.pending_bytes < 2 << 20);
        assert!(host.job.is_none() && host.sent.is_empty());
        assert_eq!(host.count(b'd'), 0);
        host.commit();
    }
    host.check_told(&["1: own"]);
    assert_eq!((host.stored(), host.sent.len()), ((VALUES, 0), 1));
    let formats: Vec<u8> = host.log.iter().map(|(_, entry)| entry[0]).collect();
    assert_eq!(formats, [[1; 12].as_slice(), &[2]].concat());
    host.run("command 2", |work| {
        assert!(work.get(b"k59").expect("readable").is_some());
    });
    host.command(3, session(1, 1));
    host.check_told(&["2: own", "3: b\"answer of command 1\""]);
    host.pass(5_000);
    host.run("timer t", fill);
    host.commit_all();
    assert_eq!(host.group.unfinished(), (1, 0));
}

#[test]
fn a_replica_may_checkpoint_and_restart_after_any_entry() {
    let mut leader = Host::large();
    leader.write_large(1);
    leader.commit_all();
    let hash = |host: &Host| {
        let mut hash = HeldView::in_memory(host.group.committed().0.clone(), 0).hash();
        std::iter::repeat_with(|| hash.advance(100).expect("readable")).find_map(|hash| hash)
    };
    // The last entry has index 13.
    for (at, restarts) in [(2, true), (11, true), (12, true), (2, false), (12, false)] {
        let mut follower = Host::new();
        follower.step(Event::Follows);
        for (index, entry) in leader.log.clone() {
            follower.log.push((index, entry));
            follower.commit();
            if index == at {
                follower.write_checkpoint();
                if restarts {
                    let base = View::new(follower.store.base(follower.id()).expect("readable"));
                    follower.group = Group::recover(options(), base, at).expect("recoverable");
                }
            } else if index == at + 1 && !restarts {
                follower.finish_checkpoint();
            }
        }
        assert_eq!(hash(&follower), hash(&leader), "{at} {restarts}");
        follower.write_checkpoint();
        follower.restart();
        assert_eq!(hash(&follower), hash(&leader), "{at} {restarts}");
    }
}

#[track_caller]
fn check_interrupted(interrupt: impl FnOnce(&mut Host), expected: &[&str]) {
    let mut host = Host::large();
    host.write_large(1);
    host.commit();
    assert_ne!(host.count(b'c'), 0);
    interrupt(&mut host);
    host.check_told(expected);
    host.commit_all();
    assert_eq!(host.stored(), (0, 0));
    host.allow_staging();
    host.write_large(1);
    host.commit_all();
    host.check_told(&["1: own"]);
    assert_eq!(host.stored(), (VALUES, 0));
}

#[test]
fn an_interrupted_command_has_no_effect_and_leaves_nothing() {
    let depose = |host: &mut Host| {
        host.step(Event::Follows);
        host.commit();
        host.step(Event::Leads);
    };
    check_interrupted(depose, &["1: NotLeading"]);
    let refuse = |host: &mut Host| {
        let (index, _) = host.log.pop().expect("an uncommitted chunk");
        host.step(Event::Refused(index));
    };
    check_interrupted(refuse, &["1: NotLeading"]);
    let fill_disk = |host: &mut Host| {
        host.group.set_full(true);
        host.step(Event::Tick);
        host.group.set_full(false);
    };
    check_interrupted(fill_disk, &["1: DiskFull"]);
    let restore = |host: &mut Host| {
        host.write_checkpoint();
        let applied = host.group.committed().2;
        host.log.retain(|(index, _)| *index <= applied);
        host.restart();
    };
    check_interrupted(restore, &[]);
}

#[test]
fn a_leadership_transfer_does_not_wait_for_the_remaining_chunks() {
    let mut host = Host::large();
    host.write_large(1);
    host.group.set_closing(true);
    host.commit();
    assert!(!host.group.is_busy());
    host.group.set_closing(false);
    host.step(Event::Tick);
    host.commit_all();
    host.check_told(&["1: own"]);
}

#[test]
fn a_large_command_needs_every_member_and_a_later_leader_knows_them() {
    let mut host = Host::large();
    let names = ["alpha", "beta", "gamma"];
    host.set_members(1, &names);
    host.hear(2, true);
    host.hear(3, false);
    host.commit_all();
    host.write_large(1);
    host.check_outdated("gamma");
    host.hear(3, true);
    host.commit_all();
    host.write_checkpoint();
    host.restart();
    host.allow_staging();
    host.set_members(2, &names);
    host.write_large(1);
    host.commit_all();
    host.check_told(&["1: own"]);
}

#[test]
fn a_member_that_joins_during_staging_must_read_the_last_entry() {
    let mut host = Host::large();
    host.set_members(1, &["alpha"]);
    host.write_large(1);
    host.log.push((host.group.reserve(), Bytes::new()));
    host.commit();
    host.set_members(1, &["alpha", "beta"]);
    host.commit_all();
    host.check_outdated("beta");
    assert_eq!(host.stored(), (0, 0));
}

#[test]
fn a_member_that_returns_with_an_older_binary_gets_only_entries_that_it_reads() {
    let mut host = Host::large();
    host.set_members(1, &["alpha", "beta"]);
    host.hear(2, true);
    host.commit_all();
    let sent = |host: &Host, chunks: &[u64]| {
        let entry = |chunks: &u64| {
            let (chunks, plain) = (*chunks, Entry::internal(0, Vec::new()));
            wit::Entry {
                index: 0,
                term: 1,
                kind: wit::EntryKind::Normal,
                data: Entry { chunks, ..plain }.to_bytes().into(),
            }
        };
        let mut append = raft_message(MessageKind::Append, 1, 2);
        append.entries = chunks.iter().map(entry).collect();
        host.group.outgoing(append).map(|it| it.entries.len())
    };
    assert_eq!(sent(&host, &[0, 5, 0]), Some(3));
    host.group.reconnect(2);
    assert_eq!(sent(&host, &[0, 5, 0]), Some(1));
    host.hear(2, false);
    assert_eq!(sent(&host, &[5, 0]), None);
    let warning = host.group.take_warning().expect("a warning");
    assert!(warning.ends_with("upgrade beta"), "{warning}");
    host.commit_all();
    host.group.reconnect(2);
    host.write_large(1);
    host.check_outdated("beta");
}

#[test]
fn commands_wait_for_a_checkpoint_that_has_fallen_behind() {
    let mut host = Host::large();
    host.group.set_checkpoint_bytes(5 << 20);
    host.write_large(1);
    host.commit_all();
    host.write_checkpoint();
    for id in 2..=4 {
        host.write_large(id);
        host.commit_all();
    }
    host.command(5, None);
    assert!(host.job.is_none());
    host.finish_checkpoint();
    host.pass(0);
    host.set("command 5", "a", "1");
}

#[test]
fn a_checkpoint_during_a_large_command_frees_the_earlier_writes() {
    for is_finished_early in [false, true] {
        let mut host = Host::large();
        host.command(1, None);
        host.set("command 1", "earlier", "1");
        host.commit();
        host.write_large(2);
        host.commit();
        host.write_checkpoint();
        if is_finished_early {
            host.finish_checkpoint();
        }
        host.commit_all();
        assert_eq!(host.stored(), (VALUES + 1, 0));
        host.finish_checkpoint();
        assert_eq!(host.stored(), (VALUES + 1, 0));
        let recent = host.group.committed().0.recent();
        assert_eq!(recent.keys().filter(|key| key[0] == b'd').count(), VALUES);
    }
}
