//! Runs the build commands of several services concurrently.

use crate::cli::build::command::{self, OutputMode};
use crate::cli::build::{BuildOutcome, Reason};
use crate::cli::progress::Progress;
use bookshop_config::{Build, BuildCommand, ServiceConfig};
use bookshop_os::{Os, task};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::task::Poll;

/// Runs the build commands of all services that have one, one per core at a time. Most commands
/// install something first or use a single core.
pub(super) async fn build(
    target: &Path,
    stale: &[(&ServiceConfig, Build, Reason)],
    os: &Os,
    progress: &dyn Progress,
) -> BTreeMap<String, BuildOutcome> {
    let command = |(service, build, _): &(&ServiceConfig, Build, Reason)| match build {
        Build::Command(build) => Some((
            service.name.to_string(),
            service.wasm_path(target),
            build.clone(),
        )),
        Build::Cargo(_) => None,
    };
    let commands: Vec<_> = stale.iter().filter_map(command).collect();
    let voice = match commands.len() {
        1 => OutputMode::Own,
        _ => OutputMode::Shared,
    };
    let build = async |(name, wasm, build): (String, PathBuf, BuildCommand)| {
        let started = os.clock.monotonic();
        let made = command::build(&name, &build, &wasm, voice, os, progress).await;
        if matches!(made, BuildOutcome::Well) && voice == OutputMode::Shared {
            let took = os.clock.monotonic().saturating_sub(started);
            progress.say(&format!("built {name} in {:.1} s", took.as_secs_f64()));
        }
        (name, made)
    };
    let builds = commands.into_iter().map(build).collect();
    together(builds, task::cores()).await.into_iter().collect()
}

/// Runs up to `at_once` futures concurrently and returns their results in input order.
async fn together<F: Future>(works: Vec<F>, at_once: usize) -> Vec<F::Output> {
    let mut works: Vec<Pin<Box<F>>> = works.into_iter().map(Box::pin).collect();
    let mut done: Vec<Option<F::Output>> = works.iter().map(|_| None).collect();
    poll_fn(|context| {
        let mut under_way = 0;
        for (work, done) in works.iter_mut().zip(&mut done) {
            if done.is_some() {
                continue;
            }
            if under_way == at_once {
                return Poll::Pending;
            }
            match work.as_mut().poll(context) {
                Poll::Ready(result) => *done = Some(result),
                Poll::Pending => under_way += 1,
            }
        }
        match under_way {
            0 => Poll::Ready(()),
            _ => Poll::Pending,
        }
    })
    .await;
    done.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    #[tokio::test]
    async fn what_is_done_side_by_side_is_bounded_and_keeps_its_order() {
        let running = Mutex::new((0, 0));
        let work = async |number: u32| {
            let begin = |(now, most): &mut (u32, u32)| {
                *now += 1;
                *most = (*most).max(*now);
            };
            begin(&mut running.lock().expect("the lock is not poisoned"));
            for _ in 0..10 - number {
                task::yield_now().await;
            }
            running.lock().expect("the lock is not poisoned").0 -= 1;
            number
        };
        let done = together((0..7).map(&work).collect(), 3).await;
        assert_eq!(done, [0, 1, 2, 3, 4, 5, 6]);
        assert_eq!(*running.lock().expect("the lock is not poisoned"), (0, 3));
        assert!(together((0..0).map(work).collect(), 3).await.is_empty());
    }
}
