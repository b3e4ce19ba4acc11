//! Deliberate bugs. Host bugs are in the host's own code, and bugs of the shop's coordinator are in
//! a workload.

use crate::workloads::{Kind, Mutant};
use bookshop_simulator::{AnyMutant, Faults, HostMutant};

/// A bug that takes time to show. A restarted host sees the current state store, which hides the
/// bug for a while.
const OLD_PAGES: AnyMutant = AnyMutant::Host(HostMutant::KeepOldPages);

/// A deliberate bug of either kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A bug in the host.
    Host(AnyMutant),
    /// A bug in the coordinator that executes orders.
    Coordinator(Mutant),
}

impl Bug {
    /// Returns all bugs.
    pub fn all() -> Vec<Self> {
        let hosts = AnyMutant::all().into_iter().map(Self::Host);
        hosts.chain(Mutant::ALL.map(Self::Coordinator)).collect()
    }

    /// Looks up a bug by name.
    pub fn find(name: &str) -> Option<Self> {
        Self::all().into_iter().find(|bug| bug.name() == name)
    }

    /// Returns the bug's command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Host(mutant) => mutant.name(),
            Self::Coordinator(mutant) => mutant.name(),
        }
    }

    /// Returns the host mutant, if this is a host bug.
    pub fn of_host(self) -> Option<AnyMutant> {
        match self {
            Self::Host(mutant) => Some(mutant),
            Self::Coordinator(_) => None,
        }
    }

    /// Returns the faults to inject together with this bug.
    pub fn faults(self) -> Faults {
        let group = match self {
            Self::Host(OLD_PAGES) => return Faults::NONE,
            Self::Host(AnyMutant::Group(mutant)) => Some(mutant),
            Self::Host(_) | Self::Coordinator(_) => None,
        };
        // Staging and leases slow a run down, and expose only their own bugs.
        Faults {
            staging: group.is_some_and(|it| it.needs_staging()),
            leases: group.is_some_and(|it| it.needs_leases()),
            ..Faults::ALL
        }
    }

    /// Returns the workload that exposes the bug, if only one does.
    pub fn kind(self) -> Option<Kind> {
        match self {
            Self::Host(OLD_PAGES) => Some(Kind::Overwrites),
            Self::Host(AnyMutant::Group(mutant)) if mutant.needs_partitions() => {
                Some(Kind::Partitions)
            }
            Self::Host(AnyMutant::Sql(_)) => Some(Kind::Bank),
            Self::Host(mutant) => mutant.needs_upgrades().then_some(Kind::Upgrade),
            Self::Coordinator(mutant) => Some(Kind::Mistaken(mutant)),
        }
    }
}
