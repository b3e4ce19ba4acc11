//! The fourth startup stage: sets up local and remote call routing, and starts replicas, daemons
//! and serving threads.

use super::super::StartError;
use super::super::parts;
use super::super::serving::{self, HandoffSenders};
use super::super::shared::Shared;
use super::bind::BoundAddresses;
use super::load::LoadedServices;
use super::open::OpenedHost;
use bookshop_call::dispatch::Dispatch;
use bookshop_config::Config;
use bookshop_groups as groups;
use bookshop_groups::consensus::Engines;
use bookshop_groups::discovery::Registry;
use bookshop_groups::recovery::{GroupDependencies, Network, RecoveredReplicas};
use bookshop_groups::snapshots::Pins;
use bookshop_ingress::http::uploads::Uploads;
use bookshop_os::network::AcceptedStream;
use bookshop_os::task;
use bookshop_replica::network::ReplicaNetwork;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::depot::SharedDepot;
use bookshop_runtime::linker::HTTP_INTERFACE;
use bookshop_services::daemon::{self, Daemons};
use bookshop_services::group::fatal::FatalSignal;
use bookshop_telemetry::LogCounters;
use bookshop_telemetry::traces::Traces;
use bookshop_transport::Refusals;
use bookshop_transport::chaos::Chaos;
use bookshop_transport::peers::Peers;
use bookshop_transport::probe::{Intention, ProbeBuilder};
use bookshop_transport::replicas::{Replicas, Sources};
use bookshop_transport::wire::PeerConnections;
use bookshop_types::interface::FunctionName;
use std::sync::Arc;
use std::thread::JoinHandle;
use tokio::sync::{mpsc, watch};

/// A host that can make calls but does not accept external ones yet.
pub(super) struct WiredHost {
    /// State shared by the host's threads.
    pub shared: Shared,
    /// The host's replicas.
    pub groups: groups::RunningGroups,
    /// Stops the host when its stored data is no longer safe.
    pub fatal: FatalSignal,
    /// Snapshots that other hosts may fetch.
    pub pins: Pins,
    /// Discovery information about the replicas.
    pub replicas: Registry,
    /// Counters for the replicas' log writes.
    pub log_counters: Arc<LogCounters>,
    /// The host's daemons.
    pub daemons: Daemons,
    /// The serving threads.
    pub threads: Vec<JoinHandle<()>>,
    /// Channels to the serving threads.
    pub handovers: HandoffSenders,
    /// Connections from the host's own thread to other hosts.
    pub wire: Arc<PeerConnections>,
    /// Dispatches the calls of that thread.
    pub dispatch: Arc<dyn Dispatch>,
    /// Signals all accepting and serving tasks to stop.
    pub stop: watch::Sender<bool>,
    /// Announces to other hosts what this one is about to do.
    pub intention: watch::Sender<Intention>,
}

impl WiredHost {
    /// Connects the loaded parts. Replica connections from other hosts arrive on `accepted`.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(super) fn wire(
        opened: &OpenedHost,
        bound: &BoundAddresses,
        loaded: &LoadedServices,
        recovered: RecoveredReplicas,
        accepted: mpsc::Receiver<AcceptedStream>,
    ) -> Result<Self, StartError> {
        let (stop, stopped) = watch::channel(false);
        let (intention, intended) = watch::channel(Intention::Stay);
        let shared = shared(opened, bound, loaded, &recovered, intended);
        let (fatal, pins) = (recovered.fatal.clone(), recovered.pins.clone());
        let replicas = recovered.registry.clone();
        let log_counters = Arc::clone(&recovered.log_counters);
        let surroundings = surroundings(&shared, &recovered, accepted, &loaded.compiler);
        let groups = recovered.start(&loaded.services, surroundings)?;
        let (_, daemons_dispatch) = shared.router();
        let cluster = &opened.config.cluster;
        let daemons = daemon::start(daemon::Options {
            services: Arc::clone(&loaded.services),
            dispatch: daemons_dispatch,
            hops_max: cluster.hops_max,
            drain_timeout: cluster.drain_timeout,
            log: opened.log.clone(),
            os: opened.os.clone(),
        })
        .map_err(StartError::Thread)?;
        let doors = (0..threads(&opened.config))
            .map(|_| shared.doors())
            .collect();
        let (handovers, threads) = serving::start(doors, &stopped).map_err(StartError::Thread)?;
        let (wire, dispatch) = shared.router();
        Ok(Self {
            shared,
            groups,
            fatal,
            pins,
            replicas,
            log_counters,
            daemons,
            threads,
            handovers,
            wire,
            dispatch,
            stop,
            intention,
        })
    }
}

fn shared(
    opened: &OpenedHost,
    bound: &BoundAddresses,
    loaded: &LoadedServices,
    recovered: &RecoveredReplicas,
    intended: watch::Receiver<Intention>,
) -> Shared {
    let OpenedHost {
        config,
        host,
        log,
        os,
        ..
    } = opened;
    Shared {
        peers: Arc::new(Peers::new(config, host, log.clone(), os.clone())),
        chaos: Chaos::new(config, host, log.clone(), os.clone()),
        refusals: Arc::new(Refusals::new(log.clone())),
        greetings: Arc::default(),
        handle: Arc::new(FunctionName {
            interface: HTTP_INTERFACE.into(),
            function: "handle".into(),
        }),
        config: Arc::clone(config),
        host: host.clone(),
        services: Arc::clone(&loaded.services),
        credentials: bound.credentials.clone(),
        introducer: Arc::new(ProbeBuilder {
            host: host.to_string(),
            peer: bound.peer,
            services: Arc::clone(&loaded.services),
            intention: intended,
            os: os.clone(),
        }),
        uploads: Uploads::default(),
        components: (config.cluster.control)
            .then(|| SharedDepot::new(opened.folder.clone(), os.clone())),
        replicas: Some(Sources {
            snapshots: Arc::new(recovered.pins.clone()),
            hello: Arc::new(recovered.registry.clone()),
        }),
        traces: Arc::new(Traces::new(
            &parts::traces(config, host),
            Arc::clone(&os.clock),
        )),
        log: log.clone(),
        os: os.clone(),
    }
}

/// Builds the replicas' dependencies on the rest of the host.
fn surroundings(
    shared: &Shared,
    recovered: &RecoveredReplicas,
    accepted: mpsc::Receiver<AcceptedStream>,
    compiler: &Compiler,
) -> GroupDependencies {
    let (wire, dispatch) = shared.router();
    let replicas = shared.replicas(wire, accepted, recovered.partners.clone());
    let has_peers = shared.config.hosts.len() > 1;
    let connect = move |receive| {
        let replicas = Replicas::start(replicas, receive);
        Network {
            messages: Arc::clone(&replicas) as Arc<dyn ReplicaNetwork>,
            asking: replicas,
        }
    };
    let others = (1..recovered.threads).map(|_| shared.router().1);
    let engines = compiler.clone();
    GroupDependencies {
        dispatches: [dispatch].into_iter().chain(others).collect(),
        connect: has_peers.then_some(Box::new(connect)),
        start_engine: Arc::new(move |window, boot| {
            let (instance, output) = Engines::kept(&engines)?.start(window, boot)?;
            Ok((Box::new(instance), output))
        }),
    }
}

fn threads(config: &Config) -> usize {
    if config.cluster.workers == 0 {
        task::cores()
    } else {
        config.cluster.workers as usize
    }
}
