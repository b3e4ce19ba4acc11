//! Selects the addresses that a client with [`Options::is_public_only`](super::Options) may
//! connect to.

use super::ConnectError;
use crate::Network;
use crate::connect::{addresses, is_closed};
use crate::public_address::is_public;
use http::Uri;
use std::net::SocketAddr;
use std::sync::Arc;

/// Resolves `host` once, and returns a URL for each of its public addresses. The URLs contain IP
/// addresses, so neither this host nor a proxy looks the name up again and gets another answer.
pub(super) async fn destinations(
    network: &dyn Network,
    closed: &[SocketAddr],
    host: &str,
    port: u16,
) -> Result<Vec<Uri>, ConnectError> {
    let found = addresses(network, host).await;
    let found = found.map_err(|error| ConnectError::Unreachable(Arc::new(error)))?;
    let (public, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|ip| is_public(*ip));
    if let ([], [other, ..]) = (&public[..], &others[..]) {
        return Err(ConnectError::NotPublic(*other));
    }
    let url = |ip| match SocketAddr::new(ip, port) {
        address if is_closed(closed, address) => Err(ConnectError::Closed(address)),
        address => Ok(Uri::try_from(format!("http://{address}")).expect("a valid authority")),
    };
    public.into_iter().map(url).collect()
}

/// These tests use a fake network, so that even a broken check contacts nothing.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::Os;
    use crate::fake::RecordingNetwork;
    use crate::http::{Client, Options, Proxies, SendError};
    use bytes::Bytes;
    use http::Request;
    use std::net::IpAddr;

    const PROXY: &str = "10.0.0.9:3128";

    fn ips(list: &str) -> Vec<IpAddr> {
        list.split(' ').map(|ip| ip.parse().unwrap()).collect()
    }

    fn client(proxy: Option<&str>) -> (Client, Arc<RecordingNetwork>) {
        let network = Arc::new(RecordingNetwork::default());
        let os = Os {
            network: network.clone(),
            ..Os::real()
        };
        let options = Options {
            proxies: Proxies::read(|name| proxy.filter(|_| name == "ALL_PROXY").map(Into::into)),
            closed: Arc::new(["11.0.0.7:9101".parse().unwrap()]),
            is_public_only: true,
            ..Options::default()
        };
        (Client::new(options, &os), network)
    }

    async fn get(client: &Client, url: &str) -> ConnectError {
        let request = Request::get(url).body(Bytes::new()).unwrap();
        match client.fetch(request, 0).await {
            Err(SendError::Connect(error)) => error,
            other => panic!("{url}: {other:?}"),
        }
    }

    fn attempts(network: &RecordingNetwork) -> Vec<String> {
        let attempts = network.take_attempts();
        attempts.iter().map(ToString::to_string).collect()
    }

    #[tokio::test]
    async fn an_address_that_is_not_public_is_refused_in_any_spelling_and_behind_a_proxy() {
        let literals = "127.0.0.1 0.0.0.0 10.0.0.1 169.254.0.1 100.64.0.1 224.0.0.1 [::] [::1] \
            [fd00::1] [fe80::1] [::ffff:10.0.0.1] [::FFFF:7f00:1] [64:ff9b::a00:1] [2002:a00:1::]";
        // The system resolver also accepts numbers in these forms.
        let names = "localhost a.test 2130706433 0x7f.1 0177.0.0.1 127.1 127.0.0.1.";
        for (proxy, scheme) in [None, Some(PROXY)]
            .into_iter()
            .flat_map(|proxy| [(proxy, "http"), (proxy, "https")])
        {
            let (client, network) = client(proxy);
            for name in names.split(' ') {
                network.answer(name, ips("127.0.0.1 ::ffff:192.168.0.1"));
            }
            for host in literals.split(' ').chain(names.split(' ')) {
                let error = get(&client, &format!("{scheme}://{host}/")).await;
                let is_refused = matches!(error, ConnectError::NotPublic(_));
                assert!(is_refused, "{host}: {error}");
            }
            assert_eq!(network.take_attempts(), []);
        }
    }

    #[tokio::test]
    async fn only_the_public_addresses_of_one_lookup_are_connected_to() {
        let (client, network) = client(None);
        network.answer("a.test", ips("10.0.0.1 11.0.0.1 ::1 2003::1"));
        network.answer("a.test", ips("127.0.0.1"));
        get(&client, "https://a.test/").await;
        assert_eq!(attempts(&network), ["11.0.0.1:443", "[2003::1]:443"]);
        let error = get(&client, "https://a.test/").await;
        assert!(matches!(error, ConnectError::NotPublic(_)), "{error}");
        assert_eq!(network.take_attempts(), []);
    }

    #[tokio::test]
    async fn a_proxy_gets_the_checked_address_and_never_a_name() {
        let (client, network) = client(Some(PROXY));
        let url = "http://a.test/";
        assert!(
            client
                .connector
                .forwarding_proxy(&url.parse().unwrap())
                .is_none()
        );
        // A name that only the proxy can resolve might point anywhere.
        let error = get(&client, url).await;
        assert!(matches!(error, ConnectError::Unreachable(_)), "{error}");
        assert_eq!(network.take_attempts(), []);

        network.answer("a.test", ips("11.0.0.1"));
        let error = get(&client, url).await;
        assert!(matches!(error, ConnectError::Proxy { .. }), "{error}");
        assert_eq!(attempts(&network), [PROXY]);

        network.answer("a.test", ips("11.0.0.1 10.0.0.1 2003::1"));
        let urls = destinations(network.as_ref(), &[], "a.test", 80).await;
        assert_eq!(
            urls.unwrap(),
            ["http://11.0.0.1:80/", "http://[2003::1]:80/"]
        );
    }

    #[tokio::test]
    async fn an_admin_interface_on_a_public_address_stays_closed() {
        for proxy in [None, Some(PROXY)] {
            let (client, network) = client(proxy);
            network.answer("a.test", ips("11.0.0.7"));
            let error = get(&client, "http://a.test:9101/").await;
            assert!(matches!(error, ConnectError::Closed(_)), "{error}");
            assert_eq!(network.take_attempts(), []);
        }
    }
}
