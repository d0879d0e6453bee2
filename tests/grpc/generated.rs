//! The message types are checked in, so that building needs no compiler of `.proto` files.
//!
//! ```text
//! openapi/kvorum/v1/kv.proto --protoc, in tests/grpc/run--> descriptor.binpb --this test--> messages.rs, stats.rs
//! ```

use std::path::Path;
use std::{env, fs};

const HEADER: &str = "\
//! Messages of `openapi/kvorum/v1/kv.proto`, which documents them. `tests/grpc/run write` generates this file.

#![allow(unreachable_pub, reason = \"generated\")]

";

/// Goal: the checked-in message types are those of the descriptor.
#[test]
fn the_messages_match_the_descriptor() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/api/grpc");
    let out = tempfile::tempdir().unwrap();
    let mut config = prost_build::Config::new();
    config.file_descriptor_set_path(folder.join("descriptor.binpb")).skip_protoc_run();
    config.bytes(["."]).disable_comments(["."]).out_dir(out.path());
    config.compile_protos(&["kvorum/v1/kv.proto"], &["openapi"]).unwrap();
    let code = fs::read_to_string(out.path().join("kvorum.v1.rs")).unwrap();
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.fold(String::new(), |code, line| code + line + "\n");
    let is_of_stats =
        |item: &&str| item.lines().any(|line| line.starts_with("pub struct") && line.contains("Stats"));
    let (stats, others): (String, String) = code.split_inclusive("\n}\n").partition(is_of_stats);
    for (name, items) in [("stats.rs", stats), ("messages.rs", others)] {
        let (file, code) = (folder.join(name), format!("{HEADER}{items}"));
        if env::var_os("UPDATE_GOLDEN").is_some() {
            fs::write(&file, &code).unwrap();
        }
        assert!(fs::read_to_string(file).unwrap() == code, "{name} is outdated: run `tests/grpc/run write`");
    }
}
