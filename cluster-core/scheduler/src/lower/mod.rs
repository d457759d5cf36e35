//! Translates the notations of the configuration into the [`Facts`] that placement works with.
//!
//! Each file lowers one notation. Nothing here chooses a node.

mod colocation;
mod contradictions;
mod discovery;
mod facts;
mod hosting;
mod inherit;
mod location;
mod promotion;
pub mod references;
mod shapes;
mod state;
mod ticket;

pub use facts::*;

use crate::config::{Config, INFINITY, NodeIdx, ResourceIdx};
use crate::{Cluster, Input};

/// Collects the facts for placement. `cluster` should be [prepared for planning](Cluster::for_planning).
pub fn placement_facts(input: &Input, cluster: &Cluster) -> Facts {
    input.upgraded(|input| collect(input, cluster))
}

fn collect(input: &Input, cluster: &Cluster) -> Facts {
    let config = &cluster.config;
    let mut issues = Vec::new();
    let locations = location::read(input, cluster, &mut issues);
    let discovery = discovery::modes(config, &locations);

    let mut preferences = hosting::candidates(config);
    preferences.extend(state::health(cluster));
    preferences.extend(locations.iter().flat_map(|location| location::lower(config, location)));
    preferences.extend(state::stickiness(cluster));
    preferences.extend(state::failures(input, cluster));
    preferences.extend(state::locks(cluster));
    preferences.extend(ticket::bans(cluster));
    preferences.extend(discovery::bans(config, &discovery));
    preferences.extend(hosting::bans(cluster));

    let mut affinities = colocation::read(input, cluster, &mut issues);
    issues.extend(contradictions::find(config, &affinities));
    affinities.extend(shapes::affinities(config));
    affinities.extend(hosting::affinities(cluster));

    let mut items: Vec<Item> = config.resource_indices().map(|rsc| shapes::item(cluster, rsc)).collect();
    preferences.extend(promotion::preferences(cluster, &items, &preferences));
    promotion::raise_priorities(&mut items, &preferences);
    inherit::link(cluster, &affinities, &mut items);
    Facts { preferences, affinities, items, discovery, issues }
}

impl Preference {
    fn new(resource: ResourceIdx, scores: NodeScores, effect: Effect, source: Source) -> Preference {
        Preference { resource, stated_for: resource, scores, effect, source }
    }

    /// Copies the preference to the resource and all its descendants.
    fn for_subtree(self, config: &Config) -> impl Iterator<Item = Preference> {
        config.subtree(self.resource).map(move |resource| Preference { resource, ..self.clone() })
    }
}

/// A score of minus infinity for each of the nodes.
fn banned(nodes: impl IntoIterator<Item = NodeIdx>) -> NodeScores {
    nodes.into_iter().map(|node| (node, -INFINITY)).collect()
}
