//! R, the lower bound for a remote hop: a bare TCP round trip over loopback.

use crate::pair::microseconds;
use crate::two_hosts::Bytes;
use crate::{Outcome, process};
use std::net::Ipv4Addr;
use std::thread::scope;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// Unmeasured round trips at the start.
const WARM_UP: usize = 50;
/// Timeout for all round trips of one measurement.
const PATIENCE: Duration = Duration::from_secs(30);

/// The core placement of the two ends. A cross-core wake-up can take ten times as long as one on
/// the same core.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ends {
    /// Placed by the scheduler, like hosts.
    Scheduled,
    /// Both on one core.
    OneCore,
    /// Each on a separate core.
    TwoCores,
}

impl Ends {
    /// Returns the placements that this machine supports, with their table labels.
    #[must_use]
    pub fn all() -> &'static [(Self, &'static str)] {
        const ALL: [(Ends, &str); 3] = [
            (Ends::Scheduled, "ends placed by the scheduler"),
            (Ends::OneCore, "both ends on one core"),
            (Ends::TwoCores, "ends on two cores"),
        ];
        if process::cores() > 1 {
            &ALL
        } else {
            &ALL[..2]
        }
    }
}

/// Returns the durations of `count` round trips in microseconds. Each end is a thread with a
/// dedicated runtime, like a host's serving thread.
///
/// # Errors
/// A socket or thread cannot be created, or a thread cannot be pinned.
pub fn round_trips(bytes: Bytes, count: usize, ends: Ends) -> Outcome<Vec<f64>> {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    let address = listener.local_addr()?;
    scope(|scope| {
        let far = scope.spawn(|| {
            end(ends, 1, async {
                let (stream, _) = TcpListener::from_std(listener)?.accept().await?;
                answer(stream, bytes).await
            })
        });
        let near = scope.spawn(|| {
            end(ends, 0, async {
                ask(TcpStream::connect(address).await?, bytes, count).await
            })
        });
        let samples = near.join().map_err(|_| "the near end panicked")?;
        far.join().map_err(|_| "the far end panicked")??;
        samples
    })
}

/// Runs one end on this thread.
fn end<T>(ends: Ends, place: usize, work: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    match ends {
        Ends::Scheduled => {}
        Ends::OneCore => pin(0)?,
        Ends::TwoCores => pin(place)?,
    }
    let runtime = bookshop_os::task::runtime()?;
    runtime.block_on(async { tokio::time::timeout(PATIENCE, work).await? })
}

/// Pins this thread to one of its allowed cores.
fn pin(place: usize) -> Outcome {
    let cores = core_affinity::get_core_ids().unwrap_or_default();
    let core = *cores.get(place).ok_or("there are not enough cores")?;
    if core_affinity::set_for_current(core) {
        Ok(())
    } else {
        Err(format!("cannot pin the thread to core {}", core.id).into())
    }
}

async fn ask(mut stream: TcpStream, bytes: Bytes, count: usize) -> Outcome<Vec<f64>> {
    stream.set_nodelay(true)?;
    let (request, mut answer) = (vec![b'r'; bytes.request], vec![0; bytes.answer]);
    let mut samples = Vec::with_capacity(count);
    for place in 0..WARM_UP + count {
        let started = Instant::now();
        stream.write_all(&request).await?;
        stream.read_exact(&mut answer).await?;
        if place >= WARM_UP {
            samples.push(microseconds(started.elapsed()));
        }
    }
    Ok(samples)
}

/// Responds until the other end closes the connection.
async fn answer(mut stream: TcpStream, bytes: Bytes) -> Outcome {
    stream.set_nodelay(true)?;
    let (mut request, answer) = (vec![0; bytes.request], vec![b'a'; bytes.answer]);
    while stream.read_exact(&mut request).await.is_ok() {
        stream.write_all(&answer).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(ends: Ends, request: usize, answer: usize) {
        let samples = round_trips(Bytes { request, answer }, 10, ends).unwrap();
        assert_eq!(samples.len(), 10);
        assert!(samples.iter().all(|sample| *sample > 0.0), "{samples:?}");
    }

    #[test]
    fn bytes_go_there_and_back_wherever_the_ends_are() {
        for (ends, _) in Ends::all() {
            check(*ends, 1, 1);
            check(*ends, 100_000, 3);
        }
    }
}
