//! See `fuzz::sql_protocol`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::sql_protocol(input);
});
