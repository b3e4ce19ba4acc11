//! A real host in this process, called through its router.

use crate::{Outcome, paths, scratch};
use bookshop_admin::parent::Parent;
use bookshop_call::dispatch::{CallLocality, Dispatch, Invocation};
use bookshop_call::envelope::Envelope;
use bookshop_certificates as certificates;
use bookshop_config::Config;
use bookshop_node::{self as host, Host};
use bookshop_os::Os;
use bookshop_runtime::service::Service;
use bookshop_services::State;
use bookshop_types::interface::FunctionName;
use bookshop_values::json;
use bookshop_values::payload::Payload;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use wasmtime::component::Val;

/// The host's name.
const NAME: &str = "in-process";
/// The deadline per call. A slower call would be meaningless to measure.
const DEADLINE: Duration = Duration::from_secs(5);

/// A host with the shop's services and two fixtures. Each runs twice: as `NAME` with a fresh
/// instance per call, and as `NAME-pooled`.
pub struct InProcess {
    host: Host,
    os: Os,
}

impl InProcess {
    /// Starts the host on free ports. Requires a tokio runtime that outlives it.
    ///
    /// # Errors
    /// A component is not built, or the host does not start.
    pub async fn start(program: &Path) -> Outcome<Self> {
        paths::forget(&[NAME])?;
        let text = cluster_file()?;
        let config = Config::parse(Path::new("bench.toml"), &text)?;
        let os = Os::real();
        certificates::prepare(&config, &os)?;
        let options = host::Options {
            config: Arc::new(config),
            name: NAME.into(),
            program: program.into(),
            parent: Parent::none(),
            restart: host::Restart::refused(),
            os: os.clone(),
        };
        Ok(Self {
            host: host::start(options).await?,
            os,
        })
    }

    /// Prepares a call to a function of a running service, with JSON arguments.
    ///
    /// # Errors
    /// The service is not running, or has no function with this name and these parameters.
    pub fn call(
        &self,
        service: &str,
        interface: &str,
        function: &str,
        arguments: &[Value],
    ) -> Outcome<Call> {
        let slot = self
            .host
            .services
            .find(service)
            .ok_or(format!("no service {service}"))?;
        let version = match &*slot.state() {
            State::Running(version) => Arc::clone(version),
            State::Failed { reason } => return Err(format!("{service}: {reason}").into()),
            other @ (State::Elsewhere | State::Starting | State::Stopped | State::Stopping) => {
                return Err(format!("{service} is {}", other.name()).into());
            }
        };
        let function = FunctionName {
            interface: interface.into(),
            function: function.into(),
        };
        let export = version
            .exports
            .get(&function)
            .ok_or(format!("{service} has no function {function}"))?;
        let values = export
            .ty
            .params()
            .zip(arguments)
            .map(|((_, ty), argument)| json::from_json(argument, &ty));
        Ok(Call {
            dispatch: Arc::clone(&self.host.dispatch),
            envelope: Envelope::enter(
                self.os.entropy.as_ref(),
                &"bench".into(),
                Duration::ZERO,
                16,
            ),
            os: self.os.clone(),
            service: Arc::clone(&slot.service),
            function: Arc::new(function),
            arguments: values.collect::<Result<_, _>>()?,
        })
    }

    /// Drains and stops.
    pub async fn stop(self) {
        self.host.stop().await;
    }
}

/// A prepared call that can be repeated.
#[derive(Clone)]
pub struct Call {
    dispatch: Arc<dyn Dispatch>,
    os: Os,
    service: Arc<Service>,
    function: Arc<FunctionName>,
    /// The arguments. Only the order ID changes between calls.
    pub arguments: Vec<Val>,
    envelope: Envelope,
}

impl Call {
    /// Makes the call through the router as another service's import would, deriving the envelope
    /// and copying the arguments.
    ///
    /// # Errors
    /// The host returned an error.
    pub async fn run(&self, arguments: &[Val]) -> Outcome<Vec<Val>> {
        let envelope = Envelope {
            deadline: self.os.clock.monotonic() + DEADLINE,
            ..self.envelope.clone()
        };
        let invocation = Invocation {
            service: self.service.id,
            function: Arc::clone(&self.function),
            types: None,
            arguments: Payload::Values(arguments.to_vec()),
            envelope,
            reach: CallLocality::Cluster,
        };
        match Arc::clone(&self.dispatch).dispatch(invocation).await? {
            Payload::Values(values) => Ok(values),
            Payload::Request(_) | Payload::Response(_) => {
                Err("expected values, found an HTTP message".into())
            }
        }
    }

    /// Removes an order that a call stored.
    ///
    /// # Errors
    /// The order does not exist.
    pub fn forget(&self, order_id: &str) -> Outcome {
        scratch::forget(self.service.capabilities.get(), &self.os, order_id)
    }
}

fn cluster_file() -> Outcome<String> {
    let mut text = format!(
        "[cluster]\nname = \"bench\"\ndata = {:?}\ncertificates = {:?}\nworkers = 1\n\n[[host]]\nname = {NAME:?}\nhttp = \"127.0.0.1:0\"\npeer = \"127.0.0.1:0\"\napi = \"127.0.0.1:0\"\nadmin = \"127.0.0.1:0\"\n",
        paths::data()?,
        paths::certificates("bench")?
    );
    for (name, package, links) in [
        ("neighbour", "fixture-neighbour", &[][..]),
        (
            "caller",
            "fixture-caller",
            &[("fixture:hostile/neighbour", "neighbour")],
        ),
        ("transaction-verification", "transaction-verification", &[]),
        ("fraud-detection", "fraud-detection", &[]),
        ("database", "database", &[]),
        (
            "inventory",
            "inventory",
            &[("bookshop:shop/database", "database")],
        ),
        (
            "suggestions",
            "suggestions",
            &[("bookshop:shop/inventory", "inventory")],
        ),
        ("order-queue", "order-queue", &[]),
        ("audit", "audit", &[]),
        (
            "orders",
            "orders",
            &[
                ("bookshop:shop/order-queue", "order-queue"),
                ("bookshop:shop/audit", "audit"),
            ],
        ),
        (
            "orchestrator",
            "orchestrator",
            &[
                (
                    "bookshop:shop/transaction-verification",
                    "transaction-verification",
                ),
                ("bookshop:shop/fraud-detection", "fraud-detection"),
                ("bookshop:shop/suggestions", "suggestions"),
                ("bookshop:shop/orders", "orders"),
            ],
        ),
    ] {
        let wasm = paths::guest(package)?;
        for (suffix, instance) in [("", "per-call"), ("-pooled", "pooled")] {
            let links: Vec<String> = links
                .iter()
                .map(|(interface, to)| format!("{interface:?} = {{ to = \"{to}{suffix}\" }}"))
                .collect();
            text += &format!(
                "\n[service.{name}{suffix}]\nwasm = {wasm:?}\ninstance = \"{instance}\"\nlinks = {{ {} }}\nlimits = {{ memory = \"16MiB\", scratch = \"64MiB\" }}\n",
                links.join(", ")
            );
            let queries = match name {
                "database" => "[\"bookshop:shop/database.get\", \"bookshop:shop/database.scan\"]",
                "orders" => "[\"bookshop:shop/orders.get\"]",
                "order-queue" | "audit" => "[]",
                _ => continue,
            };
            text += &format!("replicated = {{ replicas = 1, queries = {queries} }}\n");
        }
    }
    Ok(text)
}
