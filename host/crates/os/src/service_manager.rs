//! Notifications to the service manager that started this process: systemd, or another that
//! implements sd_notify(3).

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

/// Environment variables that child processes must not inherit.
pub const VARIABLES: [&str; 5] = [
    "NOTIFY_SOCKET",
    "WATCHDOG_PID",
    "WATCHDOG_USEC",
    "LISTEN_PID",
    "LISTEN_FDS",
];

/// A state to report to the service manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// Everything that was requested is serving.
    Ready,
    /// The process is draining in-flight calls and will then exit.
    Stopping,
    /// Watchdog ping: the process is still working.
    Alive,
}

/// Notifies the service manager, if there is one. Send errors are ignored.
pub fn tell(state: State) {
    let listens = super::process::variable("NOTIFY_SOCKET");
    if let Some(address) = listens.and_then(|text| address(&text)) {
        let _ = send(state, &address);
    }
}

/// Returns the watchdog timeout, or `None` if the watchdog is not enabled for this process.
#[must_use]
pub fn watchdog() -> Option<Duration> {
    let variable = super::process::variable;
    period(
        variable("WATCHDOG_PID").as_deref(),
        variable("WATCHDOG_USEC").as_deref(),
        std::process::id(),
    )
}

fn period(process: Option<&str>, period: Option<&str>, id: u32) -> Option<Duration> {
    let is_ours = process.is_none_or(|process| process == id.to_string());
    let period = period.filter(|_| is_ours)?.parse().ok();
    period
        .filter(|period| *period > 0)
        .map(Duration::from_micros)
}

fn send(state: State, address: &SocketAddr) -> io::Result<()> {
    let text = match state {
        State::Ready => "READY=1",
        State::Stopping => "STOPPING=1",
        State::Alive => "WATCHDOG=1",
    };
    let socket = UnixDatagram::unbound()?;
    // Do not block on a manager that is not reading.
    socket.set_nonblocking(true)?;
    socket.send_to_addr(text.as_bytes(), address).map(drop)
}

/// Parses a socket path, or an abstract socket name after `@`.
fn address(text: &str) -> Option<SocketAddr> {
    match text.strip_prefix('@') {
        Some(name) => SocketAddr::from_abstract_name(name).ok(),
        None => SocketAddr::from_pathname(text).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_hears_what_it_is_told_by_path_and_by_name() {
        let path = std::env::temp_dir().join(format!("bookshop-notify-{}", std::process::id()));
        // May be left over from an earlier process with this PID.
        let _ = std::fs::remove_file(&path);
        for text in [
            path.display().to_string(),
            format!("@bookshop-notify-{}", std::process::id()),
        ] {
            let address = address(&text).expect("the address is valid");
            let listening = UnixDatagram::bind_addr(&address).expect("the address is free");
            send(State::Ready, &address).expect("the socket is listening");
            let mut heard = [0; 32];
            let length = listening.recv(&mut heard).expect("the datagram was sent");
            assert_eq!(&heard[..length], b"READY=1", "{text}");
        }
        std::fs::remove_file(&path).expect("the socket file exists");
    }

    #[test]
    fn a_watchdog_is_for_one_process() {
        let second = Some(Duration::from_secs(1));
        assert_eq!(period(Some("42"), Some("1000000"), 42), second);
        assert_eq!(period(None, Some("1000000"), 42), second);
        assert_eq!(period(Some("43"), Some("1000000"), 42), None);
        assert_eq!(period(None, Some("0"), 42), None);
        assert_eq!(period(None, None, 42), None);
    }
}
