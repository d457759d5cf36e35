//! The steps for resources. Values change in place; a resource with another agent or structure is replaced.

mod create;

use super::compare::same;
use super::constraints::{digit, options};
use super::sections::{Difference, given};
use super::{Request, Section, Subject};
use crate::dto::nvset::Nvset;
use crate::dto::resources::{Bundle, Group, Op, Primitive, Resources};
use crate::node::attribute;
use crate::resource::create::Attributes;
use crate::resource::operations::OperationOptions;
use crate::resource::{group, op, unclone, update};
use crate::{cib_elements, values};
use std::collections::{HashMap, HashSet};

pub const CHECK_LEVEL: &str = "OCF_CHECK_LEVEL";

pub fn by_id<T>(all: &[T], id: fn(&T) -> &String) -> HashMap<&String, &T> {
    all.iter().map(|object| (id(object), object)).collect()
}

pub fn ids(all: &Resources) -> impl Iterator<Item = &String> {
    let primitives = all.primitives.iter().map(|resource| &resource.id);
    let groups = all.groups.iter().map(|resource| &resource.id);
    primitives
        .chain(groups)
        .chain(all.clones.iter().map(|resource| &resource.id))
        .chain(all.bundles.iter().map(|resource| &resource.id))
}

pub fn is_device(primitive: &Primitive) -> bool {
    primitive.agent_name.standard == "stonith"
}

fn section_of(primitive: &Primitive) -> Section {
    if is_device(primitive) { Section::FenceDevices } else { Section::Resources }
}

/// Adds the removals and updates to `changes`, and the steps that create resources to `creations`.
pub fn between(
    changes: &mut Difference,
    creations: &mut Difference,
    current: &Resources,
    wanted: &Resources,
) {
    let removed = removed(current, wanted);
    remove(changes, current, wanted, &removed);
    let mut new = Resources::default();
    let mut primitives = by_id(&current.primitives, |old| &old.id);
    primitives.retain(|id, _| !removed.contains(id));
    for primitive in &wanted.primitives {
        match primitives.get(&primitive.id) {
            Some(old) => change_primitive(changes, old, primitive),
            None => new.primitives.push(primitive.clone()),
        }
    }
    let wanted_primitives = by_id(&wanted.primitives, |new| &new.id);
    // Groups, clones and bundles are changed or created in the same way.
    macro_rules! change_or_create {
        ($kind:ident, $change:expr) => {
            let existing = by_id(&current.$kind, |old| &old.id);
            for object in &wanted.$kind {
                let Some(old) = existing.get(&object.id).filter(|old| !removed.contains(&old.id)) else {
                    new.$kind.push(object.clone());
                    continue;
                };
                let subject = Section::Resources.existing(&object.id);
                $change(&mut *changes, *old, object);
                change_meta(changes, &subject, (&old.meta_attributes, &object.meta_attributes));
                describe(changes, &subject, &old.description, &object.description);
                if !same(&old.instance_attributes, &object.instance_attributes) {
                    changes.refuse(&subject, "the instance attributes");
                }
            }
        };
    }
    for group in &wanted.groups {
        let subject = Section::Resources.existing(&group.id);
        for member in group.member_ids.iter().filter(|member| !wanted_primitives.contains_key(member)) {
            let text =
                format!("group '{}' has the member '{member}', which is no primitive of the file", group.id);
            changes.impossible.push((Some(subject.clone()), text));
        }
    }
    change_or_create!(groups, |steps, old, group| change_members(steps, old, group, &primitives));
    change_or_create!(clones, |_, _, _| ());
    change_or_create!(bundles, |_, _, _| ());
    for bundle in wanted.bundles.iter().filter(|bundle| !new.bundles.iter().any(|new| new.id == bundle.id)) {
        if let Some(index) = new.primitives.iter().position(|new| bundle.member_id.as_ref() == Some(&new.id))
        {
            create::primitive(changes, &new.primitives.remove(index), Some(&bundle.id));
        }
    }
    create::all(creations, new);
}

