//! Recognizes a device that switches the same machine, whichever node it is asked to fence.

use crate::devices::{Device, is_cluster_parameter, is_placeholder};
use rhapsody_cib::boolean;
use std::collections::BTreeMap;

/// The agents that take no plug: theirs is only another name for the address, and only with `port_as_ip`. `fence_drac5`
/// and `fence_ilo_moonshot` are absent, because they can select a blade by the plug.
const AGENTS_WITHOUT_PLUG: &[&str] = &[
    "external/ipmi",
    "fence_alom",
    "fence_amt",
    "fence_amt_ws",
    "fence_drac",
    "fence_idrac",
    "fence_ilo",
    "fence_ilo2",
    "fence_ilo3",
    "fence_ilo3_ssh",
    "fence_ilo4",
    "fence_ilo4_ssh",
    "fence_ilo5",
    "fence_ilo5_ssh",
    "fence_ilo_mp",
    "fence_ilo_ssh",
    "fence_imm",
    "fence_ipmilan",
    "fence_ipmilanplus",
    "fence_rcd_serial",
    "fence_redfish",
    "fence_rsa",
    "fence_rsb",
];

/// The parameters with which an agent ignores its plug.
const PLUG_OVERRIDES: [(&str, &str); 3] =
    [("fence_mpath", "key"), ("fence_scsi", "key"), ("fence_openstack", "uuid")];

/// The parameters that are known to select no machine. Any other may, so it keeps two devices apart.
const NOT_ADDRESSING: &[&str] = &[
    "action",
    "auth",
    "cipher",
    "debug",
    "debug_file",
    "delay",
    "hexadecimal_kg",
    "interface",
    "lanplus",
    "method",
    "passwd",
    "passwd_script",
    "password",
    "password_script",
    "port_as_ip",
    "power_wait",
    "priority",
    "priv",
    "privlvl",
    "quiet",
    "retry_on",
    "ssl_insecure",
    "ssl_secure",
    "stonith_status_sleep",
    "verbose",
    "verbose_level",
];

/// Agents that speak one protocol, with its default port. They reach the same board at the same address.
const PROTOCOLS: &[(&str, &[&str])] = &[
    (
        "623",
        &[
            "fence_ipmilan",
            "fence_ipmilanplus",
            "fence_idrac",
            "fence_ilo3",
            "fence_ilo4",
            "fence_ilo5",
            "fence_imm",
        ],
    ),
    ("443", &["fence_ilo", "fence_ilo2"]),
    ("443", &["fence_redfish"]),
];

/// The value of a parameter whose real value is in a file of the device.
const SECRET: &str = "lrm://";

/// A machine as a fence agent addresses it. Equal ones are the same machine, but different ones may be too.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Machine {
    agent: String,
    parameters: BTreeMap<String, String>,
    /// The first version of the core that has recognized it.
    pub(crate) known_since: (u32, u32),
}

impl Machine {
    /// `None` if the target may select the machine, or if the site has taken that decision with `pcmk_host_check`.
    pub(crate) fn of(device: &Device) -> Option<Machine> {
        let has_own_check = matches!(
            device.param("pcmk_host_check"),
            Some("none" | "static-list" | "dynamic-list" | "status")
        );
        if has_own_check || device.param("port_as_ip").is_some_and(boolean::is_true) {
            return None;
        }
        let argument = current_name(device.param("pcmk_host_argument").unwrap_or("plug"));
        // The agent gets the target's own port in place of a value that the map has for another node.
        let is_fixed = |name: &str| {
            value(device, name).is_some_and(|value| name != argument || !device.maps_a_node_to(value))
        };
        let is_drac5 = device.agent == "fence_drac5" && device.param("drac_version") == Some("DRAC 5");
        let has_no_plug = is_drac5 || AGENTS_WITHOUT_PLUG.contains(&device.agent.as_str());
        let is_board = has_no_plug && (is_fixed("ip") || is_fixed("serial_port"));
        // To a plugin of cluster-glue, `port` is the device's network port.
        let has_fixed_plug = is_fixed("plug") && device.agent.starts_with("fence_");
        let selects_otherwise = !matches!(argument, "plug" | "none" | "nodename") && !is_fixed(argument);
        let overrides_plug =
            PLUG_OVERRIDES.iter().any(|(agent, name)| device.agent == *agent && is_fixed(name));
        if selects_otherwise || !(is_board || has_fixed_plug || overrides_plug) {
            return None;
        }
        let known_since = if has_fixed_plug || (is_board && !is_drac5) { (0, 9) } else { (0, 10) };
        let is_addressing = |name: &str| {
            !is_cluster_parameter(name)
                && !NOT_ADDRESSING.contains(&name)
                && !name.ends_with("_timeout")
                // A board has one machine for all its users. A hypervisor may show each user other guests.
                && !(is_board && matches!(current_name(name), "username" | "userid"))
                && !(name == "hostname" && device.lists_its_hostname())
        };
        let addressing =
            device.params.iter().filter(|(name, value)| is_addressing(name) && !is_placeholder(value));
        let parameters = addressing.map(|(name, value)| {
            let value = if value == SECRET { format!("{SECRET}{}", device.id) } else { value.clone() };
            (current_name(name).to_owned(), value)
        });
        let mut machine =
            Machine { agent: device.agent.clone(), parameters: parameters.collect(), known_since };
        if let Some((port, agents)) = PROTOCOLS.iter().find(|(_, agents)| agents.contains(&&*device.agent)) {
            machine.agent = agents[0].to_owned();
            machine.parameters.entry("ipport".to_owned()).or_insert_with(|| (*port).to_owned());
        }
        Some(machine)
    }
}

/// The value of a parameter under any of its names, unless it asks for the target.
pub(crate) fn value<'a>(device: &'a Device, name: &str) -> Option<&'a str> {
    let mut params = device.params.iter();
    params
        .find(|(it, value)| current_name(it) == name && !is_placeholder(value))
        .map(|(_, value)| value.as_str())
}

/// The name that has replaced a deprecated one in the library of fence-agents.
fn current_name(parameter: &str) -> &str {
    match parameter {
        "ipaddr" => "ip",
        "login" => "username",
        "port" => "plug",
        other => other,
    }
}
