//! The CLI: argument definitions and dispatch to the commands.
//!
//! Each command has its own file. Commands return errors as a [`Failure`], which is printed here,
//! once, with its causes. Results go to standard output, and progress messages go to standard
//! error.

use bookshop_os::{Os, console, task};
use clap::{Parser, Subcommand};
use failure::Failure;
use output::{Style, TextStyle};
use std::process::ExitCode;

pub(crate) mod apply;
mod build;
mod demo;
mod dev;
mod exec;
mod failure;
mod wit_sync;

mod adapter;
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
mod help;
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
mod sql;
mod status;
mod storage;
mod store;
mod swap;
mod table;
mod templates;
mod test;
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
    help_template = help::template(),
    after_help = "Start with:\n  bookshop-host demo\n  bookshop-host new shop\n\nExit codes: 0 success, 1 the operation failed, 2 invalid command or configuration, 3 no host responds, 4 the file from `apply` is active but replicas are still being created."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the built-in bookshop on three local hosts
    #[command(
        after_help = "The shop needs no sources, compiler or network. It stores its data in ~/.local/share/bookshop-host, and the next demo resumes from it; delete that directory to start over.\n\nExamples:\n  bookshop-host demo\n  bookshop-host demo --port 18080 --data shop\n  bookshop-host demo --course lab1\n  bookshop-host demo --example conduit"
    )]
    Demo(demo::Arguments),
    /// Create an application, or add a service to the current one, in one of several languages
    #[command(
        after_help = "Outside an application, this creates one: a cluster file and a service. Inside one, it adds a service and appends its section to the cluster file. If cargo builds the services as one workspace, as in the bookshop, specify the cluster file with --into. Existing files are never overwritten.\n\nExamples:\n  bookshop-host new shop\n  bookshop-host new shop --lang python\n  bookshop-host new shop --framework flask\n  bookshop-host new greeter --lang javascript --export greeter\n  bookshop-host new page --lang python --import greeter"
    )]
    New(new::Arguments),
    /// Build stale components, then start every host in the cluster file as a separate process
    #[command(
        after_help = "Examples:\n  bookshop-host run config/cluster.toml\n  bookshop-host run config/cluster.toml --host alpha\n  bookshop-host run config/cluster.toml --log json 2> bookshop.log"
    )]
    Run(run::Arguments),
    /// Run every host, and hot swap components when their sources change
    #[command(
        after_help = "Requires the cluster's control state: `control = true` under `[cluster]`. Saved changes are built and swapped in on all hosts, and state is preserved. If a change fails to build or is incompatible, the error is printed and the cluster keeps running unchanged.\n\nExample:\n  bookshop-host dev config/cluster.toml"
    )]
    Dev(dev::Arguments),
    /// Run a command against the application, started on free ports with temporary data
    #[command(
        after_help = "Builds the application, starts all its hosts on this machine, runs the command, stops the hosts and deletes their data. The exit code is the command's.\nThe command gets the first host's addresses in BOOKSHOP_URL, BOOKSHOP_API and BOOKSHOP_ADMIN, and the URLs of all hosts in BOOKSHOP_URLS, separated by spaces. Other bookshop-host commands read these variables.\n\nExamples:\n  bookshop-host test -- npm run e2e\n  bookshop-host test config/cluster.toml -- sh -c 'curl --fail $BOOKSHOP_URL/todos'"
    )]
    Test(test::Arguments),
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
        after_help = "The file is an OCI image layout with the cluster file, its components, and the files that services read. The output is reproducible. `run`, `check`, `apply` and `inspect` accept it in place of a cluster file.\nThe application keeps all its files in one directory, which is also the base for its relative paths: a directory named after the cluster next to the file, or the one given to `run --data`.\n\nExamples:\n  bookshop-host pack config/cluster.toml -o bookshop.tar\n  bookshop-host run bookshop.tar"
    )]
    Pack(pack::Arguments),
    /// Push a component or an application to a registry
    #[command(
        after_help = "Works with any OCI registry. A component is stored as a Wasm OCI artifact, so other tools can use it. A cluster file is packed first. Credentials come from `docker login` or `podman login`. Registries on this machine are accessed without TLS.\nThe printed reference is immutable and can be used in a cluster file: wasm = \"oci://ghcr.io/ann/greeter@sha256:…\"\n\nExamples:\n  bookshop-host push greeter.wasm ghcr.io/ann/greeter:1.0\n  bookshop-host push config/cluster.toml localhost:5000/bookshop:1.0"
    )]
    Push(oci::Push),
    /// Pull a component or an application from a registry
    #[command(
        after_help = "Examples:\n  bookshop-host pull ghcr.io/ann/greeter:1.0\n  bookshop-host pull localhost:5000/bookshop:1.0 -o bookshop.tar"
    )]
    Pull(oci::Pull),
    /// Call a function of a running service
    #[command(
        after_help = "Arguments and results are WAVE text: 42, \"text\", {field: 1}, [1, 2], some(1), ok(1), case(1).\nAn err(…) result counts as a successful call: the exit code is 0.\n\nExamples:\n  bookshop-host call suggestions.suggest '[{name: \"Book A\", quantity: 1}]'\n  bookshop-host call bookshop:shop/suggestions.suggest '[]' --json --timeout 2s\n  bookshop-host call suggestions.suggest '[]' --cluster config/cluster.toml --host beta --as reports"
    )]
    Call(call::Arguments),
    /// Print test values for every type of an interface, or check that a service returns them
    /// unchanged
    #[command(
        after_help = "Use this to test a service built with another language or toolchain. The values cover numeric limits, NaN, strings in every script, empty and long lists, and every case and flag. Each line is one call.\nWith --check, each function that echoes its input is called with all its values, through the host at --api. The exit code is 1 if any value comes back changed.\n\nExamples:\n  bookshop-host vectors shop:greeter/greeter\n  bookshop-host vectors greeter --json > vectors.json\n  bookshop-host vectors echo --check"
    )]
    Vectors(vectors::Arguments),
    /// Run a WebAssembly program once, passing through its standard streams and exit code
    #[command(
        after_help = "The file must be a component that exports `wasi:cli/run` from WASI 0.2 or 0.3. It is sandboxed like a service: it gets only the directory, variables and addresses given here, and 64 MiB of memory. Options for this command go before the file; everything after the file is passed to the component.\nThe exit code is the component's, or 1 if it trapped or was terminated.\n\nExamples:\n  bookshop-host exec report.wasm --since 2026-01-01 < orders.csv > report.txt\n  bookshop-host exec --files data --env REGION=north --grant tcp:localhost:5432 import.wasm"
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
        after_help = "Rates cover the last second and latencies the last minute. CPU is the total for all hosts: 100 % is one core.\n\nExample:\n  bookshop-host top --admin 127.0.0.1:9102"
    )]
    Top(top::Arguments),
    /// Show the logs of running hosts
    #[command(
        after_help = "On a terminal, each line ends with its fields: the call's trace, the version that served it, and any that the service added. --grep searches the fields too.\n\nExamples:\n  bookshop-host logs --follow\n  bookshop-host logs fraud-detection payment --lines 20\n  bookshop-host logs --all-hosts --since 10min --level warn\n  bookshop-host logs --all-hosts --grep trace=4bf92f3577b34da6"
    )]
    Logs(logs::Arguments),
    /// Show a request's path through services and hosts, or list the latest, slowest and failed
    /// requests
    #[command(
        visible_alias = "traces",
        after_help = "Each call is a line below its caller, with the host that executed it and a time bar: ░ while queued, █ while running. An order ID finds all work related to that order. API responses and errors include their trace ID.\nHosts retain the latest traces, and keep failed and slow ones longer.\n\nExamples:\n  bookshop-host trace\n  bookshop-host trace 4bf92f3577b34da6a3ce929d0e0e4736\n  bookshop-host trace 1c0f4a2e-8f5b-4f0e-9d7a-3f2b6c1d0e9a --json"
    )]
    Trace(trace::Arguments),
    /// Stop a service after draining its calls
    #[command(after_help = "Example:\n  bookshop-host stop fraud-detection")]
    Stop(lifecycle::Service),
    /// Start a stopped service
    #[command(
        after_help = "A running service reloads its files, standard input and secrets.\n\nExample:\n  bookshop-host start fraud-detection"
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
        after_help = "Connections that arrive during the restart wait and are served afterwards.\n\nExample:\n  bookshop-host restart-host beta"
    )]
    RestartHost(lifecycle::Host),
    /// Compare a cluster file with the active one, and apply it to the running cluster
    #[command(
        after_help = "Requires the cluster's control state: `control = true` under `[cluster]`. The file is rolled out one host at a time. Each host fetches the components and restarts in place. A host that cannot run them rolls back, and the other hosts stay unchanged.\nThe exit code is 4 if the file is active but replicas are still being created when --wait expires.\nWithout a terminal for confirmation, --yes is required.\n\nExamples:\n  bookshop-host apply config/cluster.toml\n  bookshop-host apply --revision 3\n  bookshop-host apply config/cluster.toml --dry-run --json\n  bookshop-host apply config/cluster.toml --yes --admin 127.0.0.1:9102"
    )]
    Apply(apply::Arguments),
    /// Replace a service's component on all hosts without downtime
    #[command(
        after_help = "Requires the cluster's control state: `control = true` under `[cluster]`. Each host in turn loads the component, links it and every service that calls it, and routes new calls to it; calls in flight finish on the old one. If the error rate rises or the median latency is much higher than before, all hosts roll back. A component that is incompatible with its callers is refused before anything changes.\nWith --canary, the component first receives growing shares of the calls on all hosts, even if hosts fail during the rollout. If the last step is not 100%, it stays at that share until `swap` promotes it or `rollback` withdraws it.\n\nExamples:\n  bookshop-host swap fraud-detection target/wasm32-wasip2/component/fraud_detection_v2.wasm\n  bookshop-host swap fraud-detection v2.wasm --canary 5%,25%,100% --every 30s\n  bookshop-host swap fraud-detection v2.wasm --dry-run\n  bookshop-host swap fraud-detection v2.wasm --grant 'storage = \"volatile\"'\n  bookshop-host swap fraud-detection v2.wasm --json --admin 127.0.0.1:9102"
    )]
    Swap(swap::Swap),
    /// Roll a service back to its previous component
    #[command(after_help = "Example:\n  bookshop-host rollback fraud-detection")]
    Rollback(swap::Rollback),
    /// Move a service to other hosts without downtime
    #[command(
        after_help = "Requires the cluster's control state: `control = true` under `[cluster]`. The service runs on both the old and the new hosts during the move, so no call fails to reach it. A replicated service takes its state along and needs as many hosts as it has replicas.\n\nExamples:\n  bookshop-host move fraud-detection --to alpha\n  bookshop-host move orders --to beta,gamma,delta --json"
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
    /// Run SQL on a database, or check, export or load it
    #[command(
        after_help = "All statements of an argument or of standard input run in one transaction. On a terminal, the command starts a shell.\n--export writes one consistent snapshot while the database keeps serving. --load replaces the whole database atomically, and never changes its input. The exit code of --check is 1 if it finds anything.\n\nExamples:\n  bookshop-host sql books\n  bookshop-host sql books 'SELECT * FROM authors LIMIT 10' --json\n  bookshop-host sql books < corrections.sql\n  bookshop-host sql books --check\n  bookshop-host sql books --export books.db\n  bookshop-host sql books --load books.sql --replace"
    )]
    Sql(sql::Arguments),
    /// Back up replicated services to one file without downtime
    #[command(
        after_help = "Each service is saved as of a single log entry, and includes every write acknowledged before the command started.\nThe file has checksums for each part and for the whole. Store it away from the hosts.\nWith -, the backup goes to standard output and all messages to standard error; the exit code is 1 if the output is not read to the end.\nThe cluster file is included only if you list `control`, so save it too.\n\nExamples:\n  bookshop-host backup shop.backup\n  bookshop-host backup - | gzip > shop.backup.gz\n  bookshop-host backup orders.backup orders --json"
    )]
    Backup(backup::Arguments),
    /// Restore a backup into empty hosts
    #[command(
        after_help = "The hosts must be stopped and empty: move their `log` and `state` away first. The whole backup is verified against its checksums before anything is written.\nWithout --host, every host in the file is restored, and their directories must be on this machine. With --host, that host starts alone, and the others join it when started empty.\nServices that are not in the backup start empty.\nThe cluster's name, hosts and addresses may differ from those in the backup: the cluster file determines what runs.\n\nExamples:\n  bookshop-host restore shop.backup config/cluster.toml\n  gunzip < shop.backup.gz | bookshop-host restore - config/cluster.toml\n  bookshop-host restore shop.backup config/cluster.toml --host alpha"
    )]
    Restore(restore::Arguments),
    /// Inject faults into the links between running hosts, and heal them
    #[command(
        subcommand,
        after_help = "Requires `enabled = true` under `[chaos]` in the cluster file. A link has at most one drop and one delay;\na later command replaces the fault of the same kind. Restarting a host clears the faults on its links.\n\nExamples:\n  bookshop-host chaos partition alpha beta,gamma --for 10s\n  bookshop-host chaos drop alpha beta 20%\n  bookshop-host chaos show\n  bookshop-host chaos heal"
    )]
    Chaos(chaos::Command),
    /// Send orders to a running bookshop at a fixed rate, and check that its books balance
    #[command(
        after_help = "Orders are scheduled at the requested rate regardless of response times, and latency is measured from the scheduled time. An order without a response is retried on the next host with the same Idempotency-Key. The command then waits for the orders and checks the books: every approved order is completed, failed or waiting; customers paid for the completed orders; and the stock fell by the copies sold. The books cannot balance if others buy at the same time.\nThese are real orders, so they reduce the stock.\nCtrl-C stops the load, and a second Ctrl-C stops the wait; the balance is still checked. The exit code is 1 if the books do not balance.\n\nExamples:\n  bookshop-host load --orders 1000 --rate 200 --hosts localhost:8080,localhost:8081 --api localhost:7201\n  bookshop-host load --orders 500 --rate 50 --hosts :8080 --api :7201 --mix good=1,oversold=1 --wait 5min --json"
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
    #[command(name = bookshop_runtime::compile::COMPILE_COMMAND, hide = true)]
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
                let message = style.paint(TextStyle::Plain, message);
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
            Command::Test(arguments) => test::run(arguments, os).await,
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
            Command::Sql(arguments) => sql::run(&arguments, os).await,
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
