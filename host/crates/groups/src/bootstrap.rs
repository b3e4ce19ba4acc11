//! Bootstraps a replica into its group before it runs: surveys the other hosts and executes each
//! [`Decision`].

use super::discovery::{DiscoveryRequest, Reply};
use super::journal::JournalCommand;
use super::replica_task::TaskDependencies;
use bookshop_call::call_error::CallError;
use bookshop_config::HostName;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::task;
use bookshop_replica::discovery::{ReportedBirth, Survey};
use bookshop_replica::founding::decision::{Decision, Peer, Situation};
use bookshop_replica::founding::{self, Founding, Lineage};
use bookshop_replica::group;
use bookshop_replica::identity::{Birth, Identity};
use bookshop_replica::member::{Boot, MemberError, Record, Timing};
use bookshop_replica::role::{Role, RoleStatus};
use bookshop_replica::roster::Roster;
use bookshop_services::group::Request;
use bookshop_storage::state::View;
use bookshop_types::error_chain::chain;
use bytes::Bytes;
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::oneshot;

/// Initial interval between surveys. Starting three hosts takes a few rounds.
const ROUND: Duration = Duration::from_millis(30);
/// After this many rounds, the replica logs why it is waiting and surveys less often.
const QUICK_ROUNDS: u32 = 100;
const SLOW_ROUND: Duration = Duration::from_millis(200);
/// How often a removed replica requests to rejoin.
const REMOVED_ROUND: Duration = Duration::from_secs(1);
/// How long an existing member waits for other hosts at startup. An unreachable host must not delay
/// a quorum.
const MEMBER_TIMEOUT: Duration = Duration::from_millis(300);
/// The survey timeout of all other replicas. A sole voter serves immediately, so it depends on the
/// responses more than a member does.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(1);

/// The initial state and the peers of a replica.
pub struct Origin {
    /// The replica's identity record, if any.
    pub identity: Option<Identity>,
    /// The members that the replica knew when it last ran.
    pub roster: Roster,
    /// The hosts that should have replicas.
    pub hosts: Vec<HostName>,
    /// All other hosts of the cluster file.
    pub peers: Vec<HostName>,
    /// Hosts that have a replica of another founding. Their messages are dropped.
    pub foreign: BTreeSet<HostName>,
    /// Index of the last entry included in the state store.
    pub applied: u64,
    /// The replica's log records.
    pub records: Vec<Record>,
    /// Whether neither the log nor the state store has data for the replica.
    pub is_empty: bool,
    /// Whether the configuration defines the service and the placement of its replicas.
    pub is_configured: bool,
    /// The service's options.
    pub options: group::Options,
    /// The group's timing parameters.
    pub timing: Timing,
}

/// The host is stopping.
struct Stopped;

/// Bootstraps a replica, without a timeout. Returns `None` if the host stops first.
pub(crate) async fn boot(parts: &mut TaskDependencies) -> Result<Option<Boot>, MemberError> {
    let Ok(identity) = until_member(parts).await else {
        return Ok(None);
    };
    // Create the view only now, because the store reuses no pages while a view exists.
    let view = View::new(parts.store.base(parts.id)?);
    let origin = &mut parts.origin;
    Ok(Some(Boot {
        options: origin.options.clone(),
        identity,
        view,
        applied: origin.applied,
        records: std::mem::take(&mut origin.records),
        timing: origin.timing,
        seed: parts.os.entropy.next(),
    }))
}

