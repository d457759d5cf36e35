//! Meta attributes of resources, and the options of operations.

use crate::Setting;

pub const PRIMITIVE_META: &[Setting] = &[
    Setting::new("priority", "score", "0", "Which resources stay when not all can run"),
    Setting::new("critical", "boolean", "true", "Default for influence in colocations"),
    Setting::new(
        "target-role",
        "select:Stopped,Started,Unpromoted,Promoted",
        "Started",
        "Role that the cluster should bring the resource to",
    ),
    Setting::new("is-managed", "boolean", "true", "May the cluster start and stop it"),
    Setting::new("maintenance", "boolean", "false", "Leave it as it is, monitor nothing"),
    Setting::new("resource-stickiness", "score", "", "How much it prefers to stay where it is"),
    Setting::new(
        "requires",
        "select:nothing,quorum,fencing,unfencing",
        "",
        "What must hold before it may start",
    ),
    Setting::new("migration-threshold", "score", "INFINITY", "Failures on a node after which it leaves"),
    Setting::new("failure-timeout", "duration", "0", "After how long a failure is forgotten; 0 is never"),
    Setting::new("early-monitor", "boolean", "true", "Watch it between its monitors (embedded engine only)"),
    Setting::new(
        "multiple-active",
        "select:block,stop_only,stop_start,stop_unexpected",
        "stop_start",
        "What to do when it is found active in two places",
    ),
    Setting::new("allow-migrate", "boolean", "", "Use live migration if the agent supports it"),
    Setting::new("allow-unhealthy-nodes", "boolean", "false", "May run on unhealthy nodes"),
    Setting::new(
        "container-attribute-target",
        "string",
        "",
        "Where attributes of a bundle's instances are looked up",
    ),
    Setting::new("remote-node", "string", "", "Name of the guest node that this resource is"),
    Setting::new("remote-addr", "string", "", "Address of the guest node"),
    Setting::new("remote-port", "port", "3121", "Port of the guest node"),
    Setting::new(
        "remote-connect-timeout",
        "timeout",
        "60s",
        "How long connecting to the guest node may take",
    ),
    Setting::new(
        "remote-allow-migrate",
        "boolean",
        "true",
        "Whether the guest node's connection may migrate live",
    ),
];

/// A clone also passes [`PRIMITIVE_META`] on to its instances.
pub const CLONE_META: &[Setting] = &[
    Setting::new("clone-max", "nonnegative_integer", "", "Number of instances; by default one for each node"),
    Setting::new("clone-node-max", "nonnegative_integer", "1", "Instances on one node"),
    Setting::new(
        "clone-min",
        "nonnegative_integer",
        "0",
        "Instances that must be able to run before what is ordered after it",
    ),
    Setting::new("notify", "boolean", "false", "Notify the instances before and after each action"),
    Setting::new("globally-unique", "boolean", "", "The instances differ from each other"),
    Setting::new("ordered", "boolean", "false", "Start one instance after the other"),
    Setting::new(
        "interleave",
        "boolean",
        "false",
        "Wait only for the instance of another clone on the same node",
    ),
    Setting::new("promotable", "boolean", "false", "Instances have a promoted and an unpromoted role"),
    Setting::new("promoted-max", "nonnegative_integer", "1", "Number of promoted instances")
        .formerly("master-max"),
    Setting::new("promoted-node-max", "nonnegative_integer", "1", "Promoted instances on one node")
        .formerly("master-node-max"),
];

/// Meta attributes that only groups or only fence devices have.
pub const OTHER_META: &[Setting] = &[
    Setting::new("collocated", "boolean", "true", "The members of a group run on the same node"),
    Setting::new(
        "provides",
        "select:unfencing",
        "",
        "A fence device that must switch a node on before it runs resources",
    ),
    Setting::new(
        "power-check",
        "boolean",
        "",
        "Whether a fence device is asked about the power of a silent node",
    ),
];

pub const OPERATION: &[Setting] = &[
    Setting::new("interval", "duration", "0", "Time between the runs of a recurring operation"),
    Setting::new("timeout", "timeout", "20s", "Time after which the operation has failed"),
    Setting::new(
        "on-fail",
        "select:ignore,block,demote,stop,restart,restart-container,standby,fence",
        "",
        "Response to a failure; by default a restart, and fencing after a failed stop",
    ),
    Setting::new(
        "role",
        "select:Stopped,Started,Unpromoted,Promoted",
        "",
        "Role in which a recurring operation runs",
    ),
    Setting::new("enabled", "boolean", "true", "Whether a recurring operation runs"),
    Setting::new("start-delay", "timeout", "0", "Time before the first run"),
    Setting::new("interval-origin", "string", "", "Date and time to which the runs are aligned"),
    RECORD_PENDING,
];

pub(crate) const RECORD_PENDING: Setting =
    Setting::new("record-pending", "boolean", "true", "Show an operation in the status while it runs")
        .harmless("Running operations are always recorded, because a new DC needs them.");
