use super::*;
use crate::network::{DELAY_MS, Node};
use day1_node::nodes::{self, Nodes};
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// The same nodes as in the component, with a clock that advances instantly.
#[derive(Default)]
struct Local {
    nodes: Nodes,
    waited_ms: Vec<u32>,
}

fn refused(refusal: nodes::Refusal) -> Refusal {
    match refusal {
        nodes::Refusal::Unknown(name) => Refusal::Unknown(name),
        nodes::Refusal::Invalid(reason) => Refusal::Invalid(reason),
    }
}

impl Outside for &mut Local {
    async fn start(&mut self, count: u32) -> Result<(), Refusal> {
        self.nodes = Nodes::new(count).map_err(refused)?;
        Ok(())
    }

    async fn status(&mut self) -> Vec<Node> {
        let nodes = self.nodes.all().iter().enumerate();
        let shown = nodes.map(|(number, node)| Node {
            name: nodes::name(number),
            is_alive: node.is_alive,
            messages: node.messages,
            keys: node.data.len(),
        });
        shown.collect()
    }

    async fn deliver(&mut self, sender: &str, receiver: &str) -> Result<bool, Refusal> {
        self.nodes.deliver(sender, receiver).map_err(refused)
    }

    async fn replicate(&mut self, key: &str, value: &str) -> Result<u32, Refusal> {
        self.nodes.replicate(key, value).map_err(refused)
    }

    async fn is_consistent(&mut self, key: &str) -> bool {
        self.nodes.is_consistent(key)
    }

    async fn fail(&mut self, node: &str) -> Result<(), Refusal> {
        self.nodes.fail(node).map_err(refused)
    }

    async fn recover(&mut self, node: &str) -> Result<(), Refusal> {
        self.nodes.recover(node, false).map_err(refused)
    }

    async fn wait(&mut self, time_ms: u32) {
        self.waited_ms.push(time_ms);
    }
}

/// Returns the output of a future that is immediately ready.
fn now<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("the future must be ready"),
    }
}

fn played(count: u32, seed: u64) -> (String, Local) {
    let mut local = Local::default();
    let text = now(play(&mut local, count, seed)).unwrap();
    (text, local)
}

#[test]
fn one_seed_gives_one_text() {
    let (text, _) = played(3, 7);
    assert_eq!(text, played(3, 7).0);
    assert_ne!(text, played(3, 8).0.replace("seed 8", "seed 7"));
    // This output appears in docs/courses.md.
    assert_eq!(text, SEED_7.trim_end());
}

#[test]
fn a_broadcast_reaches_no_node_that_is_down() {
    for seed in 0..1_000 {
        let (text, local) = played(3, seed);
        let (_, failed) = text.split_once("Node-1 fails").unwrap();
        assert!(failed.contains("message lost, Node-1 is down"), "{text}");
        assert!(!failed.contains("reached 2/2"), "{text}");
        assert!(!text.contains("differs"), "{text}");
        assert!(local.nodes.all().iter().all(|node| node.is_alive));
    }
}

/// Both must be within five standard errors of the specified values.
#[test]
fn over_many_seeds_one_message_of_twenty_is_lost_and_the_mean_delay_is_30_ms() {
    let (mut lost, mut delays_ms) = (0_u32, Vec::new());
    for seed in 0..20_000 {
        let (text, local) = played(3, seed);
        lost += text.matches("message lost after").count() as u32;
        delays_ms.extend(local.waited_ms);
    }
    assert!(delays_ms.iter().all(|delay_ms| DELAY_MS.contains(delay_ms)));
    let sent = delays_ms.len() as f64;
    assert_eq!(
        sent, 100_000.0,
        "per run: two sends, a broadcast to two nodes, and one to the remaining node"
    );
    let loss = f64::from(lost) / sent;
    assert!(
        (loss - 0.05).abs() < 5.0 * (0.05 * 0.95 / sent).sqrt(),
        "{loss}"
    );
    let mean_ms = delays_ms.iter().copied().map(f64::from).sum::<f64>() / sent;
    // The variance of 41 consecutive integers is (41² - 1) / 12.
    assert!(
        (mean_ms - 30.0).abs() < 5.0 * (140.0 / sent).sqrt(),
        "{mean_ms}"
    );
}

#[test]
fn who_is_down_sends_nothing_and_gets_nothing_without_delay() {
    let mut local = Local::default();
    now((&mut local).start(3)).unwrap();
    now((&mut local).fail("Node-1")).unwrap();
    let mut network = Network::new(&mut local, 1);
    let mut send = |sender, receiver| now(network.send(sender, receiver));
    assert_eq!(send("Node-1", "Node-0"), Ok(Delivery::SenderDown));
    assert_eq!(send("Node-0", "Node-1"), Ok(Delivery::ReceiverDown));
    let unknown = Refusal::Unknown("Node-3".to_owned());
    assert_eq!(send("Node-0", "Node-3"), Err(unknown));
    assert!(local.waited_ms.is_empty());
}

#[test]
fn there_have_to_be_two_nodes() {
    let refused = now(play(&mut Local::default(), 1, 7));
    assert!(matches!(refused, Err(Refusal::Invalid(_))));
    assert!(played(2, 7).0.contains("/1"));
}
