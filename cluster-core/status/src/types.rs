//! The status as typed data. `--output-format json`, the API and all formats of this crate are made from it.

use rhapsody_protocol::FenceEvent;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// The state of a cluster at one moment.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Status {
    pub summary: Summary,
    pub nodes: Vec<Node>,
    pub resources: Vec<Entry>,
    pub bans: Vec<Ban>,
    pub node_attributes: Vec<NodeAttributes>,
    pub node_history: Vec<NodeHistory>,
    pub failures: Vec<Failure>,
    pub tickets: Vec<Ticket>,
    /// Pending operations first, then the newest. The fencing history comes from the engine, not from the CIB.
    pub fencing: Vec<FenceEvent>,
    /// Problems that an operator should see first, as whole sentences.
    pub warnings: Vec<Warning>,
    /// The status is filtered by node or resource (see [`Status::part`]).
    #[serde(skip)]
    pub is_part: bool,
    /// The ids that each tag stands for.
    #[serde(skip)]
    pub tags: BTreeMap<String, Vec<String>>,
    /// The unfiltered node list, from which a filtered status takes display names.
    #[serde(skip)]
    pub all_nodes: Vec<Node>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Summary {
    /// `cluster-infrastructure`.
    pub stack: Option<String>,
    pub dc: Option<Dc>,
    pub quorate: bool,
    /// Seconds since 1970.
    pub last_update: i64,
    pub last_change: LastChange,
    pub nodes_configured: usize,
    pub resources_configured: usize,
    pub resources_disabled: usize,
    pub resources_blocked: usize,
    pub stonith_enabled: bool,
    pub symmetric_cluster: bool,
    /// `stop`, `freeze`, `ignore`, `demote` or `suicide`.
    pub no_quorum_policy: &'static str,
    pub maintenance_mode: bool,
    pub stop_all_resources: bool,
    pub stonith_timeout_ms: u64,
    pub priority_fencing_delay_ms: u64,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Dc {
    pub name: String,
    pub id: String,
    pub version: Option<String>,
    /// The online nodes have different feature sets.
    pub mixed_version: bool,
}

#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct LastChange {
    pub time: String,
    pub user: String,
    pub client: String,
    pub origin: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum NodeKind {
    Member,
    Remote,
    Guest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    Green,
    Yellow,
    Red,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "NodeStatus")]
pub struct Node {
    pub name: String,
    pub id: String,
    pub kind: NodeKind,
    pub online: bool,
    pub standby: bool,
    pub standby_onfail: bool,
    pub maintenance: bool,
    pub pending: bool,
    pub unclean: bool,
    pub health: Health,
    pub feature_set: Option<String>,
    pub shutdown: bool,
    pub expected_up: bool,
    pub is_dc: bool,
    /// Ids of the resources active here, in the order the history was read.
    pub resources: Vec<String>,
    /// The container of a guest node.
    pub id_as_resource: Option<String>,
    /// Where the container of a guest node runs.
    pub host: Option<String>,
}

impl Node {
    pub fn is_remote(&self) -> bool {
        self.kind != NodeKind::Member
    }
}

/// A top-level resource.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
#[schemars(rename = "EntryStatus")]
pub enum Entry {
    Resource(Box<Resource>),
    Group(Group),
    Clone(Clone_),
    Bundle(Bundle),
}

/// A node on which a resource is active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Place {
    pub name: String,
    pub id: String,
    pub online: bool,
    /// The node's state is unknown.
    pub unclean: bool,
}

/// A primitive, or one instance of it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "ResourceStatus")]
pub struct Resource {
    /// As printed: without an instance number unless instances are unique.
    pub id: String,
    /// With the instance number, if it is an instance.
    pub instance: String,
    pub agent: String,
    /// Its `description` attribute.
    pub description: Option<String>,
    pub role: &'static str,
    pub target_role: Option<String>,
    pub active: bool,
    /// It has been removed from the configuration, but still has a history.
    pub orphaned: bool,
    pub blocked: bool,
    pub maintenance: bool,
    pub managed: bool,
    pub failed: bool,
    pub failure_ignored: bool,
    /// Disabled by its own `target-role`.
    pub disabled: bool,
    /// `target-role=Unpromoted` prevents its promotion.
    pub capped: bool,
    /// An operation in flight: `Starting`, `Stopping`, `Monitoring`, ...
    pub pending: Option<&'static str>,
    /// The node to which `shutdown-lock` ties it.
    pub locked_to: Option<String>,
    /// It is active on a node that is offline and unclean.
    pub unclean: bool,
    /// Why the last probe says it cannot run, when it is stopped because of that.
    pub probe_failure: Option<String>,
    pub nodes: Vec<Place>,
    /// For an inactive resource, the node on which an operation is pending or to which it is locked.
    #[serde(skip)]
    pub expected_on: Option<Place>,
    /// Not configured by the user: the connection of a guest node, a part of a bundle.
    pub implicit: bool,
    /// The connection of a remote node, active on the node in `nodes`.
    pub connection: bool,
    /// How it is listed if it is an instance of a clone.
    #[serde(skip)]
    pub told: Told,
}

