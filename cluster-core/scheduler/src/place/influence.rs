//! What dependents want counts for their primary (Pacemaker Explained, "Colocation Influence").
//!
//! The scores of a dependent are added in the proportion of the colocation's score to infinity, then those
//! of its own dependents, and so on. A dependent that would leave the primary no node is left out with all
//! that depend on it.

use super::Board;
use super::rows::{ABSENT, add};
use crate::config::{INFINITY, NodeIdx, ResourceIdx};
use crate::lower::{Affinity, AffinityIdx, Source};
use rustc_hash::FxHashSet;

/// A dependent counts once for each way that leads to it, and the number of ways can be exponential. Only so
/// many steps are taken beyond direct dependents and first visits along mandatory colocations.
const DETOURS_MAX: u32 = 1024;

/// Dependents cannot move a unit that has one node left. Without this limit on reading them all the same,
/// every link of a chain would read the rest of it.
const SETTLED_STEPS_MAX: u32 = 64;

/// How far dependents may push scores below zero.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Floor {
    /// Without limit: the scores only rank something.
    None,
    /// At least one candidate remains.
    OneNode,
    /// All candidates remain: dependents may sort the nodes of a clone, but take none away.
    EveryNode,
}

pub struct Budget {
    steps: u32,
    detours: u32,
}

impl Budget {
    pub fn full() -> Budget {
        Budget { steps: u32::MAX, detours: DETOURS_MAX }
    }

    /// Nothing behind the resource that is named.
    pub fn direct() -> Budget {
        Budget { steps: 0, detours: 0 }
    }

    /// For a rough idea, where it is asked of every resource.
    pub fn shallow() -> Budget {
        Budget { steps: SETTLED_STEPS_MAX, ..Budget::full() }
    }
}

