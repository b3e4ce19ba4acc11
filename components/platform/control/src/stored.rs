//! Storage format: one key per record, and a version prefix on every value.

use crate::bindings::exports::bookshop::control::registry::{
    Canary, Component, Outcome, RevisionEntry, Standing, Turn, Value, Withdrawal,
};
use keys::Bytes;
use keys::bytes::{Reader, Unreadable, Writer};

/// Format version of all values, except those that use [`WITH_CANARIES`].
const VERSION: u64 = 1;

/// Format version of files in which a service has a canary. Other files use the old version, so
/// that hosts without canary support can read them.
const WITH_CANARIES: u64 = 2;

/// Key of the active revision number.
pub const CURRENT: &[u8] = b"current";

/// Key of the current rollout turn.
pub const TURN: &[u8] = b"turn";

/// Key prefix of revision entries.
pub const ENTRIES: &[u8] = b"entry/";

/// Key prefix of withdrawals. They use separate keys, so that hosts without withdrawal support can
/// read everything else.
pub const WITHDRAWALS: &[u8] = b"withdrawal/";

/// Key prefix of cluster files.
pub const VALUES: &[u8] = b"value/";

/// Key prefix of host standings.
pub const STANDINGS: &[u8] = b"host/";

/// Returns the key of a revision under a prefix. The keys sort by revision.
pub fn numbered(prefix: &[u8], revision: u64) -> Bytes {
    [prefix, &revision.to_be_bytes()].concat()
}

/// Returns the key of a host's standing.
pub fn standing_key(host: &str) -> Bytes {
    [STANDINGS, host.as_bytes()].concat()
}

/// Decodes a value written by this version. Any other value comes from a later version and aborts
/// the call, because guessing could discard that version's data.
pub fn read<T>(
    what: &str,
    bytes: &[u8],
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, Unreadable>,
) -> T {
    read_versions(what, bytes, |version, reader| match version {
        VERSION => read(reader),
        _ => Err(Unreadable),
    })
}

