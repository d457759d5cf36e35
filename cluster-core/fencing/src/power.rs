//! Decides which devices the power check may query. That check asks a fence device for the power state of a silent
//! node, so that the cluster need not wait for the token timeout if the node is off.
//!
//! A wrong "off" does more than end a wait early. The fencing that follows gets the same `status`, switches nothing
//! off, and reports success. So by default, an agent is queried only if its "off" means that the machine runs
//! nowhere.

use crate::FenceAction;
use crate::devices::{self, Device};
use crate::topology::levels;
use rhapsody_cib::{Cib, ClusterOptions, RuleContext, boolean, sbd};

/// The meta attribute of a device that overrides [`AGENTS`].
pub const META_ATTRIBUTE: &str = "power-check";

/// The agents that are queried by default, grouped by the reason. Their names are given without `fence_`.
const AGENTS: [(&str, &[&str]); 4] = [
    (
        "a management board is part of the server, and reads its power state",
        &[
            "ipmilan",
            "ipmilanplus",
            "redfish",
            "idrac",
            "drac5",
            "imm",
            "ilo",
            "ilo2",
            "ilo3",
            "ilo4",
            "ilo5",
            "ilo_ssh",
            "ilo3_ssh",
            "ilo4_ssh",
            "ilo5_ssh",
            "amt",
            "amt_ws",
        ],
    ),
    (
        "a power strip reports the outlet that feeds the server",
        &[
            "apc",
            "apc_snmp",
            "tripplite_snmp",
            "eaton_snmp",
            "emerson",
            "ipdu",
            "lindypdu",
            "netio",
            "raritan",
            "raritan_px3",
            "wti",
            "cyberpower_ssh",
        ],
    ),
    (
        "the cloud's API follows a migration, and reports only a stopped instance as off",
        &["aws", "azure_arm", "gce"],
    ),
    ("the lab's switch reports whether the node's processes exist", &["rhapsody_lab"]),
];

/// The reason why this agent is queried by default. `None` if it is not.
pub fn reason(agent: &str) -> Option<&'static str> {
    let name = agent.strip_prefix("fence_")?;
    AGENTS.iter().find(|(_, agents)| agents.contains(&name)).map(|(reason, _)| *reason)
}

/// Whether the power check is on. It is off in maintenance mode, where the cluster calls no agent by itself.
pub fn is_enabled(cib: &Cib, now: i64) -> bool {
    let options = ClusterOptions::at(cib, now);
    options.fencing_enabled() && options.flag("fencing-power-check") && !options.maintenance_mode()
}

/// Whether the power check may query this device: by its `power-check` meta attribute, or else by its agent.
pub fn may_ask(cib: &Cib, device: &Device, now: i64) -> bool {
    let has_no_power_state = device.unfences || sbd::is_sbd(&device.agent);
    // Another action might switch the machine, and its exit status means something else.
    if has_no_power_state || device.replaces("status") || device.replaces("list") {
        return false;
    }
    let element = devices::elements(cib).find(|e| cib.attr(*e, "id") == Some(&device.id));
    let meta = element.map(|e| devices::values(cib, e, "meta_attributes", &RuleContext::at(now)));
    let configured = meta.and_then(|meta| boolean::parse(meta.get(META_ATTRIBUTE)?));
    configured.unwrap_or_else(|| reason(&device.agent).is_some())
}

/// Whether the configuration gives the node a fencing level in which every device may be asked.
pub fn covers(cib: &Cib, devices: &[Device], node: &str, now: i64) -> bool {
    let may_query =
        |id: &str| devices.iter().any(|d| d.id == id && !d.excludes(node) && may_ask(cib, d, now));
    let levels = levels(cib, devices, node, FenceAction::Off);
    is_enabled(cib, now) && levels.iter().any(|level| level.iter().all(|member| may_query(&member.device)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_or_chosen_devices_with_their_own_status_action_are_asked() {
        let set = |kind: &str, name: &str, value: &str| {
            format!("<{kind}_attributes><nvpair name='{name}' value='{value}'/></{kind}_attributes>")
        };
        let (chosen, refused) = (set("meta", "power-check", "true"), set("meta", "power-check", "false"));
        for (agent, settings, is_asked) in [
            ("fence_ipmilan", String::new(), true),
            ("fence_ipmilan", refused, false),
            ("fence_ipmilan", set("instance", "pcmk_status_action", "off"), false),
            ("fence_ipmilan", set("instance", "pcmk_host_list", "n2"), false),
            ("fence_virsh", String::new(), false),
            ("fence_virsh", chosen.clone(), true),
            ("fence_virsh", chosen.clone() + &set("instance", "pcmk_list_action", "reboot"), false),
            ("fence_sbd", chosen, false),
        ] {
            let cib = Cib::parse(&format!(
                "<cib><configuration><resources><primitive id='f' class='stonith' type='{agent}'>{settings}</primitive>\
                 </resources></configuration></cib>"
            ))
            .unwrap();
            assert_eq!(
                covers(&cib, &devices::devices(&cib, "n2", 0), "n1", 0),
                is_asked,
                "{agent} {settings}"
            );
        }
    }
}
