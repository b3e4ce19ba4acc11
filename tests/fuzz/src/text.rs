//! Fuzzes user-supplied files: the cluster file, and the components and database addresses it
//! names. Also fuzzes stored password hashes.

use bookshop_config::Config;
use bookshop_config::capabilities::postgres::Address;
use bookshop_runtime::check_header;
use bookshop_runtime::files::embedded::{self, EmbeddedFiles};
use bookshop_runtime::imports::passwords::StoredHash;
use std::path::Path;

/// Parses a cluster file.
///
/// # Panics
/// A file is rejected with an empty error message.
pub fn config(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    if let Err(error) = Config::parse(Path::new("config/cluster.toml"), &text) {
        assert!(!error.to_string().is_empty());
    }
}

/// Checks the header of a component.
///
/// # Panics
/// Input without the WebAssembly magic number is accepted as a component.
pub fn component_header(input: &[u8]) {
    let checked = check_header(Path::new("a.wasm"), input);
    assert!(checked.is_err() || input.starts_with(b"\0asm"));
}

/// Reads the files that are embedded in a component.
///
/// # Panics
/// The files are larger than the input, or the code still ends with a file.
pub fn embedded_files(input: &[u8]) {
    let code = embedded::code(input);
    assert_eq!(embedded::code(code), code);
    match EmbeddedFiles::read(input) {
        Ok(files) => {
            assert!(files.content_bytes <= input.len() as u64);
            assert!(files.count > 0 || code == input);
        }
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}

/// Parses the address of a database.
///
/// # Panics
/// An address is accepted without a usable server, or refused without a reason.
pub fn postgres_address(input: &[u8]) {
    match Address::parse(&String::from_utf8_lossy(input)) {
        Ok(address) => {
            let mut servers = address.servers.iter();
            assert!(servers.len() > 0);
            assert!(servers.all(|server| !server.host.is_empty() && server.port != 0));
            assert_ne!(
                address.options.silence_max(),
                Some(std::time::Duration::ZERO)
            );
        }
        Err(reason) => assert!(!reason.is_empty()),
    }
}

/// Parses a stored password hash and checks its cost.
///
/// # Panics
/// An accepted hash needs too much memory or matches an empty output, or a hash is refused without
/// a reason.
pub fn password_hash(input: &[u8]) {
    let checked = StoredHash::parse(&String::from_utf8_lossy(input)).and_then(|stored| {
        assert!(!stored.matches(&[]));
        stored.memory_kib()
    });
    match checked {
        Ok(memory_kib) => assert!(memory_kib <= 257 << 10),
        Err(reason) => assert!(!reason.to_string().is_empty()),
    }
}

/// Reads a file as `store load` does.
///
/// # Panics
/// An entry has no value, or a file is refused without a reason.
pub fn store_file(input: &[u8]) {
    match bookshop_host::cli::read_store_file(input.to_vec()) {
        Ok(batches) => assert!(batches.iter().flatten().all(|entry| entry.value().is_ok())),
        Err(reason) => assert!(!reason.is_empty()),
    }
}
