//! The configuration as typed data: settings, nodes, and the tree of resources.
//!
//! Templates, defaults and inheritance are resolved here, and clones and bundles are expanded: every instance is an
//! entry of its own. The leaves of the tree are the primitives, including each instance of a cloned one; only they
//! are placed on nodes. Public names call such a leaf a *unit*, which has nothing to do with systemd. The running
//! state is in [`crate::observe`].

mod bundle;
mod clone;
mod definition;
mod expand;
mod meta;
mod node;
mod operation;
mod operation_options;
mod parameters;
mod read;
mod remote;
mod resource;
mod settings;
#[cfg(test)]
mod tests;
mod ticket;

pub use node::{Node, NodeKind, natural_cmp};
pub use operation::{OnFail, Operation, Task};
pub use resource::{
    Agent, Bundle, CloneSet, Definition, Group, Kind, MultipleActive, Origin, Replica, Requires, Resource,
};
pub use rhapsody_cib::{Role, Values};
pub use settings::{HealthStrategy, NoQuorum, PlacementStrategy, Settings};
pub use ticket::{LossPolicy, TicketDependency};

use crate::Issue;
use indexmap::IndexMap;
use rustc_hash::FxHashMap;
use smol_str::SmolStr;
use std::ops::Index;

/// The score that means "must"; its negative means "must not".
pub const INFINITY: i32 = rhapsody_cib::Score::INFINITY.0;

/// The built-in node attribute that holds the node's name.
pub(crate) const NODE_NAME_ATTRIBUTE: &str = "#uname";

/// A position in [`Config::nodes`]. Nodes are numbered in the natural order of their names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeIdx(pub u32);

/// A position in [`Config::resources`]. A parent has a lower one than its children.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ResourceIdx(pub u32);

impl NodeIdx {
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

impl ResourceIdx {
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// The `<configuration>` section of a CIB.
#[derive(Debug, Clone, Default)]
pub struct Config {
    pub settings: Settings,
    pub nodes: Vec<Node>,
    /// Primitives and collections alike. Those that appear only in the status come last.
    pub resources: Vec<Resource>,
    /// Resources without a parent: by descending priority, else as configured; removed ones last.
    pub top: Vec<ResourceIdx>,
    /// The ids that each tag lists.
    pub tags: IndexMap<SmolStr, Vec<SmolStr>>,
    /// The ids of the primitives that use each template.
    pub templates: IndexMap<SmolStr, Vec<SmolStr>>,
    /// `rsc_ticket` constraints, one for each resource.
    pub ticket_dependencies: Vec<TicketDependency>,
    /// A fence device is configured. With fencing enabled, a deleted one counts until its history is gone.
    pub has_fence_device: bool,
    /// Fencing is enabled, and some resource provides or requires unfencing.
    pub unfencing: bool,
    pub issues: Vec<Issue>,
    resource_by_id: FxHashMap<SmolStr, ResourceIdx>,
    /// Maps the id of a cloned resource, which has no entry of its own, to its first instance.
    first_instance: FxHashMap<SmolStr, ResourceIdx>,
    node_by_name: FxHashMap<SmolStr, NodeIdx>,
}

impl Config {
    pub fn node_indices(&self) -> impl DoubleEndedIterator<Item = NodeIdx> + Clone + use<> {
        (0..self.nodes.len() as u32).map(NodeIdx)
    }

    pub fn resource_indices(&self) -> impl DoubleEndedIterator<Item = ResourceIdx> + Clone + use<> {
        (0..self.resources.len() as u32).map(ResourceIdx)
    }

    /// The public name of `primitives`: all primitives and instances of primitives.
    pub fn units(&self) -> impl Iterator<Item = ResourceIdx> {
        self.primitives()
    }

    pub(crate) fn primitives(&self) -> impl Iterator<Item = ResourceIdx> {
        self.resource_indices().filter(|&rsc| self[rsc].is_primitive())
    }

    /// The top-level resources that appear only in the status, the latest first.
    pub(crate) fn removed_top_level(&self) -> impl Iterator<Item = ResourceIdx> {
        self.top.iter().rev().copied().take_while(|&rsc| self[rsc].is_removed())
    }

