//! Applies the location of a primary to the scores of its dependent (Pacemaker Explained, "Mandatory Placement",
//! "Advisory Placement", "Clone Constraints", "Promotable Clone Constraints").

use super::Placer;
use super::draft::Draft;
use super::rows::{ABSENT, add, ban};
use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Copies, Instance, Shape};

/// One location of a primary.
#[derive(Clone, Copy)]
pub struct PrimaryLocation {
    /// `None`: that part of the primary runs nowhere.
    pub node: Option<NodeIdx>,
    /// The primary's score for the node. An unmanaged primary stays despite a ban, which it does not pass on.
    score: i32,
}

impl Placer<'_> {
    /// Applies one colocation to the scores of its dependent, given where the primary has been placed.
    pub(super) fn follow(&self, draft: &mut Draft, affinity: &Affinity) {
        let primitive = draft.primitive;
        let copies = self.facts.copies(affinity.primary);
        let primary_role = self.primary_role(affinity);
        let primary_locations = match copies {
            // A mandatory anti-colocation must avoid all instances, not only the partner.
            Some(copies)
                if affinity.primary_role.is_none()
                    && self.is_interleaved(affinity)
                    && affinity.score > -INFINITY =>
            {
                self.partner(draft, affinity, copies)
            }
            _ => self.primary_locations(affinity),
        };
        let Some(primary_locations) = primary_locations else { return };
        // No instance of a plain clone has the role, so there is no partner for an interleaved one to follow.
        if primary_role != affinity.primary_role
            && self.is_interleaved(affinity)
            && primary_locations.iter().any(|location| location.node.is_some())
        {
            return;
        }
        if primary_locations.is_empty()
            && affinity.binds()
            && affinity.dependent_role.is_none()
            && self.is_interleaved(affinity)
            && primary_role.is_none()
        {
            return draft.ban_everywhere(&affinity.source);
        }

        if affinity.dependent_role.is_some() {
            // The affinity applies to promotion. For placement, an instance only prefers nodes where promotion is
            // possible.
            let prefers_primary = match (copies, primary_role) {
                (None, _) => false,
                (Some(_), Some(_)) => !affinity.binds(),
                (Some(_), None) => affinity.binds() && !self.is_interleaved(affinity),
            };
            if prefers_primary && self.config.is_promotable(primitive) {
                self.apply(draft, affinity, &primary_locations, false);
            }
            if self.config.is_promotable(primitive) || copies.is_none() || self.is_promoted_inside(affinity) {
                return;
            }
        }
        self.apply(draft, affinity, &primary_locations, affinity.is_mandatory());
    }

    fn is_promoted_inside(&self, affinity: &Affinity) -> bool {
        self.facts.copies(affinity.dependent).is_some_and(|copies| copies.promotion.is_some())
    }

    /// Unless `enforced`, a change that would leave the primitive no node is not made.
    fn apply(
        &self,
        draft: &mut Draft,
        affinity: &Affinity,
        primary_locations: &[PrimaryLocation],
        enforced: bool,
    ) {
        let is_at = |location: &PrimaryLocation, node| {
            location.node.map(|at| affinity.site(at)) == Some(affinity.site(node))
        };
        let mut row = draft.row().to_vec();
        if affinity.binds() {
            // Among instances in a role, the dependent takes the one that is best placed.
            let inherits =
                self.primary_role(affinity).is_some() && self.config[affinity.primary].as_clone().is_some();
            for (node, cell) in self.config.node_indices().zip(&mut row) {
                *cell = match primary_locations.iter().find(|location| is_at(location, node)) {
                    Some(location) if inherits && location.node == Some(node) => add(*cell, location.score),
                    Some(_) => *cell,
                    None => ban(*cell),
                };
            }
            if enforced || self.has_candidate(&row) {
                draft.change(&affinity.source, |scores| scores.copy_from_slice(&row));
            }
            return;
        }
        for location in primary_locations {
            for (node, (cell, &old)) in self.config.node_indices().zip(row.iter_mut().zip(draft.row())) {
                *cell = match location.node {
                    // A positive colocation with a stopped primary lowers the score of every node.
                    None if affinity.score > 0 => add(old, -affinity.score),
                    _ if is_at(location, node) => add(old, affinity.score),
                    _ => old,
                };
            }
            if enforced || self.has_candidate(&row) {
                draft.change(&affinity.source, |scores| scores.copy_from_slice(&row));
            }
        }
    }

    /// A role means nothing for a clone that is not promotable.
    pub(super) fn primary_role(&self, affinity: &Affinity) -> Option<Role> {
        let has_roles = self
            .facts
            .copies(affinity.primary)
            .is_none_or(|copies| copies.promotion.is_some() || copies.always_paired);
        affinity.primary_role.filter(|_| has_roles)
    }

    pub(super) fn is_interleaved(&self, affinity: &Affinity) -> bool {
        let always = self.facts.copies(affinity.primary).is_some_and(|copies| copies.always_paired);
        self.facts.copies(affinity.dependent).is_some_and(|copies| copies.interleave || always)
    }

    /// Returns the locations of the primary, or `None` if it is not placed yet or the affinity cannot apply.
    pub(super) fn primary_locations(&self, affinity: &Affinity) -> Option<Vec<PrimaryLocation>> {
        let role = self.primary_role(affinity);
        if self.facts.copies(affinity.primary).is_none() {
            return if role.is_some() { None } else { self.locations_of(affinity.primary, affinity) };
        }
        let mut primary_locations = Vec::new();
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
            primary_locations.extend(self.locations_of(self.first_member(instance.seat), affinity)?);
        }
        Some(primary_locations)
    }

    /// A mandatory colocation with a group needs its last member. Any other needs only the first.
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

    /// The one instance of the primary that an interleaved instance follows: that on its current node,
    /// else that on the best node for it.
    fn partner(&self, draft: &Draft, affinity: &Affinity, copies: &Copies) -> Option<Vec<PrimaryLocation>> {
        let row = draft.row();
        let mut on_node = vec![None; row.len()];
        for instance in copies.instances.iter().rev() {
            let node = self.placed[self.first_member(instance.seat).index()]?.node;
            if let Some(node) = node.filter(|_| !self.is_blocked(instance)) {
                on_node[node.index()] = Some(instance.seat);
            }
        }
        let partner = match self.current_node(draft.primitive).filter(|node| on_node[node.index()].is_some())
        {
            Some(current) if row[current.index()] >= 0 => Some(current),
            _ => self.best_node(row, |node| on_node[node.index()].is_some() && row[node.index()] != ABSENT),
        };
        match partner.and_then(|node| on_node[node.index()]) {
            Some(seat) => self.locations_of(seat, affinity),
            None => Some(Vec::new()),
        }
    }
}