/// Ids of the resources that are deleted and created again.
pub fn replaced<'a>(current: &Resources, wanted: &'a Resources) -> Vec<&'a String> {
    let removed = removed(current, wanted);
    ids(wanted).filter(|id| removed.contains(id)).collect()
}

/// Ids of the resources that are not wanted, or must be replaced.
fn removed<'a>(current: &'a Resources, wanted: &Resources) -> HashSet<&'a String> {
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

fn bundle_of<'a>(all: &'a Resources, id: &str) -> Option<&'a str> {
    let found = all.bundles.iter().find(|bundle| bundle.member_id.as_deref() == Some(id));
    found.map(|bundle| bundle.id.as_str())
}

/// Adds the steps that delete the `removed` resources. A clone or group is only dissolved if a member stays.
fn remove(steps: &mut Difference, current: &Resources, wanted: &Resources, removed: &HashSet<&String>) {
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
            ungroup(steps, group, Vec::new());
        }
    }
    to_delete.extend(current.bundles.iter().map(|old| &old.id).filter(|id| is_removed(id)));
    // Removing a clone, group or bundle also removes its members.
    let deleted_containers: HashSet<&String> = to_delete.iter().copied().collect();
    let clones = current.clones.iter().filter(|clone| deleted_containers.contains(&clone.id));
    let mut deleted_with_container: HashSet<&String> = clones.map(|clone| &clone.member_id).collect();
    for group in &current.groups {
        if deleted_containers.contains(&group.id) || deleted_with_container.contains(&group.id) {
            deleted_with_container.extend(&group.member_ids);
        }
    }
    deleted_with_container.extend(
        current
            .bundles
            .iter()
            .filter(|resource| deleted_containers.contains(&resource.id))
            .flat_map(|resource| &resource.member_id),
    );
    to_delete.retain(|id| !deleted_with_container.contains(id));
    let mut devices = Vec::new();
    for old in current
        .primitives
        .iter()
        .filter(|old| is_removed(&old.id) && !deleted_with_container.contains(&old.id))
    {
        if is_device(old) {
            devices.push(&old.id);
        } else {
            to_delete.push(&old.id);
        }
    }
    // Removing the last fence device is refused, which must not prevent its replacement.
    let has_device = wanted.primitives.iter().any(is_device);
    for (section, ids, force) in
        [(Section::Resources, to_delete, false), (Section::FenceDevices, devices, has_device)]
    {
        let Some(subject) = ids.first().map(|id| section.existing(id)) else { continue };
        let request = cib_elements::Request { ids: ids.into_iter().cloned().collect(), ..Default::default() };
        let request = Request::RemoveResources(request);
        steps.push(&subject, if force { request.forced() } else { request });
    }
}

fn ungroup(steps: &mut Difference, group: &Group, resource_ids: Vec<String>) {
    let request = unclone::UngroupRequest { group_id: group.id.clone(), resource_ids };
    steps.push(&Section::Resources.existing(&group.id), Request::Ungroup(request));
}

fn change_primitive(steps: &mut Difference, old: &Primitive, new: &Primitive) {
    let (subject, resource_id) = (section_of(new).existing(&new.id), || new.id.clone());
    steps.update(&subject, (&old.instance_attributes, &new.instance_attributes), |instance_attributes| {
        Request::SetParameters(update::Request {
            resource_id: resource_id(),
            instance_attributes,
            ..Default::default()
        })
    });
    change_meta(steps, &subject, (&old.meta_attributes, &new.meta_attributes));
    change_utilization(steps, &subject, (&old.utilization, &new.utilization));
    describe(steps, &subject, &old.description, &new.description);
    let is_among = |op: &Op, all: &[Op]| all.iter().any(|other| same_operation(op, other));
    for op in old.operations.iter().filter(|op| !is_among(op, &new.operations)) {
        steps.push(
            &subject,
            Request::RemoveOperation(op::RemoveRequest { id: op.id.clone(), operation: None }),
        );
    }
    for op in new.operations.iter().filter(|op| !is_among(op, &old.operations)) {
        let request = op::AddRequest { resource_id: resource_id(), operation: operation(op), force: false };
        steps.push(&subject, Request::AddOperation(request));
    }
}

