use super::*;
use crate::fake::SimClock;
use std::sync::atomic::AtomicU64;

const HOUR: i64 = 3_600_000;

/// A host whose clocks the test controls.
struct Scene {
    true_us: Arc<AtomicU64>,
    right: SimClock,
    machine: Arc<SimClock>,
    host: HostClock,
}

impl Scene {
    fn new(peer_count: usize, own_error_ms: i64) -> Self {
        let true_us = Arc::new(AtomicU64::new(1_000_000));
        let machine = Arc::new(SimClock::new(&true_us, 0));
        machine.skew(own_error_ms);
        Self {
            right: SimClock::new(&true_us, 0),
            host: HostClock::new(Arc::clone(&machine) as Arc<dyn Clock>, peer_count),
            machine,
            true_us,
        }
    }

    fn pass(&self, ms: u64) {
        self.true_us.fetch_add(ms * 1_000, Ordering::Relaxed);
    }

    fn hear(&self, peer: usize, error_ms: i64) {
        let (host, wall_ms) = (&self.host, millis(self.right.wall()) + error_ms);
        host.cluster.heard(host, peer, wall_ms, host.monotonic());
    }

    fn error_ms(&self) -> i64 {
        now(&self.host).wall_ms.cast_signed() - millis(self.right.wall())
    }

    #[track_caller]
    fn check(&self, expected_ms: i64) {
        let error_ms = self.error_ms();
        assert!(error_ms.abs_diff(expected_ms) <= 2, "off by {error_ms} ms");
    }
}

#[track_caller]
fn check(own_error_ms: i64, peer_errors_ms: &[i64], expected_ms: i64) {
    let scene = Scene::new(peer_errors_ms.len(), own_error_ms);
    for (peer, error_ms) in peer_errors_ms.iter().enumerate() {
        scene.error_ms();
        scene.hear(peer, *error_ms);
    }
    scene.check(expected_ms);
}

#[test]
fn a_minority_of_wrong_clocks_does_not_move_cluster_time() {
    for wrong in [2 * HOUR, -3 * HOUR] {
        check(wrong, &[0, 0], 0);
        check(0, &[wrong, 0], 0);
        check(0, &[0, wrong], 0);
        check(wrong, &[0, 0, 0], 0);
        check(0, &[wrong, 0, 0], 0);
        check(wrong, &[wrong, 0, 0, 0], 0);
        check(0, &[wrong, wrong], wrong);
    }
}

#[test]
fn of_two_clocks_the_earlier_counts_unless_it_has_jumped() {
    check(2 * HOUR, &[0], 0);
    check(0, &[2 * HOUR], 0);
    check(0, &[-HOUR], -HOUR);
    let scene = Scene::new(1, 0);
    scene.hear(0, 0);
    scene.hear(0, -HOUR);
    scene.check(0);
    scene.hear(0, 0);
    scene.machine.skew(-HOUR);
    scene.check(0);
}

#[test]
fn a_peer_that_is_down_breaks_a_tie_and_does_not_outvote_running_hosts() {
    let scene = Scene::new(4, 0);
    for peer in 0..4 {
        scene.hear(peer, 0);
    }
    scene.pass(86_400_000);
    scene.hear(0, -HOUR);
    scene.check(0);
    scene.machine.skew(-HOUR);
    scene.check(-HOUR);
}

#[test]
fn a_slow_probe_does_not_shift_a_right_clock() {
    let scene = Scene::new(2, 0);
    let (sent, wall_ms) = (scene.host.monotonic(), millis(scene.right.wall()));
    scene.pass(900);
    for peer in 0..2 {
        scene.host.cluster.heard(&scene.host, peer, wall_ms, sent);
    }
    assert_eq!(scene.error_ms(), 0);
}

#[test]
fn a_jump_ahead_counts_only_after_it_has_lasted_a_minute() {
    let scene = Scene::new(0, 0);
    scene.check(0);
    for error_ms in [HOUR, 0, HOUR] {
        scene.machine.skew(error_ms);
        scene.check(0);
        scene.pass(59_999);
        scene.check(0);
    }
    scene.pass(1);
    scene.check(HOUR);
}

#[test]
fn time_is_confirmed_by_two_peers_or_by_all_that_answer() {
    let confirmation = |scene: &Scene| now(&scene.host).confirmation;
    assert_eq!(confirmation(&Scene::new(0, 0)), Confirmation::Alone);
    let scene = Scene::new(2, 0);
    scene.host.cluster.missed(0);
    assert_eq!(confirmation(&scene), Confirmation::Pending);
    scene.host.cluster.missed(1);
    assert_eq!(confirmation(&scene), Confirmation::Alone);
    scene.hear(0, 0);
    assert_eq!(confirmation(&scene), Confirmation::Confirmed);
    let scene = Scene::new(4, 0);
    scene.hear(0, 0);
    assert_eq!(confirmation(&scene), Confirmation::Pending);
    scene.hear(1, 0);
    assert_eq!(confirmation(&scene), Confirmation::Confirmed);
}
