//! Lines over TCP: the `transcriptor` component, alternating with a native thread-per-connection
//! server.

use crate::child::Owned;
use crate::cluster::Cluster;
use crate::cluster_file::{Draft, free_addresses};
use crate::report::{Report, Row, grouped};
use crate::scale::Scale;
use crate::{Outcome, paths, process};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

/// Concurrent connections. Each sends a line when the previous response arrives.
const CLIENTS: usize = 16;
/// Timeout for a server to start listening.
const PATIENCE: Duration = Duration::from_secs(30);
const LINE: &[u8] = b"Hello Distributed World\n";
const RECEIVED: &[u8] = b"Server received: ";
/// The environment variable that makes this binary run the baseline server at the given address.
const PEER: &str = "BENCH_LINE_SERVER";

/// The results of one run.
struct Run {
    /// Lines per second.
    rate: f64,
    /// Server CPU time per line.
    cpu_us: f64,
    /// The server's resident memory.
    resident_mib: f64,
}

/// Measures the component and the native server.
///
/// # Errors
/// A server does not start, or sends an unexpected response.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    let mut runs: BTreeMap<&str, Vec<Run>> = BTreeMap::new();
    for _ in 0..scale.rounds {
        let address = free_address()?;
        let file = draft(address)?.write()?;
        let mut cluster = Cluster::start_one(&scale.program, &file)?;
        cluster.until_running(PATIENCE)?;
        until_listening(address)?;
        let run = run(cluster.pid(), address, scale)?;
        runs.entry("host, component").or_default().push(run);
        cluster.stop()?;

        let address = free_address()?;
        let mut command = Command::new(std::env::current_exe()?);
        command.env(PEER, address.to_string()).arg("noise");
        let mut peer = Owned::spawn(&mut command)?;
        peer.until_listening(address, PATIENCE)?;
        let run = self::run(peer.pid(), address, scale)?;
        runs.entry("native, thread per connection")
            .or_default()
            .push(run);
    }
    report.begin("sockets", "Lines over TCP, 16 connections");
    for (what, mut runs) in runs {
        runs.sort_by(|one, other| one.rate.total_cmp(&other.rate));
        let rates = runs.iter().map(|run| grouped(run.rate, 0));
        let spread = rates.collect::<Vec<_>>().join(", ");
        let median = &runs[(runs.len() - 1) / 2];
        report.row(
            &Row::new(what)
                .number("lines/s", median.rate, 0)
                .text("runs", spread)
                .number("CPU-µs per line", median.cpu_us, 1)
                .number("MiB", median.resident_mib, 0),
        );
    }
    Ok(())
}

/// Waits for the listener, because a running service may not be listening yet.
fn until_listening(address: SocketAddr) -> Outcome {
    let begin = Instant::now();
    while let Err(error) = TcpStream::connect(address) {
        if begin.elapsed() > PATIENCE {
            return Err(format!("nothing is listening on {address}: {error}").into());
        }
        thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

fn free_address() -> Outcome<SocketAddr> {
    Ok(free_addresses(1)?[0])
}

fn draft(address: SocketAddr) -> Outcome<Draft> {
    let wasm = paths::guest("transcriptor")?;
    Draft::of(&format!(
        "[cluster]\nname = \"sockets\"\n\n[[host]]\nname = \"alpha\"\n\n[service.transcriptor]\nwasm = {wasm:?}\nconfig = {{ listen = \"{address}\" }}\ngrants = [\"listen:{address}\"]\n"
    ))
}

fn run(server: u32, address: SocketAddr, scale: &Scale) -> Outcome<Run> {
    talk(address, scale.warm_up)?;
    let before = process::cpu(server)?;
    let (lines, took) = talk(address, scale.run)?;
    let cpu = process::cpu(server)?.saturating_sub(before);
    Ok(Run {
        rate: lines / took.as_secs_f64(),
        cpu_us: cpu.as_secs_f64() * 1e6 / lines,
        resident_mib: process::Memory::of(server)?.rss_mib,
    })
}

/// Returns the number of lines exchanged and the elapsed time.
fn talk(address: SocketAddr, time: Duration) -> Outcome<(f64, Duration)> {
    let begin = Instant::now();
    let clients: Vec<_> = (0..CLIENTS)
        .map(|_| thread::spawn(move || client(address, begin + time)))
        .collect();
    let mut lines = 0.0;
    for client in clients {
        let counted = client.join().map_err(|_| "a client panicked")?;
        lines += f64::from(counted.map_err(|error| error.to_string())?);
    }
    Ok((lines, begin.elapsed()))
}

fn client(address: SocketAddr, until: Instant) -> std::io::Result<u32> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream.try_clone()?);
    let (mut lines, mut answer) = (0, Vec::new());
    while Instant::now() < until {
        stream.write_all(LINE)?;
        answer.clear();
        reader.read_until(b'\n', &mut answer)?;
        if answer.strip_prefix(RECEIVED) != Some(LINE) {
            return Err(std::io::Error::other("unexpected response from the server"));
        }
        lines += 1;
    }
    Ok(lines)
}

/// Runs the baseline server forever if this process was started for that purpose.
///
/// # Errors
/// The server cannot listen.
pub fn serve_if_asked() -> Outcome {
    let Ok(address) = std::env::var(PEER) else {
        return Ok(());
    };
    for stream in TcpListener::bind(address)?.incoming() {
        let stream = stream?;
        thread::spawn(move || answer(stream));
    }
    Ok(())
}

fn answer(mut stream: TcpStream) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream.try_clone()?);
    let mut line = RECEIVED.to_vec();
    while reader.read_until(b'\n', &mut line)? > 0 {
        stream.write_all(&line)?;
        line.truncate(RECEIVED.len());
    }
    Ok(())
}