    /// Finds a node by name, ignoring case.
    pub fn node(&self, name: &str) -> Option<NodeIdx> {
        let lookup = |name: &str| self.node_by_name.get(name).copied();
        lookup(name).or_else(|| lookup(&name.to_ascii_lowercase()))
    }

    /// Finds a resource by its exact id, such as `db`, `db:1` or `db-clone`.
    pub fn resource(&self, id: &str) -> Option<ResourceIdx> {
        self.resource_by_id.get(id).copied()
    }

    /// Like [`Config::resource`], but the id of a cloned resource yields its first instance.
    pub fn resource_or_instance(&self, id: &str) -> Option<ResourceIdx> {
        self.resource(id).or_else(|| self.first_instance.get(id).copied())
    }

    /// The ids that a tag or a template stands for in a constraint.
    pub fn listed_under(&self, id: &str) -> Option<&[SmolStr]> {
        self.templates.get(id).or_else(|| self.tags.get(id)).map(Vec::as_slice)
    }

    /// The resource itself, then its parent, and so on.
    pub fn lineage(&self, rsc: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        std::iter::successors(Some(rsc), |&child| self[child].parent)
    }

    /// The top-level resource that contains this one, or the resource itself.
    pub fn outermost(&self, rsc: ResourceIdx) -> ResourceIdx {
        self.lineage(rsc).last().unwrap_or(rsc)
    }

    /// The clone that this is, or is in. For the primitive of a bundle that is the bundle's inner clone.
    pub fn clone_of(&self, rsc: ResourceIdx) -> Option<(ResourceIdx, &CloneSet)> {
        self.lineage(rsc).find_map(|ancestor| Some((ancestor, self[ancestor].as_clone()?)))
    }

    /// The bundle that this is, or is in.
    pub fn bundle_of(&self, rsc: ResourceIdx) -> Option<(ResourceIdx, &Bundle)> {
        let top = self.outermost(rsc);
        Some((top, self[top].as_bundle()?))
    }

    /// The anonymous clone that contains the primitive, or else the primitive itself.
    pub(crate) fn anonymous_clone_or_self(&self, primitive: ResourceIdx) -> ResourceIdx {
        match self.clone_of(primitive) {
            Some((clone, _)) if !self[primitive].unique => clone,
            _ => primitive,
        }
    }

    /// Whether the resource is a promotable clone or part of one.
    pub fn is_promotable(&self, rsc: ResourceIdx) -> bool {
        self.clone_of(rsc).is_some_and(|(_, clone)| clone.promotable)
    }

    /// The resource and everything below it, parents first.
    pub fn subtree(&self, rsc: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        // The root is not put on the stack, so that the subtree of a primitive needs no allocation.
        let (mut root, mut stack) = (Some(rsc), Vec::new());
        std::iter::from_fn(move || {
            let next = root.take().or_else(|| stack.pop())?;
            stack.extend(self[next].children.iter().rev());
            Some(next)
        })
    }

    /// The public name of `primitives_of`: the primitives at or below a resource, in order.
    pub fn units_of(&self, rsc: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        self.primitives_of(rsc)
    }

    pub(crate) fn primitives_of(&self, rsc: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
        self.subtree(rsc).filter(|&descendant| self[descendant].is_primitive())
    }

    /// Whether fencing is enabled and there is a fence device or a watchdog.
    pub fn can_fence(&self) -> bool {
        self.settings.fencing && (self.has_fence_device || self.settings.have_watchdog)
    }
}

impl Index<NodeIdx> for Config {
    type Output = Node;

    fn index(&self, node: NodeIdx) -> &Node {
        &self.nodes[node.index()]
    }
}

impl Index<ResourceIdx> for Config {
    type Output = Resource;

    fn index(&self, rsc: ResourceIdx) -> &Resource {
        &self.resources[rsc.index()]
    }
}

/// Collects the pairs that have a value.
pub(crate) fn present_values<const N: usize>(pairs: [(&str, Option<&str>); N]) -> Values {
    pairs.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))).collect()
}
