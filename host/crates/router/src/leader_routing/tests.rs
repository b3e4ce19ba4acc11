//! Tests of command routing, using a router whose local replica is scripted by the test. The other
//! hosts are unreachable.

use super::*;
use bookshop_call::dispatch::{Dispatch, ServiceId};
use bookshop_certificates::{Credentials, DAYS_DEFAULT, Registrar};
use bookshop_config::{Config, HostName};
use bookshop_os::{Os, task};
use bookshop_replica::published::PublishedState;
use bookshop_runtime::LoadedComponent;
use bookshop_runtime::engine::{self, PoolCapacity};
use bookshop_runtime::imports::capability::States;
use bookshop_runtime::linker::{Exporters, ServiceLinker};
use bookshop_runtime::service::Service;
use bookshop_services::group::fatal::FatalSignal;
use bookshop_services::group::{Command, Request, TaskChannels};
use bookshop_services::version::Version;
use bookshop_services::{ServiceTypes, Services, State};
use bookshop_telemetry::traces::Traces;
use bookshop_telemetry::{CallStats, Callers, Log, Metrics, ServiceLog};
use bookshop_transport::chaos::Chaos;
use bookshop_transport::outgoing::Outgoing;
use bookshop_transport::peers::Peers;
use bookshop_transport::wire::PeerConnections;
use bookshop_types::interface::FunctionName;
use std::collections::BTreeMap;
use std::path::Path;
use tokio::sync::watch;
use wasmtime::component::Component;

/// A service whose function takes an integer. The test plays the part of its local replica.
struct Scene {
    router: Arc<Router>,
    standing: watch::Sender<RoleStatus>,
    requests: tokio::sync::mpsc::Receiver<Request>,
    readers: bookshop_services::group::read_barrier::Readers,
    os: Os,
}

const FILE: &str = r#"
[cluster]
name = "shop"
[[host]]
name = "alpha"
http = "127.0.0.1:0"
peer = "127.0.0.1:0"
api = "127.0.0.1:0"
admin = "127.0.0.1:0"
[[host]]
name = "beta"
http = "127.0.0.1:0"
peer = "127.0.0.1:1"
api = "127.0.0.1:0"
admin = "127.0.0.1:0"
[[host]]
name = "gamma"
http = "127.0.0.1:0"
peer = "127.0.0.1:2"
api = "127.0.0.1:0"
admin = "127.0.0.1:0"
[service.keeper]
wasm = "keeper.wasm"
replicated = { replicas = 3 }
"#;
const COMPONENT: &str = r#"(component
    (core module $module (func (export "keep") (param i32)))
    (core instance $instance (instantiate $module))
    (func $keep (param "number" u32) (canon lift (core func $instance "keep")))
    (instance $keeper (export "keep" (func $keep)))
    (export "test:keeper/keeper" (instance $keeper)))"#;

fn host(name: &str) -> HostName {
    name.parse().expect("a name")
}

fn standing(term: u64, role: Role, leader: Option<&str>) -> RoleStatus {
    RoleStatus {
        role,
        serves: role == Role::Leader,
        term,
        leader: leader.map(host),
        has_others: true,
    }
}

