//! Where a systemd runs: units as resources, and a shutdown that waits until this node has left.
//!
//! - [`bus`]: calls over D-Bus; [`unit`]: what is done with a resource's unit (`rhapsody-core unit`)
//! - [`subscription`]: follows the state of units
//! - [`shutdown`]: hears of a shutdown before anything of it happens

mod bus;
mod message;
pub mod shutdown;
mod state;
pub mod subscription;
pub mod unit;

/// Tells the service manager that has started us, if one has, that all is there.
pub fn ready() {
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Ready]);
}

/// What `systemctl status` shows of it.
pub fn status(text: &str) {
    let _ = sd_notify::notify(&[sd_notify::NotifyState::Status(text)]);
}

/// Systemd has given way to the program that ends all processes and the machine, as by `reboot --force`.
pub fn is_gone() -> bool {
    // The kernel keeps 15 characters of "systemd-shutdown".
    std::fs::read_to_string("/proc/1/comm").is_ok_and(|name| name.trim() == "systemd-shutdow")
}
