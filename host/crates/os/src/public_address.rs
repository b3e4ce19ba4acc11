//! Distinguishes addresses on the public internet from all others, for wildcard grants.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The IPv4 ranges that are not public, with their prefix lengths.
const NOT_PUBLIC_V4: &[([u8; 4], u32)] = &[
    ([0, 0, 0, 0], 8),        // This network, including the unspecified address.
    ([10, 0, 0, 0], 8),       // Private.
    ([100, 64, 0, 0], 10),    // Carrier-grade NAT.
    ([127, 0, 0, 0], 8),      // Loopback.
    ([168, 63, 129, 16], 32), // Azure's platform services, inside a public range.
    ([169, 254, 0, 0], 16),   // Link-local.
    ([172, 16, 0, 0], 12),    // Private.
    ([192, 0, 0, 0], 24),     // Protocol assignments.
    ([192, 0, 2, 0], 24),     // Documentation.
    ([192, 88, 99, 0], 24),   // 6to4 relays.
    ([192, 168, 0, 0], 16),   // Private.
    ([198, 18, 0, 0], 15),    // Benchmarking.
    ([198, 51, 100, 0], 24),  // Documentation.
    ([203, 0, 113, 0], 24),   // Documentation.
    ([224, 0, 0, 0], 3),      // Multicast, reserved and broadcast.
];

/// Returns whether `address` is a unicast address on the public internet.
#[must_use]
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    !NOT_PUBLIC_V4.iter().any(|&(first, length)| {
        let differing = u32::from_be_bytes(first) ^ address.to_bits();
        differing.leading_zeros() >= length
    })
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    match address.segments() {
        // NAT64, which is how an IPv6-only machine reaches IPv4 servers.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] => {
            is_public_v4(Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low)))
        }
        // Protocol assignments such as Teredo, 6to4, and the two documentation ranges.
        [0x2001, 0..0x200 | 0xdb8, ..] | [0x2002, ..] | [0x3fff, 0..0x1000, ..] => false,
        // Only 2000::/3 is global unicast.
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(addresses: &str, expected: bool) {
        for address in addresses.split_whitespace() {
            assert_eq!(is_public(address.parse().unwrap()), expected, "{address}");
            if address.parse::<Ipv4Addr>().is_ok() {
                check(&format!("::ffff:{address} 64:ff9b::{address}"), expected);
                check(&format!("::{address} 64:ff9b:1::{address}"), false);
            }
        }
    }

    #[test]
    fn both_ends_of_each_special_range_are_not_public() {
        check("0.0.0.0 0.255.255.255 127.0.0.0 127.255.255.255", false);
        check("10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255", false);
        check("192.168.0.0 192.168.255.255 168.63.129.16", false);
        check("100.64.0.0 100.127.255.255", false);
        check("169.254.0.0 169.254.255.255", false);
        check("192.0.0.0 192.0.0.255 192.88.99.0 192.88.99.255", false);
        check("192.0.2.0 192.0.2.255 198.51.100.0 198.51.100.255", false);
        check("203.0.113.0 203.0.113.255 198.18.0.0 198.19.255.255", false);
        check("224.0.0.0 239.255.255.255 240.0.0.0 255.255.255.255", false);
        check(
            ":: ::1 100::1 fc00:: fdff::1 fe80::1 fec0::1 ff0e::1",
            false,
        );
        check("2001:: 2001:1ff::1 2001:db8::1 3fff:: 3fff:fff::1", false);
        check("2002:7f00:1:: 2002:a00:1::1 ::ffff:0:a00:1 5f00::1", false);
    }

    #[test]
    fn the_neighbours_of_special_ranges_are_public() {
        check("1.0.0.0 9.255.255.255 11.0.0.0 126.255.255.255", true);
        check("128.0.0.0 100.63.255.255 100.128.0.0 168.63.129.17", true);
        check(
            "169.253.255.255 169.255.0.0 172.15.255.255 172.32.0.0",
            true,
        );
        check("192.0.1.0 192.0.3.0 192.167.255.255 192.169.0.0", true);
        check("198.17.255.255 198.20.0.0 223.255.255.255", true);
        check("2001:200:: 2001:db9:: 2003:: 3fff:1000::", true);
    }
}
