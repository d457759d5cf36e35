//! Takes the machine down through its kernel. A watchdog may be late or not wired to reset, so it is only the backup.
//!
//! A node in a lab, a container or a test shares the kernel of a machine that must stay up. So everything here needs a
//! [`Kernel`], and only a node that is the whole machine gets one.

use crate::device::{self, Device};
use crate::format::Command;
use rhapsody_host::Paths;
use rustix::system::{RebootCommand, reboot};
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

/// The fixed inode of the machine's own PID namespace.
const INITIAL_PID_NAMESPACE: u64 = 0xEFFF_FFFC;
/// The wait for a power-off before rebooting instead. A power-off shuts drivers down first, which can hang.
const POWER_OFF_TIMEOUT: Duration = Duration::from_secs(2);

// Keys of /proc/sysrq-trigger.
const SYSRQ_SYNC: u8 = b's';
const SYSRQ_POWER_OFF: u8 = b'o';
const SYSRQ_CRASH: u8 = b'c';
const SYSRQ_REBOOT: u8 = b'b';

/// The permission and the means to take this machine down.
pub struct Kernel {
    /// Opened beforehand, because memory may be short later. `None` in a kernel without sysrq.
    sysrq: Option<File>,
}

/// Whether the path is a watchdog of this kernel, as opposed to an emulated one.
fn is_kernel_watchdog(watchdog: &Path) -> bool {
    watchdog.metadata().is_ok_and(|file| device::sysfs_directory(&file).is_some())
}

fn is_whole_machine(paths: &Paths, pid_namespace: Option<u64>) -> bool {
    paths.is_system() && pid_namespace == Some(INITIAL_PID_NAMESPACE)
}

impl Kernel {
    /// `None` unless the watchdog that this node has armed would reset this same kernel, and the node is neither below
    /// `RHAPSODY_ROOT` nor in a PID namespace.
    pub fn behind(paths: &Paths, armed_watchdog: &Path) -> Option<Kernel> {
        let pid_namespace = std::fs::metadata("/proc/self/ns/pid").ok().map(|file| file.ino());
        (is_kernel_watchdog(armed_watchdog) && is_whole_machine(paths, pid_namespace))
            .then(|| Kernel { sysrq: File::options().write(true).open("/proc/sysrq-trigger").ok() })
    }

    /// Begins to write cached data, and does not wait for a disk.
    pub fn flush(&self) {
        self.sysrq(SYSRQ_SYNC);
    }

    /// Powers off, crashes or reboots the machine, as `action` says. It falls back to a reboot, and returns only if
    /// that fails too. For a crash dump the watchdog gets `dump_timeout_s`, or is stopped if that is 0.
    pub fn go_down(&self, action: Command, watchdog: Option<&Device>, dump_timeout_s: u32) {
        match action {
            Command::Off if self.sysrq(SYSRQ_POWER_OFF) => std::thread::sleep(POWER_OFF_TIMEOUT),
            Command::Off => _ = reboot(RebootCommand::PowerOff),
            Command::Crashdump if self.sysrq.is_some() => {
                match (watchdog, dump_timeout_s) {
                    (Some(device), 0) => _ = device.stop(),
                    (Some(device), seconds) => _ = device.set_timeout(seconds),
                    (None, _) => {}
                }
                self.sysrq(SYSRQ_CRASH);
            }
            // Any other command, and a crash dump without sysrq, is a plain reboot.
            _ => {}
        }
        self.sysrq(SYSRQ_REBOOT);
        let _ = reboot(RebootCommand::Restart);
    }

    /// Triggers a sysrq function. Returns whether the kernel has accepted it.
    fn sysrq(&self, key: u8) -> bool {
        self.sysrq.as_ref().is_some_and(|mut file| file.write_all(&[key]).is_ok())
    }
}

/// No test may create a [`Kernel`], because that could take down the machine that runs the tests.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_or_another_root_is_not_the_machine() {
        assert!(is_whole_machine(&Paths::default(), Some(INITIAL_PID_NAMESPACE)));
        assert!(!is_whole_machine(&Paths::below("/test"), Some(INITIAL_PID_NAMESPACE)));
        assert!(!is_whole_machine(&Paths::default(), Some(0xF000_0123)));
        assert!(!is_whole_machine(&Paths::default(), None));
    }

    #[test]
    fn an_emulated_or_missing_watchdog_is_not_the_kernels() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("watchdog");
        std::fs::write(&path, "").unwrap();
        assert!(!is_kernel_watchdog(&path));
        std::fs::remove_file(&path).unwrap();
        assert!(!is_kernel_watchdog(&path));
    }
}
