//! C1: the impact on customers of a hot swap and of a host restart at fixed request rates, and the
//! memory left by 200 swaps.

use crate::cluster::{Cluster, operate};
use crate::cluster_file::{Draft, HOSTS};
use crate::process::Memory;
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::statistics::{Samples, Sorted};
use crate::{Outcome, order, paths};
use bookshop_os::task;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::net::TcpStream;

/// Open-loop checkouts per second. Each calls the swapped service four times, so the first rate is
/// 1,000 requests per second to that service.
const RATES: [u32; 2] = [250, 1_000];
/// Lower rates give too few samples.
const RATE_MIN: u32 = 50;
/// The connections that checkouts use in rotation.
const CONNECTIONS: u32 = 32;
/// The service to swap.
const SERVICE: &str = "fraud-detection";
/// The interval between swaps.
const PAUSE: Duration = Duration::from_secs(2);
/// The interval between restarts, long enough for delayed checkouts to finish.
const RESTART_PAUSE: Duration = Duration::from_secs(6);
/// The interval between swaps when measuring the memory left by many of them.
const SHORT_PAUSE: Duration = Duration::from_millis(100);
/// The number of swaps until memory reaches its steady state, and the number after that.
const MANY: [u32; 2] = [20, 180];
/// How long after an action its impact is still counted.
const AFTER: Duration = Duration::from_millis(300);
/// The text in the host's log that precedes a switch's duration in milliseconds.
const SWITCHED: &str = "swapped in ";
/// The first start may compile.
const PATIENCE: Duration = Duration::from_secs(120);

/// One checkout: its scheduled time, its latency from then, and whether it was approved.
struct Checkout {
    due: Instant,
    took: Duration,
    is_approved: bool,
}

/// An action on the host. The argument is the repetition number.
type Act<'a> = &'a dyn Fn(usize) -> Outcome;

/// The actions to perform on the host under load.
struct Acts<'a> {
    what: &'a str,
    /// Checkouts per second.
    rate: u32,
    times: usize,
    pause: Duration,
    act: Act<'a>,
}

/// Swaps a component of a host under load, then restarts that host in place.
///
/// # Errors
/// The host does not start, or refuses a command.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    paths::forget(&HOSTS)?;
    let file = Draft::shop()?.one_host().controlled(SERVICE)?.write()?;
    let mut cluster = Cluster::start(&scale.program, &file)?;
    cluster.until_running(PATIENCE)?;
    let host = cluster
        .hosts
        .first()
        .ok_or("the cluster has no host")?
        .clone();
    let components = [paths::guest("fraud-detection-v2")?, paths::guest(SERVICE)?];
    let run = |arguments: &[&str]| operate(&scale.program, host.admin, arguments);
    // Retry until the control state has its first value and both components are compiled.
    for component in &components {
        let component = component.display().to_string();
        cluster.until(PATIENCE, || run(&["swap", SERVICE, &component]))?;
    }
    report.begin(
        "swap",
        "Checkouts at a fixed rate on one host, during component swaps and restarts in place (C1)",
    );
    let swap = |turn: usize| {
        let component: &PathBuf = &components[turn % 2];
        run(&["swap", SERVICE, &component.display().to_string()])
    };
    let restart = |_| run(&["restart-host", &host.name]);
    let nothing = |_| Ok(());
    for rate in RATES {
        let acts: [(&str, Duration, Act<'_>); 3] = [
            ("no action", PAUSE, &nothing),
            ("swaps of fraud-detection", PAUSE, &swap),
            ("restarts in place", RESTART_PAUSE, &restart),
        ];
        for (what, pause, act) in acts {
            let times = scale.rounds * usize::try_from(scale.amount(5))?;
            let acts = Acts {
                what,
                rate: scale.amount(rate).max(RATE_MIN),
                times,
                pause: scale.time(pause),
                act,
            };
            customers(host.http, &acts, &cluster, report)?;
        }
    }
    for (what, times) in ["back-to-back swaps", "further swaps"]
        .into_iter()
        .zip(MANY)
    {
        let acts = Acts {
            what,
            rate: scale.amount(RATES[0]).max(RATE_MIN),
            times: usize::try_from(scale.amount(times))?,
            pause: SHORT_PAUSE,
            act: &swap,
        };
        customers(host.http, &acts, &cluster, report)?;
    }
    let switches = switches(&cluster.said()?);
    let (times, switches) = (switches.count(), switches.sorted());
    cluster.stop()?;
    report.begin(
        "swap-switch",
        "Time from a host's turn until calls reach the new version, including relinking all services (C1); goal: ≤ 10 ms",
    );
    report.row(
        &Row::new("switches of fraud-detection")
            .count("times", times)
            .number("p50 ms", switches.median(), 2)
            .number("p99 ms", switches.percentile(99.0), 2)
            .number("max ms", switches.max(), 2),
    );
    paths::forget(&HOSTS)
}

/// Extracts each switch's duration from the host's log.
fn switches(said: &str) -> Samples {
    let after = |line: &str| {
        let (_, took) = line.split_once(SWITCHED)?;
        took.split_once(' ')?.0.parse::<f64>().ok()
    };
    said.lines().filter_map(after).collect()
}

