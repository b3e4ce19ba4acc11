//! The component: the exported functions, and the service and clock that they use.

use crate::bindings::bookshop::day1::nodes::{self, NodeError, Recovery};
use crate::bindings::exports::bookshop::day1::network::{self as exported, Guest};
use crate::bindings::wasi::clocks::monotonic_clock;
use crate::network::{self, Delivery, Network, Node, Outside, Refusal};
use crate::play;

/// The component.
pub struct Day1Demo;

impl Guest for Day1Demo {
    async fn send(
        sender: String,
        receiver: String,
        seed: u64,
    ) -> Result<exported::Delivery, NodeError> {
        let delivery = Network::new(Services, seed)
            .send(&sender, &receiver)
            .await?;
        Ok(match delivery {
            Delivery::Delivered(delay_ms) => exported::Delivery::Delivered(delay_ms),
            Delivery::Lost(delay_ms) => exported::Delivery::Lost(delay_ms),
            Delivery::SenderDown => exported::Delivery::SenderDown,
            Delivery::ReceiverDown => exported::Delivery::ReceiverDown,
        })
    }

    async fn broadcast(sender: String, seed: u64) -> Result<u32, NodeError> {
        let deliveries = Network::new(Services, seed).broadcast(&sender).await?;
        Ok(network::reached(&deliveries))
    }

    async fn play(nodes: u32, seed: u64) -> Result<String, NodeError> {
        Ok(play::play(Services, nodes, seed).await?)
    }
}

/// Adapter for the service that simulates the nodes, and for the host's clock.
struct Services;

impl Outside for Services {
    async fn start(&mut self, count: u32) -> Result<(), Refusal> {
        Ok(nodes::start(count).await?)
    }

    async fn status(&mut self) -> Vec<Node> {
        let nodes = nodes::status().await.into_iter();
        let nodes = nodes.map(|node| Node {
            name: node.name,
            is_alive: node.is_alive,
            messages: node.messages,
            keys: node.data.len(),
        });
        nodes.collect()
    }

    async fn deliver(&mut self, sender: &str, receiver: &str) -> Result<bool, Refusal> {
        Ok(nodes::deliver(sender.to_owned(), receiver.to_owned()).await?)
    }

    async fn replicate(&mut self, key: &str, value: &str) -> Result<u32, Refusal> {
        Ok(nodes::replicate(key.to_owned(), value.to_owned()).await?)
    }

    async fn is_consistent(&mut self, key: &str) -> bool {
        nodes::is_consistent(key.to_owned()).await
    }

    async fn fail(&mut self, node: &str) -> Result<(), Refusal> {
        Ok(nodes::fail(node.to_owned()).await?)
    }

    async fn recover(&mut self, node: &str) -> Result<(), Refusal> {
        Ok(nodes::recover(node.to_owned(), Recovery::Unchanged).await?)
    }

    async fn wait(&mut self, time_ms: u32) {
        monotonic_clock::wait_for(u64::from(time_ms) * 1_000_000).await;
    }
}

impl From<NodeError> for Refusal {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::UnknownNode(name) => Self::Unknown(name),
            NodeError::Invalid(reason) => Self::Invalid(reason),
        }
    }
}

impl From<Refusal> for NodeError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Unknown(name) => Self::UnknownNode(name),
            Refusal::Invalid(reason) => Self::Invalid(reason),
        }
    }
}
