//! The disk space and the memory of a server with default sizes.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::server::Server;
use crate::harness::program;
use crate::harness::reply::encode;
use crate::harness::tmpfs::Tmpfs;

const CACHE: [&str; 6] = ["--save", "", "--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru"];

/// Without an unfinished snapshot.
fn disk_bytes(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| disk_bytes(&entry.path())).sum(),
        Err(_)
            if path.parent().unwrap().ends_with("snapshots")
                && path.extension().is_none_or(|end| end != "snap") =>
        {
            0
        }
        Err(_) => fs::metadata(path).map_or(0, |file| file.blocks() * 512),
    }
}

fn disk_mib(server: &Server) -> u64 {
    disk_bytes(&server.path("kvorum")) >> 20
}

fn run(server: &Server, line: &str) -> String {
    let output = program(&Vec::from_iter(line.split(' ')))
        .arg("--data-dir")
        .arg(server.path("kvorum"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Goal: the files stay within five times the data plus 16 MiB, with two snapshots. Heavy writes may add 64 MiB for a while.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_files_follow_the_data() {
    let mut server = Server::new();
    let mut link = server.start(&CACHE);
    link.check(&[("FLUSHALL", "OK"), ("SET key value", "OK")]);
    assert!(disk_mib(&server) < 16);
    for step in 0..40 {
        link.set_pages(step * 256..(step + 1) * 256).unwrap();
        assert!(disk_mib(&server) <= 5 * 16 + 16 + 64, "{} MiB", disk_mib(&server));
    }
    server.wait_until(|server| disk_mib(server) <= 5 * 16 + 16);
    // An operator gets no conflict with the snapshot that these writes have started.
    for command in ["compact", "snapshot take"].repeat(2) {
        link.set_pages(0..64 * 13).unwrap();
        run(&server, command);
    }
    server.wait_until(|server| server.names("kvorum/snapshots").len() == 2);
    server.assert_logged("wal.segment_bytes=2MiB");
}

/// Goal: a configured size wins. Without it, an idle server frees the large segments of an earlier start.
#[test]
fn a_large_volume_shrinks() {
    let mut server = Server::new();
    server.set("KVORUM_WAL__SEGMENT_BYTES", "64MiB");
    server.start(&CACHE).check(&[("SET key value", "OK")]);
    server.wait_until(|server| disk_mib(server) >= 128);
    server.set("KVORUM_WAL__SEGMENT_BYTES", "");
    server.start(&CACHE);
    server.wait_until(|server| disk_mib(server) < 16);
    server.start(&CACHE).check(&[("GET key", "value")]);
}

/// Goal: the state before a flush outlasts many times the usual log, a snapshot and a restart.
#[test]
fn a_flush_keeps_the_log() {
    let mut server = Server::new();
    let mut link = server.start(&CACHE);
    link.check(&[("SET key value", "OK"), ("FLUSHALL", "OK")]);
    link.set_pages((0..64).cycle().take(64 * 30)).unwrap();
    run(&server, "snapshot take");
    let mut link = server.start(&CACHE);
    link.set_pages((0..64).cycle().take(64 * 50)).unwrap();
    let listed = run(&server, "undo");
    let index = listed.split("--before-index ").nth(1).expect(&listed).split_whitespace().next().unwrap();
    run(&server, &format!("undo --yes --before-index {index}"));
    link.check(&[("GET key", "value")]);
}

/// Goal: a cache whose files would not fit on its tmpfs evicts, and rejects only a key that cannot fit.
#[test]
fn a_cache_fits_its_tmpfs() {
    let mut server = Server::new();
    let Some(_tmpfs) = Tmpfs::mount(&server.path("small"), 64 << 20) else { return };
    let mut link = server.start(&[&CACHE[..], &["--dir", "small", "--maxmemory", "64mb"]].concat());
    link.set_pages(0..64 * 100).unwrap();
    assert!(link.number("DBSIZE") > 64 * 10);
    // This ceiling is constant, so a list that outgrows it keeps its elements.
    let push = format!("RPUSH jobs{}", format!(" {}", "j".repeat(4_000)).repeat(100));
    let pushes = (0..50).take_while(|_| !link.call(&push).starts_with("-OOM")).count();
    assert!(pushes < 50);
    assert_eq!(link.number("LLEN jobs"), 100 * pushes as i64);
}

/// Goal: the first start holds the keys of an append-only file once, a large list too.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn an_append_only_file_is_loaded_once() {
    let mut server = Server::new();
    let mut file = Vec::new();
    for n in 0..8_000 {
        encode(&["SET", &n.to_string(), &"v".repeat(8_000)], &mut file);
        encode(&["RPUSH", "jobs", &"j".repeat(8_000)], &mut file);
    }
    fs::write(server.path("appendonly.aof"), file).unwrap();
    // On a busy machine, free pages that wait for their release would add up to 70 MiB to the peak.
    server.set("_RJEM_MALLOC_CONF", "dirty_decay_ms:0");
    server.start(&["--appendonly", "yes"]).check(&[("DBSIZE", "8001"), ("LLEN jobs", "8000")]);
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid().as_raw_pid())).unwrap();
    let mib = |name| {
        status.split_whitespace().skip_while(|word| *word != name).nth(1).unwrap().parse::<u64>().unwrap()
            >> 10
    };
    assert!(mib("VmHWM:") - mib("RssFile:") < 170, "{status}");
}

#[test]
fn config_show_has_the_sizes() {
    let shown = run(&Server::new(), "config show --set store.max_bytes=64MiB --set wal.cache_bytes=16MiB");
    for line in ["segment_bytes = \"4MiB\"", "every_bytes = \"48MiB\"", "cache_bytes = \"16MiB\""] {
        assert!(shown.contains(line), "no {line} in {shown}");
    }
}

/// Goal: a member with little data does not begin a segment after every few writes, which slow disks cannot afford.
#[test]
fn a_member_has_long_segments() {
    // A data directory on a tmpfs would keep the short ones.
    let settings = ["store.max_bytes=16MiB", "peer.listen=127.0.0.1:7000", "data.dir=."];
    let mut command = crate::harness::program(&["config", "show"]);
    let shown = command.args(settings.iter().flat_map(|setting| ["--set", setting])).output().unwrap();
    assert!(String::from_utf8_lossy(&shown.stdout).contains("segment_bytes = \"16MiB\""), "{shown:?}");
}
