//! The parameters that every fence device has, in addition to those of its agent.

use crate::Setting;

/// The `pcmk_*` parameters, which the cluster interprets for every fence device.
pub const FENCING: &[Setting] = &[
    Setting::new("pcmk_host_argument", "string", "port", "Agent parameter that names the target node")
        .advanced(),
    Setting::new("pcmk_host_map", "string", "", "Mapping of node names to ports, e.g. node1:1;node2:2,3"),
    Setting::new("pcmk_host_list", "string", "", "Nodes that this device can fence, e.g. node1,node2"),
    Setting::new(
        "pcmk_host_check",
        "string",
        "dynamic-list",
        "How the device's targets are determined: dynamic-list, static-list, status or none",
    ),
    Setting::new("pcmk_delay_max", "time", "0s", "Maximum random delay before fencing"),
    Setting::new(
        "pcmk_delay_base",
        "string",
        "0s",
        "Static delay before fencing, optionally per node: node1:1s;node2:5",
    ),
    Setting::new(
        "pcmk_action_limit",
        "integer",
        "1",
        "Maximum concurrent actions on this device; -1 is unlimited",
    ),
    // Each fence action has a replacement, a timeout and a number of retries.
    Setting::new("pcmk_reboot_action", "string", "reboot", "Agent action that replaces 'reboot'").advanced(),
    Setting::new("pcmk_reboot_timeout", "time", "60s", "Timeout of 'reboot'").advanced(),
    Setting::new("pcmk_reboot_retries", "integer", "2", "Retries of 'reboot' within its timeout").advanced(),
    Setting::new("pcmk_off_action", "string", "off", "Agent action that replaces 'off'").advanced(),
    Setting::new("pcmk_off_timeout", "time", "60s", "Timeout of 'off'").advanced(),
    Setting::new("pcmk_off_retries", "integer", "2", "Retries of 'off' within its timeout").advanced(),
    Setting::new("pcmk_on_action", "string", "on", "Agent action that replaces 'on'").advanced(),
    Setting::new("pcmk_on_timeout", "time", "60s", "Timeout of 'on'").advanced(),
    Setting::new("pcmk_on_retries", "integer", "2", "Retries of 'on' within its timeout").advanced(),
    Setting::new("pcmk_list_action", "string", "list", "Agent action that replaces 'list'").advanced(),
    Setting::new("pcmk_list_timeout", "time", "60s", "Timeout of 'list'").advanced(),
    Setting::new("pcmk_list_retries", "integer", "2", "Retries of 'list' within its timeout").advanced(),
    Setting::new("pcmk_monitor_action", "string", "monitor", "Agent action that replaces 'monitor'")
        .advanced(),
    Setting::new("pcmk_monitor_timeout", "time", "60s", "Timeout of 'monitor'").advanced(),
    Setting::new("pcmk_monitor_retries", "integer", "2", "Retries of 'monitor' within its timeout")
        .advanced(),
    Setting::new("pcmk_status_action", "string", "status", "Agent action that replaces 'status'").advanced(),
    Setting::new("pcmk_status_timeout", "time", "60s", "Timeout of 'status'").advanced(),
    Setting::new("pcmk_status_retries", "integer", "2", "Retries of 'status' within its timeout").advanced(),
];
