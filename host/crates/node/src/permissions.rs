//! Restricts a host's directories to their owner, including those created by older versions. They
//! hold the cluster file, service data, and compiled code that runs unchecked.

use super::COMPILED_FOLDER;
use bookshop_config::{Config, builtin};
use bookshop_os::Os;
use bookshop_os::disk::OtherUserAccess;
use bookshop_telemetry::Log;

/// Restricts the directories of the host called `name`. A failure is logged and does not prevent
/// serving.
pub(super) fn close_folders(config: &Config, name: &str, log: &Log, os: &Os) {
    let data = &config.cluster.data;
    let own = [name, COMPILED_FOLDER, builtin::FOLDER]
        .map(|name| (data.join(name), OtherUserAccess::Nothing));
    // The data root may hold other files that other users read. They must not write to it, or they
    // could replace a subdirectory.
    for (folder, others) in own
        .into_iter()
        .chain([(data.clone(), OtherUserAccess::Read)])
    {
        if let Err(error) = os.disk.restrict(&folder, others) {
            let folder = folder.display();
            log.warn(
                None,
                &format!("cannot keep other users of this machine out of {folder}: {error}; make the user who runs this host its owner"),
            );
        }
    }
}
