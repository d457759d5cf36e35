//! State that operators and agents keep in the configuration. A cluster file leaves it alone unless it names it.

use crate::configuration::Configuration;
use crate::dto::nvset::Nvset;
use crate::dto::resources::Resources;
use crate::resource::move_constraints;
use std::collections::HashMap;

/// A location constraint of a ban, a move or a running command.
pub fn is_temporary_constraint(id: &str) -> bool {
    move_constraints::is_ban_or_preference(id) || rhapsody_cib::ids::for_now_by(id).is_some()
}

/// A property set in which agents record their state, such as `redis_replication`.
pub fn is_agents_property_set(id: &str) -> bool {
    id.ends_with("_replication") || id == "SAPHanaSR"
}

/// Matches promotion scores, the replication state of the PostgreSQL and SAP HANA agents, and pcsd's own attributes.
fn is_agents_node_attribute(name: &str) -> bool {
    ["master-", "hana_", "lpa_", "rhapsody-"].iter().any(|prefix| name.starts_with(prefix))
        || name.ends_with("-data-status")
}

/// Removes from `current` the state that `wanted` does not name. Returns a description of each removed item that an
/// operator had set.
pub fn leave_out(current: &mut Configuration, wanted: &Configuration) -> Vec<String> {
    let mut left_out = Vec::new();
    // Removes and records those of the `operator_attributes` that the wanted sets do not have.
    let mut strip = |owner: &str, sets: &mut [Nvset], wanted: &[Nvset], operator_attributes: &[&str]| {
        for set in sets {
            set.nvpairs.retain(|pair| {
                let stays =
                    !operator_attributes.contains(&pair.name.as_str()) || has_attribute(wanted, &pair.name);
                if !stays {
                    left_out.push(format!("{}={} of {owner}", pair.name, pair.value));
                }
                stays
            });
        }
    };
    if let Some(properties) = &mut current.properties {
        properties.nvsets.retain(|set| !is_agents_property_set(&set.id));
        let wanted = wanted.properties.as_ref().map_or(&[][..], |all| &all.nvsets);
        strip("the cluster", &mut properties.nvsets, wanted, &["maintenance-mode"]);
    }
    for node in current.nodes.iter_mut().flat_map(|all| &mut all.nodes) {
        let wanted = wanted.nodes.iter().flat_map(|all| &all.nodes).find(|new| new.uname == node.uname);
        let wanted = wanted.map_or(&[][..], |node| &node.instance_attributes);
        strip(&node.uname, &mut node.instance_attributes, wanted, &["standby", "maintenance"]);
        for set in &mut node.instance_attributes {
            set.nvpairs
                .retain(|pair| !is_agents_node_attribute(&pair.name) || has_attribute(wanted, &pair.name));
        }
    }
    if let Some(resources) = &mut current.resources {
        let no_resources = Resources::default();
        let wanted = wanted.resources.as_ref().unwrap_or(&no_resources);
        macro_rules! strip_meta {
            ($($kind:ident)*) => {$(
                let meta: HashMap<_, _> =
                    wanted.$kind.iter().map(|resource| (&resource.id, &resource.meta_attributes[..])).collect();
                for old in &mut resources.$kind {
                    let wanted = meta.get(&old.id).copied().unwrap_or_default();
                    strip(&old.id, &mut old.meta_attributes, wanted, &["maintenance", "is-managed"]);
                }
            )*};
        }
        strip_meta!(primitives groups clones bundles);
    }
    if let Some(constraints) = &mut current.constraints {
        let wanted = wanted.constraints.as_ref().map_or(&[][..], |all| &all.location);
        constraints.location.retain(|old| {
            let id = &old.attributes.constraint_id;
            let stays =
                !is_temporary_constraint(id) || wanted.iter().any(|new| new.attributes.constraint_id == *id);
            if !stays {
                left_out.push(format!("the constraint {id}"));
            }
            stays
        });
    }
    left_out
}

fn has_attribute(sets: &[Nvset], name: &str) -> bool {
    sets.iter().any(|set| set.get(name).is_some())
}
