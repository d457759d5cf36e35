//! Colocation constraints and their sets (Pacemaker Explained, "Placing Resources Relative to other
//! Resources", "Colocating Sets of Resources").

use super::references::{self, Set, ignored, unknown};
use super::{Affinity, Sites, Source};
use crate::config::{Config, NODE_NAME_ATTRIBUTE, NodeIdx, ResourceIdx, Role};
use crate::{Cluster, Input, Issue};
use rhapsody_cib::constraints::{self, Colocation};
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// A resource, and the role to which the constraint limits it.
#[derive(Clone, Copy)]
struct ResourceInRole {
    resource: ResourceIdx,
    role: Option<Role>,
}

/// The dependents or the primaries of a constraint without sets.
struct Side {
    members: Vec<ResourceInRole>,
    is_tag_or_template: bool,
}

/// One of the pairs of resources that a constraint expands to.
struct Pair {
    dependent: ResourceInRole,
    primary: ResourceInRole,
    score: i32,
}

impl Pair {
    fn is_self_reference(&self) -> bool {
        self.dependent.resource == self.primary.resource
    }
}

/// Reads all `rsc_colocation` constraints. An invalid one is reported and ignored.
pub fn read(input: &Input, cluster: &Cluster, issues: &mut Vec<Issue>) -> Vec<Affinity> {
    let config = &cluster.config;
    let mut affinities = Vec::new();
    let mut sites_by_attribute: FxHashMap<&str, Arc<Sites>> = FxHashMap::default();
    for colocation in constraints::colocations(input.doc) {
        let id = colocation.id();
        let pairs = pairs(input, cluster, colocation).unwrap_or_else(|reason| {
            issues.push(ignored(id, &reason));
            Vec::new()
        });
        issues.extend(self_reference_warning(config, id, &pairs));
        let attribute = colocation.node_attribute().filter(|&name| name != NODE_NAME_ATTRIBUTE);
        let sites = attribute
            .map(|name| sites_by_attribute.entry(name).or_insert_with(|| sites(cluster, name)).clone());
        let influence = colocation.influence().value();
        let effective_pairs = pairs.into_iter().filter(|pair| pair.score != 0 && !pair.is_self_reference());
        affinities.extend(effective_pairs.map(|Pair { dependent, primary, score }| Affinity {
            dependent: dependent.resource,
            dependent_role: dependent.role,
            primary: primary.resource,
            primary_role: primary.role,
            score,
            sites: sites.clone(),
            influence: influence.unwrap_or(config[dependent.resource].critical),
            source: Source::Colocation(id.into()),
        }));
    }
    affinities
}

fn self_reference_warning(config: &Config, id: &str, pairs: &[Pair]) -> Option<Issue> {
    // Colocating a tag with one of its own members is a common way to keep the tag together, and is no mistake.
    let pair = pairs.iter().find(|pair| pair.is_self_reference() && (pair.score < 0 || pairs.len() == 1))?;
    let name = &config[pair.primary.resource].id;
    let text = format!("Colocation '{id}' places '{name}' relative to itself, which has no effect");
    Some(Issue::warning(id, text))
}

/// Groups the nodes by their value of `node-attribute`, ignoring case. Nodes without a value form one group.
fn sites(cluster: &Cluster, attribute: &str) -> Arc<Sites> {
    let mut first_by_value: FxHashMap<Option<String>, NodeIdx> = FxHashMap::default();
    let of_node = cluster.config.node_indices().map(|node| {
        let value = cluster.observed[node].attr(attribute).map(str::to_ascii_lowercase);
        *first_by_value.entry(value).or_insert(node)
    });
    Arc::new(Sites { attribute: attribute.into(), of_node: of_node.collect() })
}

/// Expands a constraint into pairs. The error is the reason for ignoring it.
fn pairs(input: &Input, cluster: &Cluster, colocation: Colocation) -> Result<Vec<Pair>, String> {
    let parse_score =
        |text: Option<&str>| text.map(|text| references::score(&cluster.config, text)).transpose();
    let score = parse_score(colocation.score())?.unwrap_or(0);
    if !colocation.has_sets() {
        return pairs_without_sets(cluster, colocation, score);
    }
    let sets = references::sets(input, cluster, colocation.element())?;
    let mut pairs = Vec::new();
    for set in &sets {
        pairs.extend(pairs_within_set(input, set, parse_score(set.view(input).score())?.unwrap_or(score)));
    }
    for adjacent in sets.windows(2) {
        pairs.extend(pairs_between_sets(input, &adjacent[0], &adjacent[1], score));
    }
    Ok(pairs)
}

fn pairs_without_sets(cluster: &Cluster, colocation: Colocation, score: i32) -> Result<Vec<Pair>, String> {
    let dependents = read_side(cluster, colocation.dependent())?;
    let primaries = read_side(cluster, colocation.primary())?;
    if dependents.is_tag_or_template && primaries.is_tag_or_template {
        return Err("two tags or templates cannot be colocated".to_owned());
    }
    Ok(product(&dependents.members, &primaries.members, score))
}

fn read_side(cluster: &Cluster, side: constraints::Side) -> Result<Side, String> {
    let id = side.resource().ok_or_else(|| format!("'{}' is missing", side.attribute()))?;
    let role = references::limiting(side.role().value());
    let resources = references::resources(cluster, id).map_err(unknown)?;
    Ok(Side {
        members: resources.into_iter().map(|resource| ResourceInRole { resource, role }).collect(),
        is_tag_or_template: references::resource(cluster, id).is_none(),
    })
}

/// One member represents a sequential set, because the others are already colocated with it.
fn pairs_between_sets(input: &Input, dependent_set: &Set, primary_set: &Set, score: i32) -> Vec<Pair> {
    let mut dependents = members_with_role(input, dependent_set);
    if dependent_set.view(input).is_sequential() {
        dependents.truncate(1);
    }
    let mut primaries = members_with_role(input, primary_set);
    if primary_set.view(input).is_sequential() {
        primaries.drain(..primaries.len().saturating_sub(1));
    }
    product(&dependents, &primaries, score)
}

/// The members of a sequential set form a chain; with a negative score each avoids all before it.
fn pairs_within_set(input: &Input, set: &Set, score: i32) -> Vec<Pair> {
    if !set.view(input).is_sequential() {
        return Vec::new();
    }
    let mut members = members_with_role(input, set);
    if score < 0 {
        let avoids_earlier = |position: usize| product(&[members[position]], &members[..position], score);
        return (0..members.len()).flat_map(avoids_earlier).collect();
    }
    // With `ordering=group`, the default, each member follows the one before it. Otherwise it follows the next one.
    if set.view(input).ordering().is_some_and(|ordering| ordering != "group") {
        members.reverse();
    }
    members.windows(2).map(|adjacent| Pair { dependent: adjacent[1], primary: adjacent[0], score }).collect()
}

fn product(dependents: &[ResourceInRole], primaries: &[ResourceInRole], score: i32) -> Vec<Pair> {
    let with_all = |&dependent| primaries.iter().map(move |&primary| Pair { dependent, primary, score });
    dependents.iter().flat_map(with_all).collect()
}

fn members_with_role(input: &Input, set: &Set) -> Vec<ResourceInRole> {
    let role = references::limiting(set.view(input).role().value());
    set.members.iter().map(|&resource| ResourceInRole { resource, role }).collect()
}
