//! Starts a program with a default process state, whatever the calling daemon has changed in its own.
//!
//! The child shares the caller's memory until its exec, as with `vfork`, because copying the page tables would cost as
//! much as a short agent. `std::process` does that only if no code runs in the child, and `posix_spawn` cannot reset
//! the umask or the OOM score.
//!
//! This is the only unsafe code of the crate.

#![allow(unsafe_code)]

use crate::exec::Command;
use crate::installed::is_program;
use rustix::process::{Pid, WaitOptions, WaitStatus, waitpid};
use std::ffi::{CString, c_char, c_int, c_void};
use std::io::{self, PipeReader, PipeWriter};
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicI32, Ordering};

/// The child's stack, apart from the copy of the arguments that the C library makes for a script without `#!`.
const STACK_BYTES: usize = 64 << 10;
/// Where a program is searched if the command has no `PATH`.
const DEFAULT_PATH: &str = "/bin:/usr/bin";
const FIRST_FREE_FD: RawFd = 3;

/// A running program that leads its own process group.
pub(crate) struct Child {
    pub pid: Pid,
    /// `None` if the command has no input.
    pub stdin: Option<PipeWriter>,
    pub stdout: PipeReader,
    pub stderr: PipeReader,
}

/// All that the child needs. The parent prepares it, because the child must not allocate.
struct Launch {
    program: CString,
    argv: CStrings,
    envp: CStrings,
    /// These become stdin, stdout and stderr.
    streams: [OwnedFd; 3],
    /// The reason why the child could not execute the program, or 0.
    errno: AtomicI32,
}

/// A null-terminated array of C strings.
struct CStrings {
    pointers: Vec<*const c_char>,
    _strings: Vec<CString>,
}

impl CStrings {
    fn new<T: Into<Vec<u8>>>(items: impl Iterator<Item = T>) -> io::Result<CStrings> {
        let strings = items.map(CString::new).collect::<Result<Vec<_>, _>>()?;
        let pointers = strings.iter().map(|string| string.as_ptr()).chain([null()]).collect();
        Ok(CStrings { pointers, _strings: strings })
    }
}

/// Starts the command in `/`, with its own process group, default signal handlers and mask, default scheduling and
/// OOM score, and umask 022. It inherits only the three standard descriptors.
pub(crate) fn spawn(command: &Command) -> io::Result<Child> {
    let (child_stdin, stdin) = if command.stdin.is_some() {
        io::pipe().map(|(reader, writer)| (reader.into(), Some(writer)))?
    } else {
        (std::fs::File::open("/dev/null")?.into(), None)
    };
    let (stdout, child_stdout) = io::pipe()?;
    let (stderr, child_stderr) = io::pipe()?;
    let name = command.program.as_os_str().as_bytes();
    let launch = Launch {
        program: CString::new(find_program(command)?.as_os_str().as_bytes())?,
        argv: CStrings::new([name].into_iter().chain(command.args.iter().map(String::as_bytes)))?,
        envp: CStrings::new(command.env.iter().map(|(name, value)| [name, "=", value].concat()))?,
        streams: [
            above_standard_fds(child_stdin)?,
            above_standard_fds(child_stdout.into())?,
            above_standard_fds(child_stderr.into())?,
        ],
        errno: AtomicI32::new(0),
    };
    let pid = clone_and_exec(&launch)?;
    match launch.errno.into_inner() {
        0 => Ok(Child { pid, stdin, stdout, stderr }),
        errno => {
            let _ = reap(pid);
            Err(io::Error::from_raw_os_error(errno))
        }
    }
}

/// Waits for a child to exit.
pub(crate) fn reap(pid: Pid) -> io::Result<WaitStatus> {
    let exited = rustix::io::retry_on_intr(|| waitpid(Some(pid), WaitOptions::empty()))?;
    exited.map(|(_, status)| status).ok_or_else(|| io::Error::other("it has not exited"))
}

/// A name without a directory is searched in the command's `PATH`, not in that of this process.
fn find_program(command: &Command) -> io::Result<PathBuf> {
    if command.program.as_os_str().as_bytes().contains(&b'/') {
        return Ok(command.program.clone());
    }
    let directories = command.env.get("PATH").map_or(DEFAULT_PATH, String::as_str).split(':');
    directories
        .map(|directory| Path::new("/").join(directory).join(&command.program))
        .find(|path| is_program(path))
        .ok_or_else(|| io::ErrorKind::NotFound.into())
}

