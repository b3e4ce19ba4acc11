//! The groups of a host begin to run, each on its thread.

use super::{Recovered, RecoveryError};
use crate::call::dispatch::{Dispatch, ServiceId};
use crate::groups::checkpoint::{self, Checkpoints};
use crate::groups::delivery::Courier;
use crate::groups::discovery;
use crate::groups::journal::{Journal, Progress};
use crate::groups::replica_task::{self, Parts};
use crate::groups::threads::Others;
use crate::os::executor::Tasks;
use crate::os::task::{self, Lane};
use crate::replica::consensus::StartEngine;
use crate::replica::network::{Incoming, ReplicaNetwork, ReplicaRequests};
use crate::services::Services;
use crate::services::group::Ends;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use tokio::sync::{mpsc, oneshot, watch};

/// What comes from other hosts goes in here.
pub type Receive = Box<dyn Fn(Incoming) + Send + Sync>;

/// The ways to other hosts' replicas.
pub struct Network {
    /// For messages.
    pub messages: Arc<dyn ReplicaNetwork>,
    /// For what is asked.
    pub asking: Arc<dyn ReplicaRequests>,
}

/// What groups need of the rest of the host.
pub struct Surroundings {
    /// Carry out calls, one for each thread of the groups.
    pub dispatches: Vec<Arc<dyn Dispatch>>,
    /// Connects to other hosts, on the first of these threads; none if there are none with replicas of the same services.
    pub connect: Option<Box<dyn FnOnce(Receive) -> Network + Send>>,
    /// Makes consensus engines.
    pub start_engine: StartEngine,
}

/// What keeps the groups running; dropping it ends their threads.
pub struct Running {
    /// The thread on which groups run ends when this is dropped.
    _stop: oneshot::Sender<()>,
    threads: Vec<JoinHandle<()>>,
    others: Others,
}

impl Running {
    /// Waits until everything is on the disk and the threads have ended.
    pub fn join(self) {
        let Self {
            _stop,
            threads,
            others,
        } = self;
        drop(_stop);
        others.join();
        for thread in threads {
            // A thread that panicked has printed why.
            let _ = thread.join();
        }
    }
}

