//! The facts from which placement is decided. They replace groups, clones, bundles, sets, tags and tickets.

use crate::Issue;
use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::observe::BanCause;
use rustc_hash::{FxHashMap, FxHashSet};
use smol_str::SmolStr;
use std::sync::Arc;

/// The input of placement: all constraints and options, reduced to scores and colocations.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// In the order in which they add up.
    pub preferences: Vec<Preference>,
    pub affinities: Vec<Affinity>,
    /// One for each resource.
    pub items: Vec<Item>,
    pub discovery: Discovery,
    pub issues: Vec<Issue>,
}

/// A score for each of some nodes. Resources with the same preference share it.
pub type NodeScores = Arc<[(NodeIdx, i32)]>;

/// The scores of a primitive, or of a collection as a whole, for some nodes.
#[derive(Debug, Clone)]
pub struct Preference {
    pub resource: ResourceIdx,
    /// The resource that the source names: `resource`, or a collection that it is in.
    pub stated_for: ResourceIdx,
    pub scores: NodeScores,
    pub effect: Effect,
    pub source: Source,
}

/// How the scores of a [`Preference`] apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The nodes become candidates, and the scores are added.
    Admit,
    /// The scores are added on nodes that are candidates already.
    Adjust,
    /// The scores count for promotion only.
    Promote,
}

/// The element of the CIB, or the rule of the cluster, that a fact comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// Every node is a candidate in a symmetric cluster.
    Symmetry,
    Location {
        id: SmolStr,
        rule: Option<SmolStr>,
    },
    Colocation(SmolStr),
    /// A member is with the one before it.
    Group(ResourceIdx),
    /// The parts of a replica belong together.
    Bundle(ResourceIdx),
    /// The resource runs inside this one.
    Container(ResourceIdx),
    /// Connections, guests and fence devices need a cluster node.
    RemoteNode,
    /// The node of a replica runs the bundle's primitive and nothing else.
    BundleNode,
    ExclusiveDiscovery,
    Stickiness,
    Unmanaged,
    Health,
    /// The fail count has reached `migration-threshold`.
    Threshold {
        count: i32,
        threshold: i32,
    },
    Failure(BanCause),
    /// A failure limits the role (`on-fail=stop` or `demote`).
    OnFail,
    MultipleActive,
    ShutdownLock,
    Ticket(SmolStr),
    TargetRole,
    /// The resource is no longer configured.
    Removed,
    /// The remote node of a connection is shutting down.
    Shutdown,
    StopAll,
    NoQuorum,
    PromotionScore,
    /// The limits of a clone or bundle, and the nodes that are closed to it.
    InstanceLimit,
    Utilization,
}

/// A position in [`Facts::affinities`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct AffinityIdx(pub u32);

/// A colocation between two resources, configured or implied.
#[derive(Debug, Clone)]
pub struct Affinity {
    pub dependent: ResourceIdx,
    pub primary: ResourceIdx,
    /// `Promoted` or `Unpromoted`; `None` for any role.
    pub dependent_role: Option<Role>,
    pub primary_role: Option<Role>,
    pub score: i32,
    /// `None`: together means on the same node.
    pub sites: Option<Arc<Sites>>,
    /// The dependent's preferences count for the primary even while that is active.
    pub influence: bool,
    pub source: Source,
}

/// Nodes with the same value of an attribute count as one place.
#[derive(Debug)]
pub struct Sites {
    pub attribute: SmolStr,
    /// For each node, the first node that has its value.
    pub of_node: Vec<NodeIdx>,
}

/// The facts about one resource that placement needs.
#[derive(Debug, Clone, Default)]
pub struct Item {
    pub shape: Shape,
    /// The affinities by which it is placed: its own and those of its collections, in the order in which they apply.
    pub primaries: Vec<AffinityIdx>,
    /// The affinities whose dependents influence its placement.
    pub dependents: Vec<AffinityIdx>,
    /// The instance with the higher priority is placed first.
    pub priority: i32,
    /// The highest role that it may have, and why.
    pub ceiling: Option<(Role, Source)>,
}

/// How the primitives of a resource are placed.
#[derive(Debug, Clone, Default)]
pub enum Shape {
    /// A primitive, which is placed on one node.
    #[default]
    Unit,
    /// The members are placed in order.
    Members(Box<Members>),
    /// Copies with a limit for each node.
    Copies(Box<Copies>),
}

