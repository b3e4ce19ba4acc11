//! Command-line arguments of `bookshop-host load`.

use crate::mix::Mix;
use clap::Args;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

/// The orders to send, their rate and their destination. Addresses have no defaults, because these
/// are real orders.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Number of orders to send
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub orders: u32,
    /// Orders scheduled per second, regardless of response times
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// Comma-separated addresses of the shop; if a host does not respond, the next one is used
    #[arg(long, value_name = "ADDR,…", required = true, value_delimiter = ',', value_parser = address)]
    pub hosts: Vec<SocketAddr>,
    /// Comma-separated API addresses of hosts on this machine, used to query payments
    #[arg(long, value_name = "ADDR,…", required = true, value_delimiter = ',', value_parser = address)]
    pub api: Vec<SocketAddr>,
    /// Maximum number of orders in flight; further orders wait, and the wait counts towards their
    /// latency
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub clients: u32,
    /// Random seed; the same seed generates the same orders
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Share of each kind of order: good, fraud, oversold, malformed, repeated
    #[arg(
        long,
        value_name = "KIND=N,…",
        default_value = "good=80,fraud=5,oversold=5,malformed=5,repeated=5"
    )]
    pub mix: Mix,
    /// How long to wait afterwards for the orders to be executed
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = duration)]
    pub wait: Duration,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Parses an address in any of the forms that all commands accept.
fn address(text: &str) -> Result<SocketAddr, String> {
    let plain = text
        .strip_prefix("http://")
        .unwrap_or(text)
        .trim_end_matches('/');
    let port = plain
        .strip_prefix("localhost:")
        .or_else(|| plain.strip_prefix(':'))
        .unwrap_or(plain);
    let local = |port: u16| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
    plain
        .parse()
        .or_else(|_| port.parse().map(local))
        .map_err(|_| "use IP:PORT, for example 127.0.0.1:8080".to_owned())
}

/// Maximum wait. Longer than any queue in a course takes to drain.
const WAIT_MAX_S: u64 = 24 * 3600;

fn duration(text: &str) -> Result<Duration, String> {
    let units = [("ms", 1), ("s", 1_000), ("min", 60_000), ("h", 3_600_000)];
    let digits = text.trim_end_matches(|it: char| it.is_ascii_alphabetic());
    units
        .into_iter()
        .find(|(unit, _)| *unit == &text[digits.len()..])
        .and_then(|(_, ms)| digits.parse::<u64>().ok()?.checked_mul(ms))
        .map(Duration::from_millis)
        .filter(|wait| wait.as_secs() <= WAIT_MAX_S)
        .ok_or_else(|| "use a number with ms, s, min or h, up to 24h, for example 60s".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        arguments: Arguments,
    }

    fn parse(line: &str) -> Result<Arguments, String> {
        let words = format!("load {line}");
        Line::try_parse_from(words.split_whitespace())
            .map(|line| line.arguments)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn what_people_type_is_understood() {
        let typed = "--orders 5 --rate 2 --hosts localhost:21400,:21401 --api 10.0.0.1:21402 --wait 5min --mix good=1";
        let arguments = parse(typed).expect("the arguments parse");
        let addresses = [&arguments.hosts[..], &arguments.api].concat();
        let texts: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        assert_eq!(
            texts,
            ["127.0.0.1:21400", "127.0.0.1:21401", "10.0.0.1:21402"]
        );
        assert_eq!(arguments.wait, Duration::from_secs(300));
        assert_eq!((arguments.clients, arguments.json), (64, false));
    }

    #[test]
    fn nobody_orders_anywhere_by_accident() {
        let error = parse("--orders 5 --rate 2").expect_err("no address");
        assert!(
            error.contains("--hosts") && error.contains("--api"),
            "{error}"
        );
    }

    #[test]
    fn limits_hold() {
        let base = "--orders 5 --rate 2 --hosts :21400 --api :21402";
        for more in [
            "--clients 0",
            "--clients 10001",
            "--wait 25h",
            "--wait 5",
            "--wait 99999999999999999999s",
            "--wait 5ü",
            "--mix good=0",
        ] {
            assert!(parse(&format!("{base} {more}")).is_err(), "{more}");
        }
        for line in [
            "--orders 0 --rate 2 --hosts :21400 --api :21402",
            "--orders 1000001 --rate 2 --hosts :21400 --api :21402",
            "--orders 5 --rate 0 --hosts :21400 --api :21402",
            "--orders 5 --rate 2 --hosts shop --api :21402",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
