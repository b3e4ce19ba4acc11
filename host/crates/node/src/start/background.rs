//! The host's background tasks: the admin interface, peer probes, certificate reloading, and
//! following the active revision.

use super::super::exporter::Exporter;
use super::super::leaders::LeaderBalancer;
use super::super::lifecycle::RegistryWatcher;
use super::super::migration::Migrator;
use super::super::rollout::Rollout;
use super::super::slices::SliceRebalancer;
use super::load::LoadedServices;
use super::open::{OpenedHost, OperationalState};
use super::wiring::WiredHost;
use bookshop_admin as admin;
use bookshop_admin::parent::Parent;
use bookshop_admin::restart_request::Restart;
use bookshop_control::host_revision::RevisionFile;
use bookshop_control::registry::Registry;
use bookshop_control::rollout_status::RolloutStatus;
use bookshop_os::network::TcpListener;
use bookshop_os::process;
use bookshop_os::task::{self, Task};
use bookshop_transport::component_replication::ComponentReplicator;
use bookshop_transport::components::ComponentClient;
use bookshop_transport::probe::{self, Schedule};
use std::sync::Arc;
use tokio::sync::watch;

/// The background tasks of a host.
pub(super) struct BackgroundTasks {
    /// Serves the admin interface.
    pub administration: Task<()>,
    /// All other tasks.
    pub tasks: Vec<Task<()>>,
}

/// Starts all background tasks.
pub(super) fn start(
    opened: &OpenedHost,
    loaded: &LoadedServices,
    wired: &WiredHost,
    operation: OperationalState,
    socket: TcpListener,
    parent: Parent,
    restart: &Restart,
) -> BackgroundTasks {
    let OperationalState { door, taken } = operation;
    let (config, os, shared) = (&opened.config, &opened.os, &wired.shared);
    let carrier = ComponentClient::new(
        Arc::clone(&shared.peers),
        Arc::clone(&wired.wire),
        os.clone(),
    );
    let spread = shared.components.clone();
    let spread = spread.map(|depot| ComponentReplicator::new(depot, carrier));
    let (status, rollout_status) = watch::channel(RolloutStatus {
        started_with: loaded.text.clone(),
        ..RolloutStatus::default()
    });
    let state = Arc::new(admin::Admin {
        config: Arc::clone(config),
        host: opened.host.clone(),
        services: Arc::clone(&loaded.services),
        dispatch: Arc::clone(&wired.dispatch),
        spread: spread.clone(),
        supervisor: loaded.supervisor.clone(),
        parent,
        restart: restart.clone(),
        peers: Arc::clone(&shared.peers),
        chaos: shared.chaos.clone(),
        pins: wired.pins.clone(),
        replicas: wired.replicas.clone(),
        log_counters: Arc::clone(&wired.log_counters),
        traces: Arc::clone(&shared.traces),
        console: admin::console::Console::default(),
        door,
        log: opened.log.clone(),
        credentials: Some(shared.credentials.clone()),
        intention: wired.intention.subscribe(),
        rollout: rollout_status,
        swapped: Arc::default(),
        was_ready: false.into(),
        started: os.clock.monotonic(),
        os: os.clone(),
    });
    let traces = task::spawn(admin::traces::tend(Arc::clone(&state)));
    let served = admin::server::serve(Arc::clone(&state), socket, wired.stop.subscribe());
    let administration = task::spawn(served);
    let schedule = Schedule {
        interval: config.cluster.probe_interval,
        timeout: config.cluster.probe_timeout,
    };
    let mut tasks = probe::start(&shared.peers, &wired.wire, &shared.introducer, schedule);
    let migrator = Migrator {
        config: Arc::clone(config),
        services: Arc::clone(&loaded.services),
        log: opened.log.clone(),
        os: os.clone(),
    };
    let leaders = LeaderBalancer {
        services: Arc::clone(&loaded.services),
        peers: Arc::clone(&shared.peers),
        log: opened.log.clone(),
        os: os.clone(),
    };
    let (services, clock) = (Arc::clone(&loaded.services), Arc::clone(&os.clock));
    tasks.extend([
        task::spawn(shared.chaos.clone().expire()),
        task::spawn(shared.credentials.clone().watch(opened.log.clone())),
        task::spawn(migrator.run()),
        task::spawn(leaders.run()),
        traces,
        task::spawn(async move { services.tend(clock.as_ref()).await }),
    ]);
    for slot in loaded.services.iter().filter(|slot| slot.groups.len() > 1) {
        let mover = SliceRebalancer {
            services: Arc::clone(&loaded.services),
            registry: taken.as_ref().map(|_| registry(opened, loaded, wired)),
            os: os.clone(),
        };
        tasks.push(task::spawn(mover.run(slot.service.id)));
    }
    let exporter = Exporter::new(config, &opened.host, &shared.traces, &opened.log, os);
    tasks.extend(exporter.map(|exporter| task::spawn(exporter.run())));
    if let (Some(taken), Some(spread)) = (taken, spread) {
        let rollout = rollout(opened, loaded, wired, taken, spread, &state, status);
        tasks.push(task::spawn(rollout.lifecycle.clone().run()));
        tasks.push(task::spawn(rollout.run()));
    }
    BackgroundTasks {
        administration,
        tasks,
    }
}

fn registry(opened: &OpenedHost, loaded: &LoadedServices, wired: &WiredHost) -> Registry {
    Registry::new(
        opened.config.cluster.hops_max,
        Arc::clone(&loaded.services),
        Arc::clone(&wired.dispatch),
        opened.os.clone(),
    )
}

/// Builds the task that moves the host to the cluster's active revision.
fn rollout(
    opened: &OpenedHost,
    loaded: &LoadedServices,
    wired: &WiredHost,
    taken: RevisionFile,
    spread: ComponentReplicator,
    admin: &admin::Admin,
    status: watch::Sender<RolloutStatus>,
) -> Rollout {
    let OpenedHost {
        config, file, os, ..
    } = opened;
    Rollout {
        target: file.cargo_target(process::variable("CARGO_TARGET_DIR")),
        file: Arc::clone(file),
        config: Arc::clone(config),
        host: opened.host.clone(),
        taken,
        registry: registry(opened, loaded, wired),
        lifecycle: RegistryWatcher {
            config: Arc::clone(config),
            host: opened.host.clone(),
            registry: registry(opened, loaded, wired),
            replicas: wired.replicas.clone(),
            peers: Arc::clone(&wired.shared.peers),
            os: os.clone(),
        },
        spread,
        compiler: loaded.compiler.clone(),
        services: Arc::clone(&loaded.services),
        peers: Arc::clone(&wired.shared.peers),
        supervisor: loaded.supervisor.clone(),
        restart: admin.restart.clone(),
        swapped: Arc::clone(&admin.swapped),
        status,
        started: os.clock.monotonic(),
        log: opened.log.clone(),
        os: os.clone(),
    }
}