impl Recovered {
    /// Starts everything.
    ///
    /// # Errors
    /// [`RecoveryError::Thread`].
    pub fn start(
        self,
        services: &Arc<Services>,
        surroundings: Surroundings,
    ) -> Result<Running, RecoveryError> {
        let Self {
            kept,
            replicas,
            options,
            asking: _,
            wholes: _,
            asked,
            partners,
            handles,
            pins,
            registry,
            log_counters,
            fatal,
            threads,
        } = self;
        let (stop, stopped) = oneshot::channel::<()>();
        let Some((store, log)) = kept else {
            return Ok(Running {
                _stop: stop,
                threads: Vec::new(),
                others: Others::default(),
            });
        };
        let mut senders = BTreeMap::new();
        let mut receivers = BTreeMap::new();
        for found in &replicas {
            let (sender, receiver) = watch::channel(Progress::default());
            senders.insert(found.id, sender);
            receivers.insert(found.id, receiver);
        }
        let (journal, log_thread) = Journal::start(log, senders, log_counters, fatal.clone())
            .map_err(RecoveryError::Thread)?;
        let services = Arc::clone(services);
        let cluster = options.config.cluster.clone();
        let runtime = task::runtime().map_err(RecoveryError::Thread)?;
        let (others, more) = Others::start(threads - 1).map_err(RecoveryError::Thread)?;
        let lanes: Vec<Lane> = [Lane::of(&runtime)].into_iter().chain(more).collect();
        let state_thread = task::thread("state", move || {
            runtime.block_on(async move {
                let Surroundings {
                    dispatches,
                    connect,
                    start_engine,
                } = surroundings;
                let mut inboxes = BTreeMap::new();
                let mut routes = BTreeMap::new();
                for found in &replicas {
                    let (sender, inbox) = mpsc::unbounded_channel();
                    routes.insert(found.name.clone(), sender);
                    inboxes.insert(found.id, inbox);
                }
                let network = connect.map(|connect| connect(receive(routes)));
                let hearing = network.as_ref().map(|network| {
                    task::spawn(discovery::run(
                        registry.clone(),
                        partners.into_iter().collect(),
                        Arc::clone(&network.asking),
                        options.os.clone(),
                    ))
                });
                let checkpoints = Checkpoints {
                    store: store.clone(),
                    journal: journal.clone(),
                    groups: replicas
                        .iter()
                        .filter_map(|found| {
                            let handle = handles.get(&found.name)?;
                            Some((found.id, handle.weak_requests()))
                        })
                        .collect(),
                    interval: cluster.checkpoint_interval,
                    log_bytes: cluster.checkpoint_log_bytes,
                    asked,
                    log: options.log.clone(),
                    fatal: fatal.clone(),
                    os: options.os.clone(),
                };
                let mut owners = Vec::new();
                for found in replicas {
                    let (Some(incoming), Some(progress), Some(handle)) = (
                        inboxes.remove(&found.id),
                        receivers.remove(&found.id),
                        handles.get(&found.name),
                    ) else {
                        continue;
                    };
                    let (lane, dispatch) = (&lanes[found.thread], &dispatches[found.thread]);
                    let slot = services.find(&found.service);
                    let service: Option<ServiceId> = slot.map(|slot| slot.service.id);
                    let courier = Courier {
                        services: Arc::clone(&services),
                        dispatch: Arc::clone(dispatch),
                        sender: found.service.as_str().into(),
                        requests: handle.weak_requests(),
                        hops_max: cluster.hops_max,
                        causes: Arc::default(),
                        os: options.os.clone(),
                        tasks: Tasks::default(),
                    };
                    let Ends {
                        requests,
                        readers,
                        standing,
                        compared,
                        fetching,
                    } = found.ends;
                    let owner = replica_task::run(Parts {
                        origin: found.origin,
                        id: found.id,
                        name: found.name.as_str().into(),
                        service,
                        host: options.host.clone(),
                        services: Arc::clone(&services),
                        requests,
                        readers,
                        incoming,
                        progress,
                        journal: journal.clone(),
                        store: store.clone(),
                        start_engine: Arc::clone(&start_engine),
                        network: network.as_ref().map(|it| Arc::clone(&it.messages)),
                        asking: network.as_ref().map(|it| Arc::clone(&it.asking)),
                        pins: pins.clone(),
                        discovery: registry.clone(),
                        published: handle.published().clone(),
                        standing,
                        compared,
                        fetching,
                        courier,
                        dispatch: Arc::clone(dispatch),
                        fatal: fatal.clone(),
                        log: options.log.clone(),
                        hops_max: cluster.hops_max,
                        os: options.os.clone(),
                    });
                    let (fatal, name) = (fatal.clone(), found.name);
                    owners.push(lane.spawn(async move {
                        if let Err(error) = task::spawn(owner).await {
                            fatal.report(&format!("service {name}: {error}"));
                        }
                    }));
                }
                let checkpointing = task::spawn(checkpoint::run(checkpoints));
                // An error means that the sender was dropped, which is how it is said.
                let _ = stopped.await;
                drop((owners, checkpointing, hearing, handles, network));
            });
        })
        .map_err(RecoveryError::Thread)?;
        Ok(Running {
            _stop: stop,
            threads: vec![state_thread, log_thread],
            others,
        })
    }
}

/// Takes what comes from other hosts to the replicas that it is for.
fn receive(routes: BTreeMap<String, mpsc::UnboundedSender<Incoming>>) -> Receive {
    Box::new(move |incoming| {
        // A replica whose task has ended hears nothing any more.
        match &incoming {
            Incoming::Message { service, .. } => {
                if let Some(route) = routes.get(&**service) {
                    let _ = route.send(incoming);
                }
            }
            Incoming::Connected(_) | Incoming::Lost(_) => {
                for route in routes.values() {
                    let _ = route.send(incoming.clone());
                }
            }
        }
    })
}
