//! `resource-discovery` (Pacemaker Explained, "Location Properties").

use super::location::{self, DiscoveryMode, Location};
use super::{Discovery, Effect, Preference, Source, banned};
use crate::config::Config;

/// Collects the nodes for which location constraints set `resource-discovery` to `never` or `exclusive`.
pub fn modes(config: &Config, locations: &[Location]) -> Discovery {
    let mut discovery = Discovery::default();
    for location in locations.iter().filter(|location| location.discovery != DiscoveryMode::Always) {
        let preferences = location::lower(config, location);
        for preference in preferences.iter().filter(|preference| preference.effect == Effect::Admit) {
            let nodes = preference.scores.iter().map(|&(node, _)| node);
            if location.discovery == DiscoveryMode::Exclusive {
                discovery.exclusive.entry(preference.resource).or_default().extend(nodes);
            } else {
                discovery.never.extend(nodes.map(|node| (preference.resource, node)));
            }
        }
    }
    discovery
}

/// A resource with exclusive discovery runs only where it is probed.
pub fn bans<'a>(config: &'a Config, discovery: &'a Discovery) -> impl Iterator<Item = Preference> + 'a {
    config.resource_indices().filter_map(|resource| {
        let probed = discovery.exclusive.get(&resource)?;
        let others = banned(config.node_indices().filter(|node| !probed.contains(node)));
        Some(Preference::new(resource, others, Effect::Adjust, Source::ExclusiveDiscovery))
    })
}
