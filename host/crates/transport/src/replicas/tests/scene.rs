//! Test fixture: the replica transport of several hosts, each with its own socket.

use super::*;
use crate::incoming;
use crate::probe::ProbeBuilder;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation};
use bookshop_certificates::{Identity, Registrar, prepare};
use bookshop_services::Services;
use bookshop_types::interface::FunctionName;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::watch;

/// The timeout for expected events, long enough for a loaded machine.
const PATIENCE: Duration = Duration::from_secs(20);
/// The timeout for optional events.
const SOON: Duration = Duration::from_millis(20);

/// Parses a host name.
pub(super) fn host(name: &str) -> HostName {
    name.parse().expect("a name")
}

/// Returns a configuration with three hosts and one replicated service.
pub(super) fn config(name: &str) -> Config {
    let hosts: String = ["alpha", "beta", "gamma"]
        .iter()
        .enumerate()
        .map(|(index, name)| {
            format!(
                "[[host]]\nname = \"{name}\"\nhttp = \"127.0.0.1:801{index}\"\npeer = \"127.0.0.1:711{index}\"\napi = \"127.0.0.1:721{index}\"\nadmin = \"127.0.0.1:911{index}\"\n"
            )
        })
        .collect();
    let text = format!(
        "[cluster]\nname = \"test\"\ndata = \"{}\"\n{hosts}[chaos]\nenabled = true\n[service.orders]\nwasm = \"orders.wasm\"\nhosts = [\"alpha\"]\nreplicated = {{ replicas = 1 }}\n",
        folder(name).display()
    );
    Config::parse(Path::new("config/cluster.toml"), &text).expect("a valid cluster file")
}

fn folder(name: &str) -> PathBuf {
    #[allow(clippy::disallowed_methods, reason = "tests have no data directory")]
    let folder = std::env::temp_dir();
    folder.join(format!(
        "bookshop-replicas-{name}-{}",
        bookshop_os::process::id()
    ))
}

/// A cluster with certificates.
pub(super) struct Scene {
    pub config: Arc<Config>,
    pub os: Os,
}

impl Scene {
    /// Creates the cluster. `name` is the test's name.
    pub(super) fn new(name: &str) -> Self {
        let (config, os) = (config(name), Os::real());
        prepare(&config, &os).expect("the directory is writable");
        Self {
            config: Arc::new(config),
            os,
        }
    }

    /// Starts a host on a free port.
    pub(super) async fn node(&self, name: &str) -> Node {
        self.node_at(name, SocketAddr::from(([127, 0, 0, 1], 0)))
            .await
    }

    /// Starts a host on `address`.
    pub(crate) async fn node_at(&self, name: &str, address: SocketAddr) -> Node {
        let os = &self.os;
        let log = Log::new(name, Arc::clone(&os.clock));
        let name = host(name);
        let peers = Arc::new(Peers::new(&self.config, &name, log.clone(), os.clone()));
        let credentials = self.credentials(&name);
        let chaos = Chaos::new(&self.config, &name, log.clone(), os.clone());
        let wire = Arc::new(PeerConnections::new(
            Arc::clone(&peers),
            credentials.clone(),
            chaos.clone(),
            os.clone(),
        ));
        let listener = os.network.listen(address).expect("the address is free");
        let address = listener.local_addr().expect("the listener is bound");
        let (sender, accepted) = mpsc::channel(ACCEPTED_MAX);
        let connections = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&connections);
        let accepting = task::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                counted.fetch_add(1, Ordering::Relaxed);
                let stream = stream.into_std().expect("the stream is unused");
                sender.send(stream).await.expect("the receiver is alive");
            }
        });
        let (incoming, arrived) = mpsc::unbounded_channel();
        let parts = ReplicasOptions {
            partners: peers
                .indexes()
                .map(|index| peers.get(index).name.clone())
                .collect(),
            peers: Arc::clone(&peers),
            wire,
            accepted,
            cluster: self.config.cluster.name.clone(),
            credentials: credentials.clone(),
            chaos: chaos.clone(),
            refusals: Arc::new(Refusals::new(log.clone())),
            log: log.clone(),
            os: os.clone(),
        };
        let receive = move |came| {
            // Sending fails only once the test has ended.
            let _ = incoming.send(came);
        };
        Node {
            replicas: Replicas::start(parts, Box::new(receive)),
            address,
            peers,
            chaos,
            credentials,
            log,
            arrived,
            connections,
            clock: Arc::clone(&os.clock),
            _accepting: accepting,
        }
    }

    /// Starts alpha and beta and waits until they are connected.
    pub(super) async fn pair(&self) -> (Node, Node) {
        let (mut alpha, mut beta) = (self.node("alpha").await, self.node("beta").await);
        alpha.knows("beta", beta.address);
        beta.knows("alpha", alpha.address);
        for (node, other) in [(&mut alpha, "beta"), (&mut beta, "alpha")] {
            assert_eq!(node.next().await, Incoming::Connected(host(other)));
            assert!(node.is_connected(other));
        }
        alpha.warm(&mut beta, "beta").await;
        beta.warm(&mut alpha, "alpha").await;
        (alpha, beta)
    }

    /// Starts only a host's server for peer calls.
    pub(super) async fn serve(
        &self,
        name: &str,
        replicas: Option<Sources>,
    ) -> (SocketAddr, Task<()>) {
        let os = self.os.clone();
        let log = Log::new(name, Arc::clone(&os.clock));
        let name = host(name);
        let listener = os.network.listen(SocketAddr::from(([127, 0, 0, 1], 0)));
        let listener = listener.expect("a port is free");
        let address = listener.local_addr().expect("the listener is bound");
        let services = Arc::new(Services::new(Vec::new()));
        let (stop, stopped) = watch::channel(false);
        let incoming = Arc::new(incoming::Incoming {
            services: Arc::clone(&services),
            dispatch: Arc::new(Nowhere),
            handle: Arc::new(FunctionName {
                interface: String::new(),
                function: String::new(),
            }),
            peers: Arc::new(Peers::new(&self.config, &name, log.clone(), os.clone())),
            credentials: self.credentials(&name),
            chaos: Chaos::new(&self.config, &name, log.clone(), os.clone()),
            introducer: Arc::new(ProbeBuilder {
                host: name.to_string(),
                peer: address,
                services,
                intention: watch::channel(Default::default()).1,
                os: os.clone(),
            }),
            replicas,
            components: None,
            greetings: Arc::default(),
            refusals: Arc::new(Refusals::new(log)),
            os,
        });
        let serving = task::spawn(async move {
            let _stop = stop;
            let mut open = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                let connection = Arc::clone(&incoming).connection(stream, stopped.clone());
                open.push(task::spawn(connection));
            }
        });
        (address, serving)
    }

    pub(super) fn credentials(&self, name: &HostName) -> Credentials {
        let cluster = &self.config.cluster;
        Credentials::load(
            &cluster.certificates_folder(),
            &cluster.name,
            name,
            &self.os,
        )
        .expect("the host has a certificate")
    }

    /// Renews a host's certificate.
    pub(super) fn renew(&self, name: &str) {
        let renewed = self.registrar().renew(&self.identity(name), 1);
        renewed.expect("the CA key is present");
    }

    /// Revokes a host's certificate.
    pub(super) fn revoke(&self, name: &str) {
        let revoked = self.registrar().revoke(&self.identity(name));
        assert!(revoked.expect("the CA key is present"));
    }

    fn identity(&self, name: &str) -> Identity {
        Identity::host(&self.config.cluster.name, &host(name))
    }

    fn registrar(&self) -> Registrar {
        let cluster = &self.config.cluster;
        Registrar::open(&cluster.certificates_folder(), &cluster.name, &self.os)
            .expect("the directory exists")
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        #[allow(
            clippy::disallowed_methods,
            reason = "removes only this test's directory"
        )]
        let _ = std::fs::remove_dir_all(&self.config.cluster.data);
    }
}

