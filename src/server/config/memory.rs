//! How much memory this process may have, and how much its control group uses, in version 1 and 2.

use std::path::{Path, PathBuf};

use crate::model::sizing::Sizing;
use crate::platform::disk::Disk;

/// Where the groups are mounted.
const ROOT: &str = "/sys/fs/cgroup";

/// The file that lists the control groups of this process.
const MEMBERSHIP: &str = "/proc/self/cgroup";

/// Longest of these files that is read.
const MAX_BYTES: u64 = 64 << 10;

/// Version 1 writes "no limit" as a number of about this size.
const UNLIMITED_BYTES: u64 = 1 << 60;

/// The memory limits of this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Container {
    /// The lowest limit, which may only throttle.
    pub(crate) limit_bytes: u64,
    /// The lowest limit that kills; `u64::MAX` if there is none.
    pub(crate) hard_bytes: u64,
    /// The group that has that one; `None` also if it comes from the configuration.
    group: Option<Group>,
}

/// The memory of a group that the kernel cannot reclaim.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupUse {
    /// That of all its processes, with the buffers of their sockets.
    pub(crate) process_bytes: u64,
    pub(crate) tmpfs_bytes: u64,
}

/// The directory of a control group.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Group {
    One(PathBuf),
    Two(PathBuf),
}

impl Container {
    /// Sets the limits of a sizing.
    pub(crate) fn apply(container: Option<&Container>, sizing: Sizing) -> Sizing {
        let soft = container.filter(|container| container.limit_bytes < container.hard_bytes);
        Sizing {
            container_bytes: container.map(|container| container.limit_bytes),
            hard_bytes: soft.map(|container| container.hard_bytes),
            ..sizing
        }
    }

    /// The lowest of the limits of the control groups and the configured one.
    pub(crate) fn read(disk: &dyn Disk, configured_bytes: Option<u64>) -> Option<Container> {
        let groups = groups(disk);
        // Of equal limits the first wins, and the outermost group has the most processes.
        let visible = groups.iter().rev().filter_map(|group| Some((group.hard_bytes(disk)?, Some(group))));
        let inherited =
            groups.iter().find_map(|group| Some((group.inherited_limit_bytes(disk)?, Some(group))));
        let limits = visible.chain(inherited).chain(configured_bytes.map(|bytes| (bytes, None)));
        let hard = limits.filter(|(bytes, _)| *bytes < UNLIMITED_BYTES).min_by_key(|(bytes, _)| *bytes);
        let (hard_bytes, group) = hard.unwrap_or((u64::MAX, None));
        let limit_bytes = groups.iter().filter_map(|group| group.soft_bytes(disk)).fold(hard_bytes, u64::min);
        (limit_bytes < u64::MAX).then(|| Container { limit_bytes, hard_bytes, group: group.cloned() })
    }

    /// The use of the group whose limit kills. A configured limit covers no other process, because its group is hidden.
    pub(crate) fn used(&self, disk: &dyn Disk) -> GroupUse {
        let used = match &self.group {
            Some(group) => group.used(disk),
            None => Some(GroupUse { process_bytes: 0, tmpfs_bytes: own_tmpfs_bytes(disk) }),
        };
        used.unwrap_or_default()
    }

    /// The files on a tmpfs that count as this process's own.
    pub(crate) fn tmpfs_bytes(&self, disk: &dyn Disk) -> u64 {
        if self.limit_bytes < self.hard_bytes { own_tmpfs_bytes(disk) } else { self.used(disk).tmpfs_bytes }
    }

    /// The directory of the group whose limit kills.
    pub(crate) fn group(&self) -> Option<&Path> {
        self.group.as_ref().map(Group::directory)
    }
}

impl Group {
    fn hard_bytes(&self, disk: &dyn Disk) -> Option<u64> {
        self.limit(disk, if matches!(self, Group::One(_)) { "memory.limit_in_bytes" } else { "memory.max" })
    }

    /// Above this limit the kernel reclaims memory and throttles the group, but never kills.
    fn soft_bytes(&self, disk: &dyn Disk) -> Option<u64> {
        self.limit(disk, "memory.high").filter(|_| matches!(self, Group::Two(_)))
    }

    fn limit(&self, disk: &dyn Disk, file: &str) -> Option<u64> {
        self.read(disk, file)?.trim().parse().ok().filter(|limit| *limit < UNLIMITED_BYTES)
    }

    /// Version 1 shows the limit of the parents even to a container that cannot see them.
    fn inherited_limit_bytes(&self, disk: &dyn Disk) -> Option<u64> {
        match self {
            Group::One(_) => field(&self.read(disk, "memory.stat")?, "hierarchical_memory_limit"),
            Group::Two(_) => None,
        }
    }

    fn used(&self, disk: &dyn Disk) -> Option<GroupUse> {
        let stat = self.read(disk, "memory.stat")?;
        let bytes = |name| field(&stat, name).unwrap_or(0);
        Some(match self {
            Group::One(_) => {
                GroupUse { process_bytes: bytes("total_rss"), tmpfs_bytes: bytes("total_shmem") }
            }
            Group::Two(_) => {
                GroupUse { process_bytes: bytes("anon") + bytes("sock"), tmpfs_bytes: bytes("shmem") }
            }
        })
    }

    fn directory(&self) -> &Path {
        let (Group::One(directory) | Group::Two(directory)) = self;
        directory
    }

