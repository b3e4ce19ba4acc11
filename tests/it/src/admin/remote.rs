//! An admin address that other machines can reach: it uses TLS and requires a known certificate or
//! token. The tests emulate remote addresses on the local machine.

use crate::sandbox::hostile_host::neighbour;
use crate::support::cluster::free_ports;
use crate::support::outside::with_address;
use crate::support::paths::{data, unique};
use crate::support::test_host::{TestHost, cluster_file};
use bookshop_admin::client::{AdminEndpoint, read_token, request, request_with};
use bookshop_certificates::{Identity, Registrar, admin_config, prepare};
use bookshop_config::{ClusterName, Config, HostName};
use serde_json::json;
use std::path::Path;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(30);
/// A user ID that is neither root nor the user running the tests.
const OTHER_USER: u32 = 4242;

#[tokio::test]
async fn over_tls_certificates_and_tokens_say_who_may_do_what() {
    // Reserved for documentation, so no machine has this address.
    let remote = "192.0.2.1";
    let os = with_address(remote.parse().expect("address should parse"), OTHER_USER);
    let (name, folder) = (unique("host"), data().join("certs"));
    let keys = format!("operators = [\"ann-{name}\"]\nreaders = [\"bob-{name}\"]");
    let port = free_ports(1)[0];
    let plain = cluster_file(&name, &neighbour());
    // Create the CA that all tests share. It is not created automatically for remote addresses.
    let config = Config::parse(Path::new("test.toml"), &plain).expect("config should be valid");
    prepare(&config, &os).expect("directory should be writable");
    let file = plain
        .replace("workers = 1", &format!("workers = 1\n{keys}"))
        .replace(
            "admin = \"127.0.0.1:0\"",
            &format!("admin = \"{remote}:{port}\""),
        );
    let host = TestHost::try_start_on(os.clone(), &name, &file)
        .await
        .expect("host should start");
    let cluster: ClusterName = "test".parse().expect("a name");
    let own: HostName = name.parse().expect("a name");
    let registrar = Registrar::open(&folder, &cluster, &os).expect("test CA should exist");
    let address = format!("{remote}:{port}")
        .parse()
        .expect("address should parse");
    let place = |who: &Identity| {
        let config =
            admin_config(&folder, who, &cluster, &os).expect("failed to load the certificate");
        AdminEndpoint::secured(
            address,
            config,
            Identity::host(&cluster, &own).server_name(),
        )
    };
    let [ann, bob, carl] = ["ann", "bob", "carl"].map(|client| {
        let who = format!("{client}-{name}").parse().expect("a name");
        let who = Identity::client(&cluster, &who);
        registrar
            .issue(&who, 1)
            .expect("failed to issue the certificate");
        place(&who)
    });
    let look = async |place: &AdminEndpoint| {
        let answer = request(&os, place.clone(), "/v1/status", None, PATIENCE).await;
        answer.expect("host should respond").0.as_u16()
    };
    let change = async |place: &AdminEndpoint| {
        let (path, body) = ("/v1/services/neighbour/start", json!({}));
        let answer = request(&os, place.clone(), path, Some(&body), PATIENCE).await;
        answer.expect("host should respond").0.as_u16()
    };
    assert_eq!([look(&ann).await, change(&ann).await], [200, 200]);
    assert_eq!([look(&bob).await, change(&bob).await], [200, 403]);
    assert_eq!([look(&carl).await, change(&carl).await], [403, 403]);
    let token = read_token(&data().join(&name).join("read-token"), &os)
        .expect("host should have created the token");
    let shown = request_with(Some(&token), &os, carl, "/v1/status", None, PATIENCE).await;
    assert_eq!(shown.expect("host should respond").0, 200);
    // Hosts trust each other.
    let host_itself = place(&Identity::host(&cluster, &own));
    assert_eq!(change(&host_itself).await, 200);
    // Plaintext requests fail.
    assert!(
        request(&os, address, "/livez", None, PATIENCE)
            .await
            .is_err()
    );
    host.host.stop().await;
}
