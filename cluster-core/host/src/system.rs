//! Places of the operating system and of other programs. Unlike [`Paths`](crate::Paths), `RHAPSODY_ROOT`
//! does not move them: those who write them know nothing of it.

pub const PASSWD: &str = "/etc/passwd";
pub const SHADOW: &str = "/etc/shadow";
pub const OS_RELEASE: &str = "/etc/os-release";
pub const INIT_SCRIPTS: &str = "/etc/init.d";
/// The administrator's units of systemd, which go before those of packages.
pub const ADMIN_UNITS: &str = "/etc/systemd/system";
/// Units and drop-ins that end with the next boot; the folder is there where systemd runs.
pub const RUNTIME_UNITS: &str = "/run/systemd/system";
/// Lies there in `UNIT.d` while the cluster runs the unit. Of two that say the same the later name counts, and
/// administrators call theirs `override.conf`.
pub const DROP_IN: &str = "zz-rhapsody.conf";
/// Has a link to each unit that is started at boot.
pub const ENABLED_UNITS: &str = "/etc/systemd/system/multi-user.target.wants";
/// Where OCF agents write their traces unless they are told otherwise.
pub const AGENT_TRACES: &str = "/var/lib/heartbeat/trace_ra";
