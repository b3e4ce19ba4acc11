//! Counts the host's allocations per call across all threads. Every copy of a value allocates, so
//! this also counts copies.

use bench::callees::{Callee, Callees};
use bench::in_process::InProcess;
use bench::paths;
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};
use std::alloc::System;

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// Timers and traces also allocate, especially on a busy machine, so the lowest of several rounds
/// is used.
const ROUNDS: usize = 10;
const CALLS: usize = 100;
/// The allowed deviation from the recorded count. Batching of log entries varies between runs.
const TOLERANCE_PERCENT: usize = 5;

#[test]
fn a_call_allocates_what_it_did() {
    let runtime = bookshop_os::task::runtime().expect("a runtime");
    runtime.block_on(async {
        let program = paths::program().expect("the binary is built");
        let host = InProcess::start(&program).await.expect("the host starts");
        let callees = Callees::prepare(&host).await.expect("the calls succeed");
        let mut problems = Vec::new();
        // Raise a number only with a comment that explains why.
        for (what, callee, kept) in [
            ("a call, fresh", &callees.one_service, 74),
            ("a call, pooled", &callees.one_service_pooled, 21),
            ("a checkout, fresh", &callees.checkout, 3_900),
            ("a checkout, pooled", &callees.checkout_pooled, 3_040),
        ] {
            let counted = allocations(callee).await;
            println!("{what}: {counted}");
            if counted.abs_diff(kept) * 100 > kept * TOLERANCE_PERCENT {
                problems.push(format!("{what}: {counted} allocations, expected {kept}"));
            }
        }
        host.stop().await;
        assert!(
            problems.is_empty(),
            "{problems:#?}; find out why, then change {}",
            file!()
        );
    });
}

async fn allocations(callee: &Callee) -> usize {
    let mut fewest = usize::MAX;
    for _ in 0..ROUNDS {
        let region = Region::new(ALLOCATOR);
        for _ in 0..CALLS {
            callee.run().await.expect("the call succeeds");
        }
        fewest = fewest.min(region.change().allocations / CALLS);
    }
    fewest
}
