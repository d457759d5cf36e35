//! Colocation constraints and their sets (Pacemaker Explained, "Placing Resources Relative to other
//! Resources", "Colocating Sets of Resources").

use super::references::{self, Set, ignored, unknown};
use super::{Affinity, Sites, Source};
use crate::config::{NodeIdx, ResourceIdx, Role};
use crate::{Cluster, Input, Issue};
use rhapsody_cib::boolean;
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;
use std::sync::Arc;

type ResourceInRole = (ResourceIdx, Option<Role>);

/// One of the pairs of resources that a constraint expands to.
struct Pair {
    dependent: ResourceInRole,
    primary: ResourceInRole,
    score: i32,
}

/// Reads all `rsc_colocation` constraints. An invalid one is reported and ignored.
pub fn read(input: &Input, cluster: &Cluster, issues: &mut Vec<Issue>) -> Vec<Affinity> {
    let (doc, config) = (input.doc, &cluster.config);
    let mut affinities = Vec::new();
    let mut sites_by_attribute: FxHashMap<&str, Arc<Sites>> = FxHashMap::default();
    for element in input.entries("constraints").filter(|&e| doc.name(e) == "rsc_colocation") {
        let id = doc.attr(element, "id").unwrap_or_default();
        let pairs = pairs(input, cluster, element).unwrap_or_else(|reason| {
            issues.push(ignored(id, &reason));
            Vec::new()
        });
        // Colocating a tag with one of its own members is a common way to keep the tag together, and is no mistake.
        let is_self_reference =
            |pair: &&Pair| pair.dependent.0 == pair.primary.0 && (pair.score < 0 || pairs.len() == 1);
        if let Some(pair) = pairs.iter().find(is_self_reference) {
            let name = &config[pair.primary.0].id;
            let text = format!("Colocation '{id}' places '{name}' relative to itself, which has no effect");
            issues.push(Issue::warning(id, text));
        }
        let attribute = doc.attr(element, "node-attribute").filter(|&name| name != "#uname");
        let sites = attribute
            .map(|name| sites_by_attribute.entry(name).or_insert_with(|| sites(cluster, name)).clone());
        let influence = doc.attr(element, "influence").and_then(boolean::parse);
        let has_effect = |pair: &Pair| pair.score != 0 && pair.dependent.0 != pair.primary.0;
        affinities.extend(pairs.into_iter().filter(has_effect).map(|pair| Affinity {
            dependent: pair.dependent.0,
            dependent_role: pair.dependent.1,
            primary: pair.primary.0,
            primary_role: pair.primary.1,
            score: pair.score,
            sites: sites.clone(),
            influence: influence.unwrap_or(config[pair.dependent.0].critical),
            source: Source::Colocation(id.into()),
        }));
    }
    affinities
}

/// Groups the nodes by their value of `node-attribute`, ignoring case. Nodes without a value form one group.
fn sites(cluster: &Cluster, attribute: &str) -> Arc<Sites> {
    let mut first_with: FxHashMap<Option<String>, NodeIdx> = FxHashMap::default();
    let site = |node: NodeIdx| {
        *first_with.entry(cluster.observed[node].attr(attribute).map(str::to_ascii_lowercase)).or_insert(node)
    };
    Arc::new(Sites {
        attribute: attribute.into(),
        of_node: cluster.config.node_indices().map(site).collect(),
    })
}

fn pairs(input: &Input, cluster: &Cluster, element: Element) -> Result<Vec<Pair>, String> {
    let doc = input.doc;
    let score_of = |element| {
        let parse =
            |text| cluster.config.settings.score(text).ok_or_else(|| format!("'{text}' is not a score"));
        doc.attr(element, "score").map(parse).transpose()
    };
    let score = score_of(element)?.unwrap_or(0);
    let sets = references::sets(input, cluster, element)?;
    if sets.is_empty() {
        return pairs_without_sets(input, cluster, element, score);
    }
    let mut pairs = Vec::new();
    for set in &sets {
        pairs.extend(pairs_within_set(input, set, score_of(set.element)?.unwrap_or(score)));
    }
    for adjacent in sets.windows(2) {
        // One member represents a sequential set, because the others are already colocated with it.
        let (mut dependents, mut primaries) =
            (members_with_role(input, &adjacent[0]), members_with_role(input, &adjacent[1]));
        if is_sequential(input, &adjacent[0]) {
            dependents.truncate(1);
        }
        if is_sequential(input, &adjacent[1]) {
            primaries.drain(..primaries.len().saturating_sub(1));
        }
        pairs.extend(product(&dependents, &primaries, score));
    }
    Ok(pairs)
}

fn pairs_without_sets(
    input: &Input,
    cluster: &Cluster,
    element: Element,
    score: i32,
) -> Result<Vec<Pair>, String> {
    let doc = input.doc;
    let side = |name: &str, role: &str| {
        let id = doc.attr(element, name).ok_or_else(|| format!("'{name}' is missing"))?;
        let role = references::role(doc.attr(element, role));
        let resources = references::resources(cluster, id).map_err(unknown)?;
        let is_list = references::resource(cluster, id).is_none();
        Ok::<_, String>((
            resources.into_iter().map(|rsc| (rsc, role)).collect::<Vec<ResourceInRole>>(),
            is_list,
        ))
    };
    match (side("rsc", "rsc-role")?, side("with-rsc", "with-rsc-role")?) {
        ((_, true), (_, true)) => Err("two tags or templates cannot be colocated".to_owned()),
        ((dependents, _), (primaries, _)) => Ok(product(&dependents, &primaries, score)),
    }
}

/// The members of a sequential set form a chain; with a negative score each avoids all before it.
fn pairs_within_set(input: &Input, set: &Set, score: i32) -> Vec<Pair> {
    if !is_sequential(input, set) {
        return Vec::new();
    }
    let mut members = members_with_role(input, set);
    if score < 0 {
        return (0..members.len()).flat_map(|at| product(&members[at..=at], &members[..at], score)).collect();
    }
    if input.doc.attr(set.element, "ordering").is_some_and(|ordering| ordering != "group") {
        members.reverse();
    }
    members.windows(2).map(|adjacent| Pair { dependent: adjacent[1], primary: adjacent[0], score }).collect()
}

fn product(dependents: &[ResourceInRole], primaries: &[ResourceInRole], score: i32) -> Vec<Pair> {
    let with_all = |&dependent| primaries.iter().map(move |&primary| Pair { dependent, primary, score });
    dependents.iter().flat_map(with_all).collect()
}

fn members_with_role(input: &Input, set: &Set) -> Vec<ResourceInRole> {
    let role = references::role(input.doc.attr(set.element, "role"));
    set.members.iter().map(|&member| (member, role)).collect()
}

fn is_sequential(input: &Input, set: &Set) -> bool {
    input.doc.attr(set.element, "sequential").and_then(boolean::parse).unwrap_or(true)
}
