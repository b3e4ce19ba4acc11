use super::decision::{Control, Decision, Peer, Situation};
use super::*;
use crate::discovery::{HostFacts, Layout, ReplicaReport, ReportedBirth, Survey};
use bookshop_config::HostName;
use proptest::prelude::*;

const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];

fn name(host: &str) -> HostName {
    host.parse().unwrap()
}

fn layout(hosts: &[&str]) -> Layout {
    Layout {
        hosts: hosts.iter().map(|&host| host.to_owned()).collect(),
        kind: ("store".into(), None),
    }
}

fn survey(replica: ReplicaReport, hosts: &[&str]) -> Option<Survey> {
    let host = Some(HostFacts {
        layout: Some(layout(hosts)),
        revision: 0,
        is_new: false,
    });
    Some(Survey { replica, host })
}

/// Builds the report of a founding's only member, which is the leader.
fn leader(host: &str, founding: Founding) -> ReplicaReport {
    ReplicaReport {
        birth: Some(ReportedBirth::Started),
        hosts: vec![host.into()],
        leader: Some(host.into()),
        id: founding.id(1),
        members: [(founding.id(1), host.into())].into(),
        next_id: founding.id(2),
        lineage: (!founding.is_legacy()).then(Lineage::default),
        ..ReplicaReport::default()
    }
}

/// Builds the situation as seen by host number `own`.
fn situation(own: usize, hosts: &[Option<Survey>], drawn: Founding) -> Situation {
    let here = hosts[own].clone().unwrap();
    let peer = |(index, survey): (usize, &Option<Survey>)| Peer {
        host: name(HOSTS[index]),
        survey: survey.clone(),
        is_connected: true,
    };
    Situation {
        host: name(HOSTS[own]),
        own: here.replica,
        facts: here.host.unwrap(),
        control: Control::Off,
        peers: hosts
            .iter()
            .enumerate()
            .filter(|(index, _)| *index != own)
            .map(peer)
            .collect(),
        drawn,
    }
}

fn empty(hosts: &[&str]) -> Option<Survey> {
    survey(ReplicaReport::default(), hosts)
}

fn founds(situation: &Situation) -> bool {
    matches!(situation.decide(), Decision::Prepare(..))
}

#[test]
fn a_sole_replica_is_founded_only_when_no_host_can_have_the_group() {
    let alone = || empty(&["alpha"]);
    let check = |others: [Option<Survey>; 2]| {
        founds(&situation(
            0,
            &[&[alone()], &others[..]].concat(),
            Founding::draw(1),
        ))
    };
    assert!(check([alone(), alone()]));
    assert!(!check([alone(), None]));
    assert!(!check([alone(), empty(&["beta"])]));
    assert!(!check([
        survey(leader("beta", Founding::draw(2)), &["alpha"]),
        alone()
    ]));
}

#[test]
fn a_majority_of_new_hosts_is_a_new_cluster() {
    let mut new = empty(&["alpha"]);
    new.as_mut().unwrap().host.as_mut().unwrap().is_new = true;
    let check = |hosts: [Option<Survey>; 3]| founds(&situation(0, &hosts, Founding::draw(1)));
    assert!(check([new.clone(), new.clone(), None]));
    assert!(!check([new.clone(), None, None]));
    assert!(!check([new, empty(&["alpha"]), None]));
}

#[test]
fn with_control_only_the_active_revision_founds_and_deletes() {
    let known = |hosts: &[&str], removed_in| Control::Known {
        revision: 5,
        layout: Some(layout(hosts)),
        removed_in,
    };
    let mut alpha = situation(0, &[empty(&["alpha"]), None, None], Founding::draw(1));
    alpha.facts.revision = 2;
    for (control, expected) in [
        (Control::Unknown, false),
        (known(&["beta"], None), false),
        (known(&["alpha"], None), true),
    ] {
        alpha.control = control;
        assert_eq!(founds(&alpha), expected, "{:?}", alpha.control);
    }
    alpha.own = leader("alpha", Founding::draw(1));
    alpha.control = known(&["alpha"], Some(4));
    for (revision, is_deleted) in [(3, true), (4, false), (5, false)] {
        alpha.own.lineage.as_mut().unwrap().revision = revision;
        assert_eq!(
            matches!(alpha.decide(), Decision::Delete(_)),
            is_deleted,
            "{revision}"
        );
    }
}

