//! `constraint order [ACTION] A then [ACTION] B`.

use super::{ACTIONS, KINDS, append, check_id, check_resource, check_score, refuse_duplicates, word};
use crate::resource::tree;
use crate::values::TRUTHS;
use crate::work::{Stop, Work};
use crate::{ids, sections};
use indexmap::IndexMap;
use rhapsody_api::{Report, messages};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const OPTIONS: &[&str] = &["id", "kind", "require-all", "symmetrical"];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub first: String,
    pub first_action: Option<String>,
    pub then: String,
    pub then_action: Option<String>,
    /// `kind`, `symmetrical`, `require-all`, `id`, `score`.
    pub options: IndexMap<String, String>,
    pub force: bool,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let first_action = parse_action(work, request.first_action.as_deref())?;
    let then_action = parse_action(work, request.then_action.as_deref())?;
    for id in [&request.first, &request.then] {
        check_resource(work, id, request.force);
        work.check()?;
    }
    check_groups(work, &[&request.first, &request.then])?;
    let mut attributes = check_options(work, &request.options)?;
    if !request.options.contains_key("id") && !attributes.iter().any(|(name, _)| name == "id") {
        let suffix = match (request.options.get("kind"), request.options.get("score")) {
            (Some(kind), _) => kind.clone(),
            (None, Some(score)) => score.clone(),
            (None, None) => "mandatory".to_owned(),
        };
        let id = ids::free(&work.cib, &format!("order-{}-{}-{suffix}", request.first, request.then));
        attributes.push(("id".to_owned(), id));
    }
    if !request.force {
        check_duplicates(work, &request.first, &first_action, &request.then, &then_action)?;
    }
    // Only a mandatory, symmetrical order suggests that stopping `first` also demotes `then`.
    let weakens_order = |(name, value): &(String, String)| {
        matches!(
            (&**name, &**value),
            ("kind", "Optional" | "Serialize") | ("symmetrical", "false" | "0") | ("score", "0")
        )
    };
    if !attributes.iter().any(weakens_order) {
        super::pitfalls::check_mandatory_order(
            work,
            (&request.first, &first_action),
            (&request.then, &then_action),
        );
    }
    report_adding(work, &request, &first_action, &then_action);
    let id = attributes.iter().find(|(name, _)| name == "id").map(|(_, id)| id.clone()).unwrap_or_default();
    let element = append(work, "rsc_order", &id);
    work.cib.set_attr(element, "first", &request.first);
    work.cib.set_attr(element, "then", &request.then);
    work.cib.set_attr(element, "first-action", &first_action);
    work.cib.set_attr(element, "then-action", &then_action);
    for (name, value) in &attributes {
        work.cib.set_attr(element, name, value);
    }
    Ok(())
}

fn parse_action(work: &mut Work<'_>, given: Option<&str>) -> Result<String, Stop> {
    let given = given.unwrap_or("start");
    if ACTIONS.contains(&given) {
        return Ok(given.to_owned());
    }
    work.stop(messages::invalid_option_value_allowed("action", given, ACTIONS))
}

/// Refuses an order between members of one group, which the group already orders.
pub(super) fn check_groups(work: &mut Work<'_>, ids: &[&String]) -> Result<(), Stop> {
    let doc = &work.cib;
    let mut groups: Vec<Element> = Vec::new();
    for id in ids {
        let parent = tree::find(doc, id).and_then(|found| doc.parent(found));
        let Some(group) = parent.filter(|parent| doc.name(*parent) == "group") else { continue };
        if groups.contains(&group) {
            return work.stop(messages::cannot_order_in_group());
        }
        groups.push(group);
    }
    Ok(())
}

/// Validates the options, and returns them as attributes in their canonical spelling.
fn check_options(
    work: &mut Work<'_>,
    options: &IndexMap<String, String>,
) -> Result<Vec<(String, String)>, Stop> {
    let mut attributes = Vec::new();
    for (name, value) in options {
        let allowed = match name.as_str() {
            "kind" => KINDS,
            "symmetrical" | "require-all" => TRUTHS,
            "id" => {
                check_id(work, value);
                &[]
            }
            "score" => {
                work.report(Report::deprecation(messages::deprecated_option("", name, &[""; 0])));
                check_score(work, value);
                &[]
            }
            _ => return work.stop(messages::invalid_options("", &[name], OPTIONS)),
        };
        work.check()?;
        let value = match word(value, allowed) {
            Some(word) => word,
            None if allowed.is_empty() => value,
            None => return work.stop(messages::invalid_option_value_allowed(name, value, allowed)),
        };
        attributes.push((name.clone(), value.to_owned()));
    }
    Ok(attributes)
}

fn check_duplicates(
    work: &mut Work<'_>,
    first: &str,
    first_action: &str,
    then: &str,
    then_action: &str,
) -> Result<(), Stop> {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return Ok(()) };
    let is_same = |other| {
        let other_first = doc.attr(other, "first-action").unwrap_or("start");
        doc.name(other) == "rsc_order"
            && doc.attr(other, "first") == Some(first)
            && other_first == first_action
            && doc.attr(other, "then-action").unwrap_or(other_first) == then_action
    };
    // Many resources are ordered after the same one, so `then` has the fewer matches.
    let duplicates: Vec<Element> = doc.with_attr(section, "then", then, is_same).collect();
    refuse_duplicates(work, &duplicates, crate::dto::constraints::short_order)
}

/// Reports the new constraint in pcs's wording, which users and scripts look for.
fn report_adding(work: &mut Work<'_>, request: &Request, first_action: &str, then_action: &str) {
    let given = request.options.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let mut options: Vec<_> = given.filter(|(name, _)| !matches!(*name, "kind" | "score")).collect();
    options.extend([("first-action", first_action), ("then-action", then_action)]);
    let weight = match (request.options.get("kind"), request.options.get("score")) {
        (None, Some(score)) => ("score", score.as_str()),
        (kind, _) => ("kind", kind.map_or("Mandatory", String::as_str)),
    };
    let message = messages::constraint_adding(&request.first, &request.then, weight, &options);
    work.report(Report::info(message));
}
