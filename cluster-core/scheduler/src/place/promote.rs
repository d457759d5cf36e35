//! Chooses the instances to promote (Pacemaker Explained, "Determining Which Instance is Promoted", "Promotable Clone
//! Constraints").

use super::Placer;
use super::influence::VoteMode;
use super::relatives::{Relatives, Side};
use super::rows::{ABSENT, add};
use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Effect, Instance, Preference, Promotion, Source};
use std::cmp::Reverse;

/// An instance without a promotion score is not promoted, unless a constraint makes up for it.
const NO_SCORE: i32 = -1;

/// A placed instance, with its score for promotion.
struct Candidate {
    instance: Instance,
    node: Option<NodeIdx>,
    /// The node, or in a bundle the host of the container.
    host: Option<NodeIdx>,
    score: i32,
}

impl Placer<'_> {
    /// Ranks the instances of a clone or bundle, and promotes the best ones within `promoted-max` and
    /// `promoted-node-max`.
    pub(super) fn promote(&mut self, owner: ResourceIdx) {
        let Some(copies) = self.facts.copies(owner) else { return };
        let Some(promotion) = &copies.promotion else { return };
        let locations: Vec<&Preference> =
            self.facts.preferences.iter().filter(|preference| preference.effect == Effect::Promote).collect();
        let Some(ranking) = self.rankings.get(&owner) else { return };
        let mut candidates: Vec<Candidate> =
            ranking.iter().map(|&instance| self.candidate(owner, promotion, &locations, instance)).collect();

        // The score of a node counts for each instance on it that is eligible for promotion.
        let mut row = self.rows[promotion.clone].to_vec();
        for candidate in candidates.iter().filter(|candidate| candidate.score >= 0) {
            if let Some(node) = candidate.node {
                row[node.index()] = add(row[node.index()], candidate.score);
            }
        }
        self.weigh_for_promotion(owner, &candidates, &mut row);
        let is_ranked =
            |candidate: &&mut Candidate| candidate.score >= 0 && !self.stays_promoted(candidate.instance);
        for candidate in candidates.iter_mut().filter(is_ranked) {
            let on_node =
                candidate.node.filter(|_| promotion.vetoes.is_empty()).map(|node| row[node.index()]);
            candidate.score = on_node.map_or(-INFINITY, |score| score.max(-INFINITY));
        }

        let observed = &self.cluster.observed;
        candidates
            .sort_by_key(|candidate| Reverse((candidate.score, observed[candidate.instance.actor].role)));
        self.rankings.insert(owner, candidates.iter().map(|candidate| candidate.instance).collect());
        self.rows[promotion.clone].copy_from_slice(&row);
        let mut promoted: Vec<NodeIdx> = Vec::new();
        for candidate in &candidates {
            let actor = candidate.instance.actor;
            let has_room = |node: &NodeIdx| {
                promoted.len() < promotion.max as usize
                    && promoted.iter().filter(|&other| other == node).count() < promotion.node_max as usize
            };
            let chosen = match observed[actor].managed {
                true => candidate.node.filter(has_room).filter(|_| self.is_eligible(candidate)),
                false => candidate.node.filter(|_| observed[actor].role == Role::Promoted),
            };
            promoted.extend(chosen);
            self.report_promotion(actor, candidate.node, candidate.score);
            let may_be_promoted = |primitive: ResourceIdx| {
                (observed[primitive].managed || observed[primitive].role == Role::Promoted)
                    && self.facts.item(primitive).ceiling.is_none()
            };
            let is_promoted = chosen.is_some() && self.config.primitives_of(actor).all(may_be_promoted);
            for primitive in self.config.primitives_of(actor) {
                let Some(placed) = &mut self.placed[primitive.index()] else { continue };
                placed.promotion_score = Some(candidate.score);
                if is_promoted && placed.node.is_some() {
                    placed.role = Role::Promoted;
                }
            }
        }
    }

    fn stays_promoted(&self, instance: Instance) -> bool {
        let state = &self.cluster.observed[self.first_member(instance.actor)];
        !state.managed && state.role == Role::Promoted
    }

    fn is_eligible(&self, candidate: &Candidate) -> bool {
        let is_usable = |node: Option<NodeIdx>| node.is_some_and(|node| self.usable[node.index()]);
        candidate.score >= 0 && is_usable(candidate.node) && candidate.host.is_some()
    }

    fn candidate(
        &self,
        owner: ResourceIdx,
        promotion: &Promotion,
        locations: &[&Preference],
        instance: Instance,
    ) -> Candidate {
        let (node, host) = (self.node_of_any(instance.actor), self.node_of_any(instance.seat));
        let Some(at) = node else { return Candidate { instance, node, host, score: -INFINITY } };

        // A group is promoted as a whole or not at all.
        let cannot_be_promoted = |primitive| {
            let ceiling = &self.facts.item(primitive).ceiling;
            self.node_of(primitive).is_none()
                || matches!(ceiling, Some((_, Source::TargetRole | Source::OnFail)))
        };
        let is_managed = self.cluster.observed[self.first_member(instance.actor)].managed;
        let mut score = if self.stays_promoted(instance) {
            INFINITY
        } else if is_managed && self.config.primitives_of(instance.actor).any(cannot_be_promoted) {
            -INFINITY
        } else {
            self.promotion_score(promotion, instance, at).unwrap_or(NO_SCORE)
        };
        for preference in locations
            .iter()
            .filter(|preference| [promotion.clone, instance.actor].contains(&preference.resource))
        {
            let on_node = preference.scores.iter().filter(|&&(node, _)| node == at);
            score = on_node.fold(score, |sum, &(_, score)| add(sum, score));
        }
        for affinity in self.facts.item(owner).primaries.iter().map(|&index| self.facts.affinity(index)) {
            score = add(score, self.role_affinity(affinity, host).unwrap_or(0));
        }
        Candidate { instance, node, host, score }
    }

    /// The sum of the promotion scores that the instance's agents have set for the node.
    fn promotion_score(&self, promotion: &Promotion, instance: Instance, node: NodeIdx) -> Option<i32> {
        let scores = promotion.attributes.get(&instance.actor)?.iter().filter_map(|attribute| {
            let counts = self.usable[node.index()]
                && self.rows[attribute.unit][node.index()] >= 0
                && attribute.applies(self.cluster, node);
            let holder = match self.config[node].container.filter(|_| attribute.on_host) {
                Some(container) => self.node_of(container)?,
                None => node,
            };
            attribute.read(self.cluster, holder).filter(|_| counts)
        });
        scores.reduce(add)
    }

    /// The score that an affinity of the promoted or unpromoted role adds for an instance on this host.
    fn role_affinity(&self, affinity: &Affinity, host: Option<NodeIdx>) -> Option<i32> {
        let role = affinity.dependent_role?;
        let site = affinity.site(host?);
        let primary_locations = self.primary_locations(affinity)?;
        let together = primary_locations
            .iter()
            .any(|location| location.node.is_some_and(|node| affinity.site(node) == site));
        // Being with any instance of a clone is a condition, and no reason to prefer one node.
        let with_any = self.facts.copies(affinity.primary).is_some()
            && self.primary_role(affinity).is_none()
            && !self.is_interleaved(affinity);
        match (role, together) {
            (Role::Promoted, true) if with_any && affinity.binds() => None,
            (Role::Promoted, true) => Some(affinity.score),
            (Role::Promoted, false) => affinity.binds().then_some(-INFINITY),
            (_, true) => Some(-affinity.score),
            (_, false) => None,
        }
    }

    /// Adds the votes of resources that are colocated with the promoted role. In a bundle, they vote for the hosts.
    fn weigh_for_promotion(&self, owner: ResourceIdx, candidates: &[Candidate], row: &mut [i32]) {
        let nodes_and_hosts = || {
            candidates.iter().filter_map(|candidate| Some((candidate.node?.index(), candidate.host?.index())))
        };
        let in_containers = nodes_and_hosts().any(|(node, host)| node != host);
        let mut by_host = if in_containers { vec![ABSENT; row.len()] } else { row.to_vec() };
        nodes_and_hosts().for_each(|(node, host)| by_host[host] = by_host[host].max(row[node]));
        let before = by_host.clone();

        let mut dependents = Relatives::all(self, Side::Dependents);
        for link in dependents.links(owner).filter(|link| link.primary_role == Some(Role::Promoted)) {
            dependents.add_votes(link, VoteMode::Rank, &mut by_host);
        }
        if !in_containers {
            row.copy_from_slice(&by_host);
            return;
        }
        for (node, host) in nodes_and_hosts().filter(|&(_, host)| before[host] != ABSENT) {
            row[node] = add(row[node], by_host[host] - before[host]).max(row[node].min(1));
        }
    }
}
