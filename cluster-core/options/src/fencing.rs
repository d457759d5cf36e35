//! Parameters that every fence device has, and settings of other resources.

use crate::Setting;

/// The `pcmk_*` parameters, which the cluster interprets for every fence device.
pub const FENCING: &[Setting] = &[
    Setting::new("pcmk_host_argument", "string", "port", "Which option of the agent names the target")
        .advanced(),
    Setting::new("pcmk_host_map", "string", "", "How the device calls the nodes, e.g. node1:1;node2:2,3"),
    Setting::new("pcmk_host_list", "string", "", "Nodes that this device can fence, e.g. node1,node2"),
    Setting::new(
        "pcmk_host_check",
        "string",
        "dynamic-list",
        "How to find out which nodes it can fence: dynamic-list, static-list, status or none",
    ),
    Setting::new("pcmk_delay_max", "time", "0s", "Upper bound of a random delay before fencing"),
    Setting::new("pcmk_delay_base", "string", "0s", "Fixed delay before fencing, also as node1:1s;node2:5"),
    Setting::new("pcmk_action_limit", "integer", "1", "Actions at a time on this device; -1 has no limit"),
    Setting::new("pcmk_reboot_action", "string", "reboot", "Run this instead of 'reboot'").advanced(),
    Setting::new("pcmk_reboot_timeout", "time", "60s", "Timeout of reboot").advanced(),
    Setting::new("pcmk_reboot_retries", "integer", "2", "Retries of reboot within its timeout").advanced(),
    Setting::new("pcmk_off_action", "string", "off", "Run this instead of 'off'").advanced(),
    Setting::new("pcmk_off_timeout", "time", "60s", "Timeout of off").advanced(),
    Setting::new("pcmk_off_retries", "integer", "2", "Retries of off within its timeout").advanced(),
    Setting::new("pcmk_on_action", "string", "on", "Run this instead of 'on'").advanced(),
    Setting::new("pcmk_on_timeout", "time", "60s", "Timeout of on").advanced(),
    Setting::new("pcmk_on_retries", "integer", "2", "Retries of on within its timeout").advanced(),
    Setting::new("pcmk_list_action", "string", "list", "Run this instead of 'list'").advanced(),
    Setting::new("pcmk_list_timeout", "time", "60s", "Timeout of list").advanced(),
    Setting::new("pcmk_list_retries", "integer", "2", "Retries of list within its timeout").advanced(),
    Setting::new("pcmk_monitor_action", "string", "monitor", "Run this instead of 'monitor'").advanced(),
    Setting::new("pcmk_monitor_timeout", "time", "60s", "Timeout of monitor").advanced(),
    Setting::new("pcmk_monitor_retries", "integer", "2", "Retries of monitor within its timeout").advanced(),
    Setting::new("pcmk_status_action", "string", "status", "Run this instead of 'status'").advanced(),
    Setting::new("pcmk_status_timeout", "time", "60s", "Timeout of status").advanced(),
    Setting::new("pcmk_status_retries", "integer", "2", "Retries of status within its timeout").advanced(),
];

/// Settings of resources that are neither meta attributes nor parameters of an agent.
pub const RESOURCES: &[Setting] = &[
    crate::meta::RECORD_PENDING,
    Setting::new("lrm://", "", "", "Value of a parameter that `cibsecret` keeps in a file"),
];
