//! `constraint location RESOURCE rule ...`

use super::set::{check_member, duplicates};
use super::{append, check_discovery, check_score};
use crate::options::{Check, Kind, Options};
use crate::resource::tree;
use crate::rule_text::{self, Takes};
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, sections, values};
use rhapsody_api::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// `PLAIN` or `REGEX`.
    pub resource_id_type: String,
    pub resource_id: String,
    pub rule: String,
    /// `id`, `role`, `score`, `score-attribute`.
    pub rule_options: Options,
    /// `id`, `resource-discovery`.
    pub constraint_options: Options,
    pub force_flags: ForceFlags,
    /// The id of an existing location constraint that gets the rule; the resource is then not given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add_to: Option<String>,
}

/// Creates a location constraint with a rule, or adds the rule to the constraint `add_to`.
pub fn create(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let force = request.force_flags.force();
    let is_pattern = request.resource_id_type == "REGEX";
    let existing = request.add_to.as_deref().map(|id| find_location(work, id)).transpose()?;
    if !is_pattern && existing.is_none() {
        check_member(work, &request.resource_id, force);
    }
    check_options(work, &request, force);
    let takes = Takes { attributes: true, ..Takes::default() };
    let rule = rule_text::read(&request.rule, takes, &mut work.reports);
    work.check()?;
    let Some(rule) = rule else { return Err(Stop) };
    // Rules are written in the syntax of this schema.
    work.require_schema((3, 9));
    let element = match existing {
        Some(element) => {
            // A location has a node and a score, or rules.
            for name in ["node", "score"] {
                work.cib.remove_attr(element, name);
            }
            element
        }
        None => {
            check_duplicates(work, &request, is_pattern, &rule, force);
            work.check()?;
            let id = match request.constraint_options.get("id") {
                Some(id) => id.clone(),
                None => {
                    ids::free(&work.cib, &ids::sanitized(&format!("location-{}", request.resource_id), ""))
                }
            };
            let element = append(work, "rsc_location", &id);
            work.cib.set_attr(element, if is_pattern { "rsc-pattern" } else { "rsc" }, &request.resource_id);
            element
        }
    };
    let id = tree::id(&work.cib, element);
    let doc = &mut work.cib;
    if let Some(discovery) = request.constraint_options.get("resource-discovery") {
        doc.set_attr(element, "resource-discovery", discovery);
    }
    let rule_element = rule.write(doc, element, 0, request.rule_options.get("id").map(String::as_str), &id);
    if let Some(role) = request.rule_options.get("role").and_then(|role| values::role(role)) {
        let role = work.role_for_cib(role);
        work.cib.set_attr(rule_element, "role", &role);
    }
    match (request.rule_options.get("score"), request.rule_options.get("score-attribute")) {
        (None, Some(attribute)) => work.cib.set_attr(rule_element, "score-attribute", attribute),
        (score, _) => work.cib.set_attr(rule_element, "score", score.map_or("INFINITY", String::as_str)),
    }
    Ok(())
}

fn find_location(work: &mut Work<'_>, id: &str) -> Result<rhapsody_xml::Element, Stop> {
    match ids::find(&work.cib, id).filter(|found| work.cib.name(*found) == "rsc_location") {
        Some(element) => Ok(element),
        None => work.stop(messages::constraint_not_found(id)),
    }
}

fn check_options(work: &mut Work<'_>, request: &Request, force: bool) {
    let rule = &request.rule_options;
    let names =
        &[("id", Kind::Any), ("role", Kind::Any), ("score", Kind::Any), ("score-attribute", Kind::Any)];
    Check::new("rule", names).names(rule.keys(), &mut work.reports);
    for (options, what) in [(&request.constraint_options, "constraint id"), (rule, "rule id")] {
        if let Some(id) = options.get("id") {
            work.check_new_id(id, what);
        }
    }
    if let Some(discovery) = request.constraint_options.get("resource-discovery") {
        check_discovery(work, discovery, force);
    }
    if let Some(role) = rule.get("role")
        && !matches!(values::role(role), Some("Promoted" | "Unpromoted"))
    {
        work.error(messages::invalid_option_value("role", role, &["Promoted", "Unpromoted"]));
    }
    if rule.contains_key("score") && rule.contains_key("score-attribute") {
        work.error(messages::mutually_exclusive_pair("rule", "score", "score-attribute"));
    }
    if let Some(score) = rule.get("score") {
        check_score(work, score);
    }
}

/// Reports constraints that have the same rule for the same resource, ignoring ids, scores and roles.
fn check_duplicates(
    work: &mut Work<'_>,
    request: &Request,
    is_pattern: bool,
    rule: &rule_text::Rule,
    force: bool,
) {
    let mut scratch = rhapsody_xml::Document::new("rsc_location");
    let root = scratch.root();
    let rule_element = rule.write(&mut scratch, root, 0, None, "x");
    let new_form = comparable_form(&scratch, rule_element);
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return };
    let attribute = if is_pattern { "rsc-pattern" } else { "rsc" };
    let duplicate_ids: Vec<String> = doc
        .children_named(section, "rsc_location")
        .filter(|other| doc.attr(*other, attribute) == Some(&request.resource_id))
        .filter(|other| {
            doc.children_named(*other, "rule").any(|found| comparable_form(doc, found) == new_form)
        })
        .map(|other| tree::id(doc, other))
        .collect();
    duplicates(work, &duplicate_ids, force);
}

/// A comparable form of a rule, without its ids, scores and role.
fn comparable_form(doc: &rhapsody_xml::Document, element: rhapsody_xml::Element) -> String {
    let mut attributes: Vec<String> = doc
        .attrs(element)
        .filter(|(name, _)| !matches!(*name, "id" | "score" | "score-attribute" | "role"))
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    attributes.sort();
    let inner: Vec<String> = doc.children(element).map(|child| comparable_form(doc, child)).collect();
    format!("{}[{}]({})", doc.name(element), attributes.join(","), inner.join(";"))
}
