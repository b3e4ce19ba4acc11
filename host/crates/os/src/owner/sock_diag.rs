//! Queries the kernel for each socket's owner (sock_diag(7)). The cost does not depend on how many
//! connections the machine has.

use socket2::{Domain, Protocol, Socket, Type};
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// Kernel constants from linux/netlink.h, linux/sock_diag.h and linux/inet_diag.h.
const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const NLMSG_ERROR: u16 = 2;
const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
const IPPROTO_TCP: u8 = 6;
const ENOENT: i32 = 2;

const HEADER_BYTES: usize = 16;
const QUESTION_BYTES: usize = 72;
/// Byte offsets: both ports in the request and the response, then the UID and inode in the
/// response.
const ASKED_PORTS: std::ops::Range<usize> = 24..28;
const PORTS: std::ops::Range<usize> = 20..24;
const USER: usize = 80;
const INODE: usize = 84;
/// The response is immediate if the kernel supports the request.
const WITHIN: Duration = Duration::from_secs(1);

/// Returns the owners of sockets, as described for [`owners`](super::owners).
///
/// # Errors
/// The kernel does not support this query, or denies it to this process.
pub fn owners(connections: &[(SocketAddr, SocketAddr)]) -> io::Result<Vec<Option<u32>>> {
    let protocol = Some(Protocol::from(NETLINK_SOCK_DIAG));
    let mut kernel = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, protocol)?;
    kernel.set_read_timeout(Some(WITHIN))?;
    let ask = |&(theirs, ours): &(SocketAddr, SocketAddr)| owner(&mut kernel, theirs, ours);
    connections.iter().map(ask).collect()
}

fn owner(kernel: &mut Socket, theirs: SocketAddr, ours: SocketAddr) -> io::Result<Option<u32>> {
    let question = question(theirs, ours);
    kernel.write_all(&question)?;
    let mut answer = [0; 1024];
    let length = kernel.read(&mut answer)?;
    let number = |at: usize| {
        let bytes = answer[..length].get(at..at + 4);
        let bytes = bytes.and_then(|bytes| bytes.try_into().ok());
        bytes
            .map(u32::from_ne_bytes)
            .ok_or(io::ErrorKind::InvalidData)
    };
    if answer[4..6] == NLMSG_ERROR.to_ne_bytes() {
        let code = number(HEADER_BYTES)?.cast_signed().wrapping_neg();
        return match code {
            ENOENT => Ok(None),
            _ => Err(io::Error::from_raw_os_error(code)),
        };
    }
    // If no connection matches, the kernel returns the socket that listens on the port.
    let is_same = answer[PORTS] == question[ASKED_PORTS];
    let is_open = number(INODE)? != 0;
    Ok((is_same && is_open).then_some(number(USER)?))
}

fn question(theirs: SocketAddr, ours: SocketAddr) -> [u8; QUESTION_BYTES] {
    let ends = [theirs, ours].map(|end| (end.ip().to_canonical(), end.port()));
    let family = match ends[0].0 {
        IpAddr::V4(_) => AF_INET,
        IpAddr::V6(_) => AF_INET6,
    };
    let mut question = [0; QUESTION_BYTES];
    let mut put = |at: usize, bytes: &[u8]| question[at..at + bytes.len()].copy_from_slice(bytes);
    put(0, &(QUESTION_BYTES as u32).to_ne_bytes());
    put(4, &SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    put(6, &NLM_F_REQUEST.to_ne_bytes());
    put(16, &[family, IPPROTO_TCP]);
    // Match any TCP state.
    put(20, &u32::MAX.to_ne_bytes());
    for (number, (ip, port)) in ends.into_iter().enumerate() {
        put(24 + 2 * number, &port.to_be_bytes());
        match ip {
            IpAddr::V4(ip) => put(28 + 16 * number, &ip.octets()),
            IpAddr::V6(ip) => put(28 + 16 * number, &ip.octets()),
        }
    }
    // No cookie: match whichever socket has these addresses now.
    put(64, &u64::MAX.to_ne_bytes());
    question
}
