//! Keeps entries of format 2 away from hosts that cannot read them.
//!
//! A follower states its newest entry format in the `priority` field of its responses. Raft uses
//! that field only in vote requests, so older hosts ignore it and send 0.

use super::super::entry::FORMAT;
use super::super::wit::{Entry, EntryKind, Message, MessageKind};
use super::Group;

fn is_response(message: &Message) -> bool {
    matches!(
        message.kind,
        MessageKind::AppendResponse | MessageKind::HeartbeatResponse
    )
}

impl Group {
    /// Notes which format the sender of an authenticated message reads.
    pub(crate) fn hear(&mut self, message: &Message) {
        let reads = message.priority >= FORMAT.into();
        if is_response(message)
            && let Some(host) = self.readers.hear(message.from, reads)
        {
            self.warning = Some(format!(
                "{host} now runs an older binary, and does not receive commands that changed more than 1 MiB; upgrade {host}"
            ));
        }
    }

    /// Notes that the connection to a member was lost or replaced.
    pub(crate) fn reconnect(&mut self, id: u64) {
        self.readers.forget(id);
    }

    /// Prepares an outgoing message. It ends before the first entry that the receiver may be unable
    /// to read, and Raft sends the rest again. Returns `None` if nothing is left to send.
    pub(crate) fn outgoing(&self, mut message: Message) -> Option<Message> {
        if is_response(&message) {
            message.priority = FORMAT.into();
        }
        let is_new =
            |entry: &Entry| entry.kind == EntryKind::Normal && entry.data.first() == Some(&FORMAT);
        match message.entries.iter().position(is_new) {
            Some(_) if self.readers.is_confirmed(message.to) => {}
            Some(0) => return None,
            Some(readable) => message.entries.truncate(readable),
            None => {}
        }
        Some(message)
    }

    /// Takes a problem that no caller is told about, for the log.
    pub fn take_warning(&mut self) -> Option<String> {
        self.warning.take()
    }
}
