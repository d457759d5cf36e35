//! The fencing levels of a configuration.

use rhapsody_cib::Cib;
use rhapsody_ops::stonith::level::Target;

/// A `fencing-level` element.
pub struct Level {
    pub id: String,
    pub target: Target,
    pub index: String,
    pub devices: Vec<String>,
}

/// Returns all levels, sorted by target and then in the order in which they are tried.
pub fn all(cib: &Cib) -> Vec<Level> {
    let section = cib
        .child(cib.root(), "configuration")
        .and_then(|configuration| cib.child(configuration, "fencing-topology"));
    let read = |element| {
        let get = |name| cib.attr(element, name).map(str::to_owned);
        let by_attribute = || Some(Target::Attribute(get("target-attribute")?, get("target-value")?));
        Some(Level {
            id: get("id")?,
            target: get("target")
                .map(Target::Node)
                .or(get("target-pattern").map(Target::Pattern))
                .or_else(by_attribute)?,
            index: get("index")?,
            devices: get("devices")?.split(',').map(str::to_owned).collect(),
        })
    };
    let mut levels: Vec<Level> =
        section.into_iter().flat_map(|section| cib.children(section)).filter_map(read).collect();
    levels.sort_by_cached_key(|level| (level.target_text(), level.index.parse::<u32>().ok()));
    levels
}

impl Level {
    pub fn target_text(&self) -> String {
        match &self.target {
            Target::Node(name) => name.clone(),
            Target::Pattern(pattern) => format!("nodes that match {pattern}"),
            Target::Attribute(name, value) => format!("nodes with {name}={value}"),
        }
    }
}
