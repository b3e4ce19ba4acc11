//! Snapshot transfer to a replica that lags too far behind: offer, chunked fetch and installation.

use super::events::HostEvent;
use super::plan::{AnyMutant, HostMutant};
use super::world::{Step, Stop, World, violated};
use bookshop_config::HostName;
use bookshop_replica::identity::Position;
use bookshop_replica::member::{Input, InstallDecision};
use bookshop_replica::network::{ChunkError, ChunkRequest};
use bookshop_replica::snapshot_chunk;
use bookshop_storage::state::{GroupId, Staging, StoreError, View};
use bytes::Bytes;
use std::time::Duration;

/// The timeout for a chunk.
const PIECE: Duration = Duration::from_millis(150);
/// Maximum attempts per chunk.
const TRIES_MAX: u32 = 5;
/// How long the sender of an offer waits for its outcome.
const OFFER: Duration = Duration::from_secs(4);

/// Maximum retry delay for an installation that is blocked by a full disk or a missing leader.
const LATER_US: u64 = 100_000;

/// The probability per thousand that the host crashes during or soon after an installation, and the
/// window in disk operations.
const ENDS_MEANWHILE: u32 = 150;
const OPERATIONS_MEANWHILE: u64 = 40;

/// A snapshot being fetched.
pub(crate) struct SnapshotFetch {
    from: usize,
    at: Position,
    staging: Staging,
    tries: u32,
    /// The number of chunks received.
    progress: u64,
    is_whole: bool,
    /// Whether the snapshot may already be installed. No checkpoint may write to it until that is
    /// certain.
    pub is_half_installed: bool,
}

/// A snapshot transfer message between hosts.
#[derive(Clone)]
pub(super) enum SnapshotMessage {
    /// Requests a chunk.
    Ask(ChunkRequest),
    /// The requested chunk in wire format.
    Piece(ChunkRequest, Bytes),
    /// The snapshot is no longer available.
    Gone(u64),
    /// Reports whether the replica with this ID received the snapshot.
    Done(u64, bool),
}

impl SnapshotFetch {
    /// Builds the request for the next chunk.
    fn request(&self, bytes_max: usize) -> ChunkRequest {
        ChunkRequest {
            index: self.at.index,
            after: self.staging.resume_after(),
            bytes_max,
        }
    }
}

