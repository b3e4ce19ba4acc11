//! Tests that a slow disk bounds a replica's memory. Three replicas run real Raft in virtual time.

use crate::backlog::{self, LogWrite};
use crate::consensus::{Engines, Instance};
use bookshop_config::HostName;
use bookshop_os::clock::cluster::Confirmation;
use bookshop_os::fake::disk::SimDisk;
use bookshop_replica::event::{Action, CommandId, Event, Outcome};
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::member::{self, Boot, Input, LogRetention, Member, Output, Save, Timing};
use bookshop_replica::roster::Roster;
use bookshop_replica::sessions::Bounds;
use bookshop_replica::time::ClockReading;
use bookshop_replica::transaction::Effects;
use bookshop_replica::{chunks, group};
use bookshop_storage::state::{Fold, GroupId, Store, View};
use bookshop_storage::wal::{self, Log};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const MIB: usize = 1 << 20;
const CHECKPOINT_BYTES: usize = 2 * MIB;
const KEPT: LogRetention = LogRetention {
    in_memory: MIB,
    in_log: 0,
};
/// Each command writes half a mebibyte.
const COMMANDS: u64 = 80;

struct Host {
    name: HostName,
    member: Member<Instance>,
    outputs: Vec<Output>,
    inbox: VecDeque<Input>,
    store: Store,
    group: GroupId,
    log: Log,
    fold: Option<Fold>,
    saves: Vec<Save>,
    stalls_checkpoint: bool,
    stalls_log: bool,
    /// The peak size of the entries in memory.
    peak_bytes: usize,
}

impl Host {
    fn start(id: u64, roster: &Roster, now: ClockReading) -> Self {
        let disk = SimDisk::new(id);
        let store = Store::open(&disk, Path::new("state")).unwrap();
        let group = store.register("books").unwrap();
        let options = wal::Options {
            segment_bytes: 4 << 20,
            ..wal::Options::default()
        };
        let opened = Log::open(Arc::new(disk), Path::new("log"), &options, &[], &mut |_| {});
        let boot = Boot {
            options: group::Options {
                name: "books".into(),
                sessions: Bounds {
                    age_ms: 1,
                    bytes: 1,
                },
                mutant: None,
            },
            identity: Identity::first("books", id, roster.clone(), Birth::Started),
            view: View::new(store.base(group).unwrap()),
            applied: 0,
            records: Vec::new(),
            timing: Timing {
                heartbeat: Duration::from_millis(20),
                election: Duration::from_millis(200),
                lease: member::LeasePolicy::default(),
            },
            seed: id,
        };
        let (engines, mut outputs) = (Engines::new().unwrap(), Vec::new());
        let start = |window, boot: &_| engines.start(window, boot);
        let mut member = Member::start(boot, now, start, &mut outputs).unwrap();
        member
            .group_mut()
            .set_chunk_bytes(chunks::size_for(1 << 26));
        member.group_mut().set_checkpoint_bytes(CHECKPOINT_BYTES);
        Self {
            name: roster.hosts[&id].clone(),
            member,
            outputs,
            inbox: VecDeque::new(),
            store,
            group,
            log: opened.unwrap().0,
            fold: None,
            saves: Vec::new(),
            stalls_checkpoint: false,
            stalls_log: false,
            peak_bytes: 0,
        }
    }

    fn write_log(&mut self) {
        for save in std::mem::take(&mut self.saves) {
            self.inbox.push_back(Input::Persisted(save.token));
            let written = backlog::write(save, |piece| match piece {
                LogWrite::Entry(index, record) => {
                    self.log.append(0, index, record).unwrap();
                    self.log.sync().map(|()| true)
                }
                LogWrite::Identity(_) | LogWrite::Restart(_) => Ok(true),
            });
            written.unwrap();
        }
    }

    fn checkpoint(&mut self) {
        if self.fold.is_none() && self.member.group().needs_checkpoint() {
            let (applied, layer) = self.member.group_mut().freeze().unwrap();
            self.fold = Some(Fold {
                group: self.group,
                applied,
                layer,
            });
        }
        let Some(fold) = self.fold.take_if(|_| !self.stalls_checkpoint) else {
            return;
        };
        let (folded, member) = (fold.applied, &mut self.member);
        self.store.fold(&[fold]).unwrap();
        let base = self.store.base(self.group).unwrap();
        member.group_mut().folded(base);
        let (through, _) = match member.has_laggard(KEPT) {
            true => member.compact_for_laggard(folded, KEPT, self.log.excerpt(0, 99), 128 * MIB),
            false => member.compact(folded, KEPT),
        };
        self.log.compact(0, through);
    }

    fn applied(&self) -> u64 {
        self.member.group().committed().2
    }
}

struct Cluster {
    hosts: Vec<Host>,
    now: ClockReading,
    answers: u64,
    /// The most bytes of entries that were on their way to one host.
    peak_sent_bytes: usize,
}

impl Cluster {
    /// Starts three hosts, of which the first is the leader.
    fn start() -> Self {
        let names = ["alpha", "beta", "gamma"].map(|it| it.parse::<HostName>().unwrap());
        let now = ClockReading {
            monotonic: Duration::from_secs(1),
            wall_ms: 1,
            confirmation: Confirmation::Confirmed,
        };
        let hosts = (1..=3).map(|id| Host::start(id, &Roster::first(&names), now));
        let mut cluster = Self {
            hosts: hosts.collect(),
            now,
            answers: 0,
            peak_sent_bytes: 0,
        };
        cluster.pass(1_000);
        let hosts = &mut cluster.hosts;
        hosts.sort_by_key(|host| !host.member.group().serves());
        cluster
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms {
            self.now.monotonic += Duration::from_millis(1);
            (0..self.hosts.len()).for_each(|host| self.turn(host));
        }
    }

