//! Runs one simulation of hosts, clients, disks and the network, on one thread and on virtual time.
//!
//! It is a discrete-event loop: it takes the next event and executes it, which may schedule more.
//! Guests run in zero time. Two runs of one plan are identical, as their traces show. Clients and
//! faults run first. The faults then end, and the system must become quiescent.

use super::clients::Clients;
use super::events::{HostEvent, SimEvent};
use super::guests::Guests;
use super::history::{History, Origin};
use super::host::{self, HOSTS_MAX, SimHost};
use super::invariants::{Invariants, disk_usage};
use super::network::Network;
use super::observations::PendingReads;
use super::phase::Phase;
use super::plan::{Plan, Report, Violation};
use super::story::Story;
use super::swarm::Swarm;
use super::timeline::{ScheduledEvent, Timeline};
use super::workload::Workload;
use bookshop_config::HostName;
use bookshop_os::fake::random::Random;
use bookshop_storage::state::GroupId;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// The time limit for becoming quiescent. Message retries back off up to a minute, so a few of them
/// must fit.
const SETTLING_MAX: Duration = Duration::from_secs(900);
/// Calls without a response by this time count as stuck.
const WORK_MAX: Duration = Duration::from_secs(600);

/// When disks may fill up, the probability per thousand that a disk is copy-on-write.
const COPIES_ON_WRITE: u32 = 300;

/// The reason a step was cut short.
pub(super) enum Stop {
    /// The host crashed.
    Ended,
    /// An invariant was violated.
    Violated(String),
}

pub(super) type Step = Result<(), Stop>;

/// One simulation.
pub struct World<'a> {
    pub(super) plan: &'a Plan,
    pub(super) swarm: Swarm,
    pub(super) guests: &'a Guests,
    pub(super) workload: &'a mut dyn Workload,
    pub(super) random: Random,
    pub(super) timeline: Timeline,
    pub(super) phase: Phase,
    pub(super) hosts: Vec<SimHost>,
    pub(super) names: Vec<HostName>,
    pub(super) network: Network,
    pub(super) clients: Clients,
    pub(super) histories: BTreeMap<GroupId, (String, History)>,
    pub(super) invariants: Invariants,
    pub(super) report: Report,
    /// The origins of entries, by group, index and term.
    pub(super) origins: BTreeMap<(GroupId, u64, u64), Origin>,
    pub(super) looks: PendingReads,
    /// Services with an active new version.
    pub(super) upgrading: BTreeSet<&'static str>,
    story: Story,
}

impl<'a> World<'a> {
    /// Runs a plan.
    ///
    /// # Errors
    /// An invariant was violated.
    ///
    /// # Panics
    /// If the plan has no hosts, or more than can be simulated.
    pub fn run(
        guests: &'a Guests,
        plan: &'a Plan,
        workload: &'a mut dyn Workload,
    ) -> Result<Report, Box<Violation>> {
        assert!(
            (1..=HOSTS_MAX).contains(&plan.hosts),
            "1 to {HOSTS_MAX} hosts"
        );
        let mut random = Random::new(plan.seed);
        let swarm = Swarm::of(plan, &mut random);
        let timeline = Timeline::default();
        let true_us = timeline.true_us();
        let services = workload.services();
        let hosts = (0..plan.hosts)
            .map(|number| SimHost::new(number, guests, services, true_us, &swarm, &mut random))
            .collect();
        let network = Network::new(plan.hosts, swarm.links, random.next());
        let mut world = World {
            plan,
            swarm,
            guests,
            workload,
            random,
            timeline,
            phase: Phase::new(plan.calls),
            hosts,
            names: (0..plan.hosts).map(host::name).collect(),
            network,
            clients: Clients::new(plan.clients),
            histories: BTreeMap::new(),
            invariants: Invariants::default(),
            report: Report::default(),
            origins: BTreeMap::new(),
            looks: PendingReads::default(),
            upgrading: BTreeSet::new(),
            story: Story::new(plan.story_lines_max),
        };
        // A host panic is a violation like any other, and is reported in the same way.
        let ran = catch_unwind(AssertUnwindSafe(|| {
            world.prepare();
            world.work()
        }));
        let ran = ran
            .unwrap_or_else(|panic| violated(format!("a host panicked: {}", text(panic.as_ref()))));
        world.report.virtual_time = world.timeline.now();
        for host in 0..world.hosts.len() {
            let disk = &world.hosts[host].disk;
            let numbers = [disk.trace(), disk.operations()];
            world.trace(&numbers);
        }
        let story = world.story.into_lines();
        match ran {
            Ok(()) | Err(Stop::Ended) => Ok(Report {
                story,
                ..world.report
            }),
            Err(Stop::Violated(what)) => Err(Box::new(Violation {
                seed: plan.seed,
                at: world.timeline.now(),
                what,
                story,
            })),
        }
    }

