//! See `fuzz::store_file`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz::store_file(input));