/// A dispatcher that must never be called.
struct Nowhere;

impl Dispatch for Nowhere {
    fn dispatch(self: Arc<Self>, _: Invocation) -> CallFuture {
        unreachable!("these tests make no calls")
    }
}

/// A host's replica transport and the events that it received.
pub(super) struct Node {
    pub replicas: Arc<Replicas>,
    pub address: SocketAddr,
    pub peers: Arc<Peers>,
    pub chaos: Chaos,
    pub credentials: Credentials,
    pub log: Log,
    arrived: mpsc::UnboundedReceiver<Incoming>,
    connections: Arc<AtomicUsize>,
    clock: Arc<dyn bookshop_os::Clock>,
    _accepting: Task<()>,
}

impl Node {
    /// Sets a peer's address.
    pub(crate) fn knows(&self, name: &str, address: SocketAddr) {
        let index = self
            .peers
            .find(name)
            .expect("the host is in the cluster file");
        self.peers.moved(index, address);
    }

    /// Returns the number of connections accepted so far.
    pub(super) fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    pub(super) fn is_connected(&self, name: &str) -> bool {
        self.replicas.is_connected(&host(name))
    }

    pub(super) fn send(&self, to: &str, lane: ReplicaLane, message: &[u8]) {
        let frame = Frame {
            service: "orders".into(),
            lane,
            body: Bytes::copy_from_slice(message),
        };
        self.replicas.send(&host(to), frame);
    }

    /// Waits until a message gets through on the append lane, which has no connection event.
    async fn warm(&self, to: &mut Self, name: &str) {
        loop {
            self.send(name, ReplicaLane::Append, b"there");
            if to.soon().await.is_some() {
                break;
            }
        }
        while to.soon().await.is_some() {}
    }

    /// Returns the next event.
    pub(super) async fn next(&mut self) -> Incoming {
        let next = bookshop_os::clock::timeout(self.clock.as_ref(), PATIENCE, self.arrived.recv());
        let next = next.await.expect("an event arrives in time");
        next.expect("the transport is running")
    }

    /// Returns the next event if it arrives soon.
    pub(super) async fn soon(&mut self) -> Option<Incoming> {
        let next = bookshop_os::clock::timeout(self.clock.as_ref(), SOON, self.arrived.recv());
        next.await.ok().flatten()
    }

    /// Returns the next message's body.
    pub(super) async fn body(&mut self) -> Bytes {
        match self.next().await {
            Incoming::Message { service, body, .. } => {
                assert_eq!(&*service, "orders");
                body
            }
            other @ (Incoming::Connected(_) | Incoming::Lost(_)) => panic!("{other:?}"),
        }
    }

    /// Returns the next message's sender and body.
    pub(super) async fn message(&mut self) -> (String, Vec<u8>) {
        match self.next().await {
            Incoming::Message { from, body, .. } => (from.to_string(), body.to_vec()),
            other @ (Incoming::Connected(_) | Incoming::Lost(_)) => panic!("{other:?}"),
        }
    }
}
