//! Starts the groups of a host, each on its thread.

use super::{RecoveredReplica, RecoveredReplicas, RecoveryError};
use crate::checkpoint::{self, Checkpoints};
use crate::delivery::OutboxSender;
use crate::discovery;
use crate::journal::{Journal, Progress};
use crate::replica_task::{self, TaskDependencies};
use crate::threads::ExtraThreads;
use bookshop_call::dispatch::Dispatch;
use bookshop_os::executor::Tasks;
use bookshop_os::task::{self, Spawner};
use bookshop_replica::consensus::StartEngine;
use bookshop_replica::network::{Incoming, ReplicaNetwork, ReplicaRequests};
use bookshop_services::Services;
use bookshop_services::group::GroupHandle;
use bookshop_storage::state::Store;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use tokio::sync::{mpsc, oneshot, watch};

/// Callback for events from other hosts.
pub type Receive = Box<dyn Fn(Incoming) + Send + Sync>;

/// Connections to the replicas on other hosts.
pub struct Network {
    /// Carries one-way messages.
    pub messages: Arc<dyn ReplicaNetwork>,
    /// Carries requests that expect a response.
    pub asking: Arc<dyn ReplicaRequests>,
}

/// The groups' dependencies on the rest of the host.
pub struct GroupDependencies {
    /// One call dispatcher per state thread.
    pub dispatches: Vec<Arc<dyn Dispatch>>,
    /// Connects to other hosts, on the first state thread. `None` if the cluster has no other host.
    pub connect: Option<Box<dyn FnOnce(Receive) -> Network + Send>>,
    /// Creates Raft instances.
    pub start_engine: StartEngine,
}

/// Keeps the groups running. Dropping it stops their threads.
pub struct RunningGroups {
    /// Dropping this stops the groups' thread.
    _stop: oneshot::Sender<()>,
    threads: Vec<JoinHandle<()>>,
    others: ExtraThreads,
}

impl RunningGroups {
    /// Stops the groups, and waits until everything is on disk and the threads have exited.
    pub fn join(self) {
        let Self {
            _stop,
            threads,
            others,
        } = self;
        drop(_stop);
        others.join();
        for thread in threads {
            // A panicked thread has already printed its message.
            let _ = thread.join();
        }
    }
}

/// A replica with its channels from the log and the network.
struct WiredReplica {
    found: RecoveredReplica,
    progress: watch::Receiver<Progress>,
    incoming: mpsc::UnboundedReceiver<Incoming>,
}

/// Resources shared by all replicas of the host.
struct Shared {
    services: Arc<Services>,
    store: Store,
    journal: Journal,
    /// One per thread, like `dispatches`.
    lanes: Vec<Spawner>,
    dispatches: Vec<Arc<dyn Dispatch>>,
    start_engine: StartEngine,
    network: Option<Network>,
}

impl RecoveredReplicas {
    /// Starts the log thread and all groups.
    ///
    /// # Errors
    /// [`RecoveryError::Thread`].
    pub fn start(
        mut self,
        services: &Arc<Services>,
        surroundings: GroupDependencies,
    ) -> Result<RunningGroups, RecoveryError> {
        let (stop, stopped) = oneshot::channel::<()>();
        let Some((store, log)) = self.kept.take() else {
            return Ok(RunningGroups {
                _stop: stop,
                threads: Vec::new(),
                others: ExtraThreads::default(),
            });
        };
        let (mut senders, mut routes, mut replicas) =
            (BTreeMap::new(), BTreeMap::new(), Vec::new());
        for found in std::mem::take(&mut self.replicas) {
            let (sender, progress) = watch::channel(Progress::default());
            let (route, incoming) = mpsc::unbounded_channel();
            senders.insert(found.id, sender);
            routes.insert(found.name.clone(), route);
            replicas.push(WiredReplica {
                found,
                progress,
                incoming,
            });
        }
        let counters = Arc::clone(&self.log_counters);
        let (journal, log_thread) = Journal::start(log, senders, counters, self.fatal.clone())
            .map_err(RecoveryError::Thread)?;
        let services = Arc::clone(services);
        let runtime = task::runtime().map_err(RecoveryError::Thread)?;
        let (others, more) =
            ExtraThreads::start(self.threads - 1).map_err(RecoveryError::Thread)?;
        let lanes = [Spawner::of(&runtime)].into_iter().chain(more).collect();
        let state_thread = task::thread("state", move || {
            runtime.block_on(async move {
                let shared = Shared {
                    services,
                    store,
                    journal,
                    lanes,
                    dispatches: surroundings.dispatches,
                    start_engine: surroundings.start_engine,
                    network: surroundings.connect.map(|connect| connect(receive(routes))),
                };
                self.run(replicas, shared, stopped).await;
            });
        })
        .map_err(RecoveryError::Thread)?;
        Ok(RunningGroups {
            _stop: stop,
            threads: vec![state_thread, log_thread],
            others,
        })
    }

