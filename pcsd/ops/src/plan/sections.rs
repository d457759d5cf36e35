//! Compares two configurations section by section, and orders the steps: removals and changes first, then creations.

use super::defaults::{self, DefaultsKind};
use super::difference::Difference;
use super::{Request, Section, acls, alerts, constraints, levels, resources, tags};
use crate::configuration::Configuration;
use crate::dto::nvset::Nvset;
use crate::node::attribute::{self, Node};
use crate::property::{self, config::READONLY};
use std::collections::HashSet;

/// Returns the steps that lead from `current` towards `wanted`, and the differences that no step can remove. Sections
/// that `wanted` does not have are left as they are.
pub(crate) fn compare_configurations(current: &Configuration, wanted: &Configuration) -> Difference {
    let mut difference = Difference::default();
    let changes = &mut difference;
    let new_acls = compare_section(changes, &current.acls, &wanted.acls, acls::add_steps);
    let new_constraints =
        compare_section(changes, &current.constraints, &wanted.constraints, constraints::add_steps);
    let new_tags = compare_section(changes, &current.tags, &wanted.tags, |changes, creations, old, new| {
        tags::add_steps(changes, creations, &old.tags, &new.tags, &new_resource_ids(current, wanted))
    });
    let new_levels =
        compare_section(changes, &current.fencing_levels, &wanted.fencing_levels, levels::add_steps);
    let new_alerts = compare_section(changes, &current.alerts, &wanted.alerts, alerts::add_steps);
    compare_section(changes, &current.properties, &wanted.properties, |changes, _, old, new| {
        update_properties(changes, &old.nvsets, &new.nvsets)
    });
    let new_resource_defaults = compare_defaults(changes, DefaultsKind::Resource, current, wanted);
    let new_operation_defaults = compare_defaults(changes, DefaultsKind::Operation, current, wanted);
    compare_section(changes, &current.nodes, &wanted.nodes, |changes, _, old, new| {
        update_nodes(changes, &old.nodes, &new.nodes)
    });
    let new_resources = compare_section(changes, &current.resources, &wanted.resources, resources::add_steps);

    // An object is created after those that it may name: a constraint may name a tag, and a permission anything.
    difference.extend(new_resource_defaults);
    difference.extend(new_operation_defaults);
    difference.extend(new_resources);
    difference.extend(new_levels);
    difference.extend(new_tags);
    difference.extend(new_constraints);
    difference.extend(new_alerts);
    difference.extend(new_acls);
    difference
}

/// Calls `compare(changes, creations, current, wanted)` if the section is wanted, and returns the creations.
fn compare_section<T: Default>(
    changes: &mut Difference,
    current: &Option<T>,
    wanted: &Option<T>,
    compare: impl FnOnce(&mut Difference, &mut Difference, &T, &T),
) -> Difference {
    let mut creations = Difference::default();
    if let Some(wanted) = wanted {
        compare(changes, &mut creations, current.as_ref().unwrap_or(&T::default()), wanted);
    }
    creations
}

/// As [`compare_section`], for one of the two sections of defaults.
fn compare_defaults(
    changes: &mut Difference,
    kind: DefaultsKind,
    current: &Configuration,
    wanted: &Configuration,
) -> Difference {
    let (current, wanted) = match kind {
        DefaultsKind::Resource => (&current.resource_defaults, &wanted.resource_defaults),
        DefaultsKind::Operation => (&current.operation_defaults, &wanted.operation_defaults),
    };
    compare_section(changes, current, wanted, |changes, creations, old, new| {
        defaults::add_steps(changes, creations, kind, old, new)
    })
}

/// Ids of resources that are wanted and do not exist yet.
fn new_resource_ids<'a>(current: &'a Configuration, wanted: &'a Configuration) -> HashSet<&'a String> {
    let existing: HashSet<&String> = current.resources.iter().flat_map(resources::ids).collect();
    wanted.resources.iter().flat_map(resources::ids).filter(|id| !existing.contains(*id)).collect()
}

fn update_properties(changes: &mut Difference, current: &[Nvset], wanted: &[Nvset]) {
    let (current, wanted) = (writable_properties(current), writable_properties(wanted));
    let subject = Section::Properties.existing("");
    changes.update_attributes(&subject, &current, &wanted, |mut cluster_properties| {
        // A property's former name alone would also change the value that is wanted under its current name.
        let also_changed =
            Vec::from_iter(cluster_properties.keys().filter_map(|name| property::set::current_name(name)));
        for pair in wanted.iter().flat_map(|set| &set.nvpairs) {
            if also_changed.contains(&pair.name.as_str()) {
                cluster_properties.insert(pair.name.clone(), pair.value.clone());
            }
        }
        Request::SetProperties(property::set::Request { cluster_properties, ..Default::default() })
    });
}

/// The property sets without the properties that the cluster maintains itself, and without empty sets.
fn writable_properties(sets: &[Nvset]) -> Vec<Nvset> {
    let mut sets = sets.to_vec();
    for set in &mut sets {
        set.nvpairs.retain(|pair| !READONLY.contains(&pair.name.as_str()));
    }
    sets.retain(|set| !set.nvpairs.is_empty());
    sets
}

/// Updates the attributes and the utilization of nodes. A plan neither adds nor removes a node.
fn update_nodes(changes: &mut Difference, current: &[Node], wanted: &[Node]) {
    for node in wanted {
        let subject = Section::Nodes.existing(&node.uname);
        let Some(old) = current.iter().find(|old| old.uname == node.uname) else {
            let reason = format!("there is no {subject}; add it with 'rhapsody cluster node add'");
            changes.refuse(Some(&subject), reason);
            continue;
        };
        let request = |attributes| attribute::Request { name: node.uname.clone(), attributes, force: false };
        changes.update_attributes(&subject, &old.instance_attributes, &node.instance_attributes, |changed| {
            Request::SetNodeAttributes(request(changed))
        });
        changes.update_attributes(&subject, &old.utilization, &node.utilization, |changed| {
            Request::SetNodeUtilization(request(changed))
        });
    }
}
