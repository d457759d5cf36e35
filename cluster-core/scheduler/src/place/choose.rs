//! Chooses the node of one primitive: the candidate with the lowest [`NodeKey`].
//!
//! `docs/internals/scheduler.md` states the rules, under "Choosing a node".

use super::rows::ABSENT;
use super::turns::Event;
use super::{Placed, Placer};
use crate::config::{INFINITY, NodeIdx, PlacementStrategy, ResourceIdx, Role};
use crate::lower::Source;
use smol_str::SmolStr;
use std::cmp::{Ordering, Reverse};

/// The rank of a node for one primitive. The fields are compared in order, and the lowest key wins.
struct NodeKey<'a> {
    score: Reverse<i32>,
    claim: Claim,
    /// Stands for the node's free capacity, which has no total order and can only be compared in pairs.
    node: NodeIdx,
    /// The number of primitives that are already placed on the node.
    load: u32,
    requires_move: bool,
    name: &'a SmolStr,
}

/// A reason to choose a node over others with the same score, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    /// The node is [`Bias::preferred`].
    Preferred,
    /// The node is [`Bias::sticky`].
    Sticky,
    None,
}

/// The optional parts of [`NodeKey`] that a placement strategy uses.
#[derive(Clone, Copy)]
struct Criteria {
    free_capacity: bool,
    /// Covers `load` and `requires_move`.
    spreading: bool,
}

impl Criteria {
    fn for_strategy(strategy: PlacementStrategy) -> Criteria {
        use PlacementStrategy::{Balanced, Default, Minimal, Utilization};
        match strategy {
            Default | Utilization => Criteria { free_capacity: false, spreading: true },
            Balanced => Criteria { free_capacity: true, spreading: true },
            Minimal => Criteria { free_capacity: false, spreading: false },
        }
    }
}

/// The nodes that win ties for a particular primitive.
#[derive(Clone, Copy, Default)]
struct Bias {
    /// The node that an instance keeps, the target of an unfinished migration, or the node with the most room.
    preferred: Option<NodeIdx>,
    /// The current node, if staying there matters more than the placement strategy.
    sticky: Option<NodeIdx>,
    /// The node on which the primitive is active.
    current: Option<NodeIdx>,
}

impl Bias {
    fn claim(self, node: NodeIdx) -> Claim {
        if self.preferred == Some(node) {
            Claim::Preferred
        } else if self.sticky == Some(node) {
            Claim::Sticky
        } else {
            Claim::None
        }
    }
}

/// The nodes that another load would put before the best one. Among banned nodes, the choice has no effect.
fn tie<'a>(best: &NodeKey<'a>, keys: impl Iterator<Item = NodeKey<'a>>) -> Option<Event> {
    let equals =
        keys.filter(|key| key.node != best.node && (key.score, key.claim) == (best.score, best.claim));
    let wins_at_equal_load =
        |key: &NodeKey<'a>| (key.requires_move, key.name) < (best.requires_move, best.name);
    let rivals: Vec<_> = equals.map(|key| (key.node, u32::from(wins_at_equal_load(&key)))).collect();
    (!rivals.is_empty() && best.score.0 > -INFINITY).then_some(Event::Tie { winner: best.node, rivals })
}

