//! Recoveries and restores on a disk that runs out of space.

use std::sync::Arc;

use kvorum::platform::disk::{Ballast, Disk, Fault, Faulty, Operation};
use kvorum::raft::{Lifetimes, Node, OpenError};

use super::lost_quorum::{assert_recovers, old_files, recover_on, stopped};
use super::restored::backup;
use super::support::*;
use crate::snapshot::support::noise;

const ENOSPC: i32 = 28;

/// A fault for each operation that `run` makes on a copy of the disk. Once full, a disk stays full for new bytes.
fn faults(whole: &Faulty, run: impl Fn(&Faulty)) -> Vec<Fault> {
    let disk = whole.after_kill();
    run(&disk);
    let trace = disk.trace();
    assert!(trace.len() > 25, "there are operations to fail: {trace:?}");
    let fault = |(at, (operation, _)): (usize, &(Operation, String))| {
        let skip = trace[..at].iter().filter(|(earlier, _)| earlier == operation).count() as u64;
        let takes_bytes = matches!(operation, Operation::Create | Operation::Write | Operation::Allocate);
        let times = if takes_bytes { u64::MAX } else { 1 };
        Fault { operation: *operation, name: String::new(), skip, times, errno: ENOSPC }
    };
    trace.iter().enumerate().map(fault).collect()
}

/// Starts the node on a copy of the disk. Returns its cluster and its number of keys.
async fn start(disk: &Faulty, case: &str) -> (u128, u64) {
    let opened = Node::open(options(&disk.after_kill(), &clock())).await;
    let node = opened.unwrap_or_else(|error| panic!("{case}: {error}"));
    version(&node, "k1").await;
    let found = (node.status().cluster, node.store_status().keys);
    node.close().await.expect("a clean stop");
    found
}

/// Whether the operation is one of those that follow the rename of the new `node.json`.
fn may_be_too_late(fault: &Fault) -> bool {
    matches!(fault.operation, Operation::SyncDir | Operation::Remove)
}

fn used_bytes(disk: &Faulty) -> u64 {
    let space = disk.space(data_dir()).expect("asked");
    space.size_bytes - space.free_bytes
}

/// Goal: whichever operation of a recovery finds no space, the old node starts with all keys, and a later recovery succeeds.
#[test]
fn a_recovery_without_space_leaves_the_old_node() {
    let runtime = runtime();
    let whole = runtime.block_on(stopped());
    let (old, files) = (runtime.block_on(start(&whole, "before")), old_files(&whole));
    for fault in faults(&whole, |disk| _ = recover_on(disk).expect("recovered")) {
        let (disk, case) = (whole.after_kill(), format!("{fault:?}"));
        disk.inject(fault.clone());
        let recovered = recover_on(&disk);
        disk.clear_faults();
        let (cluster, keys) = runtime.block_on(start(&disk, &case));
        assert_eq!(keys, old.1, "{case}");
        match recovered {
            Ok(recovered) => assert_eq!(cluster, recovered.cluster, "{case}"),
            Err(_) if cluster != old.0 => assert!(may_be_too_late(&fault), "{case}"),
            Err(_) => {
                let names = disk.read_dir(data_dir()).expect("a directory");
                assert!(
                    !names.iter().any(|name| name == "recovery" || name.starts_with("lost-")),
                    "{case}: {names:?}"
                );
                runtime.block_on(assert_recovers(&disk, &files, &case));
            }
        }
    }
}

/// Goal: a power cut while the old files move back loses nothing, and the recovery can be repeated.
#[test]
fn a_crash_while_a_recovery_is_taken_back_loses_nothing() {
    let runtime = runtime();
    let whole = runtime.block_on(stopped());
    let files = old_files(&whole);
    let fail = |cut_off_at| {
        let disk = whole.after_kill();
        let name = "node.json".to_owned();
        disk.inject(Fault { operation: Operation::Create, name, skip: 0, times: u64::MAX, errno: ENOSPC });
        disk.cut_off_at(cut_off_at);
        recover_on(&disk).expect_err("no space");
        disk
    };
    let trace = fail(u64::MAX).trace();
    let first = trace
        .iter()
        .position(|(operation, name)| *operation == Operation::Create && name.contains("node.json"));
    for point in first.expect("it has failed there") as u64..trace.len() as u64 {
        let disk = fail(point);
        for (image, how) in [(disk.after_power_cut(point), "cut off"), (disk.after_kill(), "killed")] {
            runtime.block_on(assert_recovers(&image, &files, &format!("{how} at operation {point}")));
        }
    }
}

/// Goal: on a full disk, a recovery takes the space of the reserve, and only then that of the older snapshot. If both are
/// too little, the node keeps its reserve and its keys.
#[test]
fn a_recovery_takes_the_reserve_and_then_the_older_snapshot() {
    const DATA_BYTES: u64 = 1 << 20;
    let runtime = runtime();
    let whole = Faulty::new();
    runtime.block_on(async {
        let node = open(&whole, &clock()).await;
        for number in 0..256 {
            write(&node, set(&format!("k{number}"), noise(4_096, number))).await;
            if number >= 254 {
                node.snapshot().await.expect("a snapshot");
            }
        }
        node.close().await.expect("a clean stop");
    });
    for (reserved_bytes, snapshots_kept) in
        [(3 * DATA_BYTES, Some(2)), (7 * DATA_BYTES / 4, Some(1)), (DATA_BYTES / 4, None)]
    {
        let (disk, case) = (whole.after_kill(), format!("a reserve of {reserved_bytes} bytes"));
        let ballast = Ballast::new(Arc::new(disk.clone()), data_dir());
        ballast.keep(reserved_bytes).expect("reserved");
        disk.set_capacity(Some(used_bytes(&disk)));
        let recovered = recover_on(&disk);
        let names = disk.read_dir(data_dir()).expect("a directory");
        let aside = names.iter().find(|name| name.starts_with("lost-")).map(|name| data_dir().join(name));
        let kept = aside.map(|aside| disk.read_dir(&aside.join("snapshots")).expect("a folder").len());
        assert_eq!(kept, snapshots_kept, "{case}: {recovered:?}");
        if kept.is_none() {
            assert!(matches!(recovered, Err(OpenError::NoSpace(_))), "{case}: {recovered:?}");
            assert_eq!(ballast.bytes().expect("asked"), reserved_bytes, "{case}");
        }
        assert_eq!(runtime.block_on(start(&disk, &case)).1, 256, "{case}");
    }
}

/// Goal: whichever operation of a restore finds no space, the directory starts as an empty one, and takes another restore.
#[test]
fn a_restore_without_space_leaves_an_empty_directory() {
    let runtime = runtime();
    let whole = disk_with(&runtime.block_on(backup()).0);
    let restore = |disk: &Faulty| restore_on(disk, &clock(), Lifetimes::Deadline);
    for fault in faults(&whole, |disk| _ = restore(disk).expect("restored")) {
        let (disk, case) = (whole.after_kill(), format!("{fault:?}"));
        disk.inject(fault.clone());
        let restored = restore(&disk);
        disk.clear_faults();
        match runtime.block_on(start(&disk, &case)).1 {
            10 => assert!(restored.is_ok() || may_be_too_late(&fault), "{case}"),
            keys => {
                assert!(keys == 0 && restored.is_err(), "{case}: {keys} keys");
                assert_eq!(restore(&disk).unwrap_or_else(|error| panic!("{case}: {error}")).keys, 10);
            }
        }
    }
}
