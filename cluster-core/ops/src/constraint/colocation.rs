//! `constraint colocation add [ROLE] A with [ROLE] B`, and its removal by the two resources.

use super::{append, check_id, check_resource, check_score, refuse_duplicates};
use crate::work::{Stop, Work};
use crate::{ids, sections, values};
use indexmap::IndexMap;
use rhapsody_api::{Report, messages};
use rhapsody_cib::boolean;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const OPTIONS: &[&str] = &["id", "influence", "node-attribute", "score"];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource: String,
    pub role: Option<String>,
    /// The resource that `resource` follows.
    pub with: String,
    pub with_role: Option<String>,
    /// `score`, `id`, `influence`, `node-attribute`.
    pub options: IndexMap<String, String>,
    pub force: bool,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let mut role = parse_role(work, request.role.as_deref())?;
    let mut with_role = parse_role(work, request.with_role.as_deref())?;
    let score = request.options.get("score").map_or("INFINITY", String::as_str).to_owned();
    for (name, value) in &request.options {
        if value.is_empty() {
            return work.stop(messages::option_cannot_be_empty_value(name));
        }
    }
    for id in [&request.resource, &request.with] {
        check_resource(work, id, request.force);
        work.check()?;
    }
    super::pitfalls::check_colocated_role(work, &request.with, with_role.as_deref(), request.force);
    check_score(work, &score);
    for name in request.options.keys() {
        if !OPTIONS.contains(&name.as_str()) {
            return work.stop(messages::invalid_options("", &[name], OPTIONS));
        }
    }
    if let Some(influence) = request.options.get("influence")
        && boolean::parse(influence).is_none()
    {
        return work.stop(messages::invalid_option_value_allowed("influence", influence, &["false", "true"]));
    }
    let id = match request.options.get("id") {
        Some(id) => {
            check_id(work, id);
            id.clone()
        }
        None => ids::free(&work.cib, &format!("colocation-{}-{}-{score}", request.resource, request.with)),
    };
    work.check()?;
    if !request.force {
        check_duplicates(work, &request, role.as_deref(), with_role.as_deref())?;
    }
    if request.options.contains_key("influence") {
        work.require_schema((3, 6));
    }
    // If only one role is given, the other defaults to Started.
    if role.is_some() != with_role.is_some() {
        role.get_or_insert_with(|| "Started".to_owned());
        with_role.get_or_insert_with(|| "Started".to_owned());
    }
    let role = role.map(|role| work.role_for_cib(&role));
    let with_role = with_role.map(|role| work.role_for_cib(&role));
    let element = append(work, "rsc_colocation", &id);
    let doc = &mut work.cib;
    doc.set_attr(element, "rsc", &request.resource);
    doc.set_attr(element, "with-rsc", &request.with);
    doc.set_attr(element, "score", &score);
    for (name, value) in [("rsc-role", &role), ("with-rsc-role", &with_role)] {
        if let Some(value) = value {
            doc.set_attr(element, name, value);
        }
    }
    for (name, value) in &request.options {
        if !matches!(name.as_str(), "score" | "id") {
            doc.set_attr(element, name, value);
        }
    }
    Ok(())
}

/// Normalizes a role. A legacy name is accepted with a deprecation warning.
fn parse_role(work: &mut Work<'_>, given: Option<&str>) -> Result<Option<String>, Stop> {
    let Some(given) = given else { return Ok(None) };
    let Some(role) = values::role(given) else {
        return work.stop(messages::invalid_option_value_allowed("role", given, values::ROLES));
    };
    if values::is_old_role(given) {
        work.report(Report::deprecation(messages::deprecated_option_value_role(given, role)));
    }
    Ok(Some(role.to_owned()))
}

/// Refuses a colocation if one with the same resources and roles exists. Scores are ignored.
fn check_duplicates(
    work: &mut Work<'_>,
    request: &Request,
    role: Option<&str>,
    with_role: Option<&str>,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return Ok(()) };
    let role_or_default = |role: Option<&str>| role.and_then(values::role).unwrap_or("Started");
    let is_same = |other| {
        doc.name(other) == "rsc_colocation"
            && doc.attr(other, "with-rsc") == Some(request.with.as_str())
            && role_or_default(doc.attr(other, "rsc-role")) == role_or_default(role)
            && role_or_default(doc.attr(other, "with-rsc-role")) == role_or_default(with_role)
    };
    let duplicates: Vec<Element> = doc.with_attr(section, "rsc", &request.resource, is_same).collect();
    refuse_duplicates(work, &duplicates, crate::dto::constraints::short_colocation)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub resource: String,
    pub with: String,
}

/// Removes every colocation of two resources, in whichever order they are given.
pub fn remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    let doc = &work.cib;
    let section = sections::get(doc, "constraints");
    let colocations: Vec<Element> = section
        .map(|section| doc.children_named(section, "rsc_colocation").collect::<Vec<_>>())
        .unwrap_or_default()
        .into_iter()
        .filter(|constraint| {
            let pair =
                (doc.attr(*constraint, "rsc").unwrap_or(""), doc.attr(*constraint, "with-rsc").unwrap_or(""));
            pair == (request.resource.as_str(), request.with.as_str())
                || pair == (request.with.as_str(), request.resource.as_str())
        })
        .collect();
    if colocations.is_empty() {
        let resources = [request.resource, request.with];
        return work.stop(messages::constraint_not_found_of_resources("colocation", &resources));
    }
    for constraint in colocations {
        work.cib.remove(constraint);
    }
    Ok(())
}
