//! Tests the chaos admin API with two running hosts and one that is down.

use super::*;
use crate::parent::Parent;
use crate::{client, server};
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation};
use bookshop_os::Os;
use bookshop_os::task::{self, Task};
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine::{self, PoolCapacity};
use bookshop_services::Services;
use bookshop_services::supervisor::{self, Supervisor};
use bookshop_telemetry::Log;
use bookshop_transport::peers::Peers;
use expect_test::{Expect, expect};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;

const ENABLED: &str = "[chaos]\nenabled = true\n";

struct Cluster {
    os: Os,
    /// Admin addresses of alpha, beta and gamma. Gamma is down.
    addresses: Vec<SocketAddr>,
    admins: Vec<Arc<Admin>>,
    _stop: watch::Sender<bool>,
    _tasks: Vec<Task<()>>,
}

/// Runs `test` on a cluster whose cluster file includes `chaos`.
fn with_cluster(chaos: &str, test: impl AsyncFnOnce(&Cluster)) {
    let runtime = task::runtime().expect("a runtime");
    runtime.block_on(async { test(&Cluster::start(chaos).await).await });
}

impl Cluster {
    async fn start(chaos: &str) -> Self {
        let os = Os::real();
        let any_port = "127.0.0.1:0".parse().expect("an address");
        let listeners =
            ["alpha", "beta", "gamma"].map(|_| os.network.listen(any_port).expect("a port"));
        let address = |listener: &bookshop_os::network::TcpListener| {
            listener.local_addr().expect("it is bound")
        };
        let addresses: Vec<SocketAddr> = listeners.iter().map(address).collect();
        let config = Arc::new(config(&addresses, chaos));
        let (stop, stopped) = watch::channel(false);
        let (mut admins, mut tasks) = (Vec::new(), Vec::new());
        for (host, listener) in config.hosts.iter().zip(listeners).take(2) {
            let (admin, supervising) = admin(&config, &host.name, &os).await;
            let admin = Arc::new(admin);
            let serving = server::serve(Arc::clone(&admin), listener, stopped.clone());
            tasks.extend([supervising, task::spawn(serving)]);
            admins.push(admin);
        }
        Self {
            os,
            addresses,
            admins,
            _stop: stop,
            _tasks: tasks,
        }
    }

    async fn ask(&self, host: usize, path: &str, body: Option<Value>) -> String {
        let within = Duration::from_secs(10);
        let answer = client::request(&self.os, self.addresses[host], path, body.as_ref(), within);
        let (status, value) = answer.await.expect("a response");
        let text = value["message"].as_str();
        let text = text.or_else(|| value["error"]["message"].as_str());
        format!(
            "{}: {}",
            status.as_u16(),
            text.map_or_else(|| value.to_string(), ToOwned::to_owned)
        )
    }

    /// Checks alpha's response to a POST.
    async fn check(&self, path: &str, body: Value, expected: Expect) {
        expected.assert_eq(&self.ask(ALPHA, path, Some(body)).await);
    }

    /// Returns the faulty links that `host` reports, without expiry times.
    async fn faults(&self, host: usize) -> Vec<String> {
        let faults = fan_out::faults(&self.admins[host]).await.expect("on");
        let link = |link: FaultyLink| {
            let share = link.drop_percent.map(|share| share.to_string());
            format!("{}>{} {share:?} {:?}", link.from, link.to, link.delay_ms)
        };
        faults.links.into_iter().map(link).collect()
    }
}

const ALPHA: usize = 0;
const BETA: usize = 1;

fn config(admins: &[SocketAddr], chaos: &str) -> Config {
    let hosts: String = ["alpha", "beta", "gamma"]
        .iter()
        .zip(admins)
        .map(|(name, admin)| {
            format!("[[host]]\nname = \"{name}\"\nhttp = \"127.0.0.1:0\"\npeer = \"127.0.0.1:0\"\napi = \"127.0.0.1:0\"\nadmin = \"{admin}\"\n")
        })
        .collect();
    let text = format!("[cluster]\nname = \"test\"\n{hosts}{chaos}");
    Config::parse(Path::new("config/cluster.toml"), &text).expect("a valid cluster file")
}

