//! The shop of `config/cluster.toml` on hosts that a test kills, and a customer's requests to it.

use crate::durability::hosts::{Hosts, KEYS};
use crate::support::cluster::{PATIENCE, until};
use crate::support::paths;
use serde_json::Value;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

pub const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];

/// Returns the services of `config/cluster.toml`, with time limits for a busy machine. `storage`
/// overrides the storage limits of some services.
pub fn sections(storage: &[(&str, &str)]) -> String {
    let file = paths::repository().join("config/cluster.toml");
    let text = std::fs::read_to_string(file).expect("failed to read config/cluster.toml");
    let mut sections = String::new();
    let mut service = "";
    for line in text.lines().skip_while(|it| !it.starts_with("[service.")) {
        let line = match line.split_once(" = ") {
            Some(("wasm", _)) => continue,
            Some(("build", build)) => {
                let package = build
                    .split('"')
                    .nth(1)
                    .expect("build should name a package");
                format!("wasm = {:?}", paths::guest(package))
            }
            Some(("limits", limits)) => {
                let small = storage.iter().find(|(name, _)| *name == service);
                let limits = limits.trim_matches(['{', '}', ' ']).split(", ");
                let limit = |limit: &str| match (limit.split_once(" = "), small) {
                    (Some((key @ ("time" | "cpu"), _)), _) => format!("{key} = \"60s\""),
                    (Some(("storage", _)), Some((_, size))) => format!("storage = {size:?}"),
                    _ => limit.to_owned(),
                };
                format!(
                    "limits = {{ {} }}",
                    limits.map(limit).collect::<Vec<_>>().join(", ")
                )
            }
            Some(_) | None => {
                let header = line.strip_prefix("[service.");
                service = header.map_or(service, |name| name.trim_end_matches(']'));
                line.to_owned()
            }
        };
        sections = sections + "\n" + &line;
    }
    sections + "\n"
}

/// Starts three hosts, and waits until they reach each other.
pub async fn start(keys: &str, sections: &str) -> Hosts {
    let mut hosts = Hosts::prepare(&HOSTS, &format!("{KEYS}{keys}"), sections);
    HOSTS.into_iter().for_each(|name| hosts.launch(name));
    ready(&hosts).await;
    hosts
}

/// Waits until every host serves, and can reach the services that it does not run itself.
pub async fn ready(hosts: &Hosts) {
    for name in HOSTS {
        hosts.serves(name).await;
    }
    for name in HOSTS {
        until(&format!("{name} is ready"), async || {
            let is_ready = send(hosts.address(name).admin, "GET /readyz", "", None)
                .await
                .status
                == 200;
            let status = hosts.status(name).await?;
            let is_up = |link: &Value| link["state"] == "up";
            (is_ready && status["links"].as_array()?.iter().all(is_up)).then_some(())
        })
        .await;
    }
}

/// An HTTP response.
#[derive(Debug)]
pub struct Answer {
    pub status: u16,
    /// Status line and headers, in lowercase.
    pub head: String,
    /// The JSON body, or null if the body is not JSON.
    pub body: Value,
}

/// Sends `METHOD PATH`. Each line of `headers` ends with CRLF.
pub async fn send(to: SocketAddr, request: &str, headers: &str, body: Option<&Value>) -> Answer {
    let body = body.map(Value::to_string).unwrap_or_default();
    let length = body.len();
    // HTTP/1.0 avoids chunked encoding.
    let request = format!(
        "{request} HTTP/1.0\r\nHost: {to}\r\nContent-Length: {length}\r\n{headers}\r\n{body}"
    );
    let mut stream = TcpStream::connect(to).await.expect("failed to connect");
    stream
        .write_all(request.as_bytes())
        .await
        .expect("failed to send the request");
    let mut text = String::new();
    let read = tokio::time::timeout(PATIENCE, stream.read_to_string(&mut text)).await;
    read.expect("host should respond in time")
        .expect("response should be UTF-8");
    let (head, body) = text
        .split_once("\r\n\r\n")
        .expect("response should have a head");
    let status = head.split(' ').nth(1).and_then(|it| it.parse().ok());
    Answer {
        status: status.expect("response should have a status"),
        head: head.to_lowercase(),
        body: serde_json::from_str(body).unwrap_or_default(),
    }
}

/// Registers a customer, and returns the session's authorization header.
pub async fn register(shop: SocketAddr, name: &str, password: &str) -> String {
    let answer = send(shop, "POST /users", "", Some(&form(name, password))).await;
    let token = answer.body["token"].as_str();
    let token = token.unwrap_or_else(|| panic!("{answer:?}"));
    format!("Authorization: Bearer {token}\r\n")
}

/// Returns the form for registering or logging in.
pub fn form(name: &str, password: &str) -> Value {
    serde_json::json!({ "name": name, "contact": format!("{name}@example.com"), "password": password })
}

/// Checks out an order and returns its ID.
pub async fn place(shop: SocketAddr, headers: &str, order: &Value) -> String {
    let answer = send(shop, "POST /checkout", headers, Some(order)).await;
    let id = answer.body["orderId"].as_str();
    id.unwrap_or_else(|| panic!("{answer:?}")).to_owned()
}

/// Returns an order that the shop rejects.
pub fn rejected_order() -> Value {
    let mut order = crate::control::processes::good_order();
    order["termsAccepted"] = false.into();
    order
}
