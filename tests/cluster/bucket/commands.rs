//! The commands that take a URL.

use std::os::unix::fs::PermissionsExt;

use super::rig::{Bucket, await_backup, fails, fill, printed, scheduled};
use crate::harness::Node;
use crate::harness::cluster::keys;
use crate::harness::shards::places;

/// Goal: a backup of several parts and ranges arrives whole through `restore` and `import`.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_backup_makes_a_round_trip() {
    let Some(bucket) = Bucket::new() else { return };
    let directory = tempfile::tempdir().unwrap();
    let home = places(1);
    let source = home.start(0);
    fill(&source, 6);
    for url in [bucket.url.clone(), format!("file://{}/", directory.path().display())] {
        fails(&bucket.run(&["snapshot", "verify", &url]), 74, "there is no backup");
        let save = || {
            printed(&bucket.run(&["backup", &url, "--keep", "2", "--url", &source.url(), "--json"]))["file"]
                .clone()
        };
        let saved = [save(), save(), save()];
        let listed = printed(&bucket.run(&["backup", "--list", &url, "--json"]));
        assert_eq!(
            Vec::from_iter(listed["backups"].as_array().unwrap().iter().map(|one| &one["file"])),
            [&saved[2], &saved[1]]
        );
        let older = saved[1].as_str().unwrap();
        fails(&bucket.run(&["backup", older, "--url", &source.url()]), 5, "already exists");

        let restored = tempfile::tempdir().unwrap();
        printed(&bucket.run(&["restore", older, "--data-dir", restored.path().to_str().unwrap(), "--json"]));
        let other = places(1);
        let mut target = other.start(0);
        printed(&bucket.run(&[
            "import",
            &url,
            "--url",
            &format!("redis://{}", target.redis_address()),
            "--json",
        ]));
        for copy in [Node::start(restored.path()), target] {
            assert_eq!(keys(&copy), keys(&source));
            assert!(copy.get("/v1/kv/random11").body == source.get("/v1/kv/random11").body);
        }
    }
    for file in std::fs::read_dir(&directory).unwrap() {
        assert_eq!(file.unwrap().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}

/// Goal: only the owner's backups can become the newest one of a prefix.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_backup_by_hand_respects_the_owner() {
    let Some(bucket) = Bucket::new() else { return };
    let homes = [scheduled(1, &bucket.url), places(1)];
    let [owner, other] = homes.each_ref().map(|home| bucket.start(home).remove(0));
    await_backup(&owner);
    fails(&bucket.run(&["backup", &bucket.url, "--url", &other.url()]), 5, "belongs to cluster");
    fails(&bucket.run(&["backup", &bucket.url, "--url", &owner.url(), "--local"]), 2, "NAME.backup");
    printed(&bucket.run(&[
        "backup",
        &bucket.url,
        "--data-dir",
        owner.directory().to_str().unwrap(),
        "--json",
    ]));
}
