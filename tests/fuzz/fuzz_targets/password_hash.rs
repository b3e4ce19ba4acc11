//! See `fuzz::password_hash`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz::password_hash(input));
