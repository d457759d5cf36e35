//! Operations on any element by its id: `cib.remove_elements`, which also removes dependent elements, and the
//! operations on descriptions.

use crate::resource::{references, tree};
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, sections};
use rhapsody_api::{Report, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub ids: Vec<String>,
    pub force_flags: ForceFlags,
}

/// Removes the elements, the elements that depend on them, and all references to them.
pub fn remove(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let mut wanted: Vec<Element> = Vec::new();
    for id in &request.ids {
        match ids::find(&work.cib, id) {
            Some(element) if wanted.contains(&element) => {}
            Some(element) => wanted.push(element),
            None => work.error(messages::id_not_found(id, &[])),
        }
    }
    work.check()?;
    let removed = with_dependents(&work.cib, &wanted);
    warn_not_stopped(work, &removed);
    report_dependants(work, &removed, &request.ids);
    check_fencing_remains(work, &removed, request.force_flags.force());
    work.check()?;
    // Removing an element removes its descendants, so only the outermost ones are needed.
    let outer: Vec<(Element, String)> = removed
        .iter()
        .filter(|element| {
            !removed.iter().any(|other| other != *element && work.cib.is_within(**element, *other))
        })
        .map(|element| (*element, tree::id(&work.cib, *element)))
        .collect();
    for (element, id) in outer {
        // A constraint may already have been removed with a resource that it named.
        if ids::find(&work.cib, &id) != Some(element) {
            continue;
        }
        let parent = work.cib.parent(element);
        references::remove(&mut work.cib, element);
        remove_if_empty(&mut work.cib, parent);
    }
    Ok(())
}

/// Removes a constraint, resource set or tag that has lost its last rule or member.
fn remove_if_empty(doc: &mut Document, parent: Option<Element>) {
    let Some(parent) = parent else { return };
    let has = |names: &[&str]| doc.children(parent).any(|child| names.contains(&doc.name(child)));
    let empty = match doc.name(parent) {
        "rsc_location" => doc.attr(parent, "node").is_none() && !has(&["rule", "resource_set"]),
        "resource_set" | "tag" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => {
            !has(&["resource_set", "resource_ref", "obj_ref"])
        }
        _ => false,
    };
    if empty {
        references::remove_with_empty_parents(doc, parent);
    }
}

/// The `wanted` elements, plus their members and health checks, and the groups and clones that would be left empty.
fn with_dependents(doc: &Document, wanted: &[Element]) -> Vec<Element> {
    let mut removed: Vec<Element> = wanted.to_vec();
    let mut next = 0;
    while next < removed.len() {
        let element = removed[next];
        next += 1;
        let mut dependents: Vec<Element> = Vec::new();
        if matches!(doc.name(element), "group" | "clone" | "master" | "bundle") {
            dependents.extend(tree::members(doc, element));
        }
        if doc.name(element) == "primitive" {
            dependents.extend(crate::resource::check::owned_elements(doc, element));
        }
        if tree::is_resource(doc, element)
            && let Some(parent) = tree::parent(doc, element)
            && doc.name(parent) != "bundle"
            && tree::members(doc, parent).iter().all(|member| removed.contains(member))
        {
            dependents.push(parent);
        }
        for element in dependents {
            if !removed.contains(&element) {
                removed.push(element);
            }
        }
    }
    removed
}

/// Warns that resources cannot be stopped first, if the CIB is a file.
fn warn_not_stopped(work: &mut Work<'_>, removed: &[Element]) {
    let mut resources: Vec<String> = removed
        .iter()
        .filter(|element| tree::is_resource(&work.cib, **element) && !tree::is_stonith(&work.cib, **element))
        .map(|element| tree::id(&work.cib, *element))
        .collect();
    if resources.is_empty() || work.env.live {
        return;
    }
    resources.sort();
    work.warning(messages::stopping_resources_before_deleting_skipped());
    work.warning(messages::cannot_check_resources_stopped_before_deletion(&resources));
}

/// Lists the elements and constraints that are removed although the request does not name them.
fn report_dependants(work: &mut Work<'_>, removed: &[Element], requested_ids: &[String]) {
    let mut dependants: BTreeMap<String, String> = removed
        .iter()
        .map(|element| (tree::id(&work.cib, *element), tree::kind_of(&work.cib, *element)))
        .filter(|(id, _)| !requested_ids.contains(id))
        .collect();
    for element in removed {
        let id = tree::id(&work.cib, *element);
        for constraint in references::constraints_naming(&work.cib, &id) {
            dependants.insert(tree::id(&work.cib, constraint), "constraint".to_owned());
        }
    }
    if !dependants.is_empty() {
        work.report(Report::info(messages::cib_remove_dependant_elements(&dependants)));
    }
}

