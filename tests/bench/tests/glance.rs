//! Smoke test: runs each benchmark once, briefly. The numbers are meaningless here.

use bench::paths;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// All benchmarks together take less than a third of this.
const PATIENCE: Duration = Duration::from_secs(900);

#[test]
#[ignore = "takes four minutes; runs with `cargo xtask test --all`"]
fn measurements_work() {
    install_wrk();
    let data = paths::data().expect("tests use the release profile");
    let data = data.with_file_name("bench-glance-data");
    std::fs::create_dir_all(&data).expect("the directory can be created");
    let mut bench = Command::new(env!("CARGO_BIN_EXE_bench"))
        .args(["all", "--glance", "--gib"])
        .env(paths::DATA, &data)
        .env_remove("RUST_BACKTRACE")
        // The tables would bury the cause of a failure.
        .stdout(Stdio::null())
        .spawn()
        .expect("the bench binary is built");
    let started = Instant::now();
    let status = loop {
        if let Some(status) = bench.try_wait().expect("the process can be polled") {
            break status;
        }
        if started.elapsed() > PATIENCE {
            bench.kill().expect("the process is running");
            panic!("the benchmarks took longer than {} s", PATIENCE.as_secs());
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    assert!(status.success(), "a benchmark failed; see the output above");
}

/// Installs `wrk`, which generates the load of some benchmarks.
fn install_wrk() {
    if bench::wrk::check().is_ok() {
        return;
    }
    let apt = |arguments: &[&str]| {
        let status = Command::new("apt-get").args(arguments).status();
        status.is_ok_and(|status| status.success())
    };
    let is_installed = apt(&["update"]) && apt(&["install", "--yes", "wrk"]);
    assert!(
        is_installed,
        "wrk is missing; install it (on Debian: apt-get install wrk)"
    );
}
