//! libFuzzer on `acl`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    kvorum_fuzz::acl::check(bytes);
});
