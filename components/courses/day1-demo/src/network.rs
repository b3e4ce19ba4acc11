//! The simulated network between the nodes: message delay and loss.
//!
//! Accesses the nodes and the clock only through [`Outside`], so tests and simulations can
//! substitute their own.

use crate::random::Random;
use std::future::Future;
use std::ops::RangeInclusive;

/// Range of the uniformly distributed message delay.
pub const DELAY_MS: RangeInclusive<u32> = 10..=50;
/// Percentage of messages lost in transit.
pub const LOSS_PERCENT: u32 = 5;

/// A node's status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// The node's name.
    pub name: String,
    /// Whether the node is up.
    pub is_alive: bool,
    /// Number of messages sent or received.
    pub messages: u64,
    /// Number of stored values.
    pub keys: usize,
}

/// The outcome of sending a message. Times are in milliseconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Delivery {
    /// The message arrived after this delay.
    Delivered(u32),
    /// The message was lost after this time in transit.
    Lost(u32),
    /// The sender is down.
    SenderDown,
    /// The receiver is down.
    ReceiverDown,
}

/// The reason a request was refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// No node has this name.
    Unknown(String),
    /// An argument is invalid. The message describes the valid values.
    Invalid(String),
}

/// Access to the nodes, as specified by `bookshop:day1/nodes`, and to time.
pub trait Outside {
    /// Restarts with `count` nodes.
    fn start(&mut self, count: u32) -> impl Future<Output = Result<(), Refusal>>;
    /// Returns the status of all nodes.
    fn status(&mut self) -> impl Future<Output = Vec<Node>>;
    /// Delivers a message. Returns false if either node is down.
    fn deliver(
        &mut self,
        sender: &str,
        receiver: &str,
    ) -> impl Future<Output = Result<bool, Refusal>>;
    /// Writes a value to all live nodes and returns their number.
    fn replicate(&mut self, key: &str, value: &str) -> impl Future<Output = Result<u32, Refusal>>;
    /// Returns whether all live nodes have the same value for `key`.
    fn is_consistent(&mut self, key: &str) -> impl Future<Output = bool>;
    /// Makes a node fail.
    fn fail(&mut self, node: &str) -> impl Future<Output = Result<(), Refusal>>;
    /// Recovers a node with its previous data.
    fn recover(&mut self, node: &str) -> impl Future<Output = Result<(), Refusal>>;
    /// Waits for `time_ms` milliseconds.
    fn wait(&mut self, time_ms: u32) -> impl Future<Output = ()>;
}

/// A network, with the random state that determines the outcome of each message.
pub struct Network<O> {
    /// The connected nodes.
    pub outside: O,
    random: Random,
}

impl<O: Outside> Network<O> {
    /// Creates a network whose behaviour is determined by `seed`.
    pub fn new(outside: O, seed: u64) -> Self {
        let random = Random::new(seed);
        Self { outside, random }
    }

    /// Sends a message from one node to another.
    ///
    /// # Errors
    /// A name is unknown, or the sender and receiver are the same.
    pub async fn send(&mut self, sender: &str, receiver: &str) -> Result<Delivery, Refusal> {
        let nodes = self.outside.status().await;
        if !find(&nodes, sender)?.is_alive {
            return Ok(Delivery::SenderDown);
        }
        if !find(&nodes, receiver)?.is_alive {
            return Ok(Delivery::ReceiverDown);
        }
        let delay_ms = self.random.within(DELAY_MS);
        let is_lost = self.random.within(1..=100) <= LOSS_PERCENT;
        self.outside.wait(delay_ms).await;
        // Either node may have failed while the message was in transit.
        match !is_lost && self.outside.deliver(sender, receiver).await? {
            true => Ok(Delivery::Delivered(delay_ms)),
            false => Ok(Delivery::Lost(delay_ms)),
        }
    }

    /// Sends a message from one node to every other node in order. Returns each receiver's name and
    /// outcome.
    ///
    /// # Errors
    /// The name is unknown.
    pub async fn broadcast(&mut self, sender: &str) -> Result<Vec<(String, Delivery)>, Refusal> {
        let nodes = self.outside.status().await;
        find(&nodes, sender)?;
        let mut deliveries = Vec::new();
        for receiver in nodes.into_iter().map(|node| node.name) {
            if receiver != sender {
                let delivery = self.send(sender, &receiver).await?;
                deliveries.push((receiver, delivery));
            }
        }
        Ok(deliveries)
    }
}

fn find<'a>(nodes: &'a [Node], name: &str) -> Result<&'a Node, Refusal> {
    let node = nodes.iter().find(|node| node.name == name);
    node.ok_or_else(|| Refusal::Unknown(name.to_owned()))
}

/// Counts the delivered messages.
pub fn reached(deliveries: &[(String, Delivery)]) -> u32 {
    let arrived = |(_, delivery): &&(String, Delivery)| matches!(delivery, Delivery::Delivered(_));
    deliveries.iter().filter(arrived).count() as u32
}
