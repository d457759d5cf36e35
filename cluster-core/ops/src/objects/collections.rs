//! Reads and writes the specs of groups and clones. Both wrap resources that already exist.

use super::{Target, attributes, changes, description};
use crate::resource::create::Attributes;
use crate::resource::{clone, group, tree, unclone};
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupSpec {
    /// Ids of existing resources, in the order in which they start.
    pub members: Vec<String>,
    pub description: Option<String>,
    #[serde(default)]
    pub meta: Attributes,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloneSpec {
    /// The id of an existing resource or group. It cannot be changed later.
    pub resource: String,
    pub description: Option<String>,
    /// Meta attributes, such as `promotable` and `clone-max`.
    #[serde(default)]
    pub meta: Attributes,
}

pub(super) fn read_group(cib: &Cib, group: Element) -> GroupSpec {
    GroupSpec {
        members: tree::members(cib, group).into_iter().map(|member| tree::id(cib, member)).collect(),
        description: description(cib, group),
        meta: attributes(cib, group, "meta_attributes"),
    }
}

pub(super) fn read_clone(cib: &Cib, clone: Element) -> CloneSpec {
    let GroupSpec { mut members, description, mut meta } = read_group(cib, clone);
    if cib.name(clone) == "master" {
        meta.insert("promotable".to_owned(), "true".to_owned());
    }
    CloneSpec { resource: members.pop().unwrap_or_default(), description, meta }
}

pub(super) fn write_group(work: &mut Work<'_>, target: &Target<'_>, spec: GroupSpec) -> Result<(), Stop> {
    if spec.members.is_empty() {
        return work.stop(messages::add_remove_items_not_specified(target.id));
    }
    let mut seen = HashSet::new();
    if let Some(repeated) = spec.members.iter().find(|member| !seen.insert(*member)) {
        return work.stop(messages::add_remove_items_duplication(target.id, std::slice::from_ref(repeated)));
    }
    let current = target.existing.map(|group| read_group(&work.cib, group)).unwrap_or_default();
    let only_in = |one: &GroupSpec, other: &GroupSpec| -> Vec<String> {
        one.members.iter().filter(|id| !other.members.contains(id)).cloned().collect()
    };
    // Additions come first, because a group that becomes empty is removed with its constraints.
    let (added, removed) = (only_in(&spec, &current), only_in(&current, &spec));
    if !added.is_empty() {
        let group_id = target.id.to_owned();
        group::add(work, group::AddRequest { group_id, resource_id_list: added, ..Default::default() })?;
    }
    if !removed.is_empty() {
        unclone::ungroup(
            work,
            unclone::UngroupRequest { group_id: target.id.to_owned(), resource_ids: removed },
        )?;
    }
    let group = target.element(&work.cib)?;
    if read_group(&work.cib, group).members != spec.members {
        for id in &spec.members {
            let member = tree::find(&work.cib, id).ok_or(Stop)?;
            work.cib.move_to(member, group, usize::MAX);
        }
    }
    target.set_description(&mut work.cib, spec.description.as_deref())?;
    target.update_meta(work, changes(&current.meta, &spec.meta))
}

pub(super) fn write_clone(work: &mut Work<'_>, target: &Target<'_>, spec: CloneSpec) -> Result<(), Stop> {
    match target.existing.map(|clone| read_clone(&work.cib, clone)) {
        Some(current) if current.resource != spec.resource => {
            return work.stop(messages::id_already_exists_with_other(
                target.id,
                "resource",
                &current.resource,
            ));
        }
        Some(current) => target.update_meta(work, changes(&current.meta, &spec.meta))?,
        None => {
            let request = clone::Request {
                resource_id: spec.resource,
                clone_id: Some(target.id.to_owned()),
                promotable: spec.meta.contains_key("promotable"),
                meta_attributes: spec.meta,
                allow_incompatible_clone_meta_attributes: target.flags.force(),
            };
            clone::run(work, request)?;
        }
    }
    target.set_description(&mut work.cib, spec.description.as_deref())
}