/// If the caller has closed a standard descriptor, a pipe can get its number, and another stream would replace it.
fn above_standard_fds(fd: OwnedFd) -> io::Result<OwnedFd> {
    if fd.as_raw_fd() >= FIRST_FREE_FD {
        return Ok(fd);
    }
    Ok(rustix::io::fcntl_dupfd_cloexec(&fd, FIRST_FREE_FD)?)
}

/// Returns when the child has executed the program, or has exited.
fn clone_and_exec(launch: &Launch) -> io::Result<Pid> {
    // The elements have the alignment that a stack needs.
    let mut stack: Vec<u128> =
        Vec::with_capacity(STACK_BYTES / size_of::<u128>() + launch.argv.pointers.len());
    let stack_top = stack.spare_capacity_mut().as_mut_ptr_range().end;
    let (mut all, mut previous) = (MaybeUninit::uninit(), MaybeUninit::uninit());
    // SAFETY: this thread is suspended while the child uses `stack` and `launch`. All signals are blocked until the
    // child has reset their handlers, so none of the caller's handlers runs on the shared memory.
    let (pid, error) = unsafe {
        libc::sigfillset(all.as_mut_ptr());
        libc::pthread_sigmask(libc::SIG_SETMASK, all.as_ptr(), previous.as_mut_ptr());
        let flags = libc::CLONE_VM | libc::CLONE_VFORK | libc::SIGCHLD;
        let pid =
            libc::clone(run_child, stack_top.cast(), flags, std::ptr::from_ref(launch).cast_mut().cast());
        let error = io::Error::last_os_error();
        libc::pthread_sigmask(libc::SIG_SETMASK, previous.as_ptr(), null_mut());
        (pid, error)
    };
    Pid::from_raw(pid.max(0)).ok_or(error)
}

/// The body of the child. Its return value is the exit code after a failure.
extern "C" fn run_child(launch: *mut c_void) -> c_int {
    // SAFETY: `clone_and_exec` passes a `Launch` that outlives this function. Other threads of the caller keep
    // running in the same memory, so only system calls are made: no allocation, no lock and no panic.
    unsafe {
        let launch = &*launch.cast::<Launch>();
        let mut streams = launch.streams.iter().zip(0..FIRST_FREE_FD);
        if streams.all(|(stream, fd)| libc::dup2(stream.as_raw_fd(), fd) == fd)
            && libc::chdir(c"/".as_ptr()) == 0
            && libc::setpgid(0, 0) == 0
        {
            reset_process_state();
            // Unlike `execve`, this gives a script without `#!` to the shell.
            libc::execvpe(
                launch.program.as_ptr(),
                launch.argv.pointers.as_ptr(),
                launch.envp.pointers.as_ptr(),
            );
        }
        launch.errno.store(*libc::__errno_location(), Ordering::Release);
    }
    libc::EXIT_FAILURE
}

/// # Safety
///
/// Only the child may call this.
unsafe fn reset_process_state() {
    // SAFETY: these calls change only the state of the calling process, and write to no memory but its stack.
    unsafe {
        libc::umask(0o022);
        if libc::sched_getscheduler(0) != libc::SCHED_OTHER {
            libc::sched_setscheduler(0, libc::SCHED_OTHER, &libc::sched_param { sched_priority: 0 });
        }
        // The kernel applies a score to all processes that share the memory, unless it is written by a vfork child.
        let score = libc::open(c"/proc/self/oom_score_adj".as_ptr(), libc::O_WRONLY | libc::O_CLOEXEC);
        if score >= 0 {
            libc::write(score, c"0".as_ptr().cast(), 1);
        }
        // Kernels before 5.9 lack this call, but our own descriptors are all close-on-exec anyway.
        libc::syscall(libc::SYS_close_range, FIRST_FREE_FD, u32::MAX, 0);
        // Rhapsody uses no real-time signals, which follow SIGSYS.
        for signal in 1..=libc::SIGSYS {
            libc::signal(signal, libc::SIG_DFL);
        }
        let mut none = MaybeUninit::uninit();
        libc::sigemptyset(none.as_mut_ptr());
        libc::sigprocmask(libc::SIG_SETMASK, none.as_ptr(), null_mut());
    }
}
