//! The few system calls that have no safe wrapper in our dependencies. Each
//! function says why it is sound.

#![allow(unsafe_code)]

use std::io;
use std::os::fd::{FromRawFd, OwnedFd, RawFd};

/// Which side of a fork this is.
pub enum Forked {
    Parent { child: u32 },
    Child,
}

/// Forks a process that has one thread. The child keeps `keep_open` and the standard descriptors only,
/// so that it holds no lock, socket or pipe of its parent, and has a process group of its own.
pub fn fork_single_threaded(mut keep_open: [RawFd; 2]) -> io::Result<Forked> {
    keep_open.sort_unstable();
    let threads = std::fs::read_dir("/proc/self/task")?.count();
    if threads != 1 {
        return Err(io::Error::other(format!("fork with {threads} threads")));
    }
    // SAFETY: with a single thread no lock can be held by a thread that does not exist in the
    // child, so the child may run any code.
    let child = unsafe { libc::fork() };
    if child < 0 {
        return Err(io::Error::last_os_error());
    }
    if child > 0 {
        return Ok(Forked::Parent { child: child as u32 });
    }
    // SAFETY: closes descriptors whose owners (values of the parent's loop) the child never
    // touches again: it leaves by `exit_now`, without destructors.
    unsafe {
        libc::setpgid(0, 0);
        let [first, last] = keep_open;
        let gaps = [(3, first - 1), (first + 1, last - 1), (last + 1, i32::MAX)];
        if gaps.into_iter().any(|(from, to)| close_between(from, to).is_err()) {
            for entry in std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten() {
                let fd = entry.file_name().to_string_lossy().parse::<RawFd>().unwrap_or(-1);
                if fd > 2 && !keep_open.contains(&fd) {
                    libc::close(fd);
                }
            }
        }
    }
    Ok(Forked::Child)
}

