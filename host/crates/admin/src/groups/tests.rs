//! Tests for choosing the target of a leadership transfer.

use super::*;

fn replica(host: &str, role: &str, applied: Option<u64>) -> Replica {
    Replica {
        host: host.into(),
        id: None,
        member: None,
        matched: None,
        lag: None,
        active: None,
        diverged: None,
        fetching: None,
        role: role.into(),
        applied,
        state_hash: None,
        state_hash_at: None,
        data_bytes: None,
        session_bytes: None,
        timers: None,
        messages: None,
        thread: None,
    }
}

#[track_caller]
fn check(asked: Option<&str>, replicas: &[Replica], expected: Result<&str, &str>) {
    let group = GroupSummary {
        service: "orders".into(),
        partition: 0,
        leader: Some("alpha".into()),
        term: 3,
        replicas: replicas.to_vec(),
        kept_out: Vec::new(),
        copies: 0,
        copies_wanted: 0,
        slices: None,
    };
    let chosen = successor(&group, "alpha", asked.map(Into::into));
    let chosen = chosen.map_err(|error| error.to_string());
    assert_eq!(chosen.as_deref().map_err(String::as_str), expected);
}

#[test]
fn the_lead_goes_to_whom_it_is_meant_for_or_who_is_furthest() {
    let leader = replica("alpha", "leader", Some(9));
    let beta = replica("beta", "follower", Some(7));
    let gamma = |applied| replica("gamma", "follower", Some(applied));
    let three = [leader.clone(), beta.clone(), gamma(7)];
    check(Some("gamma"), &three, Ok("gamma"));
    check(Some("alpha"), &three, Ok("alpha"));
    let nowhere = "orders has no replica on delta; its replicas are on alpha, beta, gamma";
    check(Some("delta"), &three, Err(nowhere));
    check(None, &three, Ok("beta"));
    check(None, &[leader.clone(), beta, gamma(8)], Ok("gamma"));
    let gone = replica("beta", "unreachable", None);
    check(None, &[leader.clone(), gone, gamma(1)], Ok("gamma"));
    let nobody = "orders has no other replica that could lead";
    check(None, &[leader], Err(nobody));
}