impl World<'_> {
    /// Starts the timeout of an offer, which notifies the sender if the snapshot is never fetched.
    pub(super) fn offered(&mut self, host: usize, group: GroupId, member: u64) {
        self.alive(
            host,
            self.timeline.now() + OFFER,
            HostEvent::Sent(group, member, false),
        );
    }

    fn send_parcel(&mut self, host: usize, to: usize, group: GroupId, parcel: &SnapshotMessage) {
        for at in self.network.send(host, to, self.timeline.now()) {
            self.timeline
                .on(to, at, HostEvent::Parcel(host, group, parcel.clone()));
        }
    }

    pub(super) fn fetch(
        &mut self,
        host: usize,
        group: GroupId,
        from: &HostName,
        at: Position,
    ) -> Step {
        let Some(from) = self.find_host(from) else {
            return violated(format!(
                "a snapshot is to be fetched from unknown host {from}"
            ));
        };
        self.hosts[host].has_fetched = true;
        self.tell_of(host, || {
            format!("fetches the snapshot of group {} at {at:?}", group.0)
        });
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        let staging = node.store.stage(group);
        let Some(replica) = node.replicas.get_mut(&group) else {
            return Ok(());
        };
        let mut before = replica.fetching.iter();
        if before.any(|fetching| fetching.staging.is_in_place()) {
            return Err(Stop::Ended);
        }
        // A Raft instance that has since failed has forgotten the snapshot that it requested
        // earlier.
        replica.fetching = Some(SnapshotFetch {
            from,
            at,
            staging,
            tries: 0,
            progress: 0,
            is_whole: false,
            is_half_installed: false,
        });
        self.ask_for_piece(host, group)
    }

    /// Requests the next chunk, unless the attempts are exhausted.
    fn ask_for_piece(&mut self, host: usize, group: GroupId) -> Step {
        let bytes_max = self.swarm.part_bytes;
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let Some(fetching) = &mut replica.fetching else {
            return Ok(());
        };
        fetching.tries += 1;
        if fetching.tries > TRIES_MAX {
            return self.give_up(host, group, false);
        }
        let ask = SnapshotMessage::Ask(fetching.request(bytes_max));
        let (from, progress) = (fetching.from, fetching.progress);
        self.send_parcel(host, from, group, &ask);
        self.alive(
            host,
            self.timeline.now() + PIECE,
            HostEvent::Stalled(group, progress),
        );
        Ok(())
    }

    /// Abandons a fetch, because the snapshot is unavailable or not needed.
    fn give_up(&mut self, host: usize, group: GroupId, is_here: bool) -> Step {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let member = replica.member.id();
        if let Some(fetching) = replica.fetching.take() {
            let done = SnapshotMessage::Done(member, is_here);
            self.send_parcel(host, fetching.from, group, &done);
        }
        self.step(host, group, Input::NotFetched)
    }

    pub(super) fn stalled(&mut self, host: usize, group: GroupId, progress: u64) -> Step {
        let fetching = self.hosts[host].replica(group);
        let fetching = fetching.and_then(|replica| replica.fetching.as_ref());
        match fetching {
            Some(fetching) if fetching.progress == progress && !fetching.is_whole => {
                self.ask_for_piece(host, group)
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(super) fn parcel(
        &mut self,
        host: usize,
        from: usize,
        group: GroupId,
        parcel: SnapshotMessage,
    ) -> Step {
        match parcel {
            SnapshotMessage::Ask(request) => {
                let index = request.index;
                let answer = match self.piece(host, group, &request)? {
                    Some(piece) => SnapshotMessage::Piece(request, piece),
                    None => SnapshotMessage::Gone(index),
                };
                self.send_parcel(host, from, group, &answer);
                Ok(())
            }
            SnapshotMessage::Piece(request, piece) => {
                let length = piece.len();
                let read = snapshot_chunk::decode(piece);
                let part = read.map_err(|error| Stop::Violated(error.to_string()))?;
                if length > request.bytes_max && part.pairs.len() > 1 {
                    // A real receiver reads no more than the limit, so treat the chunk as lost.
                    return Ok(());
                }
                let Some(replica) = self.hosts[host].replica_mut(group) else {
                    return Ok(());
                };
                let Some(fetching) = &mut replica.fetching else {
                    return Ok(());
                };
                let is_expected = fetching.from == from
                    && fetching.request(request.bytes_max) == request
                    && !fetching.is_whole;
                if !is_expected {
                    return Ok(());
                }
                match fetching.staging.append(&part.pairs) {
                    Ok(()) => {}
                    Err(StoreError::Full { .. }) => return self.give_up(host, group, false),
                    Err(_) => return Err(Stop::Ended),
                }
                fetching.progress += 1;
                fetching.tries = 0;
                fetching.is_whole = part.is_last;
                if part.is_last {
                    self.install(host, group)
                } else {
                    self.ask_for_piece(host, group)
                }
            }
            SnapshotMessage::Gone(index) => {
                let fetching = self.hosts[host].replica(group);
                let fetching = fetching.and_then(|replica| replica.fetching.as_ref());
                match fetching {
                    Some(fetching) if (fetching.from, fetching.at.index) == (from, index) => {
                        self.give_up(host, group, false)
                    }
                    Some(_) | None => Ok(()),
                }
            }
            SnapshotMessage::Done(member, is_here) => {
                self.step(host, group, Input::Sent(member, is_here))
            }
        }
    }

    /// Returns a host's response to a chunk request, or `None` if it no longer has that snapshot.
    fn piece(
        &self,
        host: usize,
        group: GroupId,
        request: &ChunkRequest,
    ) -> Result<Option<Bytes>, Stop> {
        let node = self.hosts[host].node.as_ref();
        let replica = node.and_then(|node| node.replicas.get(&group));
        let (Some(node), Some(replica)) = (node, replica) else {
            return Ok(None);
        };
        let mutant = self.plan.mutant;
        let piece = if mutant == Some(AnyMutant::Host(HostMutant::LengthsUncounted)) {
            node.pins
                .view(&replica.name, request.index)
                .and_then(|view| {
                    let content = |key: &[u8], value: &[u8]| key.len() + value.len();
                    let part = view.chunk(request.after.as_ref(), request.bytes_max, content);
                    let part = part.map_err(|_| ChunkError::NotServing)?;
                    Ok(snapshot_chunk::encode(&part))
                })
        } else {
            node.pins.part(&replica.name, request)
        };
        match piece {
            Ok(piece) => Ok(Some(piece)),
            // The disk is down, and no later read would succeed.
            Err(_) if self.hosts[host].disk.is_down() => Err(Stop::Ended),
            Err(ChunkError::Gone | ChunkError::NotServing) => Ok(None),
        }
    }

    /// Installs a completely fetched snapshot.
    pub(super) fn install(&mut self, host: usize, group: GroupId) -> Step {
        let mutant = self.plan.mutant;
        let is_older = mutant == Some(AnyMutant::Host(HostMutant::InstallOlder));
        let is_unrecorded = mutant == Some(AnyMutant::Host(HostMutant::InstallUnrecorded));
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        if node.is_folding {
            self.soon_alive(host, 1_000, HostEvent::Install(group));
            return Ok(());
        }
        let Some(replica) = node.replicas.get_mut(&group) else {
            return Ok(());
        };
        let Some(fetching) = &replica.fetching else {
            return Ok(());
        };
        let at = fetching.at;
        match replica.member.wants(at) {
            InstallDecision::Now => {}
            InstallDecision::Later => {
                self.soon_alive(host, LATER_US, HostEvent::Install(group));
                return Ok(());
            }
            InstallDecision::Never if fetching.staging.is_in_place() => return Err(Stop::Ended),
            InstallDecision::Never => return self.give_up(host, group, true),
        }
        let record = replica.member.installing(at);
        if !is_unrecorded && node.log.set_state(group.0, &record).is_err() {
            // The disk is full.
            return self.give_up(host, group, false);
        }
        if !self.flush(host)? {
            return self.give_up(host, group, false);
        }
        if self.may_crash() && self.random.chance(ENDS_MEANWHILE) {
            let operations = self.random.below(OPERATIONS_MEANWHILE);
            self.hosts[host].disk.crash_after(operations);
        }
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let Some(fetching) = &mut replica.fetching else {
            return Ok(());
        };
        // From here on, recovery may find that the log must restart after the snapshot.
        let durable = &mut self.invariants.durable;
        durable.may_restart(group, replica.member.id());
        let base = match fetching.staging.install(at.index - u64::from(is_older)) {
            Ok(base) => base,
            Err(StoreError::Full { .. }) => {
                fetching.is_half_installed = true;
                self.soon_alive(host, LATER_US, HostEvent::Install(group));
                return Ok(());
            }
            Err(_) => return Err(Stop::Ended),
        };
        self.report.installs += 1;
        let from = fetching.from;
        replica.applied = at.index;
        replica.fetching = None;
        let member = replica.member.id();
        self.tell_of(host, || {
            format!("group {} installed the snapshot at {at:?}", group.0)
        });
        let view = Box::new(View::new(base));
        self.step(host, group, Input::Installed(view))?;
        self.compare(host, group)?;
        self.send_parcel(host, from, group, &SnapshotMessage::Done(member, true));
        Ok(())
    }
}
