//! `bookshop-host test`: runs a command against a temporary copy of the cluster.

use crate::cli::admin::Admin;
use crate::cli::failure::Failure;
use crate::cli::launcher::{self, until_up};
use crate::cli::pack::cluster_input::{self, ClusterInput};
use crate::cli::pack::text::isolated;
use crate::cli::{build, check, run};
use bookshop_config::{Config, duration};
use bookshop_node::COMPILED_FOLDER;
use bookshop_os::clock::{sleep, timeout};
use bookshop_os::process::{self, Program};
use bookshop_os::temp_dir::TemporaryDirectory;
use bookshop_os::{Disk, Os};
use clap::Args;
use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// Candidate ports, below the range that the kernel assigns to outgoing connections.
const PORTS: Range<u16> = 30_000..32_768;
/// Concurrent runs start their searches at least this many ports apart.
const PORTS_APART: usize = 61;
/// How long a host that is up may take to become ready.
const READY_WITHIN: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(100);
/// Shells report a signal as this status plus the signal's number.
const SIGNALLED: i32 = 128;

/// Arguments of `test`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A cluster file or a packed application
    #[arg(default_value = "config/cluster.toml")]
    config: PathBuf,
    /// How long the built application may take to start
    #[arg(long, value_name = "TIME", default_value = "2min", value_parser = duration::parse)]
    wait: Duration,
    /// The command and its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// Starts the cluster, runs the command, and stops the cluster.
///
/// # Errors
/// The application cannot be built or started, or the command fails.
pub(super) async fn run(arguments: Arguments, os: &Os) -> Result<(), Failure> {
    let data = TemporaryDirectory::new().map_err(|error| {
        Failure::failed(format!(
            "cannot create a temporary directory: {error}; set TMPDIR to another location"
        ))
    })?;
    let (source, text) = match cluster_input::read(&arguments.config, os)? {
        ClusterInput::File(text) => {
            let config = check::parse(&arguments.config, &text, os)?;
            build::prepare(&config, build::Mode::Full, os).await?;
            // Machine code is only a cache, and takes long to produce.
            let shared = data.link(COMPILED_FOLDER, &config.cluster.data.join(COMPILED_FOLDER));
            shared.map_err(|error| Failure::operation(&error))?;
            (arguments.config.clone(), text)
        }
        ClusterInput::Packed(application) => {
            let file = cluster_input::install(&arguments.config, Some(data.path()), os)?;
            (file.unwrap_or_default(), application.text)
        }
    };
    let text = isolated(&text, free_addresses(os)).expect("the file was already parsed");
    let file = TemporaryFile::beside(&source, &text, os.disk.as_ref())?;
    let mut config = check::read(&file.path, os)?;
    config.keep_in(data.path());
    let stop = Arc::new(Notify::new());
    let cluster = launcher::run(launcher::Options {
        data: Some(data.path().to_owned()),
        stop: Arc::clone(&stop),
        ..launcher::Options::new(file.path.clone(), os.clone())
    });
    tokio::pin!(cluster);
    let outcome = tokio::select! {
        biased;
        ended = &mut cluster => {
            ended.map_err(run::failure)?;
            return Err(Failure::failed("interrupted before the command finished"));
        }
        outcome = run_command(&arguments, &config, os) => outcome,
    };
    stop.notify_one();
    cluster.await.map_err(run::failure)?;
    outcome
}

async fn run_command(arguments: &Arguments, config: &Config, os: &Os) -> Result<(), Failure> {
    let up = until_up(config, &config.hosts, os);
    if timeout(os.clock.as_ref(), arguments.wait, up)
        .await
        .is_err()
    {
        return Err(Failure::failed(
            "the application did not start in time, so the command was not run; fix the problem shown above, or raise --wait",
        ));
    }
    // A cluster also counts as up if one of its services failed to load.
    for host in &config.hosts {
        ready(&Admin::of(config, host), os).await?;
    }
    let urls = config.hosts.iter().map(|it| format!("http://{}", it.http));
    let urls: Vec<String> = urls.collect();
    let first = config.hosts.first().expect("a cluster has hosts");
    let variables = [
        format!("BOOKSHOP_URL={}", urls[0]),
        format!("BOOKSHOP_URLS={}", urls.join(" ")),
        format!("BOOKSHOP_API={}", first.api),
        format!("BOOKSHOP_ADMIN={}", first.admin),
    ];
    let variables = variables.into_iter().map(OsString::from);
    let command = Program::new("env", variables.chain(arguments.command.clone()));
    let status = command.run_attached().await;
    let status = status.map_err(|error| Failure::operation(&error))?;
    match status.code().or(status.signal().map(|it| SIGNALLED + it)) {
        Some(0) => Ok(()),
        code => Err(Failure::exited(
            code.and_then(|it| u8::try_from(it).ok()).unwrap_or(1),
        )),
    }
}

/// Fails with the host's reasons unless it becomes ready. An election can delay that for a moment.
async fn ready(admin: &Admin, os: &Os) -> Result<(), Failure> {
    let deadline = os.clock.monotonic() + READY_WITHIN;
    loop {
        match admin.ready(os, READY_WITHIN).await {
            Err(_) if os.clock.monotonic() < deadline => sleep(os.clock.as_ref(), POLL).await,
            outcome => return outcome,
        }
    }
}

fn free_addresses(os: &Os) -> impl Iterator<Item = SocketAddr> {
    let start = process::id() as usize * PORTS_APART % PORTS.len();
    let ports = PORTS.cycle().skip(start).take(PORTS.len());
    let addresses = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    addresses.filter(|address| os.network.listen(*address).is_ok())
}

/// A cluster file that is removed on drop.
struct TemporaryFile<'a> {
    path: PathBuf,
    disk: &'a dyn Disk,
}

impl<'a> TemporaryFile<'a> {
    /// Writes a hidden file next to `source`, so that relative paths keep their meaning.
    fn beside(source: &Path, text: &str, disk: &'a dyn Disk) -> Result<Self, Failure> {
        let path = source.with_file_name(format!(".test-{}.toml", process::id()));
        disk.write_private(&path, text.as_bytes())
            .map_err(|error| {
                Failure::failed(format!("cannot write {}: {error}", path.display()))
            })?;
        Ok(Self { path, disk })
    }
}

impl Drop for TemporaryFile<'_> {
    fn drop(&mut self) {
        // A leftover file is harmless.
        let _ = self.disk.remove(&self.path);
    }
}
