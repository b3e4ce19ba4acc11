//! Smoke test: runs each benchmark once, briefly. The numbers are meaningless here.

use bench::paths;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// All benchmarks together take less than a third of this.
const PATIENCE: Duration = Duration::from_secs(900);

#[test]
fn measurements_work() {
    install_wrk();
    let data = paths::data().expect("tests have the release profile");
    let data = data.with_file_name("bench-glance-data");
    std::fs::create_dir_all(&data).expect("the folder can be made");
    let mut bench = Command::new(env!("CARGO_BIN_EXE_bench"))
        .args(["all", "--glance"])
        .env(paths::DATA, &data)
        .env_remove("RUST_BACKTRACE")
        // The tables would bury the cause of a failure.
        .stdout(Stdio::null())
        .spawn()
        .expect("it is built");
    let started = Instant::now();
    let status = loop {
        if let Some(status) = bench.try_wait().expect("it can be waited for") {
            break status;
        }
        if started.elapsed() > PATIENCE {
            bench.kill().expect("it is there");
            panic!("the measurements take longer than {} s", PATIENCE.as_secs());
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    assert!(status.success(), "what failed is above");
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
        "wrk is missing; install it, on Debian by: apt-get install wrk"
    );
}
