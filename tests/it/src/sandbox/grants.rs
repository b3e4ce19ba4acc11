//! Guest access to the outside world: only granted capabilities are available.

use crate::sandbox::hostile_host::{
    assert_neighbour_serves, assert_parts, assert_refused, hostile, neighbour,
    while_neighbour_serves,
};
use crate::support::cluster::free_ports;
use crate::support::outside::{found, with_names};
use crate::support::paths::{data, guest, unique};
use crate::support::test_host::{TestHost, cluster_file, service};
use std::net::{IpAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Notify;

mod outgoing;

async fn ask(host: &TestHost, function: &str, argument: &str) -> String {
    let argument = format!("{argument:?}");
    host.call(function, &[&argument])
        .await
        .expect("call should succeed")
        .remove(0)
}

#[tokio::test]
async fn a_guest_sees_its_own_configuration_and_nothing_else() {
    let host = hostile(r#"config = { threshold = "0.8" }"#).await;
    assert_eq!(
        ask(&host, "hostile.config", "threshold").await,
        r#"some("0.8")"#
    );
    assert_eq!(ask(&host, "hostile.config", "PATH").await, "none");
    assert_neighbour_serves(&host).await;
    host.stop().await;
}

#[tokio::test]
async fn a_guest_sees_only_granted_variables_of_the_environment() {
    let path = std::env::var("PATH").expect("PATH should be set");
    let host = hostile("").await;
    assert_parts(&ask(&host, "hostile.getenv", "PATH").await, &["err("]);
    host.stop().await;

    let host = hostile(r#"grants = ["env:PATH"]"#).await;
    assert_eq!(
        ask(&host, "hostile.getenv", "PATH").await,
        format!("ok({path:?})")
    );
    host.stop().await;
}

#[tokio::test]
async fn a_guest_has_no_files() {
    let host = hostile("").await;
    for path in ["/etc/passwd", "Cargo.toml", "../../Cargo.toml", "/"] {
        assert_parts(&ask(&host, "hostile.read-file", path).await, &["err("]);
    }
    assert_neighbour_serves(&host).await;
    host.stop().await;
}

#[tokio::test]
async fn a_guest_connects_only_where_it_is_granted() {
    let listen = || std::net::TcpListener::bind("127.0.0.1:0").expect("failed to listen");
    // Both listen for the whole test, so that only the grant decides the outcome.
    let listeners = [listen(), listen()];
    let [granted, other] = listeners.each_ref().map(|listener| {
        listener
            .local_addr()
            .expect("socket should be bound")
            .to_string()
    });

    let host = hostile("").await;
    assert_parts(&ask(&host, "hostile.connect", &granted).await, &["err("]);
    assert_neighbour_serves(&host).await;
    host.stop().await;

    let host = hostile(&format!("grants = [\"tcp:{granted}\"]")).await;
    assert_eq!(ask(&host, "hostile.connect", &granted).await, "ok");
    assert_parts(&ask(&host, "hostile.connect", &other).await, &["err("]);
    host.stop().await;
}

#[tokio::test]
async fn random_numbers_differ_between_calls() {
    let host = hostile("").await;
    let mut drawn = Vec::new();
    for _ in 0..20 {
        drawn.extend(
            host.call("hostile.random", &[])
                .await
                .expect("call should succeed"),
        );
    }
    drawn.sort_unstable();
    drawn.dedup();
    assert_eq!(drawn.len(), 20, "{drawn:?}");
    host.stop().await;
}

#[tokio::test]
async fn time_is_the_hosts() {
    let host = hostile("").await;
    let answer = host
        .call("hostile.now", &[])
        .await
        .expect("call should succeed");
    let guest_ns: u128 = answer[0].parse().expect("time should be a number");
    let host_ns = host.os.clock.wall().as_nanos();
    assert!(
        host_ns.abs_diff(guest_ns) < 60_000_000_000,
        "{guest_ns} and {host_ns}"
    );
    host.stop().await;
}

/// Asserts that a line of the hostile guest's log contains all `parts`.
async fn assert_logged(host: &TestHost, parts: &[&str]) {
    let log = host.log("hostile").await;
    let has = |line: &String| parts.iter().all(|part| line.contains(part));
    assert!(log.iter().any(has), "{parts:?} in {log:?}");
}

#[tokio::test]
async fn a_guest_listens_only_where_it_is_granted() {
    let host = hostile(r#"grants = ["tcp:127.0.0.1:1"]"#).await;
    for address in ["127.0.0.1:0", "0.0.0.0:0", "[::1]:0"] {
        assert_parts(&ask(&host, "hostile.listen", address).await, &["err("]);
    }
    assert_logged(
        &host,
        &["refused listening on 127.0.0.1:", "a grant can name"],
    )
    .await;
    // No grant is suggested, because the port would be different next time.
    let log = host.log("hostile").await;
    assert!(
        !log.iter().any(|line| line.contains("to allow it")),
        "{log:?}"
    );
    let address = format!("127.0.0.1:{}", free_ports(1)[0]);
    assert_parts(&ask(&host, "hostile.listen", &address).await, &["err("]);
    let grant = format!("grants = [\"listen:{address}\"]");
    assert_logged(&host, &["refused listening on", &grant]).await;
    host.stop().await;

    let host = hostile(&format!("grants = [\"listen:{address}\"]")).await;
    let listens = ask(&host, "hostile.listen", &address).await;
    assert_eq!(listens, format!("ok({address:?})"));
    assert_parts(
        &ask(&host, "hostile.listen", "127.0.0.1:0").await,
        &["err("],
    );
    host.stop().await;
}

#[tokio::test]
async fn what_a_guest_is_refused_is_in_its_log_with_the_grant() {
    let host = hostile("").await;
    assert_parts(
        &ask(&host, "hostile.connect", "127.0.0.1:1").await,
        &["err("],
    );
    assert_logged(&host, &["refused a TCP socket", "[service.hostile]"]).await;
    assert_parts(&ask(&host, "hostile.look-up", "shop.test").await, &["err("]);
    assert_logged(
        &host,
        &["refused looking up \"shop.test\"", "tcp:shop.test:PORT"],
    )
    .await;
    host.stop().await;

    let host = hostile(r#"grants = ["tcp:127.0.0.1:1"]"#).await;
    assert_parts(
        &ask(&host, "hostile.connect", "127.0.0.1:2").await,
        &["err("],
    );
    let parts = [
        "refused a connection to 127.0.0.1:2",
        "grants = [\"tcp:127.0.0.1:2\"]",
    ];
    assert_logged(&host, &parts).await;
    host.stop().await;
}

/// Starts a host with the hostile guest and its neighbour, using the test's DNS resolver. In
/// `grants`, `ADMIN` stands for the host's admin port.
async fn with_resolver(os: bookshop_os::Os, grants: &str) -> TestHost {
    let (name, admin) = (unique("host"), free_ports(1)[0].to_string());
    let grants = format!("grants = [{grants}]").replace("ADMIN", &admin);
    let services = service("hostile", &guest("fixture-hostile"), &grants)
        + &service("ungranted", &guest("fixture-ungranted"), &grants)
        + &neighbour();
    let file = cluster_file(&name, &services);
    let file = file.replace(
        "admin = \"127.0.0.1:0\"",
        &format!("admin = \"127.0.0.1:{admin}\""),
    );
    let host = TestHost::try_start_on(os, &name, &file).await;
    host.expect("host should start")
}

#[tokio::test]
async fn a_name_is_granted_whichever_of_its_addresses_is_found() {
    let one = TcpListener::bind("127.0.0.1:0").expect("failed to listen");
    let port = one.local_addr().expect("socket should be bound").port();
    let _two =
        TcpListener::bind(("127.0.0.2", port)).expect("all of 127.0.0.0/8 should be loopback");
    let is_second = AtomicBool::new(false);
    let os = with_names(move |_| {
        let last = 1 + u8::from(is_second.fetch_xor(true, Ordering::SeqCst));
        found(&[IpAddr::from([127, 0, 0, last])])
    });
    let host = with_resolver(os, &format!("\"tcp:turns.test:{port}\"")).await;
    for _ in 0..4 {
        let connected = ask(&host, "hostile.connect", &format!("turns.test:{port}")).await;
        assert_eq!(connected, "ok");
    }
    assert_parts(
        &ask(&host, "hostile.look-up", "other.test").await,
        &["err("],
    );
    host.stop().await;
}

#[tokio::test]
async fn a_resolver_that_does_not_answer_keeps_nobody_else_waiting() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("failed to listen");
    let port = listener
        .local_addr()
        .expect("socket should be bound")
        .port();
    let (asked, answer) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let (is_asked, answers) = (Arc::clone(&asked), Arc::clone(&answer));
    let os = with_names(move |_| {
        let (asked, answer) = (Arc::clone(&is_asked), Arc::clone(&answers));
        Box::pin(async move {
            asked.notify_one();
            answer.notified().await;
            Ok(vec![IpAddr::from([127, 0, 0, 1])])
        })
    });
    let host = with_resolver(os, &format!("\"tcp:slow.test:{port}\"")).await;
    let address = format!("slow.test:{port}");
    let connecting = ask(&host, "hostile.connect", &address);
    let others = async {
        // The host has only one serving thread.
        while_neighbour_serves(&host, asked.notified()).await;
        answer.notify_one();
    };
    let (connected, ()) = tokio::join!(connecting, others);
    assert_eq!(connected, "ok");
    host.stop().await;
}

#[tokio::test]
async fn no_name_leads_to_the_admin_interface() {
    let os = with_names(|_| found(&[IpAddr::from([127, 0, 0, 1])]));
    let host = with_resolver(os, r#""tcp:inside.test:ADMIN", "http:inside.test:ADMIN""#).await;
    let address = format!("inside.test:{}", host.host.admin.port());
    assert_parts(&ask(&host, "hostile.connect", &address).await, &["err("]);
    assert_logged(&host, &["refused a connection", "a host's admin interface"]).await;
    let authority = format!("{address:?}");
    let fetched = host
        .call("ungranted.fetch", &[&authority, "\"/v1/status\""])
        .await;
    assert_parts(
        &fetched.expect("call should succeed")[0],
        &["err(", "HttpRequestDenied"],
    );
    host.stop().await;
}

#[tokio::test]
async fn a_request_that_fails_is_in_the_log() {
    let port = free_ports(1)[0];
    let os = with_names(|_| found(&[]));
    let host = with_resolver(os, &format!("\"http:127.0.0.1:{port}\"")).await;
    let authority = format!("\"127.0.0.1:{port}\"");
    let fetched = host.call("ungranted.fetch", &[&authority, "\"/\""]).await;
    assert_parts(&fetched.expect("call should succeed")[0], &["err("]);
    let log = host.log("ungranted").await.join("\n");
    assert_parts(&log, &[&format!("a request to 127.0.0.1:{port} failed: ")]);
    host.stop().await;
}

#[tokio::test]
async fn a_megabyte_of_randomness_is_no_trap() {
    let host = hostile(r#"limits = { result = "32MiB" }"#).await;
    for count in ["65537", "1000000"] {
        let came = host.call("hostile.random-bytes", &[count]).await;
        assert_eq!(came, Ok(vec![count.to_owned()]));
    }
    host.stop().await;
}

#[tokio::test]
async fn a_secret_is_read_on_the_host_and_not_in_the_cluster_file() {
    let file = data().join(unique("secret"));
    let config = format!(
        "config = {{ token = {{ file = {:?} }}, path = {{ env = \"PATH\" }} }}",
        file.display().to_string()
    );
    let host = hostile(&config).await;
    let parts = ["config.token: cannot read", &file.display().to_string()];
    assert_refused(&host, "hostile", &parts).await;
    std::fs::write(&file, "s3cret\n").expect("failed to write the secret");
    host.until_state("hostile", "running").await;
    assert_eq!(
        ask(&host, "hostile.config", "token").await,
        r#"some("s3cret")"#
    );
    let path = std::env::var("PATH").expect("PATH should be set");
    assert_eq!(
        ask(&host, "hostile.config", "path").await,
        format!("some({path:?})")
    );
    std::fs::remove_file(file).expect("failed to remove the secret");
    host.stop().await;
}
