//! Seeded sequences of operator actions on real hosts, checked against a model after every action.
//!
//! The model demands one founding and one leader per group, every acknowledged write, and no key or
//! replica of anything that was removed. `BOOKSHOP_SEQUENCE_SEEDS=17..18` repeats a seed. A seed
//! fixes the actions; the timing varies.

use super::operator::{LEDGER, Layout, Operator, groups, on, until};
use crate::replication::group_fixture::HOSTS;
use crate::support::cluster::is_everything_tried;
use bookshop_simulator::Random;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Mutex;

mod actions;

const NAMES: [&str; 3] = ["carts", "users", LEDGER];
const ACTIONS: usize = 8;
const PARTITIONS_MAX: usize = 4;
/// Number of seeds that run concurrently. They mostly wait for restarts and elections.
const WORKERS: usize = 6;

/// The model's view of a store or of the ledger.
#[derive(Debug, Clone, Default)]
struct Contents {
    acknowledged: BTreeSet<String>,
    /// Unacknowledged writes, which may or may not have taken effect.
    unanswered: BTreeSet<String>,
    /// Whether founding it, or finishing a move, needs the host that is down.
    is_suspended: bool,
}

struct Backup {
    file: PathBuf,
    layout: Layout,
    contents: BTreeMap<&'static str, Contents>,
}

struct Sequence {
    seed: u64,
    random: Random,
    operator: Operator,
    layout: Layout,
    contents: BTreeMap<&'static str, Contents>,
    /// Every layout so far, for use as stale cluster files.
    history: Vec<Layout>,
    backup: Option<Backup>,
    down: Option<&'static str>,
    version: u8,
    written: Cell<u32>,
}

#[test]
fn sequences_of_operator_actions_lose_nothing_and_bring_nothing_back() {
    let seeds = Mutex::new(seeds());
    let next = || seeds.lock().expect("lock poisoned").next();
    let work = || {
        let has_failed = |seed: &u64| std::panic::catch_unwind(|| play(*seed)).is_err();
        std::iter::from_fn(next)
            .filter(has_failed)
            .collect::<Vec<u64>>()
    };
    let failed: Vec<u64> = std::thread::scope(|scope| {
        let workers = [(); WORKERS].map(|()| scope.spawn(work));
        workers
            .into_iter()
            .flat_map(|it| it.join().expect("worker should catch panics"))
            .collect()
    });
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("BOOKSHOP_SEQUENCE_SEEDS") else {
        return if is_everything_tried() { 0..200 } else { 0..3 };
    };
    let range = text
        .split_once("..")
        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.expect("BOOKSHOP_SEQUENCE_SEEDS should be a range, such as 0..200")
}

#[tokio::main(flavor = "current_thread")]
async fn play(seed: u64) {
    let mut sequence = Sequence {
        seed,
        random: Random::new(seed),
        operator: Operator::prepare(true),
        layout: Layout::new(),
        contents: BTreeMap::new(),
        history: Vec::new(),
        backup: None,
        down: None,
        version: 0,
        written: Cell::new(0),
    };
    let absent = sequence.pick(&NAMES);
    for name in NAMES.into_iter().filter(|name| *name != absent) {
        sequence.layout = sequence.with_new(name);
        sequence.contents.insert(name, Contents::default());
    }
    sequence.history.push(sequence.layout.clone());
    sequence.say(&format!(
        "start in {}",
        sequence.operator.path("").display()
    ));
    sequence.operator.launch_all(&sequence.layout).await;
    sequence.check().await;
    for _ in 0..ACTIONS {
        while !sequence.act().await {}
        sequence.check().await;
    }
    if let Some(host) = sequence.down {
        sequence.bring_back(host).await;
        sequence.check().await;
    }
    println!("seed {seed}: passed");
    sequence.operator.hosts.stop_all().await;
}

impl Sequence {
    fn say(&self, action: &str) {
        let sections = self
            .layout
            .iter()
            .map(|(name, it)| format!("{name}×{} on {}", it.partitions, it.hosts.join("+")));
        println!(
            "seed {}: {action}; {}",
            self.seed,
            sections.collect::<Vec<_>>().join(", ")
        );
    }

    fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        among[self.random.below(among.len() as u64) as usize].clone()
    }

    /// Picks one host or all three, because the number of replicas must be odd.
    fn some_hosts(&mut self) -> Vec<&'static str> {
        let one = vec![self.pick(&HOSTS)];
        self.pick(&[one, HOSTS.to_vec()])
    }

    fn with_new(&mut self, name: &'static str) -> Layout {
        let mut section = on(&self.some_hosts());
        if name == LEDGER {
            (section.partitions, section.version) = (self.pick(&[1, 2, 3]), self.version);
        }
        let mut layout = self.layout.clone();
        layout.insert(name, section);
        layout
    }

    fn is_down_among(&self, hosts: &[&str]) -> bool {
        self.down.is_some_and(|host| hosts.contains(&host))
    }

    /// Returns the stores and services that must be available now.
    fn available(&self) -> Vec<&'static str> {
        let serves = |name: &&str| {
            let hosts = &self.layout[name].hosts;
            !self.contents[name].is_suspended && (hosts.len() == 3 || !self.is_down_among(hosts))
        };
        self.layout.keys().copied().filter(serves).collect()
    }

    fn next_key(&self) -> String {
        format!("key-{}", self.written.replace(self.written.get() + 1))
    }

    async fn write_through(&mut self, host: &str) {
        for name in self.available() {
            let key = self.next_key();
            self.operator.write(host, name, &key).await;
            self.contents
                .get_mut(name)
                .expect("name should be in the model")
                .acknowledged
                .insert(key);
        }
    }

    async fn check(&mut self) {
        if self.down.is_none() {
            self.operator.until_complete(&self.layout).await;
        }
        let up = self.operator.up();
        let host = self.pick(&up);
        self.write_through(host).await;
        for name in self.available() {
            let Contents {
                acknowledged,
                unanswered,
                ..
            } = &self.contents[name];
            for host in &up {
                let keys = self.operator.keys(host, name).await;
                let lost: Vec<_> = acknowledged.difference(&keys).collect();
                let is_known =
                    |key: &&String| acknowledged.contains(*key) || unanswered.contains(*key);
                let strays: Vec<_> = keys.iter().filter(|key| !is_known(key)).collect();
                assert!(
                    lost.is_empty() && strays.is_empty(),
                    "seed {}: {name} through {host} lost {lost:?}, and has {strays:?}",
                    self.seed
                );
            }
            // Further partitions are founded only when all of their hosts are up.
            let founded = if self.is_down_among(&self.layout[name].hosts) {
                1
            } else {
                PARTITIONS_MAX
            };
            for group in groups(name, &self.layout[name]).iter().take(founded) {
                self.operator.until_one_leader(group).await;
            }
        }
        let what = format!(
            "seed {}: every group has one founding, and removed replicas are gone",
            self.seed
        );
        until(&what, async || {
            self.are_replicas_right(&up).await.then_some(())
        })
        .await;
    }

    async fn are_replicas_right(&self, up: &[&str]) -> bool {
        let mut seen = BTreeMap::new();
        for host in up {
            for (group, founding) in self.operator.foundings(host).await {
                let name = group
                    .split(':')
                    .next()
                    .expect("split should yield a first part");
                let is_placed = self
                    .layout
                    .get(name)
                    .is_some_and(|it| it.hosts.contains(host) || self.contents[name].is_suspended);
                if (name != "control" && !is_placed)
                    || *seen.entry(group.clone()).or_insert(founding.clone()) != founding
                {
                    return false;
                }
            }
        }
        true
    }
}
