//! Nodes that fail, recover and replicate values: the first day of a distributed systems course.
//!
//! Called through `bookshop:day1/nodes` by users and by the network in `day1-demo`. The logic is in
//! [`nodes`]; this module persists the state.

#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
pub mod nodes;

use bindings::bookshop::platform::storage;
use bindings::exports::bookshop::day1::nodes::{Entry, Guest, Node, NodeError, Recovery};
use nodes::{Nodes, Refusal};

/// Single storage key for all nodes. They are few and small, and most calls need all of them.
const KEY: &[u8] = b"nodes";

/// The component.
pub struct Day1Node;

/// Loads the nodes from storage. There are none before the first `start`.
fn load() -> Nodes {
    let kept = storage::get(KEY);
    kept.map_or_else(Nodes::default, |bytes| {
        serde_json::from_slice(&bytes).expect("only this service writes it")
    })
}

fn keep(nodes: &Nodes) {
    let bytes = serde_json::to_vec(nodes).expect("strings and integers always serialize");
    storage::set(KEY, &bytes);
}

/// Applies a change to the nodes and stores them, unless the change is refused.
fn change<T>(change: impl FnOnce(&mut Nodes) -> Result<T, Refusal>) -> Result<T, NodeError> {
    let mut nodes = load();
    let answer = change(&mut nodes)?;
    keep(&nodes);
    Ok(answer)
}

impl Guest for Day1Node {
    async fn start(count: u32) -> Result<(), NodeError> {
        keep(&Nodes::new(count)?);
        Ok(())
    }

    async fn status() -> Vec<Node> {
        let nodes = load();
        let nodes = nodes.all().iter().enumerate();
        let shown = nodes.map(|(number, node)| Node {
            name: nodes::name(number),
            is_alive: node.is_alive,
            messages: node.messages,
            data: entries(node),
        });
        shown.collect()
    }

    async fn deliver(sender: String, receiver: String) -> Result<bool, NodeError> {
        change(|nodes| nodes.deliver(&sender, &receiver))
    }

    async fn replicate(key: String, value: String) -> Result<u32, NodeError> {
        change(|nodes| nodes.replicate(&key, &value))
    }

    async fn is_consistent(key: String) -> bool {
        load().is_consistent(&key)
    }

    async fn fail(node: String) -> Result<(), NodeError> {
        change(|nodes| nodes.fail(&node))
    }

    async fn recover(node: String, recovery: Recovery) -> Result<(), NodeError> {
        let is_resynchronised = match recovery {
            Recovery::Unchanged => false,
            Recovery::Resynchronised => true,
        };
        change(|nodes| nodes.recover(&node, is_resynchronised))
    }
}

fn entries(node: &nodes::Node) -> Vec<Entry> {
    let entries = node.data.iter().map(|(key, value)| Entry {
        key: key.clone(),
        value: value.clone(),
    });
    entries.collect()
}

impl From<Refusal> for NodeError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Unknown(name) => Self::UnknownNode(name),
            Refusal::Invalid(reason) => Self::Invalid(reason),
        }
    }
}
