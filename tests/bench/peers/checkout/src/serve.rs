//! Process startup: the runtime, the listen address and the addresses of downstream services.
//!
//! The arguments are the process's own address, followed by those of the services that it calls, as
//! `127.0.0.1:PORT`.

use std::future::Future;
use std::net::SocketAddr;

use anyhow::{Context, Result};
use axum::Router;
use tonic::transport::{Channel, Endpoint};

/// Runs `service` on tokio's default runtime, or on a single-threaded one if the variable `THREADS`
/// is `1`.
pub fn run(service: impl Future<Output = Result<()>>) -> Result<()> {
    let single = std::env::var("THREADS").is_ok_and(|threads| threads == "1");
    let mut builder = if single {
        tokio::runtime::Builder::new_current_thread()
    } else {
        tokio::runtime::Builder::new_multi_thread()
    };
    builder.enable_all().build()?.block_on(service)
}

/// Returns the address in argument `index`. Index 0 is this process.
pub fn address(index: usize) -> Result<SocketAddr> {
    let argument = std::env::args()
        .nth(index + 1)
        .with_context(|| format!("address {index} is missing"))?;
    argument
        .parse()
        .with_context(|| format!("{argument} is not an address"))
}

/// Returns a lazily opened connection to the service in argument `index`.
pub fn channel(index: usize) -> Result<Channel> {
    Ok(
        Endpoint::from_shared(format!("http://{}", address(index)?))?
            .tcp_nodelay(true)
            .connect_lazy(),
    )
}

/// Serves gRPC on this process's own address.
pub async fn grpc(router: tonic::transport::server::Router) -> Result<()> {
    Ok(router.serve(address(0)?).await?)
}

/// Serves HTTP on this process's own address.
pub async fn http(router: Router) -> Result<()> {
    use axum::serve::ListenerExt;
    let listener = tokio::net::TcpListener::bind(address(0)?).await?;
    let listener = listener.tap_io(|stream| {
        stream
            .set_nodelay(true)
            .expect("TCP streams support TCP_NODELAY")
    });
    Ok(axum::serve(listener, router).await?)
}
