//! Tests which replica takes over when the leader is gone, and how quickly.

mod cluster;

use cluster::Cluster;
use engine::{Event, MessageKind};
use raft_engine as engine;

#[test]
fn trap_13_the_second_survivor_takes_over_from_one_that_is_behind() {
    let (mut cluster, leader) = Cluster::led(3, 13);
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    // The first-ranked follower lacks an entry.
    cluster.net.cut(leader, others[0]);
    cluster.propose(leader, 1);
    cluster.pass_ms(10);
    cluster.kill(leader);
    cluster.net.silence(leader);
    cluster.lose(leader);
    assert!(cluster.until(20, |cluster| cluster.leader() == Some(others[1])));
}

#[test]
fn replicas_that_find_each_other_do_not_wait_for_a_timeout_to_elect_one() {
    let mut leaders = [0; 4];
    for seed in 0..60 {
        let mut cluster = Cluster::new(3, seed);
        for id in 1..=3 {
            let others = (1..=3).filter(|other| *other != id);
            cluster.tell(id, others.map(Event::PeerFound).collect());
        }
        // The shortest timeout is 100 ms. Two simultaneous candidates may take longer.
        let is_soon = cluster.until(95, |cluster| cluster.leader().is_some());
        leaders[cluster.leader().unwrap_or(0) as usize] += 1;
        assert!(is_soon || leaders[0] < 6, "{leaders:?} after seed {seed}");
    }
    assert!(leaders[1..].iter().all(|times| *times > 5), "{leaders:?}");
}

#[test]
fn who_starts_again_does_not_disturb_a_leader() {
    for seed in 0..60 {
        let (mut cluster, leader) = Cluster::led(3, seed);
        let other = (1..=3).find(|id| *id != leader).unwrap();
        let term = cluster.hosts[&leader].standing().term;
        cluster.kill(other);
        cluster.pass_ms(20);
        cluster.start(other);
        let found = (1..=3).filter(|id| *id != other).map(Event::PeerFound);
        cluster.tell(other, found.collect());
        cluster.pass_ms(500);
        assert_eq!(cluster.leader(), Some(leader), "{seed}");
        let after = cluster.hosts[&leader].standing().term;
        assert_eq!(after, term, "{seed}");
    }
}

#[test]
fn a_lost_leader_is_replaced_at_once_by_the_lowest_that_lives() {
    for seed in 0..60 {
        let (mut cluster, leader) = Cluster::led(3, seed);
        let next = (1..=3).find(|id| *id != leader).unwrap();
        cluster.kill(leader);
        cluster.net.silence(leader);
        cluster.lose(leader);
        assert!(
            cluster.until(12, |cluster| cluster.leader() == Some(next)),
            "{seed}"
        );
    }
}

#[test]
fn a_leader_that_falls_silent_is_replaced_in_the_same_order_soon_after_a_timeout() {
    for seed in 0..60 {
        let (mut cluster, leader) = Cluster::led(3, seed);
        let next = (1..=3).find(|id| *id != leader).unwrap();
        cluster.kill(leader);
        cluster.net.silence(leader);
        // The timeout, plus one tick, plus a partial tick.
        assert!(
            cluster.until(125, |cluster| cluster.leader() == Some(next)),
            "{seed}"
        );
    }
}

#[test]
fn who_was_lost_and_is_back_comes_before_others_again() {
    for seed in 0..60 {
        let (mut cluster, leader) = Cluster::led(3, seed);
        let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
        // Followers exchange no messages.
        for event in [Event::PeerLost(others[0]), Event::PeerFound(others[0])] {
            cluster.tell(others[1], vec![event]);
        }
        cluster.kill(leader);
        cluster.net.silence(leader);
        cluster.lose(leader);
        assert!(
            cluster.until(12, |cluster| cluster.leader() == Some(others[0])),
            "{seed}"
        );
    }
}

#[test]
fn two_that_ask_for_votes_at_once_do_not_wait_for_a_timeout_to_ask_again() {
    for seed in 0..60 {
        let (mut cluster, leader) = Cluster::led(3, seed);
        cluster.kill(leader);
        cluster.net.silence(leader);
        let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
        for other in &others {
            // Without a leader, they respond to each other.
            cluster.tell(*other, vec![Event::PeerLost(leader), Event::Campaign]);
        }
        assert!(
            cluster.until(50, |cluster| cluster.leader() == Some(others[0])),
            "{seed}"
        );
    }
}

#[test]
fn who_notices_late_answers_then_whom_it_ignored() {
    let (mut cluster, leader) = Cluster::led(3, 16);
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    cluster.kill(leader);
    cluster.net.silence(leader);
    cluster.tell(others[0], vec![Event::PeerLost(leader)]);
    cluster.pass_ms(20);
    assert_eq!(cluster.leader(), None);
    cluster.tell(others[1], vec![Event::PeerLost(leader)]);
    assert!(cluster.until(12, |cluster| cluster.leader() == Some(others[0])));
}

#[test]
fn a_false_alarm_does_no_harm() {
    let (mut cluster, leader) = Cluster::led(3, 17);
    let other = (1..=3).find(|id| *id != leader).unwrap();
    let term = cluster.hosts[&leader].standing().term;
    cluster.tell(other, vec![Event::PeerLost(leader)]);
    cluster.pass_ms(300);
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(cluster.hosts[&leader].standing().term, term);
    assert!(cluster.agrees());
}

#[test]
fn leadership_is_handed_over() {
    let (mut cluster, leader) = Cluster::led(3, 19);
    let other = (1..=3).find(|id| *id != leader).unwrap();
    cluster.tell(leader, vec![Event::Transfer(other)]);
    assert!(cluster.until(30, |cluster| cluster.leader() == Some(other)));
    // A follower may request a transfer to itself.
    cluster.pass_ms(50);
    cluster.tell(leader, vec![Event::Transfer(leader)]);
    assert!(cluster.until(30, |cluster| cluster.leader() == Some(leader)));
}

#[test]
fn a_follower_with_a_heartbeat_in_a_slow_step_does_not_campaign() {
    let (mut cluster, leader) = Cluster::led(3, 1);
    let follower = (1..=3).find(|id| *id != leader).unwrap();
    let mut unread = Vec::new();
    for _ in 0..60 {
        unread.extend(cluster.net.due(follower, u64::MAX));
        cluster.pass();
    }
    cluster.now_ms += 90;
    cluster.tell(follower, unread.into_iter().map(Event::Message).collect());
    let sent = cluster.net.due(leader, u64::MAX);
    assert!(sent.iter().all(|it| it.kind != MessageKind::PreVote));
}

#[test]
fn a_leader_under_bulk_load_has_five_times_the_timeout() {
    for (bytes, keeps_lead) in [(100, false), (256 << 10, true)] {
        let (mut cluster, leader) = Cluster::led(3, 1);
        let proposals = cluster.hosts[&leader].proposals(vec![vec![0; bytes]]);
        cluster.tell(leader, proposals);
        cluster.pass_ms(20);
        cluster.net.isolate(leader, 1..=3);
        cluster.pass_ms(300);
        assert_eq!(cluster.leader() == Some(leader), keeps_lead, "{bytes}");
        let is_replaced = |cluster: &Cluster| cluster.leader().is_some_and(|new| new != leader);
        assert!(cluster.until(500, is_replaced), "{bytes}");
    }
}
