//! The HTTP/1.1 client that drives both applications of the `sql` benchmark.

use crate::Outcome;
use crate::scale::Scale;
use crate::state_load::{self, Load};
use bookshop_os::task;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::handshake;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::sync::{Mutex, Semaphore};

/// The requests of one operation of an application.
pub trait Exchange: Copy + Send + Sync + 'static {
    /// Returns the method, path and body of an operation. `number` is unique.
    fn request(self, number: u64) -> (&'static str, String, String);

    /// Checks the body of a response. Returns `false` if the request must be repeated.
    ///
    /// # Errors
    /// The operation failed, or did not do the work that is being measured.
    fn is_done(self, body: &str) -> Outcome<bool>;
}

/// Measures `clients` clients with a connection each, of which at most `in_flight` wait for a
/// response at a time. `pids` are the servers' processes.
///
/// # Errors
/// A request fails.
pub fn load(
    exchange: impl Exchange,
    (server, pids): (SocketAddr, &[u32]),
    (clients, in_flight): (usize, usize),
    scale: &Scale,
) -> Outcome<Load> {
    let permits = Arc::new(Semaphore::new(in_flight));
    task::runtime()?.block_on(async {
        let mut operations = Vec::new();
        for _ in 0..clients {
            let stream = TcpStream::connect(server).await?;
            stream.set_nodelay(true)?;
            let (sender, connection) = handshake(TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            let shared = Arc::new((Mutex::new(sender), Arc::clone(&permits)));
            operations.push(move |number| {
                let shared = Arc::clone(&shared);
                async move {
                    let _permit = shared.1.acquire().await?;
                    let mut sender = shared.0.lock().await;
                    loop {
                        let (method, path, body) = exchange.request(number);
                        let request = Request::builder()
                            .method(method)
                            .uri(path)
                            .header(header::HOST, "localhost")
                            .body(Full::<Bytes>::from(body))?;
                        sender.ready().await?;
                        let body = sender.send_request(request).await?.into_body();
                        let body = body.collect().await?.to_bytes();
                        if exchange.is_done(str::from_utf8(&body)?)? {
                            return Ok(());
                        }
                    }
                }
            });
        }
        state_load::closed_loop(operations, pids, scale.warm_up / 4, scale.in_process_run).await
    })
}