/// Whether two operations are equal, ignoring their ids.
pub fn same_operation(left: &Op, right: &Op) -> bool {
    // Compared without JSON where possible, because a large configuration is mostly operations.
    let comparable = |op: &Op| Op {
        id: String::new(),
        role: op
            .role
            .as_deref()
            .map(|role| values::role(role).unwrap_or(role))
            .filter(|role| *role != "Started")
            .map(str::to_owned),
        meta_attributes: Vec::new(),
        instance_attributes: Vec::new(),
        ..op.clone()
    };
    let same_sets = |left: &Vec<Nvset>, right: &Vec<Nvset>| left == right || same(left, right);
    left.name == right.name
        && comparable(left) == comparable(right)
        && same_sets(&left.meta_attributes, &right.meta_attributes)
        && same_sets(&left.instance_attributes, &right.instance_attributes)
}

/// Converts an operation to the options that commands take.
fn operation(op: &Op) -> OperationOptions {
    let level = op.instance_attributes.iter().find_map(|set| set.get(CHECK_LEVEL));
    options([
        ("name", Some(op.name.clone())),
        ("interval", Some(op.interval.clone())),
        ("description", op.description.clone()),
        ("id", given(&op.id)),
        ("start-delay", op.start_delay.clone()),
        ("interval-origin", op.interval_origin.clone()),
        ("timeout", op.timeout.clone()),
        ("enabled", digit(op.enabled)),
        ("record-pending", digit(op.record_pending)),
        ("role", op.role.clone()),
        ("on-fail", op.on_fail.clone()),
        (CHECK_LEVEL, level.map(str::to_owned)),
    ])
}

/// Adds the steps that give a group its new members and order. `kept` has the primitives that exist throughout this
/// round; new ones join their group in the next.
fn change_members(steps: &mut Difference, old: &Group, new: &Group, kept: &HashMap<&String, &Primitive>) {
    let [mut members, wanted] = [old, new]
        .map(|group| group.member_ids.iter().filter(|id| kept.contains_key(id)).collect::<Vec<_>>());
    let leaving: Vec<String> =
        members.iter().filter(|id| !wanted.contains(id)).map(|id| (*id).clone()).collect();
    for (index, member) in wanted.iter().enumerate() {
        if members.get(index) == Some(member) {
            continue;
        }
        let adjacent = index.checked_sub(1).map_or(members.first(), |before| wanted.get(before));
        let request = group::AddRequest {
            group_id: new.id.clone(),
            resource_id_list: vec![(*member).clone()],
            adjacent_resource_id: adjacent.map(|id| (*id).clone()),
            put_after_adjacent: Some(index > 0 || adjacent.is_none()),
        };
        steps.push(&Section::Resources.existing(&new.id), Request::AddToGroup(request));
        members.retain(|other| other != member);
        members.insert(index.min(members.len()), member);
    }
    // A group that loses all its members is removed, so they leave after the new ones have joined.
    if !leaving.is_empty() && !wanted.is_empty() {
        ungroup(steps, new, leaving);
    }
}

fn change_meta(steps: &mut Difference, subject: &Subject, sets: (&[Nvset], &[Nvset])) {
    steps.update(subject, sets, |meta_attrs| {
        Request::SetMeta(update::MetaRequest {
            resource_id: subject.id.clone(),
            meta_attrs,
            ..Default::default()
        })
    });
}

fn change_utilization(steps: &mut Difference, subject: &Subject, sets: (&[Nvset], &[Nvset])) {
    steps.update(subject, sets, |attributes: Attributes| {
        Request::SetUtilization(attribute::Request { name: subject.id.clone(), attributes, force: false })
    });
}

/// Adds the step that sets the description, if it differs.
fn describe(steps: &mut Difference, subject: &Subject, old: &Option<String>, new: &Option<String>) {
    let description = new.clone().unwrap_or_default();
    if old.as_deref().unwrap_or_default() != description {
        let request = cib_elements::DescriptionRequest { element_id: subject.id.clone(), description };
        steps.push(subject, Request::SetDescription(request));
    }
}
