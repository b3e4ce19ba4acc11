//! The demo: messages, replication, and a node that fails and recovers. Produces one line per
//! event.

use crate::network::{Delivery, Network, Outside, Refusal, reached};

/// Values replicated to all nodes before the failure and again after the recovery.
const COPIES: [(&str, &str); 2] = [("course", "distributed systems"), ("day", "1")];

/// Expected output for three nodes and seed 7, which is the same wherever the demo runs.
pub const SEED_7: &str = include_str!("play/seed-7.txt");

/// Runs the demo with `count` nodes and returns its transcript. The same count and seed always give
/// the same text.
///
/// # Errors
/// The node count is out of range.
pub async fn play(outside: impl Outside, count: u32, seed: u64) -> Result<String, Refusal> {
    let mut stage = Stage {
        network: Network::new(outside, seed),
        text: format!("{count} nodes, seed {seed}"),
    };
    stage.network.outside.start(count).await?;
    stage.send("Node-0", "Node-1").await?;
    stage.send("Node-1", "Node-0").await?;
    stage.broadcast("Node-0").await?;
    stage.replicate().await?;
    stage.network.outside.fail("Node-1").await?;
    stage.say("Node-1 fails");
    stage.status().await;
    stage.broadcast("Node-0").await?;
    stage.network.outside.recover("Node-1").await?;
    stage.say("Node-1 recovers");
    stage.replicate().await?;
    stage.status().await;
    Ok(stage.text)
}

/// The demo's network and its transcript so far.
struct Stage<O> {
    network: Network<O>,
    text: String,
}

impl<O: Outside> Stage<O> {
    fn say(&mut self, line: &str) {
        self.text.push('\n');
        self.text.push_str(line);
    }

    fn say_delivery(&mut self, sender: &str, receiver: &str, delivery: &Delivery) {
        let became = match delivery {
            Delivery::Delivered(delay_ms) => format!("delivered after {delay_ms} ms"),
            Delivery::Lost(delay_ms) => format!("message lost after {delay_ms} ms"),
            Delivery::SenderDown => format!("not sent, {sender} is down"),
            Delivery::ReceiverDown => format!("message lost, {receiver} is down"),
        };
        self.say(&format!("{sender} to {receiver}: {became}"));
    }

    async fn send(&mut self, sender: &str, receiver: &str) -> Result<(), Refusal> {
        let delivery = self.network.send(sender, receiver).await?;
        self.say_delivery(sender, receiver, &delivery);
        Ok(())
    }

    async fn broadcast(&mut self, sender: &str) -> Result<(), Refusal> {
        let deliveries = self.network.broadcast(sender).await?;
        for (receiver, delivery) in &deliveries {
            self.say_delivery(sender, receiver, delivery);
        }
        let (reached, all) = (reached(&deliveries), deliveries.len());
        self.say(&format!("{sender} to all: reached {reached}/{all}"));
        Ok(())
    }

    /// Replicates both values, then checks that the nodes agree.
    async fn replicate(&mut self) -> Result<(), Refusal> {
        for (key, value) in COPIES {
            let written = self.network.outside.replicate(key, value).await?;
            self.say(&format!("{key} = {value}: written to {written} nodes"));
        }
        for (key, _) in COPIES {
            let verdict = match self.network.outside.is_consistent(key).await {
                true => "the same on all live nodes",
                false => "differs between live nodes",
            };
            self.say(&format!("{key}: {verdict}"));
        }
        Ok(())
    }

    async fn status(&mut self) {
        for node in self.network.outside.status().await {
            let state = if node.is_alive { "alive" } else { "down" };
            let (name, messages, keys) = (node.name, node.messages, node.keys);
            self.say(&format!(
                "{name}: {state}, messages: {messages}, keys: {keys}"
            ));
        }
    }
}

#[cfg(test)]
mod tests;
