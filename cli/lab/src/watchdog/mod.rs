//! A node's `/dev/watchdog`: a FUSE file system of one file, whose timer cuts the node's power.
//!
//! The node's init mounts it at each boot and passes the connection to the supervisor. So nothing in the node can
//! stop the timer, and no driver of the machine is involved.

mod device;
mod fuse;

use std::ffi::CString;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rhapsody_host::Process;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;
use rustix::mount::{MountFlags, mount};

use crate::paths::Dir;
use crate::{power, supervise};
use device::Device;

/// How often the server checks whether its node is off, or its timer is stopped.
const TICK: Duration = Duration::from_millis(100);

pub fn open_fuse() -> Result<File> {
    let flags = OFlags::RDWR | OFlags::CLOEXEC | OFlags::NONBLOCK;
    let fuse = rustix::fs::open("/dev/fuse", flags, Mode::empty());
    Ok(fuse.context("--watchdog needs read and write access to /dev/fuse")?.into())
}

/// Adds the watchdog to `dev`, the node's private /dev. Called by the node's init.
pub fn attach(dir: &Dir, node: &str, dev: &Path) -> Result<()> {
    let (fuse, path) = (open_fuse()?, dev.join("watchdog"));
    // Fails on an existing device, which would be armed by opening it.
    File::create_new(&path).with_context(|| format!("cannot make {}", path.display()))?;
    let fd = fuse.as_raw_fd();
    let options = format!("fd={fd},rootmode=100600,user_id=0,group_id=0,allow_other,default_permissions");
    mount("watchdog", &path, "fuse", MountFlags::NOSUID | MountFlags::NODEV, Some(&*CString::new(options)?))
        .context("cannot mount the node's watchdog")?;
    supervise::pass_watchdog(dir, node, fuse.as_fd())
        .context("the lab's supervisor does not take the watchdog")
}

/// The timer stands still while this file exists.
pub fn stop_marker(dir: &Dir, node: &str) -> PathBuf {
    dir.path().join(format!("{node}.watchdog-stopped"))
}

/// Serves the watchdog for the boot that `init` belongs to.
pub fn serve(dir: &Dir, node: &str, init: Process, fuse: File) {
    let marker = stop_marker(dir, node);
    let _ = fs::remove_file(&marker);
    let (mut device, mut fuse) = (Device::default(), Some(fuse));
    while init.is_alive() {
        let began = Instant::now();
        let wait = device.remaining().map_or(TICK, |remaining| remaining.min(TICK));
        let mut fds: Vec<_> = fuse.iter().map(|fuse| PollFd::new(fuse, PollFlags::IN)).collect();
        let _ = poll(&mut fds, Some(&Timespec::try_from(wait).unwrap_or_default()));
        if !marker.exists() && device.advance(began.elapsed()) {
            eprintln!("{} us the watchdog of {node} has expired", crate::monotonic_us());
            // On another thread, because a process that dies with the file open waits for a reply.
            let (dir, node) = (dir.clone(), node.to_owned());
            std::thread::spawn(move || {
                if let Err(e) = power::expire_watchdog(&dir, &node, init) {
                    eprintln!("{e:#}");
                }
            });
        }
        // Unmounting the file does not stop the timer.
        fuse.take_if(|fuse| !serve_request(fuse, &mut device));
    }
}

/// Serves one pending request, if there is one. Returns false if the connection has ended.
fn serve_request(fuse: &mut File, device: &mut Device) -> bool {
    let mut request = [0; fuse::REQUEST_BYTES_MAX];
    match fuse.read(&mut request) {
        Ok(length) => {
            if let Some(reply) = fuse::reply(device, &request[..length]) {
                // Fails if the caller was killed meanwhile.
                let _ = fuse.write_all(&reply);
            }
            true
        }
        Err(e) => matches!(Errno::from_io_error(&e), Some(Errno::AGAIN | Errno::INTR | Errno::NOENT)),
    }
}
