//! Reports mandatory colocations that contradict each other.

use super::{Affinity, Source};
use crate::Issue;
use crate::config::{Config, INFINITY, ResourceIdx};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;
use std::collections::hash_map::Entry;

/// The limit of reported contradictions. More would not help to find the mistake.
const MAX_REPORTED_CONTRADICTIONS: usize = 8;

/// For each resource, those that have to be on its node, and the constraint that says so.
type Ties<'a> = FxHashMap<ResourceIdx, Vec<(ResourceIdx, &'a str)>>;

/// Warns about each constraint that separates two resources which other constraints, or their group, keep together.
pub fn find(config: &Config, affinities: &[Affinity]) -> Vec<Issue> {
    let mut ties = Ties::default();
    let mut separations = Vec::new();
    for affinity in affinities {
        let Source::Colocation(id) = &affinity.source else { continue };
        // A clone or bundle runs on several nodes, so two resources can both be with it and still be apart.
        if has_instances(config, affinity.dependent) || has_instances(config, affinity.primary) {
            continue;
        }
        if affinity.score <= -INFINITY {
            separations.push((id.as_str(), affinity));
        } else if affinity.binds() && affinity.sites.is_none() {
            let dependent = colocated_group_or_self(config, affinity.dependent);
            let primary = colocated_group_or_self(config, affinity.primary);
            ties.entry(dependent).or_default().push((primary, id.as_str()));
            ties.entry(primary).or_default().push((dependent, id.as_str()));
        }
    }
    separations
        .into_iter()
        .filter_map(|(id, separation)| contradiction(config, &ties, id, separation))
        .take(MAX_REPORTED_CONTRADICTIONS)
        .collect()
}

fn has_instances(config: &Config, rsc: ResourceIdx) -> bool {
    let top = &config[config.outermost(rsc)];
    top.as_clone().is_some() || top.as_bundle().is_some()
}

/// The members of a group are on one node, so the group stands for each of them.
fn colocated_group_or_self(config: &Config, rsc: ResourceIdx) -> ResourceIdx {
    let is_colocated = |&parent: &ResourceIdx| config[parent].as_group().is_some_and(|group| group.colocated);
    config[rsc].parent.filter(is_colocated).unwrap_or(rsc)
}

/// The warning for the constraint `id`, if the resources that it separates have to be together.
fn contradiction(config: &Config, ties: &Ties, id: &str, separation: &Affinity) -> Option<Issue> {
    let dependent = colocated_group_or_self(config, separation.dependent);
    let primary = colocated_group_or_self(config, separation.primary);
    let reasons = if dependent == primary {
        vec![config[dependent].id.as_str()]
    } else {
        connecting_constraints(ties, dependent, primary)?
    };
    let text = format!(
        "Colocation '{id}' keeps '{}' away from '{}', but they have to be together because of '{}'",
        config[separation.dependent].id,
        config[separation.primary].id,
        reasons.join("', '")
    );
    Some(Issue::warning(id, text))
}

/// The ids of the constraints on a shortest path between two resources, beginning at `to`.
fn connecting_constraints<'a>(ties: &Ties<'a>, from: ResourceIdx, to: ResourceIdx) -> Option<Vec<&'a str>> {
    // For each resource that was reached, its predecessor on the path and the constraint between the two.
    let mut reached_by: FxHashMap<ResourceIdx, (ResourceIdx, &'a str)> = FxHashMap::default();
    let mut queue = VecDeque::from([from]);
    while !reached_by.contains_key(&to) {
        let current = queue.pop_front()?;
        for &(next, id) in ties.get(&current)?.iter().filter(|(next, _)| *next != from) {
            if let Entry::Vacant(entry) = reached_by.entry(next) {
                entry.insert((current, id));
                queue.push_back(next);
            }
        }
    }
    let path = std::iter::successors(reached_by.get(&to), |(predecessor, _)| reached_by.get(predecessor));
    let mut ids: Vec<&str> = path.map(|&(_, id)| id).collect();
    ids.dedup();
    Some(ids)
}
