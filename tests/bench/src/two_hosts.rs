//! A two-host cluster with a copy of each service on each host, so that the same call can be made
//! with and without a hop.

use crate::callees::{Callee, VERIFICATION_VERSION, expect};
use crate::cluster_file::Draft;
use crate::{Outcome, bare, order, paths};
use bookshop_host::client::{CallOptions, Client, RemoteFunction};
use bookshop_os::Os;
use std::net::SocketAddr;
use std::time::Duration;
use wasmtime::component::Val;

/// The entry host, which receives the calls.
const HERE: &str = "alpha";
/// The remote host.
const THERE: &str = "beta";
/// The deadline per call. A slower call would be meaningless to measure.
const DEADLINE: Duration = Duration::from_secs(5);
/// The argument and result of `neighbour.ping`.
const NUMBER: u32 = 41;

/// Returns the cluster file, with the default number of threads per host.
///
/// # Errors
/// A component is not built.
pub fn draft() -> Outcome<Draft> {
    let mut text = format!(
        "[cluster]\nname = \"two-hosts\"\n\n[[host]]\nname = {HERE:?}\n\n[[host]]\nname = {THERE:?}\n"
    );
    for (name, package) in [
        ("neighbour", "fixture-neighbour"),
        ("transaction-verification", "transaction-verification"),
    ] {
        let wasm = paths::guest(package)?;
        for host in [HERE, THERE] {
            for (suffix, instance) in [("", "per-call"), ("-pooled", "pooled")] {
                text += &format!(
                    "\n[service.{name}-on-{host}{suffix}]\nwasm = {wasm:?}\nhosts = [{host:?}]\ninstance = \"{instance}\"\nlimits = {{ memory = \"16MiB\", scratch = \"64MiB\" }}\n"
                );
            }
        }
    }
    Draft::of(&text)
}

/// A service's function, called through the entry host.
#[derive(Clone)]
pub struct Remote {
    function: RemoteFunction,
    /// The function that clears an order which the call stored.
    clear: Option<RemoteFunction>,
    /// The arguments. Only the order ID changes between calls.
    pub arguments: Vec<Val>,
}

impl Remote {
    /// Returns whether each call stores an order in the service.
    #[must_use]
    pub fn keeps_orders(&self) -> bool {
        self.clear.is_some()
    }

    /// Makes the call.
    ///
    /// # Errors
    /// The host returned an error.
    pub async fn call(&self, arguments: &[Val]) -> Outcome<Vec<Val>> {
        Ok(self.function.call(arguments, &options()).await?)
    }

    /// Clears an order. `answer` is the result of the call that stored it, and holds the required
    /// clock.
    ///
    /// # Errors
    /// The service returns an error.
    pub async fn forget(&self, order_id: &str, answer: &[Val]) -> Outcome {
        let clear = self.clear.as_ref().ok_or("the service stores no orders")?;
        let Some(Val::Result(Ok(Some(clock)))) = answer.first() else {
            return Err(format!("the result has no clock: {answer:?}").into());
        };
        let arguments = [Val::String(order_id.to_owned()), Val::clone(clock)];
        let answer = clear.call(&arguments, &options()).await?;
        match answer.first() {
            Some(Val::Result(Ok(_))) => Ok(()),
            Some(_) | None => Err(format!("the order was not cleared: {answer:?}").into()),
        }
    }
}

fn options() -> CallOptions {
    CallOptions {
        timeout: Some(DEADLINE),
        idempotency_key: None,
        is_stale_ok: false,
    }
}

/// The same function on the entry host and on the remote host.
pub struct Places {
    /// On the entry host.
    pub here: Callee,
    /// On the remote host.
    pub there: Callee,
}

/// All call targets.
pub struct TwoHosts {
    /// `neighbour.ping` with a number.
    pub number: Places,
    /// The same, pooled.
    pub number_pooled: Places,
    /// `transaction-verification.init` with a full order.
    pub order: Places,
    /// The same, pooled.
    pub order_pooled: Places,
    /// Payload sizes of a call with a number.
    pub number_bytes: Bytes,
    /// Payload sizes of a call with an order.
    pub order_bytes: Bytes,
}

