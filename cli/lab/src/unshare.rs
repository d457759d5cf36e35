//! `__spawn`: makes new namespaces and starts one process in them.
//!
//! This needs an intermediate process, because a pid namespace applies only to children, and creating a user namespace
//! requires a single thread. The intermediate process prints the child's pid, relays its `ready` line and exits, which
//! leaves the child detached from the caller.
//!
//! The calls of `unshare` here are the lab's only unsafe code.
#![allow(unsafe_code)]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use rustix::thread::UnshareFlags;

use crate::paths::is_root;

const SPAWN_TIMEOUT: Duration = Duration::from_secs(30);
/// The limit on the first line of the child's output, which is `ready` or an error.
const STATUS_LINE_BYTES_MAX: u64 = 4096;

/// The role of a new process, which determines the namespaces that it gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Network and host name. Without root, also the user namespace that contains all other namespaces of the lab.
    Bridge,
    /// Network and host name.
    Client,
    /// Network, host name, mounts, IPC and process ids.
    Node,
}

impl Kind {
    pub fn parse(word: &str) -> Option<Self> {
        Some(match word {
            "bridge" => Kind::Bridge,
            "client" => Kind::Client,
            "node" => Kind::Node,
            _ => return None,
        })
    }

    pub fn word(self) -> &'static str {
        match self {
            Kind::Bridge => "bridge",
            Kind::Client => "client",
            Kind::Node => "node",
        }
    }
}

/// Runs in the intermediate process: unshares, starts `child`, and relays its first line of output.
pub fn spawn(kind: Kind, mut child: Command, log: &Path) -> Result<()> {
    let mut flags = UnshareFlags::NEWNET | UnshareFlags::NEWUTS;
    if kind == Kind::Node {
        flags |= UnshareFlags::NEWNS | UnshareFlags::NEWIPC | UnshareFlags::NEWPID;
    }
    if kind == Kind::Bridge && !is_root() {
        let (uid, gid) = (rustix::process::geteuid(), rustix::process::getegid());
        // SAFETY: no file descriptors are unshared; this process has one thread.
        unsafe { rustix::thread::unshare_unsafe(UnshareFlags::NEWUSER) }.context(
            "cannot make a user namespace; run as root, or allow user namespaces \
             (sysctl kernel.unprivileged_userns_clone, kernel.apparmor_restrict_unprivileged_userns)",
        )?;
        let map = |file: &str, text: String| {
            fs::write(format!("/proc/self/{file}"), text)
                .with_context(|| format!("cannot write /proc/self/{file}"))
        };
        map("setgroups", "deny".into())?;
        map("uid_map", format!("0 {} 1", uid.as_raw()))?;
        map("gid_map", format!("0 {} 1", gid.as_raw()))?;
    }
    // SAFETY: no file descriptors are unshared; this process has one thread.
    unsafe { rustix::thread::unshare_unsafe(flags) }.context("cannot make namespaces")?;
    let log = fs::File::options()
        .create(true)
        .append(true)
        .open(log)
        .with_context(|| format!("cannot open {}", log.display()))?;
    let mut child = child
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(log)
        .spawn()
        .context("cannot start the first process of the namespaces")?;
    println!("pid {}", child.id());
    std::io::stdout().flush()?;
    let mut line = String::new();
    if let Some(out) = child.stdout.take() {
        BufReader::new(out.take(STATUS_LINE_BYTES_MAX)).read_line(&mut line)?;
    }
    match line.trim_end() {
        "" => println!("error it ended at once"),
        line => println!("{line}"),
    }
    Ok(())
}

/// Creates a cgroup namespace whose root is this process's current control group.
pub fn new_cgroup_namespace() -> Result<()> {
    // SAFETY: no file descriptors are unshared.
    unsafe { rustix::thread::unshare_unsafe(UnshareFlags::NEWCGROUP) }
        .context("cannot make a namespace for control groups")
}

/// Runs the intermediate process, and returns the pid of its child.
pub fn run(command: &mut Command) -> Result<u32> {
    let out = crate::bounded::output(command, b"", SPAWN_TIMEOUT)?;
    let text = String::from_utf8_lossy(&out.stdout);
    let mut pid = None;
    for line in text.lines() {
        match line.split_once(' ') {
            Some(("pid", number)) => pid = number.parse().ok(),
            Some(("error", why)) => bail!("{why}"),
            _ => {}
        }
    }
    match pid {
        Some(pid) if out.status.success() && text.lines().any(|l| l == "ready") => Ok(pid),
        _ => bail!("{}", String::from_utf8_lossy(&out.stderr).trim()),
    }
}
