//! `constraint ticket add TICKET [ROLE] RESOURCE`, and its removal.

use super::set::{check_member, duplicates};
use super::{LOSS, append};
use crate::options::{Check, Kind, Options};
use crate::resource::{references, tree};
use crate::work::{Stop, Work};
use crate::{booth, ids, sections, values};
use rhapsody_api::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// The name of the ticket.
    pub ticket_key: String,
    pub resource_id: String,
    /// `loss-policy`, `rsc-role`, `id`.
    pub options: Options,
    /// Allows a resource within a clone or bundle. The spelling is that of pcs.
    pub resource_in_clone_alowed: bool,
    /// Allows a constraint that duplicates another. The spelling is that of pcs.
    pub duplication_alowed: bool,
}

/// Checks that the ticket has a name that booth accepts.
pub(super) fn check_name(work: &mut Work<'_>, ticket: &str) {
    if ticket.is_empty() {
        work.error(messages::required_options_are_missing("", &["ticket"]));
    } else {
        booth::ticket::check_name(ticket, &mut work.reports);
    }
}

pub fn create(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let mut options = request.options.clone();
    let check = Check::new("", &[("id", Kind::Any), ("loss-policy", Kind::OneOf(LOSS))]);
    // Users give the role before the resource, so it is not listed among the allowed options.
    check.names(options.keys().filter(|name| *name != "rsc-role"), &mut work.reports);
    if let Some(role) = options.get_mut("rsc-role") {
        match values::role(role) {
            Some(canonical) => *role = canonical.to_owned(),
            None => work.error(messages::invalid_option_value("rsc-role", role, values::ROLES)),
        }
    }
    if let Some(policy) = options.get("loss-policy") {
        check.option("loss-policy", policy, &mut work.reports);
    }
    check_name(work, &request.ticket_key);
    if let Some(id) = options.get("id") {
        work.check_new_id(id, "constraint id");
    }
    check_member(work, &request.resource_id, request.resource_in_clone_alowed);
    work.check()?;
    let role = options.get("rsc-role").cloned();
    let duplicate_ids = find_duplicates(work, &request.ticket_key, &request.resource_id, role.as_deref());
    let duplicate_ids: Vec<String> =
        duplicate_ids.into_iter().map(|found| tree::id(&work.cib, found)).collect();
    duplicates(work, &duplicate_ids, request.duplication_alowed);
    work.check()?;
    let id = match options.get("id") {
        Some(id) => id.clone(),
        None => {
            let role_suffix = role.as_ref().map(|role| format!("-{role}")).unwrap_or_default();
            let base = format!("ticket-{}-{}{role_suffix}", request.ticket_key, request.resource_id);
            ids::free(&work.cib, &ids::sanitized(&base, ""))
        }
    };
    let element = append(work, "rsc_ticket", &id);
    let role = role.map(|role| work.role_for_cib(&role));
    let doc = &mut work.cib;
    doc.set_attr(element, "ticket", &request.ticket_key);
    doc.set_attr(element, "rsc", &request.resource_id);
    if let Some(policy) = options.get("loss-policy") {
        doc.set_attr(element, "loss-policy", policy);
    }
    if let Some(role) = role {
        doc.set_attr(element, "rsc-role", &role);
    }
    Ok(())
}

/// Ticket constraints of a resource with the same role.
fn find_duplicates(work: &Work<'_>, ticket: &str, resource: &str, role: Option<&str>) -> Vec<Element> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return Vec::new() };
    doc.children_named(section, "rsc_ticket")
        .filter(|found| {
            let other = doc.attr(*found, "rsc-role").map(|role| values::role(role).unwrap_or(role));
            doc.attr(*found, "ticket") == Some(ticket)
                && doc.attr(*found, "rsc") == Some(resource)
                && other == role
        })
        .collect()
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub ticket_key: String,
    pub resource_id: String,
}

/// Takes a resource out of a ticket's constraints, sets included. Returns whether it was in any.
pub fn remove_ticket(work: &mut Work<'_>, request: RemoveRequest) -> Result<bool, Stop> {
    let section = sections::get(&work.cib, "constraints");
    let mut found: Vec<Element> = Vec::new();
    if let Some(section) = section {
        let doc = &work.cib;
        for constraint in doc.children_named(section, "rsc_ticket") {
            if doc.attr(constraint, "ticket") != Some(&request.ticket_key) {
                continue;
            }
            if doc.attr(constraint, "rsc") == Some(&request.resource_id) {
                found.push(constraint);
            }
            found.extend(doc.descendants(constraint).filter(|member| {
                doc.name(*member) == "resource_ref" && doc.attr(*member, "id") == Some(&request.resource_id)
            }));
        }
    }
    let any_removed = !found.is_empty();
    for element in found {
        references::remove_with_empty_parents(&mut work.cib, element);
    }
    Ok(any_removed)
}
