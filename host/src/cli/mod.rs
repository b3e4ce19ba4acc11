//! The CLI: argument definitions and dispatch to the commands.
//!
//! Each command has its own file. Commands return errors as a [`Failure`], which is printed here,
//! once, with its causes. Results go to standard output, and progress messages go to standard
//! error.

use crate::os::{Os, console, task};
use clap::{Parser, Subcommand};
use failure::Failure;
use output::{Paint, Style};
use std::process::ExitCode;

pub(crate) mod apply;
pub mod build;
mod demo;
mod dev;
mod exec;
pub mod failure;
pub mod wit_sync;

mod admin;
mod api;
mod backup;
mod call;
mod certs;
mod chaos;
pub(crate) mod check;
mod cluster_state;
mod compile;
mod config_keys;
mod group;
mod inspect;
mod launcher;
mod lifecycle;
mod load;
mod logs;
mod moving;
mod new;
mod oci;
mod output;
mod pack;
mod progress;
mod restore;
mod revisions;
mod run;
mod status;
mod storage;
mod store;
mod swap;
mod table;
mod top;
mod trace;
mod vectors;
mod wit;

/// The file parser of `store load`, exported for the fuzz target.
#[doc(hidden)]
pub use store::batches as read_store_file;

/// Runs distributed applications made of WebAssembly components.
#[derive(Debug, Parser)]
#[command(
    name = "bookshop-host",
    version,
    arg_required_else_help = true,
    after_help = "Start with:\n  bookshop-host demo\n  bookshop-host new shop\n\nExit codes: 0 done, 1 it failed, 2 the command or the configuration is wrong, 3 no host answers, 4 the file that `apply` put in place is active, and copies of state are still being made."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the built-in bookshop on three local hosts
    #[command(
        after_help = "Nothing else has to be there: no sources, no compiler and no network. What the shop keeps is in ~/.local/share/bookshop-host, and the next demo goes on with it; remove the folder to start over.\n\nExamples:\n  bookshop-host demo\n  bookshop-host demo --port 18080 --data shop\n  bookshop-host demo --course lab1"
    )]
    Demo(demo::Arguments),
    /// Create an application, or add a service to the current one, in one of several languages
    #[command(
        after_help = "Outside any application it makes one: a cluster file and a service. Inside one it adds a service, and its section at the end of the cluster file. Where cargo builds the services together, as in the bookshop, --into names the file. Nothing that exists is overwritten.\n\nExamples:\n  bookshop-host new shop\n  bookshop-host new shop --lang python\n  bookshop-host new greeter --lang javascript --export greeter\n  bookshop-host new page --lang python --import greeter"
    )]
    New(new::Arguments),
    /// Build stale components, then start every host in the cluster file as a separate process
    #[command(
        after_help = "Examples:\n  bookshop-host run config/cluster.toml\n  bookshop-host run config/cluster.toml --host alpha\n  bookshop-host run config/cluster.toml --log json 2> bookshop.log"
    )]
    Run(run::Arguments),
    /// Run every host, and hot swap components when their sources change
    #[command(
        after_help = "The cluster has to keep its own state: `control = true` below `[cluster]`. What is saved is built, and takes its place on all hosts, whose state is kept; what does not build or fit is said, and everything runs on as it was.\n\nExample:\n  bookshop-host dev config/cluster.toml"
    )]
    Dev(dev::Arguments),
    /// Build and compile the components that are missing or stale
    #[command(
        after_help = "Examples:\n  bookshop-host build\n  bookshop-host build config/cluster.toml fraud-detection"
    )]
    Build(build::Arguments),
    /// Check the cluster file and its components without starting anything
    #[command(
        after_help = "Examples:\n  bookshop-host check\n  bookshop-host check config/cluster.toml --build --json"
    )]
    Check(check::Arguments),
    /// Pack an application into one file that runs wherever bookshop-host is installed
    #[command(
        after_help = "The file has the cluster file, its components, and the files that services read: an OCI image layout. The same application gives the same bytes. `run`, `check`, `apply` and `inspect` take it in the place of a cluster file.\nEverything that belongs to it is in one folder, in which its relative paths begin too: beside the file, called as the cluster, or the one that `run --data` names.\n\nExamples:\n  bookshop-host pack config/cluster.toml -o bookshop.tar\n  bookshop-host run bookshop.tar"
    )]
    Pack(pack::Arguments),
    /// Push a component or an application to a registry
    #[command(
        after_help = "Any OCI registry takes it, and other tools can use it: a component is a Wasm OCI artifact. A cluster file is packed first. What `docker login` or `podman login` has written down is used. Registries on this machine are asked without TLS.\nWhat is printed names it forever, and can stand in a cluster file: wasm = \"oci://ghcr.io/ann/greeter@sha256:…\"\n\nExamples:\n  bookshop-host push greeter.wasm ghcr.io/ann/greeter:1.0\n  bookshop-host push config/cluster.toml localhost:5000/bookshop:1.0"
    )]
    Push(oci::Push),
    /// Pull a component or an application from a registry
    #[command(
        after_help = "Examples:\n  bookshop-host pull ghcr.io/ann/greeter:1.0\n  bookshop-host pull localhost:5000/bookshop:1.0 -o bookshop.tar"
    )]
    Pull(oci::Pull),
    /// Call a function of a running service
    #[command(
        after_help = "Arguments and results are WAVE text: 42, \"text\", {field: 1}, [1, 2], some(1), ok(1), case(1).\nAn answer err(…) is an answer: the exit code is 0.\n\nExamples:\n  bookshop-host call suggestions.suggest '[{name: \"Book A\", quantity: 1}]'\n  bookshop-host call bookshop:shop/suggestions.suggest '[]' --json --timeout 2s\n  bookshop-host call suggestions.suggest '[]' --cluster config/cluster.toml --host beta --as reports"
    )]
    Call(call::Arguments),
    /// Print test values for every type of an interface, or check that a service returns them
    /// unchanged
    #[command(
        after_help = "For a service in another language, or another toolchain: the ends of all numbers, NaN, texts in every script, empty and long lists, each case and each flag. A line is one call.\nWith --check each function that returns what it is given is called with all its values, through the host at --api. The exit code is 1 if one came back otherwise.\n\nExamples:\n  bookshop-host vectors shop:greeter/greeter\n  bookshop-host vectors greeter --json > vectors.json\n  bookshop-host vectors echo --check"
    )]
    Vectors(vectors::Arguments),
    /// Run a WebAssembly program once, passing through its standard streams and exit code
    #[command(
        after_help = "The program is a component that exports `wasi:cli/run`, of WASI 0.2 or 0.3. It gets what a service gets, and no more: the folder, the variables and the addresses that are named here, and 64 MiB of memory. Options for this command stand before the file, all after it are the program's.\nThe exit code is the program's; 1 also if it trapped or was ended.\n\nExamples:\n  bookshop-host exec report.wasm --since 2026-01-01 < orders.csv > report.txt\n  bookshop-host exec --files data --env REGION=north --grant tcp:localhost:5432 import.wasm"
    )]
    Exec(exec::Arguments),
    /// Show a component's interfaces, digest, size and requirements, or the contents of a packed
    /// application
    #[command(
        after_help = "Examples:\n  bookshop-host inspect target/wasm32-wasip2/component/fraud_detection.wasm\n  bookshop-host inspect service.wasm --wit > service.wit\n  bookshop-host inspect bookshop.tar"
    )]
    Inspect(inspect::Arguments),
    /// Show the hosts and services of the running cluster
    #[command(
        after_help = "Examples:\n  bookshop-host status\n  bookshop-host status --admin 127.0.0.1:9102 --json\n  bookshop-host status --field hosts.beta.pid\n  bookshop-host status --field groups.database.leader\n  bookshop-host status --field 'hosts.*.api'"
    )]
    Status(status::Arguments),
    /// Watch services, leaders and queues of the running cluster
    #[command(
        after_help = "Rates are of the last second, latencies of the last minute. CPU is that of all hosts together: 100 % is one core.\n\nExample:\n  bookshop-host top --admin 127.0.0.1:9102"
    )]
    Top(top::Arguments),
    /// Show the logs of running hosts
    #[command(
        after_help = "On a terminal lines end with what is known besides: the trace of a call, the version that served it, what the service added. --grep looks there too.\n\nExamples:\n  bookshop-host logs --follow\n  bookshop-host logs fraud-detection payment --lines 20\n  bookshop-host logs --all-hosts --since 10min --level warn\n  bookshop-host logs --all-hosts --grep trace=4bf92f3577b34da6"
    )]
    Logs(logs::Arguments),
    /// Show a request's path through services and hosts, or list the latest, slowest and failed
    /// requests
    #[command(
        visible_alias = "traces",
        after_help = "Each call is a line below its caller, with the host that carried it out and a bar for its time: ░ while it waited for its turn, █ while it ran. An order is found by its identity, with everything that was done about it; answers of `api` and errors name their trace.\nHosts remember the latest traces, and those that failed or were slow longer.\n\nExamples:\n  bookshop-host trace\n  bookshop-host trace 4bf92f3577b34da6a3ce929d0e0e4736\n  bookshop-host trace 1c0f4a2e-8f5b-4f0e-9d7a-3f2b6c1d0e9a --json"
    )]
    Trace(trace::Arguments),
    /// Stop a service after draining its calls
    #[command(after_help = "Example:\n  bookshop-host stop fraud-detection")]
    Stop(lifecycle::Service),
    /// Start a stopped service
    #[command(
        after_help = "A service that runs reads its files, standard input and secrets again.\n\nExample:\n  bookshop-host start fraud-detection"
    )]
    Start(lifecycle::Service),
    /// Stop a host after draining its calls
    #[command(after_help = "Example:\n  bookshop-host stop-host beta")]
    StopHost(lifecycle::Host),
    /// Start a stopped host
    #[command(after_help = "Example:\n  bookshop-host start-host beta")]
    StartHost(lifecycle::Host),
    /// Drain a host and restart it in place, without refusing connections
    #[command(
        after_help = "Connections that come meanwhile wait, and are answered by the new one.\n\nExample:\n  bookshop-host restart-host beta"
    )]
    RestartHost(lifecycle::Host),
    /// Compare a cluster file with the active one, and apply it to the running cluster
    #[command(
        after_help = "The cluster has to keep its own state: `control = true` below `[cluster]`. The file is rolled out one host at a time: each fetches the components, restarts in place, and goes back if it cannot run them, which leaves the others as they are.\nIf the file is active and copies of state are still being made when --wait is over, the exit code is 4.\nWithout a terminal to ask on, --yes is needed.\n\nExamples:\n  bookshop-host apply config/cluster.toml\n  bookshop-host apply --revision 3\n  bookshop-host apply config/cluster.toml --dry-run --json\n  bookshop-host apply config/cluster.toml --yes --admin 127.0.0.1:9102"
    )]
    Apply(apply::Arguments),
    /// Replace a service's component on all hosts without downtime
    #[command(
        after_help = "The cluster has to keep its own state: `control = true` below `[cluster]`. One host after another loads the component, links it and every service that calls it, and lets calls find it; calls under way finish on the old one. If more calls fail than before, or the median call takes much longer than with the old one, all hosts go back to that. What its callers cannot call is refused before anything changes.\nWith --canary it gets growing shares of the calls first, on all hosts, whoever dies meanwhile; without 100% at the end it stays at the last one, until `swap` gives it all calls or `rollback` none.\n\nExamples:\n  bookshop-host swap fraud-detection target/wasm32-wasip2/component/fraud_detection_v2.wasm\n  bookshop-host swap fraud-detection v2.wasm --canary 5%,25%,100% --every 30s\n  bookshop-host swap fraud-detection v2.wasm --dry-run\n  bookshop-host swap fraud-detection v2.wasm --grant 'storage = \"volatile\"'\n  bookshop-host swap fraud-detection v2.wasm --json --admin 127.0.0.1:9102"
    )]
    Swap(swap::Swap),
    /// Roll a service back to its previous component
    #[command(after_help = "Example:\n  bookshop-host rollback fraud-detection")]
    Rollback(swap::Rollback),
    /// Move a service to other hosts without downtime
    #[command(
        after_help = "The cluster has to keep its own state: `control = true` below `[cluster]`. The service is in both places while it moves, so no call misses it; a replicated one takes its state along, and needs as many hosts as it has replicas.\n\nExamples:\n  bookshop-host move fraud-detection --to alpha\n  bookshop-host move orders --to beta,gamma,delta --json"
    )]
    Move(moving::Arguments),
    /// Show a service's current and previous components, and the outcome of each
    #[command(
        after_help = "Examples:\n  bookshop-host versions fraud-detection\n  bookshop-host versions fraud-detection --json"
    )]
    Versions(swap::Versions),
    /// Show the active and earlier cluster files, and each host's rollout progress
    #[command(
        visible_alias = "control",
        after_help = "Examples:\n  bookshop-host revisions\n  bookshop-host revisions --json\n  bookshop-host revisions --file 3 > before.toml"
    )]
    Revisions(revisions::Arguments),
    /// Show and change a service's replicas and leader
    #[command(subcommand)]
    Group(group::Command),
    /// Read and change the keys of a store
    #[command(subcommand)]
    Store(store::Command),
    /// Back up replicated services to one file without downtime
    #[command(
        after_help = "Each service is written as of one entry, and has everything that was answered before the command began.\nThe file has checksums of all parts and of the whole. Keep it where the hosts are not.\nWith - it goes to standard output, and everything that is said to standard error; the exit code is 1 if it was not read to its end.\nThe cluster file is not in it, unless `control` is named: keep that too.\n\nExamples:\n  bookshop-host backup shop.backup\n  bookshop-host backup - | gzip > shop.backup.gz\n  bookshop-host backup orders.backup orders --json"
    )]
    Backup(backup::Arguments),
    /// Restore a backup into empty hosts
    #[command(
        after_help = "The hosts must not run, and must keep nothing: move their `log` and `state` away first. The whole backup is compared with its checksums before anything is written.\nWithout --host all hosts of the file get it, whose folders have to be on this machine; with --host that one begins alone, and the others, started with nothing, join it.\nServices that are not in the backup begin empty.\nThe cluster may have another name, and other hosts at other addresses, than that of the backup: what it runs is what the cluster file says.\n\nExamples:\n  bookshop-host restore shop.backup config/cluster.toml\n  gunzip < shop.backup.gz | bookshop-host restore - config/cluster.toml\n  bookshop-host restore shop.backup config/cluster.toml --host alpha"
    )]
    Restore(restore::Arguments),
    /// Inject faults into the links between running hosts, and heal them
    #[command(
        subcommand,
        after_help = "The cluster file has to allow it: `[chaos]`, and below it `enabled = true`. A link has at most one drop and one delay;\na later command replaces the one of its kind. A host that starts again has no faults on its links.\n\nExamples:\n  bookshop-host chaos partition alpha beta,gamma --for 10s\n  bookshop-host chaos drop alpha beta 20%\n  bookshop-host chaos show\n  bookshop-host chaos heal"
    )]
    Chaos(chaos::Command),
    /// Send orders to a running bookshop at a fixed rate, and check that its books balance
    #[command(
        after_help = "Orders are due at the asked rate, whatever the answers take, and latency counts from then on. An order without an answer is sent again, to the next host, with the same Idempotency-Key. Then the orders are waited for, and the books have to balance: every approved order is completed, failed or waiting; customers paid for what was completed; and as many copies are gone. It cannot balance if others buy at the same time.\nThese are real orders: the stock is less afterwards.\nCtrl-C ends the load, once more the wait; there is a balance all the same. The exit code is 1 if the books do not balance.\n\nExamples:\n  bookshop-host load --orders 1000 --rate 200 --hosts localhost:8080,localhost:8081 --api localhost:7201\n  bookshop-host load --orders 500 --rate 50 --hosts :8080 --api :7201 --mix good=1,oversold=1 --wait 5min --json"
    )]
    Load(shop_load::Arguments),
    /// Create and rotate the certificates with which hosts authenticate each other
    #[command(subcommand)]
    Certs(certs::Command),
    /// Inspect the on-disk data of stopped hosts
    #[command(subcommand)]
    Storage(storage::Command),
    /// Work with WIT packages
    #[command(subcommand)]
    Wit(wit::Command),
    /// Explain every key of a cluster file
    #[command(
        after_help = "Examples:\n  bookshop-host config-keys\n  bookshop-host config-keys limits"
    )]
    ConfigKeys(config_keys::Arguments),
    /// Compile one component; hosts run this as a child process
    #[command(name = crate::component::compile::COMPILE_COMMAND, hide = true)]
    CompileComponent(compile::Arguments),
}

