//! Finds the user that owns the remote end of a local connection.
//!
//! The first choice is a [kernel query](sock_diag). Where that is unavailable, as in some
//! containers, the fallback is `/proc/self/net/tcp` and `tcp6`, which list one TCP socket per line
//! with its UID. A closed socket stays listed for a while as owned by root, with inode 0. A client
//! that sends a request and closes immediately must not be mistaken for root.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

mod sock_diag;

const VERSION_4: &str = "/proc/self/net/tcp";
const VERSION_6: &str = "/proc/self/net/tcp6";
const LIST_BUFFER_BYTES: usize = 64 << 10;

/// The tables are read in chunks, so a line can be missed if earlier lines disappear during the
/// read.
const TRIES: u32 = 3;

/// The UID that the kernel reports for users who are not mapped into this process's namespace.
pub const NOBODY: u32 = 65_534;

/// Returns the UID of the socket at the first address of each pair that is connected to the second
/// address. A socket that no process has open yields `None`.
///
/// # Errors
/// The kernel does not provide this information.
pub fn owners(connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
    sock_diag::owners(connections).or_else(|_| look_up(connections))
}

/// Fallback that reads the `/proc` tables. One scan serves all connections, because its cost grows
/// with the machine's total connection count.
fn look_up(connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
    let mut wanted = OwnerQuery::of(connections);
    for _ in 0..TRIES {
        wanted.look_in(open(VERSION_4)?)?;
        if wanted.are_found() {
            break;
        }
        // A machine without IPv6 has no such table.
        if let Ok(list) = open(VERSION_6) {
            wanted.look_in(list)?;
        }
        if wanted.are_found() {
            break;
        }
    }
    Ok(wanted.users)
}

fn open(path: &str) -> io::Result<impl BufRead> {
    let list = File::open(path)?;
    Ok(BufReader::with_capacity(LIST_BUFFER_BYTES, list))
}

/// The connections whose owners are being looked up.
struct OwnerQuery {
    /// Index into `users`, keyed by both endpoints in `/proc` format.
    places: BTreeMap<String, usize>,
    users: Vec<Option<u32>>,
}

impl OwnerQuery {
    fn of(connections: &[(SocketAddr, SocketAddr)]) -> Self {
        let each = connections.iter().enumerate();
        let places = each.flat_map(|(place, &(theirs, ours))| {
            // An IPv6 socket may carry IPv4 traffic.
            let plain = |end: SocketAddr| SocketAddr::new(end.ip().to_canonical(), end.port());
            let both = [[theirs, ours].map(plain), [theirs, ours].map(mapped)];
            both.map(|ends| (ends.map(listed).join(" "), place))
        });
        Self {
            places: places.collect(),
            users: vec![None; connections.len()],
        }
    }

    fn are_found(&self) -> bool {
        self.users.iter().all(Option::is_some)
    }

    fn look_in(&mut self, mut list: impl BufRead) -> io::Result<()> {
        // Reuse one buffer, since there may be very many lines.
        let mut line = String::new();
        while list.read_line(&mut line)? > 0 {
            self.look_at(&line);
            line.clear();
        }
        Ok(())
    }

    fn look_at(&mut self, line: &str) {
        // Fields: slot number, both endpoints, and the rest.
        let rest = line.split_once(": ").map_or("", |(_, rest)| rest);
        let Some((end, _)) = rest.match_indices(' ').nth(1) else {
            return;
        };
        let (ends, rest) = rest.split_at(end);
        let Some(place) = self.places.get(ends) else {
            return;
        };
        // Fields: state, queues, timer, retransmissions, then UID, timeout, inode.
        let mut rest = rest.split_ascii_whitespace().skip(4);
        let (user, inode) = (rest.next(), rest.nth(1));
        if inode.is_some_and(|inode| inode != "0") {
            self.users[*place] = user.and_then(|user| user.parse().ok());
        }
    }
}

fn mapped(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    };
    SocketAddr::new(ip.into(), address.port())
}

