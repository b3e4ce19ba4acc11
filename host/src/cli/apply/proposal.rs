//! A cluster file and its components, proposed as the next revision.

use crate::cli::admin::Admin;
use crate::cli::build;
use crate::cli::failure::Failure;
use crate::cli::oci::fetch;
use crate::cli::output;
use crate::cli::pack::cluster_input::OpenedClusterFile;
use bookshop_admin::control::{
    ApplyRequest, ApplyResponse, CompatibilityRequest, CompatibilityResponse, ControlStatus,
    MissingComponentsRequest, MissingComponentsResponse, UploadResponse,
};
use bookshop_admin::data::Data;
use bookshop_config::Config;
use bookshop_control::components::{assemble, digests};
use bookshop_control::difference::{
    Change, DataLossPolicy, Side, StoredService, difference, note_kept_state, refusals, summary,
};
use bookshop_control::registry::{Application, Component, SUMMARY_BYTES_MAX, Value};
use bookshop_os::{Os, console, process};
use bookshop_runtime::{Digest, digest};
use bytes::Bytes;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

mod migrations;

/// Request timeout. The host sends several requests to the leader, which may need electing first,
/// and contacts peers for each component.
const WITHIN: Duration = Duration::from_secs(60);
/// Upload timeout, sized for the largest component and a slow fsync.
const COMPONENT_WITHIN: Duration = Duration::from_secs(60);
/// Maximum length of an author name in the registry.
const BY_BYTES_MAX: usize = 128;

/// A file with the components that it names.
pub(crate) struct Proposal {
    /// The parsed file.
    pub config: Config,
    text: String,
    components: Vec<Component>,
    /// Local paths of components that hosts may lack.
    files: BTreeMap<Digest, PathBuf>,
    /// The components of databases, which exist only in memory.
    assembled: BTreeMap<Digest, Bytes>,
    /// The source of the file. A packed application's components are unpacked there.
    opened: Option<OpenedClusterFile>,
    /// The state stored on the hosts, if it was requested.
    data: Option<Data>,
}

impl Proposal {
    /// Reads the file at `path` and its currently built components.
    ///
    /// # Errors
    /// The file is invalid, or a component is missing.
    pub(crate) async fn read(path: &Path, os: &Os) -> Result<Self, Failure> {
        let opened = OpenedClusterFile::read(path, os)?;
        fetch::components(&opened.config, os).await?;
        let config = opened.config.clone();
        let target = build::target(&config);
        let components = digests(&config, &target, os);
        let components = components.map_err(|error| Failure::operation(&error))?;
        let path_of = |component: &Component| {
            let service = config.service(&component.service);
            let service = service.filter(|it| !it.is_database())?;
            Some((component.digest.clone(), service.wasm_path(&target)))
        };
        let files = components.iter().filter_map(path_of).collect();
        let mut assembled: BTreeMap<Digest, Bytes> = BTreeMap::new();
        for service in config.own_services() {
            let code = assemble(service, os).map_err(|error| Failure::operation(&error))?;
            assembled.extend(code.map(|code| (digest(&code), code.into())));
        }
        Ok(Self {
            config,
            text: opened.text.clone(),
            components,
            files,
            assembled,
            opened: Some(opened),
            data: None,
        })
    }

    /// Refuses components that `dev` built with shortcuts.
    ///
    /// # Errors
    /// There is such a component.
    pub(crate) fn refuse_dev_builds(&self, os: &Os) -> Result<(), Failure> {
        let mut files = self.files.values();
        files.try_for_each(|file| build::refuse_dev_build(file, os.disk.as_ref()))
    }

    /// Proposes an earlier revision with its components, which the hosts still store.
    ///
    /// # Errors
    /// This version cannot parse the revision's file.
    pub(crate) fn again(value: Value) -> Result<Self, Failure> {
        let path = PathBuf::from(format!("revision {}", value.revision));
        Ok(Self {
            config: Config::parse(&path, &value.config)?,
            text: value.config,
            components: value.components,
            files: BTreeMap::new(),
            assembled: BTreeMap::new(),
            opened: None,
            data: None,
        })
    }

    /// Proposes the active revision with one service's component or canary replaced. `file` locates
    /// the new component, unless the hosts already have it.
    ///
    /// # Errors
    /// This version cannot parse the active file.
    pub(crate) fn with_component(
        value: Value,
        component: Component,
        file: Option<(Digest, PathBuf)>,
    ) -> Result<Self, Failure> {
        let mut proposal = Self::again(value)?;
        proposal.files.extend(file);
        let mut components = proposal.components.iter_mut();
        if let Some(before) = components.find(|it| it.service == component.service) {
            *before = component;
        }
        Ok(proposal)
    }

    /// Makes [`changes`](Self::changes) compare with the actual state. Earlier versions of the host
    /// do not report it.
    pub(crate) async fn with_data(self, admin: &Admin, os: &Os) -> Self {
        let data = admin.get(os, "/v1/data", WITHIN).await.ok();
        Self { data, ..self }
    }

    /// Returns whether this proposal is identical to a revision.
    #[must_use]
    pub(crate) fn is(&self, value: &Value) -> bool {
        self.text == value.config && self.components == value.components
    }

