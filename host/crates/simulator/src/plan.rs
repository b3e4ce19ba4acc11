//! The plan of a simulation, and its outcome.

use bookshop_replica::mutant::Mutant;
use std::fmt;
use std::time::Duration;

/// The parameters of a simulation, whose run is determined by the seed.
#[derive(Debug, Clone)]
pub struct Plan {
    /// Determines every random choice.
    pub seed: u64,
    /// The number of hosts: 1, or an odd number of replicas per group.
    pub hosts: usize,
    /// The number of commands and queries that clients start before the faults end.
    pub calls: u64,
    /// The number of concurrent clients.
    pub clients: usize,
    /// The allowed faults.
    pub faults: Faults,
    /// A deliberate bug.
    pub mutant: Option<AnyMutant>,
    /// Crashes the host just before this action of its groups, and at no other time.
    pub crash_at: Option<u64>,
    /// How many of the latest event log lines to keep. Any value above 0 slows the run.
    pub story_lines_max: usize,
}

/// The faults allowed in a simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Faults {
    /// The process dies or the machine loses power, between any two actions or in the middle of a
    /// write.
    pub crashes: bool,
    /// Syncs fail.
    pub failed_syncs: bool,
    /// The disk is full for a while.
    pub full: bool,
    /// Stored bits flip, and writes are lost or misdirected. The host may then refuse to start, but
    /// must not continue with wrong data.
    pub damage: bool,
    /// The wall clock jumps.
    pub clock: bool,
    /// Requests and responses are lost or duplicated. Between hosts they are also delayed,
    /// reordered, or blocked for a while.
    pub network: bool,
    /// A host pauses for a while and then resumes.
    pub pauses: bool,
    /// An operator removes a replica from its group and lets it rejoin.
    pub removals: bool,
    /// Some seeds stage small commands over several entries, as if they were large.
    pub staging: bool,
    /// In some seeds, leaders serve queries under read leases.
    pub leases: bool,
}

impl Faults {
    /// No faults.
    pub const NONE: Self = Self {
        crashes: false,
        failed_syncs: false,
        full: false,
        damage: false,
        clock: false,
        network: false,
        pauses: false,
        removals: false,
        staging: false,
        leases: false,
    };

    /// All faults that a host must survive. Corruption is excluded, since a host only has to detect
    /// it.
    pub const ALL: Self = Self {
        crashes: true,
        failed_syncs: true,
        full: true,
        damage: false,
        clock: true,
        network: true,
        pauses: true,
        removals: true,
        staging: true,
        leases: true,
    };
}

/// A deliberate bug in any layer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AnyMutant {
    /// In a group.
    Group(Mutant),
    /// In the log.
    Log(bookshop_storage::wal::Mutant),
    /// In the host code that drives both.
    Host(HostMutant),
    /// In the SQL engine.
    Sql(bookshop_sql::mutant::Mutant),
}

/// A deliberate bug in the code that drives the groups and the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostMutant {
    /// The log drops entries before the checkpoint that contains them is durable.
    CompactBeforeFold,
    /// The log drops entries that no checkpoint contains.
    CompactBeyondFold,
    /// An entry that replaces another is skipped, and only the later ones are written.
    TruncateLate,
    /// A snapshot from another replica is stored as if it were one entry older.
    InstallOlder,
    /// A snapshot is installed before the replica's identity record announces it.
    InstallUnrecorded,
    /// A snapshot chunk is sized without counting the length prefixes of its keys and values.
    LengthsUncounted,
    /// A replica that rejoins its group keeps its old data.
    KeepRemains,
    /// A version writes a state that another version migrated.
    FormIgnored,
    /// A query runs on the version that was serving when it arrived, against a state that another
    /// version has since migrated.
    VersionMixed,
    /// A version does not migrate the previous version's state.
    MigrationSkipped,
    /// In-flight jobs are cancelled when their version is replaced.
    DrainSkipped,
    /// An idle group keeps its old view of the state store, so those pages are never reused.
    KeepOldPages,
}

impl HostMutant {
    /// All host mutants.
    pub const ALL: [Self; 12] = [
        Self::CompactBeforeFold,
        Self::CompactBeyondFold,
        Self::TruncateLate,
        Self::InstallOlder,
        Self::InstallUnrecorded,
        Self::LengthsUncounted,
        Self::KeepRemains,
        Self::FormIgnored,
        Self::VersionMixed,
        Self::MigrationSkipped,
        Self::DrainSkipped,
        Self::KeepOldPages,
    ];

    /// Returns the name used on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::CompactBeforeFold => "compact-before-fold",
            Self::CompactBeyondFold => "compact-beyond-fold",
            Self::TruncateLate => "truncate-late",
            Self::InstallOlder => "install-older",
            Self::InstallUnrecorded => "install-unrecorded",
            Self::LengthsUncounted => "lengths-uncounted",
            Self::KeepRemains => "keep-remains",
            Self::FormIgnored => "form-ignored",
            Self::VersionMixed => "version-mixed",
            Self::MigrationSkipped => "migration-skipped",
            Self::DrainSkipped => "drain-skipped",
            Self::KeepOldPages => "keep-old-pages",
        }
    }
}

