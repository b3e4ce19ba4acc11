//! See `fuzz::postgres_address`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz::postgres_address(input));
