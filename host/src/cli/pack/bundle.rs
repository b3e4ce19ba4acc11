//! Bundles the services' directories into one image layer, a tar archive. A manifest is too small
//! for one layer per file of a large site.

use super::{InvalidPackInput, archive};
use bytes::Bytes;
use std::collections::BTreeMap;

/// Media type of the bundle layer. The layer has no title, so versions that do not support it
/// refuse the image.
pub(crate) const BUNDLE: &str = "application/vnd.bookshop.files.v1.tar";

/// Up to this many files get one layer each, which registries can deduplicate and all released
/// versions can read.
const LAYERS_MAX: usize = 256;

type Files = BTreeMap<String, Bytes>;

/// Splits an application's files into those with their own layer and, if needed, a bundle of the
/// rest.
pub(super) fn split(files: &Files) -> (Files, Option<Bytes>) {
    let is_in_folder = |name: &str| name.matches('/').count() > 1;
    let all = files.clone().into_iter();
    let (bundled, single): (Files, Files) = all.partition(|(name, _)| is_in_folder(name));
    let has_empty_folder = bundled.keys().any(|name| name.ends_with('/'));
    if bundled.len() <= LAYERS_MAX && !has_empty_folder {
        return (files.clone(), None);
    }
    let entries = bundled.iter();
    let bundle = archive::write(entries.map(|(name, content)| (name.as_str(), &**content)));
    (single, Some(bundle.into()))
}

/// Returns the files and empty directories of a bundle.
///
/// # Errors
/// The bundle is corrupt.
pub(super) fn read(bundle: &Bytes) -> Result<Files, InvalidPackInput> {
    // The bundle's size bounds the number of entries.
    archive::read_with_folders(bundle, usize::MAX)
}
