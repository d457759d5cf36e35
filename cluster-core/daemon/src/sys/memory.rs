//! Keeps the process small and resident, so that its timers do not wait for a disk.

use rustix::mm::{MlockAllFlags, mlockall};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The part of `RLIMIT_MEMLOCK` that is left unused, because a locked stack can only grow within the limit.
const STACK_RESERVE_BYTES: u64 = 512 << 10;

/// Keeps every page in memory once it is used. Returns false if `RLIMIT_MEMLOCK` cannot be lifted, and then locks
/// nothing: under a limit, later allocations would fail.
pub fn lock_memory() -> bool {
    setrlimit(Resource::Memlock, Rlimit { current: None, maximum: None }).is_ok()
        && mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT).is_ok()
}

/// Also loads the code that has not run yet, if [`lock_memory`] has lifted the limit. With memory exhausted, the first
/// use of that code would wait for seconds.
pub fn lock_code() {
    if getrlimit(Resource::Memlock).current.is_some() {
        return;
    }
    for mapping in readable_mappings().into_iter().filter(|mapping| mapping.is_read_only) {
        // SAFETY: locking does not change the memory, and fails for a range that is no longer mapped.
        unsafe { libc::mlock(mapping.start as *const _, mapping.bytes as usize) };
    }
}

/// The fallback for [`lock_memory`]: locks the present mappings as far as the limit allows, data before code. Returns
/// true if that is all of them.
pub fn lock_within_limit() -> bool {
    let limit = getrlimit(Resource::Memlock).current;
    let mut remaining = limit.unwrap_or(u64::MAX).saturating_sub(STACK_RESERVE_BYTES);
    let mut mappings = readable_mappings();
    mappings.sort_unstable_by_key(|mapping| (mapping.is_read_only, mapping.start));
    let mut is_complete = !mappings.is_empty();
    for Mapping { start, bytes, .. } in mappings {
        // SAFETY: locking neither reads nor changes the memory, and fails for a range that is no longer mapped.
        let is_locked = bytes <= remaining
            && unsafe { libc::mlock2(start as *const _, bytes as usize, libc::MLOCK_ONFAULT) } == 0;
        if is_locked {
            remaining -= bytes;
        } else {
            is_complete = false;
        }
    }
    is_complete
}

/// Limits malloc's arenas and thresholds, so that the many small threads use little memory.
pub fn limit_malloc() {
    #[cfg(target_env = "gnu")]
    // SAFETY: only sets a limit of the allocator, before the first thread is started.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 2);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 256 << 10);
        libc::mallopt(libc::M_MMAP_THRESHOLD, 256 << 10);
    }
}

/// A range of this process's address space.
struct Mapping {
    start: u64,
    bytes: u64,
    is_read_only: bool,
}

impl Mapping {
    /// Parses a line of /proc/PID/maps, such as `7f10a000-7f10c000 r-xp ...`. `None` for an unreadable mapping.
    fn parse(line: &str) -> Option<Mapping> {
        let (range, rights) = line.split_once(' ').filter(|(_, rights)| rights.starts_with('r'))?;
        let (start, end) = range.split_once('-')?;
        let (start, end) = (u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?);
        Some(Mapping { start, bytes: end - start, is_read_only: !rights.starts_with("rw") })
    }
}

fn readable_mappings() -> Vec<Mapping> {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    maps.lines().filter_map(Mapping::parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_mlockall_memory_is_locked_within_the_limit() {
        rhapsody_test_support::old_kernel::run_alone(&[libc::SYS_mlockall], || {
            assert!(!lock_memory());
            let limit = getrlimit(Resource::Memlock).current.unwrap_or(u64::MAX).min(2 * STACK_RESERVE_BYTES);
            setrlimit(Resource::Memlock, Rlimit { current: Some(limit), maximum: Some(limit) }).unwrap();
            assert!(!lock_within_limit());
            let status = std::fs::read_to_string("/proc/self/status").unwrap();
            let locked = status.split_whitespace().skip_while(|word| *word != "VmLck:").nth(1).unwrap();
            let locked = locked.parse::<u64>().unwrap() << 10;
            assert!(
                locked <= STACK_RESERVE_BYTES && (locked > 0) == (limit > STACK_RESERVE_BYTES),
                "{locked}"
            );
        });
    }
}
