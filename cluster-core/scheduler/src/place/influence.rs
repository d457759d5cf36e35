//! What dependents prefer counts for their primary. `docs/internals/scheduler.md` has the rules, under "Influence".
//!
//! Each relative casts a vote: a score for each node, which does not depend on who receives it. A [`Count`] says
//! how votes add up.

use super::Board;
use super::draft::Draft;
use super::relatives::{Relative, Relatives, Side};
use super::rows::add;
use crate::config::{INFINITY, ResourceIdx};
use crate::lower::{Affinity, Source};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Count {
    /// Each node by itself: a vote that would take it below zero is void there.
    PerNode,
    /// Votes may rule out all nodes but one.
    Narrow,
    /// Votes order the nodes and rule out none.
    Rank,
}

/// What [`Count::Rank`] leaves a node that had a positive score and was voted down.
const OUTVOTED: i32 = 1;

impl Count {
    fn add(self, score: i32, vote: i32) -> i32 {
        match (self, add(score, vote)) {
            (Count::PerNode, ..0) => score,
            (Count::Rank, sum) if score < 0 || (score == 0 && sum < 0) => score,
            (_, sum) => sum,
        }
    }
}

impl<'a> Relatives<'a> {
    /// Adds the votes of all relatives beyond one link.
    pub fn poll(&mut self, link: &'a Affinity, count: Count, row: &mut [i32]) {
        let board = self.board;
        let before = if count == Count::Rank { row.to_vec() } else { Vec::new() };
        let mut cells = Vec::new();
        self.walk(link, |relative| {
            board.vote(relative, &mut cells);
            cells.iter_mut().zip(&*row).for_each(|(vote, &score)| *vote = count.add(score, *vote));
            let is_valid = count == Count::PerNode || board.has_candidate(&cells);
            if is_valid {
                row.copy_from_slice(&cells);
            }
            is_valid
        });
        // Only now, so that the stickiness of a later relative cannot make up for the ban of an earlier one.
        for (score, _) in row.iter_mut().zip(before).filter(|(score, before)| **score < 0 && *before >= 0) {
            *score = OUTVOTED;
        }
    }

    pub fn poll_all(mut self, rsc: ResourceIdx, count: Count, row: &mut [i32]) {
        self.links(rsc).for_each(|link| self.poll(link, count, row));
    }
}

impl Board<'_> {
    pub(super) fn weigh_dependents(&self, draft: &mut Draft, mandatory: bool) {
        // No vote can move a unit that has one node left.
        let mut open = draft.row().iter().filter(|&&score| score > -INFINITY);
        let is_settled = open.next().is_none_or(|&only| only >= 0) && open.next().is_none();
        let reach = if is_settled { Relatives::near } else { Relatives::all };
        let mut dependents = reach(self, Side::Dependents);
        for link in dependents.links(draft.unit).filter(|link| link.is_mandatory() == mandatory) {
            draft.change(&link.source, |row| dependents.poll(link, Count::Narrow, row));
        }
    }

    /// Pacemaker Explained, "Colocation Influence".
    pub(super) fn has_influence(&self, link: &Affinity) -> bool {
        let (dependent, observed) = (&self.config[link.dependent], &self.cluster.observed);
        let is_idle = observed[link.primary].active.is_empty();
        match (dependent.connects, &link.source) {
            // The connection to a replica works from anywhere.
            (Some(_), Source::Bundle(_)) => false,
            // One that can migrate follows without an interruption.
            (Some(_), _) if dependent.allow_migrate && !observed[link.dependent].failed => is_idle,
            _ => is_idle || link.influence,
        }
    }

    fn vote(&self, relative: Relative, vote: &mut Vec<i32>) {
        let Relative { affinity, weight, .. } = relative;
        self.own_scores(relative, vote);
        // An opponent's dislike of a node attracts only if the opponent, as a whole, has a single node left.
        let is_cornered =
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
            let abstains = weight < 0.0 && *score < 0 && !(is_cornered && -*score > stickiness);
            *score = match (*score as f32 * weight).round() as i32 {
                _ if abstains => 0,
                0 => weight.signum() as i32,
                scaled => scaled,
            };
        }
    }

    /// A group's location is held by its first member, but binds a later one that a constraint names too.
    fn own_scores(&self, Relative { resource, affinity, .. }: Relative, scores: &mut Vec<i32>) {
        scores.clear();
        scores.extend(&self.rows[resource]);
        if let (Source::Colocation(_), Some(parent)) = (&affinity.source, self.config[resource].parent)
            && self.facts.members(parent).is_some_and(|group| group.chained)
            && self.head(parent) != resource
        {
            scores
                .iter_mut()
                .zip(&self.rows[parent])
                .for_each(|(score, &shared)| *score = add(*score, shared));
        }
    }
}