/// A dispatcher with no services.
struct NoCalls;

impl Dispatch for NoCalls {
    fn dispatch(self: Arc<Self>, _: Invocation) -> CallFuture {
        Box::pin(std::future::ready(Err(CallError::Cancelled)))
    }
}

#[allow(
    clippy::disallowed_methods,
    reason = "the directory is removed before any simulation could access it"
)]
async fn admin(
    config: &Arc<Config>,
    host: &bookshop_config::HostName,
    os: &Os,
) -> (Admin, Task<()>) {
    let log = Log::new(host.as_str(), Arc::clone(&os.clock));
    let services = Arc::new(Services::new(Vec::new()));
    let (supervisor, supervising) = supervisor(config, host, &services, &log, os).await;
    // The token is read only once, so the directory can be removed immediately.
    let folder = format!("bookshop-door-{:016x}", os.entropy.next());
    let folder = std::env::temp_dir().join(folder);
    let door = crate::Authenticator::of(&folder, &config.cluster, os).expect("a token");
    std::fs::remove_dir_all(folder).expect("the directory exists");
    let admin = Admin {
        config: Arc::clone(config),
        host: host.clone(),
        services,
        dispatch: Arc::new(NoCalls),
        spread: None,
        supervisor,
        parent: Parent::none(),
        restart: crate::restart_request::Restart::refused(),
        peers: Arc::new(Peers::new(config, host, log.clone(), os.clone())),
        chaos: bookshop_transport::chaos::Chaos::new(config, host, log.clone(), os.clone()),
        replicas: bookshop_groups::discovery::Registry::new(Arc::clone(config), 0, true),
        pins: bookshop_groups::snapshots::Pins::new(os.clone()),
        log_counters: Arc::default(),
        traces: bookshop_telemetry::traces::Traces::nothing(Arc::clone(&os.clock)),
        console: crate::console::Console::default(),
        door,
        log,
        credentials: None,
        intention: tokio::sync::watch::channel(Default::default()).1,
        rollout: tokio::sync::watch::channel(Default::default()).1,
        swapped: Arc::default(),
        was_ready: false.into(),
        started: os.clock.monotonic(),
        os: os.clone(),
    };
    (admin, supervising)
}

async fn supervisor(
    config: &Arc<Config>,
    host: &bookshop_config::HostName,
    services: &Arc<Services>,
    log: &Log,
    os: &Os,
) -> (Supervisor, Task<()>) {
    let room = PoolCapacity {
        calls: 1,
        memory_bytes: 1 << 20,
    };
    let (engine, _) = engine::runtime(room).expect("an engine");
    let options = supervisor::Options {
        config: Arc::clone(config),
        host: host.clone(),
        engine,
        // There are no services, so nothing is compiled.
        compiler: Compiler::new(PathBuf::new(), PathBuf::new(), os.clone()),
        services: Arc::clone(services),
        log: log.clone(),
        os: os.clone(),
    };
    supervisor::start(options)
        .await
        .expect("the supervisor starts")
}

fn link(from: &str, to: &str) -> Value {
    json!({ "from": from, "to": to })
}

