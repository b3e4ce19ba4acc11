//! The network between simulated hosts. Each direction between two hosts is a link that delays
//! messages, may lose, duplicate or reorder them, and may be cut.

use bookshop_os::fake::random::Random;
use std::time::Duration;

/// The probability of each fault, per thousand.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LinkFaults {
    /// A message is lost.
    pub lost: u32,
    /// A message arrives twice.
    pub repeated: u32,
    /// A message may overtake earlier ones.
    pub overtaking: u32,
    /// A message takes much longer.
    pub slow: u32,
}

/// Message latency: the minimum, and the maximum added to it.
const TRAVEL_MIN_US: u64 = 40;
const TRAVEL_MORE_US: u64 = 260;
const SLOW_US: u64 = 400_000;
/// How long a flapping link stays up, and then down.
const FLAP_MIN_US: u64 = 20_000;
const FLAP_MORE_US: u64 = 400_000;

#[derive(Debug, Clone, Copy, Default)]
struct Link {
    is_cut: bool,
    /// The link alternates between up and down with this period.
    flaps: Option<Duration>,
    /// When the last message arrives.
    busy_until: Duration,
}

/// The links between all hosts.
pub(crate) struct Network {
    hosts: usize,
    links: Vec<Link>,
    faults: LinkFaults,
    random: Random,
}

impl Network {
    /// Creates a network with all links up.
    #[must_use]
    pub(crate) fn new(hosts: usize, faults: LinkFaults, seed: u64) -> Self {
        Self {
            hosts,
            links: vec![Link::default(); hosts * hosts],
            faults,
            random: Random::new(seed),
        }
    }

    fn link(&mut self, from: usize, to: usize) -> &mut Link {
        &mut self.links[from * self.hosts + to]
    }

    /// Whether the link is currently up.
    pub(crate) fn is_up(&mut self, from: usize, to: usize, now: Duration) -> bool {
        let link = *self.link(from, to);
        let is_down = link
            .flaps
            .is_some_and(|turn| now.as_nanos() / turn.as_nanos().max(1) % 2 == 1);
        !link.is_cut && !is_down
    }

    /// Returns the zero, one or two arrival times of a message sent now.
    pub(crate) fn send(&mut self, from: usize, to: usize, now: Duration) -> Vec<Duration> {
        if from != to && !self.is_up(from, to, now) || self.random.chance(self.faults.lost) {
            return Vec::new();
        }
        let mut arrivals = vec![self.arrival(from, to, now)];
        if self.random.chance(self.faults.repeated) {
            arrivals.push(self.arrival(from, to, now));
        }
        arrivals
    }

    fn arrival(&mut self, from: usize, to: usize, now: Duration) -> Duration {
        let mut travel_us = TRAVEL_MIN_US + self.random.below(TRAVEL_MORE_US);
        if self.random.chance(self.faults.slow) {
            travel_us += self.random.below(SLOW_US);
        }
        let overtakes = self.random.chance(self.faults.overtaking);
        let at = now + Duration::from_micros(travel_us);
        let link = self.link(from, to);
        if overtakes {
            return at;
        }
        link.busy_until = link.busy_until.max(at);
        link.busy_until
    }

    /// Restores all links and disables all faults.
    pub(crate) fn heal(&mut self) {
        self.faults = LinkFaults::default();
        self.mend();
    }

    /// Restores all links.
    pub(crate) fn mend(&mut self) {
        for link in &mut self.links {
            (link.is_cut, link.flaps) = (false, None);
        }
    }

    /// Cuts links in one of several known-hard patterns, and returns a description.
    pub(crate) fn cut(&mut self) -> String {
        self.mend();
        let one = self.any();
        match self.random.below(6) {
            0 => {
                self.part(|from, to| (from == one) != (to == one));
                format!("host {one} is cut off")
            }
            1 => {
                self.part(|from, to| to == one && from != one);
                format!("host {one} cannot receive")
            }
            2 => {
                self.part(|from, to| from == one && to != one);
                format!("host {one} cannot send")
            }
            3 => {
                let other = (one + 1) % self.hosts;
                self.part(|from, to| (from, to) == (one, other) || (from, to) == (other, one));
                format!("hosts {one} and {other} cannot reach each other")
            }
            4 => {
                // Both halves reach the bridge host, but not each other.
                let side = |host: usize| host == one || host.is_multiple_of(2);
                self.part(|from, to| from != one && to != one && side(from) != side(to));
                format!("only host {one} reaches all others")
            }
            _ => {
                let many = self.random.next();
                let side = |host: usize| many >> host & 1;
                self.part(|from, to| side(from) != side(to));
                format!(
                    "the hosts are partitioned by mask {:b}",
                    many & ((1 << self.hosts) - 1)
                )
            }
        }
    }

    /// Makes one host's links flap, and returns a description.
    pub(crate) fn flap(&mut self) -> String {
        let one = self.any();
        let turn = Duration::from_micros(FLAP_MIN_US + self.random.below(FLAP_MORE_US));
        for from in 0..self.hosts {
            for to in 0..self.hosts {
                if (from == one) != (to == one) {
                    self.link(from, to).flaps = Some(turn);
                }
            }
        }
        format!(
            "the links of host {one} go up and down every {} ms",
            turn.as_millis()
        )
    }

    fn any(&mut self) -> usize {
        usize::try_from(self.random.below(self.hosts as u64)).unwrap_or(0)
    }

    fn part(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        for from in 0..self.hosts {
            for to in 0..self.hosts {
                self.link(from, to).is_cut = from != to && is_cut(from, to);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(1);

    #[test]
    fn without_faults_messages_arrive_once_and_in_their_order() {
        let mut network = Network::new(3, LinkFaults::default(), 1);
        let mut last = NOW;
        for _ in 0..1000 {
            let arrivals = network.send(0, 2, NOW);
            assert_eq!(arrivals.len(), 1);
            assert!(arrivals[0] >= last);
            last = arrivals[0];
        }
    }

    #[test]
    fn whatever_is_cut_gets_through_again_once_it_is_mended() {
        let mut network = Network::new(5, LinkFaults::default(), 7);
        for _ in 0..100 {
            network.cut();
            network.flap();
            network.mend();
            let up = |network: &mut Network, pair: usize| network.is_up(pair / 5, pair % 5, NOW);
            assert!((0..25).all(|pair| up(&mut network, pair)));
        }
    }
}
