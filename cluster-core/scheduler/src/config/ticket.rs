//! Reads the `rsc_ticket` constraints (Pacemaker Explained, "Configuring Ticket Dependencies").

use super::{Config, ResourceIdx, Role};
use crate::{Input, Issue};
use rhapsody_cib::rules;
use rhapsody_xml::Element;
use smol_str::SmolStr;

/// The `loss-policy` of a constraint: the response when its ticket is revoked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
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

pub(super) fn read(input: &Input, config: &Config, issues: &mut Vec<Issue>) -> Vec<TicketDependency> {
    let mut result = Vec::new();
    for element in input.entries("constraints").filter(|&e| input.doc.name(e) == "rsc_ticket") {
        let id = input.doc.attr(element, "id").unwrap_or_default();
        match dependencies(input, config, element, id, issues) {
            Ok(parsed) => result.extend(parsed),
            Err(why) => issues.push(Issue::error(id, format!("Constraint '{id}' is ignored: {why}"))),
        }
    }
    result
}

fn dependencies(
    input: &Input,
    config: &Config,
    element: Element,
    id: &str,
    issues: &mut Vec<Issue>,
) -> Result<Vec<TicketDependency>, String> {
    let doc = input.doc;
    let ticket = doc.attr(element, "ticket").ok_or("it names no ticket")?;
    let mut references: Vec<(&str, Option<&str>)> = Vec::new();
    for set in doc.children_named(element, "resource_set").filter_map(|set| rules::referenced(doc, set)) {
        let members = doc.children_named(set, "resource_ref").filter_map(|member| doc.attr(member, "id"));
        references.extend(members.map(|member| (member, doc.attr(set, "role"))));
    }
    if references.is_empty() {
        references
            .push((doc.attr(element, "rsc").ok_or("it names no resource")?, doc.attr(element, "rsc-role")));
    }
    let policy = match doc.attr(element, "loss-policy") {
        Some("fence") if !config.settings.fencing => {
            let text = format!("The loss-policy of '{id}' counts as 'stop' because fencing is disabled");
            issues.push(Issue::warning(id, text));
            Some(LossPolicy::Stop)
        }
        Some("fence") => Some(LossPolicy::Fence),
        Some("freeze") => Some(LossPolicy::Freeze),
        Some("demote") => Some(LossPolicy::Demote),
        Some("stop") => Some(LossPolicy::Stop),
        _ => None,
    };
    let mut dependencies = Vec::new();
    for (name, role) in references {
        let role = role.map(|text| Role::parse(text).ok_or(format!("'{text}' is not a role"))).transpose()?;
        let role = role.filter(|role| !matches!(role, Role::Started | Role::Unknown));
        let default = if role == Some(Role::Promoted) { LossPolicy::Demote } else { LossPolicy::Stop };
        let itself = [SmolStr::new(name)];
        let listed = config.listed_under(name).filter(|_| config.resource_or_instance(name).is_none());
        for name in listed.unwrap_or(&itself) {
            let resource =
                config.resource_or_instance(name).ok_or(format!("there is no resource '{name}'"))?;
            // All instances of a cloned resource depend on the ticket.
            let is_cloned = config.resource(name).is_none();
            let resource =
                config.clone_of(resource).filter(|_| is_cloned).map_or(resource, |(clone, _)| clone);
            let loss_policy = policy.unwrap_or(default);
            dependencies.push(TicketDependency {
                id: id.into(),
                ticket: ticket.into(),
                resource,
                role,
                loss_policy,
            });
        }
    }
    Ok(dependencies)
}
