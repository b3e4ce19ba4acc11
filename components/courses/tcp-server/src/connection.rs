//! The lifecycle of one connection.

use crate::{Conversation, Next};
use futures_util::future::select;
use std::cell::Cell;
use std::pin::pin;
use std::time::Duration;
use wasip3::clocks::monotonic_clock;
use wasip3::sockets::types::TcpSocket;
use wasip3::wit_bindgen::{StreamReader, StreamResult};
use wasip3::wit_stream;

/// Read buffer size. Each connection has one such buffer, so it is small enough for thousands to
/// fit in an instance.
const READ_BYTES: usize = 2048;
/// Time allowed for the client to close its end after the server has closed.
const FAREWELL_NS: u64 = 1_000_000_000;

/// Serves a connection until either side closes it or it has been idle for `idle`.
pub async fn serve(socket: TcpSocket, conversation: impl Conversation, idle: Duration) {
    let last_ns = Cell::new(monotonic_clock::now());
    let talk = pin!(talk(socket, conversation, &last_ns));
    select(talk, pin!(silence(&last_ns, idle))).await;
}

/// Returns once the connection has been idle for `idle`. Uses one timer per connection, because a
/// timer per message would cost more than the message.
async fn silence(last_ns: &Cell<u64>, idle: Duration) {
    let idle_ns = u64::try_from(idle.as_nanos()).unwrap_or(u64::MAX);
    loop {
        let last = last_ns.get();
        monotonic_clock::wait_until(last.saturating_add(idle_ns)).await;
        if last_ns.get() == last {
            return;
        }
    }
}

/// Exchanges data until either side is done, recording the time of the last activity.
async fn talk(socket: TcpSocket, mut conversation: impl Conversation, last_ns: &Cell<u64>) {
    let (mut heard, _received) = socket.receive();
    let (mut said, outgoing) = wit_stream::new();
    let _sent = socket.send(outgoing);
    let mut buffer = Vec::with_capacity(READ_BYTES);
    loop {
        let (result, bytes) = heard.read(buffer).await;
        last_ns.set(monotonic_clock::now());
        let mut answer = Vec::new();
        let next = match result {
            StreamResult::Complete(_) if bytes.is_empty() => Next::Listen,
            StreamResult::Complete(_) => conversation.hear(&bytes, &mut answer),
            StreamResult::Dropped | StreamResult::Cancelled => {
                conversation.end(&mut answer);
                Next::Close
            }
        };
        if !answer.is_empty() {
            if !said.write_all(answer).await.is_empty() {
                return;
            }
            last_ns.set(monotonic_clock::now());
        }
        if next == Next::Close {
            drop(said);
            let farewell = monotonic_clock::wait_for(FAREWELL_NS);
            select(pin!(ignore(heard)), pin!(farewell)).await;
            return;
        }
        buffer = bytes;
        buffer.clear();
    }
}

/// Discards input until EOF. Closing a connection with unread data resets it, and the client may
/// lose the response.
async fn ignore(mut heard: StreamReader<u8>) {
    let mut buffer = Vec::with_capacity(READ_BYTES);
    while let (StreamResult::Complete(_), bytes) = heard.read(buffer).await {
        buffer = bytes;
        buffer.clear();
    }
}
