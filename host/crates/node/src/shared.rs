//! Builds the per-thread parts of a host that make or serve calls.

use super::parts;
use super::serving::ThreadHandlers;
use bookshop_call::dispatch::Dispatch;
use bookshop_certificates::Credentials;
use bookshop_config::{Config, HostName};
use bookshop_ingress::api::Api;
use bookshop_ingress::http::uploads::Uploads;
use bookshop_ingress::http::{self, HttpFrontend};
use bookshop_os::Os;
use bookshop_os::network::AcceptedStream;
use bookshop_router::Router;
use bookshop_runtime::depot::SharedDepot;
use bookshop_services::Services;
use bookshop_telemetry::Log;
use bookshop_telemetry::traces::Traces;
use bookshop_transport::Refusals;
use bookshop_transport::chaos::Chaos;
use bookshop_transport::handshake_slots::HandshakeSlots;
use bookshop_transport::incoming::Incoming;
use bookshop_transport::outgoing::Outgoing;
use bookshop_transport::peers::Peers;
use bookshop_transport::probe::ProbeBuilder;
use bookshop_transport::replicas::{self, Sources};
use bookshop_transport::wire::PeerConnections;
use bookshop_types::interface::FunctionName;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::mpsc;
/// State shared by all threads that make or serve calls.
pub(super) struct Shared {
    pub(super) config: Arc<Config>,
    pub(super) host: HostName,
    pub(super) services: Arc<Services>,
    pub(super) peers: Arc<Peers>,
    pub(super) credentials: Credentials,
    pub(super) chaos: Chaos,
    pub(super) introducer: Arc<ProbeBuilder>,
    pub(super) uploads: Uploads,
    pub(super) refusals: Arc<Refusals>,
    pub(super) greetings: Arc<HandshakeSlots>,
    pub(super) handle: Arc<FunctionName>,
    pub(super) replicas: Option<Sources>,
    pub(super) components: Option<SharedDepot>,
    pub(super) traces: Arc<Traces>,
    pub(super) log: Log,
    pub(super) os: Os,
}

impl Shared {
    /// Creates a router with dedicated connections for one thread.
    pub(super) fn router(&self) -> (Arc<PeerConnections>, Arc<dyn Dispatch>) {
        let wire = Arc::new(PeerConnections::new(
            Arc::clone(&self.peers),
            self.credentials.clone(),
            self.chaos.clone(),
            self.os.clone(),
        ));
        let outgoing = Outgoing::new(Arc::clone(&self.peers), Arc::clone(&wire), self.os.clone());
        let (services, recorder) = (Arc::clone(&self.services), self.traces.recorder());
        let router = Router::new(services, outgoing, recorder, self.os.clone());
        (wire, Arc::new(router))
    }

    /// Creates the handler for peer connections on the thread whose router is `dispatch`.
    pub(super) fn incoming(&self, dispatch: Arc<dyn Dispatch>) -> Arc<Incoming> {
        Arc::new(Incoming {
            services: Arc::clone(&self.services),
            dispatch,
            handle: Arc::clone(&self.handle),
            peers: Arc::clone(&self.peers),
            credentials: self.credentials.clone(),
            chaos: self.chaos.clone(),
            introducer: Arc::clone(&self.introducer),
            replicas: self.replicas.clone(),
            components: self.components.clone(),
            refusals: Arc::clone(&self.refusals),
            greetings: Arc::clone(&self.greetings),
            os: self.os.clone(),
        })
    }

    /// Builds the parts of the replica transport for the groups' thread, whose connections are
    /// `wire`.
    pub(super) fn replicas(
        &self,
        wire: Arc<PeerConnections>,
        accepted: mpsc::Receiver<AcceptedStream>,
        mut partners: BTreeSet<HostName>,
    ) -> replicas::ReplicasOptions {
        partners.extend(replicas::partners(&self.config, &self.host));
        replicas::ReplicasOptions {
            peers: Arc::clone(&self.peers),
            partners: partners.into_iter().collect(),
            wire,
            accepted,
            cluster: self.config.cluster.name.clone(),
            credentials: self.credentials.clone(),
            chaos: self.chaos.clone(),
            refusals: Arc::clone(&self.refusals),
            log: self.log.clone(),
            os: self.os.clone(),
        }
    }

    /// Creates the handlers of one serving thread.
    pub(super) fn doors(&self) -> ThreadHandlers {
        let (_, dispatch) = self.router();
        let deduplicating = self.services.iter().filter(|slot| {
            let http = slot.service.config.http.as_ref();
            http.is_some_and(|http| http.deduplicate)
        });
        ThreadHandlers {
            front: Arc::new(HttpFrontend::new(http::Options {
                routes: parts::routes(&self.config, &self.host),
                deduplicating: deduplicating.map(|slot| slot.service.id).collect(),
                dispatch: Arc::clone(&dispatch),
                hops_max: self.config.cluster.hops_max,
                idle_timeout: self.config.cluster.idle_timeout,
                uploads: self.uploads.clone(),
                os: self.os.clone(),
            })),
            api: Arc::new(Api::new(
                Arc::clone(&self.config),
                self.host.clone(),
                Arc::clone(&self.services),
                Arc::clone(&dispatch),
                self.os.clone(),
            )),
            incoming: self.incoming(dispatch),
            credentials: self.credentials.clone(),
            refusals: Arc::clone(&self.refusals),
            os: self.os.clone(),
        }
    }
}
