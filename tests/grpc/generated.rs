//! The message types are checked in, so that building needs no compiler of `.proto` files.
//!
//! ```text
//! openapi/kvorum/v1/kv.proto --protoc, in tests/grpc/run--> descriptor.binpb --this test--> messages.rs
//! ```

use std::path::Path;
use std::{env, fs};

const HEADER: &str = "\
//! The messages of `openapi/kvorum/v1/kv.proto`, which documents them. `tests/grpc/run write` generates this file.

#![allow(unreachable_pub, reason = \"generated\")]

";

/// Goal: the checked-in message types are those of the descriptor.
#[test]
fn the_messages_match_the_descriptor() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/grpc");
    let out = tempfile::tempdir().unwrap();
    let mut config = prost_build::Config::new();
    config.file_descriptor_set_path(folder.join("descriptor.binpb")).skip_protoc_run();
    config.bytes(["."]).disable_comments(["."]).out_dir(out.path());
    config.compile_protos(&["kvorum/v1/kv.proto"], &["openapi"]).unwrap();
    let code = fs::read_to_string(out.path().join("kvorum.v1.rs")).unwrap();
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.fold(HEADER.to_owned(), |code, line| code + line + "\n");
    let file = folder.join("messages.rs");
    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&file, &code).unwrap();
    }
    assert!(fs::read_to_string(file).unwrap() == code, "messages.rs is outdated: run `tests/grpc/run write`");
}
