//! Lets the host stop SQLite where SQLite does not call its progress handler: while it prepares a
//! statement, parses a full-text query, or runs instructions without a jump. Such work allocates,
//! and SQLite gives up when an allocation fails.

use std::cell::Cell;
use std::ops::Range;

/// The watcher is called after this much has been allocated.
const INTERVAL_BYTES: usize = 64 << 10;
/// A smaller allocation counts as this size, because it takes about as long.
const ALLOCATION_BYTES_MIN: usize = 128;

type Watcher = Box<dyn FnMut(usize, Range<usize>) -> bool>;

thread_local! {
    static WATCHER: Cell<Option<Watcher>> = const { Cell::new(None) };
    static UNREPORTED_BYTES: Cell<usize> = const { Cell::new(0) };
}

/// Runs `work`, and calls `may_continue` for every 64 KiB that SQLite allocates. Its arguments are
/// the bytes since the last call, and the old and new size of the current block. While it returns
/// `false`, allocations fail. It must not panic or call SQLite.
pub fn watch_allocations<T>(
    may_continue: impl FnMut(usize, Range<usize>) -> bool + 'static,
    work: impl FnOnce() -> T,
) -> T {
    /// Removes the watcher even if `work` panics.
    struct Exit;
    impl Drop for Exit {
        fn drop(&mut self) {
            WATCHER.set(None);
        }
    }
    UNREPORTED_BYTES.set(0);
    WATCHER.set(Some(Box::new(may_continue)));
    let _exit = Exit;
    work()
}

/// Returns whether the watcher permits an allocation.
pub(crate) fn permits(growth: Range<usize>) -> bool {
    let unreported = UNREPORTED_BYTES.get() + growth.len().max(ALLOCATION_BYTES_MIN);
    if unreported < INTERVAL_BYTES {
        UNREPORTED_BYTES.set(unreported);
        return true;
    }
    let ask = |slot: &Cell<Option<Watcher>>| {
        let mut watcher = slot.take();
        let may_continue = watcher
            .as_mut()
            .is_none_or(|watcher| watcher(unreported, growth));
        slot.set(watcher);
        may_continue
    };
    // The slot is gone while the thread exits.
    let may_continue = WATCHER.try_with(ask).unwrap_or(true);
    UNREPORTED_BYTES.set(if may_continue { 0 } else { INTERVAL_BYTES });
    may_continue
}