    /// Runs discovery, the replicas and checkpoints, until `stopped`.
    async fn run(
        self,
        replicas: Vec<WiredReplica>,
        shared: Shared,
        stopped: oneshot::Receiver<()>,
    ) {
        let discovering = shared.network.as_ref().map(|network| {
            task::spawn(discovery::run(
                self.registry.clone(),
                self.peers(),
                Arc::clone(&network.asking),
                self.options.os.clone(),
            ))
        });
        let (mut groups, mut tasks) = (Vec::new(), Vec::new());
        for replica in replicas {
            let Some(handle) = self.handles.get(&replica.found.name) else {
                continue;
            };
            groups.push((replica.found.id, handle.weak_requests()));
            let lane = &shared.lanes[replica.found.thread];
            let (fatal, name) = (self.fatal.clone(), replica.found.name.clone());
            let running = replica_task::run(self.parts(replica, handle, &shared));
            tasks.push(lane.spawn(async move {
                if let Err(error) = task::spawn(running).await {
                    fatal.report(&format!("service {name}: {error}"));
                }
            }));
        }
        let cluster = &self.options.config.cluster;
        let checkpointing = task::spawn(checkpoint::run(Checkpoints {
            store: shared.store,
            journal: shared.journal,
            groups,
            interval: cluster.checkpoint_interval,
            log_bytes: cluster.checkpoint_log_bytes,
            asked: self.asked,
            log: self.options.log,
            fatal: self.fatal,
            os: self.options.os,
        }));
        // The stop signal is the sender being dropped, so an error is expected.
        let _ = stopped.await;
        drop((
            tasks,
            checkpointing,
            discovering,
            self.handles,
            shared.network,
        ));
    }

    fn parts(
        &self,
        replica: WiredReplica,
        handle: &GroupHandle,
        shared: &Shared,
    ) -> TaskDependencies {
        let (found, options) = (replica.found, &self.options);
        let dispatch = &shared.dispatches[found.thread];
        let (network, hops_max) = (shared.network.as_ref(), options.config.cluster.hops_max);
        let slot = shared.services.find(&found.service);
        let courier = OutboxSender {
            services: Arc::clone(&shared.services),
            dispatch: Arc::clone(dispatch),
            sender: found.service.as_str().into(),
            requests: handle.weak_requests(),
            hops_max,
            causes: Arc::default(),
            os: options.os.clone(),
            tasks: Tasks::default(),
        };
        TaskDependencies {
            origin: found.origin,
            id: found.id,
            name: found.name.as_str().into(),
            service: slot.map(|slot| slot.service.id),
            host: options.host.clone(),
            services: Arc::clone(&shared.services),
            requests: found.ends.requests,
            readers: found.ends.readers,
            incoming: replica.incoming,
            progress: replica.progress,
            journal: shared.journal.clone(),
            store: shared.store.clone(),
            checkpoints: self.asking.clone(),
            checkpoint_bytes: usize::try_from(options.config.cluster.checkpoint_log_bytes)
                .unwrap_or(usize::MAX),
            start_engine: Arc::clone(&shared.start_engine),
            network: network.map(|it| Arc::clone(&it.messages)),
            asking: network.map(|it| Arc::clone(&it.asking)),
            pins: self.pins.clone(),
            discovery: self.registry.clone(),
            published: handle.published().clone(),
            standing: found.ends.standing,
            compared: found.ends.compared,
            fetching: found.ends.fetching,
            courier,
            dispatch: Arc::clone(dispatch),
            fatal: self.fatal.clone(),
            log: options.log.clone(),
            hops_max,
            os: options.os.clone(),
        }
    }
}

/// Routes events from other hosts to their replicas.
fn receive(routes: BTreeMap<String, mpsc::UnboundedSender<Incoming>>) -> Receive {
    Box::new(move |incoming| {
        // Events for a replica whose task has ended are dropped.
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
