use super::*;

fn three() -> Nodes {
    Nodes::new(3).unwrap()
}

#[test]
fn a_message_counts_for_both_if_both_are_alive() {
    let mut nodes = three();
    assert_eq!(nodes.deliver("Node-0", "Node-2"), Ok(true));
    nodes.fail("Node-2").unwrap();
    assert_eq!(nodes.deliver("Node-0", "Node-2"), Ok(false));
    assert_eq!(nodes.deliver("Node-2", "Node-0"), Ok(false));
    let counts: Vec<u64> = nodes.all().iter().map(|node| node.messages).collect();
    assert_eq!(counts, [1, 0, 1]);
}

#[test]
fn a_node_that_recovers_has_what_it_had_or_what_the_others_have() {
    for is_resynchronised in [false, true] {
        let mut nodes = three();
        assert_eq!(nodes.replicate("colour", "red"), Ok(3));
        nodes.fail("Node-1").unwrap();
        assert_eq!(nodes.replicate("colour", "blue"), Ok(2));
        assert!(nodes.is_consistent("colour"), "the failed node is ignored");
        nodes.recover("Node-1", is_resynchronised).unwrap();
        assert_eq!(nodes.is_consistent("colour"), is_resynchronised);
        assert_eq!(nodes.replicate("colour", "green"), Ok(3));
        assert!(nodes.is_consistent("colour"));
    }
}

#[test]
fn a_value_that_only_some_have_is_not_consistent() {
    let mut nodes = three();
    assert!(nodes.is_consistent("colour"), "no node has the key");
    nodes.fail("Node-0").unwrap();
    nodes.replicate("colour", "red").unwrap();
    nodes.recover("Node-0", false).unwrap();
    assert!(!nodes.is_consistent("colour"));
}

#[test]
fn the_last_node_recovers_with_what_it_had() {
    let mut nodes = three();
    nodes.replicate("colour", "red").unwrap();
    for number in 0..3 {
        nodes.fail(&name(number)).unwrap();
    }
    assert_eq!(nodes.replicate("colour", "blue"), Ok(0));
    assert!(nodes.is_consistent("colour"));
    nodes.recover("Node-2", true).unwrap();
    assert_eq!(nodes.all()[2].data["colour"], "red");
}

#[test]
fn what_makes_no_sense_changes_nothing() {
    for count in [0, 1, 17, u32::MAX] {
        assert!(matches!(Nodes::new(count), Err(Refusal::Invalid(_))));
    }
    let mut nodes = three();
    for number in 0..KEYS_MAX {
        nodes.replicate(&number.to_string(), "").unwrap();
    }
    let before = nodes.clone();
    let long = "x".repeat(VALUE_BYTES_MAX + 1);
    for (key, value) in [
        ("", "value"),
        (&long[..=KEY_BYTES_MAX], "value"),
        ("0", &long),
        ("one more", "value"),
    ] {
        let refused = nodes.replicate(key, value);
        assert!(matches!(refused, Err(Refusal::Invalid(_))), "{key}");
    }
    let same = nodes.deliver("Node-0", "Node-0");
    assert!(matches!(same, Err(Refusal::Invalid(_))));
    for unknown in ["Node-3", "Node-00", "node-0", ""] {
        let refusal = Refusal::Unknown(unknown.to_owned());
        assert_eq!(nodes.deliver("Node-0", unknown), Err(refusal.clone()));
        assert_eq!(nodes.fail(unknown), Err(refusal.clone()));
        assert_eq!(nodes.recover(unknown, true), Err(refusal));
    }
    assert_eq!(nodes, before);
}
