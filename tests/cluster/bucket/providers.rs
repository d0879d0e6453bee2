//! Backups under the rules of hosted providers, with default settings.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};

use super::mock::{Reply, Request, backblaze, ceph, error, no_tag_matches, object_lock, r2, with_header};
use super::rig::{
    Bucket, FAILING, KEY, REJECTED, SECRET, await_backup, fails, fill, gauge, printed, scheduled,
};
use crate::harness::cluster::cluster;
use crate::harness::shards::places;
use crate::harness::wait_for_value;

const RIVAL: &[u8] = br#"{"cluster":"rival","line":1,"renewals":1,"timeout_s":250}"#;

/// Runs the schedule and `kvorum backup`, each with two parts and a retention, and `config check` beside them.
fn backs_up(bucket: &Bucket) {
    let home = places(1);
    let node = home.start(0);
    fill(&node, 6);
    let line = cluster(&node)["cluster"].as_str().unwrap()[..16].to_owned();
    node.terminate();
    let old: Vec<_> = (10..34).map(|n| format!("kvorum-20200101T0000{n}Z-{line}.backup")).collect();
    for name in &old {
        bucket.send("PUT", name, b"");
    }
    let home = home.with("backup.url", &bucket.url);
    let mut node = bucket.start(&home).remove(0);
    wait_for_value("the retention", old[1].clone(), || bucket.names().remove(0));
    let verify = || printed(&bucket.run(&["snapshot", "verify", &bucket.url, "--json"]));
    assert_eq!(verify()["keys"], 12);

    let mut names = bucket.names();
    let checked = bucket.check("backup.url", node.directory());
    assert!(checked.status.success(), "{checked:?}");
    bucket.send("PUT", "kvorum-20200101T000000Z.backup", b"");
    let saved = printed(&bucket.run(&["backup", &bucket.url, "--keep", "1", "--url", &node.url(), "--json"]));
    assert_eq!(saved["keys"], 12);
    names.push(saved["file"].as_str().unwrap().rsplit('/').next().unwrap().to_owned());
    assert_eq!(bucket.names(), names);
    assert!(!node.said().contains(FAILING), "{}", node.said());
}

/// Another cluster takes the prefix just before the first write with this header passes.
fn rival(bucket: &Bucket, header: &'static str) -> impl Fn(&Request) -> Reply + use<> {
    let files = bucket.files.clone();
    let has_written = AtomicBool::new(false);
    move |request| {
        if request.header(header).is_some() && !has_written.swap(true, SeqCst) {
            files.send("PUT", "owner.json", RIVAL);
        }
        None
    }
}

/// Lets a cluster lose the race for a new `owner.json`, and for an existing one.
fn yields(arrange: impl Fn(&Bucket, &'static str) -> Bucket) {
    for header in ["if-none-match", "if-match"] {
        let Some(bucket) = Bucket::new() else { return };
        let home = scheduled(1, &bucket.url);
        let node = arrange(&bucket, header).start(&home).remove(0);
        wait_for_value(header, Some(1.0), || gauge(&node, REJECTED));
        assert_eq!(bucket.send("GET", "owner.json", b""), RIVAL);
        assert_eq!(bucket.names(), [""; 0]);
    }
}

/// Goal: puts and parts get their checksums, and keep their conditions.
#[test]
fn object_lock_gets_backups() {
    let Some(bucket) = Bucket::new() else { return };
    backs_up(&bucket.behind(object_lock()));
    yields(|bucket, header| bucket.behind(rival(bucket, header)).behind(object_lock()));
}

/// Goal: the bare tag still protects against a rival that writes at the last moment.
#[test]
fn ceph_and_spaces_get_backups() {
    let Some(bucket) = Bucket::new() else { return };
    backs_up(&bucket.behind(ceph));
    yields(|bucket, header| bucket.behind(rival(bucket, header)).behind(ceph));
}

/// Goal: without conditional writes, a cluster still notices a rival that writes before its last read.
#[test]
fn backblaze_gets_backups() {
    let Some(bucket) = Bucket::new() else { return };
    backs_up(&bucket.behind(backblaze));
    yields(|bucket, header| bucket.behind(backblaze).behind(rival(bucket, header)));
}

/// Goal: status 412 for an unchanged file is no rival.
#[test]
fn a_server_that_matches_no_tag_gets_backups() {
    let Some(bucket) = Bucket::new() else { return };
    let home = scheduled(1, &bucket.url);
    await_backup(&bucket.behind(no_tag_matches).start(&home)[0]);
    yields(|bucket, header| bucket.behind(no_tag_matches).behind(rival(bucket, header)));
}

/// Goal: the first retry of a write already respects the limit.
#[test]
fn one_write_a_second_is_enough() {
    let Some(bucket) = Bucket::new() else { return };
    let rule = r2();
    let was_rejected = AtomicBool::new(false);
    let early_retries = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&early_retries);
    backs_up(&bucket.behind(move |request| {
        let reply = rule(request);
        if request.target.ends_with("owner.json") && was_rejected.swap(reply.is_some(), SeqCst) {
            count.fetch_add(reply.is_some().into(), SeqCst);
        }
        reply
    }));
    assert_eq!(early_retries.load(SeqCst), 0);
    yields(|bucket, header| bucket.behind(rival(bucket, header)).behind(r2()));
}

