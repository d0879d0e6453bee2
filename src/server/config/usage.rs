//! The memory and the processor time that this process uses.

use std::path::Path;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

use super::memory::text;
use crate::api::resp::Usage;
use crate::platform::disk::Disk;

/// The unit of times in `/proc/self/stat`, the same on all machines.
const TICK: Duration = Duration::from_millis(10);

/// Reads the resources that this process uses. Without `/proc`, memory and time in the kernel are zero.
pub(crate) fn usage(disk: &dyn Disk) -> Usage {
    let read = |file| text(disk, Path::new(file)).unwrap_or_default();
    let status = read("/proc/self/status");
    let time = clock_gettime(ClockId::ProcessCPUTime);
    let total = Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec.unsigned_abs() as u32);
    let system = kernel_time(&read("/proc/self/stat")).unwrap_or_default().min(total);
    Usage {
        resident_bytes: bytes(&status, "VmRSS:").unwrap_or(0),
        peak_bytes: bytes(&status, "VmHWM:").unwrap_or(0),
        system,
        user: total - system,
    }
}

/// The memory of the machine. Zero without `/proc`.
pub(crate) fn system_bytes(disk: &dyn Disk) -> u64 {
    bytes(&text(disk, Path::new("/proc/meminfo")).unwrap_or_default(), "MemTotal:").unwrap_or(0)
}

/// The memory of this process that is no mapped file. Zero without `/proc`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Anonymous {
    pub(crate) resident_bytes: u64,
    pub(crate) swapped_bytes: u64,
}

impl Anonymous {
    pub(crate) fn read(disk: &dyn Disk) -> Anonymous {
        Anonymous::parse(&text(disk, Path::new("/proc/self/status")).unwrap_or_default())
    }

    fn parse(status: &str) -> Anonymous {
        Anonymous {
            resident_bytes: bytes(status, "RssAnon:").or_else(|| bytes(status, "VmRSS:")).unwrap_or(0),
            swapped_bytes: bytes(status, "VmSwap:").unwrap_or(0),
        }
    }

    /// Swapped values are no free memory, so they count too.
    pub(crate) fn bytes(self) -> u64 {
        self.resident_bytes + self.swapped_bytes
    }
}

/// A size in `/proc/self/status`.
fn bytes(status: &str, name: &str) -> Option<u64> {
    let kibibytes = status.lines().find_map(|line| line.strip_prefix(name))?;
    kibibytes.split_whitespace().next()?.parse::<u64>().ok().map(|kibibytes| kibibytes << 10)
}

/// The fifteenth field of `/proc/self/stat`. The second one is a name in brackets, which may hold spaces.
fn kernel_time(stat: &str) -> Option<Duration> {
    let (_, fields) = stat.rsplit_once(')')?;
    Some(TICK * fields.split_whitespace().nth(12)?.parse::<u32>().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_found_in_the_texts_of_the_kernel() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194560 100 0 0 0 250 31 0 0 20 0 9 0 100 0 0";
        assert_eq!(kernel_time(stat), Some(Duration::from_millis(310)));
        let status = "Name:\tkvorum\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n";
        assert_eq!((bytes(status, "VmRSS:"), bytes(status, "VmHWM:")), (Some(1 << 20), Some(2 << 20)));
        assert_eq!(Anonymous::parse("VmRSS:\t9 kB\nRssAnon:\t3 kB\nVmSwap:\t2 kB\n").bytes(), 5 << 10);
    }
}
