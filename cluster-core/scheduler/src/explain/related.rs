//! Traces scores that come from colocated resources, and the bans that those resources pass on.

use super::parts::Term;
use super::{Decision, Origin};
use crate::config::{Config, INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Facts, Source};
use rustc_hash::FxHashSet;

/// The side of an affinity that the other resource is on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Primary,
    Dependent,
}

impl Side {
    fn resource_of(self, affinity: &Affinity) -> ResourceIdx {
        if self == Side::Primary { affinity.primary } else { affinity.dependent }
    }

    /// The primitive's affinities in which the other resource is on this side.
    fn affinities(self, facts: &Facts, primitive: ResourceIdx) -> impl Iterator<Item = &Affinity> {
        let item = facts.item(primitive);
        let indices = if self == Side::Primary { &item.primaries } else { &item.dependents };
        indices.iter().map(|&index| facts.affinity(index))
    }

    /// Returns the primitives and all those reachable through mandatory affinities on this side, the nearest first.
    pub fn reachable(
        self,
        config: &Config,
        facts: &Facts,
        mut primitives: Vec<ResourceIdx>,
    ) -> Vec<ResourceIdx> {
        let mut seen: FxHashSet<ResourceIdx> = primitives.iter().copied().collect();
        let mut next = 0;
        while let Some(&primitive) = primitives.get(next) {
            let others = self.affinities(facts, primitive).filter(|affinity| affinity.binds());
            let others = others.flat_map(|affinity| config.primitives_of(self.resource_of(affinity)));
            primitives.extend(others.filter(|&other| seen.insert(other)));
            next += 1;
        }
        primitives
    }
}

/// An affinity, seen from one of its two resources.
#[derive(Clone, Copy)]
pub(super) struct Relation<'a> {
    affinity: &'a Affinity,
    side: Side,
}

impl Relation<'_> {
    pub fn other(self) -> ResourceIdx {
        self.side.resource_of(self.affinity)
    }
}

impl<'a> Decision<'a> {
    /// The affinity by which `source` changed the score of the primitive on the node.
    pub(super) fn relation(
        &self,
        primitive: ResourceIdx,
        node: NodeIdx,
        source: &Source,
    ) -> Option<Relation<'a>> {
        let find = |side: Side| {
            let affinity =
                side.affinities(self.facts, primitive).find(|affinity| affinity.source == *source)?;
            Some(Relation { affinity, side })
        };
        // A member in the middle of a group has two affinities with the same source: to its predecessor (the primary)
        // and from its successor (the dependent). The primary changes the scores only of nodes that it is not on, so a
        // change on the primary's node must come from the dependent.
        match (find(Side::Primary), find(Side::Dependent)) {
            (Some(primary), Some(dependent)) if self.primary_nodes(primary.affinity).contains(&node) => {
                Some(dependent)
            }
            (primary, dependent) => primary.or(dependent),
        }
    }

    /// The nodes of the primary, in the role that the affinity asks for.
    fn primary_nodes(&self, affinity: &Affinity) -> Vec<NodeIdx> {
        // A mandatory colocation with a group needs its last member. Any other needs only the first.
        let placement_of = |rsc| {
            let mut primitives = self.cluster.config.primitives_of(rsc);
            let member = if affinity.binds() { primitives.last() } else { primitives.next() };
            member.map(|member| self.placement[member])
        };
        let Some(copies) = self.facts.copies(affinity.primary) else {
            return placement_of(affinity.primary).and_then(|placed| placed.node).into_iter().collect();
        };
        let role = self.primary_role(affinity);
        let instances = copies.instances.iter().filter(|instance| {
            role.is_none_or(|role| placement_of(instance.actor).is_some_and(|placed| placed.role == role))
        });
        let mut nodes: Vec<NodeIdx> =
            instances.filter_map(|instance| placement_of(instance.seat)?.node).collect();
        nodes.sort_by_key(|node| node.index());
        nodes.dedup();
        nodes
    }

    /// The role that the affinity requires of its primary, if the primary is promotable.
    fn primary_role(&self, affinity: &Affinity) -> Option<Role> {
        let has_roles = self.facts.copies(affinity.primary).is_some_and(|copies| copies.promotion.is_some());
        affinity.primary_role.filter(|_| has_roles)
    }

    /// Words the contribution of `score` that the relation has made.
    pub(super) fn describe_relation(&self, relation: Relation, score: i32) -> String {
        let (config, affinity) = (&self.cluster.config, relation.affinity);
        let other = self.name(relation.other());
        let source_text = match &affinity.source {
            Source::Colocation(id) => format!(" (colocation constraint '{id}')"),
            Source::Group(group) => format!(" (group '{}')", self.name(*group)),
            Source::Bundle(bundle) => format!(" (bundle '{}')", self.name(*bundle)),
            _ => String::new(),
        };
        let constraint_text = match affinity.score {
            INFINITY.. => "must run with",
            0.. => "prefers to run with",
            _ if affinity.is_mandatory() => "must not run with",
            _ => "prefers not to run with",
        };
        if relation.side == Side::Dependent {
            let preference_text = if (score < 0) == (affinity.score < 0) { "prefers" } else { "avoids" };
            return format!("'{other}' {constraint_text} it and {preference_text} this node{source_text}");
        }
        let nodes: Vec<&str> =
            self.primary_nodes(affinity).into_iter().map(|node| config[node].name.as_str()).collect();
        let location =
            if nodes.is_empty() { "nowhere".to_owned() } else { format!("on {}", nodes.join(", ")) };
        let state =
            self.primary_role(affinity).map_or("placed".to_owned(), |role| role.as_str().to_lowercase());
        format!("it {constraint_text} '{other}', which is {state} {location}{source_text}")
    }

    /// Finds the bans that keep the other resource from the node, through any number of colocations. There are
    /// none unless the relation is a mandatory, positive colocation.
    pub(super) fn origins(&self, relation: Relation, node: NodeIdx) -> Vec<Origin> {
        let config = &self.cluster.config;
        let mut origins: Vec<Origin> = Vec::new();
        if !relation.affinity.binds() {
            return origins;
        }
        let others = config.primitives_of(relation.other()).collect();
        for primitive in relation.side.reachable(config, self.facts, others) {
            if self.placement[primitive].node == Some(node) {
                continue;
            }
            for term in self.terms(primitive, node) {
                // A dependent is placed later, so only its configured preferences can have counted.
                let has_counted = relation.side == Side::Primary || term.stated_for.is_some();
                if !has_counted || !self.is_original_ban(primitive, node, &term) {
                    continue;
                }
                let banned = term.stated_for.unwrap_or(primitive);
                let origin = Origin { resource: self.name(banned), part: self.part(banned, node, &term) };
                if !origins.contains(&origin) {
                    origins.push(origin);
                }
            }
        }
        origins
    }

    /// Whether the term keeps the primitive from the node by itself, and not by passing on another resource's ban.
    ///
    /// A finite negative term counts too if the primitive's total on the node is negative and it is placed nowhere. The
    /// instance limit of a clone never counts.
    fn is_original_ban(&self, primitive: ResourceIdx, node: NodeIdx, term: &Term) -> bool {
        let is_excluded = self.placement.score(primitive, node).is_some_and(|score| score < 0);
        let is_unplaced = is_excluded && self.placement[primitive].node.is_none();
        let is_ban = term.score <= -INFINITY || (term.score < 0 && is_unplaced);
        let is_passed_on =
            self.relation(primitive, node, term.source).is_some_and(|next| next.affinity.binds());
        is_ban && !is_passed_on && *term.source != Source::InstanceLimit
    }
}