    fn turn(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        let mut received_bytes = 0;
        // Like a real host, it takes about a mebibyte per step.
        while received_bytes < MIB
            && let Some(input) = host.inbox.pop_front()
        {
            received_bytes += entry_bytes(&input);
            let taken = host.member.take(self.now, input, &mut host.outputs);
            taken.unwrap();
        }
        host.member.turn(self.now, &mut host.outputs).unwrap();
        host.peak_bytes = host.peak_bytes.max(host.member.window().bytes());
        for output in std::mem::take(&mut host.outputs) {
            self.perform(at, output);
        }
        let host = &mut self.hosts[at];
        if !host.stalls_log {
            host.write_log();
        }
        host.checkpoint();
    }

    fn perform(&mut self, at: usize, output: Output) {
        let (from, host) = (self.hosts[at].name.clone(), &mut self.hosts[at]);
        assert!(!matches!(output, Output::Fetch { .. } | Output::Failed(_)));
        if let Output::Save(save) = output {
            host.saves.push(save);
        } else if let Output::Group(Action::Run { time_ms, .. }) = output {
            let value = time_ms.to_be_bytes().repeat(MIB / 16);
            let outcome = Outcome::Done {
                effects: Effects {
                    writes: vec![("dkey".into(), Some(value.into()))],
                    ..Effects::default()
                },
                answer: None,
                version: [0; 8],
            };
            host.inbox.push_back(Input::Group(Event::Ran(outcome)));
        } else if let Output::Group(Action::Answer { .. }) = output {
            self.answers += 1;
        } else if let Output::Send { to, message } = output
            && let Some(to) = self.hosts.iter_mut().find(|host| host.name == to)
        {
            to.inbox.push_back(Input::Message(from, message));
            let sent_bytes = to.inbox.iter().map(entry_bytes).sum();
            self.peak_sent_bytes = self.peak_sent_bytes.max(sent_bytes);
        }
    }

    /// Queues the commands, and waits for several election timeouts.
    fn write(&mut self) {
        let command = |id| {
            Input::Group(Event::Command {
                id: CommandId(id),
                key: None,
                slice: None,
            })
        };
        self.hosts[0].inbox.extend((0..COMMANDS).map(command));
        self.pass(1_000);
    }

    fn terms(&self) -> Vec<u64> {
        let hosts = self.hosts.iter();
        hosts.map(|host| host.member.standing().term).collect()
    }

    /// Ends the stalls, and checks that every replica gets all commands from the log.
    fn check_recovery(&mut self) {
        let terms = self.terms();
        for host in &mut self.hosts {
            (host.stalls_checkpoint, host.stalls_log) = (false, false);
        }
        self.pass(1_000);
        assert_eq!((self.answers, self.terms()), (COMMANDS, terms));
        let state = |host: &Host| {
            let (view, _, index) = host.member.group().committed();
            (index, view.get(b"dkey").unwrap())
        };
        let expected = state(&self.hosts[0]);
        assert!(self.hosts.iter().all(|host| state(host) == expected));
    }

    #[track_caller]
    fn check_peak(&self, host: usize, mib_max: usize) {
        let mib = self.hosts[host].peak_bytes / MIB;
        assert!(mib <= mib_max, "host {host} held {mib} MiB");
    }
}

fn entry_bytes(input: &Input) -> usize {
    let Input::Message(_, message) = input else {
        return 0;
    };
    message.entries.iter().map(|entry| entry.data.len()).sum()
}

#[test]
fn a_follower_with_a_slow_checkpoint_falls_behind_and_catches_up_from_the_leaders_log() {
    let mut cluster = Cluster::start();
    cluster.hosts[2].stalls_checkpoint = true;
    cluster.write();
    assert_eq!(cluster.answers, COMMANDS);
    cluster.check_recovery();
    cluster.check_peak(2, 28);
    cluster.check_peak(0, 8);
    assert!(cluster.peak_sent_bytes <= 9 * MIB);
}

#[test]
fn a_follower_with_a_slow_log_queues_little_for_it() {
    let mut cluster = Cluster::start();
    cluster.hosts[2].stalls_log = true;
    cluster.write();
    assert_eq!(cluster.answers, COMMANDS);
    cluster.check_peak(2, 10);
    cluster.check_recovery();
    assert!(cluster.peak_sent_bytes <= 9 * MIB);
}

#[test]
fn commands_wait_for_a_majority_with_slow_checkpoints_without_an_election() {
    let mut cluster = Cluster::start();
    let terms = cluster.terms();
    cluster.hosts[1].stalls_checkpoint = true;
    cluster.hosts[2].stalls_checkpoint = true;
    cluster.write();
    assert!(cluster.answers < COMMANDS && cluster.terms() == terms);
    cluster.check_recovery();
    (0..3).for_each(|host| cluster.check_peak(host, 28));
}

#[test]
fn a_failover_does_not_wait_for_a_checkpoint() {
    let mut cluster = Cluster::start();
    cluster.hosts[1].stalls_checkpoint = true;
    cluster.hosts[2].stalls_checkpoint = true;
    cluster.write();
    let killed = cluster.hosts.remove(0);
    for host in &mut cluster.hosts {
        host.inbox.push_back(Input::PeerLost(killed.name.clone()));
    }
    cluster.pass(200);
    let hosts = &cluster.hosts;
    assert!(hosts.iter().any(|host| host.member.group().serves()));
    assert!(hosts.iter().all(|host| host.applied() > killed.applied()));
    (0..2).for_each(|host| cluster.check_peak(host, 28));
}
