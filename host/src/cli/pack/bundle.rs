//! The folders of services as one layer of an image: a tar archive. A manifest has no room for a layer per file of a large site.

use super::{Unusable, archive};
use bytes::Bytes;
use std::collections::BTreeMap;

/// The media type of that layer. It has no title, so versions that do not know it refuse the image.
pub const BUNDLE: &str = "application/vnd.bookshop.files.v1.tar";

/// Up to this many files keep a layer each, which registries deduplicate and all released versions read.
const LAYERS_MAX: usize = 256;

type Files = BTreeMap<String, Bytes>;

/// Splits the files of an application into those with a layer of their own, and the bundle of the others if one is needed.
pub fn split(files: &Files) -> (Files, Option<Bytes>) {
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

/// The files and empty folders of a bundle.
///
/// # Errors
/// It is damaged.
pub fn read(bundle: &Bytes) -> Result<Files, Unusable> {
    // Its size bounds the number of entries.
    archive::read_with_folders(bundle, usize::MAX)
}
