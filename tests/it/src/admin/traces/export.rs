//! A host whose collector is configured only through environment variables.

use super::TRACE;
use crate::support::cluster::{Cluster, write_config};
use crate::support::outside::server::{Server, status};
use crate::support::paths::{guest, program};
use crate::support::test_host::{Reply, service};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::process::Command;

#[tokio::test]
async fn a_host_that_stops_exports_its_last_spans() {
    let collector = Server::start(|_| status(200)).await;
    let wasm = guest("fixture-http-hello");
    let hello = service("hello", &wasm, r#"http = { path = "/" }"#);
    let (file, addresses) = write_config(&["alpha"], &hello);
    let mut program = Command::new(program());
    let endpoint = format!("http://{}", collector.address);
    program.envs([
        ("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str()),
        ("OTEL_EXPORTER_OTLP_HEADERS", "x-api-key=secret"),
        // An hour, so that only the flush can send the span.
        ("OTEL_BSP_SCHEDULE_DELAY", "3600000"),
    ]);
    let cluster = Cluster::spawn_program(program, "run", &file, addresses, &[]);
    cluster.until_built().await;
    let stream = TcpStream::connect(cluster.host("alpha").http).await;
    let mut stream = stream.expect("failed to connect");
    let request = format!(
        "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ntraceparent: 00-{TRACE}-00f067aa0ba902b7-01\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await.expect("sent");
    assert_eq!(Reply::read(&mut stream).await.status, 200);
    drop(stream);
    assert!(cluster.terminate().await.status.success());

    let has = |body: &[u8], part: &[u8]| body.windows(part.len()).any(|it| it == part);
    let trace = u128::from_str_radix(TRACE, 16).expect("hexadecimal");
    let asked = collector.asked();
    let last = asked.iter().find(|it| has(&it.body, &trace.to_be_bytes()));
    let last = last.expect("span should have been exported");
    assert_eq!(last.path, "/v1/traces");
    assert_eq!(last.header("x-api-key"), "secret");
    assert!(has(&last.body, b"http.response.status_code"));
}
