//! The names of systemd units, and the units to which the cluster does nothing unasked.

use crate::services::UNIT_KINDS;

/// systemd's limit.
const NAME_BYTES_MAX: usize = 255;
/// The units through which an administrator reaches the machine, and those of the cluster itself. Each name also stands
/// for the units that continue it with `-` or `@`.
const VITAL: &str = "ssh sshd dropbear getty autovt serial-getty console-getty container-getty dbus \
    systemd-networkd systemd-resolved systemd-logind systemd-user-sessions systemd-udevd systemd-journald \
    network-online networking NetworkManager wicked wickedd ifup ifupdown netplan connman dhcpcd dhclient wpa_supplicant iwd \
    openvswitch ovs ovsdb firewalld nftables iptables ip6tables ufw netfilter-persistent \
    rhapsody-core rhapsody-pcsd rhapsody-hold corosync pacemaker pacemaker_remote pcsd sbd";
/// The units whose jobs, guests or containers are meant to outlive them.
const HOSTS_OTHERS: &str = "cron crond cronie atd libvirtd virtqemud virtlxcd virtnetworkd docker containerd";

/// Appends `.service` to a name without a unit suffix, such as `nginx` or `db@10.2`.
pub fn full_name(name: &str) -> String {
    if UNIT_KINDS.iter().any(|kind| name.ends_with(kind)) {
        name.to_owned()
    } else {
        format!("{name}.service")
    }
}

/// Whether the full name is that of one unit, and so no template, path or pattern.
pub fn is_valid(unit: &str) -> bool {
    let stem = unit.rsplit_once('.').map_or("", |(stem, _)| stem);
    unit.len() <= NAME_BYTES_MAX
        && !(stem.is_empty() || stem.starts_with('@') || stem.ends_with('@'))
        && unit.chars().all(|c| c.is_ascii_alphanumeric() || ":-_.\\@".contains(c))
}

/// Whether the machine or the cluster could be out of reach without the unit.
pub fn is_vital(unit: &str) -> bool {
    // The name of a mount is only its path.
    !unit.ends_with("mount") && (is_among(VITAL, unit, &['-', '@']) || is_among("network", unit, &[]))
}

/// Whether the processes that the unit leaves behind must go on, as sessions do after a stop of ssh.
pub fn keeps_leftovers(unit: &str) -> bool {
    is_vital(unit) || is_among(HOSTS_OTHERS, unit, &[])
}

fn is_among(names: &str, unit: &str, separators: &[char]) -> bool {
    let stem = unit.rsplit_once('.').map_or(unit, |(stem, _)| stem);
    let mut rests = names.split_whitespace().filter_map(|name| stem.strip_prefix(name));
    rests.any(|rest| rest.is_empty() || rest.starts_with(separators))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_names_get_a_suffix() {
        for (name, full) in [
            ("nginx", "nginx.service"),
            ("nginx.service", "nginx.service"),
            ("db@10.2", "db@10.2.service"),
            ("srv-data.mount", "srv-data.mount"),
        ] {
            assert_eq!(full_name(name), full);
            assert!(is_valid(full));
        }
    }

    #[test]
    fn a_pattern_or_a_template_is_no_unit() {
        for name in ["*", "a?", "[ab]", "db@", "@1", "", "/etc/init.d/a", "a b", &"a".repeat(250)] {
            assert!(!is_valid(&full_name(name)), "{name}");
        }
    }

    #[test]
    fn only_whole_names_are_spared() {
        for (name, vital, keeps) in [
            ("ssh", true, true),
            ("ssh.socket", true, true),
            ("getty@tty1", true, true),
            ("NetworkManager-wait-online", true, true),
            ("systemd-networkd", true, true),
            ("cron", false, true),
            ("docker", false, true),
            ("docker-shop", false, false),
            ("sshguard", false, false),
            ("network-share.mount", false, false),
        ] {
            let unit = full_name(name);
            assert_eq!((is_vital(&unit), keeps_leftovers(&unit)), (vital, keeps), "{name}");
        }
    }
}
