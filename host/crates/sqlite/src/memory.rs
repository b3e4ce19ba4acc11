//! SQLite's allocator. SQLite's own heap limit covers the whole process, so one statement could
//! starve all others. This one charges the connection that is running on the current thread.

use crate::watch;
use rusqlite::ffi;
use std::alloc::{self, Layout};
use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::ptr;

/// Each block starts with its size. This is also the alignment that SQLite requires.
const HEADER_BYTES: usize = 8;

/// The memory of one connection.
#[derive(Debug, Clone, Copy)]
pub struct MemoryBudget {
    /// Bytes in use.
    pub used_bytes: usize,
    /// The limit of `used_bytes`.
    pub bytes_max: usize,
    /// The limit of one allocation.
    pub block_bytes_max: usize,
    /// Whether an allocation was refused.
    pub is_exhausted: bool,
}

impl MemoryBudget {
    /// A budget that refuses nothing.
    pub const UNLIMITED: Self = Self {
        used_bytes: 0,
        bytes_max: usize::MAX,
        block_bytes_max: usize::MAX,
        is_exhausted: false,
    };
}

thread_local! {
    pub(crate) static BUDGET: Cell<MemoryBudget> = const { Cell::new(MemoryBudget::UNLIMITED) };
    static IS_LENIENT: Cell<bool> = const { Cell::new(false) };
}

/// Runs `read`, whose allocations are charged but never refused. SQLite may allocate while it hands
/// over a value, and rusqlite panics if that fails. The caller must bound how much it reads.
pub fn without_refusals<T>(read: impl FnOnce() -> T) -> T {
    /// Ends the scope even if `read` panics.
    struct Exit(bool);
    impl Drop for Exit {
        fn drop(&mut self) {
            IS_LENIENT.set(self.0);
        }
    }
    let _exit = Exit(IS_LENIENT.replace(true));
    read()
}

/// Replaces SQLite's allocator. Returns SQLite's result code.
pub(crate) fn install() -> c_int {
    let methods = ffi::sqlite3_mem_methods {
        xMalloc: Some(allocate),
        xFree: Some(free),
        xRealloc: Some(reallocate),
        xSize: Some(size),
        xRoundup: Some(round_up),
        xInit: Some(start),
        xShutdown: None,
        pAppData: ptr::null_mut(),
    };
    // SAFETY: each option gets the argument type that it documents, and SQLite copies `methods`.
    // SQLite refuses these calls once it is initialized.
    unsafe {
        // The statistics would take a global lock for every allocation.
        ffi::sqlite3_config(ffi::SQLITE_CONFIG_MEMSTATUS, 0);
        // Otherwise each temporary table starts with a block of 20 pages, which is too large for
        // work on a serving thread.
        ffi::sqlite3_config(
            ffi::SQLITE_CONFIG_PAGECACHE,
            ptr::null_mut::<c_void>(),
            0,
            0,
        );
        ffi::sqlite3_config(ffi::SQLITE_CONFIG_MALLOC, &raw const methods)
    }
}

/// Charges for a block that changes from `before` to `after` bytes. Returns whether it may.
fn charge(before: usize, after: usize) -> bool {
    let is_certain = after <= before || IS_LENIENT.get();
    if !is_certain && !watch::permits(before..after) {
        return false;
    }
    let mut budget = BUDGET.get();
    let used = budget
        .used_bytes
        .saturating_sub(before)
        .saturating_add(after);
    let fits = is_certain || (used <= budget.bytes_max && after <= budget.block_bytes_max);
    match fits {
        true => budget.used_bytes = used,
        false => budget.is_exhausted = true,
    }
    BUDGET.set(budget);
    fits
}

fn layout(bytes: usize) -> Layout {
    Layout::from_size_align(HEADER_BYTES + bytes, HEADER_BYTES)
        .expect("SQLite requests under 2 GiB")
}

/// Records the size of a new block, and returns the address of its content.
///
/// # Safety
/// `block` is null, or was allocated with `layout(bytes)`.
unsafe fn finish(block: *mut u8, bytes: usize) -> *mut c_void {
    if block.is_null() {
        return ptr::null_mut();
    }
    // SAFETY: the block is aligned and starts with room for the header.
    unsafe {
        block.cast::<usize>().write(bytes);
        block.add(HEADER_BYTES).cast()
    }
}

/// Returns the block and size of an allocation.
///
/// # Safety
/// `content` came from [`finish`] and was not freed.
unsafe fn block_of(content: *mut c_void) -> (*mut u8, usize) {
    // SAFETY: the header precedes the content in the same allocation.
    unsafe {
        let block = content.cast::<u8>().sub(HEADER_BYTES);
        (block, block.cast::<usize>().read())
    }
}

extern "C" fn allocate(bytes: c_int) -> *mut c_void {
    let bytes = bytes.unsigned_abs() as usize;
    if !charge(0, bytes) {
        return ptr::null_mut();
    }
    // SAFETY: the layout is never empty.
    unsafe { finish(alloc::alloc(layout(bytes)), bytes) }
}

unsafe extern "C" fn free(content: *mut c_void) {
    // SAFETY: SQLite passes only live allocations of this allocator, never null.
    unsafe {
        let (block, bytes) = block_of(content);
        charge(bytes, 0);
        alloc::dealloc(block, layout(bytes));
    }
}

unsafe extern "C" fn reallocate(content: *mut c_void, bytes: c_int) -> *mut c_void {
    let after = bytes.unsigned_abs() as usize;
    // SAFETY: as in `free`. The new size comes from a valid layout with the same alignment.
    unsafe {
        let (block, before) = block_of(content);
        if !charge(before, after) {
            return ptr::null_mut();
        }
        let block = alloc::realloc(block, layout(before), layout(after).size());
        finish(block, after)
    }
}

unsafe extern "C" fn size(content: *mut c_void) -> c_int {
    // SAFETY: as in `free`.
    let (_, bytes) = unsafe { block_of(content) };
    bytes as c_int
}

extern "C" fn round_up(bytes: c_int) -> c_int {
    bytes.saturating_add(7) & !7
}

extern "C" fn start(_: *mut c_void) -> c_int {
    ffi::SQLITE_OK
}