    fn prepare(&mut self) {
        self.tell(|| "the simulation begins".into());
        let swarm = self.swarm;
        self.tell(|| format!("{swarm:?}"));
        self.set_disk_faults(true);
        let mut kinds = Random::new(!self.plan.seed);
        for host in 0..self.hosts.len() {
            if self.plan.faults.full && kinds.chance(COPIES_ON_WRITE) {
                self.hosts[host].disk.copy_on_write();
            }
            self.hosts[host].mutate_sql(self.plan.mutant);
            self.soon_on(host, 2_000, HostEvent::Start);
            self.soon_on(host, 300_000, HostEvent::Checkpoint);
        }
        for client in 0..self.plan.clients {
            self.soon(50_000, SimEvent::Client(client));
        }
        self.begin_faults();
        self.begin_moves();
        self.timeline.after(WORK_MAX, SimEvent::Endless);
    }

    fn work(&mut self) -> Step {
        while let Some((at, scheduled)) = self.timeline.pop() {
            if self.report.found_damage {
                return Ok(());
            }
            self.timeline.advance(at);
            let now = self.timeline.now();
            if self.phase.advance(now, self.clients.are_idle()) {
                self.settle_down();
            }
            if self.phase.may_finish(now) && self.is_quiet() {
                return self.finish();
            }
            self.happen(scheduled)?;
            if now > Duration::from_secs(60 * 60 * 24) {
                return violated("the simulation does not terminate");
            }
        }
        violated("no events remain, but work is still unfinished")
    }

    fn happen(&mut self, scheduled: ScheduledEvent) -> Step {
        let now = self.timeline.now();
        match scheduled {
            ScheduledEvent::Anywhere(happening) => {
                self.trace(&[now.as_micros() as u64]);
                self.carry_out(happening)
            }
            ScheduledEvent::On { host, life, local } => {
                let state = &self.hosts[host];
                if life != 0 && life != state.life {
                    return Ok(());
                }
                if state.paused_until > now {
                    let until = state.paused_until;
                    self.timeline
                        .add(until, ScheduledEvent::On { host, life, local });
                    return Ok(());
                }
                self.trace(&[now.as_micros() as u64, host as u64, self.hosts[host].life]);
                match self.carry_out_on(host, local) {
                    Ok(()) => Ok(()),
                    Err(Stop::Ended) => {
                        self.ended(host);
                        Ok(())
                    }
                    Err(violated) => Err(violated),
                }
            }
        }
    }

    /// Ends all faults.
    fn settle_down(&mut self) {
        self.tell(|| "faults end".into());
        self.end_faults();
        self.timeline.after(SETTLING_MAX, SimEvent::Overdue);
    }

    /// Whether the system is quiescent.
    fn is_quiet(&self) -> bool {
        if !self.clients.are_idle() || !self.is_complete() || !self.is_upgraded() {
            return false;
        }
        let walls = self.hosts.iter().map(|host| host.now().wall_ms);
        // Use the slowest clock. Clocks drift apart, so a service that always sets a timer for the
        // next second always has one due on the fastest clock.
        let wall_ms = walls.min().unwrap_or(0);
        let is_done = |history: &History| {
            let timer = history.timers.first();
            history.messages.is_empty()
                && !history.has_chunks()
                && timer.is_none_or(|(due_ms, _)| *due_ms > wall_ms)
        };
        self.histories.iter().all(|(group, (_, history))| {
            let mut replicas = self.hosts.iter().map(|host| host.replica(*group));
            is_done(history)
                && replicas.all(|replica| {
                    replica.is_some_and(|replica| {
                        replica.applied == history.through && replica.member.group().backlog() == 0
                    })
                })
        }) && !self.histories.is_empty()
            && self.is_divided()
    }

    fn finish(&mut self) -> Step {
        self.check_states(true)?;
        self.check_proportion()?;
        self.check_slices()?;
        for host in 0..self.hosts.len() {
            let mut look = super::queries::HostInspector::on(&self.hosts[host]);
            self.workload.settled(&mut look).map_err(Stop::Violated)?;
        }
        // Check again after recovering from the disks.
        for host in 0..self.hosts.len() {
            self.hosts[host].forget_sql();
            self.hosts[host].node = None;
            self.hosts[host].life += 1;
            self.hosts[host].disk.crash();
        }
        for host in 0..self.hosts.len() {
            self.start(host)?;
        }
        if self.report.found_damage {
            return Ok(());
        }
        self.check_states(false)
    }

