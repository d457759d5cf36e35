//! `quorum`: operations on the quorum section of corosync.conf.

pub mod config;
pub mod device;
mod device_check;
pub mod update;

use rhapsody_conf::{Conf, Section};

/// The options of `quorum` that cannot be combined with a quorum device.
const INCOMPATIBLE_WITH_DEVICE: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

/// Whether a quorum device is defined.
pub(crate) fn has_device(conf: &Conf) -> bool {
    device_section(conf).is_some()
}

/// The last `device` section, which is the one that takes effect.
pub(crate) fn device_section(conf: &Conf) -> Option<&Section> {
    conf.root().sections("quorum").flat_map(|quorum| quorum.sections("device")).last()
}

/// Turns `two_node` on if there are exactly two nodes, no quorum device and no tie breaker, and off otherwise.
pub(crate) fn update_two_node(conf: &mut Conf) {
    let nodes: usize = conf.root().sections("nodelist").map(|list| list.sections("node").count()).sum();
    let tie_breaker = conf.get("quorum", "auto_tie_breaker") == Some("1");
    if nodes == 2 && !tie_breaker && !has_device(conf) {
        conf.set("quorum", "two_node", "1");
    } else {
        conf.remove("quorum", "two_node");
    }
}
