//! Imitates Linux 5.3 and a container, so that tests can run the fallbacks for them.
#![allow(unsafe_code)]

use libc::{BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_LD, BPF_RET, c_long, c_ulong, sock_filter, sock_fprog};

pub use libc::{SYS_inotify_init1, SYS_statx};

/// The first system call that Linux 5.3 lacks. All architectures have the same numbers there.
const FIRST_NEWER_CALL: u32 = 436;
/// `CAP_NET_ADMIN`, `CAP_IPC_LOCK`, `CAP_SYS_NICE` and `CAP_SYS_RESOURCE`.
const DROPPED_CAPABILITIES: u32 = (1 << 12) | (1 << 14) | (1 << 23) | (1 << 24);
const CAPABILITY_VERSION_3: u32 = 0x2008_0522;

/// Runs `test` twice, on a thread in which the newer system calls and those in `also` fail: with ENOSYS as on an old
/// kernel, and with EPERM as in a container. The programs that it starts inherit that. The thread also lacks the
/// capabilities that a container lacks.
pub fn run(also: &[c_long], test: impl Fn() + Sync) {
    for errno in [libc::ENOSYS, libc::EPERM] {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                drop_capabilities();
                refuse_calls(also, errno);
                test();
            });
        });
    }
}

/// Like [`run`], in a new process that runs only the calling test.
pub fn run_alone(also: &[c_long], test: impl FnOnce()) {
    const IS_ALONE: &str = "RHAPSODY_TEST_IS_ALONE";
    if std::env::var_os(IS_ALONE).is_some() {
        return test();
    }
    let name = std::thread::current().name().expect("the name of the test").to_owned();
    run(also, || {
        let mut alone = std::process::Command::new(std::env::current_exe().expect("the test's program"));
        let output = alone.args(["--exact", &name]).env(IS_ALONE, "1").output().expect("the test starts");
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
    });
}

fn drop_capabilities() {
    let (mut header, mut sets) = ([CAPABILITY_VERSION_3, 0], [0_u32; 6]);
    // SAFETY: both arrays have the layout of that version, in which the effective set comes first.
    unsafe {
        assert_eq!(libc::syscall(libc::SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr()), 0);
        sets[0] &= !DROPPED_CAPABILITIES;
        assert_eq!(libc::syscall(libc::SYS_capset, header.as_mut_ptr(), sets.as_ptr()), 0);
    }
}

fn refuse_calls(also: &[c_long], errno: i32) {
    let step = |code: u32, jf, k| sock_filter { code: code as u16, jt: 0, jf, k };
    let refuse = step(BPF_RET, 0, libc::SECCOMP_RET_ERRNO | errno as u32);
    let mut steps = vec![step(BPF_LD | BPF_ABS, 0, 0), step(BPF_JMP | BPF_JGE, 1, FIRST_NEWER_CALL), refuse];
    steps.extend(also.iter().flat_map(|call| [step(BPF_JMP | BPF_JEQ, 1, *call as u32), refuse]));
    steps.push(step(BPF_RET, 0, libc::SECCOMP_RET_ALLOW));
    let program = sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
    let (on, unused): (c_ulong, c_ulong) = (1, 0);
    // SAFETY: the kernel copies the program, and applies it only to this thread and its descendants.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, on, unused, unused, unused), 0);
        let mode = c_ulong::from(libc::SECCOMP_MODE_FILTER);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program), 0);
    }
}