impl Resource {
    /// The node that its line names; `None` if it is active on several.
    pub fn place(&self) -> Option<&Place> {
        match self.nodes.as_slice() {
            [] => self.expected_on.as_ref(),
            [node] => Some(node),
            _ => None,
        }
    }

    /// Whether this is the implicit connection resource of a guest node.
    pub fn is_guest_connection(&self) -> bool {
        self.implicit && self.connection
    }
}

/// How an instance appears in its clone's listing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Told {
    /// It has its own line.
    #[default]
    InFull,
    /// Its node is in the list of nodes for its role.
    On { node: String, promoted: bool },
    /// It is inactive, and not listed.
    Not,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "GroupStatus")]
pub struct Group {
    /// With the instance number, if it is an instance.
    pub id: String,
    /// Its `description` attribute.
    pub description: Option<String>,
    pub managed: bool,
    pub maintenance: bool,
    pub disabled: bool,
    pub members: Vec<Resource>,
    /// Members that are active nowhere.
    pub inactive: usize,
    pub all_active: bool,
    pub any_active: bool,
    /// How it is listed if it is an instance of a clone.
    #[serde(skip)]
    pub told: Told,
}

/// A clone, which may be promotable.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "CloneStatus")]
pub struct Clone_ {
    pub id: String,
    /// The id of what is cloned.
    pub child: String,
    /// Its `description` attribute.
    pub description: Option<String>,
    pub promotable: bool,
    pub unique: bool,
    pub managed: bool,
    pub maintenance: bool,
    pub disabled: bool,
    pub failed: bool,
    pub failure_ignored: bool,
    pub target_role: Option<String>,
    pub instances: Vec<Instance>,
    /// `clone-max`.
    pub max: i32,
    /// The nodes where an instance may run, each with the reason of a failed probe there.
    pub allowed: Vec<(String, Option<String>)>,
    /// The nodes where an instance may run but none does, each with the reason if it is known.
    pub stopped_on: Vec<(String, Option<String>)>,
    pub all_active: bool,
    pub any_active: bool,
}

impl Clone_ {
    /// Whether `target-role` on the clone or on its child limits it to Unpromoted.
    pub(crate) fn is_capped(&self) -> bool {
        let of_instance = || self.instances.first()?.members().first()?.target_role.as_deref();
        let role = self.target_role.as_deref().or_else(of_instance);
        role.and_then(rhapsody_cib::Role::parse) == Some(rhapsody_cib::Role::Unpromoted)
    }
}

