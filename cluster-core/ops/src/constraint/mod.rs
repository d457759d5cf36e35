//! Operations on constraints.

pub mod colocation;
pub mod config;
pub mod location;
pub mod order;
mod pitfalls;
pub mod remove;
pub mod rule;
pub mod set;
pub mod ticket;

use crate::options::{Check, Kind};
use crate::resource::tree;
use crate::work::{Stop, Work};
use crate::{ids, sections};
use rhapsody_api::messages;
use rhapsody_xml::{Document, Element};

/// The actions that an order can sequence.
const ACTIONS: &[&str] = &["demote", "promote", "start", "stop"];
/// The values of an order's `kind`.
const KINDS: &[&str] = &["Mandatory", "Optional", "Serialize"];
/// The values of a ticket constraint's `loss-policy`.
const LOSS: &[&str] = &["demote", "fence", "freeze", "stop"];

/// Finds `value` among `words`, ignoring case, and returns its canonical spelling.
fn word(value: &str, words: &'static [&'static str]) -> Option<&'static str> {
    words.iter().find(|word| word.eq_ignore_ascii_case(value)).copied()
}

/// Reports an invalid score.
fn check_score(work: &mut Work<'_>, score: &str) {
    Kind::Score.check("score", score, &mut work.reports);
}

fn check_discovery(work: &mut Work<'_>, discovery: &str, force: bool) {
    let check = Check { force: Some(force), ..Check::new("", &[]) };
    let kind = Kind::OneOf(&["always", "exclusive", "never"]);
    check.value("resource-discovery", kind, discovery, &mut work.reports);
}

/// Checks that a constraint may name this resource. A member of a clone or bundle requires `force`.
fn check_resource(work: &mut Work<'_>, id: &str, force: bool) {
    match tree::find(&work.cib, id) {
        None => work.error(messages::id_not_found_of_resource(id)),
        // With `force`, there is not even a warning.
        Some(_) if force => {}
        Some(resource) => check_not_inside(work, resource, false),
    }
}

/// Reports a resource within a clone or bundle, because constraints should name the clone or bundle instead.
fn check_not_inside(work: &mut Work<'_>, resource: Element, force: bool) {
    let doc = &work.cib;
    if let Some(outer) = enclosing_clone(doc, resource) {
        let kind = if doc.name(outer) == "bundle" { "bundle" } else { "clone" };
        let (id, outer) = (tree::id(doc, resource), tree::id(doc, outer));
        work.forceable(force, messages::resource_for_constraint_is_multiinstance(&id, kind, &outer));
    }
}

/// The clone or bundle that contains the resource, if any.
fn enclosing_clone(doc: &Document, resource: Element) -> Option<Element> {
    let top = tree::top(doc, resource);
    (top != resource && (tree::is_clone(doc, top) || doc.name(top) == "bundle")).then_some(top)
}

/// Appends a constraint element. The caller must have checked that the id is unused.
fn append(work: &mut Work<'_>, name: &str, id: &str) -> Element {
    let section = sections::make(&mut work.cib, "constraints");
    let element = work.cib.append(section, name);
    work.cib.set_attr(element, "id", id);
    element
}

/// Checks an id that a user chose for a constraint.
fn check_id(work: &mut Work<'_>, id: &str) {
    if let Some(message) = ids::problem(id, "constraint id") {
        work.error(message);
    } else if ids::find(&work.cib, id).is_some() {
        work.error(messages::id_already_exists_specify_another(id));
    }
}

/// Refuses a constraint that duplicates those in `duplicates`. `describe` formats one of them for the message.
fn refuse_duplicates(
    work: &mut Work<'_>,
    duplicates: &[Element],
    describe: fn(&Document, Element) -> String,
) -> Result<(), Stop> {
    if duplicates.is_empty() {
        return Ok(());
    }
    let ids: Vec<String> = duplicates.iter().map(|other| tree::id(&work.cib, *other)).collect();
    let lines: Vec<String> = duplicates.iter().map(|other| describe(&work.cib, *other)).collect();
    work.forceable(false, messages::duplicate_constraints_exist_shown(&ids, &lines));
    Err(Stop)
}

/// The `kind` of an order as it is written to the CIB, or `given` if there is no such kind.
pub(crate) fn order_kind(given: &str) -> &str {
    word(given, KINDS).unwrap_or(given)
}