/// A call's payload sizes, excluding headers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bytes {
    /// Size of the arguments.
    pub request: usize,
    /// Size of the results.
    pub answer: usize,
}

/// Returns the arguments of `transaction-verification.init`.
///
/// # Errors
/// The component is not built.
pub fn order_arguments() -> Outcome<Vec<Val>> {
    bare::arguments(
        &paths::guest("transaction-verification")?,
        VERIFICATION_VERSION,
        "init",
        &[order::record()?, order::progress()],
    )
}

/// Returns `neighbour.ping` on either host, over a new connection to the entry host's `api`.
///
/// # Errors
/// The host or the service does not respond.
pub async fn ping(api: SocketAddr, is_here: bool, is_pooled: bool) -> Outcome<Callee> {
    let client = Client::connect(api, &Os::real()).await?;
    number(&client, is_here, is_pooled).await
}

impl TwoHosts {
    /// Connects and makes each call once, so that a wrong result is reported instead of measured.
    /// All calls share one connection to the entry host's `api` and run on the current runtime.
    ///
    /// # Errors
    /// A host or service does not respond, or returns an unexpected result.
    pub async fn connect(api: SocketAddr, order_arguments: &[Val]) -> Outcome<Self> {
        let client = Client::connect(api, &Os::real()).await?;
        let numbers = async |is_pooled| {
            let (here, there) = (
                number(&client, true, is_pooled).await?,
                number(&client, false, is_pooled).await?,
            );
            Outcome::Ok(Places { here, there })
        };
        let orders = async |is_pooled| {
            let (here, there) = (
                init(&client, true, is_pooled, order_arguments).await?,
                init(&client, false, is_pooled, order_arguments).await?,
            );
            Outcome::Ok(Places { here, there })
        };
        let (ping, take) = (
            client
                .function(&service("neighbour", true, false), "ping")
                .await?,
            client
                .function(&service("transaction-verification", true, false), "init")
                .await?,
        );
        Ok(Self {
            number: numbers(false).await?,
            number_pooled: numbers(true).await?,
            order: orders(false).await?,
            order_pooled: orders(true).await?,
            number_bytes: bytes(&ping, &[Val::U32(NUMBER)]).await?,
            order_bytes: bytes(&take, &order::renewed(order_arguments)?.0).await?,
        })
    }
}

async fn number(client: &Client, is_here: bool, is_pooled: bool) -> Outcome<Callee> {
    let service = service("neighbour", is_here, is_pooled);
    let callee = Callee::remote(Remote {
        function: client.function(&service, "ping").await?,
        clear: None,
        arguments: vec![Val::U32(NUMBER)],
    });
    expect(&callee, &NUMBER.to_string()).await?;
    Ok(callee)
}

async fn init(
    client: &Client,
    is_here: bool,
    is_pooled: bool,
    arguments: &[Val],
) -> Outcome<Callee> {
    let service = service("transaction-verification", is_here, is_pooled);
    let callee = Callee::remote(Remote {
        function: client.function(&service, "init").await?,
        clear: Some(client.function(&service, "clear").await?),
        arguments: arguments.to_vec(),
    });
    expect(&callee, r#"("transaction-verification", U32(1))"#).await?;
    Ok(callee)
}

fn service(name: &str, is_here: bool, is_pooled: bool) -> String {
    let host = if is_here { HERE } else { THERE };
    let suffix = if is_pooled { "-pooled" } else { "" };
    format!("{name}-on-{host}{suffix}")
}

async fn bytes(function: &RemoteFunction, arguments: &[Val]) -> Outcome<Bytes> {
    let answer = function.call(arguments, &options()).await?;
    Ok(Bytes {
        request: function.arguments().encode(arguments)?.len(),
        answer: function.results().encode(&answer)?.len(),
    })
}
