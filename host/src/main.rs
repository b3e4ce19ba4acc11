//! The `bookshop-host` binary. All logic is in the library, where tests can reach it.

use mimalloc::MiMalloc;
use std::process::ExitCode;

// Every call builds its values twice, in the caller and in the callee. With libc's allocator,
// allocation and copying take 23% of a profile.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    bookshop_host::cli::main()
}
