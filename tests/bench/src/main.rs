//! `bench NAME…`: runs benchmarks and prints their tables. See README.md.

use bench::report::Report;
use bench::scale::Scale;
use bench::{
    Outcome, calls, checkout, child, executions, hello, hop, languages, memory, noise, partitions,
    paths, remote, replicas, replicas_failover, sockets, spread, sql, start, state, sustained,
    swap, traces, upgrade,
};
use bookshop_types::error_chain::chain;
use clap::{Parser, ValueEnum};
use mimalloc::MiMalloc;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Uses the host's allocator, because most call overhead is allocation.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Benchmark the host. This builds nothing: run `cargo build --release -p bookshop-host` and
/// `cargo xtask build-guests` first.
#[derive(Parser)]
struct Arguments {
    /// Benchmarks to run.
    #[arg(required = true)]
    names: Vec<Name>,
    /// Print JSON lines to standard output and tables to standard error.
    #[arg(long)]
    json: bool,
    /// Use short runs and few repetitions, to check that the benchmarks work.
    #[arg(long)]
    quick: bool,
    /// Use even shorter runs, as the tests do.
    #[arg(long, conflicts_with = "quick")]
    glance: bool,
    /// Also measure the memory of hosts with a database of 1 GiB in `sql`.
    #[arg(long)]
    gib: bool,
    /// Number of leaders that `failover` kills, and that it partitions.
    #[arg(long)]
    kills: Option<usize>,
    /// Minutes for which the link flaps in `elections`.
    #[arg(long)]
    minutes: Option<u64>,
    /// Number of repetitions of each run under load.
    #[arg(long)]
    rounds: Option<usize>,
    /// Connection counts for `checkout`, `spread` and `hello` [default: 1,16,64].
    #[arg(long, value_delimiter = ',')]
    connections: Option<Vec<usize>>,
    /// The host binary to measure [default: target/release/bookshop-host].
    #[arg(long)]
    program: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Name {
    /// All benchmarks below.
    All,
    /// Overhead of one in-process hop, compared with bare wasmtime (S2).
    Hop,
    /// Calls per second in one process, fresh and pooled.
    Calls,
    /// Cold start to the first approved checkout (S5).
    Start,
    /// Memory when idle, after load, and per additional service (S6).
    Memory,
    /// The shop over HTTP, fresh and pooled, compared with native processes (S1).
    Checkout,
    /// The same load for minutes, until storage is full and beyond.
    Sustained,
    /// Overhead of one hop to another host, compared with a loopback round trip and tonic (S4).
    Remote,
    /// Replicated services: commands, queries, checkpoints, startup, memory.
    State,
    /// Services with three replicas, compared with etcd and JetStream (R1 to R4).
    Replicas,
    /// Cost of partitions, and of doubling them while a large state takes writes (P1, P2).
    Partitions,
    /// Replicated SQL, compared with dqlite and plain SQLite.
    Sql,
    /// Write stall when the leader is killed or partitioned (R5).
    Failover,
    /// Unnecessary elections (R6).
    Elections,
    /// The shop over HTTP on three hosts, with services spread out or on every host.
    Spread,
    /// Approved orders executed per second, and the effect on checkouts.
    Orders,
    /// Impact of a hot swap and of a restart in place on customers (C1).
    Swap,
    /// Impact of upgrading a service with three replicas on writers (C2).
    Upgrade,
    /// Hello world over HTTP, compared with `wasmtime serve` (S3).
    Hello,
    /// Lines over TCP, compared with a native thread-per-connection server.
    Sockets,
    /// A pooled call in each language, and the first call after a swap (L1).
    Languages,
    /// Tracing overhead per checkout (T1).
    Traces,
    /// Machine noise only.
    Noise,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let mut report = Report::new(arguments.json);
    match run(&arguments, &mut report) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {}", chain(error.as_ref()));
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments, report: &mut Report) -> Outcome {
    let program = match &arguments.program {
        Some(program) => program.canonicalize()?,
        None => paths::program()?,
    };
    let scale = if arguments.glance {
        Scale::glance(program)
    } else if arguments.quick {
        Scale::quick(program)
    } else {
        Scale::full(program)
    };
    let scale = Scale {
        kills: arguments.kills.unwrap_or(scale.kills),
        flapping: arguments
            .minutes
            .map_or(scale.flapping, |minutes| Duration::from_secs(60 * minutes)),
        rounds: arguments.rounds.unwrap_or(scale.rounds),
        connections: arguments.connections.clone().unwrap_or(scale.connections),
        ..scale
    };
    let names = if arguments.names.contains(&Name::All) {
        &Name::value_variants()[1..]
    } else {
        &arguments.names[..]
    };
    child::stop_with_this_process()?;
    sockets::serve_if_asked()?;
    report.note(&noise::machine());
    if arguments.quick || arguments.glance {
        report.note("These runs are too short to quote.");
    }
    noise::measure("before", report)?;
    let mut failed = Vec::new();
    for name in names {
        if let Err(error) = one(*name, arguments, &scale, report) {
            // Continue: the other benchmarks may work, and some take minutes.
            let name = name.to_possible_value();
            let name = name.as_ref().map_or("", |name| name.get_name());
            eprintln!("error: {name}: {}", chain(error.as_ref()));
            failed.push(name.to_owned());
        }
    }
    noise::measure("after", report)?;
    if failed.is_empty() {
        Ok(())
    } else {
        Err(format!("these measurements failed: {}", failed.join(", ")).into())
    }
}

fn one(name: Name, arguments: &Arguments, scale: &Scale, report: &mut Report) -> Outcome {
    match name {
        Name::Hop => hop::measure(scale, report),
        Name::Calls => calls::measure(scale, report),
        Name::Start => start::measure(scale, report),
        Name::Memory => memory::measure(scale, report),
        Name::Checkout => checkout::measure(scale, report),
        Name::Sustained => sustained::measure(scale, report),
        Name::Remote => remote::measure(scale, report),
        Name::State => state::measure(scale, report),
        Name::Replicas => replicas::measure(scale, report),
        Name::Partitions => partitions::measure(scale, report),
        Name::Sql if arguments.gib => {
            sql::measure(scale, report).and_then(|()| sql::memory(scale, report))
        }
        Name::Sql => sql::measure(scale, report),
        Name::Failover => replicas_failover::failover(scale, report),
        Name::Elections => replicas_failover::elections(scale, report),
        Name::Spread => spread::measure(scale, report),
        Name::Orders => executions::measure(scale, report),
        Name::Swap => swap::measure(scale, report),
        Name::Upgrade => upgrade::measure(scale, report),
        Name::Hello => hello::measure(scale, report),
        Name::Sockets => sockets::measure(scale, report),
        Name::Languages => languages::measure(scale, report),
        Name::Traces => traces::measure(scale, report),
        // Noise is always measured before and after the other benchmarks.
        Name::Noise | Name::All => Ok(()),
    }
}
