//! Reports mandatory colocations that contradict each other.

use super::{Affinity, Source};
use crate::Issue;
use crate::config::{Config, INFINITY, ResourceIdx};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// The limit of reported contradictions. More would not help to find the mistake.
const REPORTED_MAX: usize = 8;

/// For each resource, those that have to be on its node, and the constraint that says so.
type Ties<'a> = FxHashMap<ResourceIdx, Vec<(ResourceIdx, &'a str)>>;

/// Names each constraint that separates two resources which others keep together, and those others.
pub fn find(config: &Config, affinities: &[Affinity]) -> Vec<Issue> {
    // A clone or bundle runs on several nodes, so two resources can both be with it and still be apart.
    let is_single = |rsc| {
        let top = &config[config.outermost(rsc)];
        top.as_clone().is_none() && top.as_bundle().is_none()
    };
    let group_or_self = |rsc: ResourceIdx| {
        let is_colocated = |&parent: &ResourceIdx| config[parent].as_group().is_some_and(|g| g.colocated);
        config[rsc].parent.filter(is_colocated).unwrap_or(rsc)
    };
    let (mut ties, mut separations) = (Ties::default(), Vec::new());
    for affinity in
        affinities.iter().filter(|affinity| is_single(affinity.dependent) && is_single(affinity.primary))
    {
        let Source::Colocation(id) = &affinity.source else { continue };
        let (dependent, primary) = (group_or_self(affinity.dependent), group_or_self(affinity.primary));
        if affinity.score <= -INFINITY {
            separations.push((id.as_str(), affinity));
        } else if affinity.score >= INFINITY && affinity.sites.is_none() {
            ties.entry(dependent).or_default().push((primary, id.as_str()));
            ties.entry(primary).or_default().push((dependent, id.as_str()));
        }
    }
    let describe = |(id, affinity): (&str, &Affinity)| {
        let (from, to) = (group_or_self(affinity.dependent), group_or_self(affinity.primary));
        let chain = if from == to { vec![config[from].id.as_str()] } else { chain(&ties, from, to)? };
        let text = format!(
            "Colocation '{id}' keeps '{}' away from '{}', but they have to be together because of '{}'",
            config[affinity.dependent].id,
            config[affinity.primary].id,
            chain.join("', '")
        );
        Some(Issue::warning(id, text))
    };
    separations.into_iter().filter_map(describe).take(REPORTED_MAX).collect()
}

/// The constraints on a shortest path from one resource to the other.
fn chain<'a>(ties: &Ties<'a>, from: ResourceIdx, to: ResourceIdx) -> Option<Vec<&'a str>> {
    let mut reached_by = FxHashMap::default();
    let mut queue = VecDeque::from([from]);
    while !reached_by.contains_key(&to) {
        let at = queue.pop_front()?;
        for &(next, id) in ties.get(&at)?.iter().filter(|(next, _)| *next != from) {
            reached_by.entry(next).or_insert_with(|| {
                queue.push_back(next);
                (at, id)
            });
        }
    }
    let path = std::iter::successors(reached_by.get(&to), |(before, _)| reached_by.get(before));
    let mut ids: Vec<&str> = path.map(|&(_, id)| id).collect();
    ids.dedup();
    Some(ids)
}
