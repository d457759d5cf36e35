//! Decides which resources must be removed, and adds the steps that delete or dissolve them.

use super::{by_id, is_device};
use crate::cib_elements;
use crate::dto::resources::{Bundle, Primitive, Resources};
use crate::plan::compare::same;
use crate::plan::difference::Difference;
use crate::plan::{Request, Section};
use crate::resource::unclone;
use std::collections::HashSet;

/// Ids of the resources that are not wanted, or must be replaced.
pub fn removed_ids<'a>(current: &'a Resources, wanted: &Resources) -> HashSet<&'a String> {
    let mut removed = HashSet::new();
    let primitives = by_id(&wanted.primitives, |new| &new.id);
    let groups = by_id(&wanted.groups, |new| &new.id);
    let clones = by_id(&wanted.clones, |new| &new.id);
    for old in &current.primitives {
        let stays = primitives.get(&old.id).is_some_and(|new| {
            new.agent_name == old.agent_name && bundle_of(current, &old.id) == bundle_of(wanted, &old.id)
        });
        if !stays {
            removed.insert(&old.id);
        }
    }
    for old in &current.groups {
        // A group is removed with its last member.
        if !groups.contains_key(&old.id) || old.member_ids.iter().all(|member| removed.contains(member)) {
            removed.insert(&old.id);
        }
    }
    for old in &current.clones {
        let stays = clones.get(&old.id).is_some_and(|new| new.member_id == old.member_id);
        if !stays || removed.contains(&old.member_id) {
            removed.insert(&old.id);
        }
    }
    for old in &current.bundles {
        if !wanted.bundles.iter().any(|new| new.id == old.id && same(&fixed_part(new), &fixed_part(old))) {
            removed.insert(&old.id);
            // The bundle's resource is removed with it.
            removed.extend(&old.member_id);
        }
    }
    removed
}

/// The part of a bundle that no step changes in place.
fn fixed_part(bundle: &Bundle) -> Bundle {
    let (meta_attributes, instance_attributes) = (Vec::new(), Vec::new());
    Bundle { meta_attributes, instance_attributes, description: None, member_id: None, ..bundle.clone() }
}

/// The id of the bundle that contains the primitive with this id.
fn bundle_of<'a>(resources: &'a Resources, id: &str) -> Option<&'a str> {
    let bundle = resources.bundles.iter().find(|bundle| bundle.member_id.as_deref() == Some(id));
    bundle.map(|bundle| bundle.id.as_str())
}

/// Adds the steps that remove the `removed` resources. A clone or group is only dissolved if a member stays.
pub fn remove(steps: &mut Difference, current: &Resources, wanted: &Resources, removed: &HashSet<&String>) {
    let collectives = dissolve_collectives(steps, current, removed);
    // Deleting a clone, group or bundle also deletes its members, so the steps do not name those.
    let members = members_of(current, &collectives);
    let (devices, others): (Vec<&Primitive>, Vec<&Primitive>) = current
        .primitives
        .iter()
        .filter(|old| removed.contains(&old.id) && !members.contains(&old.id))
        .partition(|old| is_device(old));
    let outermost = collectives.into_iter().filter(|id| !members.contains(*id));
    let ids: Vec<String> = outermost.chain(others.into_iter().map(|old| &old.id)).cloned().collect();
    if let Some(subject) = ids.first().map(|id| Section::Resources.existing(id)) {
        steps.push(&subject, delete_request(ids));
    }
    if let Some(first) = devices.first() {
        let mut request = delete_request(devices.iter().map(|device| device.id.clone()).collect());
        // The operation refuses to remove the last fence device. Removals run before creations, so that would also
        // stop a plan that replaces the device. Force it if the cluster has a device in the end.
        if wanted.primitives.iter().any(is_device) {
            request = request.forced();
        }
        steps.push(&Section::FenceDevices.existing(&first.id), request);
    }
}

/// Adds the steps that dissolve the `removed` clones and groups of which a member stays. Returns the ids of the other
/// removed clones, groups and bundles, which are to be deleted with their members.
fn dissolve_collectives<'a>(
    steps: &mut Difference,
    current: &'a Resources,
    removed: &HashSet<&String>,
) -> Vec<&'a String> {
    let is_removed = |id: &String| removed.contains(id);
    let groups = by_id(&current.groups, |group| &group.id);
    let mut to_delete: Vec<&String> = Vec::new();
    for clone in current.clones.iter().filter(|old| is_removed(&old.id)) {
        let members = groups.get(&clone.member_id).map(|group| &group.member_ids);
        if is_removed(&clone.member_id) && members.is_none_or(|members| members.iter().all(is_removed)) {
            to_delete.push(&clone.id);
        } else {
            let request = unclone::Request { resource_id: clone.id.clone() };
            steps.push(&Section::Resources.existing(&clone.id), Request::Unclone(request));
        }
    }
    for group in current.groups.iter().filter(|old| is_removed(&old.id)) {
        if group.member_ids.iter().all(is_removed) {
            to_delete.push(&group.id);
        } else {
            // Without resource ids, the request dissolves the whole group.
            let request = unclone::UngroupRequest { group_id: group.id.clone(), resource_ids: Vec::new() };
            steps.push(&Section::Resources.existing(&group.id), Request::Ungroup(request));
        }
    }
    to_delete.extend(current.bundles.iter().map(|old| &old.id).filter(|id| is_removed(id)));
    to_delete
}

/// The ids of the resources inside these clones, groups and bundles, at any depth.
fn members_of<'a>(current: &'a Resources, collectives: &[&String]) -> HashSet<&'a String> {
    let collectives: HashSet<&String> = collectives.iter().copied().collect();
    let clones = current.clones.iter().filter(|clone| collectives.contains(&clone.id));
    let mut members: HashSet<&String> = clones.map(|clone| &clone.member_id).collect();
    for group in &current.groups {
        if collectives.contains(&group.id) || members.contains(&group.id) {
            members.extend(&group.member_ids);
        }
    }
    for bundle in current.bundles.iter().filter(|bundle| collectives.contains(&bundle.id)) {
        members.extend(&bundle.member_id);
    }
    members
}

fn delete_request(ids: Vec<String>) -> Request {
    Request::RemoveResources(cib_elements::Request { ids, ..Default::default() })
}
