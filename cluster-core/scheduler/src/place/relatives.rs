//! The resources that a colocation leads to, directly or by way of others, each with its weight.

use super::Placer;
use crate::config::{INFINITY, ResourceIdx};
use crate::lower::Affinity;
use rustc_hash::FxHashSet;

/// A relative counts once for each path that leads to it, and the number of paths can be exponential. Only so
/// many steps are taken besides first visits along mandatory colocations.
const DETOURS_MAX: u32 = 1024;

/// Without this limit, every link of a long chain would read the rest of it.
const NEAR_STEPS_MAX: u32 = 64;

/// The direction in which colocations are followed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Dependents,
    Primaries,
}

/// A resource that a chain of colocations leads to.
#[derive(Clone, Copy)]
pub struct Relative<'a> {
    /// For a group, its first member.
    pub resource: ResourceIdx,
    /// The last link of the path.
    pub affinity: &'a Affinity,
    /// The product of the scores on the path, each as a fraction of INFINITY.
    pub weight: f32,
    depth: usize,
}

/// A depth-first search whose limits hold for all of its walks together.
pub struct Relatives<'a> {
    pub placer: &'a Placer<'a>,
    side: Side,
    steps: u32,
    detours: u32,
}

impl<'a> Relatives<'a> {
    /// A search without a limit on its steps.
    pub fn all(placer: &'a Placer<'a>, side: Side) -> Self {
        Relatives { placer, side, steps: u32::MAX, detours: DETOURS_MAX }
    }

    /// A search that ends after [`NEAR_STEPS_MAX`] steps.
    pub fn near(placer: &'a Placer<'a>, side: Side) -> Self {
        Relatives { steps: NEAR_STEPS_MAX, ..Relatives::all(placer, side) }
    }

    /// The colocations of a resource that carry influence.
    pub fn links(&self, rsc: ResourceIdx) -> impl DoubleEndedIterator<Item = &'a Affinity> + use<'a> {
        let (placer, side, item) = (self.placer, self.side, self.placer.facts.item(rsc));
        let links = if side == Side::Dependents { &item.dependents } else { &item.primaries };
        let links = links.iter().map(|&index| placer.facts.affinity(index));
        links.filter(move |link| side == Side::Primaries || placer.has_influence(link))
    }

    /// Visits the far end of the link, and goes on beyond each relative for which `visit` returns true.
    pub fn walk(&mut self, link: &'a Affinity, mut visit: impl FnMut(Relative<'a>) -> bool) {
        let (mut path, mut on_path, mut seen) = (Vec::new(), FxHashSet::default(), FxHashSet::default());
        let (mut first, mut pending) = (Some(self.relative_across(link, 1.0, 0)), Vec::new());
        while let Some(relative) = first.take().or_else(|| pending.pop()) {
            let Relative { resource, affinity, weight, depth } = relative;
            path.drain(depth..).for_each(|left| _ = on_path.remove(&left));
            let is_in_reach = depth == 0 || self.consume_budget(!seen.insert(resource) || !affinity.binds());
            if !is_in_reach || on_path.contains(&resource) || !visit(relative) {
                continue;
            }
            let before = pending.len();
            pending
                .extend(self.links(resource).rev().map(|link| self.relative_across(link, weight, depth + 1)));
            if pending.len() > before {
                path.push(resource);
                on_path.insert(resource);
            }
        }
    }

    fn relative_across(&self, affinity: &'a Affinity, weight: f32, depth: usize) -> Relative<'a> {
        let end = if self.side == Side::Dependents { affinity.dependent } else { affinity.primary };
        let weight = weight * (affinity.score as f32 / INFINITY as f32);
        Relative { resource: self.placer.first_member(end), affinity, weight, depth }
    }

    /// Counts one step of the search. Returns false if a limit has been reached.
    fn consume_budget(&mut self, is_detour: bool) -> bool {
        let take = |budget: &mut u32| budget.checked_sub(1).map(|left| *budget = left).is_some();
        take(&mut self.steps) && (!is_detour || take(&mut self.detours))
    }
}
