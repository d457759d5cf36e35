//! Applies the location of a primary to the scores of its dependent (Pacemaker Explained, "Mandatory Placement",
//! "Advisory Placement", "Clone Constraints", "Promotable Clone Constraints").

use super::Placer;
use super::draft::Draft;
use super::rows::{add, ban};
use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Copies, Instance, Shape};

/// Where a primary has been placed. A clone has one location for each instance.
#[derive(Clone, Copy)]
pub struct PrimaryLocation {
    /// `None` if this instance or member of the primary is to be stopped.
    pub node: Option<NodeIdx>,
    /// The primary's score for the node, but at least 0: an unmanaged primary stays despite a ban, which it does
    /// not pass on.
    score: i32,
}

impl PrimaryLocation {
    /// Whether the location is on this node, or on one with the same value of the colocation's `node-attribute`.
    pub fn is_with(&self, node: NodeIdx, affinity: &Affinity) -> bool {
        self.node.is_some_and(|primary_node| affinity.site(primary_node) == affinity.site(node))
    }
}

/// Whether a colocation may leave its dependent without a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Strength {
    Mandatory,
    /// A change that would leave the dependent no node is not made.
    Advisory,
}

impl Placer<'_> {
    /// Applies one colocation to the scores of its dependent, given where the primary has been placed.
    pub(super) fn follow(&self, draft: &mut Draft, affinity: &Affinity) {
        let Some(locations) = self.locations_to_follow(draft, affinity) else { return };
        if self.is_interleaved(affinity) {
            let primary_role = self.primary_role(affinity);
            // No instance of a plain clone has the role, so there is no partner for an interleaved one to follow.
            let primary_lacks_role = primary_role != affinity.primary_role;
            if primary_lacks_role && locations.iter().any(|location| location.node.is_some()) {
                return;
            }
            let needs_partner =
                affinity.binds() && affinity.dependent_role.is_none() && primary_role.is_none();
            if needs_partner && locations.is_empty() {
                return draft.ban_everywhere(&affinity.source);
            }
        }
        if self.applies_to_placement(draft.primitive, affinity) {
            let strength = if affinity.is_mandatory() { Strength::Mandatory } else { Strength::Advisory };
            self.apply(draft, affinity, &locations, strength);
        } else if self.config.is_promotable(draft.primitive) && self.also_guides_placement(affinity) {
            self.apply(draft, affinity, &locations, Strength::Advisory);
        }
    }

    /// An interleaved instance follows its partner, and any other dependent follows all locations of the primary.
    fn locations_to_follow(&self, draft: &Draft, affinity: &Affinity) -> Option<Vec<PrimaryLocation>> {
        // A mandatory anti-colocation must avoid all instances, not only the partner.
        if let Some(copies) = self.facts.copies(affinity.primary)
            && affinity.primary_role.is_none()
            && self.is_interleaved(affinity)
            && affinity.score > -INFINITY
        {
            return self.partner_locations(draft, affinity, copies);
        }
        self.primary_locations(affinity)
    }

    /// A colocation that names a role of its dependent applies to promotion instead of placement. The role is
    /// ignored if the dependent cannot be promoted and the primary is a clone or bundle.
    fn applies_to_placement(&self, primitive: ResourceIdx, affinity: &Affinity) -> bool {
        if affinity.dependent_role.is_none() {
            return true;
        }
        // The container of a bundle is not promotable itself, but the primitive inside may be.
        let has_roles = self.config.is_promotable(primitive)
            || self.facts.copies(affinity.dependent).is_some_and(|copies| copies.promotion.is_some());
        !has_roles && self.facts.copies(affinity.primary).is_some()
    }

    /// Whether a colocation that applies to promotion also makes the instances prefer the nodes on which they could
    /// be promoted. With a clone as primary, that holds for a colocation below INFINITY with one of its roles, and
    /// for a colocation of INFINITY with any of its instances.
    fn also_guides_placement(&self, affinity: &Affinity) -> bool {
        if self.facts.copies(affinity.primary).is_none() {
            return false;
        }
        match self.primary_role(affinity) {
            Some(_) => !affinity.binds(),
            None => affinity.binds() && !self.is_interleaved(affinity),
        }
    }

    fn apply(
        &self,
        draft: &mut Draft,
        affinity: &Affinity,
        locations: &[PrimaryLocation],
        strength: Strength,
    ) {
        let mut row = draft.row().to_vec();
        if affinity.binds() {
            self.restrict_to_locations(&mut row, affinity, locations);
            self.adopt_scores(draft, &row, affinity, strength);
            return;
        }
        for location in locations {
            row.copy_from_slice(draft.row());
            add_colocation_score(&mut row, affinity, location);
            self.adopt_scores(draft, &row, affinity, strength);
        }
    }

    /// Bans the nodes that are with none of the locations.
    fn restrict_to_locations(&self, row: &mut [i32], affinity: &Affinity, locations: &[PrimaryLocation]) {
        // Among several instances in a role, the dependent prefers the one that has the best score for its node.
        let inherits_score =
            self.primary_role(affinity).is_some() && self.config[affinity.primary].as_clone().is_some();
        for (node, cell) in self.config.node_indices().zip(row) {
            *cell = match locations.iter().find(|location| location.is_with(node, affinity)) {
                Some(location) if inherits_score && location.node == Some(node) => add(*cell, location.score),
                Some(_) => *cell,
                None => ban(*cell),
            };
        }
    }

    /// Replaces the draft's scores by `row`, if `strength` allows that.
    fn adopt_scores(&self, draft: &mut Draft, row: &[i32], affinity: &Affinity, strength: Strength) {
        if strength == Strength::Mandatory || self.has_candidate(row) {
            draft.change(&affinity.source, |scores| scores.copy_from_slice(row));
        }
    }

    /// The colocation's `with-rsc-role`. It is ignored if the primary is a clone that is not promotable.
    pub(super) fn primary_role(&self, affinity: &Affinity) -> Option<Role> {
        let has_roles = self
            .facts
            .copies(affinity.primary)
            .is_none_or(|copies| copies.promotion.is_some() || copies.always_paired);
        affinity.primary_role.filter(|_| has_roles)
    }

    /// Whether the dependent is a clone or bundle each of whose instances follows one instance of the primary.
    pub(super) fn is_interleaved(&self, affinity: &Affinity) -> bool {
        let always_paired = self.facts.copies(affinity.primary).is_some_and(|copies| copies.always_paired);
        self.facts.copies(affinity.dependent).is_some_and(|copies| copies.interleave || always_paired)
    }

    /// Returns the locations of the primary, or `None` if it is not placed yet or the affinity cannot apply.
    pub(super) fn primary_locations(&self, affinity: &Affinity) -> Option<Vec<PrimaryLocation>> {
        let role = self.primary_role(affinity);
        if self.facts.copies(affinity.primary).is_none() {
            return if role.is_some() { None } else { self.locations_of(affinity.primary, affinity) };
        }
        let mut locations = Vec::new();
        for instance in self.rankings.get(&affinity.primary)? {
            let placed = self.placed[self.first_member(instance.actor).index()];
            if role.is_some() && Some(placed?.role) != role {
                continue;
            }
            if self.config[instance.seat].is_removed() && self.node_of_any(instance.seat).is_none() {
                continue;
            }
            if affinity.binds() && self.is_blocked(instance) {
                continue;
            }
            locations.extend(self.locations_of(self.first_member(instance.seat), affinity)?);
        }
        Some(locations)
    }

    /// The locations of a primitive or a group. A colocation of INFINITY with a group needs its last member, and any
    /// other only the first. In a group with `collocated=false` each member counts, and INFINITY cannot apply.
    fn locations_of(&self, rsc: ResourceIdx, affinity: &Affinity) -> Option<Vec<PrimaryLocation>> {
        let primitives = match &self.facts.item(rsc).shape {
            Shape::Members(group) if !group.chained && affinity.binds() => return None,
            Shape::Members(group) if !group.chained => &group.members[..],
            Shape::Members(group) if affinity.binds() => std::slice::from_ref(group.members.last()?),
            Shape::Members(group) => group.members.get(..1)?,
            Shape::Unit | Shape::Copies(_) => std::slice::from_ref(&rsc),
        };
        let location = |&primitive: &ResourceIdx| {
            let node = self.placed[primitive.index()]?.node;
            let score = node.and_then(|node| self.rows.get(self.first_member(rsc), node));
            Some(PrimaryLocation { node, score: score.unwrap_or(0).max(0) })
        };
        primitives.iter().map(location).collect()
    }

    fn is_blocked(&self, instance: &Instance) -> bool {
        self.config.primitives_of(instance.seat).any(|primitive| self.cluster.observed[primitive].blocked)
    }

    /// The location of the one instance of the primary that an interleaved instance follows: the instance on the
    /// dependent's current node, or else on its best node. The list is empty if there is no such instance.
    fn partner_locations(
        &self,
        draft: &Draft,
        affinity: &Affinity,
        copies: &Copies,
    ) -> Option<Vec<PrimaryLocation>> {
        let row = draft.row();
        // The list is read backwards, so that the first of several instances on a node is kept.
        let mut instance_on = vec![None; row.len()];
        for instance in copies.instances.iter().rev() {
            let node = self.placed[self.first_member(instance.seat).index()]?.node;
            if let Some(node) = node.filter(|_| !self.is_blocked(instance)) {
                instance_on[node.index()] = Some(instance.seat);
            }
        }
        let has_instance = |node: NodeIdx| instance_on[node.index()].is_some();
        let partner_node = self
            .current_node(draft.primitive)
            .filter(|&node| has_instance(node) && row[node.index()] >= 0)
            .or_else(|| self.best_node(row, has_instance));
        match partner_node.and_then(|node| instance_on[node.index()]) {
            Some(partner) => self.locations_of(partner, affinity),
            None => Some(Vec::new()),
        }
    }
}

/// Adds the score of a colocation below INFINITY on the nodes that are with the location.
fn add_colocation_score(row: &mut [i32], affinity: &Affinity, location: &PrimaryLocation) {
    for (node, cell) in (0..).map(NodeIdx).zip(row) {
        if location.is_with(node, affinity) {
            *cell = add(*cell, affinity.score);
        } else if location.node.is_none() && affinity.score > 0 {
            // A positive colocation with a stopped primary lowers the score of every node.
            *cell = add(*cell, -affinity.score);
        }
    }
}