async fn until_member(parts: &mut TaskDependencies) -> Result<Identity, Stopped> {
    let (mut rounds, mut logged) = (0_u32, None);
    loop {
        let origin = &parts.origin;
        parts
            .discovery
            .show(&parts.name, origin.identity.as_ref(), &origin.roster);
        let situation = survey(parts).await;
        let is_removed = situation.own.birth == Some(ReportedBirth::Removed);
        let decision = match situation.decide() {
            // A replica that yielded to another founding must not take over while that founding's
            // host restarts.
            Decision::Run => held_by(parts, &situation),
            decision => decision,
        };
        let reason = match (decision, parts.origin.identity.clone()) {
            (Decision::Run, Some(identity)) => {
                parts.discovery.set_waiting(&parts.name, None);
                return Ok(identity);
            }
            (Decision::Retire, Some(identity)) => {
                let birth = Birth::Removed;
                record(parts, Identity { birth, ..identity }).await?;
                continue;
            }
            (Decision::Start, Some(identity)) => {
                let birth = Birth::Started;
                record(parts, Identity { birth, ..identity }).await?;
                continue;
            }
            (Decision::Delete(reason), _) => {
                delete(parts, reason).await?;
                continue;
            }
            (Decision::Prepare(founding, lineage), _) => {
                prepare(parts, founding, lineage).await?;
                continue;
            }
            (Decision::Join(leader, founding, lineage), _) => {
                match join(parts, &leader, founding).await {
                    Ok(id) => {
                        let added = Identity::added(&parts.name, id);
                        replace(parts, Identity { lineage, ..added }).await?;
                        continue;
                    }
                    Err(reason) => Some(reason),
                }
            }
            (Decision::Conflict(host), _) => {
                step_aside(parts);
                note_conflict(parts, &host, true);
                Some(format!("{host} has a replica of another founding"))
            }
            (Decision::Wait(reason), _) => Some(reason),
            (Decision::Idle | Decision::Run | Decision::Retire | Decision::Start, _) => None,
        };
        if is_removed {
            step_aside(parts);
        }
        rounds = rounds.saturating_add(1);
        let is_slow = is_removed || rounds >= QUICK_ROUNDS;
        if let Some(reason) = reason.as_ref().filter(|_| is_slow && reason != logged) {
            let line = format!("the replica of {} is waiting: {reason}", parts.name);
            parts.group_log().warn(None, &line);
            logged = Some(reason.clone());
        }
        parts.discovery.set_waiting(&parts.name, reason);
        let round = match (is_removed, is_slow) {
            (true, _) => REMOVED_ROUND,
            (false, true) => SLOW_ROUND,
            (false, false) => ROUND,
        };
        pause(parts, round).await?;
    }
}

/// Keeps a waiting replica from running while a host with another founding does not respond.
fn held_by(parts: &TaskDependencies, situation: &Situation) -> Decision {
    let mut rivals = situation
        .peers
        .iter()
        .filter(|peer| parts.origin.foreign.contains(&peer.host));
    match rivals.find(|peer| peer.survey.is_none()) {
        Some(peer) if parts.standing.borrow().role == Role::Removed => {
            Decision::Conflict(peer.host.clone())
        }
        Some(_) | None => Decision::Run,
    }
}

/// Queries all other hosts about the group.
async fn survey(parts: &mut TaskDependencies) -> Situation {
    let origin = &parts.origin;
    let is_member = origin.identity.as_ref().is_some_and(|identity| {
        identity.birth == Birth::Started && !origin.roster.is_alone(identity.id)
    });
    let within = if is_member {
        MEMBER_TIMEOUT
    } else {
        SURVEY_TIMEOUT
    };
    let is_idle =
        origin.identity.is_none() && !(origin.is_configured && origin.hosts.contains(&parts.host));
    let shared: &TaskDependencies = parts;
    let asked = origin
        .peers
        .iter()
        .filter(|_| !is_idle)
        .map(|host| async move {
            let answer = timeout(shared.os.clock.as_ref(), within, ask(shared, host)).await;
            Peer {
                host: host.clone(),
                survey: answer.ok().flatten(),
                is_connected: shared
                    .network
                    .as_ref()
                    .is_some_and(|it| it.is_connected(host)),
            }
        });
    let peers = join_all(asked).await;
    let (own, facts) = parts.discovery.describe(&parts.name);
    for peer in &peers {
        if let Some(survey) = &peer.survey {
            note_conflict(parts, &peer.host, own.conflicts_with(&survey.replica));
        }
    }
    Situation {
        host: parts.host.clone(),
        own,
        facts,
        control: parts.discovery.control(&parts.name),
        peers,
        drawn: Founding::draw(parts.os.entropy.next()),
    }
}

