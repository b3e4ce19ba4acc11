//! Whether the cluster file fits what the hosts of this machine keep: what they would refuse to start with.

use crate::cli::storage;
use crate::config::Config;
use crate::os::Os;
use crate::replica::keyspace::Meta;
use std::collections::BTreeMap;

/// What is wrong with services, by their names. Hosts that run are not looked at: `apply` says what they refuse. What cannot be read is for `storage
/// check` to explain. Looking takes as long as there is much: without partitions in the file nobody looks, and a host that kept some says so when it starts.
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
        let Ok(Some(folder)) = storage::folder(config, &host.name, os) else {
            continue;
        };
        let kept = folder.read(false);
        let groups = kept.iter().flat_map(|found| &found.services);
        let used = groups.filter(|kept| kept.group.committed().1 != Meta::default());
        misfits.extend(config.misdivided(used.map(|kept| kept.name.as_str())));
    }
    misfits
}
