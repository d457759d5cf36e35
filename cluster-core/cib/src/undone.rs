//! Finds the changes that a push would undo.
//!
//! A configuration is taken apart into settings. Those that the cluster and its agents write are left out, because no
//! administrator would miss them.

use crate::data_state::{is_agents_node_attribute, is_agents_property, is_drbd_constraint};
use crate::settings::GENERATED;
use crate::{Cib, Element, digest, ids};
use std::collections::{BTreeMap, BTreeSet};

/// The utilization that the agents of guests and `NodeUtilization` keep up to date.
const AGENTS_UTILIZATION: [&str; 3] = ["cpu", "host_memory", "hv_memory"];
/// The elements that mean nothing without their children or further attributes.
const CONTAINERS: [&str; 5] =
    ["cluster_property_set", "instance_attributes", "meta_attributes", "operations", "utilization"];

/// A digest of each setting, by a path that begins with its section. It has no value, since some are secret.
pub type Digests = BTreeMap<String, String>;

/// The settings of a configuration.
#[derive(Default)]
pub struct Settings {
    pub digests: Digests,
    /// The object that has each setting, as a message names it.
    owners: BTreeMap<String, String>,
}

impl Settings {
    pub fn of(cib: &Cib) -> Settings {
        let mut settings = Settings::default();
        for section in cib.configuration().into_iter().flat_map(|top| cib.children(top)) {
            for object in cib.children(section) {
                settings.add(cib, object, cib.name(section), "");
            }
        }
        settings
    }

    fn add(&mut self, cib: &Cib, element: Element, parent_path: &str, parent_owner: &str) {
        if is_written_by_cluster(cib, element) {
            return;
        }
        let tag = cib.name(element);
        let naming: &[&str] = if tag == "nvpair" { &["name", "id-ref"] } else { &["uname", "id", "id-ref"] };
        let label = naming.iter().find_map(|name| cib.attr(element, name)).unwrap_or_default();
        let path = format!("{parent_path}/{tag} {label}");
        let owner = match tag {
            "nvpair" if parent_path.starts_with("crm_config/") => format!("property {label}"),
            "primitive" => format!("resource {label}"),
            _ if parent_owner.is_empty() => format!("{tag} {label}"),
            _ => parent_owner.to_owned(),
        };
        let mut values: Vec<(&str, &str)> = cib.attrs(element).filter(|(name, _)| *name != "id").collect();
        values.sort_unstable();
        if ["group", "resource_set"].contains(&tag) {
            let members = cib.children(element).filter(|it| !CONTAINERS.contains(&cib.name(*it)));
            values.extend(members.filter_map(|it| Some(("", cib.attr(it, "id")?))));
        }
        // A node adds itself when it joins.
        if tag != "node" && !(CONTAINERS.contains(&tag) && values.is_empty()) {
            let text: String = values.iter().flat_map(|(name, value)| [*name, "\0", *value, "\0"]).collect();
            self.digests.insert(path.clone(), digest::md5_hex(text.as_bytes()));
            self.owners.insert(path.clone(), owner.clone());
        }
        for child in cib.children(element) {
            self.add(cib, child, &path, &owner);
        }
    }
}

fn is_written_by_cluster(cib: &Cib, element: Element) -> bool {
    let attribute = |element, name| cib.attr(element, name).unwrap_or_default();
    let (id, name) = (attribute(element, "id"), attribute(element, "name"));
    let Some(parent) = cib.parent(element) else { return false };
    match (cib.name(parent), cib.name(element)) {
        ("constraints", _) => is_drbd_constraint(id) || ids::for_now_by(id).is_some(),
        ("cluster_property_set", "nvpair") => {
            GENERATED.contains(&name) || is_agents_property(attribute(parent, "id"), name)
        }
        ("utilization", "nvpair") => AGENTS_UTILIZATION.contains(&name),
        (_, "nvpair") => {
            is_agents_node_attribute(name)
                && cib.parent(parent).is_some_and(|owner| cib.name(owner) == "node")
        }
        _ => false,
    }
}

/// Whether the setting with this path is in `scope`, which is `configuration` or one of its sections.
pub fn is_in_scope(path: &str, scope: &str) -> bool {
    scope == "configuration" || path.split('/').next() == Some(scope)
}

/// The objects with a setting that has changed between `known` and `present`, and that `new` changes again.
pub fn objects(known: &Digests, present: &Cib, new: &Cib) -> Vec<String> {
    let (present, new) = (Settings::of(present), Settings::of(new));
    let is_undone = |path: &String| {
        let now = present.digests.get(path);
        now != known.get(path) && now != new.digests.get(path)
    };
    let owners = present.owners.iter().chain(&new.owners).filter(|(path, _)| is_undone(path));
    owners.map(|(_, owner)| owner.clone()).collect::<BTreeSet<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests;