    /// Returns the changes relative to `value`, if all of them are allowed. `kept_in` is the data
    /// directory that the hosts report.
    ///
    /// # Errors
    /// Some settings cannot change while the cluster runs. The error lists each with its position
    /// in the file.
    pub(crate) fn changes(
        &self,
        value: &Value,
        losses: DataLossPolicy,
        kept_in: Option<&Path>,
    ) -> Result<Vec<Change>, Failure> {
        // Parse it under the same path so that relative paths resolve the same way.
        let before = Config::parse(&self.config.path, &value.config).map_err(|error| {
            Failure::failed(format!(
                "this version cannot read the active file, revision {}; use the version that applied it: {error}",
                value.revision
            ))
        })?;
        let mut after = self.config.clone();
        if let Some(opened) = self.opened.as_ref().filter(|opened| opened.is_packed()) {
            // A packed application does not specify a data directory. The operator chooses it.
            after.keep_in(&before.cluster.data);
            // Report the user's file, not the temporary unpacked copy.
            after.path.clone_from(&opened.path);
        }
        let data = self.data.clone().unwrap_or_else(|| Data {
            services: StoredService::assumed(&before),
            ..Data::default()
        });
        let problems = refusals(&before, &after, &self.text, losses, kept_in, &data.services);
        if !problems.is_empty() {
            let lines: Vec<String> = problems.iter().map(ToString::to_string).collect();
            return Err(Failure::usage(lines.join("\n")));
        }
        let before = Side {
            config: &before,
            components: &value.components,
        };
        let after = Side {
            config: &after,
            components: &self.components,
        };
        let mut changes = difference(before, after);
        note_kept_state(&mut changes, |name| {
            let mut stored = data.services.iter().filter(|it| it.name == name);
            data.unlisted.contains(name) || stored.any(|it| it.heir(after.config).is_some())
        });
        Ok(changes)
    }

    /// Uploads the components that the host lacks. The host distributes them to its peers.
    ///
    /// # Errors
    /// The host refuses an upload, or a file changed after it was read.
    async fn hand_over(&self, admin: &Admin, os: &Os) -> Result<(), Failure> {
        let named = self.components.iter().flat_map(Component::named);
        let digests: Vec<Digest> = named.map(|it| it.digest).collect();
        let path = "/v1/control/components/missing";
        let wanted = json!(MissingComponentsRequest { digests });
        let MissingComponentsResponse { missing } = admin.post(os, path, &wanted, WITHIN).await?;
        for digest in &missing {
            if let Some(code) = self.assembled.get(digest) {
                let _: UploadResponse = admin.hand_over(os, code.clone(), COMPONENT_WITHIN).await?;
                continue;
            }
            // Without a local file, a peer may have the component. If none does, the host reports
            // an error.
            let Some(file) = self.files.get(digest) else {
                continue;
            };
            let bytes = os.disk.read(file).map_err(|error| {
                Failure::failed(format!("cannot read {}: {error}", file.display()))
            })?;
            let size = output::size(bytes.len() as u64);
            console::line(&format!("sending {} ({size})", file.display()));
            let kept: UploadResponse = admin
                .hand_over(os, Bytes::from(bytes), COMPONENT_WITHIN)
                .await?;
            if kept.digest != *digest {
                return Err(Failure::failed(format!(
                    "{} changed after it was read; nothing was applied, try again",
                    file.display()
                )));
            }
        }
        Ok(())
    }

    /// Uploads the components. If a single component is the only difference from `current`, has the
    /// host check that it can replace the old one. Larger changes are validated as a whole during
    /// rollout.
    ///
    /// # Errors
    /// The component is incompatible, or the host does not respond.
    pub(crate) async fn check_fits(
        &self,
        current: &Value,
        admin: &Admin,
        os: &Os,
    ) -> Result<(), Failure> {
        self.hand_over(admin, os).await?;
        let others = self
            .components
            .iter()
            .filter(|it| !current.components.contains(it));
        let others: Vec<&Component> = others.collect();
        if let ([other], true) = (others.as_slice(), self.text == current.config)
            && let Some(newest) = other.named().last()
        {
            let candidate = json!(CompatibilityRequest {
                service: newest.service,
                digest: newest.digest,
            });
            let path = "/v1/control/fits";
            // The host tries a migration for up to the time limit of a call.
            let service = self.config.service(&other.service);
            let within = WITHIN + service.map_or(Duration::ZERO, |it| it.limits.time);
            let _: CompatibilityResponse = admin.post(os, path, &candidate, within).await?;
        }
        Ok(())
    }

    /// Uploads the components, applies the proposal on top of revision `base`, and returns the new
    /// revision. Another command may have created that revision by applying the same proposal just
    /// before, as `run` does with an edited file.
    ///
    /// # Errors
    /// The host does not respond, or refuses.
    pub(crate) async fn put_in_force(
        self,
        base: u64,
        changes: &[Change],
        losses: DataLossPolicy,
        admin: &Admin,
        os: &Os,
    ) -> Result<u64, Failure> {
        self.hand_over(admin, os).await?;
        let summary = match base {
            0 => "the first file".into(),
            _ => summary(changes, SUMMARY_BYTES_MAX),
        };
        let apply = ApplyRequest {
            application: Application {
                base,
                config: self.text.clone(),
                components: self.components.clone(),
                by: who(),
                summary,
            },
            accept_data_loss: losses == DataLossPolicy::Accepted,
        };
        let path = "/v1/control/apply";
        match admin.post(os, path, &json!(apply), WITHIN).await {
            Ok(ApplyResponse { revision }) => Ok(revision),
            Err(failure) => self.active_after(base, admin, os).await.ok_or(failure),
        }
    }

    /// Returns the active revision if it is newer than `base` and identical to this proposal.
    async fn active_after(&self, base: u64, admin: &Admin, os: &Os) -> Option<u64> {
        let state: ControlStatus = admin.get(os, "/v1/control", WITHIN).await.ok()?;
        let current = state.current?;
        (current.revision > base && self.is(&current)).then_some(current.revision)
    }
}

/// Returns the user name to record in the history.
fn who() -> String {
    let named = ["USER", "LOGNAME"].into_iter().find_map(process::variable);
    let name = named.unwrap_or_else(|| "operator".into());
    name[..name.floor_char_boundary(BY_BYTES_MAX)].to_owned()
}
