//! `import --follow` keeps the target's keys and its own position, whatever happens to the source.

use rustix::process::{Pid, Signal, kill_process};

use super::contents::{REDIS_7, REDIS_8, Real, assert_same, node, succeed};
use super::follower::{Follower, position, synchronize};
use super::servers::Servers;
use crate::harness::link::Link;
use crate::harness::ports::free_port;

fn signal(process: u64, signal: Signal) {
    kill_process(Pid::from_raw(process as i32).unwrap(), signal).unwrap();
}

/// Goal: a source that returns without its keys empties the target only with `--overwrite`.
#[test]
fn the_only_copy_stays() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    real.link.call("MSET a 1 b 2");
    let (follower, address) = (Follower::attached(&real, &mut node, ""), real.address);
    drop(real);
    let mut real = Real::start(REDIS_7, &["--port", &address.port().to_string()]).unwrap();
    real.address = address;
    assert!(follower.wait(5).contains("the only copy"));
    assert!(real.import(&format!("redis://{address} --follow"), &mut node, 5).contains("--overwrite"));
    ours.check(&[("MGET a b", "[1 2]")]);

    real.link.call("SET new 1");
    Follower::attached(&real, &mut node, "--overwrite").end();
    assert_same(&mut real.link, &mut ours);
}

/// Goal: one signal ends an import whose source is frozen or gone, and the position stays.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_signal_needs_no_source() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    real.link.call("SET a 1");
    let process = real.link.info("server", "process_id");
    for fault in [Signal::STOP, Signal::KILL] {
        signal(process, Signal::CONT);
        let follower = Follower::attached(&real, &mut node, "");
        signal(process, fault);
        assert!(follower.interrupt(130).contains("run it again"));
        assert!(position(&mut ours).contains(' '));
    }
}

/// Goal: the import waits for a replica without a link, at its start and later.
#[test]
fn a_source_without_a_link_is_awaited() {
    let Some(mut real) = Real::start(REDIS_8, &[]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    let detach = format!("REPLICAOF 127.0.0.1 {}", free_port().port());
    succeed(&mut real.link, &["SET a 1", &detach]);
    let follower = Follower::start(&real, &format!("redis://{}", node.redis_address()));
    follower.wait_for("link to its primary is down");
    real.link.call("REPLICAOF NO ONE");
    follower.wait_for("lag:");
    succeed(&mut real.link, &[&detach, "CLIENT KILL TYPE replica"]);
    follower.wait_for("NOMASTERLINK");
    real.link.call("REPLICAOF NO ONE");
    synchronize(&mut real.link, &mut ours);
    follower.end();
    assert_same(&mut real.link, &mut ours);
}

/// Goal: a key that is written during the comparison is not copied, so the next run applies its command once.
#[test]
fn a_run_beside_a_writer_is_continued() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    real.link.call("SET a 1");
    real.address = Servers::proxy_to(real.address, "SCAN", |mut source| source.call("RPUSH jobs one") == "1");
    assert!(Follower::attached(&real, &mut node, "").interrupt(1).contains("written during the comparison"));
    Follower::attached(&real, &mut node, "").end();
    assert_same(&mut real.link, &mut Link::to_node(&mut node));
}

/// Goal: a key that only the target has is listed and stays, also in a database that the source does not use.
#[test]
fn a_foreign_key_is_a_difference() {
    let Some(real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    let follower = Follower::attached(&real, &mut node, "");
    let mut ours = Link::to_node(&mut node);
    ours.calls(&["SELECT 4", "SET foreign 1"]);
    assert!(follower.interrupt(1).contains("only the target has it"));
    ours.check(&[("DEL foreign", "1")]);
    Follower::attached(&real, &mut node, "").end();
}

/// Goal: imports of two databases start, flush, restart and end without touching each other or a third database.
#[test]
fn databases_are_followed_side_by_side() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    ours.calls(&["SELECT 3", "SET live 1", "SELECT 0"]);
    let writes = ["SELECT 15", "INCR n", "SELECT 0", "INCR n"];
    succeed(&mut real.link, &writes);
    let [first, last] =
        ["--database 0", "--database 15"].map(|one| Follower::attached(&real, &mut node, one));
    assert!(real.import(&format!("redis://{} --follow", real.address), &mut node, 5).contains("unfinished"));
    drop(first);
    succeed(&mut real.link, &["FLUSHALL", "SET live 2", "COPY live copy DB 3", "MOVE live 3", "SWAPDB 3 4"]);
    succeed(&mut real.link, &writes);
    succeed(&mut real.link, &["SELECT 3", "FLUSHDB", "SELECT 4", "FLUSHDB"]);
    last.end();
    Follower::attached(&real, &mut node, "--database 0").end();
    assert_eq!(real.link.info("stats", "sync_full"), 2);
    ours.check(&[("SELECT 3", "OK"), ("GETDEL live", "1")]);
    assert_same(&mut real.link, &mut ours);
}
