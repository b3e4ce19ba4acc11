//! Listening sockets that stay open across an exec of this process.
//!
//! The old process image holds the sockets ([`Listeners`]), clears close-on-exec, and lists them in
//! [`VARIABLE`]. The new image adopts them ([`InheritedListeners`]) and accepts the connections
//! that the kernel queued in between. The variable starts with the PID, which an exec preserves, so
//! a child process that inherits the variable ignores it.
//!
//! Socket activation by a service manager works the same way (sd_listen_fds(3)). The manager keeps
//! its own copies, so connections queue while the service restarts.

use std::fmt::Write;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use rustix::io::{FdFlags, fcntl_getfd, fcntl_setfd};

/// The environment variable that lists the sockets: `PID;127.0.0.1:8080=7,…`.
pub const VARIABLE: &str = "BOOKSHOP_LISTENERS";

/// Duplicates of listening sockets, which keep them open after the originals are closed.
#[derive(Default)]
pub struct Listeners(Vec<TcpListener>);

impl Listeners {
    /// Keeps `listener` open until `self` is dropped.
    ///
    /// # Errors
    /// The process is out of file descriptors.
    pub fn hold(&mut self, listener: &super::network::TcpListener) -> io::Result<()> {
        let held = socket2::SockRef::from(listener).try_clone()?;
        self.0.push(held.into());
        Ok(())
    }

    /// Clears close-on-exec on the sockets and returns the value for [`VARIABLE`].
    ///
    /// # Errors
    /// Returns the OS error.
    pub fn pass(&self) -> io::Result<String> {
        let mut text = format!("{};", std::process::id());
        for (number, listener) in self.0.iter().enumerate() {
            let comma = if number > 0 { "," } else { "" };
            fcntl_setfd(listener, FdFlags::empty())?;
            write!(
                text,
                "{comma}{}={}",
                listener.local_addr()?,
                listener.as_raw_fd()
            )
            .map_err(io::Error::other)?;
        }
        Ok(text)
    }
}

/// Inherited listening sockets that have not been claimed yet.
#[derive(Default)]
pub struct InheritedListeners(Mutex<Vec<(SocketAddr, TcpListener)>>);

impl InheritedListeners {
    /// Adopts the sockets that this process inherited. Only the first call in a process gets them.
    /// Later calls return an empty set.
    #[must_use]
    pub fn of_this_process() -> Self {
        static IS_TAKEN: AtomicBool = AtomicBool::new(false);
        if IS_TAKEN.swap(true, Ordering::SeqCst) {
            return Self::default();
        }
        let text = super::process::variable(VARIABLE).unwrap_or_default();
        let left = parse(&text, std::process::id());
        let adopted = left.into_iter().filter_map(|(address, descriptor)| {
            let listener = adopt(descriptor)?;
            (listener.local_addr().ok()? == address).then_some((address, listener))
        });
        let mut adopted: Vec<_> = adopted.collect();
        let [id, count] = ["LISTEN_PID", "LISTEN_FDS"].map(super::process::variable);
        let given = given(id.as_deref(), count.as_deref(), std::process::id());
        adopted.extend(given.filter_map(|descriptor| {
            let listener = adopt(descriptor)?;
            Some((listener.local_addr().ok()?, listener))
        }));
        Self(Mutex::new(adopted))
    }

    /// Claims the socket that receives all connections to `address`, if any. The socket may listen
    /// on other addresses too.
    pub fn take(&self, address: SocketAddr) -> Option<TcpListener> {
        let mut left = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let at = left.iter().position(|(own, listener)| {
            let is_dual = socket2::SockRef::from(listener)
                .only_v6()
                .is_ok_and(|only| !only);
            covers(*own, is_dual, address)
        })?;
        Some(left.swap_remove(at).1)
    }

    /// Returns the address of an unclaimed socket on `port`.
    pub fn on_port(&self, port: u16) -> Option<SocketAddr> {
        let left = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut addresses = left.iter().map(|(address, _)| *address);
        addresses.find(|address| address.port() == port)
    }

    /// Closes all unclaimed sockets.
    pub fn close(&self) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clear();
    }
}

/// Whether a socket bound to `own` receives connections to `wanted`. A dual-stack socket
/// (`is_dual`), such as the one for `ListenStream=8080`, also accepts IPv4.
fn covers(own: SocketAddr, is_dual: bool, wanted: SocketAddr) -> bool {
    let (ip, wanted_ip) = (own.ip().to_canonical(), wanted.ip().to_canonical());
    let has_family = ip.is_ipv4() == wanted_ip.is_ipv4() || (ip.is_ipv6() && is_dual);
    own.port() == wanted.port() && (ip == wanted_ip || (ip.is_unspecified() && has_family))
}

/// Parses the value of [`VARIABLE`] for process `id`. Invalid entries are skipped.
fn parse(text: &str, id: u32) -> Vec<(SocketAddr, RawFd)> {
    let Some((process, sockets)) = text.split_once(';') else {
        return Vec::new();
    };
    if process != id.to_string() {
        return Vec::new();
    }
    let socket = |text: &str| {
        let (address, descriptor) = text.split_once('=')?;
        // Descriptors 0 to 2 are stdin, stdout and stderr.
        let descriptor = descriptor.parse().ok().filter(|number| *number > 2)?;
        Some((address.parse().ok()?, descriptor))
    };
    sockets.split(',').filter_map(socket).collect()
}

