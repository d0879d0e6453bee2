//! libFuzzer on `commands`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    kvorum_fuzz::commands::check(bytes);
});
