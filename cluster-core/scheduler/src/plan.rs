//! From a placement to the actions that reach it: steps, their precedences, and what is left of them.

use crate::config::{Config, NoQuorum, NodeIdx, ResourceIdx, Values};
use crate::graph::Graph;
use crate::lower::Facts;
use crate::observe::Observed;
use crate::place::Placement;
use crate::precedence::Precedence;
use crate::resolve::Resolution;
use crate::steps::Steps;
use crate::{Cluster, Input, Issue, graph, precedence, resolve, steps};

/// The results of the stages up to placement, which all later ones read.
#[derive(Clone, Copy)]
pub struct Scene<'a> {
    pub input: &'a Input<'a>,
    pub cluster: &'a Cluster,
    pub config: &'a Config,
    pub observed: &'a Observed,
    pub facts: &'a Facts,
    pub placement: &'a Placement,
}

pub struct Plan {
    /// Everything that might have to be done.
    pub steps: Steps,
    /// Among all of them.
    pub waits: Vec<Precedence>,
    pub resolution: Resolution,
    /// What is done, and in which order.
    pub graph: Graph,
    pub issues: Vec<Issue>,
}

pub fn plan(scene: Scene) -> Plan {
    let (orders, mut issues) = precedence::read_orders(scene.input, scene.cluster);
    let steps = steps::derive(scene, &orders);
    let precedences = precedence::lower(scene, &steps, &orders);
    let resolution = resolve::resolve(&steps, &precedences);
    let graph = graph::select(scene, &steps, &precedences, &resolution);
    issues.extend(graph::cycles(scene, &steps, &precedences, &graph));
    Plan { steps, waits: precedences.waits, resolution, graph, issues }
}

impl<'a> Scene<'a> {
    pub fn new(input: &'a Input, cluster: &'a Cluster, facts: &'a Facts, placement: &'a Placement) -> Self {
        Scene { input, cluster, config: &cluster.config, observed: &cluster.observed, facts, placement }
    }

    /// Where a unit is active; of a group, its first member that is.
    pub fn current(self, rsc: ResourceIdx) -> Option<NodeIdx> {
        let state = &self.observed[rsc];
        let up = || state.active.iter().copied().find(|&node| self.is_up(node));
        let source =
            state.migration.map(|migration| migration.source).filter(|node| state.active.contains(node));
        // A lost node does not hold back what needs no fencing.
        let clean = || if self.config[rsc].needs_fencing() { None } else { up() };
        source.or_else(clean).or(state.active.first().copied())
    }

    /// Where a unit is placed; of a group, its first member that is.
    pub fn target(self, rsc: ResourceIdx) -> Option<NodeIdx> {
        if self.config[rsc].is_unit() {
            return self.placement[rsc].node;
        }
        self.config.units_of(rsc).find_map(|unit| self.placement[unit].node)
    }

    pub fn is_active(self, rsc: ResourceIdx) -> bool {
        !self.observed[rsc].active.is_empty()
    }

    /// Online, and not about to be fenced.
    pub fn is_up(self, node: NodeIdx) -> bool {
        self.observed[node].online && !self.is_unclean(node)
    }

    /// A remote node of which nothing is known yet is spared if its connection can be made.
    pub fn is_unclean(self, node: NodeIdx) -> bool {
        let can_connect = || self.config[node].connection.is_some_and(|unit| self.target(unit).is_some());
        self.observed[node].is_unclean() && !(self.observed[node].unseen && can_connect())
    }

    /// Was the node ever considered for the resource, be it with a score that forbids it?
    pub fn is_candidate(self, rsc: ResourceIdx, node: NodeIdx) -> bool {
        self.placement.score(rsc, node).is_some()
    }

    /// Does nothing hold the unit's start back, neither quorum nor fencing?
    pub fn starts_unconditionally(self, unit: ResourceIdx) -> bool {
        let resource = &self.config[unit];
        let ignores_quorum =
            self.config.settings.no_quorum == NoQuorum::Ignore && resource.meta("requires").is_none();
        let is_plain = !resource.is_fence_device() && resource.connects.is_none();
        !resource.needs_quorum() || (ignores_quorum && is_plain && !resource.needs_fencing())
    }

    pub fn attributes(self, node: Option<NodeIdx>) -> Option<&'a Values> {
        node.map(|node| &self.observed[node].attributes)
    }

    /// Is it known whether the unit is active on the node? Anonymous instances answer for each other.
    pub fn is_known_on(self, unit: ResourceIdx, node: NodeIdx) -> bool {
        if self.observed[unit].is_known_on(node) {
            return true;
        }
        let resource = &self.config[unit];
        let clone = self.config.clone_of(unit).filter(|_| !resource.unique);
        clone.is_some_and(|(clone, _)| {
            let mut units = self.config.units_of(clone);
            units.any(|other| {
                self.config[other].name == resource.name && self.observed[other].is_known_on(node)
            })
        })
    }
}
