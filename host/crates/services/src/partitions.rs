//! Maps a call to its slice, and the slice to its partition.

use super::Slot;
use bookshop_call::call_error::CallError;
use bookshop_call::signature::Signature;
use bookshop_config::Replicated;
use bookshop_replica::slices;
use bookshop_types::slice::Slice;
use bookshop_values::partition::Argument;
use wasmtime::component::Val;

/// The state that a call reads or changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// One slice, or the whole state of an unpartitioned service.
    One(Option<Slice>),
    /// All slices.
    All,
}

impl Slot {
    /// Returns the slices that a call to `function` affects. The result is the same on every host,
    /// whichever version of the service the caller was built against.
    ///
    /// # Errors
    /// [`CallError::Incompatible`] if the partitioning argument is missing. Linking rejects such
    /// functions, so this may indicate a bug in the code that built the arguments.
    pub fn extent(&self, function: &Signature, arguments: &[Val]) -> Result<Extent, CallError> {
        let Some(partitions) = self.service.config.partitions() else {
            return Ok(Extent::One(None));
        };
        if partitions.is_across(&function.name) {
            return Ok(Extent::All);
        }
        let found = Argument::find(function.types.arguments.parts(), &partitions.by);
        let text = found.ok().and_then(|found| found.text(arguments));
        let text = text.ok_or_else(|| CallError::Incompatible {
            service: self.service.name.to_string(),
            message: format!(
                "{} has no argument {:?}, which selects its partition",
                function.name, partitions.by
            ),
        })?;
        Ok(Extent::One(Some(Slice::of(&text))))
    }

    /// Returns the number of groups that hold the service's state.
    #[must_use]
    pub fn partitions(&self) -> u32 {
        self.service
            .config
            .replicated
            .as_ref()
            .map_or(0, Replicated::groups)
    }

    /// Returns the index of the group to call for a slice. A host without replicas guesses, and the
    /// host that it calls corrects the guess.
    #[must_use]
    pub fn locate(&self, slice: Option<Slice>) -> u32 {
        let Some(slice) = slice.filter(|_| self.partitions() > 1) else {
            return 0;
        };
        if self.group(0).is_none_or(super::GroupHandle::is_removed) {
            return slice.home(self.partitions());
        }
        slices::locate(slice, self.partitions(), |partition| {
            self.group(partition)?.published().asked()?.stage(slice)
        })
    }
}
