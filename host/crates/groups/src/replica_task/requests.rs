//! Handles local requests and peer messages for a replica's task, and sends its outgoing messages.

use super::ReplicaTask;
use bookshop_config::HostName;
use bookshop_replica::event::{Delivery, Event};
use bookshop_replica::member::{Input, MemberError};
use bookshop_replica::message;
use bookshop_replica::network::{Frame, Incoming};
use bookshop_replica::wit::Message;
use bookshop_services::group::Request;
use bookshop_telemetry::Counters;
use std::sync::Arc;

impl ReplicaTask {
    pub(super) fn send(&self, to: &HostName, message: &Message) {
        let Some(network) = &self.parts.network else {
            return;
        };
        match message::encode(message) {
            Ok(body) => {
                self.count(Counters::sent);
                network.send(
                    to,
                    Frame {
                        service: Arc::clone(&self.parts.name),
                        lane: message::lane(message.kind),
                        body,
                    },
                );
            }
            Err(error) => self.parts.group_log().with("peer", to).warn(
                None,
                &format!(
                    "dropped a message from {} to {to}: {error}",
                    self.parts.name
                ),
            ),
        }
    }

    pub(super) fn on_message(&mut self, incoming: Incoming) -> Result<(), MemberError> {
        match incoming {
            // The first members of a migrated group have IDs that another founding may use too.
            Incoming::Message { from, .. } if self.parts.origin.foreign.contains(&from) => Ok(()),
            Incoming::Message { from, body, .. } => match message::decode(body) {
                Ok(message) => self.step(Input::Message(from, message)),
                Err(error) => {
                    let name = &self.parts.name;
                    let line = format!("dropped a message from {from} for {name}: {error}");
                    self.parts.group_log().with("peer", &from).warn(None, &line);
                    Ok(())
                }
            },
            Incoming::Lost(host) => self.step(Input::PeerLost(host)),
            Incoming::Connected(host) => self.step(Input::PeerFound(host)),
        }
    }

    /// Issues one read index request for all newly arrived readers. Returns whether there were any.
    pub(super) fn take_readers(&mut self) -> Result<bool, MemberError> {
        let came = self.parts.readers.take();
        if came.is_empty() {
            return Ok(false);
        }
        let number = self.reads.add(came);
        self.step(Input::Read(number))?;
        Ok(true)
    }

    pub(super) fn handle_request(&mut self, request: Request) -> Result<(), MemberError> {
        match request {
            Request::Command(command) => self.admit(command),
            Request::Siblings(siblings) => self.step(Input::Group(Event::Siblings(siblings))),
            Request::Delivered(id, reply) => {
                if reply.is_some() {
                    self.count(Counters::delivered);
                }
                let delivery = match reply {
                    // Ignore results that arrive after this replica has lost leadership.
                    Some(reply) if self.member.group().leads() => {
                        self.replies.insert(id, reply);
                        Delivery::Done
                    }
                    Some(_) | None => Delivery::Failed,
                };
                self.step(Input::Group(Event::Delivered { id, delivery }))
            }
            Request::Freeze(reply) => {
                self.freeze(reply);
                Ok(())
            }
            Request::Folded(base) => {
                self.folded(base);
                Ok(())
            }
            Request::Unfreeze => {
                self.unfreeze();
                Ok(())
            }
            Request::Transfer(to, reply) => self.transfer(to, reply),
            Request::HandOver(reply) => self.hand_over(reply),
            Request::Join(host, reply) => self.join(host, reply),
            Request::Change(change, reply) => self.begin_change(change, reply),
            Request::Members(reply) => {
                // The caller may be gone, here and below.
                let _ = reply.send(Some(self.membership()));
                Ok(())
            }
            Request::Positions(reply) => {
                let _ = reply.send(Some(self.positions()));
                Ok(())
            }
            Request::Heard(host, told) => {
                self.heard(&host, told);
                Ok(())
            }
        }
    }
}
