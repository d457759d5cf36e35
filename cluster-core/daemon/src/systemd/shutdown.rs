//! Delays a shutdown or reboot of the machine until the node has left the cluster.
//!
//! logind announces a shutdown before the first service is stopped, and waits for the holders of inhibitor locks. So
//! the node can leave while its network, disks and managed units are still up. logind's default delay of five seconds
//! is too short to stop a database, so a drop-in raises it.
//!
//! Without logind, or if the delay runs out, systemd stops the core's unit in the normal order.

use super::bus::{Bus, DBUS_DAEMON};
use super::message::Object;
use crate::{log, threads};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

const LOGIND: Object = Object {
    service: "org.freedesktop.login1",
    path: "/org/freedesktop/login1",
    interface: "org.freedesktop.login1.Manager",
};
/// logind sorts the drop-ins of all directories by name, and the last value wins. Ours must follow those of
/// other packages: unattended-upgrades sets 30 seconds.
const DROP_IN: &str = "/run/systemd/logind.conf.d/zz-rhapsody.conf";
/// The name of the drop-in in earlier versions.
const OLD_NAME: &str = "50-rhapsody.conf";
const ADMIN_DROP_INS: &str = "/etc/systemd/logind.conf.d";
const SETTING: &str = "InhibitDelayMaxSec";
const DEFAULT_DELAY: &str = "10min";
/// logind may start later than the core, or restart.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const STACK_BYTES: usize = 512 << 10;

/// Calls `on_shutdown` when a shutdown begins. The shutdown then waits for this process to exit.
pub fn watch(on_shutdown: impl Fn() + Send + 'static) -> std::io::Result<()> {
    threads::spawn("shutdown", STACK_BYTES, move || {
        if let Err(error) = raise_inhibit_delay() {
            log::warning(format!(
                "a shutdown of this machine will wait for us for a short time only: {error:#}"
            ));
        }
        let mut last_warning = String::new();
        loop {
            if let Err(error) = listen(&on_shutdown) {
                let text = format!("a shutdown of this machine will not wait for us: {error:#}");
                if text != last_warning {
                    log::warning(&text);
                    last_warning = text;
                }
            }
            thread::sleep(RETRY_INTERVAL);
        }
    })
}

/// Writes the drop-in, and makes logind read it.
fn raise_inhibit_delay() -> anyhow::Result<()> {
    let (path, content) = (Path::new(DROP_IN), drop_in(Path::new(ADMIN_DROP_INS)));
    if fs::read_to_string(path).is_ok_and(|text| text == content) {
        return Ok(());
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, content)?;
    let _ = fs::remove_file(path.with_file_name(OLD_NAME));
    let args = ["kill", "--signal=HUP", "systemd-logind.service"];
    let output = Command::new("systemctl").args(args).stdin(Stdio::null()).output()?;
    // The failure is only logged: a logind that is not running yet reads the file when it starts.
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}

/// The text of our drop-in.
///
/// The documented way to choose another delay is a drop-in in /etc whose name sorts after [`OLD_NAME`]. Our present
/// name sorts later still and would override it, so the administrator's value is copied into ours.
fn drop_in(admin_drop_ins: &Path) -> String {
    let entries = fs::read_dir(admin_drop_ins).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.retain(|name| name.ends_with(".conf") && name.as_str() > OLD_NAME);
    names.sort_unstable();
    let admin_delay = names.iter().rev().find_map(|name| delay_in(&admin_drop_ins.join(name)));
    format!("[Login]\n{SETTING}={}\n", admin_delay.as_deref().unwrap_or(DEFAULT_DELAY))
}

/// The last value of [`SETTING`] in a file.
fn delay_in(path: &Path) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    let mut settings = text.lines().rev().filter_map(|line| line.split_once('='));
    settings.find(|(key, _)| key.trim() == SETTING).map(|(_, value)| value.trim().to_owned())
}

/// Holds an inhibitor lock and waits for logind's announcements, until the connection fails.
fn listen(on_shutdown: &impl Fn()) -> anyhow::Result<()> {
    let mut bus = Bus::connect_to_system_bus()?;
    let rule = format!("type='signal',interface='{}',member='PrepareForShutdown'", LOGIND.interface);
    bus.call(DBUS_DAEMON, "AddMatch", &[&rule])??;
    let reason = "leaves the cluster and hands its services over";
    bus.call(LOGIND, "Inhibit", &["shutdown", "rhapsody-core", reason, "delay"])??;
    // The inhibitor lock lasts as long as these descriptors are open.
    let _locks = bus.take_descriptors();
    bus.remove_read_timeout()?;
    loop {
        let message = bus.read_message()?;
        // The argument is false if a shutdown was cancelled.
        if message.member == "PrepareForShutdown" && message.number() == Some(1) {
            log::info("this machine is going to shut down");
            on_shutdown();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drop_in_overrides_other_packages_but_not_the_administrator() {
        let name = Path::new(DROP_IN).file_name().unwrap();
        assert!(name > std::ffi::OsStr::new("unattended-upgrades-logind-maxdelay.conf"));
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        fs::write(directory.join("10-early.conf"), "[Login]\nInhibitDelayMaxSec=7\n").unwrap();
        fs::write(directory.join("70-lid.conf"), "[Login]\n#InhibitDelayMaxSec=5\n").unwrap();
        assert_eq!(drop_in(directory), "[Login]\nInhibitDelayMaxSec=10min\n");
        fs::write(directory.join("60-database.conf"), "[Login]\nInhibitDelayMaxSec = 1h\n").unwrap();
        assert_eq!(drop_in(directory), "[Login]\nInhibitDelayMaxSec=1h\n");
    }
}
