//! Accepts connections and serves them concurrently.

use crate::Conversation;
use crate::bindings::bookshop::platform::lifecycle;
use crate::bindings::wasi::config::store;
use crate::connection;
use crate::settings::Settings;
use futures_util::future::{FutureExt, LocalBoxFuture};
use futures_util::stream::{FuturesUnordered, StreamExt};
use std::net::SocketAddr;
use wasip3::sockets::types::{
    IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress, TcpSocket,
};
use wasip3::wit_bindgen::StreamReader;

/// Maximum number of concurrent connections. The host allows an instance 4,096 handles. At the
/// limit, new connections wait for a free slot.
const CONNECTIONS_MAX: usize = 4000;
/// Number of pending connections that the operating system queues until they are accepted.
const BACKLOG: u64 = 1024;

/// The completion of one of the server's tasks.
enum Event {
    /// The host has requested a stop.
    Stopping,
    /// A connection was accepted, or `None` if the listener has closed.
    Accepted(StreamReader<TcpSocket>, Option<TcpSocket>),
    /// A connection was closed.
    Closed,
}

/// Serves on the configured address, or else on `port` of localhost, until the host requests a
/// stop. All connections are then closed.
///
/// # Errors
/// The configuration is invalid, or listening on the address fails. The message is for the
/// operator.
pub async fn serve<C: Conversation>(port: u16, begin: impl Fn() -> C) -> Result<(), String> {
    let configured = store::get_all().map_err(|error| format!("{error:?}"))?;
    let settings = Settings::read(&configured, port)?;
    let (_socket, incoming) = listen(settings.listen)?;
    let mut under_way: FuturesUnordered<LocalBoxFuture<'_, Event>> = FuturesUnordered::new();
    let stopping = lifecycle::stopping().map(|()| Event::Stopping);
    under_way.push(stopping.boxed_local());
    under_way.push(accept(incoming).boxed_local());
    let mut open = 0;
    // Holds the listener while the connection limit is reached.
    let mut waiting = None;
    while let Some(event) = under_way.next().await {
        match event {
            Event::Stopping => return Ok(()),
            Event::Accepted(_, None) => return Err("cannot accept any further connections".into()),
            Event::Accepted(incoming, Some(socket)) => {
                let served = connection::serve(socket, begin(), settings.idle);
                under_way.push(served.map(|()| Event::Closed).boxed_local());
                open += 1;
                waiting = Some(incoming);
            }
            Event::Closed => open -= 1,
        }
        if open < CONNECTIONS_MAX
            && let Some(incoming) = waiting.take()
        {
            under_way.push(accept(incoming).boxed_local());
        }
    }
    Ok(())
}

async fn accept(mut incoming: StreamReader<TcpSocket>) -> Event {
    let socket = incoming.next().await;
    Event::Accepted(incoming, socket)
}

fn listen(address: SocketAddr) -> Result<(TcpSocket, StreamReader<TcpSocket>), String> {
    let family = match address {
        SocketAddr::V4(_) => IpAddressFamily::Ipv4,
        SocketAddr::V6(_) => IpAddressFamily::Ipv6,
    };
    let listening = TcpSocket::create(family).and_then(|socket| {
        socket.set_listen_backlog_size(BACKLOG)?;
        socket.bind(wasi_address(address))?;
        let incoming = socket.listen()?;
        Ok((socket, incoming))
    });
    listening.map_err(|error| format!("cannot listen on {address}: {error:?}"))
}

fn wasi_address(address: SocketAddr) -> IpSocketAddress {
    match address {
        SocketAddr::V4(address) => IpSocketAddress::Ipv4(Ipv4SocketAddress {
            port: address.port(),
            address: address.ip().octets().into(),
        }),
        SocketAddr::V6(address) => IpSocketAddress::Ipv6(Ipv6SocketAddress {
            port: address.port(),
            flow_info: address.flowinfo(),
            address: address.ip().segments().into(),
            scope_id: address.scope_id(),
        }),
    }
}
