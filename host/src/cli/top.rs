//! `bookshop-host top`: a live terminal view of the cluster.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::output::Style;
use bookshop_os::clock::sleep;
use bookshop_os::signal::StopSignals;
use bookshop_os::task::{self, Task};
use bookshop_os::terminal::{Event, Key, Screen};
use bookshop_os::{Os, stream};
use clap::Args;
use stats::{ClusterSample, ClusterStats};
use std::time::Duration;
use view::{Order, View};

mod stats;
mod view;

#[derive(Debug, Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    admin: Admin,
}

/// Polling interval.
const EVERY: Duration = Duration::from_secs(1);
/// Timeout for a status request.
const WITHIN: Duration = Duration::from_secs(10);

/// Shows the cluster until `q`, Escape or Ctrl-C.
///
/// # Errors
/// There is no terminal, or the first request fails.
pub(super) async fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    if !stream::is_output_read() {
        return Err(Failure::usage(
            "top requires a terminal; use `bookshop-host status --json` in scripts",
        ));
    }
    let mut figures = ClusterStats::default();
    figures.add(look(&arguments.admin, os).await?, os.clock.monotonic());
    let mut signals = StopSignals::install()?;
    let mut screen = Screen::open()?;
    let mut view = View::new(Style::of_stdout());
    let mut looking = later(&arguments.admin, os);
    loop {
        screen.draw(&view.lines(&figures, screen.size()))?;
        tokio::select! {
            biased;
            () = signals.next() => return Ok(()),
            event = screen.next() => match event? {
                Event::Closed => return Ok(()),
                Event::Resized => {}
                Event::Keys(keys) => {
                    if !keys.into_iter().all(|key| press(key, &mut view)) {
                        return Ok(());
                    }
                }
            },
            answer = &mut looking => {
                match answer {
                    Ok(Ok(answer)) => figures.add(answer, os.clock.monotonic()),
                    Ok(Err(failure)) => figures.fail(failure.messages().join(" ")),
                    // The panic message was already printed, and the next poll may succeed.
                    Err(_) => {}
                }
                looking = later(&arguments.admin, os);
            }
        }
    }
}

/// Handles a key press. Returns `false` to quit.
fn press(key: Key, view: &mut View) -> bool {
    match key {
        Key::Interrupt | Key::Escape | Key::Letter('q') => return false,
        Key::Up | Key::Letter('k') => view.up(),
        Key::Down | Key::Letter('j') => view.down(),
        Key::Letter(letter) => {
            if let Some(order) = Order::of(letter) {
                view.order = order;
            }
        }
    }
    true
}

/// Schedules the next poll.
fn later(admin: &Admin, os: &Os) -> Task<Result<ClusterSample, Failure>> {
    let (admin, os) = (admin.clone(), os.clone());
    task::spawn(async move {
        sleep(os.clock.as_ref(), EVERY).await;
        look(&admin, &os).await
    })
}

async fn look(admin: &Admin, os: &Os) -> Result<ClusterSample, Failure> {
    Ok(ClusterSample {
        status: admin.get(os, "/v1/status", WITHIN).await?,
        queues: admin.get(os, "/v1/queues", WITHIN).await?,
    })
}