/// Formats an address as `/proc` does: native-endian 32-bit words in hex, then the port.
fn listed(address: SocketAddr) -> String {
    let number = |bytes: &[u8]| {
        let bytes = bytes.try_into().expect("four bytes");
        u32::from_ne_bytes(bytes)
    };
    let mut text = String::new();
    let groups: Vec<u32> = match address.ip() {
        IpAddr::V4(ip) => vec![number(&ip.octets())],
        IpAddr::V6(ip) => Ipv6Addr::octets(&ip).chunks(4).map(number).collect(),
    };
    for group in groups {
        let _ = write!(text, "{group:08X}");
    }
    let _ = write!(text, ":{:04X}", address.port());
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Kernel output on a little-endian machine.
    const LIST: &str = "\
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:238D 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 301 1 0000000000000000 100 0 0 10 0
   1: 0100007F:238D 0100007F:C3A2 01 00000000:00000000 00:00000000 00000000   999        0 302 1 0000000000000000 20 4 30 10 -1
   2: 0100007F:C3A2 0100007F:238D 01 00000000:00000000 00:00000000 00000000  1001        0 303 1 0000000000000000 20 4 30 10 -1
   3: 0100007F:C3A3 0100007F:238D 05 00000000:00000000 03:00001770 00000000     0        0 0 3 0000000000000000
   4: 0000000000000000FFFF00000100007F:C3A4 0000000000000000FFFF00000100007F:238D 01 00000000:00000000 00:00000000 00000000  1002        0 304 1 0000000000000000 20 4 30 10 -1
   5: 00000000000000000000000001000000:C3A5 00000000000000000000000001000000:238D 01 00000000:00000000 00:00000000 00000000  1003        0 305 1 0000000000000000 20 4 30 10 -1
";

    #[track_caller]
    fn check(theirs: &str, ours: &str, expected: Option<u32>) {
        let [theirs, ours] = [theirs, ours].map(|text| text.parse().expect("an address"));
        let mut wanted = OwnerQuery::of(&[(ours, ours), (theirs, ours)]);
        wanted.look_in(LIST.as_bytes()).expect("read");
        assert_eq!(wanted.users, [None, expected]);
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn both_ends_have_to_be_right_and_open() {
        check("127.0.0.1:50082", "127.0.0.1:9101", Some(1001));
        check("127.0.0.1:50082", "127.0.0.1:9102", None);
        check("127.0.0.1:9101", "127.0.0.1:50082", Some(999));
        // Closed by its owner, and listed as root's.
        check("127.0.0.1:50083", "127.0.0.1:9101", None);
        check("127.0.0.1:50084", "127.0.0.1:9101", Some(1002));
        check("[::1]:50085", "[::1]:9101", Some(1003));
    }

    #[test]
    fn a_user_is_found_until_the_connection_is_closed() {
        type Owners = fn(&[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>>;
        let ways: [Owners; 2] = [owners, look_up];
        // The last address is dual-stack.
        for any in ["127.0.0.1:0", "[::1]:0", "[::]:0"] {
            let Ok(listener) = std::net::TcpListener::bind(any) else {
                continue;
            };
            let ours = listener.local_addr().expect("the listener is bound");
            let to = match ours.ip().is_unspecified() {
                true => SocketAddr::from(([127, 0, 0, 1], ours.port())),
                false => ours,
            };
            let client =
                std::net::TcpStream::connect(to).expect("the listener accepts connections");
            let (accepted, theirs) = listener.accept().expect("it came");
            let ours = accepted.local_addr().expect("the socket is connected");
            let user = super::super::process::user();
            let users = || ways.map(|users| users(&[(theirs, ours)]).expect("the lookup succeeds"));
            assert_eq!(users(), [[Some(user)], [Some(user)]], "{any}");
            drop(client);
            assert_eq!(users(), [[None], [None]], "{any}");
            // A listening socket is not a connection.
            let nobody = SocketAddr::new(theirs.ip(), 1);
            assert_eq!(
                owners(&[(ours, nobody)]).expect("the lookup succeeds"),
                [None]
            );
        }
    }
}
