//! `bookshop-host exec`: runs a WebAssembly program once, without a cluster, and exits with its
//! exit code.

use crate::cli::failure::Failure;
use bookshop_call::call_error::CallError;
use bookshop_call::dispatch::{CallFuture, Dispatch, Invocation, ServiceId};
use bookshop_call::envelope::Envelope;
use bookshop_config::{Config, Grant, ServiceConfig, duration, size};
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::clock::timeout;
use bookshop_os::{Os, process};
use bookshop_runtime as component;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine::{self, PoolCapacity, Ticker};
use bookshop_runtime::files::protected::ProtectedPaths;
use bookshop_runtime::files::{Files, FilesError, ServiceFiles};
use bookshop_runtime::imports::HasCallState;
use bookshop_runtime::imports::capability::States;
use bookshop_runtime::limits::{CpuMeter, Metered};
use bookshop_runtime::linker::{Exporters, LinkError, ServiceLinker};
use bookshop_runtime::secrets::Secrets;
use bookshop_runtime::service::Service;
use bookshop_services::instance;
use bookshop_services::program::{self, ProgramExit};
use bookshop_services::version::Version;
use bookshop_telemetry::{CallStats, Callers, Log, Metrics, ServiceLog};
use bookshop_types::error_chain::chain;
use clap::Args;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use toml::{Table, Value};

#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Network access to allow: "http:HOST:PORT", "tcp:HOST:PORT" or "listen:IP:PORT"; repeatable
    #[arg(long, value_name = "GRANT")]
    grant: Vec<Grant>,
    /// Environment variable to set: NAME=VALUE, or NAME to inherit it; repeatable
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = variable)]
    env: Vec<(String, String)>,
    /// Directory to mount read-only as /
    #[arg(long, value_name = "DIR")]
    files: Option<PathBuf>,
    /// Size limit for that directory and the embedded files, which are read into memory
    #[arg(long, value_name = "SIZE", default_value = "64MiB", value_parser = size::parse)]
    files_limit: u64,
    /// Size limit for /tmp, which is in memory
    #[arg(long, value_name = "SIZE", default_value = "64MiB", value_parser = size::parse)]
    tmp_limit: u64,
    /// Value to provide through wasi:config; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    config: Vec<(String, String)>,
    /// Memory limit
    #[arg(long, value_name = "SIZE", default_value = "64MiB", value_parser = size::parse)]
    memory: u64,
    /// CPU time limit; unlimited by default
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    cpu: Option<Duration>,
    /// Wall-clock time limit; unlimited by default
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    time: Option<Duration>,
    /// The component to run, followed by its arguments
    #[arg(value_name = "FILE.wasm", required = true, trailing_var_arg = true, allow_hyphen_values = true, num_args = 1..)]
    program: Vec<String>,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn variable(text: &str) -> Result<(String, String), String> {
    if text.contains('=') {
        return pair(text);
    }
    let value = process::variable(text);
    let value =
        value.ok_or("this variable is not set in the current environment; use NAME=VALUE")?;
    Ok((text.to_owned(), value))
}

