//! libFuzzer on `challenge`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    kvorum_fuzz::challenge::check(bytes);
});
