//! Adds the preferences of dependents to the scores of their primary. `docs/internals/scheduler.md` has the rules,
//! under "Influence".
//!
//! Each relative casts a vote: a score for each node, which does not depend on the recipient. A [`VoteMode`] says how
//! votes add up.

use super::Placer;
use super::draft::Draft;
use super::relatives::{Relative, Relatives, Side};
use super::rows::add;
use crate::config::{INFINITY, ResourceIdx};
use crate::lower::{Affinity, Source};

/// How the votes of relatives are added to the scores of a resource.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum VoteMode {
    /// Each node by itself: a vote that would take it below zero is void there.
    PerNode,
    /// Votes may rule out all nodes but one.
    Narrow,
    /// Votes order the nodes and rule out none.
    Rank,
}

/// The score that [`VoteMode::Rank`] gives a node whose positive score was voted below zero.
const OUTVOTED: i32 = 1;

impl VoteMode {
    fn add(self, score: i32, vote: i32) -> i32 {
        match (self, add(score, vote)) {
            (VoteMode::PerNode, ..0) => score,
            (VoteMode::Rank, sum) if score < 0 || (score == 0 && sum < 0) => score,
            (_, sum) => sum,
        }
    }
}

impl<'a> Relatives<'a> {
    /// Adds the votes of all relatives beyond one link.
    pub fn add_votes(&mut self, link: &'a Affinity, mode: VoteMode, row: &mut [i32]) {
        let placer = self.placer;
        let before = if mode == VoteMode::Rank { row.to_vec() } else { Vec::new() };
        let mut revised = Vec::new();
        self.walk(link, |relative| {
            placer.vote(relative, &mut revised);
            revised.iter_mut().zip(&*row).for_each(|(vote, &score)| *vote = mode.add(score, *vote));
            let is_valid = mode == VoteMode::PerNode || placer.has_candidate(&revised);
            if is_valid {
                row.copy_from_slice(&revised);
            }
            is_valid
        });
        // This is done last, so that the stickiness of a later relative cannot make up for the ban of an earlier one.
        for (score, _) in row.iter_mut().zip(before).filter(|(score, before)| **score < 0 && *before >= 0) {
            *score = OUTVOTED;
        }
    }

    pub fn add_all_votes(mut self, rsc: ResourceIdx, mode: VoteMode, row: &mut [i32]) {
        self.links(rsc).for_each(|link| self.add_votes(link, mode, row));
    }
}

impl Placer<'_> {
    /// Adds the preferences of either the mandatory or the optional dependents to the draft.
    pub(super) fn weigh_dependents(&self, draft: &mut Draft, mandatory: bool) {
        // No vote can move a primitive that has one node left.
        let mut allowed = draft.row().iter().filter(|&&score| score > -INFINITY);
        let is_settled = allowed.next().is_none_or(|&only| only >= 0) && allowed.next().is_none();
        let search = if is_settled { Relatives::near } else { Relatives::all };
        let mut dependents = search(self, Side::Dependents);
        for link in dependents.links(draft.primitive).filter(|link| link.is_mandatory() == mandatory) {
            draft.change(&link.source, |row| dependents.add_votes(link, VoteMode::Narrow, row));
        }
    }

    /// Pacemaker Explained, "Colocation Influence".
    pub(super) fn has_influence(&self, link: &Affinity) -> bool {
        let (dependent, observed) = (&self.config[link.dependent], &self.cluster.observed);
        let is_idle = observed[link.primary].active.is_empty();
        match (dependent.connects, &link.source) {
            // The connection to a replica works from anywhere.
            (Some(_), Source::Bundle(_)) => false,
            // A connection that can migrate follows without an interruption.
            (Some(_), _) if dependent.allow_migrate && !observed[link.dependent].failed => is_idle,
            _ => is_idle || link.influence,
        }
    }

    /// Writes the relative's score for each node into `vote`, scaled by the weight of its path.
    fn vote(&self, relative: Relative, vote: &mut Vec<i32>) {
        let Relative { affinity, weight, .. } = relative;
        self.own_scores(relative, vote);
        // The negative score of an anti-colocated resource attracts only if that resource has a single node left.
        let has_one_node =
            weight < 0.0 && self.rows[affinity.dependent].iter().filter(|&&score| score >= 0).count() == 1;
        for (score, &usable) in vote.iter_mut().zip(&self.usable) {
            *score = if usable { (*score).max(-INFINITY) } else { -INFINITY };
        }
        if let Some(sites) = &affinity.sites {
            let members = || sites.of_node.iter().map(|site| site.index()).enumerate();
            members().for_each(|(node, site)| vote[site] = vote[site].max(vote[node]));
            members().for_each(|(node, site)| vote[node] = vote[site]);
        }
        // Nearly all colocations are mandatory.
        if weight == 1.0 {
            return;
        }
        let stickiness = self.config[affinity.primary].stickiness;
        for score in vote.iter_mut().filter(|score| **score != 0) {
            let abstains = weight < 0.0 && *score < 0 && !(has_one_node && -*score > stickiness);
            *score = match (*score as f32 * weight).round() as i32 {
                _ if abstains => 0,
                0 => weight.signum() as i32,
                scaled => scaled,
            };
        }
    }

    /// The first member holds a group's location scores. They also apply to a later member that a constraint names.
    fn own_scores(&self, Relative { resource, affinity, .. }: Relative, scores: &mut Vec<i32>) {
        scores.clear();
        scores.extend(&self.rows[resource]);
        if let (Source::Colocation(_), Some(parent)) = (&affinity.source, self.config[resource].parent)
            && self.facts.members(parent).is_some_and(|group| group.chained)
            && self.first_member(parent) != resource
        {
            scores
                .iter_mut()
                .zip(&self.rows[parent])
                .for_each(|(score, &shared)| *score = add(*score, shared));
        }
    }
}
