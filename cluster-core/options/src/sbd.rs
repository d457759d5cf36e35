//! The variables of sbd's configuration file, `/etc/default/sbd` or `/etc/sysconfig/sbd`.

use crate::Setting;

/// The known `SBD_*` variables.
pub const SBD: &[Setting] = &[
    Setting::new("SBD_DEVICE", "", "", "Up to three shared disks, separated by `;`"),
    Setting::new("SBD_WATCHDOG_DEV", "", "/dev/watchdog", "Watchdog device").note("`/dev/null` is refused."),
    Setting::new("SBD_WATCHDOG_TIMEOUT", "", "5", "Timeout of the watchdog, in seconds")
        .note("With disks, their header has the timeout."),
    Setting::new("SBD_PACEMAKER", "", "yes", "Whether quorum compensates for lost disks"),
    Setting::new(
        "SBD_STARTMODE",
        "select:always,clean",
        "always",
        "Whether a node starts despite a pending poison pill",
    ),
    Setting::new(
        "SBD_DELAY_START",
        "",
        "no",
        "Seconds to wait before the node starts; `yes` and `1` mean `msgwait`",
    )
    .note("Without a disk, `yes` is two timeouts. A restart after a crash or an upgrade is not delayed."),
    Setting::new(
        "SBD_TIMEOUT_ACTION",
        "",
        "flush,reboot",
        "What the kernel does at a timeout: `flush` or `noflush`, and `reboot`, `off` or `crashdump`",
    )
    .note("`off` and `crashdump` begin half a second early, because the watchdog itself can only reset."),
    Setting::new("SBD_OPTS", "", "", "Options of the sbd daemon").note(
        "`-n` (the slot), `-r` (the timeout action) and `-C` (the timeout during a crash dump) apply. \
         `status` warns of others, except `-v`.",
    ),
    Setting::new(
        "SBD_SYNC_RESOURCE_STARTUP",
        "",
        "yes",
        "Whether resources wait until sbd monitors the node",
    )
    .harmless("The watchdog is always armed before the node joins."),
    Setting::new(
        "SBD_MOVE_TO_ROOT_CGROUP",
        "",
        "auto",
        "Whether to leave a cgroup without a real-time budget",
    )
    .harmless(
        "The watchdog feeder keeps its cgroup. Without a budget it logs that, and uses the highest \
         ordinary priority.",
    ),
];
