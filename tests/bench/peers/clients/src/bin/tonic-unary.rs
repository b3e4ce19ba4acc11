//! Unary tonic calls over mutual TLS, from this process to a child process. Each has one thread,
//! and they share one connection.
//!
//! `tonic-unary calls|load REQUEST_BYTES ANSWER_BYTES …` prints one line of JSON. `calls …
//! COUNT` makes COUNT sequential calls. `load … CLIENTS SECONDS` keeps CLIENTS calls in flight.

use anyhow::{Context, Result, bail};
use peer_clients::{Tally, closed_loop};
use rcgen::CertifiedKey;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Identity, Server, ServerTlsConfig};
use tonic::{Request, Response, Status};
use unary::Payload;
use unary::unary_client::UnaryClient;
use unary::unary_server::{Unary, UnaryServer};

mod unary {
    tonic::include_proto!("unary");
}

/// The name in the per-run certificate that both sides present and trust.
const NAME: &str = "peer";
/// The environment variables that pass the certificate and key to the server.
const CERTIFICATE: &str = "UNARY_CERTIFICATE";
const KEY: &str = "UNARY_KEY";
const WARM_UP_CALLS: usize = 200;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let mut arguments = std::env::args().skip(1);
    let what = arguments.next().unwrap_or_default();
    let numbers: Vec<usize> = arguments.map(|it| it.parse()).collect::<Result<_, _>>()?;
    let report = match (what.as_str(), &numbers[..]) {
        ("serve", &[answer_bytes]) => return serve(answer_bytes).await,
        ("calls", &[request_bytes, answer_bytes, count]) => {
            let (_server, client) = start(answer_bytes).await?;
            one_at_a_time(&client, request_bytes, count).await?
        }
        ("load", &[request_bytes, answer_bytes, clients, seconds]) => {
            let (server, client) = start(answer_bytes).await?;
            let operation = move |_, _| call(client.clone(), request_bytes);
            let time = Duration::from_secs(seconds as u64);
            let mut report = closed_loop(clients, time, operation).await?;
            report["cpu_ms"] = (cpu_ms(server.id())? + cpu_ms(std::process::id())?).into();
            report
        }
        _ => bail!("the arguments are calls|load REQUEST_BYTES ANSWER_BYTES COUNT|CLIENTS SECONDS"),
    };
    println!("{report}");
    Ok(())
}

async fn one_at_a_time(client: &UnaryClient<Channel>, bytes: usize, count: usize) -> Result<Value> {
    for _ in 0..WARM_UP_CALLS {
        call(client.clone(), bytes).await?;
    }
    let (mut tally, begin) = (Tally::default(), Instant::now());
    for _ in 0..count {
        let began = Instant::now();
        call(client.clone(), bytes).await?;
        tally.latencies.push(began.elapsed());
        tally.done += 1;
    }
    tally.report(begin.elapsed())
}

async fn call(mut client: UnaryClient<Channel>, bytes: usize) -> Result<()> {
    let bytes = vec![0; bytes];
    client.call(Payload { bytes }).await?;
    Ok(())
}

/// Starts the server and connects to it. The server exits when its handle is dropped.
async fn start(answer_bytes: usize) -> Result<(Child, UnaryClient<Channel>)> {
    let CertifiedKey { cert, signing_key } = rcgen::generate_simple_self_signed([NAME.into()])?;
    let (certificate, key) = (cert.pem(), signing_key.serialize_pem());
    let mut server = Command::new(std::env::current_exe()?)
        .args(["serve", &answer_bytes.to_string()])
        .envs([(CERTIFICATE, &certificate), (KEY, &key)])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut address = String::new();
    BufReader::new(server.stdout.take().context("stdout is piped")?).read_line(&mut address)?;
    let tls = ClientTlsConfig::new()
        .domain_name(NAME)
        .ca_certificate(Certificate::from_pem(&certificate))
        .identity(Identity::from_pem(&certificate, &key));
    let endpoint = Channel::from_shared(format!("https://{}", address.trim()))?;
    let channel = endpoint.tls_config(tls)?.connect().await?;
    Ok((server, UnaryClient::new(channel)))
}

/// Responds with this many bytes.
struct Answer(usize);

#[tonic::async_trait]
impl Unary for Answer {
    async fn call(&self, _request: Request<Payload>) -> Result<Response<Payload>, Status> {
        let bytes = vec![0; self.0];
        Ok(Response::new(Payload { bytes }))
    }
}

/// Prints the listen address and serves until stdin closes.
async fn serve(answer_bytes: usize) -> Result<()> {
    let (certificate, key) = (std::env::var(CERTIFICATE)?, std::env::var(KEY)?);
    let tls = ServerTlsConfig::new()
        .client_ca_root(Certificate::from_pem(&certificate))
        .identity(Identity::from_pem(&certificate, &key));
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into())?.with_nodelay(Some(true));
    println!("{}", incoming.local_addr()?);
    std::thread::spawn(|| {
        let _ = std::io::stdin().read(&mut [0]);
        std::process::exit(0);
    });
    let mut server = Server::builder().tls_config(tls)?;
    let router = server.add_service(UnaryServer::new(Answer(answer_bytes)));
    Ok(router.serve_with_incoming(incoming).await?)
}

/// Returns the CPU time of a process's main thread.
fn cpu_ms(pid: u32) -> Result<f64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/schedstat"))?;
    let (running_ns, _) = text.split_once(' ').context("schedstat has no fields")?;
    Ok(running_ns.parse::<f64>()? / 1e6)
}