    /// Compares the replicas' states with the history. With `is_all`, they must also be fully up to
    /// date.
    fn check_states(&self, is_all: bool) -> Step {
        for (id, (name, history)) in &self.histories {
            for host in &self.hosts {
                let Some(replica) = host.replica(*id) else {
                    return violated(format!("{name} no longer has a replica on {}", host.name));
                };
                let (view, _, index) = replica.member.group().committed();
                history
                    .check_state(view, index)
                    .map_err(|what| Stop::Violated(format!("{name} on {}: {what}", host.name)))?;
                let is_behind = is_all || self.hosts.len() == 1;
                if is_behind && index != history.through {
                    return violated(format!(
                        "{name} on {} is at entry {index}, but {} are committed",
                        host.name, history.through
                    ));
                }
            }
        }
        Ok(())
    }

    /// Compares the hosts' disk usage with their live data.
    fn check_proportion(&self) -> Step {
        for host in &self.hosts {
            let replicas = host.node.iter().flat_map(|node| node.replicas.values());
            let mut kept_bytes = 0;
            for replica in replicas {
                let (view, _, _) = replica.member.group().committed();
                for pair in view.scan(&[], None, false) {
                    let (key, value) = pair.map_err(|_| Stop::Ended)?;
                    kept_bytes += (key.len() + value.len()) as u64;
                }
            }
            disk_usage::check(host, kept_bytes).map_err(Stop::Violated)?;
        }
        Ok(())
    }

    /// Schedules a global event within `within_us` microseconds.
    pub(super) fn soon(&mut self, within_us: u64, happening: SimEvent) {
        let time = Duration::from_micros(1 + self.random.below(within_us));
        self.timeline.after(time, happening);
    }

    /// Schedules an event on a host within `within_us` microseconds, in any incarnation.
    pub(super) fn soon_on(&mut self, host: usize, within_us: u64, local: HostEvent) {
        let time = Duration::from_micros(1 + self.random.below(within_us));
        self.timeline.on(host, self.timeline.now() + time, local);
    }

    /// Schedules an event on a host, unless the host crashes first.
    pub(super) fn alive(&mut self, host: usize, at: Duration, local: HostEvent) {
        let life = self.hosts[host].life;
        self.timeline
            .add(at, ScheduledEvent::On { host, life, local });
    }

    /// Schedules an event on a host within `within_us` microseconds, unless the host crashes first.
    pub(super) fn soon_alive(&mut self, host: usize, within_us: u64, local: HostEvent) {
        let time = Duration::from_micros(1 + self.random.below(within_us));
        self.alive(host, self.timeline.now() + time, local);
    }

    /// Hashes numbers into the trace.
    pub(super) fn trace(&mut self, numbers: &[u64]) {
        for number in numbers {
            // FNV-1a, a word at a time.
            self.report.trace = (self.report.trace ^ number).wrapping_mul(0x0100_0000_01b3);
        }
    }

    /// Adds a line to the event log.
    pub(super) fn tell(&mut self, line: impl FnOnce() -> String) {
        self.story.add(self.timeline.now(), line);
    }

    /// Adds a line about a host to the event log.
    pub(super) fn tell_of(&mut self, host: usize, line: impl FnOnce() -> String) {
        let line = || format!("{}: {}", self.names[host], line());
        self.story.add(self.timeline.now(), line);
    }

    /// Returns the IDs of all groups.
    pub(super) fn groups(&self) -> Vec<GroupId> {
        self.histories.keys().copied().collect()
    }

    /// Picks a random host.
    pub(super) fn any_host(&mut self) -> usize {
        usize::try_from(self.random.below(self.hosts.len() as u64)).unwrap_or(0)
    }

    /// Returns the index of the host called `name`.
    pub(super) fn find_host(&self, name: &HostName) -> Option<usize> {
        self.names.iter().position(|known| known == name)
    }
}

/// Returns a panic's message.
fn text(panic: &(dyn Any + Send)) -> &str {
    let owned = || panic.downcast_ref::<String>().map(String::as_str);
    let literal = || panic.downcast_ref::<&str>().copied();
    owned().or_else(literal).unwrap_or("no message")
}

pub(super) fn violated<T>(what: impl Into<String>) -> Result<T, Stop> {
    Err(Stop::Violated(what.into()))
}