impl Board<'_> {
    pub(super) fn weigh_dependents(&mut self, unit: ResourceIdx, mandatory: bool) {
        let mut row = self.rows[unit].to_vec();
        let mut open = row.iter().filter(|&&score| score > -INFINITY);
        let is_settled = open.next().is_none_or(|&only| only >= 0) && open.next().is_none();
        let mut budget = if is_settled { Budget::shallow() } else { Budget::full() };
        for &index in &self.facts.item(unit).dependents {
            let affinity = self.facts.affinity(index);
            if affinity.is_mandatory() == mandatory && self.has_say(affinity) {
                self.weigh(&mut row, affinity, Floor::OneNode, &mut budget);
                self.set_row(unit, &row, &affinity.source);
            }
        }
    }

    /// Adds the scores of the primaries, to rank a resource before it follows them.
    pub(super) fn weigh_primaries(
        &self,
        row: &mut [i32],
        rsc: ResourceIdx,
        floor: Floor,
        budget: &mut Budget,
    ) {
        for affinity in self.facts.item(rsc).primaries.iter().map(|&index| self.facts.affinity(index)) {
            self.weigh(row, &Affinity { dependent: affinity.primary, ..affinity.clone() }, floor, budget);
        }
    }

    /// May the dependent influence its primary?
    pub(super) fn has_say(&self, affinity: &Affinity) -> bool {
        let (dependent, observed) = (&self.config[affinity.dependent], &self.cluster.observed);
        // The connection to a replica works from anywhere, and one that can migrate follows for free.
        if dependent.connects.is_some() && matches!(affinity.source, Source::Bundle(_)) {
            return false;
        }
        let is_free =
            dependent.connects.is_some() && dependent.allow_migrate && !observed[affinity.dependent].failed;
        observed[affinity.primary].active.is_empty() || (affinity.influence && !is_free)
    }

    /// Adds the wishes of one dependent, and of those behind it, to a row.
    pub(super) fn weigh(&self, row: &mut [i32], affinity: &Affinity, floor: Floor, budget: &mut Budget) {
        struct Frame<'a> {
            voice: ResourceIdx,
            factor: f32,
            rest: std::slice::Iter<'a, AffinityIdx>,
        }
        if floor == Floor::EveryNode {
            // Only after the whole chain: the stickiness of a later link must not make up for a ban.
            let mut sums = row.to_vec();
            self.weigh(&mut sums, affinity, Floor::OneNode, budget);
            for (cell, sum) in row.iter_mut().zip(sums) {
                *cell = if sum < 0 || *cell < 0 { (*cell).min(1) } else { sum };
            }
            return;
        }
        let mut stack: Vec<Frame> = Vec::new();
        let (mut on_path, mut seen) = (FxHashSet::default(), FxHashSet::default());
        let (mut wishes, mut trial) = (Vec::new(), Vec::new());
        let mut next = Some((affinity, 1.0));
        while let Some((affinity, outer)) = next.take() {
            let voice = self.head(affinity.dependent);
            let factor = outer * (affinity.score as f32 / INFINITY as f32);
            let is_detour = !seen.insert(voice) || !affinity.binds();
            let allowed =
                stack.is_empty() || spend(&mut budget.steps) && (!is_detour || spend(&mut budget.detours));
            if allowed && !on_path.contains(&voice) {
                self.wishes(affinity, &mut wishes);
                self.blend(row, &wishes, affinity, factor, &mut trial);
                if floor == Floor::None || self.has_candidate(&trial) {
                    row.copy_from_slice(&trial);
                    on_path.insert(voice);
                    stack.push(Frame { voice, factor, rest: self.facts.item(voice).dependents.iter() });
                }
            }
            while let Some(frame) = stack.last_mut() {
                let mut rest = frame.rest.by_ref().map(|&index| self.facts.affinity(index));
                if let Some(affinity) = rest.find(|affinity| self.has_say(affinity)) {
                    next = Some((affinity, frame.factor));
                    break;
                }
                on_path.remove(&frame.voice);
                stack.pop();
            }
        }
    }

    /// The scores of the dependent. A group's location is held by its first member, but binds all of them.
    fn wishes(&self, affinity: &Affinity, wishes: &mut Vec<i32>) {
        let voice = self.head(affinity.dependent);
        wishes.clear();
        wishes.extend(&self.rows[voice]);
        let group = self.config[voice].parent.filter(|&parent| {
            matches!(affinity.source, Source::Colocation(_))
                && self.facts.members(parent).is_some_and(|group| group.chained)
                && self.head(parent) != voice
        });
        for (wish, &shared) in wishes.iter_mut().zip(group.map_or(&[][..], |group| &self.rows[group])) {
            *wish = add(*wish, shared);
        }
    }

    fn blend(&self, row: &[i32], wishes: &[i32], affinity: &Affinity, factor: f32, out: &mut Vec<i32>) {
        // For each site, the best that the dependent could get there.
        let usable = |node: usize| if self.usable[node] { wishes[node].max(-INFINITY) } else { -INFINITY };
        let by_site = affinity.sites.as_ref().map(|sites| {
            let mut best = vec![-INFINITY; row.len()];
            for (node, site) in sites.of_node.iter().enumerate() {
                best[site.index()] = best[site.index()].max(usable(node));
            }
            best
        });
        // That a dependent dislikes a node draws an opposed primary there only if the dependent has a single
        // node left, and more so than the primary sticks.
        let is_cornered = factor < 0.0 && wishes.iter().filter(|&&wish| wish >= 0).count() == 1;
        let stickiness = self.config[affinity.primary].stickiness;

        out.clear();
        out.extend(row.iter().enumerate().map(|(node, &cell)| {
            let wish = match &by_site {
                Some(best) => best[affinity.site(NodeIdx(node as u32)).index()],
                None => usable(node),
            };
            let draws = is_cornered && stickiness < -wish;
            if cell == ABSENT || (factor < 0.0 && wish < 0 && !draws) {
                return cell;
            }
            add(cell, scaled(wish, factor))
        }));
    }
}

fn spend(budget: &mut u32) -> bool {
    budget.checked_sub(1).map(|left| *budget = left).is_some()
}

/// However small the factor, a wish is not lost to rounding.
fn scaled(wish: i32, factor: f32) -> i32 {
    match (wish as f32 * factor).round() as i32 {
        0 if wish != 0 => {
            if factor < 0.0 {
                -1
            } else {
                1
            }
        }
        rounded => rounded,
    }
}
