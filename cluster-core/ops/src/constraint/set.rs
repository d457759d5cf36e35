//! Constraints made of resource sets: order, colocation, ticket.

use super::{ACTIONS, KINDS, LOSS, append, check_not_inside, check_score, word};
pub use crate::options::Options;
use crate::options::{self, Check, Table};
use crate::resource::tree;
use crate::values::{ROLES, TRUTH_HINT, TRUTHS};
use crate::work::{Stop, Work};
use crate::{ids, sections, values};
use rhapsody_api::{Report, messages};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const TRUTH: options::Kind = options::Kind::Fits(|value| TRUTHS.contains(&value), TRUTH_HINT);
const SET_OPTIONS: &Table = &[
    ("action", options::Kind::OneOf(ACTIONS)),
    ("require-all", TRUTH),
    ("role", options::Kind::OneOf(ROLES)),
    ("sequential", TRUTH),
];

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "NewResourceSet")]
pub struct Set {
    pub ids: Vec<String>,
    pub options: Options,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_set_list: Vec<Set>,
    pub constraint_options: Options,
    /// Allows a resource within a clone or bundle. The spelling is that of pcs.
    pub resource_in_clone_alowed: bool,
    /// Allows a constraint that duplicates another. The spelling is that of pcs.
    pub duplication_alowed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Order,
    Colocation,
    Ticket,
}

impl Kind {
    fn element(self) -> &'static str {
        match self {
            Kind::Order => "rsc_order",
            Kind::Colocation => "rsc_colocation",
            Kind::Ticket => "rsc_ticket",
        }
    }

    fn prefix(self) -> &'static str {
        match self {
            Kind::Order => "order",
            Kind::Colocation => "colocation",
            Kind::Ticket => "ticket",
        }
    }
}

pub fn order(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    create(work, request, Kind::Order)
}

pub fn colocation(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    create(work, request, Kind::Colocation)
}

pub fn ticket(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    create(work, request, Kind::Ticket)
}

fn create(work: &mut Work<'_>, request: Request, kind: Kind) -> Result<(), Stop> {
    let sets = request.resource_set_list;
    let mut options = check_options(work, &request.constraint_options, kind)?;
    for set in &sets {
        check_set(work, set);
    }
    work.check()?;
    for set in &sets {
        for id in &set.ids {
            check_member(work, id, request.resource_in_clone_alowed);
        }
    }
    work.check()?;
    if kind == Kind::Order {
        let all: Vec<&String> = sets.iter().flat_map(|set| &set.ids).collect();
        super::order::check_groups(work, &all)?;
        super::pitfalls::check_ordered_sets(work, &sets);
    }
    if kind == Kind::Colocation {
        for (set, id) in sets.iter().flat_map(|set| set.ids.iter().map(move |id| (set, id))) {
            let role = set.options.get("role").map(String::as_str);
            super::pitfalls::check_colocated_role(work, id, role, request.resource_in_clone_alowed);
        }
        if options.contains_key("influence") {
            work.require_schema((3, 6));
        }
        if !options.contains_key("score") {
            options.insert("score".to_owned(), "INFINITY".to_owned());
        }
    }
    check_duplicates(work, &sets, kind, request.duplication_alowed);
    work.check()?;
    let id = match options.get("id") {
        Some(id) => id.clone(),
        None => {
            let short: String =
                sets.iter().flat_map(|set| &set.ids).take(3).map(|id| abbreviate(id)).collect();
            ids::free(&work.cib, &format!("{}_set_{short}", kind.prefix()))
        }
    };
    let element = append(work, kind.element(), &id);
    for (name, value) in options.iter().filter(|(name, _)| *name != "id") {
        work.cib.set_attr(element, name, value);
    }
    for set in &sets {
        write_set(work, element, set);
    }
    Ok(())
}

/// The first and last character of an id, from which pcs builds the ids of set constraints.
fn abbreviate(id: &str) -> String {
    id.chars().next().into_iter().chain(id.chars().last()).collect()
}

