//! Forks, exits, signals and scheduling priorities.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

/// The first descriptor after stdin, stdout and stderr.
const FIRST_ORDINARY_FD: RawFd = 3;
const NICE_MIN: i32 = -20;

/// Which side of a fork this is.
pub enum Forked {
    Parent,
    Child,
}

/// Forks a process that has one thread. The child keeps `keep_open` and the standard descriptors only, so that it holds
/// no lock, socket or pipe of its parent. It has a process group of its own, and must end with [`exit_now`].
pub fn fork_single_threaded(keep_open: [RawFd; 3]) -> io::Result<Forked> {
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
        return Ok(Forked::Parent);
    }
    // SAFETY: closes descriptors whose owners (values of the parent's loop) the child never
    // touches again: it leaves by `exit_now`, without destructors.
    unsafe {
        libc::setpgid(0, 0);
        close_all_except(keep_open);
    }
    Ok(Forked::Child)
}

/// Closes all descriptors but these and the standard ones.
///
/// # Safety
/// No other descriptor may be used afterwards.
unsafe fn close_all_except(mut keep_open: [RawFd; 3]) {
    keep_open.sort_unstable();
    let [low, middle, high] = keep_open;
    let gaps =
        [(FIRST_ORDINARY_FD, low - 1), (low + 1, middle - 1), (middle + 1, high - 1), (high + 1, RawFd::MAX)];
    // SAFETY: by the contract of this function.
    if gaps.into_iter().all(|(first, last)| unsafe { close_between(first, last) }.is_ok()) {
        return;
    }
    // SAFETY: by the contract of this function.
    unsafe { close_listed_except(keep_open) }
}

/// Replaces `close_range`, which needs Linux 5.9.
///
/// # Safety
/// As for [`close_all_except`].
unsafe fn close_listed_except(keep_open: [RawFd; 3]) {
    // The listing has its own descriptor, so it must be over before the first one is closed.
    let entries = std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
    let listed: Vec<RawFd> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    for fd in listed.into_iter().filter(|fd| *fd >= FIRST_ORDINARY_FD && !keep_open.contains(fd)) {
        // SAFETY: by the contract of this function.
        unsafe { libc::close(fd) };
    }
}

/// # Safety
/// No descriptor in the range may be used afterwards.
unsafe fn close_between(first: RawFd, last: RawFd) -> io::Result<()> {
    if first > last {
        return Ok(());
    }
    // SAFETY: by the contract of this function.
    let result = unsafe { libc::syscall(libc::SYS_close_range, first as u32, last as u32, 0u32) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// The status, as from `wait`, of a process that another process has reaped. Linux keeps it from 6.15 on.
pub fn exit_status(pidfd: BorrowedFd<'_>) -> Option<i32> {
    let mask = u64::from(libc::PIDFD_INFO_EXIT);
    // SAFETY: the structure has only integers, and the request tells the kernel its size.
    unsafe {
        let mut info: libc::pidfd_info = std::mem::zeroed();
        info.mask = mask;
        let result = libc::ioctl(pidfd.as_raw_fd(), libc::PIDFD_GET_INFO, &raw mut info);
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
    let mut info = [0_u8; size_of::<libc::signalfd_siginfo>()];
    match rustix::io::read(fd, &mut info) {
        // The signal's number is the first field.
        Ok(length) if length >= size_of::<i32>() => info.first_chunk().copied().map(i32::from_ne_bytes),
        _ => None,
    }
}

/// Gives this thread real-time priority. Its children do not inherit that.
pub fn set_real_time_priority(priority: i32) -> io::Result<()> {
    let param = libc::sched_param { sched_priority: priority };
    // SAFETY: a plain system call on this thread with a valid parameter.
    let result = unsafe { libc::sched_setscheduler(0, libc::SCHED_RR | libc::SCHED_RESET_ON_FORK, &param) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Gives this thread the lowest nice value. Its children do not inherit that.
pub fn set_highest_ordinary_priority() {
    let param = libc::sched_param { sched_priority: 0 };
    // SAFETY: a plain system call on this thread with a valid parameter.
    if unsafe { libc::sched_setscheduler(0, libc::SCHED_OTHER | libc::SCHED_RESET_ON_FORK, &param) } == 0 {
        let _ = rustix::process::setpriority_process(None, NICE_MIN);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::fd::IntoRawFd;

    /// It runs in a process of its own, because it would close the descriptors of other tests.
    #[test]
    fn descriptors_are_closed_without_close_range() {
        rhapsody_test_support::old_kernel::run_alone(&[], || {
            let [kept, other] = [(); 2].map(|()| std::fs::File::open("/dev/null").unwrap().into_raw_fd());
            // SAFETY: this process uses only its standard descriptors from here on.
            unsafe { close_all_except([kept; 3]) };
            let is_open = |fd| std::fs::read_link(format!("/proc/self/fd/{fd}")).is_ok();
            assert!(is_open(kept) && !is_open(other));
        });
    }

    #[test]
    fn a_process_is_watched_and_signalled_without_pidfds() {
        use rhapsody_host::{ExitWatch, Process};
        use rustix::process::Signal;
        use std::time::Duration;
        // Without `kill`, the signal can only go through the descriptor.
        for other in [libc::SYS_kill, libc::SYS_pidfd_send_signal] {
            rhapsody_test_support::old_kernel::run(&[libc::SYS_pidfd_open, other], || {
                let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
                let process = Process::of(child.id()).unwrap();
                let (watch, earlier) = (ExitWatch::of(process).unwrap(), Process { started: 0, ..process });
                earlier.signal(Signal::KILL);
                assert!(ExitWatch::of(earlier).is_none() && !watch.wait(Some(Duration::from_millis(30))));
                process.signal(Signal::KILL);
                assert!(watch.wait(None) && ExitWatch::of_child(child.id()).unwrap().has_exited());
                assert!(!child.try_wait().unwrap().unwrap().success());
                child.wait().unwrap();
                assert!(watch.has_exited());
            });
        }
    }

    #[test]
    fn without_pidfds_a_lack_of_descriptors_is_no_exit() {
        use rustix::process::{Resource, Rlimit, setrlimit};
        rhapsody_test_support::old_kernel::run_alone(&[libc::SYS_pidfd_open], || {
            let watch = rhapsody_host::ExitWatch::of(rhapsody_host::Process::current()).unwrap();
            setrlimit(Resource::Nofile, Rlimit { current: Some(3), maximum: Some(3) }).unwrap();
            assert!(!watch.has_exited());
        });
    }
}
