//! `config check`, `cluster status` and the dashboard report backups that cannot succeed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};

use super::mock::{Request, backblaze, error};
use super::rig::{Bucket, FAILING, LAST_SUCCESS, await_backup, fails, gauge, printed, scheduled};
use crate::harness::cluster::leader_of;
use crate::harness::shards::{add, places};
use crate::harness::{Node, eventually};

/// Waits until the command, its JSON and the header of a page show the reason, or no failure for `None`.
fn await_report(node: &Node, reason: Option<&str>) {
    let is_expected = |shown: Option<&str>| match reason {
        Some(reason) => shown.is_some_and(|shown| shown.contains(reason)),
        None => shown.is_none(),
    };
    eventually("the header", || {
        let page = String::from_utf8(node.get("/stats").body).unwrap();
        let alarm = page.split_once("</header>")?.0.split_once(r#"class="alarm""#)?.1.split_once("</p>")?.0;
        is_expected(Some(alarm).filter(|alarm| !alarm.contains(" hidden>"))).then_some(())
    });
    eventually("the status", || {
        let status = node.client(&["cluster", "status"]);
        assert!(status.status.success(), "{status:?}");
        let text = String::from_utf8(status.stdout).unwrap();
        assert!(!text.lines().next()?.contains("backups"), "{text}");
        let json = printed(&node.client(&["cluster", "status", "--json"]));
        let row = text.lines().find(|line| line.starts_with("backups "));
        (is_expected(row) && is_expected(json["backup_failure"].as_str())).then_some(())
    });
}

/// Goal: followers and other shards show a failure that only the leader meets, and its end. The log has one warning.
#[test]
fn every_node_shows_failing_backups() {
    let Some(bucket) = Bucket::new() else { return };
    let is_full = Arc::new(AtomicBool::new(false));
    let rejections = Arc::new(AtomicUsize::new(0));
    let rejects = Arc::clone(&is_full);
    let count = Arc::clone(&rejections);
    let bucket = bucket.behind(move |request| {
        (request.method == "PUT" && rejects.load(SeqCst)).then(|| {
            count.fetch_add(1, SeqCst);
            error(403, "AccessDenied", "storage cap exceeded")
        })
    });
    let homes = [scheduled(3, &bucket.url), places(1)];
    let mut nodes = bucket.start(&homes[0]);
    nodes.push(homes[1].start(0));
    add(&nodes[0], &homes[1]);
    await_backup(&nodes[0]);
    is_full.store(true, SeqCst);
    nodes.iter().for_each(|node| await_report(node, Some("storage cap exceeded")));
    eventually("further attempts", || (rejections.load(SeqCst) >= 8).then_some(()));
    assert_eq!(nodes.iter_mut().map(|node| node.said().matches(FAILING).count()).max(), Some(1));
    is_full.store(false, SeqCst);
    nodes.iter().for_each(|node| await_report(node, None));
}

/// Goal: missing credentials show although the next backup is an hour away.
#[test]
fn a_restart_without_credentials_shows() {
    let Some(mut bucket) = Bucket::new() else { return };
    let home = places(3).with("backup.url", &bucket.url);
    let nodes = bucket.start(&home);
    eventually("a backup", || gauge(&nodes[leader_of(&nodes)], LAST_SUCCESS));
    drop(nodes);
    bucket.variables.push(("AWS_ACCESS_KEY_ID", String::new()));
    bucket.start(&home).iter().for_each(|node| await_report(node, Some("no credentials")));
}

/// Goal: the check names each kind of request that the bucket denies, and leaves no file if it may delete.
#[test]
fn the_check_finds_each_missing_permission() {
    let Some(bucket) = Bucket::new() else { return };
    let directory = tempfile::tempdir().unwrap();
    bucket.send("PUT", "other", b"");
    let denied = |reason, is_denied: fn(&Request) -> bool| {
        let bucket = bucket.behind(move |request| is_denied(request).then(|| error(403, "AccessDenied", "")));
        fails(&bucket.check("backup.url", directory.path()), 78, reason);
    };
    denied("AccessDenied", |request| request.target.contains("list-type"));
    denied("cannot create", |request| request.method == "PUT");
    denied("cannot read", |request| request.method == "GET" && !request.target.contains("list-type"));
    denied("cannot replace", |request| request.header("if-match").is_some());
    denied("cannot upload", Request::is_part);
    assert_eq!(bucket.names(), ["other"]);
    denied("cannot delete check-", |request| request.target.contains("?delete"));
    fails(&bucket.check("cluster.restore_from", directory.path()), 78, "there is no backup to restore");
}

/// Goal: the check changes nothing in a used prefix. It passes for its owner, for a restored cluster and for a mere reader.
#[test]
fn the_check_respects_the_owner() {
    let Some(mut bucket) = Bucket::new() else { return };
    let homes = [scheduled(1, &bucket.url), places(1), places(1).with("cluster.restore_from", &bucket.url)];
    let node = bucket.start(&homes[0]).remove(0);
    await_backup(&node);
    node.terminate();
    let [unrelated, restored] = [1, 2].map(|n| bucket.start(&homes[n]).remove(0));
    let state = |bucket: &Bucket| (bucket.names(), bucket.send("GET", "owner.json", b""));
    let before = state(&bucket);
    let own = bucket.check("backup.url", &homes[0].path(0));
    assert!(own.status.success() && own.stderr.is_empty(), "{own:?}");
    fails(&bucket.check("backup.url", unrelated.directory()), 78, "belongs to the unrelated cluster");
    fails(&bucket.check("backup.url", restored.directory()), 0, "or one restored from its backups");
    let rule = format!(r#""Prefix":"{}/""#, bucket.url.replace("s3://backups/", ""));
    fails(&bucket.behind(backblaze).check("backup.url", restored.directory()), 0, &rule);
    assert_eq!(state(&bucket), before);
    bucket.variables.push(("AWS_ACCESS_KEY_ID", "reader".into()));
    fails(&bucket.check("backup.url", restored.directory()), 78, "AccessDenied");
    assert!(bucket.check("cluster.restore_from", restored.directory()).status.success());
}