fn write_set(work: &mut Work<'_>, constraint: Element, set: &Set) {
    let schema = work.cib.schema().map(str::to_owned);
    let doc = &mut work.cib;
    let base = format!("{}_set", doc.attr(constraint, "id").unwrap_or_default());
    let id = ids::free(doc, &base);
    let element = doc.append(constraint, "resource_set");
    doc.set_attr(element, "id", &id);
    for (name, value) in &set.options {
        match name.as_str() {
            "role" => doc.set_attr(element, name, &values::role_for_schema(value, schema.as_deref())),
            _ => doc.set_attr(element, name, value),
        }
    }
    for id in &set.ids {
        let member = doc.append(element, "resource_ref");
        doc.set_attr(member, "id", id);
    }
}

/// Validates the constraint's options, and returns them in their canonical spelling.
fn check_options(work: &mut Work<'_>, given: &Options, kind: Kind) -> Result<Options, Stop> {
    let allowed: &[&str] = match kind {
        Kind::Order => &["id", "kind", "symmetrical"],
        Kind::Colocation => &["id", "influence", "score"],
        Kind::Ticket => &["id", "loss-policy", "ticket"],
    };
    let invalid: Vec<&String> = given.keys().filter(|name| !allowed.contains(&name.as_str())).collect();
    if !invalid.is_empty() {
        return work.stop(messages::invalid_options("", &invalid, allowed));
    }
    let mut options = given.clone();
    for (name, value) in &mut options {
        let words = match name.as_str() {
            "kind" => KINDS,
            "symmetrical" | "influence" => TRUTHS,
            "loss-policy" if LOSS.contains(&value.as_str()) => continue,
            "loss-policy" => return work.stop(messages::invalid_option_value(name, value, LOSS)),
            "score" => {
                check_score(work, value);
                continue;
            }
            "id" => {
                work.check_new_id(value, "constraint id");
                continue;
            }
            _ => continue,
        };
        match word(value, words) {
            Some(word) => *value = word.to_owned(),
            None => return work.stop(messages::invalid_option_value(name, value, words)),
        }
    }
    if kind == Kind::Ticket {
        super::ticket::check_name(work, given.get("ticket").map_or("", String::as_str));
    }
    work.check()?;
    Ok(options)
}

fn check_set(work: &mut Work<'_>, set: &Set) {
    let check = Check::new("set", SET_OPTIONS);
    check.names(set.options.keys(), &mut work.reports);
    for (name, value) in &set.options {
        check.option(name, value, &mut work.reports);
    }
}

/// Checks that the id names a resource or a tag that a constraint may refer to.
pub(super) fn check_member(work: &mut Work<'_>, id: &str, force: bool) {
    match tree::find(&work.cib, id) {
        Some(resource) => check_not_inside(work, resource, force),
        None if ids::find(&work.cib, id).is_some_and(|found| work.cib.name(found) == "tag") => {}
        None => work.error(messages::id_not_found(id, &[])),
    }
}

fn members(doc: &Document, set: Element) -> Vec<String> {
    doc.children_named(set, "resource_ref")
        .filter_map(|member| doc.attr(member, "id"))
        .map(str::to_owned)
        .collect()
}

/// Reports constraints whose sets have the same resources in the same order. Options are ignored.
fn check_duplicates(work: &mut Work<'_>, sets: &[Set], kind: Kind, force: bool) {
    let doc = &work.cib;
    let Some(section) = sections::get(doc, "constraints") else { return };
    let new_members: Vec<&Vec<String>> = sets.iter().map(|set| &set.ids).collect();
    let mut duplicate_ids: Vec<String> = Vec::new();
    for other in doc.children_named(section, kind.element()) {
        let other_members: Vec<Vec<String>> =
            doc.children_named(other, "resource_set").map(|set| members(doc, set)).collect();
        if !other_members.is_empty() && other_members.iter().collect::<Vec<_>>() == new_members {
            duplicate_ids.push(tree::id(doc, other));
        }
    }
    duplicates(work, &duplicate_ids, force);
}

/// Reports the duplicate constraints in `duplicate_ids`, if there are any.
pub(super) fn duplicates(work: &mut Work<'_>, duplicate_ids: &[String], force: bool) {
    if !duplicate_ids.is_empty() {
        work.report(Report::info(messages::duplicate_constraints_list(duplicate_ids)));
        work.forceable(force, messages::duplicate_constraints_exist(duplicate_ids));
    }
}
