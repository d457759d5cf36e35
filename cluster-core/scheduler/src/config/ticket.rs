//! Reads the `rsc_ticket` constraints (Pacemaker Explained, "Configuring Ticket Dependencies").

use super::{Config, ResourceIdx, Role};
use crate::{Input, Issue};
use rhapsody_cib::Field;
use rhapsody_cib::constraints::{self, Ticket};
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
    fn of(written: constraints::LossPolicy) -> LossPolicy {
        match written {
            constraints::LossPolicy::Demote => LossPolicy::Demote,
            constraints::LossPolicy::Fence => LossPolicy::Fence,
            constraints::LossPolicy::Freeze => LossPolicy::Freeze,
            _ => LossPolicy::Stop,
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
    role: Field<'a, Role>,
}

/// Reads all `rsc_ticket` constraints. An invalid one is reported and ignored.
pub(super) fn read(input: &Input, config: &Config, issues: &mut Vec<Issue>) -> Vec<TicketDependency> {
    let mut dependencies = Vec::new();
    for constraint in constraints::tickets(input.doc) {
        let id = constraint.id();
        match read_constraint(config, constraint, issues) {
            Ok(parsed) => dependencies.extend(parsed),
            Err(why) => issues.push(Issue::error(id, format!("Constraint '{id}' is ignored: {why}"))),
        }
    }
    dependencies
}

fn read_constraint(
    config: &Config,
    constraint: Ticket,
    issues: &mut Vec<Issue>,
) -> Result<Vec<TicketDependency>, String> {
    let id = constraint.id();
    let ticket = constraint.ticket().ok_or("it names no ticket")?;
    let references = references(constraint)?;
    // An unknown `loss-policy` counts as unset, so that the resource still depends on its ticket.
    let mut configured_policy = constraint.loss_policy().value().map(LossPolicy::of);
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
fn references(constraint: Ticket<'_>) -> Result<Vec<Reference<'_>>, String> {
    let mut references = Vec::new();
    for set in constraint.sets().filter_map(|set| set.resolved().ok()) {
        let role = set.role();
        references.extend(set.members().filter(|id| !id.is_empty()).map(|id| Reference { id, role }));
    }
    if references.is_empty() {
        let id = constraint.resource().ok_or("it names no resource")?;
        references.push(Reference { id, role: constraint.role() });
    }
    Ok(references)
}

/// The role that needs the ticket. `Started` stands for any role.
fn required_role(role: Field<'_, Role>) -> Result<Option<Role>, String> {
    let role = role.checked().map_err(|text| format!("'{text}' is not a role"))?;
    Ok(role.filter(|role| !matches!(role, Role::Started | Role::Unknown)))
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