/// Returns the file descriptors that a service manager passed to process `id`.
fn given(process: Option<&str>, count: Option<&str>, id: u32) -> std::ops::Range<RawFd> {
    /// The first descriptor after stdin, stdout and stderr.
    const FIRST: RawFd = 3;
    /// More than any host needs.
    const COUNT_MAX: RawFd = 64;
    let is_ours = process.is_some_and(|process| process == id.to_string());
    let count: Option<RawFd> = count.and_then(|count| count.parse().ok());
    let count = count.filter(|_| is_ours).unwrap_or_default();
    FIRST..FIRST + count.clamp(0, COUNT_MAX)
}

/// Takes ownership of an inherited file descriptor if it is a listening socket.
#[allow(
    unsafe_code,
    reason = "a file descriptor crosses an exec as an integer, and no safe API turns it back into a socket"
)]
fn adopt(descriptor: RawFd) -> Option<TcpListener> {
    // SAFETY: the descriptor is only inspected, by calls that return an error if it is not open.
    let borrowed = unsafe { BorrowedFd::borrow_raw(descriptor) };
    let flags = fcntl_getfd(borrowed).ok()?;
    // Descriptors that this process image opened have `CLOEXEC` set. Only inherited ones lack it.
    if flags.contains(FdFlags::CLOEXEC) || !socket2::SockRef::from(&borrowed).is_listener().ok()? {
        return None;
    }
    fcntl_setfd(borrowed, FdFlags::CLOEXEC).ok()?;
    // SAFETY: the descriptor is open and has no owner. It was opened before the exec, and this
    // function is called once for it, at startup, before any other code uses inherited descriptors.
    Some(unsafe { OwnedFd::from_raw_fd(descriptor) }.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &[(&str, RawFd)]) {
        let expected: Vec<_> = expected
            .iter()
            .map(|(address, descriptor)| (address.parse().expect("an address"), *descriptor))
            .collect();
        assert_eq!(parse(text, 42), expected);
    }

    #[test]
    fn names_sockets_of_this_process_alone() {
        check(
            "42;127.0.0.1:8080=7,[::1]:9=8",
            &[("127.0.0.1:8080", 7), ("[::1]:9", 8)],
        );
        check("43;127.0.0.1:8080=7", &[]);
        check("127.0.0.1:8080=7", &[]);
        check("", &[]);
        check("42;", &[]);
        check(
            "42;127.0.0.1:8080=0,nowhere=7,127.0.0.1:1=x,127.0.0.1:2=9",
            &[("127.0.0.1:2", 9)],
        );
    }

    #[test]
    fn a_socket_covers_the_addresses_whose_connections_it_gets() {
        for (own, is_dual, wanted, expected) in [
            ("[::ffff:127.0.0.1]:80", true, "127.0.0.1:80", true),
            ("[::]:80", true, "0.0.0.0:80", true),
            ("[::]:80", true, "127.0.0.1:80", true),
            ("[::]:80", false, "0.0.0.0:80", false),
            ("0.0.0.0:80", false, "[::]:80", false),
            ("127.0.0.1:80", false, "0.0.0.0:80", false),
            ("0.0.0.0:80", false, "0.0.0.0:81", false),
        ] {
            let [own, wanted] = [own, wanted].map(|it| it.parse().expect("an address"));
            assert_eq!(covers(own, is_dual, wanted), expected, "{own} {wanted}");
        }
    }

    #[test]
    fn a_service_manager_gives_descriptors_to_one_process() {
        assert_eq!(given(Some("42"), Some("2"), 42), 3..5);
        assert_eq!(given(Some("43"), Some("2"), 42), 3..3);
        assert_eq!(given(None, Some("2"), 42), 3..3);
        assert_eq!(given(Some("42"), Some("-2"), 42), 3..3);
        assert_eq!(given(Some("42"), Some("99999"), 42), 3..67);
    }

    #[tokio::test]
    async fn what_is_passed_on_is_adopted_again_and_once() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("the listener is bound");
        listener
            .set_nonblocking(true)
            .expect("non-blocking mode can be set");
        let listener = tokio::net::TcpListener::from_std(listener).expect("a runtime is running");
        let mut held = Listeners::default();
        held.hold(&listener)
            .expect("a file descriptor is available");
        drop(listener);
        let text = held.pass().expect("the listener can be passed on");
        let [(named, descriptor)] = parse(&text, std::process::id())[..] else {
            panic!("{text}");
        };
        assert_eq!(named, address);
        // From here on the descriptor has no owner, as after an exec.
        held.0.drain(..).for_each(|held| {
            use std::os::fd::IntoRawFd;
            let _ = held.into_raw_fd();
        });
        let adopted = adopt(descriptor).expect("the socket is listening");
        assert_eq!(adopted.local_addr().expect("the socket is bound"), address);
        assert!(
            adopt(descriptor).is_none(),
            "the descriptor already has an owner"
        );
        let inherited = InheritedListeners(Mutex::new(vec![(address, adopted)]));
        assert!(inherited.take(address).is_some());
        assert!(inherited.take(address).is_none());
    }

    #[test]
    fn what_does_not_listen_is_left_alone() {
        let file = std::fs::File::open("/dev/null").expect("/dev/null exists");
        fcntl_setfd(&file, FdFlags::empty()).expect("the file is open");
        assert!(adopt(file.as_raw_fd()).is_none());
        assert!(adopt(RawFd::MAX).is_none());
    }
}