fn customers(http: SocketAddr, acts: &Acts<'_>, cluster: &Cluster, report: &mut Report) -> Outcome {
    let Acts {
        what,
        rate,
        times,
        pause,
        act,
    } = *acts;
    let is_enough = Arc::new(AtomicBool::new(false));
    let (enough, order) = (Arc::clone(&is_enough), order::checkout()?.to_string());
    let coming = std::thread::spawn(move || come(http, rate, Bytes::from(order), &enough));
    let mut felt = Vec::new();
    let mut durations = Samples::default();
    for turn in 0..times {
        std::thread::sleep(pause);
        let began = Instant::now();
        act(turn)?;
        durations.add(began.elapsed().as_secs_f64() * 1e3);
        felt.push((began, Instant::now() + AFTER));
    }
    std::thread::sleep(pause);
    is_enough.store(true, Ordering::Relaxed);
    let host = cluster
        .host_pids()?
        .into_iter()
        .next()
        .ok_or("the host is not running")?;
    let anonymous_mib = Memory::of(host)?.anonymous_mib;
    let checkouts = coming.join().map_err(|_| "the load thread panicked")??;
    let is_felt = |checkout: &&Checkout| {
        let due = checkout.due;
        felt.iter()
            .any(|(from, until)| (*from..*until).contains(&due))
    };
    let failed = checkouts.iter().filter(|it| !it.is_approved).count();
    let took = |it: &Checkout| it.took.as_secs_f64() * 1e3;
    let during: Samples = checkouts.iter().filter(is_felt).map(took).collect();
    let other: Samples = checkouts
        .iter()
        .filter(|it| !is_felt(it))
        .map(took)
        .collect();
    let (during, other, durations): (Sorted, Sorted, Sorted) =
        (during.sorted(), other.sorted(), durations.sorted());
    report.row(
        &Row::new(what)
            .count("checkouts/s", rate as usize)
            .count("times", times)
            .count("checkouts", checkouts.len())
            .count("failed", failed)
            .number("command ms", durations.median(), 1)
            .number("p50 ms then", during.median(), 2)
            .number("p99 ms then", during.percentile(99.0), 2)
            .number("max ms then", during.max(), 2)
            .number("p99 ms otherwise", other.percentile(99.0), 2)
            .number("anonymous MiB", anonymous_mib, 1),
    );
    Ok(())
}

/// Sends checkouts on schedule until `is_enough` is set.
fn come(
    http: SocketAddr,
    rate: u32,
    order: Bytes,
    is_enough: &Arc<AtomicBool>,
) -> Outcome<Vec<Checkout>> {
    let runtime = task::runtime()?;
    let began = Instant::now() + Duration::from_millis(100);
    runtime.block_on(async {
        let customers = (0..CONNECTIONS).map(|place| {
            let is_enough = Arc::clone(is_enough);
            let pace = Pace { began, rate, place };
            task::spawn(customer(http, order.clone(), pace, is_enough))
        });
        let mut all = Vec::new();
        for customer in customers.collect::<Vec<_>>() {
            all.extend(customer.await?);
        }
        Ok(all)
    })
}

/// The schedule of one connection's checkouts.
struct Pace {
    began: Instant,
    rate: u32,
    /// The connection's index.
    place: u32,
}

/// Runs one connection's checkouts. Like a browser, it reconnects after a close and retries the
/// interrupted request once. Latency counts from the scheduled time.
async fn customer(
    http: SocketAddr,
    order: Bytes,
    pace: Pace,
    is_enough: Arc<AtomicBool>,
) -> Vec<Checkout> {
    let mut checkouts = Vec::new();
    let mut connection: Option<Connection> = None;
    let mut number = pace.place;
    while !is_enough.load(Ordering::Relaxed) {
        let due = pace.began + Duration::from_secs(1) / pace.rate * number;
        number += CONNECTIONS;
        tokio::time::sleep_until(due.into()).await;
        let mut is_approved = false;
        for _ in 0..2 {
            match checkout(&mut connection, http, order.clone()).await {
                Ok(approved) => {
                    is_approved = approved;
                    break;
                }
                Err(_lost) => connection = None,
            }
        }
        checkouts.push(Checkout {
            due,
            took: due.elapsed(),
            is_approved,
        });
    }
    checkouts
}

/// A connection and its driver task.
struct Connection {
    sender: SendRequest<Full<Bytes>>,
    _driver: task::Task<()>,
}

async fn checkout(
    connection: &mut Option<Connection>,
    http: SocketAddr,
    order: Bytes,
) -> Outcome<bool> {
    let open = match connection {
        Some(open) if !open.sender.is_closed() => open,
        _ => {
            let stream = TcpStream::connect(http).await?;
            stream.set_nodelay(true)?;
            let (sender, driver) = handshake(TokioIo::new(stream)).await?;
            let driver = task::spawn(async move { drop(driver.await) });
            connection.insert(Connection {
                sender,
                _driver: driver,
            })
        }
    };
    open.sender.ready().await?;
    let request = Request::post("/checkout")
        .header(header::HOST, http.to_string())
        .header(header::CONTENT_TYPE, "application/json")
        .body(Full::new(order))?;
    let response = open.sender.send_request(request).await?;
    let is_approved = response.status().is_success();
    response.into_body().collect().await?;
    Ok(is_approved)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_of_a_host_says_how_long_switches_took() {
        let said = "alpha | info  orders running\nalpha | info  orders swapped in 1.25 ms, sha256 ab\nswapped in 3.75 ms";
        let switches = switches(said);
        assert_eq!((switches.count(), switches.sorted().max()), (2, 3.75));
    }
}
