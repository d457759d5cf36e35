//! Reads the `rsc_ticket` constraints (Pacemaker Explained, "Configuring Ticket Dependencies").

use super::{Config, ResourceIdx, Role};
use crate::{Input, Issue};
use rhapsody_cib::rules;
use rhapsody_xml::{Document, Element};
use smol_str::SmolStr;

/// The `loss-policy` of a constraint: the response when its ticket is revoked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Demote,
    /// Fence the nodes on which the resource is active.
    Fence,
    /// Leave an active resource as it is.
    Freeze,
}

impl LossPolicy {
    fn parse(text: &str) -> Option<LossPolicy> {
        match text {
            "stop" => Some(LossPolicy::Stop),
            "demote" => Some(LossPolicy::Demote),
            "fence" => Some(LossPolicy::Fence),
            "freeze" => Some(LossPolicy::Freeze),
            _ => None,
        }
    }
}

/// The dependency of one resource on a ticket.
#[derive(Debug, Clone)]
pub struct TicketDependency {
    /// The id of the constraint.
    pub id: SmolStr,
    pub ticket: SmolStr,
    pub resource: ResourceIdx,
    /// The role that needs the ticket; `None` for any.
    pub role: Option<Role>,
    pub loss_policy: LossPolicy,
}

/// A resource, tag or template that a constraint names.
struct Reference<'a> {
    id: &'a str,
    role: Option<&'a str>,
}

/// Reads all `rsc_ticket` constraints. An invalid one is reported and ignored.
pub(super) fn read(input: &Input, config: &Config, issues: &mut Vec<Issue>) -> Vec<TicketDependency> {
    let doc = input.doc;
    let mut dependencies = Vec::new();
    for element in input.entries("constraints").filter(|&e| doc.name(e) == "rsc_ticket") {
        let id = doc.attr(element, "id").unwrap_or_default();
        match read_constraint(doc, config, element, id, issues) {
            Ok(parsed) => dependencies.extend(parsed),
            Err(why) => issues.push(Issue::error(id, format!("Constraint '{id}' is ignored: {why}"))),
        }
    }
    dependencies
}

fn read_constraint(
    doc: &Document,
    config: &Config,
    element: Element,
    id: &str,
    issues: &mut Vec<Issue>,
) -> Result<Vec<TicketDependency>, String> {
    let ticket = doc.attr(element, "ticket").ok_or("it names no ticket")?;
    let references = references(doc, element)?;
    // An unknown `loss-policy` counts as unset, so that the resource still depends on its ticket.
    let mut configured_policy = doc.attr(element, "loss-policy").and_then(LossPolicy::parse);
    if configured_policy == Some(LossPolicy::Fence) && !config.settings.fencing {
        let text = format!("The loss-policy of '{id}' counts as 'stop' because fencing is disabled");
        issues.push(Issue::warning(id, text));
        configured_policy = Some(LossPolicy::Stop);
    }
    let mut dependencies = Vec::new();
    for reference in references {
        let role = required_role(reference.role)?;
        let default_policy = if role == Some(Role::Promoted) { LossPolicy::Demote } else { LossPolicy::Stop };
        for resource in resolve(config, reference.id)? {
            dependencies.push(TicketDependency {
                id: id.into(),
                ticket: ticket.into(),
                resource,
                role,
                loss_policy: configured_policy.unwrap_or(default_policy),
            });
        }
    }
    Ok(dependencies)
}

/// The members of the constraint's sets, or else its `rsc`.
fn references(doc: &Document, constraint: Element) -> Result<Vec<Reference<'_>>, String> {
    let mut references = Vec::new();
    for set in doc.children_named(constraint, "resource_set").filter_map(|set| rules::referenced(doc, set)) {
        let ids = doc.children_named(set, "resource_ref").filter_map(|member| doc.attr(member, "id"));
        references.extend(ids.map(|id| Reference { id, role: doc.attr(set, "role") }));
    }
    if references.is_empty() {
        let id = doc.attr(constraint, "rsc").ok_or("it names no resource")?;
        references.push(Reference { id, role: doc.attr(constraint, "rsc-role") });
    }
    Ok(references)
}

/// Parses the role that needs the ticket. `Started` stands for any role.
fn required_role(text: Option<&str>) -> Result<Option<Role>, String> {
    let Some(text) = text else { return Ok(None) };
    match Role::parse(text) {
        Some(Role::Started | Role::Unknown) => Ok(None),
        Some(role) => Ok(Some(role)),
        None => Err(format!("'{text}' is not a role")),
    }
}

/// The resources that the id of a resource, a tag or a template stands for.
fn resolve(config: &Config, id: &str) -> Result<Vec<ResourceIdx>, String> {
    match config.listed_under(id) {
        Some(listed) if config.resource_or_instance(id).is_none() => {
            listed.iter().map(|id| resolve_resource(config, id)).collect()
        }
        _ => Ok(vec![resolve_resource(config, id)?]),
    }
}

/// The id of a cloned resource selects the clone, because all instances depend on the ticket.
fn resolve_resource(config: &Config, id: &str) -> Result<ResourceIdx, String> {
    if let Some(resource) = config.resource(id) {
        return Ok(resource);
    }
    let instance = config.resource_or_instance(id).ok_or_else(|| format!("there is no resource '{id}'"))?;
    Ok(config.clone_of(instance).map_or(instance, |(clone, _)| clone))
}
