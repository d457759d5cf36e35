//! Settings of resources that no agent describes: meta attributes and the options of operations.

use crate::Setting;

/// The meta attributes of primitives.
pub const PRIMITIVE_META: &[Setting] = &[
    Setting::new(
        "priority",
        "score",
        "0",
        "Resources with a higher priority are placed first if not all can run",
    ),
    Setting::new(
        "critical",
        "boolean",
        "true",
        "Default for `influence` in the resource's colocation constraints",
    ),
    Setting::new(
        "target-role",
        "select:Stopped,Started,Unpromoted,Promoted",
        "Started",
        "Role that the cluster should bring the resource to",
    ),
    Setting::new("is-managed", "boolean", "true", "Whether the cluster may start and stop the resource"),
    Setting::new(
        "maintenance",
        "boolean",
        "false",
        "Whether the resource is unmanaged and its recurring monitors are paused",
    ),
    Setting::new(
        "resource-stickiness",
        "score",
        "",
        "Score added to the node on which the resource is active",
    ),
    Setting::new(
        "requires",
        "select:nothing,quorum,fencing,unfencing",
        "",
        "Condition under which the resource may start",
    ),
    Setting::new(
        "migration-threshold",
        "score",
        "INFINITY",
        "Number of failures on a node after which the resource is banned from that node",
    ),
    Setting::new("failure-timeout", "duration", "0", "Time after which a failure expires; 0 disables expiry"),
    Setting::new(
        "retry-start",
        "boolean",
        "false",
        "Whether pcsd tries again to start a primitive or group whose start has failed on every node",
    ),
    Setting::new(
        "early-monitor",
        "select:detect,auto,true,false",
        "detect",
        "Response to a crash before the next monitor: `detect` logs it, `auto` restarts the service in place unless \
         other resources are ordered after it, `true` restarts it even then, and `false` ignores it (embedded engine only)",
    ),
    Setting::new(
        "kill-leftovers",
        "boolean",
        "true",
        "Whether the stop of an uncloned systemd unit also ends the processes that remain in its cgroup (embedded \
         engine only)",
    ),
    Setting::new(
        "multiple-active",
        "select:block,stop_only,stop_start,stop_unexpected",
        "stop_start",
        "Recovery policy if the resource is active on more than one node",
    ),
    Setting::new("allow-migrate", "boolean", "", "Whether to move the resource by live migration"),
    Setting::new(
        "allow-unhealthy-nodes",
        "boolean",
        "false",
        "Whether the resource may run on nodes that their health attributes would ban",
    ),
    Setting::new(
        "container-attribute-target",
        "string",
        "",
        "Whether a bundled resource uses the node attributes of its host or of its bundle node",
    ),
    Setting::new("remote-node", "string", "", "Name of the guest node that this resource provides"),
    Setting::new("remote-addr", "string", "", "Address of the guest node"),
    Setting::new("remote-port", "port", "3121", "Port of the guest node"),
    Setting::new("remote-connect-timeout", "timeout", "60s", "Timeout for connecting to the guest node"),
    Setting::new(
        "remote-allow-migrate",
        "boolean",
        "true",
        "Whether the guest node's connection may migrate live",
    ),
];

/// The meta attributes of clones. A clone also passes [`PRIMITIVE_META`] on to its instances.
pub const CLONE_META: &[Setting] = &[
    Setting::new("clone-max", "nonnegative_integer", "", "Number of instances; by default one for each node"),
    Setting::new("clone-node-max", "nonnegative_integer", "1", "Maximum number of instances on one node"),
    Setting::new(
        "clone-min",
        "nonnegative_integer",
        "0",
        "Number of instances that must be runnable before resources ordered after the clone can start",
    ),
    Setting::new(
        "notify",
        "boolean",
        "false",
        "Whether instances are notified before and after each start, stop, promotion and demotion",
    ),
    Setting::new(
        "globally-unique",
        "boolean",
        "",
        "Whether each instance has a distinct identity (a unique clone)",
    ),
    Setting::new(
        "ordered",
        "boolean",
        "false",
        "Whether instances start sequentially instead of in parallel",
    ),
    Setting::new(
        "interleave",
        "boolean",
        "false",
        "Whether ordering with another clone applies only to the instances on the same node",
    ),
    Setting::new("promotable", "boolean", "false", "Whether instances can be promoted"),
    Setting::new("promoted-max", "nonnegative_integer", "1", "Maximum number of promoted instances")
        .formerly("master-max"),
    Setting::new(
        "promoted-node-max",
        "nonnegative_integer",
        "1",
        "Maximum number of promoted instances on one node",
    )
    .formerly("master-node-max"),
];

/// Meta attributes that only groups or only fence devices have.
pub const OTHER_META: &[Setting] = &[
    Setting::new("collocated", "boolean", "true", "Whether the members of a group must run on the same node"),
    Setting::new(
        "provides",
        "select:unfencing",
        "",
        "Marks a fence device that must unfence a node before the node runs resources",
    ),
    Setting::new(
        "power-check",
        "boolean",
        "",
        "Whether the fence device is queried for the power state of an unresponsive node",
    ),
];

/// The attributes of `op` elements and of the operation defaults.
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
    Setting::new("start-delay", "timeout", "0", "Delay before the operation first runs"),
    Setting::new(
        "interval-origin",
        "string",
        "",
        "Date and time to which the interval of a recurring operation is aligned",
    ),
    RECORD_PENDING,
];

/// Settings of resources that are neither meta attributes nor parameters of an agent.
pub const RESOURCES: &[Setting] = &[RECORD_PENDING, SECRET_REFERENCE];

pub(crate) const SECRET_REFERENCE: Setting =
    Setting::new("lrm://", "", "", "Value of a parameter that `cibsecret` keeps in a file");

const RECORD_PENDING: Setting = Setting::new(
    "record-pending",
    "boolean",
    "true",
    "Whether an operation is recorded as pending while it runs",
)
.harmless("Running operations are always recorded, because a new DC needs them.");
