//! Which slice of a service a call concerns, and which partition has it.

use super::Slot;
use crate::call::call_error::CallError;
use crate::call::signature::Signature;
use crate::config::Replicated;
use crate::replica::slices;
use crate::values::partition::{Argument, Slice};
use wasmtime::component::Val;

/// What a call reads or changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// One slice, or the whole state of a service that is not divided.
    One(Option<Slice>),
    /// All slices.
    All,
}

impl Slot {
    /// Which slices a call of `function` concerns. The same on every host, whichever version of the service its caller knows.
    ///
    /// # Errors
    /// [`CallError::Incompatible`]: the argument is missing, which linking has refused; or a bug of whoever made the arguments.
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
                "{} has no argument {:?}, by which its partition is found",
                function.name, partitions.by
            ),
        })?;
        Ok(Extent::One(Some(Slice::of(&text))))
    }

    /// How many groups its state has.
    #[must_use]
    pub fn partitions(&self) -> u32 {
        self.service
            .config
            .replicated
            .as_ref()
            .map_or(0, Replicated::groups)
    }

    /// The place of the group to ask for a slice. A host without replicas guesses, and the one that it asks knows better.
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