#[test]
fn any_host_takes_a_command_and_the_host_that_sends_keeps_it() {
    with_cluster(ENABLED, async |cluster| {
        let links = json!([
            link("alpha", "beta"),
            link("beta", "alpha"),
            link("beta", "alpha")
        ]);
        let body = json!({ "links": links, "drop_percent": 100, "for_ms": 60_000 });
        cluster
            .check(
                "/v1/chaos",
                body,
                expect![[r#"
                    200: alpha → beta: 100% are dropped for 1min
                    beta → alpha: 100% are dropped for 1min"#]],
            )
            .await;
        let body = json!({ "links": [link("beta", "gamma")], "delay_ms": 50, "jitter_ms": 20 });
        cluster
            .check(
                "/v1/chaos",
                body,
                expect!["200: beta → gamma: delayed by 50ms ± 20ms"],
            )
            .await;
        let kept = |host: usize| cluster.admins[host].chaos.rules().len();
        assert_eq!((kept(ALPHA), kept(BETA)), (1, 2));
        let all = [
            "alpha>beta Some(\"100%\") None",
            "beta>alpha Some(\"100%\") None",
            "beta>gamma None Some(50)",
        ];
        assert_eq!(cluster.faults(ALPHA).await, all);
        assert_eq!(cluster.faults(BETA).await, all);
    });
}

#[test]
fn faults_are_shown_with_the_hosts_that_did_not_answer() {
    with_cluster(ENABLED, async |cluster| {
        let body = json!({ "links": [link("beta", "alpha")], "drop_percent": 0.5, "delay_ms": 7 });
        cluster
            .check(
                "/v1/chaos",
                body,
                expect!["200: beta → alpha: 0.5% are dropped, delayed by 7ms"],
            )
            .await;
        let shown = async |path| {
            let answer = cluster.ask(ALPHA, path, None).await;
            let json = answer.strip_prefix("200: ").expect("shown").to_owned();
            serde_json::from_str::<Value>(&json).expect("JSON")
        };
        let fault = json!({
            "from": "beta", "to": "alpha", "drop_percent": 0.5, "drop_for_ms": null,
            "delay_ms": 7, "jitter_ms": 0, "delay_for_ms": null,
        });
        let missing = json!({ "host": "gamma", "reason": "it is not running" });
        assert_eq!(
            shown("/v1/chaos").await,
            json!({ "links": [fault], "missing": [missing] })
        );
        assert_eq!(
            shown("/v1/chaos?scope=host").await,
            json!({ "links": [], "missing": [] })
        );
    });
}

#[test]
fn healing_reaches_every_host_or_the_links_that_are_named() {
    with_cluster(ENABLED, async |cluster| {
        let links = json!([
            link("alpha", "beta"),
            link("beta", "alpha"),
            link("beta", "gamma")
        ]);
        let body = json!({ "links": links, "drop_percent": 20 });
        cluster
            .check(
                "/v1/chaos",
                body.clone(),
                expect![[r#"
                    200: alpha → beta: 20% are dropped
                    beta → alpha: 20% are dropped
                    beta → gamma: 20% are dropped"#]],
            )
            .await;
        let named = json!({ "links": [link("beta", "gamma"), link("gamma", "beta")] });
        cluster
            .check(
                "/v1/chaos/heal",
                named.clone(),
                expect!["200: beta → gamma: healed"],
            )
            .await;
        cluster
            .check("/v1/chaos/heal", named, expect!["200: no faults to heal"])
            .await;
        cluster
            .check(
                "/v1/chaos/heal",
                json!({}),
                expect![[r#"
                    200: alpha → beta: healed
                    beta → alpha: healed"#]],
            )
            .await;
        assert!(cluster.faults(BETA).await.is_empty());
    });
}

#[test]
fn a_host_that_does_not_run_is_named_with_what_the_others_did() {
    with_cluster(ENABLED, async |cluster| {
        let links = json!([link("alpha", "gamma"), link("gamma", "alpha")]);
        let body = json!({ "links": links, "drop_percent": 100 });
        cluster
            .check(
                "/v1/chaos",
                body,
                expect!["409: alpha → gamma: 100% are dropped; failed on gamma: it is not running"],
            )
            .await;
    });
}

#[test]
fn everything_is_refused_unless_the_configuration_allows_it() {
    with_cluster("", async |cluster| {
        let refused = expect![
            "409: fault injection requires `[chaos] enabled = true` in config/cluster.toml (two lines: the header, then the key); add them and restart the hosts"
        ];
        let injection = json!({ "links": [link("alpha", "beta")], "drop_percent": 100 });
        let place = json!({ "host": "beta" });
        for (path, body) in [
            ("/v1/chaos", None),
            ("/v1/chaos?scope=host", None),
            ("/v1/chaos", Some(injection.clone())),
            ("/v1/chaos?scope=host", Some(injection)),
            ("/v1/chaos/heal", Some(json!({}))),
            ("/v1/chaos/heal?scope=host", Some(json!({}))),
            ("/v1/chaos/services/payment/stop", Some(place.clone())),
            ("/v1/chaos/services/payment/start", Some(place)),
        ] {
            refused.assert_eq(&cluster.ask(ALPHA, path, body).await);
        }
    });
}

#[test]
fn mistakes_are_named_before_anything_is_injected() {
    with_cluster(ENABLED, async |cluster| {
        let drop = |from: &str, to: &str| json!({ "links": [link("alpha", "beta"), link(from, to)], "drop_percent": 1 });
        let delay = |fields: Value| {
            let mut body = json!({ "links": [link("alpha", "beta")] });
            let (body_fields, fields) = (body.as_object_mut(), fields.as_object().cloned());
            body_fields
                .expect("an object")
                .extend(fields.expect("an object"));
            body
        };
        for (body, expected) in [
            (
                drop("alpha", "gamam"),
                expect![[
                    r#"400: there is no host "gamam"; did you mean "gamma"? hosts of this cluster: alpha, beta, gamma"#
                ]],
            ),
            (
                drop("beta", "beta"),
                expect!["400: beta has no link to itself; specify two different hosts"],
            ),
            (
                json!({ "links": [], "drop_percent": 1 }),
                expect![[
                    r#"400: no links specified; specify at least one, for example {"from":"alpha","to":"beta"}"#
                ]],
            ),
            (
                delay(json!({ "delay_ms": 60_001 })),
                expect![
                    "400: a delay of 60001ms can exceed 1min; use a shorter delay, or drop the messages"
                ],
            ),
            (
                delay(json!({ "delay_ms": u64::MAX, "jitter_ms": u64::MAX, "for_ms": u64::MAX })),
                expect![
                    "400: a delay of 18446744073709551615us ± 18446744073709551615us can exceed 1min; use a shorter delay, or drop the messages"
                ],
            ),
            (
                delay(json!({ "jitter_ms": 5 })),
                expect!["400: jitter requires a delay; specify the delay too"],
            ),
            (
                json!({ "drop_percent": 101 }),
                expect![
                    "400: invalid request body: 101% is out of range; use a value from 0% to 100% at line 1 column 20"
                ],
            ),
            (
                json!({ "drop": 1 }),
                expect![
                    "400: invalid request body: unknown field `drop`, expected one of `links`, `drop_percent`, `delay_ms`, `jitter_ms`, `for_ms` at line 1 column 7"
                ],
            ),
        ] {
            cluster.check("/v1/chaos", body, expected).await;
        }
        let elsewhere = json!({ "links": [link("beta", "alpha")], "drop_percent": 1 });
        cluster
            .check(
                "/v1/chaos?scope=host",
                elsewhere,
                expect!["400: the link from beta to alpha is owned by beta, but this host is alpha; send the request without ?scope=host"],
            )
            .await;
        assert!(cluster.faults(ALPHA).await.is_empty());
    });
}

#[test]
fn a_service_is_stopped_only_where_there_is_one() {
    with_cluster(ENABLED, async |cluster| {
        cluster
            .check(
                "/v1/chaos/services/payment/stop",
                json!({ "host": "bets" }),
                expect![[r#"400: there is no host "bets"; did you mean "beta"? hosts of this cluster: alpha, beta, gamma"#]],
            )
            .await;
        cluster
            .check(
                "/v1/chaos/services/payment/stop",
                json!({ "host": "beta" }),
                expect!["404: no service payment in the configuration; `bookshop-host status` lists them"],
            )
            .await;
    });
}
