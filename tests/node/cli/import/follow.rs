//! `import --follow` beside a writer.

use std::sync::atomic::{AtomicBool, Ordering};

use super::contents::{REDIS_8, Real, VALKEY_9, assert_same, fill, node, succeed};
use super::follower::{Follower, position, synchronize};
use crate::harness::cluster::leader_of;
use crate::harness::layout::alone;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::stop::SetOnDrop;
use crate::harness::{eventually, shards};

const OPTIONS: [&str; 2] = ["--repl-backlog-size", "100mb"];

const SCRIPT: &str = "redis.call('incr', '{t}a') redis.call('rpush', '{t}b', 'x')";

/// Runs `faults` while a client writes. It ends the writer even if `faults` panics.
fn beside_a_writer<T>(real: &Real, faults: impl FnOnce() -> T) -> T {
    let (is_done, address) = (AtomicBool::new(false), real.address);
    let result = std::thread::scope(|scope| {
        let _stop = SetOnDrop(&is_done);
        scope.spawn(|| {
            let mut link = Link::to_address(address);
            for n in (0..20_000).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                let (push, brief) = (format!("RPUSH queue:{} {n}", n % 5), format!("SET brief:{n} 1 PX 20"));
                link.calls(&["INCR counter", &push, &brief, "SELECT 2", "INCR counter", "SELECT 0"]);
                link.ask(&["EVAL", SCRIPT, "0"]);
                link.call("BLPOP nothing 0.005");
            }
        });
        faults()
    });
    eventually("the brief keys expire", || (link_to(real).call("KEYS brief:*") == "[]").then_some(()));
    result
}

fn link_to(real: &Real) -> Link {
    Link::to_address(real.address)
}

/// Waits until the target has the writes that the source has now, and some more.
fn catch_up(real: &Real, target: &mut Link) {
    eventually("the snapshot is loaded", || position(target).contains(' ').then_some(()));
    let counter = |link: &mut Link| link.call("GET counter").parse::<u64>().unwrap_or(0);
    let wanted = counter(&mut link_to(real)) + 10;
    eventually("the import catches up", || (counter(target) >= wanted).then_some(()));
}

/// Goal: each command applies once through kills of the importer and of the leader that it writes to.
#[test]
fn commands_apply_once_through_a_failover() {
    let Some(mut real) = Real::start(VALKEY_9, &OPTIONS) else { return };
    let cluster = shards::places(3);
    let mut nodes = cluster.start_all();
    let leader = leader_of(&nodes);
    nodes.swap(0, leader);
    let urls =
        Vec::from_iter(nodes.iter_mut().map(|node| format!("redis://{}", node.redis_address()))).join(",");
    let mut ours = Link::to_node(&mut nodes[2]);
    fill(&mut real.link, true);
    let follower = beside_a_writer(&real, || {
        let follower = Follower::start(&real, &urls);
        catch_up(&real, &mut ours);
        nodes.remove(0).kill();
        catch_up(&real, &mut ours);
        drop(follower);
        let follower = Follower::start(&real, &urls);
        catch_up(&real, &mut ours);
        follower
    });
    succeed(
        &mut real.link,
        &[
            &format!("RPUSH long {}", words(9_000, |n| n.to_string())),
            &format!("GEOADD places {}", words(5_000, |n| format!("1 2 {n}"))),
            &format!("HSETEX timed EX 900 FIELDS 9000 {}", words(9_000, |n| format!("{n} v"))),
            &format!("HEXPIRE timed 9000 FIELDS 8500 {}", words(8_500, |n| n.to_string())),
            &format!("HPERSIST timed FIELDS 8200 {}", words(8_200, |n| n.to_string())),
            "SELECT 3",
            "FLUSHDB",
        ],
    );
    follower.end();
    assert_eq!(real.link.info("stats", "sync_full"), 1);
    assert_same(&mut real.link, &mut ours);
}

/// Goal: in two shards, commands that the target has already are skipped when an old position makes the source repeat
/// them.
#[test]
fn repeated_commands_are_skipped_in_each_slot() {
    let Some(mut real) = Real::start(REDIS_8, &OPTIONS) else { return };
    let (_places, [mut node, _other]) = shards::pair();
    let url = format!("redis://{}", node.redis_address());
    let (mut ours, mut last) = (Link::to_node(&mut node), Link::to_node(&mut node));
    last.call("SELECT 15");
    fill(&mut real.link, true);
    let follower = beside_a_writer(&real, || {
        let follower = Follower::start(&real, &url);
        catch_up(&real, &mut ours);
        let early = position(&mut ours);
        catch_up(&real, &mut ours);
        drop(follower);
        last.ask(&["SET", "kvorum-import:position", &early]);
        let follower = Follower::start(&real, &url);
        catch_up(&real, &mut ours);
        follower
    });
    succeed(&mut real.link, &["MSET a 1 b 2 c 3", "DEL a b"]);
    follower.end();
    assert_same(&mut real.link, &mut ours);
}

/// Goal: an import continues at the position that 0.2 or 0.3 has stored, and stores one that 0.3 can read.
#[test]
fn the_position_of_an_earlier_release_is_continued() {
    const OF_0_2: &str = "15090699789382481417";
    const OF_0_3: &str = "2080108051587880369";
    let Some(mut real) = Real::start(REDIS_8, &OPTIONS) else { return };
    let (_directory, mut node) = alone(&[]);
    let mut ours = Link::to_node(&mut node);
    for layout in [OF_0_2, OF_0_3] {
        let follower = Follower::attached(&real, &mut node, "");
        synchronize(&mut real.link, &mut ours);
        drop(follower);
        let stored = position(&mut ours);
        let (start, own) = stored.rsplit_once(' ').unwrap();
        assert_eq!(own, OF_0_3);
        ours.call("SELECT 15");
        ours.ask(&["SET", "kvorum-import:position", &format!("{start} {layout}")]);
        ours.call("SELECT 0");
        real.link.call("INCR missed");
    }
    Follower::attached(&real, &mut node, "").end();
    assert_eq!(real.link.info("stats", "sync_full"), 1);
    assert_same(&mut real.link, &mut ours);
}

/// Goal: the chosen database limits the snapshot and the stream.
#[test]
fn one_database_is_followed() {
    let Some(mut real) = Real::start(REDIS_8, &OPTIONS) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    let writes = ["SELECT 0", "INCR other", "SELECT 2", "INCR counter"];
    succeed(&mut real.link, &writes);
    let follower = Follower::attached(&real, &mut node, "--database 2");
    succeed(&mut real.link, &writes);
    follower.end();
    ours.check(&[("DBSIZE", "0"), ("SELECT 2", "OK"), ("GET counter", "2")]);
}

/// Goal: a command that no script can pass is skipped with a warning, and those after it apply.
#[test]
fn an_overlong_command_stops_no_other() {
    let Some(mut real) = Real::start(VALKEY_9, &OPTIONS) else { return };
    let (mut node, _workspace) = node();
    let follower = Follower::start(&real, &format!("redis://{}", node.redis_address()));
    let mut ours = Link::to_node(&mut node);
    eventually("the snapshot is loaded", || position(&mut ours).contains(' ').then_some(()));
    let wide = format!("XADD wide * {}", words(5_000, |n| format!("{n} v")));
    succeed(&mut real.link, &["MULTI", &wide, "INCR after", "DEL wide", "EXEC"]);
    eventually("the next command applies", || (ours.call("GET after") == "1").then_some(()));
    assert!(
        follower.interrupt(0).contains(r#""warnings":["XADD is skipped: it has more than 7900 arguments"]"#)
    );
}
