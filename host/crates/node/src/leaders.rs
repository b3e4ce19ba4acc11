//! Balances group leaders across hosts. Elections favour the same host for every group, and a
//! restarted host leads nothing.
//!
//! A partition returns to its home host. Any other group moves to a host that leads at least two
//! fewer such groups. Each host moves only the groups that it leads.

use bookshop_config::builtin::CONTROL;
use bookshop_config::{GroupName, HostName};
use bookshop_groups::replica_task::BEHIND_MAX;
use bookshop_os::Os;
use bookshop_os::clock::sleep;
use bookshop_services::group::GroupHandle;
use bookshop_services::{Services, Slot};
use bookshop_telemetry::Log;
use bookshop_transport::peers::{Health, Peers};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How often the leaders are checked.
const LOOK: Duration = Duration::from_secs(1);
/// How long a host must be up before it gets a group, and how long a leader must lead before it
/// moves. Neither a flapping host nor a recent election causes a transfer.
const STEADY: Duration = Duration::from_secs(10);

/// Dependencies of the leader balancing task.
pub(crate) struct LeaderBalancer {
    /// The services of this host.
    pub services: Arc<Services>,
    /// The known state of the other hosts.
    pub peers: Arc<Peers>,
    /// The host's diagnostic log.
    pub log: Log,
    /// Access to the operating system.
    pub os: Os,
}

/// State carried between checks.
#[derive(Default)]
struct BalancerState {
    now: Duration,
    /// The time since which each peer has been up.
    up: BTreeMap<usize, Duration>,
    /// For each group that this host has led: the term, and when the term began or a transfer was
    /// last tried.
    led: BTreeMap<GroupName, (u64, Duration)>,
}

impl LeaderBalancer {
    /// Balances leaders for as long as the host runs.
    pub(crate) async fn run(self) {
        let clock = self.os.clock.as_ref();
        let mut seen = BalancerState::default();
        loop {
            sleep(clock, LOOK).await;
            seen.now = clock.monotonic();
            for index in self.peers.indexes() {
                if self.peers.get(index).view().health == Health::Up {
                    seen.up.entry(index).or_insert(seen.now);
                } else {
                    seen.up.remove(&index);
                }
            }
            // `control` has the least traffic, so it moves first.
            let mut slots: Vec<&Slot> = self.services.iter().collect();
            slots.sort_by_key(|slot| &*slot.service.name == CONTROL);
            for slot in slots.into_iter().rev() {
                for (name, group) in slot.service.config.groups().zip(&slot.groups) {
                    self.balance(slot, name, group, &mut seen).await;
                }
            }
        }
    }

    /// Transfers a group that this host leads to a better host, if one exists.
    async fn balance(
        &self,
        slot: &Slot,
        name: GroupName,
        group: &GroupHandle,
        seen: &mut BalancerState,
    ) {
        if !group.serves() {
            return;
        }
        let (term, now) = (group.standing().borrow().term, seen.now);
        let (known, since) = seen.led.entry(name.clone()).or_insert((term, now));
        if *known != term {
            (*known, *since) = (term, now);
        }
        let is_steady = |since: &Duration| now.saturating_sub(*since) >= STEADY;
        let is_chosen = self.services.chosen.contains(&name.to_string(), term);
        // A hot swap relies on the leaders staying where it has put them.
        if !is_steady(since) || is_chosen || slot.is_swapping() {
            return;
        }
        for host in self.better_hosts(slot, &name) {
            let is_up = |index: usize| {
                seen.up.get(&index).is_some_and(is_steady)
                    && self.peers.get(index).may_serve(slot.service.id)
            };
            if self.peers.find(host.as_str()).is_some_and(is_up) && is_current(group, &host).await {
                *since = now;
                if group.transfer(host.clone()).await.is_ok() {
                    let line = format!(
                        "transferred leadership of {name} to {host} to balance the leaders"
                    );
                    self.log
                        .with("group", &name)
                        .with("leader", &host)
                        .info(Some(&slot.service.name), &line);
                }
                return;
            }
        }
    }

    /// Returns the hosts that should lead a group instead of this one, best first.
    fn better_hosts(&self, slot: &Slot, name: &GroupName) -> Vec<HostName> {
        let config = &slot.service.config;
        if slot.partitions() > 1 {
            return config.hosts_of(name).into_iter().take(1).collect();
        }
        let undivided = self.services.iter().filter(|slot| slot.partitions() == 1);
        let leaders: Vec<HostName> = undivided.filter_map(|slot| self.leader(slot)).collect();
        less_loaded(
            &self.peers.get(self.peers.own()).name,
            &config.hosts,
            &leaders,
        )
    }

    /// Returns the leader of an unpartitioned service.
    fn leader(&self, slot: &Slot) -> Option<HostName> {
        let own = slot
            .group(0)
            .and_then(|it| it.standing().borrow().leader.clone());
        own.or_else(|| {
            let heard = self.peers.lead(slot.service.id, 0).borrow().leader?;
            Some(self.peers.get(heard).name.clone())
        })
    }
}

/// Returns the `hosts` that lead at least two fewer groups than `own`, least loaded first. With a
/// smaller difference, a transfer would only reverse the imbalance.
fn less_loaded(own: &HostName, hosts: &[HostName], leaders: &[HostName]) -> Vec<HostName> {
    let load = |host: &HostName| leaders.iter().filter(|it| *it == host).count();
    let own = load(own);
    let mut hosts: Vec<HostName> = hosts
        .iter()
        .filter(|it| load(it) + 2 <= own)
        .cloned()
        .collect();
    hosts.sort_by_key(load);
    hosts
}

/// Returns whether the replica on `host` can take over immediately. Commands wait during a
/// transfer, so a lagging replica is never chosen.
async fn is_current(group: &GroupHandle, host: &HostName) -> bool {
    let members = group.members().await.into_iter().flat_map(|it| it.members);
    members.filter(|it| it.host == host.as_str()).any(|it| {
        it.kind == "voter" && it.active == Some(true) && it.lag.is_some_and(|lag| lag <= BEHIND_MAX)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_move_until_no_host_leads_two_more_than_another() {
        let hosts: Vec<HostName> = ["a", "b", "c"].map(|it| it.parse().expect("a name")).into();
        let mut leaders = vec![hosts[0].clone(); 7];
        let mut moves = 0;
        for group in (0..leaders.len()).cycle().take(21) {
            if let Some(better) = less_loaded(&leaders[group], &hosts, &leaders).first() {
                leaders[group] = better.clone();
                moves += 1;
            }
        }
        let loads = hosts
            .iter()
            .map(|host| leaders.iter().filter(|it| *it == host).count());
        assert_eq!((loads.collect::<Vec<_>>(), moves), (vec![3, 2, 2], 4));
    }
}
