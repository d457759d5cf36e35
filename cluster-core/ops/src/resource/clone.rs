//! `resource clone` and `promotable`: instances of a primitive or group on many nodes.

use super::create::{Attributes, pairs};
use super::tree;
use crate::work::{Stop, Work};
use crate::{ids, nvset};
use rhapsody_agents_catalog::{AgentName, Metadata};
use rhapsody_api::messages;
use rhapsody_cib::boolean;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
    pub clone_id: Option<String>,
    pub meta_attributes: Attributes,
    pub allow_incompatible_clone_meta_attributes: bool,
    /// The command is `promotable`, which has added that meta attribute itself.
    pub promotable: bool,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let id = &request.resource_id;
    let found =
        tree::find(&work.cib, id).filter(|found| matches!(work.cib.name(*found), "primitive" | "group"));
    let Some(resource) = found else {
        return work.stop(messages::id_not_found_to_clone(id));
    };
    if tree::is_stonith(&work.cib, resource) {
        return work.stop(messages::resource_does_not_accept_stonith(None));
    }
    let is_cloned =
        |group: Element| tree::parent(&work.cib, group).is_some_and(|outer| tree::is_clone(&work.cib, outer));
    if let Some(parent) = tree::parent(&work.cib, resource)
        && (work.cib.name(parent) != "group" || is_cloned(parent))
    {
        return work.stop(messages::cannot_clone(id, work.cib.name(parent)));
    }
    if let Some(clone_id) = &request.clone_id {
        if let Some(message) = ids::problem(clone_id, "clone name") {
            return work.stop(message);
        }
        if ids::find(&work.cib, clone_id).is_some() {
            return work.stop(messages::id_already_exists_for_clone(clone_id));
        }
    }
    let agents = agents_in(work, resource);
    check_options(work, &request.meta_attributes, &agents, request.allow_incompatible_clone_meta_attributes);
    work.check()?;
    if request.meta_attributes.keys().any(|name| !request.promotable || name != "promotable") {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["clone"]));
    }
    let options =
        CloneOptions { id: request.clone_id, meta: request.meta_attributes.clone(), disabled: false };
    let old_id = tree::id(&work.cib, resource);
    let clone_id = wrap(work, resource, &options);
    redirect_constraints(work, &old_id, &clone_id);
    let notifying_agent = agents
        .into_iter()
        .filter_map(|(_, _, metadata)| metadata)
        .find(|metadata| metadata.has_action("notify"));
    warn_notify(work, notifying_agent.as_ref(), &clone_id, &request.meta_attributes);
    Ok(())
}

/// Makes the constraints that name the resource `old` name its clone `new` instead.
fn redirect_constraints(work: &mut Work<'_>, old: &str, new: &str) {
    for constraint in super::references::constraints_naming(&work.cib, old) {
        for name in ["rsc", "with-rsc", "first", "then"] {
            if work.cib.attr(constraint, name) == Some(old) {
                work.cib.set_attr(constraint, name, new);
            }
        }
    }
}

/// Resource id, agent name and metadata of every primitive in a resource.
pub fn agents_in(work: &Work<'_>, resource: Element) -> Vec<(String, String, Option<Metadata>)> {
    tree::primitives_in(&work.cib, resource)
        .into_iter()
        .map(|primitive| {
            let agent = tree::agent_of(&work.cib, primitive);
            let metadata =
                AgentName::parse(&agent).ok().and_then(|name| work.env.agents.metadata(&name).ok());
            (tree::id(&work.cib, primitive), agent, metadata.map(|metadata| (*metadata).clone()))
        })
        .collect()
}

/// Reports clone options that the agents of the cloned primitives do not support.
pub fn check_options(
    work: &mut Work<'_>,
    meta: &Attributes,
    agents: &[(String, String, Option<Metadata>)],
    force: bool,
) {
    let is_on = |name: &str| meta.get(name).is_some_and(|value| boolean::is_true(value));
    for (id, agent, metadata) in agents {
        let group = group_of(&work.cib, id);
        let incompatible =
            |option| messages::clone_incompatible_meta_attributes(option, agent, id, group.as_deref());
        if !agent.starts_with("ocf:") {
            for option in ["globally-unique", "promotable"].into_iter().filter(|option| is_on(option)) {
                work.error(incompatible(option));
            }
        } else if is_on("promotable")
            && let Some(metadata) = metadata
            && !(metadata.has_action("promote") && metadata.has_action("demote"))
        {
            work.forceable(force, incompatible("promotable"));
        }
    }
}

fn group_of(doc: &Document, id: &str) -> Option<String> {
    let group = tree::parent(doc, tree::find(doc, id)?).filter(|parent| doc.name(*parent) == "group")?;
    Some(tree::id(doc, group))
}

/// The settings of a new clone.
pub struct CloneOptions {
    /// The default is `RESOURCE-clone`.
    pub id: Option<String>,
    pub meta: Attributes,
    /// Sets `target-role=Stopped` on the clone.
    pub disabled: bool,
}

/// Moves a resource into a new clone, and returns the clone's id. A group that becomes empty is removed.
pub fn wrap(work: &mut Work<'_>, resource: Element, options: &CloneOptions) -> String {
    let doc = &mut work.cib;
    let id = match &options.id {
        Some(id) => id.clone(),
        None => ids::free(doc, &format!("{}-clone", tree::id(doc, resource))),
    };
    let Some(parent) = doc.parent(resource) else { return id };
    let group = (doc.name(parent) == "group").then_some(parent);
    let clone_parent = group.and_then(|group| doc.parent(group)).unwrap_or(parent);
    let clone = doc.append(clone_parent, "clone");
    doc.set_attr(clone, "id", &id);
    let mut meta = pairs(&options.meta);
    if options.disabled {
        nvset::create(
            doc,
            clone,
            "meta_attributes",
            None,
            &[("target-role".to_owned(), "Stopped".to_owned())],
        );
    }
    doc.move_to(resource, clone, usize::MAX);
    if let Some(group) = group
        && tree::members(doc, group).is_empty()
    {
        super::references::forget(doc, group);
        doc.remove(group);
    }
    meta.retain(|(_, value)| !value.is_empty());
    if !meta.is_empty() {
        match doc.child(clone, "meta_attributes") {
            Some(_) => nvset::update(doc, clone, "meta_attributes", &meta),
            None => {
                nvset::create(doc, clone, "meta_attributes", None, &meta);
            }
        }
    }
    id
}

/// Suggests `notify=true` for a promotable clone whose agent has a `notify` action.
pub fn warn_notify(work: &mut Work<'_>, metadata: Option<&Metadata>, clone: &str, meta: &Attributes) {
    let is_on = |name: &str| meta.get(name).is_some_and(|value| boolean::is_true(value));
    if is_on("promotable")
        && !is_on("notify")
        && metadata.is_some_and(|metadata| metadata.has_action("notify"))
    {
        work.reports.info(messages::clone_without_notify(clone));
    }
}
