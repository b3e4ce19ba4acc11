//! Delivers calls to the groups of simulated hosts, and their responses back.

use super::events::{HostEvent, SimEvent};
use super::history::{Caller, Cause};
use super::jobs::result;
use super::node::{CommandSource, Query, Sender, SimCommand};
use super::queries::{find, query, slice, time_ms};
use super::workload::{ClientOutcome, ObservedRead, Request};
use super::world::{Step, Stop, World, violated};
use bookshop_call::call_error::CallError;
use bookshop_config::GroupName;
use bookshop_groups::{replica_task, run};
use bookshop_replica::event::{CommandId, CommandResponse, Delivery, Event, Outgoing, Refusal};
use bookshop_replica::keyspace::MessageId;
use bookshop_replica::member::Input;
use bookshop_services::{FunctionType, address};
use bookshop_storage::state::GroupId;
use bookshop_types::interface;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::Val;

/// How long the sender of a message waits for its response.
const MESSAGE_US: u64 = 3_000_000;

/// A host's response.
pub(super) enum Reply {
    /// A result for the client.
    Heard(ClientOutcome),
    /// Nothing was executed. The given host may be the leader.
    Elsewhere(Option<usize>),
    /// The call may or may not take effect.
    Unsure,
}

/// A call from a client or an outbox.
struct Call<'a> {
    service: &'a str,
    interface: &'a str,
    function: &'a str,
    arguments: &'a str,
    key: Option<String>,
    cause: Cause,
    from: CommandSource,
}