fn read_versions<T>(
    what: &str,
    bytes: &[u8],
    read: impl FnOnce(u64, &mut Reader<'_>) -> Result<T, Unreadable>,
) -> T {
    let mut reader = Reader::new(bytes);
    let value = reader
        .number()
        .and_then(|version| read(version, &mut reader));
    match value {
        Ok(value) if reader.rest().is_empty() => value,
        _ => panic!("{what} in storage cannot be read; run the version of the host that wrote it"),
    }
}

/// Encodes a value in the first format version.
pub fn write(write: impl FnOnce(&mut Writer)) -> Bytes {
    write_version(VERSION, write)
}

fn write_version(version: u64, write: impl FnOnce(&mut Writer)) -> Bytes {
    let mut writer = Writer::default();
    writer.number(version);
    write(&mut writer);
    writer.finish()
}

/// Encodes an integer.
pub fn number(number: u64) -> Bytes {
    write(|writer| writer.number(number))
}

/// Format version of a standing with the outcome `Ready`. Other standings use the old version.
const READY: u64 = 2;

/// Encodes a revision without its file. The file has a separate key, which exists while the file is
/// retained.
pub fn entry(entry: &RevisionEntry) -> Bytes {
    write(|writer| {
        writer.number(entry.revision);
        writer.text(&entry.applied_by);
        writer.number(entry.applied_at_ms);
        writer.text(&entry.summary);
    })
}

/// See [`entry`].
pub fn read_entry(bytes: &[u8]) -> RevisionEntry {
    read("a revision", bytes, |reader| {
        Ok(RevisionEntry {
            revision: reader.number()?,
            applied_by: reader.text()?.to_owned(),
            applied_at_ms: reader.number()?,
            summary: reader.text()?.to_owned(),
            has_config: false,
        })
    })
}

/// Encodes a revision's withdrawal.
pub fn withdrawal(withdrawal: &Withdrawal) -> Bytes {
    write(|writer| {
        writer.text(&withdrawal.service);
        writer.text(&withdrawal.host);
        writer.flag(withdrawal.canary);
        writer.text(&withdrawal.reason);
    })
}

/// See [`withdrawal`].
pub fn read_withdrawal(bytes: &[u8]) -> Withdrawal {
    read("a withdrawal", bytes, |reader| {
        Ok(Withdrawal {
            service: reader.text()?.to_owned(),
            host: reader.text()?.to_owned(),
            canary: reader.flag()?,
            reason: reader.text()?.to_owned(),
        })
    })
}

/// Encodes a cluster file with its component list.
pub fn value(value: &Value) -> Bytes {
    let has_canaries = value.components.iter().any(|it| it.canary.is_some());
    let version = if has_canaries { WITH_CANARIES } else { VERSION };
    write_version(version, |writer| {
        writer.number(value.revision);
        writer.text(&value.config);
        writer.list(&value.components, |writer, component| {
            writer.text(&component.service);
            writer.text(&component.digest);
            writer.number(component.bytes);
            if has_canaries {
                writer.option(component.canary.as_ref(), canary);
            }
        });
        writer.text(&value.applied_by);
        writer.number(value.applied_at_ms);
    })
}

fn canary(writer: &mut Writer, canary: &Canary) {
    writer.text(&canary.digest);
    writer.number(canary.bytes);
    writer.number(canary.percent.into());
    writer.list(&canary.then, |writer, percent| {
        writer.number((*percent).into());
    });
    writer.number(canary.every_ms);
}

fn read_canary(reader: &mut Reader<'_>) -> Result<Canary, Unreadable> {
    Ok(Canary {
        digest: reader.text()?.to_owned(),
        bytes: reader.number()?,
        percent: reader.small()?,
        then: reader.list(Reader::small)?,
        every_ms: reader.number()?,
    })
}

/// See [`value`].
pub fn read_value(bytes: &[u8]) -> Value {
    read_versions("a file", bytes, |version, reader| {
        if !(VERSION..=WITH_CANARIES).contains(&version) {
            return Err(Unreadable);
        }
        Ok(Value {
            revision: reader.number()?,
            config: reader.text()?.to_owned(),
            components: reader.list(|reader| {
                Ok(Component {
                    service: reader.text()?.to_owned(),
                    digest: reader.text()?.to_owned(),
                    bytes: reader.number()?,
                    canary: match version {
                        WITH_CANARIES => reader.option(read_canary)?,
                        _ => None,
                    },
                })
            })?,
            applied_by: reader.text()?.to_owned(),
            applied_at_ms: reader.number()?,
        })
    })
}

/// Encodes a host's standing.
pub fn standing(standing: &Standing) -> Bytes {
    let version = match &standing.outcome {
        Outcome::Ready => READY,
        Outcome::Running | Outcome::Failed(_) => VERSION,
    };
    write_version(version, |writer| {
        writer.text(&standing.host);
        writer.number(standing.revision);
        let reason = match &standing.outcome {
            Outcome::Running | Outcome::Ready => None,
            Outcome::Failed(reason) => Some(reason),
        };
        writer.option(reason, |writer, reason| writer.text(reason));
        writer.number(standing.at_ms);
    })
}

/// See [`standing`].
pub fn read_standing(bytes: &[u8]) -> Standing {
    read_versions("the standing of a host", bytes, |version, reader| {
        if !(VERSION..=READY).contains(&version) {
            return Err(Unreadable);
        }
        Ok(Standing {
            host: reader.text()?.to_owned(),
            revision: reader.number()?,
            outcome: match reader.option(|reader| Ok(reader.text()?.to_owned()))? {
                None if version == READY => Outcome::Ready,
                None => Outcome::Running,
                Some(reason) => Outcome::Failed(reason),
            },
            at_ms: reader.number()?,
        })
    })
}

/// Encodes the rollout turn.
pub fn turn(turn: &Turn) -> Bytes {
    write(|writer| {
        writer.text(&turn.host);
        writer.number(turn.revision);
        writer.number(turn.since_ms);
        writer.number(turn.until_ms);
    })
}

/// See [`turn`].
pub fn read_turn(bytes: &[u8]) -> Turn {
    read("the turn", bytes, |reader| {
        Ok(Turn {
            host: reader.text()?.to_owned(),
            revision: reader.number()?,
            since_ms: reader.number()?,
            until_ms: reader.number()?,
        })
    })
}
