//! Fault rates and fault counters of a simulated disk.

/// The probability of each fault, per thousand. All zero by default.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// Per sync and per crash: one bit of one file flips.
    pub bit_flip: u32,
    /// Per synced write: the write is lost, although the sync succeeds.
    pub lost_write: u32,
    /// Per synced write: the write lands at the wrong offset in its file.
    pub misdirected_write: u32,
    /// Per sync: the sync fails, and all, some or none of its data becomes durable.
    pub failed_sync: u32,
    /// Per read: the read fails.
    pub failed_read: u32,
}

/// The number of injected faults, by kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FaultCounts {
    /// Stored bits that flipped.
    pub bit_flips: u64,
    /// Writes that were lost.
    pub lost_writes: u64,
    /// Writes that landed at the wrong offset.
    pub misdirected_writes: u64,
    /// Syncs that failed.
    pub failed_syncs: u64,
    /// Reads that failed.
    pub failed_reads: u64,
    /// Operations refused because the disk was full.
    pub full: u64,
    /// Crashes.
    pub crashes: u64,
    /// Writes of which only some sectors survived a crash or a failed sync.
    pub torn_writes: u64,
}
