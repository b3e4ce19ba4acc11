//! Node state and its transitions on failure and recovery. Independent of storage and network.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Allowed number of nodes. A message needs two.
pub const COUNT: RangeInclusive<u32> = 2..=16;
/// Maximum number of keys per node.
pub const KEYS_MAX: usize = 64;
/// Maximum key length.
pub const KEY_BYTES_MAX: usize = 64;
/// Maximum value length.
pub const VALUE_BYTES_MAX: usize = 1024;

/// A node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// Whether the node is up.
    pub is_alive: bool,
    /// Number of messages sent or received.
    pub messages: u64,
    /// The node's values by key.
    pub data: BTreeMap<String, String>,
}

/// All nodes, indexed by number.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nodes(Vec<Node>);

/// The reason a request was refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// No node has this name.
    Unknown(String),
    /// An argument is invalid. The message describes the valid values.
    Invalid(String),
}

/// Returns the name of a node.
pub fn name(number: usize) -> String {
    format!("Node-{number}")
}

impl Nodes {
    /// Creates `count` live, empty nodes.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if `count` is not in [`COUNT`].
    pub fn new(count: u32) -> Result<Self, Refusal> {
        if !COUNT.contains(&count) {
            let (least, most) = (COUNT.start(), COUNT.end());
            return Err(Refusal::Invalid(format!(
                "count is {count}; there must be {least} to {most} nodes"
            )));
        }
        let node = Node {
            is_alive: true,
            messages: 0,
            data: BTreeMap::new(),
        };
        Ok(Self((0..count).map(|_| node.clone()).collect()))
    }

    /// Returns all nodes in numerical order.
    pub fn all(&self) -> &[Node] {
        &self.0
    }

    /// Counts a delivered message if both nodes are alive. Returns whether it was counted.
    ///
    /// # Errors
    /// A name is unknown, or the sender and receiver are the same.
    pub fn deliver(&mut self, sender: &str, receiver: &str) -> Result<bool, Refusal> {
        let both = [self.number(sender)?, self.number(receiver)?];
        if both[0] == both[1] {
            return Err(Refusal::Invalid(format!(
                "receiver is {receiver}, which is the sender; name another node"
            )));
        }
        let is_delivered = both.iter().all(|number| self.0[*number].is_alive);
        if is_delivered {
            for number in both {
                self.0[number].messages += 1;
            }
        }
        Ok(is_delivered)
    }

    /// Sets a key on all live nodes and returns their number.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the key or value is too long, or a node has reached its key limit.
    /// No node is changed in that case.
    pub fn replicate(&mut self, key: &str, value: &str) -> Result<u32, Refusal> {
        if key.is_empty() || key.len() > KEY_BYTES_MAX {
            let bytes = key.len();
            return Err(Refusal::Invalid(format!(
                "key has {bytes} bytes; it must have 1 to {KEY_BYTES_MAX}"
            )));
        }
        if value.len() > VALUE_BYTES_MAX {
            let bytes = value.len();
            return Err(Refusal::Invalid(format!(
                "value has {bytes} bytes; the limit is {VALUE_BYTES_MAX}"
            )));
        }
        let is_full = |node: &Node| node.data.len() >= KEYS_MAX && !node.data.contains_key(key);
        if self.live().any(is_full) {
            return Err(Refusal::Invalid(format!(
                "key is new, and a node holds at most {KEYS_MAX} keys; use an existing key, or start again"
            )));
        }
        let mut written = 0;
        for node in self.0.iter_mut().filter(|node| node.is_alive) {
            node.data.insert(key.to_owned(), value.to_owned());
            written += 1;
        }
        Ok(written)
    }

    /// Returns whether all live nodes have the same value for a key, or all lack the key.
    pub fn is_consistent(&self, key: &str) -> bool {
        let mut values = self.live().map(|node| node.data.get(key));
        let first = values.next();
        values.all(|value| Some(value) == first)
    }

    /// Marks a node as failed. The node retains its data.
    ///
    /// # Errors
    /// The name is unknown.
    pub fn fail(&mut self, name: &str) -> Result<(), Refusal> {
        let number = self.number(name)?;
        self.0[number].is_alive = false;
        Ok(())
    }

    /// Revives a failed node, either with its old data or with a copy of the first live node's
    /// data.
    ///
    /// # Errors
    /// The name is unknown.
    pub fn recover(&mut self, name: &str, is_resynchronised: bool) -> Result<(), Refusal> {
        let number = self.number(name)?;
        if self.0[number].is_alive {
            return Ok(());
        }
        let copy = self.live().next().map(|node| node.data.clone());
        let node = &mut self.0[number];
        node.is_alive = true;
        if let Some(copy) = copy.filter(|_| is_resynchronised) {
            node.data = copy;
        }
        Ok(())
    }

    fn live(&self) -> impl Iterator<Item = &Node> {
        self.0.iter().filter(|node| node.is_alive)
    }

    fn number(&self, wanted: &str) -> Result<usize, Refusal> {
        let number = (0..self.0.len()).find(|number| name(*number) == wanted);
        number.ok_or_else(|| Refusal::Unknown(wanted.to_owned()))
    }
}

#[cfg(test)]
mod tests;