/// SAFETY: the caller must ensure that no descriptor in the range is used afterwards.
unsafe fn close_between(first: RawFd, last: RawFd) -> io::Result<()> {
    if first > last {
        return Ok(());
    }
    let result = unsafe { libc::syscall(libc::SYS_close_range, first as u32, last as u32, 0u32) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// The status, as from `wait`, of a process that another has reaped. Linux keeps it from 6.15 on.
pub fn exit_status(pidfd: &OwnedFd) -> Option<i32> {
    let mask = u64::from(libc::PIDFD_INFO_EXIT);
    // SAFETY: the structure has only integers, and the request tells the kernel its size.
    unsafe {
        let mut info: libc::pidfd_info = std::mem::zeroed();
        info.mask = mask;
        let result = libc::ioctl(std::os::fd::AsRawFd::as_raw_fd(pidfd), libc::PIDFD_GET_INFO, &raw mut info);
        (result == 0 && info.mask & mask != 0).then_some(info.exit_code)
    }
}

/// Ends this process without destructors or exit handlers.
pub fn exit_now(code: i32) -> ! {
    // SAFETY: `_exit` has no preconditions.
    unsafe { libc::_exit(code) }
}

/// Blocks these signals in this thread and in the threads that it starts. Returns a descriptor to read them from.
pub fn signals(numbers: &[i32]) -> io::Result<OwnedFd> {
    // SAFETY: the set is initialised by sigemptyset before it is read; the descriptor is new.
    unsafe {
        let mut set = std::mem::MaybeUninit::<libc::sigset_t>::uninit();
        libc::sigemptyset(set.as_mut_ptr());
        for signal in numbers {
            libc::sigaddset(set.as_mut_ptr(), *signal);
        }
        if libc::pthread_sigmask(libc::SIG_BLOCK, set.as_ptr(), std::ptr::null_mut()) != 0 {
            return Err(io::Error::last_os_error());
        }
        let fd = libc::signalfd(-1, set.as_ptr(), libc::SFD_CLOEXEC | libc::SFD_NONBLOCK);
        if fd < 0 { Err(io::Error::last_os_error()) } else { Ok(OwnedFd::from_raw_fd(fd)) }
    }
}

/// The next pending signal of a descriptor made by [`signals`].
pub fn next_signal(fd: &OwnedFd) -> Option<i32> {
    let mut info = [0; std::mem::size_of::<libc::signalfd_siginfo>()];
    match rustix::io::read(fd, &mut info) {
        // The number is the first field.
        Ok(n) if n >= 4 => Some(u32::from_ne_bytes([info[0], info[1], info[2], info[3]]) as i32),
        _ => None,
    }
}

/// Gives this thread real-time priority. Its children do not inherit that.
pub fn real_time(priority: i32) -> io::Result<()> {
    let param = libc::sched_param { sched_priority: priority };
    // SAFETY: a plain system call on this thread with a valid parameter.
    let result = unsafe { libc::sched_setscheduler(0, libc::SCHED_RR | libc::SCHED_RESET_ON_FORK, &param) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Gives this thread the lowest nice value. Its children do not inherit that.
pub fn highest_ordinary_priority() {
    let param = libc::sched_param { sched_priority: 0 };
    // SAFETY: a plain system call on this thread with a valid parameter.
    if unsafe { libc::sched_setscheduler(0, libc::SCHED_OTHER | libc::SCHED_RESET_ON_FORK, &param) } == 0 {
        let _ = rustix::process::setpriority_process(None, -20);
    }
}

/// Formats a local time as `date` does, including fractions of a second (`%3N`).
pub fn local_time(format: &str, wall_ms: u64) -> String {
    let digits = format!("{:03}000000", wall_ms % 1000);
    let mut plain = String::new();
    let mut rest = format;
    while let Some((before, after)) = rest.split_once('%') {
        plain.push_str(before);
        let width = after.bytes().take_while(u8::is_ascii_digit).count();
        if after[width..].starts_with('N') {
            plain.push_str(&digits[..after[..width].parse().unwrap_or(9_usize).clamp(1, 9)]);
            rest = &after[width + 1..];
        } else {
            // The next character is part of the specifier, even if it is a second `%`.
            let length = after.chars().next().map_or(0, char::len_utf8);
            plain.push('%');
            plain.push_str(&after[..length]);
            rest = &after[length..];
        }
    }
    plain.push_str(rest);
    let Ok(plain) = std::ffi::CString::new(plain) else { return String::new() };
    let seconds = (wall_ms / 1000) as libc::time_t;
    let mut text = [0_u8; 1024];
    // SAFETY: localtime_r fills `parts`, which is plain data. strftime writes at most the given length, and returns
    // the number of bytes written.
    let length = unsafe {
        let mut parts = std::mem::zeroed::<libc::tm>();
        libc::localtime_r(&seconds, &mut parts);
        libc::strftime(text.as_mut_ptr().cast(), text.len(), plain.as_ptr(), &parts)
    };
    String::from_utf8_lossy(&text[..length]).into_owned()
}

#[test]
fn local_time_follows_the_format_of_date() {
    let at = |format| local_time(format, 1_700_000_000_964);
    assert_eq!(at("%s %3N|%06N|%N|%1N|100%%|é"), "1700000000 964|964000|964000000|9|100%|é");
    assert_eq!((at("%Y").as_str(), at("%").len(), at("")), ("2023", 1, String::new()));
}

/// Keeps every page in memory once it is used, so that timers do not wait for a disk. Only where memory may be locked
/// without limit: with one, later allocations would fail instead.
pub fn lock_memory() -> bool {
    use rustix::mm::{MlockAllFlags, mlockall};
    use rustix::process::{Resource, Rlimit, setrlimit};
    setrlimit(Resource::Memlock, Rlimit { current: None, maximum: None }).is_ok()
        && mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT).is_ok()
}

/// After [`lock_memory`] has succeeded: also loads the code that has not run yet. With memory exhausted, its first use
/// would wait for seconds.
pub fn lock_code() {
    if rustix::process::getrlimit(rustix::process::Resource::Memlock).current.is_some() {
        return;
    }
    for (_, start, bytes) in mappings().into_iter().filter(|(is_read_only, ..)| *is_read_only) {
        // SAFETY: locking does not change the memory, and fails for a range that is no longer mapped.
        unsafe { libc::mlock(start as *const _, bytes as usize) };
    }
}

/// The readable mappings of this process: whether each is read-only, its address and its size.
fn mappings() -> Vec<(bool, u64, u64)> {
    let mapping = |line: &str| {
        let (range, rights) = line.split_once(' ').filter(|(_, rights)| rights.starts_with('r'))?;
        let (start, end) = range.split_once('-')?;
        let (start, end) = (u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?);
        Some((!rights.starts_with("rw"), start, end - start))
    };
    std::fs::read_to_string("/proc/self/maps").unwrap_or_default().lines().filter_map(mapping).collect()
}

/// Where [`lock_memory`] fails: locks the present mappings as far as the limit allows, data before code. Returns true if
/// that is all of them.
pub fn lock_within_limit() -> bool {
    /// A locked stack can only grow within the limit.
    const RESERVE_BYTES: u64 = 512 << 10;
    let limit = rustix::process::getrlimit(rustix::process::Resource::Memlock).current;
    let mut remaining = limit.unwrap_or(u64::MAX).saturating_sub(RESERVE_BYTES);
    let mut mappings = mappings();
    mappings.sort_unstable();
    let mut is_complete = !mappings.is_empty();
    for (_, start, bytes) in mappings {
        // SAFETY: locking neither reads nor changes the memory, and fails for a range that is no longer mapped.
        let is_locked = bytes <= remaining
            && unsafe { libc::mlock2(start as *const _, bytes as usize, libc::MLOCK_ONFAULT) } == 0;
        remaining -= if is_locked { bytes } else { 0 };
        is_complete &= is_locked;
    }
    is_complete
}

/// Limits malloc's arenas and thresholds, so that the many small threads use little memory.
pub fn lean_malloc() {
    #[cfg(target_env = "gnu")]
    // SAFETY: only sets a limit of the allocator, before the first thread is started.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 2);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 256 << 10);
        libc::mallopt(libc::M_MMAP_THRESHOLD, 256 << 10);
    }
}

/// The load average of the last minute, in percent of one processor.
pub fn load() -> u32 {
    // The kernel reports a fixed-point number with 16 fractional bits.
    u32::try_from(rustix::system::sysinfo().loads[0].saturating_mul(100) >> 16).unwrap_or(u32::MAX)
}

pub fn random_bytes() -> [u8; 16] {
    let mut bytes = [0; 16];
    // The kernel's generator does not fail once the machine is up.
    getrandom::fill(&mut bytes).expect("the kernel gives random bytes");
    bytes
}

/// An id that differs between machines, and after each boot. A container has its host's boot id, so the start time of
/// its init and its pid namespace are mixed in.
pub fn boot() -> Option<[u8; 16]> {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let id = u128::from_str_radix(&id.trim().replace('-', ""), 16).ok()?;
    let namespace = std::os::unix::fs::MetadataExt::ino(&std::fs::metadata("/proc/self/ns/pid").ok()?);
    let init = rhapsody_host::Process::of(1)?.started;
    Some((id ^ (u128::from(init) << 64) ^ u128::from(namespace)).to_be_bytes())
}
