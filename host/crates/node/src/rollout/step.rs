//! The single step that moves this host to another revision: planned, checked without side effects,
//! then performed.

use super::{RevisionFailure, Rollout, RolloutError};
use bookshop_config::{Config, PinnedComponent};
use bookshop_control::registry::Component;
use bookshop_runtime::Digest;
use std::future::pending;

/// The action that moves a host to a revision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// Hot swap one component.
    Swap {
        service: String,
        component: PinnedComponent,
        before: Option<PinnedComponent>,
    },
    /// Change a canary's share of a service's calls, or remove the canary.
    Canary {
        service: String,
        canary: Option<(PinnedComponent, u32)>,
    },
    /// Restart the host in place.
    Restart,
}

impl Rollout {
    /// Returns the step that moves this host to a revision, or `None` if the host already runs it.
    pub(super) async fn plan(
        &self,
        config: &Config,
        components: &[Component],
    ) -> Result<Option<Step>, RolloutError> {
        let unpinned = |config: &Config| {
            let mut config = config.clone();
            for service in &mut config.services {
                service.pinned = None;
            }
            config
        };
        if unpinned(config) != unpinned(&self.config) {
            return Ok(Some(Step::Restart));
        }
        let running = match self.taken.taken.running() {
            Some(running) => running.components.clone(),
            // A component that was missing at startup is new to this host.
            None => {
                let files = self.own_components().await?.into_iter().flatten();
                files.map(|file| self.loaded(file, components)).collect()
            }
        };
        let others = components.iter().filter(|it| !running.contains(it));
        let mut others = others.filter(|it| config.service(&it.service).is_some());
        // Several changed components need a restart. They can only be checked together, and
        // swapping them in sequence would mix old and new versions.
        Ok(Some(match (others.next(), others.next()) {
            (None, _) => return Ok(None),
            (Some(component), None) => {
                let mut before = running.iter().filter(|it| it.service == component.service);
                let pinned = |digest: &Digest| self.spread.pinned(digest.clone());
                let (before, service) = (before.next(), component.service.clone());
                match (before, &component.canary) {
                    (Some(before), canary) if before.digest == component.digest => Step::Canary {
                        service,
                        canary: canary.as_ref().map(|it| (pinned(&it.digest), it.percent)),
                    },
                    (Some(before), None) => Step::Swap {
                        service,
                        component: pinned(&component.digest),
                        before: Some(pinned(&before.digest)),
                    },
                    (Some(_), Some(_)) | (None, _) => Step::Restart,
                }
            }
            (Some(_), Some(_)) => Step::Restart,
        }))
    }

    /// Returns the component that this host loaded from `file`, which may have been rebuilt since.
    /// Only its digest is known, unless it is one of `known`.
    fn loaded(&self, file: Component, known: &[Component]) -> Component {
        let mut slots = self.services.iter();
        let slot = slots.find(|slot| *slot.service.name == *file.service);
        let version = slot.and_then(|slot| slot.running());
        let Some(version) = version.filter(|it| *it.digest != *file.digest) else {
            return file;
        };
        let same = known.iter().find(|it| *it.digest == *version.digest);
        Component {
            digest: version.digest.to_string(),
            bytes: same.map_or(file.bytes, |it| it.bytes),
            ..file
        }
    }

    /// Loads and links what the step needs, without running it.
    pub(super) async fn check(&self, step: &Step, config: Config) -> Result<(), RevisionFailure> {
        match step {
            // All other services are already loaded and linked.
            Step::Swap {
                service, component, ..
            }
            | Step::Canary {
                service,
                canary: Some((component, _)),
            } => Ok(self.supervisor.fits(service, component.clone()).await?),
            Step::Canary { canary: None, .. } => Ok(()),
            Step::Restart => self.rehearse(config).await,
        }
    }

    /// Performs the step. Does not return once a restart has started.
    pub(super) async fn perform(&mut self, step: Step) -> Result<(), RevisionFailure> {
        match step {
            Step::Swap {
                service,
                component,
                before,
            } => self.swap(&service, component, before).await,
            Step::Canary { service, canary } => {
                Ok(self.supervisor.canary(&service, canary).await?)
            }
            Step::Restart => {
                self.restart.ask()?;
                pending().await
            }
        }
    }
}
