//! Cluster properties, with the names of Pacemaker 3.0 (`fencing-enabled`) and 2.1 (`stonith-enabled`).

use crate::Setting;

// Notes that several properties share.
const NO_ELECTION: &str =
    "The DC election and joins are part of the membership change, which `token` bounds.";
const ONE_SERIES: &str = "All inputs are kept in one series, which `pe-input-series-max` bounds.";

/// The cluster properties, under their names in Pacemaker 3.0.
pub const PROPERTIES: &[Setting] = &[
    // Information about the cluster.
    Setting::new("dc-version", "version", "", "Software version of the DC; set by the cluster"),
    Setting::new("cluster-infrastructure", "string", "", "Membership layer in use; set by the cluster"),
    Setting::new("cluster-name", "string", "", "Name of the cluster; #cluster-name in rules"),
    // Timers of the controller.
    Setting::new("dc-deadtime", "duration", "20s", "Time to wait for other nodes at startup")
        .note("It applies only where a lone node could fence its unseen peer."),
    Setting::new(
        "cluster-recheck-interval",
        "duration",
        "15min",
        "Interval at which an idle cluster reevaluates date rules",
    ),
    Setting::new("election-timeout", "duration", "2min", "Timeout of a DC election")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("shutdown-escalation", "duration", "20min", "Timeout of a clean shutdown")
        .advanced()
        .unsupported(
            &["20min"],
            "A node that leaves waits until its resources have stopped or their stop timeouts have passed.",
        ),
    Setting::new("join-integration-timeout", "duration", "3min", "Timeout of a join's integration phase")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("join-finalization-timeout", "duration", "30min", "Timeout of a join's finalization phase")
        .advanced()
        .harmless(NO_ELECTION),
    Setting::new("transition-delay", "duration", "0s", "Delay before a transition, to collect events")
        .advanced(),
    // General policies.
    Setting::new(
        "no-quorum-policy",
        "select:stop,freeze,ignore,demote,fence,suicide",
        "stop",
        "Policy for resources in a partition without quorum",
    ),
    Setting::new(
        "shutdown-lock",
        "boolean",
        "false",
        "Whether resources stay locked to a node after its clean shutdown",
    ),
    Setting::new("shutdown-lock-limit", "duration", "0", "Maximum duration of shutdown-lock; 0 is unlimited"),
    Setting::new("enable-acl", "boolean", "false", "Whether the CIB's ACLs are enforced")
        .note("A set with a rule can enable it, but not disable it."),
    Setting::new(
        "symmetric-cluster",
        "boolean",
        "true",
        "Whether resources may run anywhere unless a constraint bans them",
    ),
    Setting::new(
        "maintenance-mode",
        "boolean",
        "false",
        "Whether all resources are unmanaged and unmonitored",
    ),
    Setting::new(
        "start-failure-is-fatal",
        "boolean",
        "true",
        "Whether one failed start bans a resource from the node",
    ),
    Setting::new(
        "enable-startup-probes",
        "boolean",
        "true",
        "Whether resources are probed when a node joins",
    ),
    // Fencing.
    Setting::new(
        "fence-remote-without-quorum",
        "boolean",
        "false",
        "Whether remote nodes are fenced without quorum",
    )
    .advanced()
    .harmless("Remote nodes are unsupported."),
    Setting::new(
        "fencing-enabled",
        "boolean",
        "true",
        "Whether lost nodes and nodes with failed stops are fenced",
    )
    .formerly("stonith-enabled")
    .advanced(),
    Setting::new("fencing-action", "select:reboot,off", "reboot", "Action sent to fence devices")
        .formerly("stonith-action"),
    Setting::new(
        "fencing-reaction",
        "select:stop,panic",
        "stop",
        "A node's response when notified of its own fencing",
    )
    .formerly("fence-reaction")
    .unsupported(&["stop"], "A node notified of its own fencing stops its resources and does not reboot."),
    Setting::new("fencing-timeout", "duration", "60s", "Timeout of a fence action")
        .formerly("stonith-timeout"),
    Setting::new("have-watchdog", "boolean", "false", "Whether a watchdog is in use; set by the cluster")
        .note("Setting it is refused unless a node has an armed watchdog."),
    Setting::new(
        "fencing-watchdog-timeout",
        "timeout",
        "0",
        "Time after which a lost node is assumed to have self-fenced",
    )
    .formerly("stonith-watchdog-timeout")
    .note("If negative, the timeout is computed. The computed timeout is also the minimum."),
    Setting::new(
        "fencing-max-attempts",
        "score",
        "10",
        "Number of fencing failures after which immediate retries stop",
    )
    .formerly("stonith-max-attempts"),
    Setting::new(
        "fencing-power-check",
        "boolean",
        "true",
        "Whether a fence device's power-off report ends the wait for an unresponsive node",
    )
    .advanced()
    .note("Pacemaker lacks this property."),
    Setting::new("concurrent-fencing", "boolean", "true", "Whether nodes are fenced in parallel"),
    Setting::new("startup-fencing", "boolean", "true", "Whether unseen nodes are fenced at startup")
        .advanced(),
    Setting::new(
        "priority-fencing-delay",
        "duration",
        "0",
        "Delay before fencing the node with the highest resource priority",
    ),
    Setting::new("node-pending-timeout", "duration", "0", "Time after which a pending node is fenced"),
    // Limits on actions and clients.
    Setting::new("cluster-delay", "duration", "60s", "Network round-trip time added to action timeouts")
        .harmless("Results are replicated to all members, and `token` detects their loss."),
    Setting::new("load-threshold", "percentage", "80%", "Load above which a node's actions are throttled")
        .note("It applies only if set explicitly."),
    Setting::new(
        "node-action-limit",
        "integer",
        "0",
        "Maximum concurrent actions per node; 0 is twice its cores",
    )
    .note("Stops have as many slots again, and need none after a loss of quorum or of a ticket."),
    Setting::new("batch-limit", "integer", "0", "Maximum concurrent actions in the cluster; 0 is unlimited")
        .note("Stops have as many slots again, and fencing needs none."),
    Setting::new(
        "migration-limit",
        "integer",
        "-1",
        "Maximum concurrent live migrations per node; -1 is unlimited",
    ),
    Setting::new("cluster-ipc-limit", "nonnegative_integer", "500", "Maximum queued IPC messages per client")
        .harmless("Pacemaker's IPC is not offered."),
    // Stopping resources.
    Setting::new("stop-all-resources", "boolean", "false", "Whether all resources are stopped"),
    Setting::new(
        "stop-removed-resources",
        "boolean",
        "true",
        "Whether resources removed from the configuration are stopped",
    )
    .formerly("stop-orphan-resources"),
    Setting::new(
        "cancel-removed-actions",
        "boolean",
        "true",
        "Whether operations removed from the configuration are cancelled",
    )
    .formerly("stop-orphan-actions"),
    // Saved scheduler inputs.
    Setting::new("pe-error-series-max", "integer", "-1", "Maximum saved scheduler inputs with errors")
        .unsupported(&["-1"], ONE_SERIES),
    Setting::new("pe-warn-series-max", "integer", "5000", "Maximum saved scheduler inputs with warnings")
        .unsupported(&["5000"], ONE_SERIES),
    Setting::new("pe-input-series-max", "integer", "400", "Maximum saved scheduler inputs")
        .note("0 keeps none, -1 keeps all."),
    // Node health and placement.
    Setting::new(
        "node-health-strategy",
        "select:none,migrate-on-red,only-green,progressive,custom",
        "none",
        "How node health attributes affect placement",
    ),
    Setting::new("node-health-base", "score", "0", "Base health score of each node"),
    Setting::new("node-health-green", "score", "0", "Score of the health value green"),
    Setting::new("node-health-yellow", "score", "0", "Score of the health value yellow"),
    Setting::new("node-health-red", "score", "-INFINITY", "Score of the health value red"),
    Setting::new(
        "placement-strategy",
        "select:default,utilization,minimal,balanced",
        "default",
        "How utilization affects resource placement",
    ),
    // Properties that older CIBs still have.
    Setting::new("last-lrm-refresh", "", "", "Time of the last cleanup; set by older tools")
        .harmless("Nothing reads it."),
    Setting::new(
        "remove-after-stop",
        "",
        "false",
        "Whether a stopped resource's operation history is erased",
    )
    .unsupported(&["false"], "Pacemaker 3 has dropped it; use `rhapsody resource refresh`."),
];