impl Scene {
    /// `name` is the test's name.
    fn new(name: &str, file: &str) -> Self {
        let os = Os::real();
        let config = Config::parse(Path::new("test.toml"), file).expect("a valid file");
        let log = Log::silent("alpha", Arc::clone(&os.clock));
        let peers = Arc::new(Peers::new(&config, &host("alpha"), log.clone(), os.clone()));
        #[allow(
            clippy::disallowed_methods,
            reason = "a test has no data directory for these files"
        )]
        let folder = std::env::temp_dir().join(format!(
            "bookshop-leading-{name}-{}",
            bookshop_os::process::id()
        ));
        Registrar::create(&folder, &config.cluster.name, &os)
            .and_then(|registrar| registrar.init(&[host("alpha")], DAYS_DEFAULT))
            .expect("certificates");
        let credentials = Credentials::load(&folder, &config.cluster.name, &host("alpha"), &os);
        let credentials = credentials.expect("the credentials were just created");
        #[allow(
            clippy::disallowed_methods,
            reason = "removes the temporary directory created above"
        )]
        std::fs::remove_dir_all(&folder).expect("the directory exists");
        let chaos = Chaos::new(&config, &host("alpha"), log.clone(), os.clone());
        let wire = PeerConnections::new(Arc::clone(&peers), credentials, chaos, os.clone());
        let outgoing = Outgoing::new(peers, Arc::new(wire), os.clone());
        let (checkpoints, _) = tokio::sync::mpsc::channel(1);
        let (group, ends) = GroupHandle::new(
            "keeper",
            3,
            0,
            PublishedState::default(),
            checkpoints,
            FatalSignal::default(),
        );
        let TaskChannels {
            requests,
            readers,
            standing,
            ..
        } = ends;
        let slot = slot(&config, group, &log, &os);
        let services = Arc::new(Services::new(vec![slot]));
        let recorder = Traces::nothing(Arc::clone(&os.clock)).recorder();
        Self {
            router: Arc::new(Router::new(services, outgoing, recorder, os.clone())),
            standing,
            requests,
            readers,
            os,
        }
    }

    fn run(name: &str, test: impl AsyncFnOnce(&mut Self)) {
        let runtime = task::runtime().expect("a runtime");
        runtime.block_on(async { test(&mut Self::new(name, FILE)).await });
    }

    /// Calls `keep` with 7.
    fn call(
        &self,
        within: Duration,
        reach: CallLocality,
        key: Option<&str>,
    ) -> bookshop_call::dispatch::CallFuture {
        let deadline = self.os.clock.monotonic() + within;
        let mut envelope = Envelope::enter(self.os.entropy.as_ref(), &"test".into(), deadline, 4);
        envelope.idempotency_key = key.map(Into::into);
        Arc::clone(&self.router).dispatch(Invocation {
            service: ServiceId(0),
            function: Arc::new(FunctionName {
                interface: "test:keeper/keeper".into(),
                function: "keep".into(),
            }),
            types: None,
            arguments: Payload::Values(vec![Val::U32(7)]),
            envelope,
            reach,
        })
    }

    /// Waits for the next command that reaches the local replica.
    async fn command(&mut self) -> Command {
        match self.requests.recv().await {
            Some(Request::Command(command)) => command,
            Some(_) | None => panic!("expected a command"),
        }
    }
}

fn slot(config: &Config, group: GroupHandle, log: &Log, os: &Os) -> Slot {
    let service = config
        .service("keeper")
        .expect("the service is configured")
        .clone();
    let room = PoolCapacity {
        calls: 1,
        memory_bytes: 1 << 20,
    };
    let (engine, _) = engine::runtime(room).expect("an engine");
    let bytes = wat::parse_str(COMPONENT).expect("valid component WAT");
    let loaded = LoadedComponent {
        digest: String::new(),
        bytes: bytes.len(),
        embedded: Default::default(),
        component: Component::new(&engine, bytes).expect("a component"),
    };
    let functions = loaded.exports(&engine);
    let linker = ServiceLinker::new(&engine).expect("a linker");
    let pre = linker
        .link(&service, &loaded, &Exporters::new())
        .expect("the component imports nothing");
    let name: Arc<str> = "keeper".into();
    let service = Arc::new(Service {
        id: ServiceId(0),
        log: ServiceLog::new(log.clone(), Arc::clone(&name), u32::MAX),
        name,
        capabilities: States::new(&service),
        secrets: Default::default(),
        files: Default::default(),
        stores: BTreeMap::new(),
        databases: BTreeMap::new(),
        is_typed: false,
        closed: Arc::new([]),
        config: service,
        figures: CallStats::default(),
        callers: Callers::default(),
        metrics: Metrics::default(),
        storage: None,
        published: Some(group.published().clone()),
        os: os.clone(),
    });
    let slot = Slot::new(Arc::clone(&service), State::Starting, vec![group]);
    slot.set_types(ServiceTypes::new("keeper", functions.clone()));
    let version = Version::new(service, String::new(), 1, pre, &functions, loaded.embedded);
    slot.set(State::Running(Arc::new(version)));
    slot
}

