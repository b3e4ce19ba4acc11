//! Which user has the other end of a connection within this machine.
//!
//! The kernel is [asked](asked). Where it does not answer, as in some containers, it still lists all TCP sockets with their users in `/proc/self/net/tcp` and
//! `tcp6`, one a line. A socket that nobody has open any more is known for a while as one of root, with inode 0: a client that sends a request and closes at once
//! must not be taken for root.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

mod asked;

const VERSION_4: &str = "/proc/self/net/tcp";
const VERSION_6: &str = "/proc/self/net/tcp6";
const LIST_BUFFER_BYTES: usize = 64 << 10;

/// The lists are read in parts, and a line may be missed when others before it go at that moment.
const TRIES: u32 = 3;

/// The number that the kernel shows of users who have none in the namespace of this process.
pub const NOBODY: u32 = 65_534;

/// The users of the sockets at the first addresses that are connected to the second ones; none where nobody has it open any more.
///
/// # Errors
/// The kernel does not say.
pub fn owners(connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
    asked::owners(connections).or_else(|_| look_up(connections))
}

/// The same from the lists. One look at them is for all connections: it takes as long as the machine has some.
fn look_up(connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
    let mut wanted = Wanted::of(connections);
    for _ in 0..TRIES {
        wanted.look_in(open(VERSION_4)?)?;
        if wanted.are_found() {
            break;
        }
        // A machine without IPv6 has no such list.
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

/// Connections whose users are looked for.
struct Wanted {
    /// Their places by both ends, as the lists have them.
    places: BTreeMap<String, usize>,
    users: Vec<Option<u32>>,
}

impl Wanted {
    fn of(connections: &[(SocketAddr, SocketAddr)]) -> Self {
        let each = connections.iter().enumerate();
        let places = each.flat_map(|(place, &(theirs, ours))| {
            // A socket of version 6 may speak version 4.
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
        // One for all lines: there may be very many.
        let mut line = String::new();
        while list.read_line(&mut line)? > 0 {
            self.look_at(&line);
            line.clear();
        }
        Ok(())
    }

    fn look_at(&mut self, line: &str) {
        // A number, both ends, and the rest.
        let rest = line.split_once(": ").map_or("", |(_, rest)| rest);
        let Some((end, _)) = rest.match_indices(' ').nth(1) else {
            return;
        };
        let (ends, rest) = rest.split_at(end);
        let Some(place) = self.places.get(ends) else {
            return;
        };
        // State, queues, timer, retransmissions; then the user, a timeout, the inode.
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

/// An address as the lists have it: groups of four bytes as numbers of this machine, and the port.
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

    /// As the kernel writes it, on a machine whose numbers begin with their last byte.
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
        let mut wanted = Wanted::of(&[(ours, ours), (theirs, ours)]);
        wanted.look_in(LIST.as_bytes()).expect("read");
        assert_eq!(wanted.users, [None, expected]);
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn both_ends_have_to_be_right_and_open() {
        check("127.0.0.1:50082", "127.0.0.1:9101", Some(1001));
        check("127.0.0.1:50082", "127.0.0.1:9102", None);
        check("127.0.0.1:9101", "127.0.0.1:50082", Some(999));
        // Closed by its user, and listed as one of root.
        check("127.0.0.1:50083", "127.0.0.1:9101", None);
        check("127.0.0.1:50084", "127.0.0.1:9101", Some(1002));
        check("[::1]:50085", "[::1]:9101", Some(1003));
    }

    #[test]
    fn a_user_is_found_until_the_connection_is_closed() {
        type Owners = fn(&[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>>;
        let ways: [Owners; 2] = [owners, look_up];
        // The last one listens for both versions.
        for any in ["127.0.0.1:0", "[::1]:0", "[::]:0"] {
            let Ok(listener) = std::net::TcpListener::bind(any) else {
                continue;
            };
            let ours = listener.local_addr().expect("it is bound");
            let to = match ours.ip().is_unspecified() {
                true => SocketAddr::from(([127, 0, 0, 1], ours.port())),
                false => ours,
            };
            let client = std::net::TcpStream::connect(to).expect("it listens");
            let (accepted, theirs) = listener.accept().expect("it came");
            let ours = accepted.local_addr().expect("it is connected");
            let user = super::super::process::user();
            let users = || ways.map(|users| users(&[(theirs, ours)]).expect("it is said"));
            assert_eq!(users(), [[Some(user)], [Some(user)]], "{any}");
            drop(client);
            assert_eq!(users(), [[None], [None]], "{any}");
            // The port of a listener is no connection.
            let nobody = SocketAddr::new(theirs.ip(), 1);
            assert_eq!(owners(&[(ours, nobody)]).expect("it is said"), [None]);
        }
    }
}