/// The entry point: parses the command line, runs the command and prints any error.
#[must_use]
pub fn main() -> ExitCode {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            // Help goes to standard output with code 0, and errors to standard error with code 2. A
            // closed stream only loses the text.
            let _ = error.print();
            return u8::try_from(error.exit_code()).map_or(ExitCode::FAILURE, ExitCode::from);
        }
    };
    let done = match task::runtime() {
        Ok(runtime) => runtime.block_on(cli.run(&Os::real())),
        Err(error) => Err(Failure::operation(&error)),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            let style = Style::of_stderr();
            for message in failure.messages() {
                let message = style.paint(Paint::Plain, message);
                console::line(&format!("{} {message}", style.bad("error:")));
            }
            ExitCode::from(failure.code())
        }
    }
}

impl Cli {
    async fn run(self, os: &Os) -> Result<(), Failure> {
        match self.command {
            Command::Demo(arguments) => demo::run(arguments, os).await,
            Command::New(arguments) => new::run(&arguments, os),
            Command::Run(arguments) => run::run(arguments, os).await,
            Command::Dev(arguments) => dev::run(arguments, os).await,
            Command::Build(arguments) => build::run(arguments, os).await,
            Command::Check(arguments) => check::run(arguments, os).await,
            Command::Pack(arguments) => pack::run(&arguments, os).await,
            Command::Push(push) => push.run(os).await,
            Command::Pull(pull) => pull.run(os).await,
            Command::Call(arguments) => call::run(arguments, os).await,
            Command::Vectors(arguments) => vectors::run(&arguments, os).await,
            Command::Exec(arguments) => exec::run(arguments, os).await,
            Command::Inspect(arguments) => inspect::run(&arguments, os),
            Command::Status(arguments) => status::run(&arguments, os).await,
            Command::Top(arguments) => top::run(&arguments, os).await,
            Command::Logs(arguments) => logs::run(&arguments, os).await,
            Command::Trace(arguments) => trace::run(&arguments, os).await,
            Command::Stop(service) => service.stop(os).await,
            Command::Start(service) => service.start(os).await,
            Command::StopHost(host) => host.stop(os).await,
            Command::StartHost(host) => host.start(os).await,
            Command::RestartHost(host) => host.restart(os).await,
            Command::Apply(arguments) => apply::run(&arguments, os).await,
            Command::Swap(swap) => swap.run(os).await,
            Command::Rollback(rollback) => rollback.run(os).await,
            Command::Move(arguments) => moving::run(&arguments, os).await,
            Command::Versions(versions) => versions.run(os).await,
            Command::Revisions(arguments) => revisions::run(&arguments, os).await,
            Command::Group(command) => group::run(command, os).await,
            Command::Store(command) => store::run(command, os).await,
            Command::Backup(arguments) => backup::run(&arguments, os).await,
            Command::Restore(arguments) => restore::run(&arguments, os).await,
            Command::Chaos(command) => chaos::run(&command, os).await,
            Command::Load(arguments) => load::run(&arguments).await,
            Command::Certs(command) => certs::run(command, os).await,
            Command::Storage(command) => storage::run(&command, os),
            Command::Wit(command) => wit::run(&command, os),
            Command::ConfigKeys(arguments) => config_keys::run(&arguments),
            Command::CompileComponent(arguments) => compile::run(&arguments, os),
        }
    }
}

#[cfg(test)]
mod tests;
