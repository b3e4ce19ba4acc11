//! A host as systemd and Kubernetes start it: with socket activation, and with a separate port for
//! probes and metrics.

use crate::admin::auth::get;
use crate::durability::hosts::KEYS;
use crate::sandbox::hostile_host::{assert_parts, neighbour};
use crate::support::cluster::{free_ports, until, write_config_with};
use crate::support::paths;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::OwnedFd;
use std::path::Path;
use tokio::process::Command;

/// Builds a command that runs the host `alpha` and passes `socket` the way a service manager does.
fn activated(file: &Path, socket: TcpListener) -> Command {
    let script = r#"LISTEN_PID=$$ LISTEN_FDS=1 exec "$0" run "$1" --host alpha 3<&0 </dev/null"#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).arg(paths::program()).arg(file);
    shell.stdin(OwnedFd::from(socket)).kill_on_drop(true);
    shell
}

#[tokio::test]
async fn a_wider_socket_serves_the_configured_address_and_probes_have_their_own_port() {
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &neighbour());
    let http = addresses[0].http;
    let socket = TcpListener::bind(("0.0.0.0", http.port())).expect("port should be free");
    let metrics = SocketAddr::from(([127, 0, 0, 1], free_ports(1)[0]));
    let mut command = activated(&file, socket);
    command.env("BOOKSHOP_METRICS_ADDRESS", metrics.to_string());
    let mut host = command.spawn().expect("failed to run the binary");
    let name = "Host: shop-0.shop\r\n";
    until("the host is ready", async || {
        let answer = get(metrics, "/readyz", name).await.ok()?;
        answer.contains(" 200 ").then_some(())
    })
    .await;
    for (address, path, expected) in [
        (metrics, "/livez", " 200 "),
        (metrics, "/metrics", "bookshop_service_up"),
        (metrics, "/v1/status", " 404 "),
        (http, "/", " 404 "),
    ] {
        let answer = get(address, path, name).await.expect("host should respond");
        assert_parts(&answer, &[expected]);
    }
    let other = SocketAddr::from(([127, 0, 0, 2], http.port()));
    assert_eq!(get(other, "/", name).await.unwrap_or_default(), "");
    host.kill().await.expect("it ends");
    paths::remove_kept(&file.with_file_name("data/alpha"));
}

#[tokio::test]
async fn a_socket_that_does_not_fit_is_named() {
    let (file, addresses) = write_config_with(&["alpha"], KEYS, &neighbour());
    let (http, admin) = (addresses[0].http, addresses[0].admin);
    let refusal = async |socket: std::io::Result<TcpListener>| {
        let mut command = activated(&file, socket.expect("port should be free"));
        let errors = command
            .output()
            .await
            .expect("failed to run the binary")
            .stderr;
        assert_parts(
            &String::from_utf8_lossy(&errors),
            &["service manager", "ListenStream="],
        );
    };
    refusal(TcpListener::bind(("0.0.0.0", admin.port()))).await;
    let text = std::fs::read_to_string(&file).expect("failed to read the cluster file");
    let everywhere = text.replace(&http.to_string(), &format!("0.0.0.0:{}", http.port()));
    std::fs::write(&file, everywhere).expect("written");
    refusal(TcpListener::bind(http)).await;
}