#[test]
fn only_a_successor_makes_a_replica_give_up_its_state() {
    let (old, new) = (Founding::draw(1), Founding::draw(2));
    let decide = |own: Founding, other: ReplicaReport| {
        let hosts = [
            survey(leader("alpha", own), &HOSTS),
            survey(other, &HOSTS),
            None,
        ];
        situation(0, &hosts, new).decide()
    };
    for own in [Founding::default(), Founding::draw_migrated(1), old] {
        let mut other = leader("beta", new);
        assert_eq!(decide(own, other.clone()), Decision::Conflict(name("beta")));
        other.lineage = Some(Lineage::default().after(own));
        assert_eq!(decide(own, other), Decision::Retire);
    }
}

#[test]
fn a_group_with_a_founder_of_an_earlier_version_is_numbered_from_one() {
    let earlier = Some(Survey {
        replica: ReplicaReport::default(),
        host: None,
    });
    let alpha = situation(
        0,
        &[empty(&HOSTS), earlier, empty(&HOSTS)],
        Founding::draw(1),
    );
    assert_eq!(alpha.decide(), Decision::Prepare(Founding::default(), None));
}

proptest! {
    #[test]
    fn an_id_carries_its_founding_and_its_number(random: u64, id in 1..IDS) {
        for founding in [Founding::draw(random), Founding::draw_migrated(random)] {
            let id_in_it = founding.id(id);
            prop_assert!(founding.is_assigned() && i64::try_from(id_in_it).is_ok());
            prop_assert_eq!((Founding::of(id_in_it), number(id_in_it)), (founding, id));
        }
        prop_assert!(Founding::default().fits(Founding::draw_migrated(random)));
        prop_assert!(!Founding::default().fits(Founding::draw(random)));
    }

    /// Hosts have arbitrary cluster files, change them, and miss arbitrary responses.
    #[test]
    fn at_most_one_founding_ever_starts(steps in prop::collection::vec((0..3_usize, 0..32_u8, 0..40_u8), 0..200)) {
        let among = |mask: u8| -> Vec<&str> { (0..).zip(HOSTS).filter(|(bit, _)| mask & (1 << bit) != 0).map(|(_, host)| host).collect() };
        let mut hosts = [empty(&HOSTS), empty(&HOSTS), empty(&HOSTS)];
        let mut started = std::collections::BTreeSet::new();
        for (drawn, (own, silent, file)) in (0..).zip(steps) {
            if (1..8).contains(&file) {
                hosts[own] = survey(hosts[own].take().unwrap().replica, &among(file));
            }
            let mut seen = hosts.clone();
            if let Some(silent) = seen.get_mut(usize::from(silent)).filter(|_| usize::from(silent) != own) {
                *silent = None;
            }
            let situation = situation(own, &seen, Founding::draw(drawn));
            let replica = &mut hosts[own].as_mut().unwrap().replica;
            match situation.decide() {
                Decision::Prepare(founding, lineage) => {
                    let hosts = situation.facts.layout.unwrap().hosts;
                    let birth = Some(if hosts.len() == 1 { ReportedBirth::Started } else { ReportedBirth::Prepared });
                    *replica = ReplicaReport { birth, hosts, id: founding.id(1), lineage, ..ReplicaReport::default() };
                }
                Decision::Start => replica.birth = Some(ReportedBirth::Started),
                Decision::Delete(_) => *replica = ReplicaReport::default(),
                _ => {}
            }
            started.extend((replica.birth == Some(ReportedBirth::Started)).then(|| replica.founding()));
            prop_assert!(started.len() <= 1, "{hosts:?}");
        }
    }
}
