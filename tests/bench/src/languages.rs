//! L1: one pooled call in each language of `config/marshalling.toml`, and the first call after a
//! swap.

use crate::cluster::{Cluster, operate};
use crate::cluster_file::{Draft, HOSTS, renamed};
use crate::pair::microseconds;
use crate::report::{Report, Row};
use crate::scale::Scale;
use crate::statistics::Samples;
use crate::{Outcome, paths};
use bookshop_host::client::{CallOptions, Client};
use bookshop_os::{Os, task};
use std::path::Path;
use std::time::{Duration, Instant};
use wasmtime::component::Val;

const SERVICE: &str = "trials";
/// Long, because an interpreter has to be compiled first.
const PATIENCE: Duration = Duration::from_secs(300);
const SWAPS: u32 = 5;

/// Measures Rust, and each other language that is built.
///
/// # Errors
/// The host does not start, or a call or swap fails.
pub fn measure(scale: &Scale, report: &mut Report) -> Outcome {
    report.begin(
        "languages",
        "String round trip to a pooled instance, through `api` (L1)",
    );
    report.row(&language("rust", &paths::guest("fixture-trials")?, scale)?);
    for name in ["c", "go", "javascript", "python"] {
        let wasm = paths::repository().join(format!("target/marshalling/{name}.wasm"));
        match wasm.is_file() {
            true => report.row(&language(name, &wasm, scale)?),
            false => report.note(&format!(
                "{name} was skipped: run `bookshop-host build config/marshalling.toml`"
            )),
        }
    }
    Ok(())
}

fn language(name: &str, wasm: &Path, scale: &Scale) -> Outcome<Row> {
    paths::forget(&HOSTS)?;
    let draft = Draft::of(&format!(
        "[cluster]\nname = \"languages\"\n[[host]]\nname = \"alpha\"\n[service.{SERVICE}]\nwasm = {wasm:?}\n"
    ))?;
    let file = draft.pooled().controlled(SERVICE)?.write()?;
    let mut cluster = Cluster::start_one(&scale.program, &file)?;
    cluster.until_running(PATIENCE)?;
    let other = paths::data()?.join("other.wasm");
    std::fs::write(&other, renamed(&std::fs::read(wasm)?, "other")?)?;
    let [mut steady, mut paused, mut swapped] = std::array::from_fn(|_| Samples::default());
    task::runtime()?.block_on(async {
        let (host, options) = (&file.hosts[0], CallOptions::default());
        let client = Client::connect(host.api, &Os::real()).await?;
        let function = client.function(SERVICE, "text").await?;
        let text = [Val::String("Hello Distributed World".into())];
        let call = async || -> Outcome<f64> {
            let begin = Instant::now();
            match function.call(&text, &options).await? == text {
                true => Ok(microseconds(begin.elapsed())),
                false => Err("the call returned a different string".into()),
            }
        };
        for (_, next) in (0..scale.amount(SWAPS)).zip([&other, wasm].iter().cycle()) {
            for _ in 0..scale.calls_per_round {
                steady.add(call().await?);
            }
            // Any command leaves the caches cold. This shows how much of a first call's latency is
            // not due to the swap.
            operate(&scale.program, host.admin, &["status"])?;
            paused.add(call().await?);
            operate(
                &scale.program,
                host.admin,
                &["swap", SERVICE, &next.to_string_lossy()],
            )?;
            swapped.add(call().await?);
        }
        Outcome::Ok(())
    })?;
    cluster.stop()?;
    paths::forget(&HOSTS)?;
    Ok(Row::new(name)
        .number("p50 µs", steady.sorted().median(), 0)
        .number("first after status µs", paused.sorted().median(), 0)
        .number("first after swap µs", swapped.sorted().median(), 0))
}
