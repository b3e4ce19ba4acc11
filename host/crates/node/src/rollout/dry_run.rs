//! A dry run that checks whether this host could run a revision before adopting it.

use super::{RevisionFailure, Rollout};
use crate::{listeners, parts};
use bookshop_config::{self as config, Config};
use bookshop_os::listeners::Listeners;
use bookshop_services::supervisor;
use bookshop_types::error_chain::chain;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

impl Rollout {
    /// Compiles, loads and links all services, including those of other hosts, while this host
    /// keeps serving.
    pub(super) async fn rehearse(&self, config: Config) -> Result<(), RevisionFailure> {
        self.try_addresses(&config)?;
        let config = Arc::new(config);
        let engine = |error: String| RevisionFailure::Engine(error);
        // No replica runs and no guest is called in a rehearsal.
        let (admin, groups) = (SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), BTreeMap::new());
        let (host, compiler) = (&self.host, &self.compiler);
        let assembled =
            parts::assemble(&config, host, admin, &groups, compiler, &self.log, &self.os);
        let (rehearsal, _ticker) = assembled.map_err(|error| engine(chain(&error)))?;
        let failed = supervisor::rehearse(rehearsal).await;
        let failed = failed.map_err(|error| engine(format!("{error:#}")))?;
        let misfits = self.supervisor.misfits().await?;
        let is_new = |(name, _): &(Arc<str>, String)| !misfits.contains(name);
        let said = failed.into_iter().filter(is_new);
        let said: Vec<String> = said
            .map(|(name, reason)| format!("service {name}: {reason}"))
            .collect();
        if said.is_empty() {
            return Ok(());
        }
        Err(RevisionFailure::Services(said))
    }

    /// Checks that this host can listen on its new addresses.
    fn try_addresses(&self, config: &Config) -> Result<(), RevisionFailure> {
        let name = self.host.as_str();
        let (Some(now), Some(next)) = (self.config.host(name), config.host(name)) else {
            return Ok(());
        };
        let addresses = |host: &config::Host| {
            [
                ("http", host.http),
                ("peer", host.peer),
                ("api", host.api),
                ("admin", host.admin),
            ]
        };
        let own = addresses(now).map(|(_, address)| address);
        let others = addresses(next);
        let others = others.iter().filter(|(_, address)| !own.contains(address));
        for (key, address) in others {
            // The listener is closed again immediately.
            let mut held = Listeners::default();
            listeners::listen(&self.os, name, key, *address, &mut held).map_err(Box::new)?;
        }
        Ok(())
    }
}