const SOON: Duration = Duration::from_millis(500);
const LONG: Duration = Duration::from_secs(60);

fn unavailable(maybe_executed: bool) -> CallError {
    CallError::Unavailable {
        service: "keeper".into(),
        message: "the lead was lost".into(),
        maybe_executed,
    }
}

#[track_caller]
fn was_maybe_executed(answer: Result<Payload, CallError>) -> bool {
    match answer {
        Err(CallError::Unavailable { maybe_executed, .. }) => maybe_executed,
        Err(other) => panic!("{other}"),
        Ok(_) => panic!("the call unexpectedly succeeded"),
    }
}

#[test]
fn without_a_leader_a_command_ends_at_its_deadline_and_was_not_executed() {
    Scene::run("leaderless", async |scene| {
        assert!(!was_maybe_executed(
            scene.call(SOON, CallLocality::Cluster, None).await
        ));
        // The leader is known but unreachable.
        scene
            .standing
            .send_replace(standing(4, Role::Follower, Some("beta")));
        assert!(!was_maybe_executed(
            scene.call(SOON, CallLocality::Cluster, None).await
        ));
    });
}

#[test]
fn a_command_whose_slice_moves_does_not_blame_the_leader() {
    let file = FILE.replace(
        "replicas = 3",
        "replicas = 3, partitions = 1, by = \"number\"",
    );
    task::runtime().expect("a runtime").block_on(async {
        let mut scene = Scene::new("moving", &file);
        scene
            .standing
            .send_replace(standing(1, Role::Leader, Some("alpha")));
        let calling = task::spawn(scene.call(SOON, CallLocality::Cluster, None));
        let command = scene.command().await;
        // No second attempt is made, so the deadline expires while the call waits.
        scene.standing.send_modify(|it| it.serves = false);
        let moved = CallError::Redirected { to: "alpha".into() };
        command
            .reply
            .send(Err(moved))
            .expect("the caller is waiting");
        let Err(error) = calling.await.expect("no panic") else {
            panic!("the call unexpectedly succeeded");
        };
        let error = error.to_string();
        assert!(
            error.contains("its slice did not reach its next partition"),
            "{error}"
        );
    });
}

#[test]
fn a_command_goes_on_as_soon_as_there_is_a_leader_again() {
    Scene::run("elected", async |scene| {
        let calling = task::spawn(scene.call(LONG, CallLocality::Cluster, None));
        scene
            .standing
            .send_replace(standing(1, Role::Leader, Some("alpha")));
        let command = scene.command().await;
        // Nothing was executed, and the new leader is unreachable.
        scene
            .standing
            .send_replace(standing(2, Role::Follower, Some("beta")));
        let redirected = CallError::Redirected { to: "beta".into() };
        command
            .reply
            .send(Err(redirected))
            .expect("the caller is waiting");
        task::yield_now().await;
        scene
            .standing
            .send_replace(standing(3, Role::Leader, Some("alpha")));
        let command = scene.command().await;
        assert_eq!(command.arguments, [Val::U32(7)]);
        command
            .reply
            .send(Ok(Vec::new()))
            .expect("the caller is waiting");
        let answer = calling.await.expect("no panic");
        assert!(matches!(answer, Ok(Payload::Values(values)) if values.is_empty()));
    });
}