    fn read(&self, disk: &dyn Disk, file: &str) -> Option<String> {
        text(disk, &self.directory().join(file))
    }
}

fn own_tmpfs_bytes(disk: &dyn Disk) -> u64 {
    groups(disk).iter().find_map(|own| own.used(disk)).map_or(0, |used| used.tmpfs_bytes)
}

/// The lowest memory limit that a control group sets to this process, in bytes; `None` if there is none.
pub fn limit_bytes(disk: &dyn Disk) -> Option<u64> {
    Container::read(disk, None).map(|container| container.limit_bytes)
}

/// The memory that this process can take while a tenth of each limit that kills, and of the machine, stays free for the others.
pub(crate) fn spare_bytes(disk: &dyn Disk) -> u64 {
    let of_group = |group: &Group| {
        let limit = group.hard_bytes(disk)?;
        let used = group.used(disk)?;
        Some(limit.saturating_sub(used.process_bytes + used.tmpfs_bytes + limit / 10))
    };
    let of_machine = || {
        let info = text(disk, Path::new("/proc/meminfo"))?;
        Some(field(&info, "MemAvailable:")?.saturating_sub(field(&info, "MemTotal:")? / 10) << 10)
    };
    groups(disk).iter().filter_map(of_group).chain(of_machine()).min().unwrap_or(u64::MAX)
}

/// The number after the word `name`.
fn field(text: &str, name: &str) -> Option<u64> {
    text.split_whitespace().skip_while(|word| *word != name).nth(1)?.parse().ok()
}

/// The text of a small file.
pub(super) fn text(disk: &dyn Disk, path: &Path) -> Option<String> {
    String::from_utf8(disk.read_to_end(path, MAX_BYTES).ok()?).ok()
}

/// The group of this process, and every group above it. In a container the path is often that of the host and not there;
/// then the root is the container's own group.
fn groups(disk: &dyn Disk) -> Vec<Group> {
    let mut groups = Vec::new();
    for line in text(disk, Path::new(MEMBERSHIP)).unwrap_or_default().lines() {
        let mut parts = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(group)) = (parts.next(), parts.next()) else { continue };
        let paths = Path::new(group.trim_start_matches('/')).ancestors();
        if controllers.is_empty() {
            groups.extend(paths.map(|path| Group::Two(Path::new(ROOT).join(path))));
        } else if controllers.split(',').any(|controller| controller == "memory") {
            groups.extend(paths.map(|path| Group::One(Path::new(ROOT).join("memory").join(path))));
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::{Faulty, replace};

    /// A process in the groups `memory/docker/x` of version 1 and `user.slice` of version 2.
    fn machine(files: &[(&str, &str)]) -> Faulty {
        let disk = Faulty::new();
        let membership = (MEMBERSHIP, "5:cpu,cpuacct:/a\n4:memory:/docker/x\n0::/user.slice\n");
        for (name, content) in files.iter().chain([&membership]) {
            let path = Path::new(ROOT).join(name);
            let directory = path.parent().unwrap();
            disk.create_dir_all(directory).unwrap();
            replace(&disk, directory, path.file_name().unwrap().to_str().unwrap(), content.as_bytes())
                .unwrap();
        }
        disk
    }

    #[test]
    fn limits_of_both_versions_are_found_up_to_the_root() {
        for file in [
            ("memory/docker/x/memory.limit_in_bytes", "7\n"),
            ("memory/docker/memory.limit_in_bytes", "7\n"),
            ("memory/memory.limit_in_bytes", "7\n"),
            ("memory/memory.stat", "rss 1\nhierarchical_memory_limit 7\n"),
            ("user.slice/memory.max", "7\n"),
            ("user.slice/memory.high", "7\n"),
            ("memory.max", "7\n"),
        ] {
            assert_eq!(limit_bytes(&machine(&[("memory.high", "9\n"), file])), Some(7), "{file:?}");
        }
    }

    #[test]
    fn no_limit_is_none() {
        let files = [("memory.max", "max\n"), ("memory/memory.limit_in_bytes", "9223372036854771712\n")];
        assert_eq!(limit_bytes(&machine(&files)), None);
    }

    #[test]
    fn other_processes_count_only_below_a_limit_that_kills() {
        let soft = [("user.slice/memory.high", "60\n"), ("user.slice/memory.stat", "anon 20\n")];
        let hard = [("memory.max", "100\n"), ("memory.stat", "anon 50\n")];
        for (files, expected) in [(soft.to_vec(), [60, u64::MAX, 0]), ([soft, hard].concat(), [60, 100, 50])]
        {
            let disk = machine(&files);
            let container = Container::read(&disk, None).unwrap();
            assert_eq!(
                [container.limit_bytes, container.hard_bytes, container.used(&disk).process_bytes],
                expected
            );
        }
    }

    #[test]
    fn the_lowest_limit_decides_whose_memory_counts() {
        let disk = machine(&[
            ("memory.max", "100\n"),
            ("memory.stat", "anon 50\nsock 5\nshmem 3\n"),
            ("user.slice/memory.stat", "anon 20\nshmem 2\n"),
        ]);
        for (configured, limit, process_bytes, tmpfs_bytes) in [(200, 100, 55, 3), (60, 60, 0, 2)] {
            let container = Container::read(&disk, Some(configured)).unwrap();
            assert_eq!(
                (container.limit_bytes, container.used(&disk)),
                (limit, GroupUse { process_bytes, tmpfs_bytes })
            );
        }
    }
}