/// Goal: the error of a redirect names the region that works.
#[test]
fn a_wrong_region_names_the_right_one() {
    let Some(bucket) = Bucket::new() else { return };
    let mut bucket = bucket.behind(|request| {
        request.header("authorization").filter(|value| !value.contains("/eu-west-1/"))?;
        with_header(&error(301, "PermanentRedirect", ""), "x-amz-bucket-region: eu-west-1")
    });
    let list = |bucket: &Bucket| bucket.run(&["backup", "--list", &bucket.url, "--json"]);
    fails(&list(&bucket), 74, "set AWS_REGION=eu-west-1");
    bucket.variables.push(("AWS_REGION", "eu-west-1".into()));
    printed(&list(&bucket));
}

/// Goal: the variables of the manual satisfy a policy that demands encryption for every new file.
#[test]
fn a_policy_may_demand_encryption() {
    let Some(bucket) = Bucket::new() else { return };
    let directory = tempfile::tempdir().unwrap();
    let mut bucket = bucket.behind(|request| {
        let is_new = request.method == "PUT" && !request.is_part() || request.target.contains("?uploads");
        let is_plain = request.header("x-amz-server-side-encryption").is_none();
        (is_new && is_plain).then(|| error(403, "AccessDenied", "an explicit deny in a policy"))
    });
    fails(&bucket.check("backup.url", directory.path()), 78, "an explicit deny in a policy");
    bucket.variables.push(("AWS_SERVER_SIDE_ENCRYPTION", "AES256".into()));
    let checked = bucket.check("backup.url", directory.path());
    assert!(checked.status.success(), "{checked:?}");
}

/// Goal: a message that repeats credentials keeps only its other words, also if it comes with status 200.
#[test]
fn a_message_loses_its_credentials() {
    let Some(bucket) = Bucket::new() else { return };
    let directory = tempfile::tempdir().unwrap();
    let mut echo = bucket.behind(|request| {
        let token = request.header("x-amz-security-token")?.replace('/', "%2F");
        let signature = request.header("authorization")?.rsplit('=').next()?;
        Some(error(
            400,
            "Bad",
            &format!("Key '{KEY}' isn&apos;t\n{SECRET} for {}... or {signature}", &token[..20]),
        ))
    });
    echo.variables.push(("AWS_SESSION_TOKEN", "Fw/oGZXIvYXdzE/JrAAaDHtoken".into()));
    fails(
        &echo.check("backup.url", directory.path()),
        78,
        "400 Bad Request: Bad: Key *** isn't *** for *** or ***\n",
    );
    let late = bucket.behind(|request| {
        let is_end = request.method == "POST" && request.target.contains("uploadId");
        is_end.then(|| error(200, "Quota", &format!("{KEY} is over its quota")))
    });
    fails(&late.check("backup.url", directory.path()), 78, "*** is over its quota");
}
