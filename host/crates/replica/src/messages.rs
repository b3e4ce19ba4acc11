//! Outbox messages, which are stored until their response has been handled.

use super::bytes::{InvalidRecord, Reader, Writer};
use super::draft::{Draft, DraftError};
use super::keyspace::{KeyHash, MessageId};
use super::transaction::Message;
use bookshop_storage::state::View;
use bytes::Bytes;
use sha2::{Digest, Sha256};

const FORMAT: u8 = 1;

/// Reads a message, or returns `None` if it has completed.
///
/// # Errors
/// The state cannot be read.
pub fn read(view: &View, id: MessageId) -> Result<Option<Message>, DraftError> {
    match view.get(&id.key())? {
        Some(bytes) => Ok(Some(from_bytes(bytes)?)),
        None => Ok(None),
    }
}

/// Adds a message to the outbox.
pub fn begin(draft: &mut Draft<'_>, id: MessageId, message: &Message) {
    draft.meta.messages += 1;
    draft.meta.message_bytes += message.bytes() as u64;
    draft.set(id.key(), to_bytes(message));
}

/// Removes a completed message from the outbox.
///
/// # Errors
/// The state cannot be read.
pub fn end(draft: &mut Draft<'_>, id: MessageId) -> Result<(), DraftError> {
    if let Some(bytes) = draft.get(&id.key())? {
        let message = from_bytes(bytes)?;
        draft.delete(id.key());
        draft.meta.messages = draft.meta.messages.saturating_sub(1);
        draft.meta.message_bytes = draft
            .meta
            .message_bytes
            .saturating_sub(message.bytes() as u64);
    }
    Ok(())
}

/// Returns a message's idempotency key, which is unique to the message and stable across retries.
#[must_use]
pub fn key(service: &str, id: MessageId) -> KeyHash {
    let mut hash = Sha256::new();
    hash.update(b"bookshop outbox\0");
    // The length prefix ensures that different pairs never hash the same bytes.
    hash.update((service.len() as u64).to_be_bytes());
    hash.update(service);
    hash.update(id.key());
    let mut key = KeyHash::default();
    key.copy_from_slice(&hash.finalize()[..16]);
    key
}

fn to_bytes(message: &Message) -> Bytes {
    let mut writer = Writer::with_capacity(message.bytes());
    writer.byte(FORMAT);
    writer.text(&message.service);
    writer.text(&message.interface);
    writer.text(&message.function);
    writer.text(&message.arguments);
    writer.text(&message.tag);
    writer.finish()
}

pub(super) fn from_bytes(bytes: Bytes) -> Result<Message, InvalidRecord> {
    let mut reader = Reader::new(bytes);
    if reader.byte()? != FORMAT {
        return Err(InvalidRecord);
    }
    Ok(Message {
        service: reader.string()?,
        interface: reader.string()?,
        function: reader.string()?,
        arguments: reader.string()?,
        tag: reader.string()?,
    })
}
