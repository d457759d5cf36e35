//! Paths of the operating system and of other programs. Unlike [`Paths`](crate::Paths), `RHAPSODY_ROOT` does not move
//! them, because the programs that write them ignore it.

pub const PASSWD: &str = "/etc/passwd";
pub const SHADOW: &str = "/etc/shadow";
pub const OS_RELEASE: &str = "/etc/os-release";
pub const INIT_SCRIPTS: &str = "/etc/init.d";
/// The administrator's systemd units, which take precedence over those of packages.
pub const ADMIN_UNITS: &str = "/etc/systemd/system";
/// Units and drop-ins that last until the next boot. The directory exists if systemd runs.
pub const RUNTIME_UNITS: &str = "/run/systemd/system";
/// Where logind keeps a file for each inhibitor lock.
pub const INHIBITORS: &str = "/run/systemd/inhibit";
/// The drop-in in `UNIT.d` of [`RUNTIME_UNITS`] while the cluster manages a unit. The last name in sort order wins,
/// so it must follow an administrator's `override.conf`.
pub const DROP_IN: &str = "zz-rhapsody.conf";
/// Contains a link to each unit that is started at boot.
pub const ENABLED_UNITS: &str = "/etc/systemd/system/multi-user.target.wants";
/// The default directory for the traces of OCF agents.
pub const AGENT_TRACES: &str = "/var/lib/heartbeat/trace_ra";
