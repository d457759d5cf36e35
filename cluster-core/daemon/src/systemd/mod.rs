//! The integration with systemd: units as resources, and a shutdown that waits until this node has left the cluster.
//!
//! - [`bus`] makes calls over D-Bus.
//! - [`unit`] starts, stops and monitors a resource's unit (`rhapsody-core unit`).
//! - [`subscription`] follows the state of units.
//! - [`shutdown`] learns of a shutdown before any service is stopped.

mod bus;
mod message;
pub mod shutdown;
mod state;
pub mod subscription;
pub mod unit;

/// Notifies the service manager, if there is one, that the start is complete.
pub fn ready() {
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
}

/// Sets the status line that `systemctl status` shows.
pub fn status(text: &str) {
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Status(text)]);
}

/// Whether systemd has replaced itself with `systemd-shutdown`, which kills all processes, as after `reboot --force`.
pub fn is_gone() -> bool {
    // The kernel keeps 15 characters of "systemd-shutdown".
    std::fs::read_to_string("/proc/1/comm").is_ok_and(|name| name.trim() == "systemd-shutdow")
}
