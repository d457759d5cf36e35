//! Finds the losses that replacing a resource would cause. The resource is deleted first, with every object that
//! refers to it, and only the objects in the file are created again.

use super::{operator, resources};
use crate::configuration::Configuration;
use crate::resource::tree;
use rhapsody_cib::{Cib, Element, boolean};

/// Returns a refusal if the plan would delete an object or an operator's setting that the file does not mention.
/// `keeps_state` is true for a cluster file, which preserves bans and maintenance flags unless it names them.
pub fn loss(cib: &Cib, current: &Configuration, wanted: &Configuration, keeps_state: bool) -> Option<String> {
    let replaced = resources::replaced(current.resources.as_ref()?, wanted.resources.as_ref()?);
    let configuration = cib.child(cib.root(), "configuration").filter(|_| !replaced.is_empty())?;
    let is_unnamed_ban = |id: &str| {
        let mut locations = wanted.constraints.iter().flat_map(|all| &all.location);
        keeps_state
            && operator::is_temporary_constraint(id)
            && locations.all(|location| location.attributes.constraint_id != id)
    };
    let operator_state =
        if keeps_state { operator::leave_out(&mut current.clone(), wanted) } else { Vec::new() };
    for resource in &replaced {
        if let Some(setting) =
            operator_state.iter().find(|setting| setting.ends_with(&format!(" of {resource}")))
        {
            return Some(refusal(resource, setting));
        }
    }
    for (section, is_in_file) in [
        ("constraints", wanted.constraints.is_some()),
        ("tags", wanted.tags.is_some()),
        ("fencing-topology", wanted.fencing_levels.is_some()),
        ("acls", wanted.acls.is_some()),
    ] {
        for object in cib.child(configuration, section).into_iter().flat_map(|section| cib.children(section))
        {
            let id = cib.attr(object, "id").unwrap_or_default();
            if (!is_in_file || is_unnamed_ban(id))
                && let Some(resource) = replaced.iter().find(|resource| refers_to(cib, object, resource))
            {
                return Some(refusal(resource, &format!("'{id}'")));
            }
        }
    }
    None
}

/// Returns a refusal if the plan would end an operator's maintenance, by removing a group or clone and keeping a
/// member.
pub fn lost_maintenance(cib: &Cib, current: &Configuration, wanted: &Configuration) -> Option<String> {
    let (old, new) = (current.resources.as_ref()?, wanted.resources.as_ref()?);
    let groups = old.groups.iter().map(|resource| (&resource.id, &resource.meta_attributes));
    let clones = old.clones.iter().map(|resource| (&resource.id, &resource.meta_attributes));
    groups.chain(clones).find_map(|(id, meta)| {
        let pair = meta.iter().flat_map(|set| &set.nvpairs).find(|pair| match pair.name.as_str() {
            "maintenance" => boolean::is_true(&pair.value),
            "is-managed" => boolean::parse(&pair.value) == Some(false),
            _ => false,
        })?;
        let members: Vec<String> = tree::primitives_in(cib, tree::find(cib, id)?)
            .into_iter()
            .map(|resource| tree::id(cib, resource))
            .collect();
        let is_kept = new.groups.iter().any(|resource| resource.id == *id)
            || new.clones.iter().any(|resource| resource.id == *id);
        let member = new.primitives.iter().find(|resource| !is_kept && members.contains(&resource.id))?;
        Some(format!(
            "the file removes '{id}' and keeps its member '{}', which would lose {}={}; end that first",
            member.id, pair.name, pair.value
        ))
    })
}

fn refusal(resource: &str, lost: &str) -> String {
    format!(
        "'{resource}' has to be deleted and created again, which would also delete {lost}; \
         add that to the file, or remove it first"
    )
}

/// Whether the element or one of its descendants names the resource.
fn refers_to(cib: &Cib, element: Element, resource: &str) -> bool {
    let is_reference = matches!(cib.name(element), "resource_ref" | "obj_ref");
    let names_resource = cib.attrs(element).any(|(name, value)| match name {
        "rsc" | "with-rsc" | "first" | "then" | "reference" => value == resource,
        "devices" => value.split(',').any(|device| device == resource),
        "id" => is_reference && value == resource,
        _ => false,
    });
    names_resource || cib.children(element).any(|child| refers_to(cib, child, resource))
}
