//! Checks the cluster file against the data stored on this machine, to find conflicts that would
//! stop a host from starting.

use crate::cli::storage;
use bookshop_config::Config;
use bookshop_os::Os;
use bookshop_replica::keyspace::Meta;
use std::collections::BTreeMap;

/// Returns the conflicts by service name.
///
/// Running hosts are skipped, because `apply` reports their conflicts. Unreadable data is left to
/// `storage check`. The scan takes time proportional to the data, so it is skipped if the file has
/// no partitions. A host with partitioned data then reports the conflict at startup.
pub(super) fn misfits(config: &Config, os: &Os) -> BTreeMap<String, String> {
    let mut misfits = BTreeMap::new();
    let mut replicated = config
        .services
        .iter()
        .filter_map(|it| it.replicated.as_ref());
    if replicated.all(|replicated| replicated.partitions.is_none()) {
        return misfits;
    }
    for host in &config.hosts {
        let Ok(Some(folder)) = storage::data_directory(config, &host.name, os) else {
            continue;
        };
        let kept = folder.read(false);
        let groups = kept.iter().flat_map(|found| &found.services);
        let used = groups.filter(|kept| kept.group.committed().1 != Meta::default());
        misfits.extend(config.misdivided(used.map(|kept| kept.name.as_str())));
    }
    misfits
}