impl World<'_> {
    pub(super) fn arrive(
        &mut self,
        host: usize,
        caller: Caller,
        attempt: u64,
        request: &Arc<Request>,
    ) -> Step {
        let call = Call {
            service: &request.service,
            interface: &request.interface,
            function: &request.function,
            arguments: &request.arguments.to_string(),
            key: request.key.clone(),
            cause: Cause::Client(caller, attempt, Arc::clone(request)),
            from: CommandSource::Client(caller.0, attempt),
        };
        self.submit(host, call)
    }

    pub(super) fn message(&mut self, host: usize, sender: Sender, outgoing: Outgoing) -> Step {
        let Outgoing { id, message, key } = outgoing;
        let call = Call {
            service: &message.service,
            interface: interface::without_version(&message.interface),
            function: &message.function,
            arguments: &message.arguments,
            key: Some(hex::encode(key)),
            cause: Cause::Message {
                from: (sender.group, id),
                function: message.function.clone(),
                arguments: message.arguments.clone(),
            },
            from: CommandSource::Message(sender),
        };
        self.submit(host, call)
    }

    fn submit(&mut self, host: usize, call: Call<'_>) -> Step {
        let Call {
            service,
            interface,
            function,
            arguments,
            key,
            cause,
            from,
        } = call;
        let services = Arc::clone(&self.hosts[host].services);
        let Some(types) = find(&services, service, interface, function) else {
            return violated(format!("{service} has no function {interface}.{function}"));
        };
        let values = match address::arguments(&types, arguments) {
            Ok(values) => values,
            Err(text) => return violated(format!("{service}.{function}: {text}")),
        };
        let Some(slot) = services.find(service) else {
            return violated(format!("{service} is not running"));
        };
        let is_query = !slot.service.config.is_command(&types.name);
        let slice = slice(slot, &types, &values).map_err(Stop::Violated)?;
        let name = self.hosts[host].locate(slot, slice);
        let Some(node) = &mut self.hosts[host].node else {
            return Ok(());
        };
        if node.missing.values().any(|it| *it == name) {
            self.reply(host, from, Reply::Elsewhere(None));
            return Ok(());
        }
        let Some(group) = node.find(&name) else {
            return violated(format!("{service} has no group"));
        };
        let Some(replica) = node.replicas.get_mut(&group) else {
            return Ok(());
        };
        if is_query {
            let id = replica.next_query;
            replica.next_query += 1;
            let query = Query {
                from,
                cause,
                types,
                version: slot.running(),
                slice,
                arguments: values,
                since: self
                    .histories
                    .get(&group)
                    .map_or(0, |(_, history)| history.acknowledged),
            };
            replica.queries.insert(id, query);
            return self.step(host, group, Input::Read(id));
        }
        let session = match &key {
            Some(key) => match run::session_key(key, &types, &values) {
                Ok(session) => Some(session),
                Err(text) => return violated(text),
            },
            None => None,
        };
        let id = CommandId(replica.next_command);
        replica.next_command += 1;
        replica.commands.insert(
            id,
            SimCommand {
                from,
                cause,
                key: session.map(|session| session.hash),
                key_text: key,
                types,
                arguments: values,
                results: Vec::new(),
                seen: (0, 0),
            },
        );
        let event = Event::Command {
            id,
            key: session,
            slice,
        };
        self.step(host, group, Input::Group(event))
    }

    /// Runs a query once the replica's state has everything that the query must see.
    pub(super) fn read(&mut self, host: usize, group: GroupId, id: u64, index: u64) -> Step {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let Some(asked) = replica.queries.remove(&id) else {
            return Ok(());
        };
        let name = replica.name.clone();
        let services = Arc::clone(&self.hosts[host].services);
        let service = GroupName::service_of(&name);
        let published = self.hosts[host].shown_of(&name);
        let shown = published.as_ref().map_or(0, |published| published.index);
        let at = format!("{name} on {}", self.names[host]);
        if shown < index {
            return violated(format!(
                "{at} publishes the state of entry {shown} to queries, but reports read index {index}"
            ));
        }
        if shown < asked.since {
            return violated(format!(
                "{at} serves a query from the state of entry {shown}, although entry {} had been acknowledged when the query arrived",
                asked.since
            ));
        }
        let reading = published.and_then(|published| {
            let state = published.confined(asked.slice)?;
            Some((
                self.reader(services.find(service)?, &state.meta, &asked)?,
                state,
            ))
        });
        let Some(reading) = reading else {
            // The slice is moving, or another version is about to run here or is migrating the
            // state.
            self.send_elsewhere(host, group, asked.from);
            return Ok(());
        };
        let caller = asked.from.caller(self.workload);
        let state = &self.hosts[host];
        let time_ms = time_ms(state, &name);
        let answer = query(state, caller, reading, &asked.types, asked.arguments)?;
        if let (Ok(values), Cause::Client(caller, _, request)) = (&answer, &asked.cause) {
            let result = result(&asked.types, values);
            let through = self
                .histories
                .get(&group)
                .map_or(0, |(_, history)| history.through);
            if through == shown {
                let looked = ObservedRead {
                    service,
                    client: caller.0,
                    request,
                    is_query: true,
                    time_ms,
                    result: &result,
                };
                self.workload.looked(&looked).map_err(Stop::Violated)?;
            } else {
                self.report.older_looks += 1;
            }
            self.invariants.outcomes.produced(*caller, result);
        }
        if let Some((_, history)) = self.histories.get_mut(&group) {
            history.acknowledge(shown, None).map_err(Stop::Violated)?;
        }
        self.give(host, asked.from, answer, Some(&asked.types));
        Ok(())
    }

    /// Handles a query whose read index is unavailable.
    pub(super) fn not_read(&mut self, host: usize, group: GroupId, id: u64) {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return;
        };
        if let Some(asked) = replica.queries.remove(&id) {
            self.send_elsewhere(host, group, asked.from);
        }
    }

    pub(super) fn answer(
        &mut self,
        host: usize,
        group: GroupId,
        id: CommandId,
        answer: CommandResponse,
    ) -> Step {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        let Some(pending) = replica.commands.remove(&id) else {
            return Ok(());
        };
        let name = replica.name.clone();
        let wrong = |what: String| Stop::Violated(format!("{name}: {what}"));
        // A stored result may have moved here with its slice, from the previous owner.
        let service = GroupName::service_of(&name);
        let gave = self.histories.iter().find(|(_, (other, history))| {
            matches!(answer, CommandResponse::Recorded(_))
                && GroupName::service_of(other) == service
                && pending
                    .key
                    .is_some_and(|key| history.entry_of(&key).is_some())
        });
        let gave = gave.map_or(group, |(group, _)| *group);
        if let Some((_, history)) = self.histories.get_mut(&gave) {
            match &answer {
                // The command's own entry, or the last one that it saw.
                CommandResponse::Own => {
                    let (index, term) = pending.seen;
                    history.acknowledge(index, Some(term)).map_err(wrong)?;
                }
                CommandResponse::Recorded(_) => {
                    let key = pending.key.unwrap_or_default();
                    let Some(entry) = history.entry_of(&key) else {
                        return violated(format!(
                            "{name}: a caller received a stored result, but no entry with its key is committed"
                        ));
                    };
                    history.acknowledge(entry, None).map_err(wrong)?;
                }
                CommandResponse::Refused(_) | CommandResponse::Unsure(_) => {}
            }
        }
        let types = Arc::clone(&pending.types);
        let answered = match answer {
            CommandResponse::Own => Ok(pending.results),
            CommandResponse::Recorded(recorded) => {
                match types.types.results.decode(&recorded.reply, 1 << 24) {
                    Ok(values) => Ok(values),
                    Err(error) => {
                        return violated(format!("a stored result cannot be decoded: {error}"));
                    }
                }
            }
            CommandResponse::Refused(Refusal::NotLeading | Refusal::Moved) => {
                self.send_elsewhere(host, group, pending.from);
                return Ok(());
            }
            CommandResponse::Refused(refusal) => {
                let is_full = refusal == Refusal::DiskFull;
                self.report.refusals += u64::from(is_full);
                Err(replica_task::refused(types.name.interface.clone(), refusal))
            }
            CommandResponse::Unsure(_) => {
                self.reply(host, pending.from, Reply::Unsure);
                return Ok(());
            }
        };
        self.give(host, pending.from, answered, Some(&types));
        Ok(())
    }

    /// Redirects a caller: nothing was executed here, and the leader is included if known.
    pub(super) fn send_elsewhere(&mut self, host: usize, group: GroupId, from: CommandSource) {
        let leader = self.leader(host, group).filter(|leader| *leader != host);
        self.reply(host, from, Reply::Elsewhere(leader));
    }

    /// Returns a group's leader, as known to `host`.
    fn leader(&self, host: usize, group: GroupId) -> Option<usize> {
        let replica = self.hosts[host].replica(group)?;
        self.find_host(replica.member.standing().leader.as_ref()?)
    }

    /// Sends a response.
    pub(super) fn give(
        &mut self,
        host: usize,
        from: CommandSource,
        answer: Result<Vec<Val>, CallError>,
        types: Option<&FunctionType>,
    ) {
        match from {
            CommandSource::Client(..) => {
                let heard = match (answer, types) {
                    (Ok(values), Some(types)) => ClientOutcome::Result(result(types, &values)),
                    (Ok(_), None) => ClientOutcome::Result(Value::Null),
                    (Err(error), _) => ClientOutcome::Error(error),
                };
                self.reply(host, from, Reply::Heard(heard));
            }
            CommandSource::Message(sender) => {
                let reply = match (answer, types) {
                    (Ok(values), Some(types)) => {
                        Some(Ok(Value::Array(vec![result(types, &values)]).to_string()))
                    }
                    (Ok(_), None) | (Err(CallError::Unavailable { .. }), _) => None,
                    (Err(error), _) => Some(Err(error)),
                };
                self.reply_message(host, sender, reply);
            }
            CommandSource::Host => {}
        }
    }

    fn reply(&mut self, host: usize, from: CommandSource, reply: Reply) {
        match from {
            CommandSource::Client(client, attempt) => {
                if !self.loses_message(10) {
                    self.soon(400, SimEvent::Heard(client, attempt, reply));
                }
            }
            CommandSource::Message(sender) => self.reply_message(host, sender, None),
            CommandSource::Host => {}
        }
    }

    fn reply_message(
        &mut self,
        host: usize,
        sender: Sender,
        reply: Option<Result<String, CallError>>,
    ) {
        if self.loses_message(20) {
            return;
        }
        let Sender {
            host: to,
            life,
            group,
            id,
            try_number,
        } = sender;
        if self.hosts[to].life != life {
            return;
        }
        for at in self.network.send(host, to, self.timeline.now()) {
            let reply = reply.clone();
            self.alive(to, at, HostEvent::Delivered(group, id, try_number, reply));
        }
    }

    /// Sends a group's outbox message to the last known leader of its receiver.
    pub(super) fn deliver(&mut self, host: usize, group: GroupId, outgoing: Outgoing) {
        self.tell_of(host, || {
            format!("message {:?} of group {} is sent", outgoing.id, group.0)
        });
        let any = self.any_host();
        let life = self.hosts[host].life;
        let receiver = self.hosts[host].receiver(&outgoing.message);
        let Some(node) = &mut self.hosts[host].node else {
            return;
        };
        let Some(replica) = node.replicas.get_mut(&group) else {
            return;
        };
        replica.next_try += 1;
        let try_number = replica.next_try;
        replica.sent.insert(outgoing.id, try_number);
        let sender = Sender {
            host,
            life,
            group,
            id: outgoing.id,
            try_number,
        };
        let to = receiver
            .and_then(|receiver| self.leader(host, receiver))
            .unwrap_or(any);
        let late = self.timeline.now() + Duration::from_micros(MESSAGE_US);
        self.alive(
            host,
            late,
            HostEvent::Delivered(group, outgoing.id, try_number, None),
        );
        if self.loses_message(20) {
            return;
        }
        for at in self.network.send(host, to, self.timeline.now()) {
            let outgoing = Box::new(outgoing.clone());
            self.timeline
                .on(to, at, HostEvent::Message(sender, outgoing));
        }
    }

    pub(super) fn delivered(
        &mut self,
        host: usize,
        group: GroupId,
        id: MessageId,
        try_number: u64,
        reply: Option<Result<String, CallError>>,
    ) -> Step {
        let Some(replica) = self.hosts[host].replica_mut(group) else {
            return Ok(());
        };
        // The sender handles the result of each attempt only once.
        if replica.sent.get(&id) != Some(&try_number) {
            return Ok(());
        }
        replica.sent.remove(&id);
        let delivery = match reply {
            Some(reply) => {
                replica.replies.insert(id, reply);
                Delivery::Done
            }
            None => Delivery::Failed,
        };
        self.step(host, group, Input::Group(Event::Delivered { id, delivery }))
    }
}