/// Records whether `host` has a replica of another founding.
pub(super) fn note_conflict(parts: &mut TaskDependencies, host: &HostName, is_foreign: bool) {
    let foreign = &mut parts.origin.foreign;
    let has_changed = match is_foreign {
        true => foreign.insert(host.clone()),
        false => foreign.remove(host),
    };
    if has_changed {
        parts.discovery.set_conflicts(&parts.name, foreign);
    }
}

async fn ask(parts: &TaskDependencies, host: &HostName) -> Option<Survey> {
    match question(
        parts,
        host,
        &DiscoveryRequest::Survey(parts.name.to_string()),
    )
    .await?
    {
        Reply::Surveyed(survey) => Some(*survey),
        // An older host responds to every unknown request with all of its replicas.
        Reply::Known(mut known) => Some(Survey {
            replica: known.remove(&*parts.name).unwrap_or_default(),
            host: None,
        }),
        Reply::Joined(_) => None,
    }
}

/// Requests a replica ID for this host from `leader`. The error describes why none was assigned.
async fn join(
    parts: &TaskDependencies,
    leader: &HostName,
    founding: Founding,
) -> Result<u64, String> {
    match question(
        parts,
        leader,
        &DiscoveryRequest::Join(parts.name.to_string()),
    )
    .await
    {
        Some(Reply::Joined(Ok(id))) if Founding::of(id).fits(founding) => {
            let (name, number) = (&parts.name, founding::number(id));
            let line =
                format!("{name} joins its group as replica {number}, and catches up from {leader}");
            parts.group_log().with("leader", leader).info(None, &line);
            Ok(id)
        }
        Some(Reply::Joined(Err(reason))) => Err(format!(
            "{leader} refused to add a replica of {}: {reason}",
            parts.name
        )),
        Some(_) | None => Err(format!("no response from its leader {leader}")),
    }
}

async fn question(
    parts: &TaskDependencies,
    host: &HostName,
    question: &DiscoveryRequest,
) -> Option<Reply> {
    let asking = parts.asking.as_ref()?;
    let bytes = Bytes::from(serde_json::to_vec(question).ok()?);
    let answer = asking.hello(host, bytes).await.ok()?;
    serde_json::from_slice(&answer).ok()
}

async fn prepare(
    parts: &mut TaskDependencies,
    founding: Founding,
    lineage: Option<Lineage>,
) -> Result<(), Stopped> {
    let roster = Roster::from_number(founding.id(1), &parts.origin.hosts);
    let id = roster
        .id_of(&parts.host)
        .expect("only a host of the group founds it");
    let birth = if roster.is_alone(id) {
        Birth::Started
    } else {
        Birth::Prepared
    };
    let first = Identity::first(&parts.name, id, roster, birth);
    replace(parts, Identity { lineage, ..first }).await
}

/// Discards the host's previous replica, if any, and records a new one.
async fn replace(parts: &mut TaskDependencies, identity: Identity) -> Result<(), Stopped> {
    if let Some(former) = parts
        .origin
        .identity
        .clone()
        .filter(|_| !parts.origin.is_empty)
    {
        let birth = Birth::Void;
        erase(parts, Identity { birth, ..former }).await?;
    }
    parts.origin.roster = identity.first.clone();
    record(parts, identity).await
}

/// Deletes the host's replica and frees its space.
async fn delete(parts: &mut TaskDependencies, reason: &str) -> Result<(), Stopped> {
    let known = parts.origin.identity.as_ref();
    let had_state = known.is_some_and(|it| it.birth != Birth::Prepared);
    let deleted = Identity::deleted(&parts.name);
    erase(parts, deleted).await?;
    parts.origin.identity = None;
    parts.origin.roster = Roster::empty();
    if had_state {
        step_aside(parts);
        let line = format!("deleted the replica of {}: {reason}", parts.name);
        parts.group_log().info(None, &line);
        // A checkpoint frees the deleted pages. If the queue is full, one is about to run anyway.
        let _ = parts.checkpoints.try_send(oneshot::channel().0);
    }
    Ok(())
}

