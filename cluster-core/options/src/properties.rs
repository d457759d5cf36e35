//! Cluster properties, with the names of Pacemaker 3.0 (`fencing-enabled`) and 2.1 (`stonith-enabled`).

use crate::Setting;

// Notes that several properties share.
const NO_ELECTION: &str =
    "The DC is chosen and nodes join as part of the membership change, which `token` bounds.";
const ONE_SERIES: &str = "All inputs are kept in one series, which `pe-input-series-max` bounds.";

/// The cluster properties, under their names in Pacemaker 3.0.
pub const PROPERTIES: &[Setting] = &[
    Setting::new("dc-version", "version", "", "Version of the cluster on the DC, written by the cluster"),
    Setting::new("cluster-infrastructure", "string", "", "What carries membership, written by the cluster"),
    Setting::new("cluster-name", "string", "", "Name of the cluster; rules see it as #cluster-name"),
    Setting::new("dc-deadtime", "duration", "20s", "How long to wait for other nodes at start")
        .note("Only a node that could fence its unseen peer alone waits so long."),
    Setting::new(
        "cluster-recheck-interval",
        "duration",
        "15min",
        "How often to look at date rules when nothing happens",
    ),
    Setting::new("election-timeout", "duration", "2min", "How long an election of the DC may take")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("shutdown-escalation", "duration", "20min", "How long an orderly stop may take")
        .advanced()
        .unsupported(
            &["20min"],
            "A node that leaves waits until its resources have stopped or their stop timeouts have passed.",
        ),
    Setting::new("join-integration-timeout", "duration", "3min", "How long joining nodes may take")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("join-finalization-timeout", "duration", "30min", "How long the end of a join may take")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("transition-delay", "duration", "0s", "Collect events for so long before acting").advanced(),
    Setting::new(
        "no-quorum-policy",
        "select:stop,freeze,ignore,demote,fence,suicide",
        "stop",
        "What a partition without quorum does with its resources",
    ),
    Setting::new(
        "shutdown-lock",
        "boolean",
        "false",
        "Keep resources for a node that was stopped in good order",
    ),
    Setting::new("shutdown-lock-limit", "duration", "0", "How long shutdown-lock holds; 0 has no end"),
    Setting::new("enable-acl", "boolean", "false", "Enforce access control lists on the CIB")
        .note("A set with a rule can switch it on, but not off."),
    Setting::new(
        "symmetric-cluster",
        "boolean",
        "true",
        "Resources may run anywhere unless a constraint forbids it",
    ),
    Setting::new("maintenance-mode", "boolean", "false", "Leave all resources as they are, monitor nothing"),
    Setting::new(
        "start-failure-is-fatal",
        "boolean",
        "true",
        "A failed start keeps a resource away from the node",
    ),
    Setting::new("enable-startup-probes", "boolean", "true", "Look for active resources when a node joins"),
    Setting::new("fence-remote-without-quorum", "boolean", "false", "Fence remote nodes without quorum")
        .advanced()
        .harmless("Remote nodes are not run."),
    Setting::new("fencing-enabled", "boolean", "true", "Fence nodes that are lost or cannot stop a resource")
        .formerly("stonith-enabled")
        .advanced(),
    Setting::new("fencing-action", "select:reboot,off", "reboot", "What is asked of a fence device")
        .formerly("stonith-action"),
    Setting::new(
        "fencing-reaction",
        "select:stop,panic",
        "stop",
        "What a node does that learns of its own fencing",
    )
    .formerly("fence-reaction")
    .unsupported(&["stop"], "A node that learns of its own fencing stops its resources and does not reboot."),
    Setting::new("fencing-timeout", "duration", "60s", "How long a fence action may take")
        .formerly("stonith-timeout"),
    Setting::new("have-watchdog", "boolean", "false", "Whether a watchdog is in use, written by the cluster")
        .note("Setting it is refused unless a node has an armed watchdog."),
    Setting::new(
        "fencing-watchdog-timeout",
        "timeout",
        "0",
        "After how long a node with a watchdog is surely down",
    )
    .formerly("stonith-watchdog-timeout")
    .note("A negative value has it computed. The computed wait also applies where it is longer."),
    Setting::new("fencing-max-attempts", "score", "10", "How often fencing may fail before it waits")
        .formerly("stonith-max-attempts"),
    Setting::new(
        "fencing-power-check",
        "boolean",
        "true",
        "Stop waiting for a silent node if its fence device reports it as off",
    )
    .advanced()
    .note("Pacemaker does not have it."),
    Setting::new("concurrent-fencing", "boolean", "true", "Fence several nodes at the same time"),
    Setting::new("startup-fencing", "boolean", "true", "Fence nodes that were never seen").advanced(),
    Setting::new(
        "priority-fencing-delay",
        "duration",
        "0",
        "Head start of the side with the more important resources",
    ),
    Setting::new(
        "node-pending-timeout",
        "duration",
        "0",
        "How long a member may take to join before it is fenced",
    ),
    Setting::new("cluster-delay", "duration", "60s", "Round trip time allowed on top of an action's timeout")
        .harmless("Results are sequenced in the membership, and their loss is noticed by `token`."),
    Setting::new("load-threshold", "percentage", "80%", "Load above which a node gets fewer actions")
        .note("It only applies where it is set."),
    Setting::new("node-action-limit", "integer", "0", "Actions at a time on a node; 0 is twice its cores"),
    Setting::new("batch-limit", "integer", "0", "Actions at a time in the whole cluster; 0 has no limit"),
    Setting::new("migration-limit", "integer", "-1", "Live migrations at a time on a node; -1 has no limit"),
    Setting::new("cluster-ipc-limit", "nonnegative_integer", "500", "Messages that may queue for a client")
        .harmless("Pacemaker's IPC is not offered."),
    Setting::new("stop-all-resources", "boolean", "false", "Stop everything"),
    Setting::new(
        "stop-removed-resources",
        "boolean",
        "true",
        "Stop resources that were removed from the configuration",
    )
    .formerly("stop-orphan-resources"),
    Setting::new(
        "cancel-removed-actions",
        "boolean",
        "true",
        "Cancel operations that were removed from the configuration",
    )
    .formerly("stop-orphan-actions"),
    Setting::new("pe-error-series-max", "integer", "-1", "How many scheduler inputs with errors are kept")
        .unsupported(&["-1"], ONE_SERIES),
    Setting::new("pe-warn-series-max", "integer", "5000", "How many scheduler inputs with warnings are kept")
        .unsupported(&["5000"], ONE_SERIES),
    Setting::new("pe-input-series-max", "integer", "400", "How many scheduler inputs are kept")
        .note("0 keeps none, -1 keeps all."),
    Setting::new(
        "node-health-strategy",
        "select:none,migrate-on-red,only-green,progressive,custom",
        "none",
        "What node health attributes mean",
    ),
    Setting::new("node-health-base", "score", "0", "Health a node starts with"),
    Setting::new("node-health-green", "score", "0", "What green is worth"),
    Setting::new("node-health-yellow", "score", "0", "What yellow is worth"),
    Setting::new("node-health-red", "score", "-INFINITY", "What red is worth"),
    Setting::new(
        "placement-strategy",
        "select:default,utilization,minimal,balanced",
        "default",
        "How utilization decides where resources go",
    ),
    Setting::new("last-lrm-refresh", "", "", "Time of the last cleanup, written by older tools")
        .harmless("Nothing reads it."),
    Setting::new("remove-after-stop", "", "false", "Forget the history of a resource when it has stopped")
        .unsupported(&["false"], "Pacemaker 3 has dropped it; use `rhapsody resource refresh`."),
];