/// Runs the component to completion.
///
/// # Errors
/// It cannot be run, was terminated, or exited with a non-zero code.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let file = PathBuf::from(&arguments.program[0]);
    let config = arguments.service(&file)?;
    let engine_failed = |error| Failure::failed(format!("cannot start wasmtime: {error:#}"));
    let room = PoolCapacity {
        calls: 1,
        memory_bytes: config.limits.memory_bytes,
    };
    let (engine, _allocation) = engine::runtime(room).map_err(engine_failed)?;
    let _ticker = Ticker::start(&engine).map_err(|error| Failure::operation(&error))?;
    let this = process::running_program().map_err(|error| Failure::operation(&error))?;
    let compiler = Compiler::new(this, cache()?, os.clone());
    let loaded = component::load(&file, &engine, &compiler, os).await;
    let loaded = loaded.map_err(|error| Failure::operation(&error))?;
    let linker = ServiceLinker::new(&engine).map_err(engine_failed)?;
    let linked = linker.link(&config, &loaded, &Exporters::new());
    let pre = linked.map_err(|error| unlinked(&error))?;
    let service = Arc::new(service(config, os));
    let (config, files) = (&service.config, &service.files);
    let limit = config.limits.files_bytes;
    let given = ServiceFiles::read(
        &config.surroundings,
        limit,
        &ProtectedPaths::default(),
        os.disk.as_ref(),
    );
    let given = given.map_err(unread)?;
    given.check_room(&loaded.embedded, limit).map_err(unread)?;
    files.set(given);
    let functions = loaded.exports(&engine);
    let (digest, embedded) = (loaded.digest, loaded.embedded);
    let version = Version::new(Arc::clone(&service), digest, 1, pre, &functions, embedded);
    if version.run.is_none() {
        return Err(Failure::failed(format!(
            "{} is not executable because it does not export wasi:cli/run; `bookshop-host inspect` shows what it is and how to run it in a cluster",
            file.display()
        )));
    }
    let meter = CpuMeter::new(Arc::clone(&os.clock));
    let deadline = Duration::MAX;
    let envelope = Envelope::enter(os.entropy.as_ref(), &"exec".into(), deadline, 1);
    let budget = arguments.cpu.map(|cpu| (cpu, Arc::clone(&meter)));
    let mut store = instance::store(&version, envelope, Arc::new(EmptyDispatcher), budget);
    store.data_mut().state_mut().attach(&arguments.program[0]);
    let ran = program::run(&version, &mut store, &meter);
    let ran = Metered::new(Arc::clone(&meter), &service.figures.counters, ran);
    let ended = timeout(
        os.clock.as_ref(),
        arguments.time.unwrap_or(Duration::MAX),
        ran,
    )
    .await;
    match ended {
        Ok(ProgramExit::Returned(Ok(())) | ProgramExit::Exited(0)) => Ok(()),
        Ok(ProgramExit::Returned(Err(()))) => Err(Failure::exited(1)),
        // Keep only the low byte, as the OS does with any exit code.
        Ok(ProgramExit::Exited(code)) => Err(Failure::exited(code.to_le_bytes()[0])),
        Ok(ProgramExit::Failed(error)) => Err(Failure::failed(error.to_string())),
        Err(_elapsed) => Err(Failure::failed(format!(
            "{} was terminated at its time limit; raise --time",
            file.display()
        ))),
    }
}

impl Arguments {
    /// Builds an equivalent cluster file section, so that the component runs like a service.
    fn service(&self, file: &Path) -> Result<ServiceConfig, Failure> {
        let texts = |pairs: &[(String, String)]| {
            let pairs = pairs.iter().cloned();
            Value::Table(pairs.map(|(name, value)| (name, value.into())).collect())
        };
        let grants = self.grant.iter().map(|grant| grant.to_string().into());
        let args = self.program[1..].iter().cloned().map(Value::from);
        let cpu = self.cpu.map(|cpu| ("cpu", duration::format(cpu)));
        let limits = [
            ("memory", size::format(self.memory)),
            ("files", size::format(self.files_limit)),
            ("tmp", size::format(self.tmp_limit)),
        ]
        .into_iter()
        .chain(cpu);
        let limits = limits.map(|(key, limit)| (key.to_owned(), limit.into()));
        let mut section = Table::from_iter([
            ("wasm".to_owned(), file.display().to_string().into()),
            ("grants".to_owned(), Value::Array(grants.collect())),
            ("env".to_owned(), texts(&self.env)),
            ("config".to_owned(), texts(&self.config)),
            ("args".to_owned(), Value::Array(args.collect())),
            ("limits".to_owned(), Value::Table(limits.collect())),
        ]);
        if let Some(folder) = &self.files {
            section.insert("files".to_owned(), folder.display().to_string().into());
        }
        let services = Table::from_iter([(NAME.to_owned(), Value::Table(section))]);
        let text = format!(
            "{CLUSTER}{}",
            Table::from_iter([("service".to_owned(), Value::Table(services))])
        );
        let config = Config::parse(Path::new("exec"), &text).map_err(|error| {
            let said = error
                .problems()
                .iter()
                .map(|problem| problem.message.clone());
            Failure::usage(said.collect::<Vec<_>>().join("\n"))
        })?;
        let service = config.service(NAME).cloned();
        service.ok_or_else(|| Failure::failed("the generated configuration has no service"))
    }
}

