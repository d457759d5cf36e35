//! `resource clone` and `promotable`: instances of a primitive or group on many nodes.

use super::create::{Attributes, pairs};
use super::{meta_attributes, references, tree};
use crate::work::{Stop, Work};
use crate::{ids, nvset};
use rhapsody_agents_catalog::{AgentName, Metadata};
use rhapsody_cib::boolean;
use rhapsody_cib::known_agents::Fact;
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The id of a primitive, the full name of its agent, and the agent's metadata if that is available.
pub(super) type PrimitiveAgent = (String, String, Option<Metadata>);

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// The primitive or group to clone.
    pub resource_id: String,
    /// The id of the clone. The default is `RESOURCE-clone`.
    pub clone_id: Option<String>,
    pub meta_attributes: Attributes,
    /// Allows `promotable` for an OCF agent that lacks the action `promote` or `demote`.
    pub allow_incompatible_clone_meta_attributes: bool,
    /// The command is `promotable`, which has added that meta attribute itself.
    pub promotable: bool,
}

/// Wraps an existing resource in a clone, and makes its constraints refer to the clone.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let resource = find_cloneable(work, &request.resource_id)?;
    if let Some(clone_id) = &request.clone_id {
        check_clone_id(work, clone_id)?;
    }
    let agents = agents_in(work, resource);
    check_options(work, &request.meta_attributes, &agents, request.allow_incompatible_clone_meta_attributes);
    work.check()?;
    let is_from_user = |name: &String| !(request.promotable && name == "promotable");
    if request.meta_attributes.keys().any(is_from_user) {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(&["clone"]));
    }
    let options = CloneOptions { id: request.clone_id, meta: request.meta_attributes, disabled: false };
    let clone_id = wrap(work, resource, &options);
    references::redirect_constraints(&mut work.cib, &request.resource_id, &clone_id);
    let notifying_agent = agents
        .into_iter()
        .filter_map(|(_, _, metadata)| metadata)
        .find(|metadata| metadata.has_action("notify"));
    warn_notify(work, notifying_agent.as_ref(), &clone_id, &options.meta);
    Ok(())
}

/// Finds the primitive or group with this id. Refuses a fence device, and a resource within a clone or a bundle.
fn find_cloneable(work: &mut Work<'_>, id: &str) -> Result<Element, Stop> {
    let doc = &work.cib;
    let Some(resource) =
        tree::find(doc, id).filter(|resource| matches!(doc.name(*resource), "primitive" | "group"))
    else {
        return work.stop(messages::id_not_found_to_clone(id));
    };
    if tree::is_stonith(doc, resource) {
        return work.stop(messages::resource_does_not_accept_stonith(None));
    }
    let is_cloned = |group: Element| tree::parent(doc, group).is_some_and(|outer| tree::is_clone(doc, outer));
    if let Some(parent) = tree::parent(doc, resource)
        && (doc.name(parent) != "group" || is_cloned(parent))
    {
        let message = messages::cannot_clone(id, doc.name(parent));
        return work.stop(message);
    }
    Ok(resource)
}

fn check_clone_id(work: &mut Work<'_>, clone_id: &str) -> Result<(), Stop> {
    if let Some(message) = ids::problem(clone_id, "clone name") {
        return work.stop(message);
    }
    if ids::find(&work.cib, clone_id).is_some() {
        return work.stop(messages::id_already_exists_for_clone(clone_id));
    }
    Ok(())
}

/// The id, the agent name and the agent's metadata of every primitive in a resource. Unavailable metadata is not
/// reported, because a resource may be cloned on a machine that lacks its agent.
pub(crate) fn agents_in(work: &Work<'_>, resource: Element) -> Vec<PrimitiveAgent> {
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

/// Reports clone options that the `agents` of the cloned primitives do not support. Only OCF agents can be globally
/// unique or promotable.
pub fn check_options(work: &mut Work<'_>, meta: &Attributes, agents: &[PrimitiveAgent], force: bool) {
    for (id, agent, metadata) in agents {
        let group = group_id_of(&work.cib, id);
        let incompatible =
            |option| messages::clone_incompatible_meta_attributes(option, agent, id, group.as_deref());
        if !agent.starts_with("ocf:") {
            for option in ["globally-unique", "promotable"].into_iter().filter(|option| is_on(meta, option)) {
                work.error(incompatible(option));
            }
        } else if is_on(meta, "promotable")
            && let Some(metadata) = metadata
            && !(metadata.has_action("promote") && metadata.has_action("demote"))
        {
            work.forceable(force, incompatible("promotable"));
        }
    }
}

fn is_on(meta: &Attributes, name: &str) -> bool {
    meta.get(name).is_some_and(|value| boolean::is_true(value))
}

/// The id of the group that contains the resource with this id.
fn group_id_of(doc: &Document, id: &str) -> Option<String> {
    let group = tree::group_of(doc, tree::find(doc, id)?)?;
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
///
/// `resource` must be in the CIB. For an element without a parent, no clone is created.
pub fn wrap(work: &mut Work<'_>, resource: Element, options: &CloneOptions) -> String {
    let id = match &options.id {
        Some(id) => id.clone(),
        None => ids::free(&work.cib, &format!("{}-clone", tree::id(&work.cib, resource))),
    };
    let Some(parent) = work.cib.parent(resource) else { return id };
    // A member of a group leaves it, and its clone becomes a sibling of the group.
    let old_group = tree::group_of(&work.cib, resource);
    let clone_parent = old_group.and_then(|group| work.cib.parent(group)).unwrap_or(parent);
    let clone = work.cib.append(clone_parent, "clone");
    work.cib.set_attr(clone, "id", &id);
    if options.disabled {
        meta_attributes::disable(work, clone);
    }
    work.cib.move_to(resource, clone, tree::LAST);
    if let Some(group) = old_group
        && tree::members(&work.cib, group).is_empty()
    {
        references::forget(&mut work.cib, group);
        work.cib.remove(group);
    }
    let mut meta = pairs(&options.meta);
    meta.retain(|(_, value)| !value.is_empty());
    nvset::update(&mut work.cib, clone, "meta_attributes", &meta);
    id
}

/// Suggests `notify=true` for a promotable clone whose agent has a `notify` action.
pub(crate) fn warn_notify(work: &mut Work<'_>, metadata: Option<&Metadata>, clone: &str, meta: &Attributes) {
    let notified = metadata.filter(|metadata| metadata.has_action("notify"));
    match notified.filter(|_| is_on(meta, "promotable") && !is_on(meta, "notify")) {
        // For these agents it is more than a suggestion, and the guards set it.
        Some(metadata)
            if metadata.name.rsplit(':').next().is_some_and(|it| Fact::NeedsNotifications.holds_for(it)) => {}
        Some(_) => work.reports.info(messages::clone_without_notify(clone)),
        None => {}
    }
}