impl AnyMutant {
    /// Returns all mutants that a simulation detects within a few thousand seeds.
    #[must_use]
    pub fn all() -> Vec<Self> {
        // These two need a second crash within a few operations of the first, in the middle of a
        // multi-sector batch. The log's own tests target that case and detect them.
        let rare = [
            bookshop_storage::wal::Mutant::KeepTornTail,
            bookshop_storage::wal::Mutant::CutOnce,
        ];
        Mutant::ALL
            .into_iter()
            .map(Self::Group)
            .chain(
                bookshop_storage::wal::Mutant::ALL
                    .into_iter()
                    .filter(|mutant| !rare.contains(mutant))
                    .map(Self::Log),
            )
            .chain(HostMutant::ALL.map(Self::Host))
            .chain(bookshop_sql::mutant::Mutant::ALL.map(Self::Sql))
            .collect()
    }

    /// Returns the mutant called `name`.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::all().into_iter().find(|mutant| mutant.name() == name)
    }

    /// Returns the name used on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Group(mutant) => mutant.name(),
            Self::Log(mutant) => mutant.name(),
            Self::Host(mutant) => mutant.name(),
            Self::Sql(mutant) => mutant.name(),
        }
    }

    /// Whether the bug shows only during upgrades.
    #[must_use]
    pub fn needs_upgrades(self) -> bool {
        match self {
            Self::Group(_) | Self::Log(_) | Self::Sql(_) => false,
            Self::Host(mutant) => matches!(
                mutant,
                HostMutant::FormIgnored
                    | HostMutant::VersionMixed
                    | HostMutant::MigrationSkipped
                    | HostMutant::DrainSkipped
            ),
        }
    }

    /// Whether the bug shows only with multiple hosts.
    #[must_use]
    pub fn needs_hosts(self) -> bool {
        match self {
            Self::Group(mutant) => mutant.needs_replicas(),
            Self::Sql(mutant) => mutant.needs_replicas(),
            // With no followers to retain entries for, each checkpoint covers a quiet group's whole
            // log.
            Self::Log(bookshop_storage::wal::Mutant::HoldSegments) => true,
            Self::Log(_)
            | Self::Host(
                HostMutant::CompactBeforeFold
                | HostMutant::CompactBeyondFold
                | HostMutant::MigrationSkipped
                | HostMutant::DrainSkipped
                | HostMutant::KeepOldPages,
            ) => false,
            Self::Host(
                HostMutant::TruncateLate
                | HostMutant::InstallOlder
                | HostMutant::InstallUnrecorded
                | HostMutant::LengthsUncounted
                | HostMutant::KeepRemains
                | HostMutant::FormIgnored
                | HostMutant::VersionMixed,
            ) => true,
        }
    }
}

/// The report of a successful simulation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// A hash of all events, in order. It is equal for two runs of the same plan.
    pub trace: u64,
    /// Calls that got a response.
    pub answered: u64,
    /// Committed entries.
    pub entries: u64,
    /// Host crashes.
    pub crashes: u64,
    /// Completed checkpoints.
    pub checkpoints: u64,
    /// Commands refused because the disk was full.
    pub refusals: u64,
    /// Saves that hit a full disk.
    pub stuck: u64,
    /// Actions that replicas requested.
    pub actions: u64,
    /// Elections won.
    pub elections: u64,
    /// Lost disks.
    pub wipes: u64,
    /// Removed replicas.
    pub removals: u64,
    /// Service upgrades, counted per host.
    pub upgrades: u64,
    /// Installed snapshots.
    pub installs: u64,
    /// Messages delivered between replicas.
    pub messages: u64,
    /// Queries served from a state that was no longer the newest. This is correct, but such queries
    /// are not compared with the model.
    pub older_looks: u64,
    /// Whether a host detected disk corruption and refused to continue.
    pub found_damage: bool,
    /// The elapsed virtual time.
    pub virtual_time: Duration,
    /// The event log, newest line first. Empty unless the plan keeps it.
    pub story: Vec<String>,
}

/// An invariant violation.
#[derive(Debug, Clone)]
pub struct Violation {
    /// The seed that reproduces it.
    pub seed: u64,
    /// The virtual time of the violation.
    pub at: Duration,
    /// The description.
    pub what: String,
    /// The preceding event log, newest line first. Empty unless the plan keeps it.
    pub story: Vec<String>,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, at, what, .. } = self;
        write!(f, "seed {seed}, at {} ms: {what}", at.as_millis())
    }
}

impl std::error::Error for Violation {}