impl Placer<'_> {
    /// Places the primitive. `preferred` wins against other nodes with the same score.
    pub(super) fn choose(&mut self, primitive: ResourceIdx, preferred: Option<NodeIdx>) {
        let state = &self.cluster.observed[primitive];
        let ceiling = self.facts.item(primitive).ceiling.as_ref();
        let stopped_by = ceiling.filter(|(role, _)| *role == Role::Stopped).map(|(_, source)| source);
        self.add_final_bans(primitive, stopped_by);
        if !self.config[primitive].is_removed() {
            self.report_primitive(primitive);
        }
        let node = if !state.managed {
            self.current_node(primitive)
        } else if stopped_by.is_some() {
            None
        } else {
            let migration_target = state.migration.map(|migration| migration.target);
            let roomiest = self.ban_nodes_without_capacity(primitive);
            self.best_candidate(primitive, preferred.or(migration_target).or(roomiest))
        };
        self.assign(primitive, node);
    }

    /// Applies the bans that are added after all colocations, and therefore influence no primary.
    fn add_final_bans(&mut self, primitive: ResourceIdx, stopped_by: Option<&Source>) {
        if let Some(source @ (Source::TargetRole | Source::OnFail | Source::Shutdown)) = stopped_by {
            self.edit_scores(primitive, |_, draft| draft.ban_everywhere(source));
        }
        // A guest inside a remote node is reached from the member that connects to that remote node.
        if self.config[primitive].connects.is_some()
            && let Some(container) = self.config[primitive].container
            && let Some(host) = self.node_of(container)
            && let Some(host_connection) = self.config[host].connection
            && let Some(placed) = self.placed[host_connection.index()]
        {
            self.ban_where(primitive, &Source::Container(container), |node| Some(node) != placed.node);
        }
    }

    fn best_candidate(&self, primitive: ResourceIdx, preferred: Option<NodeIdx>) -> Option<NodeIdx> {
        let (row, current) = (&self.rows[primitive], self.current_node(primitive));
        // The instances of a unique clone are spread at any score (conformance case `rebalance-unique-clones`).
        let is_unique_instance = self.config[primitive].instance.is_some() && self.config[primitive].unique;
        let sticky = current.filter(|node| row[node.index()] > 0 && !is_unique_instance);
        let is_candidate = |node: NodeIdx| self.usable[node.index()] && row[node.index()] >= 0;
        self.lowest_key(row, Bias { preferred, sticky, current }, is_candidate)
    }

    /// Returns the best of the nodes that have a score and pass the filter, regardless of where a primitive is active.
    pub(super) fn best_node(&self, row: &[i32], filter: impl Fn(NodeIdx) -> bool) -> Option<NodeIdx> {
        self.lowest_key(row, Bias::default(), |node| row[node.index()] != ABSENT && filter(node))
    }

    fn lowest_key(&self, row: &[i32], bias: Bias, filter: impl Fn(NodeIdx) -> bool) -> Option<NodeIdx> {
        let criteria = Criteria::for_strategy(self.config.settings.placement);
        let key = |node: NodeIdx| NodeKey {
            score: Reverse(if self.usable[node.index()] { row[node.index()] } else { -INFINITY }),
            claim: bias.claim(node),
            node,
            load: self.load[node.index()],
            requires_move: Some(node) != bias.current,
            name: &self.config[node].name,
        };
        let keys = || self.config.node_indices().filter(|&node| filter(node)).map(&key);
        let best = keys().min_by(|a, b| self.compare_keys(criteria, a, b))?;
        if let Some(events) = &self.events {
            events.borrow_mut().extend(tie(&best, keys()));
        }
        Some(best.node)
    }

    fn compare_keys(&self, criteria: Criteria, a: &NodeKey, b: &NodeKey) -> Ordering {
        let by_capacity =
            || if criteria.free_capacity { self.capacities.compare(b.node, a.node) } else { Ordering::Equal };
        let spreading = |key: &NodeKey| criteria.spreading.then_some((key.load, key.requires_move));
        (a.score, a.claim)
            .cmp(&(b.score, b.claim))
            .then_with(by_capacity)
            .then_with(|| spreading(a).cmp(&spreading(b)))
            .then_with(|| a.name.cmp(b.name))
    }

    /// Records the decision. For a remote connection, this also decides whether its node can run resources.
    fn assign(&mut self, primitive: ResourceIdx, node: Option<NodeIdx>) {
        let state = &self.cluster.observed[primitive];
        let role = match node {
            None => Role::Stopped,
            Some(_) if !self.config.is_promotable(primitive) => Role::Started,
            Some(_) if !state.managed => state.role.max(Role::Unpromoted),
            Some(_) => Role::Unpromoted,
        };
        self.placed[primitive.index()] = Some(Placed { node, role, promotion_score: None });
        if let Some(node) = node {
            self.order.push(primitive);
            self.load[node.index()] += 1;
            if let Some(events) = &mut self.events {
                events.get_mut().push(Event::Placed(node));
            }
            self.capacities.consume(primitive, node);
            self.report_utilization(primitive, node);
        }
        if let Some(remote) = self.config[primitive].connects {
            // A bundle's node stays usable, so that the reason for stopping its instance is the missing connection.
            let is_bundle_node = self.config[remote].reserved_for.is_some();
            self.usable[remote.index()] =
                (node.is_some() || is_bundle_node) && self.cluster.can_host_once_online(remote);
        }
    }
}
