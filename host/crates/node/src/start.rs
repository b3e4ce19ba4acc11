//! Host startup, in stages that each depend on the previous ones: files, addresses, services, peer
//! connections, accept loops.

use super::fd_budget::FdBudget;
use super::serving::{self, ListenerKind};
use super::{Host, Options, StartError, peering};
use bind::{BoundAddresses, Sockets};
use bookshop_ingress::connection_limit::ConnectionLimiter;
use bookshop_os::network::TcpListener;
use bookshop_os::task::{self, Task};
use bookshop_transport::replicas;
use load::LoadedServices;
use open::OpenedHost;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use wiring::WiredHost;

mod background;
mod bind;
mod load;
mod open;
mod wiring;

/// Starts a host, which is serving when this returns. Services that failed to load are reported in
/// its status and its log.
///
/// # Errors
/// See [`StartError`].
pub fn start(options: Options) -> Pin<Box<dyn Future<Output = Result<Host, StartError>>>> {
    // An `async fn` is compiled in the crate that polls it. Boxing keeps this code out of the CLI.
    Box::pin(start_host(options))
}

async fn start_host(options: Options) -> Result<Host, StartError> {
    let Options {
        config,
        name,
        program,
        parent,
        restart,
        os,
    } = options;
    let (opened, operation) = OpenedHost::open(&config, &name, &os)?;
    // Bind before loading, so that a port in use is detected immediately. Early clients wait in the
    // kernel's backlog.
    let (bound, sockets) = BoundAddresses::bind(&opened)?;
    let (loaded, recovered) = LoadedServices::load(&opened, &bound, program).await?;
    let (replicas, accepted) = mpsc::channel(replicas::ACCEPTED_MAX);
    let wired = WiredHost::wire(&opened, &bound, &loaded, recovered, accepted)?;
    let Sockets {
        http,
        peer,
        api,
        admin,
    } = sockets;
    let tended = background::start(&opened, &loaded, &wired, operation, admin, parent, &restart);
    let mut tasks = tended.tasks;
    tasks.push(loaded.supervising);
    tasks.push(task::spawn(peering::accept(
        peer,
        wired.handovers.clone(),
        wired.shared.incoming(Arc::clone(&wired.dispatch)),
        replicas,
        wired.stop.subscribe(),
        os.clone(),
        opened.log.clone(),
    )));
    tasks.extend(accept(&opened, &bound, &wired, http, api));
    opened.log.info(
        None,
        &format!(
            "{name} serves http://{}, api {}, peers {}, admin http://{}",
            bound.http, bound.api, bound.peer, bound.admin
        ),
    );
    Ok(Host {
        http: bound.http,
        peer: bound.peer,
        api: bound.api,
        admin: bound.admin,
        log: opened.log,
        services: loaded.services,
        dispatch: wired.dispatch,
        peers: wired.shared.peers,
        supervisor: loaded.supervisor,
        config: opened.config,
        os,
        stop: wired.stop,
        intention: wired.intention,
        restart,
        listeners: bound.held,
        wire: wired.wire,
        introducer: wired.shared.introducer,
        administration: tended.administration,
        tasks,
        threads: wired.threads,
        fatal: wired.fatal,
        groups: Some(wired.groups),
        daemons: Some(wired.daemons),
        _ticker: loaded.ticker,
        _lock: opened.lock,
    })
}

/// Starts accepting HTTP and `api` connections.
fn accept(
    opened: &OpenedHost,
    bound: &BoundAddresses,
    wired: &WiredHost,
    http: TcpListener,
    api: TcpListener,
) -> [Task<()>; 2] {
    let room = FdBudget::of(&opened.config, wired.threads.len(), opened.open_files);
    room.warn(&opened.log);
    let api_entrance = if bound.api.ip().is_loopback() {
        ListenerKind::ApiInTheClear
    } else {
        ListenerKind::ApiCertified
    };
    [
        (ListenerKind::Http, (http, bound.http), room.http),
        (api_entrance, (api, bound.api), room.api),
    ]
    .map(|(entrance, listener, connections_max)| {
        task::spawn(serving::accept(
            entrance,
            listener,
            wired.handovers.clone(),
            ConnectionLimiter::new(connections_max),
            wired.stop.subscribe(),
            opened.os.clone(),
            opened.log.clone(),
        ))
    })
}