/// Refuses, unless forced, to remove the last means of fencing while fencing is enabled.
fn check_fencing_remains(work: &mut Work<'_>, removed: &[Element], force: bool) {
    let doc = &work.cib;
    let removes_device = removed.iter().any(|element| tree::is_stonith(doc, *element));
    let device_remains = tree::primitives(doc)
        .into_iter()
        .any(|primitive| tree::is_stonith(doc, primitive) && !removed.contains(&primitive));
    if !removes_device
        || device_remains
        || is_fencing_disabled(doc)
        || !rhapsody_cib::sbd::watchdog_waits(doc).is_empty()
    {
        return;
    }
    work.forceable(force, messages::no_stonith_means_would_be_left());
}

fn is_fencing_disabled(doc: &Document) -> bool {
    let Some(section) = sections::get(doc, "crm_config") else { return false };
    ["stonith-enabled", "fencing-enabled"].iter().any(|name| {
        crate::nvset::value(doc, section, "cluster_property_set", name).and_then(rhapsody_cib::boolean::parse)
            == Some(false)
    })
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DescriptionRequest {
    pub element_id: String,
    pub description: String,
}

/// Elements that the schema lets carry a description.
const DESCRIBABLE: &[&str] = &[
    "acl_permission",
    "acl_role",
    "alert",
    "bundle",
    "clone",
    "group",
    "master",
    "node",
    "op",
    "primitive",
    "recipient",
];

fn find_describable(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    match ids::find(&work.cib, id) {
        Some(found) if DESCRIBABLE.contains(&work.cib.name(found)) => Ok(found),
        Some(found) => {
            let message = messages::cib_element_description_not_supported(id, work.cib.name(found));
            work.stop(message)
        }
        None => work.stop(messages::id_not_found(id, &[])),
    }
}

/// `cib.element_description_set`; an empty text removes it.
pub fn describe(work: &mut Work<'_>, request: DescriptionRequest) -> Result<(), Stop> {
    let element = find_describable(work, &request.element_id)?;
    if request.description.is_empty() {
        work.cib.remove_attr(element, "description");
    } else {
        work.cib.set_attr(element, "description", &request.description);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GetDescriptionRequest {
    pub element_id: String,
}

/// `cib.element_description_get`.
pub fn description(work: &mut Work<'_>, request: GetDescriptionRequest) -> Result<String, Stop> {
    let element = find_describable(work, &request.element_id)?;
    Ok(work.cib.attr(element, "description").unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Env;
    use rhapsody_agents_catalog::NoAgents;
    use rhapsody_cib::Cib;

    #[test]
    fn repeated_and_dependent_ids_are_removed_once() {
        let text = "<cib><configuration><resources><primitive id='a'/><primitive id='b'/></resources><constraints>\
                    <rsc_order id='o' first='a' then='b'/></constraints></configuration></cib>";
        for ids in [["a", "a"], ["a", "o"], ["o", "a"]] {
            let env = Env { agents: &NoAgents, now: 0, live: true, nodes: Vec::new() };
            let mut work = Work::new(Cib::parse(text).unwrap(), &env);
            let request = Request { ids: ids.map(str::to_owned).to_vec(), ..Request::default() };
            assert_eq!(remove(&mut work, request), Ok(()));
            let left = ["a", "b", "o"].map(|id| ids::find(&work.cib, id).is_some());
            assert_eq!(left, [false, true, false], "{ids:?}");
        }
    }

    #[test]
    fn only_losing_all_members_removes_a_parent() {
        let primitive = |id: &str| format!("<primitive id='{id}'><meta_attributes id='{id}-m'/></primitive>");
        let text = format!(
            "<cib><configuration><resources><group id='g'>{}{}</group></resources></configuration></cib>",
            primitive("a"),
            primitive("b")
        );
        let doc = Document::parse(&text).unwrap();
        let removed = |wanted: &[&str]| {
            let wanted: Vec<Element> = wanted.iter().filter_map(|id| ids::find(&doc, id)).collect();
            let all = with_dependents(&doc, &wanted);
            all.iter().filter_map(|e| doc.attr(*e, "id")).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(removed(&["a-m"]), "a-m");
        assert_eq!(removed(&["a"]), "a");
        assert_eq!(removed(&["a", "b"]), "a b g");
    }
}
