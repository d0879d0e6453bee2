//! libFuzzer on `rdb`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    kvorum_fuzz::rdb::check(bytes);
});
