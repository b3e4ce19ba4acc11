//! Deliberate bugs: those of a host, which its own code has, and those of the shop's coordinator, which a workload has.

use crate::workloads::{Kind, Mutant};
use bookshop_host::simulation::{AnyMutant, Faults, HostMutant};

/// The bug that takes time to show: a host that starts again sees the state store as it is, and all is well for a while.
const OLD_PAGES: AnyMutant = AnyMutant::Host(HostMutant::KeepOldPages);

/// One of either kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Of a host.
    Host(AnyMutant),
    /// Of the coordinator that carries out orders.
    Coordinator(Mutant),
}

impl Bug {
    /// All of them.
    pub fn all() -> Vec<Self> {
        let hosts = AnyMutant::all().into_iter().map(Self::Host);
        hosts.chain(Mutant::ALL.map(Self::Coordinator)).collect()
    }

    /// The one of this name.
    pub fn find(name: &str) -> Option<Self> {
        Self::all().into_iter().find(|bug| bug.name() == name)
    }

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Host(mutant) => mutant.name(),
            Self::Coordinator(mutant) => mutant.name(),
        }
    }

    /// What a host does wrong.
    pub fn of_host(self) -> Option<AnyMutant> {
        match self {
            Self::Host(mutant) => Some(mutant),
            Self::Coordinator(_) => None,
        }
    }

    /// What goes wrong beside it.
    pub fn faults(self) -> Faults {
        match self {
            Self::Host(OLD_PAGES) => Faults::NONE,
            Self::Host(_) | Self::Coordinator(_) => Faults::ALL,
        }
    }

    /// The workload that shows it, if only one does.
    pub fn kind(self) -> Option<Kind> {
        match self {
            Self::Host(OLD_PAGES) => Some(Kind::Overwrites),
            Self::Host(AnyMutant::Group(mutant)) if mutant.needs_partitions() => {
                Some(Kind::Partitions)
            }
            Self::Host(mutant) => mutant.needs_upgrades().then_some(Kind::Upgrade),
            Self::Coordinator(mutant) => Some(Kind::Mistaken(mutant)),
        }
    }
}