#[test]
fn what_may_have_been_executed_is_made_again_only_with_a_key() {
    Scene::run("unsure", async |scene| {
        scene
            .standing
            .send_replace(standing(1, Role::Leader, Some("alpha")));
        let calling = task::spawn(scene.call(LONG, CallLocality::Cluster, None));
        let command = scene.command().await;
        command
            .reply
            .send(Err(unavailable(true)))
            .expect("the caller is waiting");
        assert!(was_maybe_executed(calling.await.expect("no panic")));

        let calling = task::spawn(scene.call(LONG, CallLocality::Cluster, Some("key")));
        let command = scene.command().await;
        command
            .reply
            .send(Err(unavailable(true)))
            .expect("the caller is waiting");
        let command = scene.command().await;
        assert_eq!(command.envelope.idempotency_key.as_deref(), Some("key"));
        command
            .reply
            .send(Ok(Vec::new()))
            .expect("the caller is waiting");
        assert!(calling.await.expect("no panic").is_ok());

        // A refusal of the second attempt implies nothing about the first.
        let calling = task::spawn(scene.call(LONG, CallLocality::Cluster, Some("key")));
        for maybe_executed in [true, false] {
            let refusal = Err(unavailable(maybe_executed));
            let command = scene.command().await;
            command.reply.send(refusal).expect("the caller is waiting");
        }
        assert!(was_maybe_executed(calling.await.expect("no panic")));

        // The final error is "maybe executed", even if there was no leader afterwards.
        let calling = task::spawn(scene.call(SOON, CallLocality::Cluster, Some("key")));
        let command = scene.command().await;
        scene
            .standing
            .send_replace(standing(2, Role::Candidate, None));
        command
            .reply
            .send(Err(unavailable(true)))
            .expect("the caller is waiting");
        assert!(was_maybe_executed(calling.await.expect("no panic")));
    });
}

#[test]
fn what_a_leader_refuses_is_refused() {
    Scene::run("refused", async |scene| {
        scene
            .standing
            .send_replace(standing(1, Role::Leader, Some("alpha")));
        let calling = task::spawn(scene.call(LONG, CallLocality::Cluster, Some("key")));
        let command = scene.command().await;
        command
            .reply
            .send(Err(unavailable(false)))
            .expect("the caller is waiting");
        assert!(!was_maybe_executed(calling.await.expect("no panic")));
    });
}

#[test]
fn a_host_that_does_not_lead_says_who_does_and_one_that_will_soon_waits() {
    Scene::run("here", async |scene| {
        assert!(!was_maybe_executed(
            scene.call(LONG, CallLocality::Here, None).await
        ));
        scene
            .standing
            .send_replace(standing(4, Role::Follower, Some("beta")));
        let answer = scene.call(LONG, CallLocality::Here, None).await;
        let redirected = CallError::Redirected { to: "beta".into() };
        assert_eq!(answer.err(), Some(redirected));
        let elected = RoleStatus {
            serves: false,
            ..standing(5, Role::Leader, Some("alpha"))
        };
        scene.standing.send_replace(elected);
        let calling = task::spawn(scene.call(LONG, CallLocality::Here, None));
        task::yield_now().await;
        scene
            .standing
            .send_replace(standing(5, Role::Leader, Some("alpha")));
        let command = scene.command().await;
        command
            .reply
            .send(Ok(Vec::new()))
            .expect("the caller is waiting");
        assert!(calling.await.expect("no panic").is_ok());
    });
}

#[test]
fn a_query_waits_for_a_leaders_word_at_most_until_its_deadline() {
    Scene::run("read", async |scene| {
        let services = Arc::clone(&scene.router.services);
        let slot = services.get(ServiceId(0)).expect("the service exists");
        let deadline = scene.os.clock.monotonic() + SOON;
        let envelope = Envelope::enter(scene.os.entropy.as_ref(), &"test".into(), deadline, 4);
        let read = scene.router.read(slot, None, &envelope).await;
        assert!(matches!(
            read,
            Err(CallError::Unavailable {
                maybe_executed: false,
                ..
            })
        ));
        assert_eq!(scene.readers.take().len(), 1);
    });
}
