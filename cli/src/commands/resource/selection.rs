//! Selects the resources that the `config` commands show.

use super::configured;
use crate::failure::Failure;
use rhapsody_ops::dto::resources::{Primitive, Resources};
use rhapsody_ops::resource::check::SERVICE_CHECK;

/// Returns the ids of the fence devices that are in no group, clone or bundle.
pub fn top_level_fence_devices(resources: &Resources) -> Vec<String> {
    let members = member_ids(resources);
    resources
        .primitives
        .iter()
        .filter(|primitive| configured::is_fence_device(primitive) && !members.contains(&primitive.id))
        .map(|primitive| primitive.id.clone())
        .collect()
}

/// Returns the ids of the members of all groups, clones and bundles.
pub fn member_ids(resources: &Resources) -> Vec<String> {
    let in_groups = resources.groups.iter().flat_map(|group| &group.member_ids);
    let in_clones = resources.clones.iter().map(|clone| &clone.member_id);
    let in_bundles = resources.bundles.iter().filter_map(|bundle| bundle.member_id.as_ref());
    in_groups.chain(in_clones).chain(in_bundles).cloned().collect()
}

/// Returns the ids, and after them those of the health checks of these resources and their members.
pub fn with_checks(resources: &Resources, requested_ids: &[String]) -> Vec<String> {
    let mut services = Vec::new();
    requested_ids.iter().for_each(|id| add_with_members(resources, id, &mut services));
    let belongs = |primitive: &&Primitive| {
        let service = primitive.meta_attributes.iter().find_map(|set| set.get("container"));
        primitive.agent_name.to_string() == SERVICE_CHECK
            && service.is_some_and(|service| services.iter().any(|id| id == service))
    };
    let checks = resources.primitives.iter().filter(belongs).map(|check| &check.id);
    requested_ids.iter().chain(checks).cloned().collect()
}

/// Returns the requested resources with their members. Warns of unknown ids, and fails if all are unknown. The
/// messages call a resource `label`.
pub fn select(resources: &Resources, requested_ids: &[String], label: &str) -> Result<Resources, Failure> {
    let mut ids = Vec::new();
    for id in requested_ids {
        if configured::exists(resources, id) {
            add_with_members(resources, id, &mut ids);
        } else {
            let primitives = resources.primitives.iter().map(|primitive| primitive.id.as_str());
            let groups = resources.groups.iter().map(|group| group.id.as_str());
            let clones = resources.clones.iter().map(|clone| clone.id.as_str());
            crate::misspelt::among(id, &Vec::from_iter(primitives.chain(groups).chain(clones)));
            eprintln!("Warning: Unable to find {label} '{id}'");
        }
    }
    if ids.is_empty() {
        return Err(Failure::Message(format!("No {label} found")));
    }
    let primitives = resources.primitives.iter().filter(|primitive| ids.contains(&primitive.id));
    let clones = resources.clones.iter().filter(|clone| ids.contains(&clone.id));
    let groups = resources.groups.iter().filter(|group| ids.contains(&group.id));
    let bundles = resources.bundles.iter().filter(|bundle| ids.contains(&bundle.id));
    Ok(Resources {
        primitives: primitives.cloned().collect(),
        clones: clones.cloned().collect(),
        groups: groups.cloned().collect(),
        bundles: bundles.cloned().collect(),
    })
}

/// Adds `id` and the ids of its direct and indirect members to `ids`.
fn add_with_members(resources: &Resources, id: &str, ids: &mut Vec<String>) {
    if ids.iter().any(|other| other == id) {
        return;
    }
    ids.push(id.to_owned());
    for group in resources.groups.iter().filter(|group| group.id == id) {
        for member in &group.member_ids {
            add_with_members(resources, member, ids);
        }
    }
    for clone in resources.clones.iter().filter(|clone| clone.id == id) {
        add_with_members(resources, &clone.member_id, ids);
    }
    for bundle in resources.bundles.iter().filter(|bundle| bundle.id == id) {
        if let Some(member) = &bundle.member_id {
            add_with_members(resources, member, ids);
        }
    }
}