/// Erases the replica's state and log, and leaves the record `void` in their place.
async fn erase(parts: &mut TaskDependencies, void: Identity) -> Result<(), Stopped> {
    let bytes = void.to_bytes();
    // After a crash, the next start finishes the work.
    record(parts, void).await?;
    let (reply, forgotten) = oneshot::channel();
    let (store, id) = (parts.store.clone(), parts.id);
    let thread = task::thread("forget", move || {
        // The receiver is gone if the host is stopping.
        let _ = reply.send(store.forget(id));
    });
    let forgotten = match thread {
        Err(error) => Err(format!("cannot start a thread: {error}")),
        Ok(_) => match forgotten.await {
            Ok(forgotten) => forgotten.map_err(|error| chain(&error)),
            Err(_) => Err("the thread that erases a replica's state exited unexpectedly".into()),
        },
    };
    if let Err(reason) = forgotten {
        parts.fatal.report(&format!("the state store: {reason}"));
        return Err(Stopped);
    }
    let (done, noted) = oneshot::channel();
    parts
        .journal
        .order(JournalCommand::Forget(parts.id, bytes, done));
    noted.await.map_err(|_| Stopped)?;
    // Snapshots are found by index, and the next founding uses the same indexes.
    parts.pins.clear(&parts.name);
    // The divergence stays visible until the new replica has a state.
    parts.compared.send_modify(|compared| compared.hash = None);
    let origin = &mut parts.origin;
    origin.applied = 0;
    origin.records = Vec::new();
    origin.is_empty = true;
    Ok(())
}

/// Makes the replica's record durable.
async fn record(parts: &mut TaskDependencies, identity: Identity) -> Result<(), Stopped> {
    let (done, recorded) = oneshot::channel();
    let order = JournalCommand::Record(parts.id, identity.to_bytes(), done);
    parts.journal.order(order);
    recorded.await.map_err(|_| Stopped)?;
    parts.origin.identity = Some(identity);
    Ok(())
}

/// Routes this host's calls to the replicas on other hosts.
fn step_aside(parts: &TaskDependencies) {
    parts.standing.send_replace(RoleStatus {
        role: Role::Removed,
        has_others: true,
        ..RoleStatus::default()
    });
}

/// Waits for the next round, and rejects requests in the meantime.
async fn pause(parts: &mut TaskDependencies, round: Duration) -> Result<(), Stopped> {
    let clock = std::sync::Arc::clone(&parts.os.clock);
    let is_removed = parts.standing.borrow().role == Role::Removed;
    let mut over = std::pin::pin!(sleep(clock.as_ref(), round));
    loop {
        tokio::select! {
            biased;
            () = &mut over => return Ok(()),
            // Other hosts have the state, so these readers would wait forever.
            () = parts.readers.wait(), if is_removed => drop(parts.readers.take()),
            // Unread messages count against the sender's buffer, which all groups share.
            Some(_) = parts.incoming.recv() => {}
            request = parts.requests.recv() => turn_away(parts, request.ok_or(Stopped)?),
        }
    }
}

fn turn_away(parts: &mut TaskDependencies, request: Request) {
    const REASON: &str = "its replicas are not ready yet";
    match request {
        Request::Command(command) => {
            let error = CallError::Unavailable {
                service: parts.name.to_string(),
                message: REASON.into(),
                maybe_executed: false,
            };
            // The caller may be gone, here and below.
            let _ = command.reply.send(Err(error));
        }
        Request::Freeze(reply) => {
            let _ = reply.send(None);
        }
        Request::Transfer(_, reply) | Request::Change(_, reply) | Request::HandOver(reply) => {
            let _ = reply.send(Err(REASON.into()));
        }
        Request::Join(_, reply) => {
            let _ = reply.send(Err(REASON.into()));
        }
        Request::Members(reply) => {
            let _ = reply.send(None);
        }
        Request::Positions(reply) => {
            let _ = reply.send(None);
        }
        Request::Siblings(_)
        | Request::Delivered(..)
        | Request::Folded(_)
        | Request::Unfreeze
        | Request::Heard(..) => {}
    }
}
