//! Buckets and leaders that fail.

use std::sync::atomic::Ordering::SeqCst;

use super::rig::{
    Bucket, FAILING, LAST_SUCCESS, await_backup, cluster_page, fill, gauge, printed, scheduled, write,
};
use crate::harness::cluster::leader_of;
use crate::harness::shards::places;
use crate::harness::{eventually, wait_for_value};

/// Goal: an upload that the death of the leader ends after its first part is no backup, and the next leader repeats it.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_leader_dies_during_an_upload() {
    let Some(bucket) = Bucket::new() else { return };
    let places = places(3);
    fill(&places.start_all()[0], 12);
    bucket.faults.budget.store(7 << 20, SeqCst);
    let places = places.with("backup.url", &bucket.url).with("backup.interval_s", "1");
    let mut nodes = bucket.start(&places);
    eventually("the upload hangs", || (bucket.faults.budget.load(SeqCst) <= 0).then_some(()));
    write(&nodes[0], "during", b"v");
    assert_eq!(bucket.names(), [""; 0]);
    assert!(nodes.iter().all(|node| gauge(node, LAST_SUCCESS).is_none()));
    bucket.faults.budget.store(i64::MAX, SeqCst);
    nodes.remove(leader_of(&nodes)).kill();
    await_backup(&nodes[0]);
    assert_eq!(bucket.names().len(), 1);
    assert_eq!(printed(&bucket.run(&["snapshot", "verify", &bucket.url, "--json"]))["keys"], 25);
}

/// Goal: a bucket that hangs causes one warning, holds up neither clients nor a stop, and is used again later.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_hanging_bucket_delays_nothing() {
    let Some(mut bucket) = Bucket::new() else { return };
    bucket.variables.push(("AWS_TIMEOUT", "2s".into()));
    bucket.faults.budget.store(0, SeqCst);
    let places = scheduled(1, &bucket.url);
    let mut node = bucket.start(&places).remove(0);
    assert!(bucket.failed_restore(&bucket.url).said.contains("no response in 2s"));
    node.wait_for(FAILING);
    for _ in 0..3 {
        let before = bucket.faults.budget.load(SeqCst);
        eventually("a further request", || (bucket.faults.budget.load(SeqCst) < before).then_some(()));
        write(&node, "key", b"v");
    }
    assert!(cluster_page(&node).contains("no response in 2s"));
    assert_eq!(node.said().matches(FAILING).count(), 1);
    bucket.faults.budget.store(i64::MAX, SeqCst);
    await_backup(&node);
    bucket.faults.budget.store(0, SeqCst);
    eventually("a request hangs", || (bucket.faults.budget.load(SeqCst) < 0).then_some(()));
    assert_eq!(node.terminate().status, Some(0));
}

/// Goal: a backup that reads back wrong is deleted, and the older one stays.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn an_unverified_backup_replaces_none() {
    let Some(bucket) = Bucket::new() else { return };
    let places = scheduled(1, &bucket.url).with("backup.keep", "1").with("backup.keep_days", "0");
    let mut node = bucket.start(&places).remove(0);
    await_backup(&node);
    let good = bucket.names().pop().unwrap();
    bucket.faults.corrupts.store(true, SeqCst);
    fill(&node, 1);
    assert!(node.wait_for(FAILING)["error"].as_str().unwrap().contains("is corrupt"));
    wait_for_value("the good backup alone", vec![good.clone()], || bucket.names());
    bucket.faults.corrupts.store(false, SeqCst);
    eventually("a newer backup replaces it", || (!bucket.names().contains(&good)).then_some(()));
}

/// Goal: restore and retention see all pages of a listing, and retention deletes only backups of the line.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_listing_has_several_pages() {
    let Some(bucket) = Bucket::new() else { return };
    let places = scheduled(1, &bucket.url).with("backup.keep", "1");
    await_backup(&bucket.start(&places)[0]);
    let newest = bucket.names().pop().unwrap();
    let name = |day: u32, n: u32| {
        format!("kvorum-202001{day:02}T00{:02}{:02}Z{}", n / 60, n % 60, newest.split_once('Z').unwrap().1)
    };
    let others = [
        "kvorum-20190101T000000Z-0000000000000001.backup",
        "kvorum-20190101T000000Z.backup",
        "kvorum-2019.txt",
    ];
    for name in (0..1_100).map(|n| name(1 + n / 110, n % 110)).chain(others.map(String::from)) {
        bucket.send("PUT", &name, b"");
    }
    let verified = printed(&bucket.run(&["snapshot", "verify", &bucket.url, "--json"]));
    assert_eq!(verified["file"], format!("{}/{newest}", bucket.url));
    let mut kept: Vec<_> =
        (4..=10).map(|day| name(day, 109)).chain(others.map(String::from)).chain([newest.clone()]).collect();
    kept.sort();
    let _nodes = bucket.start(&places);
    wait_for_value("the retention", kept, || bucket.names());
    bucket.send("DELETE", &newest, b"");
    eventually("a deleted backup is taken again", || (bucket.names().last() >= Some(&newest)).then_some(()));
}

/// Goal: only a prefix without any sign of a backup starts an empty cluster.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_failed_restore_never_starts_empty() {
    let Some(mut bucket) = Bucket::new() else { return };
    let url = bucket.url.clone();
    let expect = |bucket: &Bucket, url: &str, status, reason| {
        let ended = bucket.failed_restore(url);
        assert!(ended.status == Some(status) && ended.said.contains(reason), "{url}: {ended:?}");
    };
    let places = scheduled(1, &url);
    await_backup(&bucket.start(&places)[0]);
    expect(&bucket, "s3://missing/shop", 74, "NoSuchBucket");
    expect(&bucket, &format!("file://{}/missing", places.path(0).display()), 74, "No such file");
    expect(&bucket, &format!("{url}/typo.backup"), 74, "no such file");
    let mut bytes = bucket.send("GET", &bucket.names()[0], b"");
    bucket.send("PUT", "named/mine.snap", &bytes);
    expect(&bucket, &format!("{url}/named"), 74, "mine.snap");
    bytes.pop();
    bucket.send("PUT", "kvorum-21000101T000000Z.backup", &bytes);
    expect(&bucket, &url, 65, "truncated");
    for name in bucket.names().iter().filter(|name| name.ends_with(".backup")) {
        bucket.send("DELETE", name, b"");
    }
    expect(&bucket, &url, 74, "is missing");
    bucket.variables.push(("AWS_SECRET_ACCESS_KEY", "wrong".into()));
    expect(&bucket, &format!("{url}/empty"), 74, "403");
}

/// Goal: a node that may not write says so, and reports a schedule without a success.
#[test]
fn denied_access_is_reported() {
    let Some(mut bucket) = Bucket::new() else { return };
    bucket.variables.push(("AWS_ACCESS_KEY_ID", "reader".into()));
    let places = scheduled(1, &bucket.url);
    let mut node = bucket.start(&places).remove(0);
    assert_eq!(node.wait_for(FAILING)["error"], "the server responded with 403 Forbidden: AccessDenied");
    assert!(cluster_page(&node).contains("AccessDenied"));
    assert_eq!(
        [LAST_SUCCESS, "kvorum_backup_interval_seconds"].map(|name| gauge(&node, name)),
        [None, Some(1.0)]
    );
}
