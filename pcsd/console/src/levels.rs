//! The fencing levels of a configuration.

use rhapsody_cib::{Cib, Element};
use rhapsody_ops::stonith::level::Target;

/// A `fencing-level` element.
pub struct Level {
    pub id: String,
    pub target: Target,
    /// The level's number, as written. A target's levels are tried in ascending order.
    pub index: String,
    pub devices: Vec<String>,
}

/// Reads all levels, sorted by target and then in the order in which they are tried.
pub fn read(cib: &Cib) -> Vec<Level> {
    let topology = cib
        .child(cib.root(), "configuration")
        .and_then(|configuration| cib.child(configuration, "fencing-topology"));
    let elements = topology.into_iter().flat_map(|topology| cib.children(topology));
    let mut levels: Vec<Level> = elements.filter_map(|element| Level::parse(cib, element)).collect();
    levels.sort_by_cached_key(|level| (level.target_text(), level.index.parse::<u32>().ok()));
    levels
}

impl Level {
    /// Returns `None` if a required attribute is missing.
    fn parse(cib: &Cib, element: Element) -> Option<Level> {
        let attribute = |name: &str| cib.attr(element, name).map(str::to_owned);
        let target = if let Some(node) = attribute("target") {
            Target::Node(node)
        } else if let Some(pattern) = attribute("target-pattern") {
            Target::Pattern(pattern)
        } else {
            Target::Attribute(attribute("target-attribute")?, attribute("target-value")?)
        };
        Some(Level {
            id: attribute("id")?,
            target,
            index: attribute("index")?,
            devices: attribute("devices")?.split(',').map(str::to_owned).collect(),
        })
    }

    /// Describes the nodes that the level applies to.
    pub fn target_text(&self) -> String {
        match &self.target {
            Target::Node(name) => name.clone(),
            Target::Pattern(pattern) => format!("nodes that match {pattern}"),
            Target::Attribute(name, value) => format!("nodes with {name}={value}"),
        }
    }
}
