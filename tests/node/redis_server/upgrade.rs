//! A single server of the last release.

use kvorum::model::Level;

use super::narrowed::{FILE, is_wide, recorded};
use super::server::Server;
use crate::harness::PROGRAM;
use crate::harness::fixture::Fixture;
use crate::harness::ports::free_port;
use crate::harness::rewind::Seen;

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

/// Goal: until the raise, each version resumes the positions of the other, also after this one has noticed lost writes.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn positions_outlast_an_upgrade_and_a_rollback() {
    let [(release, _), ..] = starts();
    let (mut server, http) = (Server::new(), free_port());
    server.set("KVORUM_HTTP__LISTEN", http);
    let run = |server: &mut Server, program: &str, earlier: &[&Seen]| {
        server.program = program.to_owned();
        server.start(&[]);
        let seen = Seen::write(http, "lock", 3);
        earlier.iter().for_each(|earlier| earlier.assert_kept(http, seen.token));
        server.stop();
        seen
    };
    let first = run(&mut server, &release, &[]);
    let second = run(&mut server, PROGRAM, &[&first]);
    let archive = server.pack();
    let lost = run(&mut server, &release, &[&first, &second]);
    assert_eq!(lost.token, first.token + 6);

    server.unpack(&archive);
    let restored = run(&mut server, PROGRAM, &[]);
    let rolled_back = run(&mut server, &release, &[&restored]);
    assert!(restored.token > lost.token + 3 && rolled_back.token == restored.token + 3);

    server.program = PROGRAM.to_owned();
    server.start(&[]);
    server.administer(&["cluster", "level", "raise"]);
    rolled_back.assert_kept(http, Seen::write(http, "lock", 1).token);
    lost.assert_lost(http);
}
