//! Promotion scores (Pacemaker Explained, "Determining Which Instance is Promoted").

use super::{Effect, Item, Preference, Promotion, ScoreAttribute, Shape, Source, ticket};
use crate::Cluster;
use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use rhapsody_cib::Score;
use rustc_hash::FxHashMap;
use smol_str::format_smolstr;

/// The promotion facts of a clone; `None` if it is not promotable.
pub fn for_clone(cluster: &Cluster, clone: ResourceIdx) -> Option<Promotion> {
    let config = &cluster.config;
    let limits = config[clone].as_clone().filter(|limits| limits.promotable)?;
    let attribute = |primitive: ResourceIdx| {
        let resource = &config[primitive];
        let recorded_id = cluster.observed[primitive].history_id.as_ref().unwrap_or(&resource.id);
        let ids = [Some(recorded_id), (!resource.unique).then_some(&resource.name)];
        ScoreAttribute {
            unit: primitive,
            names: ids.into_iter().flatten().map(|id| format_smolstr!("master-{id}")).collect(),
            on_host: resource.meta("container-attribute-target") == Some("host"),
        }
    };
    let of_instance =
        |&instance: &ResourceIdx| (instance, config.primitives_of(instance).map(attribute).collect());
    Some(Promotion {
        clone,
        max: limits.promoted_max,
        node_max: limits.promoted_node_max,
        attributes: config[clone].children.iter().map(of_instance).collect(),
        vetoes: ticket::vetoes(cluster, clone),
    })
}

impl ScoreAttribute {
    /// Reads the primitive's promotion score from the attributes of the node.
    pub fn read(&self, cluster: &Cluster, node: NodeIdx) -> Option<i32> {
        let text = self.names.iter().find_map(|name| cluster.observed[node].attr(name))?;
        Some(cluster.config.settings.score(text).unwrap_or(0))
    }

    /// An instance with a history is not drawn to a node by the score that another instance has set there.
    pub fn applies(&self, cluster: &Cluster, node: NodeIdx) -> bool {
        let Cluster { config, observed, .. } = cluster;
        let state = &observed[self.unit];
        let is_new =
            state.active.is_empty() && state.histories.iter().all(|history| history.role == Role::Unknown);
        if is_new || state.active.contains(&node) || state.is_known_on(node) {
            return true;
        }
        let Some((clone, _)) = config.clone_of(self.unit).filter(|_| !config[self.unit].unique) else {
            return false;
        };
        let name = &config[self.unit].name;
        let is_sibling = |&other: &ResourceIdx| config[other].name == *name;
        !observed[node].active.iter().any(is_sibling)
            && config.primitives_of(clone).filter(is_sibling).any(|other| observed[other].is_known_on(node))
    }
}

/// Instances prefer the nodes on which they could be promoted.
pub fn preferences(cluster: &Cluster, items: &[Item], earlier: &[Preference]) -> Vec<Preference> {
    let config = &cluster.config;
    let mut totals: FxHashMap<(ResourceIdx, NodeIdx), Score> = FxHashMap::default();
    for preference in earlier.iter().filter(|preference| {
        preference.effect != Effect::Promote && config.is_promotable(preference.resource)
    }) {
        for &(node, score) in preference.scores.iter().filter(|&&(_, score)| score != 0) {
            *totals.entry((preference.resource, node)).or_default() += Score(score);
        }
    }
    let may_run = |primitive, node| totals.get(&(primitive, node)).is_none_or(|&total| total >= Score::ZERO);
    let mut preferences = Vec::new();
    for item in items {
        let Shape::Copies(copies) = &item.shape else { continue };
        let Some(promotion) = &copies.promotion else { continue };
        for instance in copies.instances.iter().filter(|instance| instance.seat == instance.actor) {
            let Some(attributes) = promotion.attributes.get(&instance.actor) else { continue };
            let on_node = |node: NodeIdx| {
                let counted = attributes.iter().filter(|attribute| may_run(attribute.unit, node));
                let scores = counted.filter_map(|attribute| {
                    attribute.read(cluster, node).filter(|_| attribute.applies(cluster, node))
                });
                let sum = scores.fold(0, i32::saturating_add).min(INFINITY);
                (sum > 0 && (cluster.can_host(node) || config[node].is_remote())).then_some((node, sum))
            };
            let scores = config.node_indices().filter_map(on_node).collect();
            preferences.push(Preference::new(instance.seat, scores, Effect::Adjust, Source::PromotionScore));
        }
    }
    preferences
}

/// The instance with the best promotion score chooses its node first.
pub fn raise_priorities(items: &mut [Item], preferences: &[Preference]) {
    for preference in preferences.iter().filter(|p| p.source == Source::PromotionScore) {
        let priority = &mut items[preference.resource.index()].priority;
        *priority = preference.scores.iter().map(|&(_, score)| score).fold(*priority, i32::max);
    }
}