/// The service name shown in the log.
const NAME: &str = "program";

/// The required part of a cluster file apart from its services. Nothing listens on these addresses.
const CLUSTER: &str = r#"[cluster]
name = "exec"
[[host]]
name = "exec"
http = "127.0.0.1:0"
peer = "127.0.0.1:0"
api = "127.0.0.1:0"
admin = "127.0.0.1:0"
"#;

/// Returns this user's cache directory for compiled code.
fn cache() -> Result<PathBuf, Failure> {
    let set = |name| process::variable(name).filter(|folder| !folder.is_empty());
    let folder = match (set("XDG_CACHE_HOME"), set("HOME")) {
        (Some(caches), _) => PathBuf::from(caches),
        (None, Some(home)) => Path::new(&home).join(".cache"),
        (None, None) => {
            let message = "no cache directory for compiled code; set HOME or XDG_CACHE_HOME";
            return Err(Failure::usage(message));
        }
    };
    Ok(folder.join("bookshop-host").join(COMPILED_FOLDER))
}

/// Converts a file error so that it names this command's options instead of cluster file keys.
fn unread(error: FilesError) -> Failure {
    Failure::failed(match error {
        FilesError::TooLarge { limit } => format!(
            "the --files directory is larger than {}; raise --files-limit, or use a smaller directory",
            size::format(limit)
        ),
        FilesError::EmbeddedTooLarge { limit, .. } => format!(
            "the embedded files and the --files directory are larger than {}; raise --files-limit",
            size::format(limit)
        ),
        FilesError::Read { path, source } => format!("cannot read {}: {source}", path.display()),
        other => chain(&other),
    })
}

fn unlinked(error: &LinkError) -> Failure {
    let reason = chain(error);
    Failure::failed(match error {
        LinkError::NotGranted { .. }
        | LinkError::NoProvider {
            platform: false, ..
        } => {
            format!(
                "{reason}\nThis is available only to services in a cluster: `bookshop-host run` starts one"
            )
        }
        _ => reason,
    })
}

fn service(config: ServiceConfig, os: &Os) -> Service {
    let log = Log::new("exec", Arc::clone(&os.clock));
    let name: Arc<str> = config.name.as_str().into();
    let lines = config.limits.log_lines_per_second;
    Service {
        id: ServiceId(0),
        log: ServiceLog::new(log, Arc::clone(&name), lines),
        name,
        secrets: Secrets::default(),
        files: Files::default(),
        closed: Arc::new([]),
        stores: BTreeMap::new(),
        databases: BTreeMap::new(),
        figures: CallStats::default(),
        callers: Callers::default(),
        metrics: Metrics::default(),
        capabilities: States::new(&config),
        storage: None,
        published: None,
        is_typed: true,
        config,
        os: os.clone(),
    }
}

/// A dispatcher with no services.
struct EmptyDispatcher;

impl Dispatch for EmptyDispatcher {
    fn dispatch(self: Arc<Self>, invocation: Invocation) -> CallFuture {
        let service = invocation.function.to_string();
        let message = "no cluster is running".to_owned();
        Box::pin(std::future::ready(Err(CallError::NotFound {
            service,
            message,
        })))
    }
}