/// One instance of a clone: a primitive, or a group of them.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Instance {
    Resource(Box<Resource>),
    Group(Group),
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "BundleStatus")]
pub struct Bundle {
    pub id: String,
    /// `docker` or `podman`.
    pub kind: String,
    pub image: String,
    /// Its `description` attribute.
    pub description: Option<String>,
    pub unique: bool,
    pub managed: bool,
    pub maintenance: bool,
    pub failed: bool,
    pub replicas: Vec<Replica>,
    /// The number of replicas, including those that a filter has removed.
    #[serde(skip)]
    pub count: usize,
    /// The ids of all parts of its replicas, including those that a filter has removed.
    #[serde(skip)]
    pub parts: Vec<String>,
    /// A filter has selected individual parts of the bundle.
    #[serde(skip)]
    pub is_part: bool,
    pub all_active: bool,
    pub any_active: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Replica {
    pub number: u32,
    pub address: Option<String>,
    pub ip: Option<Resource>,
    pub child: Option<Resource>,
    /// Absent only if a filter has removed it.
    pub container: Option<Resource>,
    pub connection: Option<Resource>,
}

impl Replica {
    /// The replica's primitives: IP address, bundled resource, container and connection.
    pub fn parts(&self) -> impl Iterator<Item = &Resource> {
        [&self.ip, &self.child, &self.container, &self.connection].into_iter().flatten()
    }
}

/// A location constraint with a negative score, for one node.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Ban {
    pub id: String,
    pub resource: String,
    pub node: String,
    /// The constraint's score.
    pub weight: i32,
    pub promoted_only: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct NodeAttributes {
    pub node: String,
    pub attributes: Vec<Attribute>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Attribute {
    pub name: String,
    pub value: String,
    /// For the attribute of a ping resource, its value at full connectivity.
    pub expected: Option<i64>,
    /// The attribute represents a dead link, and is shown even if attributes were not requested.
    #[serde(skip)]
    pub is_dead_link: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct NodeHistory {
    pub node: String,
    pub resources: Vec<ResourceHistory>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ResourceHistory {
    pub id: String,
    pub orphan: bool,
    pub migration_threshold: i32,
    /// 1000000 is INFINITY.
    pub fail_count: i32,
    pub last_failure: Option<i64>,
    pub operations: Vec<OperationHistory>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct OperationHistory {
    pub call: String,
    pub task: String,
    pub rc: i32,
    pub rc_text: &'static str,
    pub interval_ms: u64,
    pub last_rc_change: Option<i64>,
    pub exec_time: Option<String>,
    pub queue_time: Option<String>,
}

/// An entry of "Failed Resource Actions".
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Failure {
    pub op_key: Option<String>,
    pub id: String,
    pub node: String,
    pub rc: i32,
    pub rc_text: &'static str,
    pub exit_reason: String,
    /// The record has an `exit-reason`, which may be empty.
    #[serde(skip)]
    pub has_reason: bool,
    pub call: String,
    /// Execution status: `complete`, `Timed Out`, ...
    pub status: &'static str,
    pub status_code: i32,
    pub last_rc_change: Option<i64>,
    /// The time in the executor's queue, in milliseconds.
    pub queued: String,
    /// The execution time, in milliseconds.
    pub exec: String,
    pub interval_ms: u64,
    pub task: String,
}

impl Failure {
    /// The id of the primitive that failed, without the number of a clone instance.
    pub fn resource(&self) -> &str {
        let key = self.op_key.as_deref().unwrap_or(&self.id);
        let suffix = format!("_{}_{}", self.task, self.interval_ms);
        let id = key.strip_suffix(&suffix).or_else(|| key.strip_suffix("_last_failure_0")).unwrap_or(key);
        id.split(':').next().unwrap_or(id)
    }
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "TicketStatus")]
pub struct Ticket {
    pub id: String,
    pub granted: bool,
    pub standby: bool,
    pub last_granted: Option<i64>,
    /// The ticket's other attributes, as they were written.
    pub attributes: BTreeMap<String, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Warning {
    /// Stable: `NO_STONITH`, `FENCING_OFF`, `NO_QUORUM`, ...
    pub code: &'static str,
    pub text: String,
}

impl Instance {
    /// How the instance appears in its clone's listing.
    pub fn told(&self) -> &Told {
        match self {
            Instance::Resource(rsc) => &rsc.told,
            Instance::Group(group) => &group.told,
        }
    }

    /// The primitive, or those of the group.
    pub fn members(&self) -> &[Resource] {
        match self {
            Instance::Resource(rsc) => std::slice::from_ref(rsc),
            Instance::Group(group) => &group.members,
        }
    }
}

impl Entry {
    pub fn id(&self) -> &str {
        match self {
            Entry::Resource(rsc) => &rsc.id,
            Entry::Group(group) => &group.id,
            Entry::Clone(clone) => &clone.id,
            Entry::Bundle(bundle) => &bundle.id,
        }
    }

    /// Every primitive (and instance of one) at or below this entry.
    pub fn primitives(&self) -> Vec<&Resource> {
        match self {
            Entry::Resource(rsc) => vec![rsc],
            Entry::Group(group) => group.members.iter().collect(),
            Entry::Clone(clone) => clone.instances.iter().flat_map(Instance::members).collect(),
            Entry::Bundle(bundle) => bundle.replicas.iter().flat_map(Replica::parts).collect(),
        }
    }

    /// Whether all of its primitives are active.
    pub fn is_all_active(&self) -> bool {
        match self {
            Entry::Resource(rsc) => rsc.active,
            Entry::Group(group) => group.all_active,
            Entry::Clone(clone) => clone.all_active,
            Entry::Bundle(bundle) => bundle.all_active,
        }
    }
}

impl Status {
    /// The primitives that an id stands for: itself, an instance, or all below a collection.
    pub fn find(&self, id: &str) -> Vec<&Resource> {
        for entry in &self.resources {
            let all = entry.primitives();
            let child = matches!(entry, Entry::Clone(clone) if clone.child == id);
            if entry.id() == id || child {
                return all;
            }
            let named: Vec<&Resource> = all.into_iter().filter(|r| r.id == id || r.instance == id).collect();
            if !named.is_empty() {
                return named;
            }
        }
        Vec::new()
    }
}

impl Summary {
    /// The lines that describe the fencing, symmetry and quorum options.
    pub(crate) fn option_lines(&self) -> impl Iterator<Item = &'static str> + use<> {
        let fencing = if self.stonith_enabled {
            "Fencing of failed nodes enabled"
        } else {
            "Fencing of failed nodes disabled"
        };
        let symmetry = if self.symmetric_cluster { "Cluster is symmetric" } else { "Cluster is asymmetric" };
        let quorum = match self.no_quorum_policy {
            "freeze" => "No quorum policy: Freeze resources",
            "ignore" => "No quorum policy: Ignore",
            "demote" => "No quorum policy: Demote promotable resources and stop all other resources",
            "suicide" => "No quorum policy: Fence nodes in partition",
            _ => "No quorum policy: Stop ALL resources",
        };
        [fencing, symmetry, quorum].into_iter()
    }
}
