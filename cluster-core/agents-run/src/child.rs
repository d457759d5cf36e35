//! Resets the process state that a daemon has changed, between the fork and the exec of an agent.
//!
//! This is the only unsafe code of the crate. It runs in the child of a process that may have threads, so it makes
//! only async-signal-safe calls.

#![allow(unsafe_code)]

use std::os::unix::process::CommandExt;
use std::process::Command;

/// Gives the child its own process group, default signal handlers and mask, default scheduling and OOM score, and
/// umask 022. It inherits only the three standard descriptors.
pub(crate) fn reset_state(command: &mut Command) {
    command.process_group(0);
    // SAFETY: only async-signal-safe system calls, no allocation, no lock.
    unsafe {
        command.pre_exec(|| {
            libc::umask(0o022);
            // These are the standard signals, without the real-time ones.
            for signal in 1..=31 {
                if signal != libc::SIGKILL && signal != libc::SIGSTOP {
                    libc::signal(signal, libc::SIG_DFL);
                }
            }
            let mut empty_set = std::mem::MaybeUninit::<libc::sigset_t>::uninit();
            libc::sigemptyset(empty_set.as_mut_ptr());
            libc::sigprocmask(libc::SIG_SETMASK, empty_set.as_ptr(), std::ptr::null_mut());
            if libc::sched_getscheduler(0) != libc::SCHED_OTHER {
                let default = libc::sched_param { sched_priority: 0 };
                libc::sched_setscheduler(0, libc::SCHED_OTHER, &default);
            }
            let score = libc::open(c"/proc/self/oom_score_adj".as_ptr(), libc::O_WRONLY | libc::O_CLOEXEC);
            if score >= 0 {
                libc::write(score, c"0".as_ptr().cast(), 1);
                libc::close(score);
            }
            // The descriptors are closed by the exec instead of here, because they include the pipe on which std
            // reports a failed exec. Kernels before 5.11 refuse the flag, but our own descriptors are all
            // close-on-exec anyway.
            libc::syscall(libc::SYS_close_range, 3u32, u32::MAX, libc::CLOSE_RANGE_CLOEXEC);
            Ok(())
        });
    }
}
