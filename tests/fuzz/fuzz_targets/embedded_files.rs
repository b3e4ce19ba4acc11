//! See `fuzz::embedded_files`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz::embedded_files(input));
