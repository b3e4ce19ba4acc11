//! The third startup stage: recovers replicated state, and loads and links every service.

use super::super::{COMPILED_FOLDER, StartError, parts};
use super::bind::BoundAddresses;
use super::open::OpenedHost;
use bookshop_groups as groups;
use bookshop_groups::recovery::RecoveredReplicas;
use bookshop_os::task::Task;
use bookshop_runtime::compile::Compiler;
use bookshop_runtime::engine::Ticker;
use bookshop_services::Services;
use bookshop_services::supervisor::{self, Supervisor};
use std::path::PathBuf;
use std::sync::Arc;

/// The loaded services of a host, before any is called.
pub(super) struct LoadedServices {
    /// The services.
    pub services: Arc<Services>,
    /// Stops and starts the services.
    pub supervisor: Supervisor,
    /// The supervisor's task.
    pub supervising: Task<()>,
    /// Compiles components.
    pub compiler: Compiler,
    /// Makes guests yield.
    pub ticker: Ticker,
    /// The cluster file's text at startup, if it could be read.
    pub text: Option<Arc<str>>,
}

impl LoadedServices {
    /// Recovers the host's stored data and loads its services. `program` is the `bookshop-host`
    /// binary used to compile components.
    ///
    /// # Errors
    /// See [`StartError`]. A service that fails to load is not an error.
    pub(super) async fn load(
        opened: &OpenedHost,
        bound: &BoundAddresses,
        program: PathBuf,
    ) -> Result<(Self, RecoveredReplicas), StartError> {
        let OpenedHost {
            config,
            host,
            log,
            os,
            ..
        } = opened;
        // Read before anything slow: a later edit of the file must not become the first revision.
        let text = os.disk.read(&opened.file.path).ok();
        let text = text.and_then(|bytes| String::from_utf8(bytes).ok());
        let recovered = groups::recovery::recover(groups::Options {
            config: Arc::clone(config),
            host: host.clone(),
            revision: opened.revision,
            is_new: opened.is_new,
            log: log.clone(),
            os: os.clone(),
        })?;
        let folder = config.cluster.data.join(COMPILED_FOLDER);
        let compiler = Compiler::new(program, folder, os.clone());
        let compiler = compiler.yielding().reporting_to(log.clone());
        let groups = &recovered.handles;
        let (options, ticker) =
            parts::assemble(config, host, bound.admin, groups, &compiler, log, os)?;
        let services = Arc::clone(&options.services);
        let (supervisor, supervising) = supervisor::start(options)
            .await
            .map_err(|error| StartError::Engine(format!("{error:#}")))?;
        let loaded = Self {
            services,
            supervisor,
            supervising,
            compiler,
            ticker,
            text: text.map(Arc::from),
        };
        Ok((loaded, recovered))
    }
}
