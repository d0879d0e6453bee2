//! The eviction policies `volatile-lfu`, `volatile-random` and `allkeys-random`.

use crate::harness::Node;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;

fn set_all(link: &mut Link, prefix: &str, count: usize, options: &str) {
    let lines: Vec<_> = (0..count).map(|n| format!("SET {prefix}{n} v{options}")).collect();
    assert!(link.calls(&lines).iter().all(|reply| reply == "OK"));
}

fn present(link: &mut Link, prefix: &str, count: usize) -> i64 {
    link.number(&format!("EXISTS {}", words(count, |n| format!("{prefix}{n}"))))
}

/// Goal: every interface sets and shows a policy by its own name, and its base policy replaces it again.
#[test]
fn policies_are_set_and_shown_everywhere() {
    for mut node in layouts(&[("store.max_keys", "9"), ("store.eviction", "volatile-random")]) {
        let mut link = Link::to_node(&mut node);
        let mut admin = Link::to_node(&mut node);
        let mut expect = |name: &str| {
            assert_eq!(node.get("/v1/cluster/settings").json()["eviction"], name);
            assert_eq!(node.get("/v1/stats").json()["store"]["eviction"], name);
            assert!(
                String::from_utf8_lossy(&node.get("/metrics").body).contains(&format!("policy=\"{name}\""))
            );
            link.check(&[("CONFIG GET maxmemory-policy", &format!("[maxmemory-policy {name}]"))]);
            assert!(link.call("INFO memory").contains(&format!("maxmemory_policy:{name}")));
        };
        expect("volatile-random");
        admin
            .check(&[("CONFIG SET maxmemory-policy volatile-lfu", "OK"), ("CONFIG SET maxmemory 1gb", "OK")]);
        expect("volatile-lfu");
        admin.check(&[("CONFIG SET maxmemory-policy volatile-lru", "OK")]);
        expect("volatile-lru");
        assert!(node.client(&["cluster", "settings", "--eviction", "allkeys-random"]).status.success());
        expect("allkeys-random");
    }
}

/// Goal: the random policies take old and new keys alike, and the volatile one takes only keys with a TTL.
#[test]
fn random_policies_ignore_the_order_of_use() {
    for (policy, options) in [("allkeys-random", ""), ("volatile-random", " EX 9000")] {
        let (_directory, mut node) = alone(&[("store.max_keys", "500"), ("store.eviction", policy)]);
        let mut link = Link::to_node(&mut node);
        set_all(&mut link, "plain", 100, "");
        set_all(&mut link, "old", 200, options);
        link.check(&[("SELECT 7", "OK")]);
        set_all(&mut link, "young", 200, options);
        set_all(&mut link, "new", 250, options);
        // About 55 to 60 % of each are left. LRU would leave few of the old keys and all young ones.
        assert!((80..160).contains(&present(&mut link, "young", 200)), "{policy}");
        link.check(&[("SELECT 0", "OK")]);
        assert!((80..160).contains(&present(&mut link, "old", 200)), "{policy}");
        assert_eq!(present(&mut link, "plain", 100) == 100, policy == "volatile-random");

        link.check(&[(&format!("MSET {}", words(390, |n| format!("all{n} v"))), "OK")]);
        assert_eq!(present(&mut link, "all", 390), 390, "a transaction evicts none of its own keys");
    }
}

/// Goal: `volatile-lfu` keeps often written keys through a scan, never evicts a key without a TTL, and outlasts a restart.
#[test]
fn volatile_lfu_keeps_used_keys() {
    let (directory, mut node) = alone(&[("store.max_keys", "100"), ("store.eviction", "volatile-lfu")]);
    let mut link = Link::to_node(&mut node);
    set_all(&mut link, "plain", 20, "");
    (0..8).for_each(|_| set_all(&mut link, "hot", 20, " EX 9000"));
    assert!(node.client(&["compact"]).status.success());
    node.kill();
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let mut link = Link::to_node(&mut node);
    set_all(&mut link, "scan", 300, " EX 9000");
    assert_eq!([present(&mut link, "plain", 20), present(&mut link, "hot", 20)], [20, 20]);
    set_all(&mut link, "plain", 100, "");
    link.check(&[("SET more v", "-OOM")]);
}

/// Goal: the existing keys of a script are no victims. It gets an error once only they are left.
#[test]
fn a_write_evicts_none_of_its_keys() {
    let (_directory, mut node) = alone(&[("store.max_keys", "60"), ("store.eviction", "allkeys-random")]);
    let mut link = Link::to_node(&mut node);
    let push = "for n = 1, ARGV[1] do redis.call('RPUSH', 'own' .. n, 'v') end return 0";
    set_all(&mut link, "other", 30, "");
    assert_eq!([link.eval(push, "0 30"), link.eval(push, "0 60")], ["0", "0"]);
    for n in 1..=60 {
        assert_eq!(link.number(&format!("LLEN own{n}")), if n <= 30 { 2 } else { 1 });
    }
    assert!(link.eval(push, "0 61").starts_with("-OOM"));
    assert_eq!(link.number("DBSIZE"), 60);
}