/// The members of a group, or the instances of a bundle's inner clone.
#[derive(Debug, Clone)]
pub struct Members {
    pub members: Vec<ResourceIdx>,
    /// Each has a mandatory affinity to the one before it.
    pub chained: bool,
}

/// The instances of a clone or the replicas of a bundle, and their limits.
#[derive(Debug, Clone)]
pub struct Copies {
    pub instances: Vec<Instance>,
    pub max: u32,
    pub node_max: u32,
    /// As a dependent, each instance follows one instance of the primary.
    pub interleave: bool,
    /// As a primary, it is followed in that way regardless of the dependent's `interleave`.
    pub always_paired: bool,
    /// Placed after the instances: the other parts of a bundle's replicas.
    pub attendants: Vec<ResourceIdx>,
    pub promotion: Option<Promotion>,
}

/// One instance of a clone, or one replica of a bundle.
#[derive(Debug, Clone, Copy)]
pub struct Instance {
    /// The resource that occupies a slot. Its node is the instance's location for colocations.
    pub seat: ResourceIdx,
    /// The resource that has the role: the same as `seat`, or the primitive inside a bundle's container.
    pub actor: ResourceIdx,
}

/// The limits and score sources for promoting the instances of a clone.
#[derive(Debug, Clone)]
pub struct Promotion {
    /// The clone whose instances are promoted; in a bundle, the inner one.
    pub clone: ResourceIdx,
    pub max: u32,
    pub node_max: u32,
    /// For each actor, the node attributes that hold its promotion score.
    pub attributes: FxHashMap<ResourceIdx, Vec<ScoreAttribute>>,
    /// Tickets that the promoted role needs and does not have.
    pub vetoes: Vec<Source>,
}

/// Where the promotion score of one primitive is found.
#[derive(Debug, Clone)]
pub struct ScoreAttribute {
    /// The primitive whose agent sets the score.
    pub unit: ResourceIdx,
    /// The attribute names. The first one that the node has is used.
    pub names: Vec<SmolStr>,
    /// The attribute is one of the container's host (`container-attribute-target=host`).
    pub on_host: bool,
}

/// The `resource-discovery` modes of each resource that a constraint names, and of its descendants.
#[derive(Debug, Clone, Default)]
pub struct Discovery {
    pub(super) never: FxHashSet<(ResourceIdx, NodeIdx)>,
    pub(super) exclusive: FxHashMap<ResourceIdx, Vec<NodeIdx>>,
}

impl Facts {
    /// Whether the location constraints allow probing the primitive on the node.
    pub fn may_probe(&self, primitive: ResourceIdx, node: NodeIdx) -> bool {
        match self.discovery.exclusive.get(&primitive) {
            Some(nodes) => nodes.contains(&node),
            None => !self.discovery.never.contains(&(primitive, node)),
        }
    }

    /// Whether the primitive is probed only on the nodes that are named for it.
    pub fn has_exclusive_discovery(&self, primitive: ResourceIdx) -> bool {
        self.discovery.exclusive.contains_key(&primitive)
    }

    pub fn item(&self, resource: ResourceIdx) -> &Item {
        &self.items[resource.index()]
    }

    pub fn affinity(&self, index: AffinityIdx) -> &Affinity {
        &self.affinities[index.0 as usize]
    }

    pub fn copies(&self, resource: ResourceIdx) -> Option<&Copies> {
        if let Shape::Copies(copies) = &self.item(resource).shape { Some(copies) } else { None }
    }

    pub fn members(&self, resource: ResourceIdx) -> Option<&Members> {
        if let Shape::Members(members) = &self.item(resource).shape { Some(members) } else { None }
    }
}

impl Affinity {
    pub fn is_mandatory(&self) -> bool {
        self.score.abs() >= INFINITY
    }

    /// The dependent runs only together with the primary.
    pub fn binds(&self) -> bool {
        self.score >= INFINITY
    }

    /// Returns the same node for all nodes that count as one place.
    pub fn site(&self, node: NodeIdx) -> NodeIdx {
        self.sites.as_ref().map_or(node, |sites| sites.of_node[node.index()])
    }
}
