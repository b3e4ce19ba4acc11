//! Graceful shutdown of one connection.

use std::pin::Pin;
use tokio::sync::watch;

/// How the host closes a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Close {
    /// After the requests in flight have completed.
    Gracefully,
    /// Without waiting for requests.
    Immediately,
}

/// Runs `connection` until it ends or `close` resolves. A graceful close calls `shut_down` and then
/// waits for the connection. Returns `None` if the connection was closed immediately.
///
/// `shut_down` is a closure because `graceful_shutdown` is an inherent method of each of hyper's
/// connection types.
pub async fn serve_until<C: Future>(
    mut connection: Pin<&mut C>,
    close: impl Future<Output = Close>,
    shut_down: impl FnOnce(Pin<&mut C>),
) -> Option<C::Output> {
    let close = tokio::select! {
        biased;
        output = &mut connection => return Some(output),
        close = close => close,
    };
    match close {
        Close::Gracefully => {
            shut_down(connection.as_mut());
            Some(connection.await)
        }
        Close::Immediately => None,
    }
}

/// Resolves when `stop` is true or its sender is dropped.
pub(crate) async fn stopped(stop: &mut watch::Receiver<bool>) {
    let _ = stop.wait_for(|stop| *stop).await;
}

/// Resolves when the host stops or its certificates change. After a change, the client reconnects
/// with a new handshake.
pub async fn on_stop_or_change(
    stop: &mut watch::Receiver<bool>,
    certificates: &mut watch::Receiver<u64>,
) -> Close {
    tokio::select! {
        biased;
        () = stopped(stop) => {}
        _ = certificates.changed() => {}
    }
    Close::Gracefully
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;
    use std::pin::pin;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn only_a_graceful_close_waits_for_the_connection() {
        for (close, expected) in [(Close::Gracefully, Some(Ok(7))), (Close::Immediately, None)] {
            let (finish, connection) = oneshot::channel();
            let shut_down = |_: Pin<&mut _>| finish.send(7).unwrap();
            let output = serve_until(pin!(connection), ready(close), shut_down).await;
            assert_eq!(output, expected);
        }
    }

    #[tokio::test]
    async fn a_connection_that_has_ended_is_not_shut_down() {
        let close = ready(Close::Gracefully);
        let output = serve_until(pin!(ready(7)), close, |_| panic!("it has ended")).await;
        assert_eq!(output, Some(7));
    }
}
