//! A single server of the last release that is still below the floor.

use kvorum::model::Level;

use super::narrowed::{FILE, is_wide, recorded};
use super::server::Server;
use crate::harness::PROGRAM;
use crate::harness::fixture::Fixture;

/// The program and the level of each start: the last release, the upgrade, a rollback, and the upgrade again.
fn starts() -> [(String, u16); 4] {
    let release = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let floor = Level::FLOOR.0;
    [(release.clone(), floor - 1), (PROGRAM.into(), floor), (release, floor), (PROGRAM.into(), floor)]
}

/// Goal: a volume that 0.6 has left keeps the writes of each version, with both kinds of files.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_volume_upgrades_and_rolls_back() {
    let fixture = Fixture::unpack("level-9-0.6.0");
    for (name, flags) in [("rdb", &[][..]), ("aof", &["--appendonly", "yes"])] {
        let mut server = Server::new();
        server.copy_from(&fixture.directory.path().join("redis").join(name));
        for ((program, level), count) in starts().into_iter().zip(1..) {
            server.program = program;
            let mut link = server.start(flags);
            link.check(&[("LRANGE jobs 0 -1", "[waiting]"), ("INCR starts", &format!("{count}"))]);
            assert!(
                link.call("INFO everything").contains(&format!("raft_level:{level}\r\n")),
                "{name} {count}"
            );
            server.stop();
        }
    }
}

/// Goal: neither the raise nor a rollback widens a user.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn narrowed_users_stay_narrow() {
    let (mut server, _) = recorded();
    for (program, level) in starts() {
        server.program = program;
        assert!(server.start(&FILE).call("INFO everything").contains(&format!("raft_level:{level}\r\n")));
        assert_eq!(
            ["shop a", "own a"].map(|login| is_wide(&server, login)),
            [false; 2],
            "{}",
            server.program
        );
        server.stop();
    }
}
