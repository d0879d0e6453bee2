//! One boot with a wrong clock leaves cluster time ahead for months. Files and imports keep true TTLs meanwhile.

#![cfg(target_os = "linux")]

use std::fs;

use super::dumps::KINDS;
use super::reload::{UNDECIDED, backup};
use super::server::Server;
use crate::harness::link::Link;
use crate::harness::{eventually, program};

/// A stopped server whose cluster time is two hours ahead of its clock.
fn ahead(flag: &str) -> Server {
    let mut server = Server::behind_shim();
    server.set_clock_ahead(7_200);
    server.start(&[flag]).check(&[("SET old 1", "OK")]);
    server.stop();
    server.set_clock_ahead(0);
    server
}

fn write_ttls(link: &mut Link) {
    link.check(&[
        ("SET cart ann EX 3600", "OK"),
        ("HSETEX seen EX 3600 FIELDS 1 a 1", "1"),
        ("HSET seen b 1", "1"),
    ]);
}

#[track_caller]
fn check_ttls(link: &mut Link) {
    let of_field = link.call("HTTL seen FIELDS 1 a").trim_matches(['[', ']']).parse().unwrap();
    for ttl in [link.number("TTL cart"), of_field] {
        assert!((3_000..=3_602).contains(&ttl), "an hour was left, not {ttl} s");
    }
    link.check(&[("HTTL seen FIELDS 1 b", "[-1]")]);
}

fn import(source: &str, target: &Server) {
    let done =
        program(&["import", source, "--url", &format!("redis://{}", target.address)]).output().unwrap();
    assert!(done.status.success(), "{done:?}");
}

/// Goal: the files of a server that is ahead suit a right clock, and the other way round.
#[test]
fn saves_and_loads_keep_ttls() {
    for flag in KINDS {
        let mut server = ahead(flag);
        write_ttls(&mut server.start(&[flag]));
        server.stop();
        fs::rename(server.path("kvorum"), server.path("ahead")).unwrap();
        let mut link = server.start(&[flag]);
        check_ttls(&mut link);
        link.check(&[("SET new 1", "OK")]);
        server.stop();
        fs::remove_dir_all(server.path("kvorum")).unwrap();
        fs::rename(server.path("ahead"), server.path("kvorum")).unwrap();
        let mut link = server.start(&[flag]);
        link.check(&[("GET new", "1")]);
        check_ttls(&mut link);
    }
}

#[test]
fn imports_keep_ttls() {
    let mut right = Server::new();
    let mut link = right.start(&[]);
    write_ttls(&mut link);
    link.check(&[("SAVE", "OK")]);
    let mut server = ahead(KINDS[0]);
    let mut link = server.start(&[]);
    let own_backup = right.path("own.backup").display().to_string();
    for source in [
        right.path("dump.rdb").display().to_string(),
        format!("redis://{}", right.address),
        own_backup.clone(),
    ] {
        link.check(&[("FLUSHALL", "OK")]);
        import(&source, &server);
        check_ttls(&mut link);
        server.administer(&["backup", &own_backup, "--force"]);
    }
    right.connect().check(&[("FLUSHALL", "OK")]);
    import(&format!("redis://{}", server.address), &right);
    check_ttls(&mut right.connect());
}

/// Goal: the log and the status name the way out, and it keeps the keys. EXPIREAT is right before and after.
#[test]
fn an_export_into_a_new_cluster_ends_the_offset() {
    const ADVICE: &str = "`kvorum export` the keys, and `kvorum import` them into a new cluster";
    let mut server = ahead(KINDS[0]);
    let mut link = server.start(&[]);
    write_ttls(&mut link);
    let expire = |link: &mut Link| {
        let now = link.call("TIME")[1..].split(' ').next().unwrap().parse::<u64>().unwrap();
        link.calls(&["SET k v", &format!("EXPIREAT k {}", now + 3_600)]);
        link.number("EXISTS k")
    };
    assert_eq!(expire(&mut link), 1);
    server.wait_until(|server| server.log().contains(ADVICE));
    eventually("the status warns", || {
        server.administer(&["cluster", "status"]).contains(ADVICE).then_some(())
    });

    let file = server.path("keys.rdb").display().to_string();
    server.administer(&["export", &file, "--for", "redis"]);
    let mut new = Server::new();
    let mut link = new.start(&[]);
    import(&file, &new);
    check_ttls(&mut link);
    link.check(&[("GET old", "1")]);
    assert_eq!(expire(&mut link), 1);
    assert!(!new.administer(&["cluster", "status"]).contains(ADVICE));
}

/// Goal: a write in the future of the clock does not make later files look old.
#[test]
fn later_files_are_not_taken_for_older_ones() {
    let mut server = ahead(KINDS[0]);
    server.start(&[]).check(&[("SET k unsaved", "OK")]);
    server.kill();
    fs::write(server.path("dump.rdb"), backup()).unwrap();
    server.exits(&[], UNDECIDED, "KVORUM_START_FROM=files");
}
