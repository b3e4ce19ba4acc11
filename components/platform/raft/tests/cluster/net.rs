//! A network that drops, duplicates, delays and reorders messages, and can be partitioned.

use super::super::engine::{Message, MessageKind};
use super::random::Random;
use std::collections::BTreeSet;

/// In-flight messages and the fault settings.
#[derive(Default)]
pub(crate) struct Net {
    /// Each message with its arrival time.
    messages: Vec<(u64, Message)>,
    /// Blocked directions.
    cut: BTreeSet<(u64, u64)>,
    pub loss_percent: u64,
    pub repeat_percent: u64,
    /// Maximum delay in addition to the usual millisecond.
    pub delay_ms: u64,
    /// A message kind that is always dropped.
    pub lost_kind: Option<MessageKind>,
    /// Sender and receiver of each delivered snapshot.
    pub sent: Vec<(u64, u64)>,
}

impl Net {
    pub(crate) fn cut(&mut self, from: u64, to: u64) {
        self.cut.insert((from, to));
    }

    /// Disconnects one replica from all others.
    pub(crate) fn isolate(&mut self, id: u64, others: impl IntoIterator<Item = u64>) {
        for other in others {
            self.cut(id, other);
            self.cut(other, id);
        }
    }

    pub(crate) fn heal(&mut self) {
        *self = Self {
            messages: std::mem::take(&mut self.messages),
            ..Self::default()
        };
    }

    /// Drops the messages to a stopped host, whose connections broke.
    pub(crate) fn forget(&mut self, id: u64) {
        self.messages.retain(|(_, message)| message.to != id);
    }

    /// Drops the in-flight messages from `id`, as a broken connection would.
    pub(crate) fn silence(&mut self, id: u64) {
        self.messages.retain(|(_, message)| message.from != id);
    }

    pub(crate) fn send(&mut self, message: Message, now_ms: u64, random: &mut Random) {
        let is_cut = self.cut.contains(&(message.from, message.to));
        if is_cut || random.chance(self.loss_percent) || self.lost_kind == Some(message.kind) {
            return;
        }
        let mut delay = || now_ms + 1 + random.below(self.delay_ms + 1);
        let arrives_ms = delay();
        let again_ms = delay();
        if random.chance(self.repeat_percent) {
            self.messages.push((again_ms, message.clone()));
        }
        self.messages.push((arrives_ms, message));
    }

    /// Takes the receivers of the delivered snapshots from `id`.
    pub(crate) fn take_sent(&mut self, id: u64) -> Vec<u64> {
        let sent = self.sent.extract_if(.., |(from, _)| *from == id);
        sent.map(|(_, to)| to).collect()
    }

    /// Takes the messages that have arrived at `id` by now.
    pub(crate) fn due(&mut self, id: u64, now_ms: u64) -> Vec<Message> {
        let is_due = |(at_ms, message): &mut (u64, Message)| *at_ms <= now_ms && message.to == id;
        let mut due: Vec<_> = self.messages.extract_if(.., is_due).collect();
        due.sort_by_key(|(at_ms, _)| *at_ms);
        due.into_iter().map(|(_, message)| message).collect()
    }
}
