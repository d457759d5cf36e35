//! Reads constraints from the XML of a CIB, to find out which resources and node attributes they name.

use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::config::Config;

/// The built-in node attribute with the node's name.
const NODE_NAME_ATTRIBUTE: &str = "#uname";

/// The constraints of all kinds.
pub fn elements(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.constraints().into_iter().flat_map(move |section| cib.children(section))
}

/// The ids in the resource sets of a constraint.
pub fn set_members(cib: &Cib, constraint: Element) -> impl Iterator<Item = &str> {
    let references = cib.descendants(constraint).filter(move |e| cib.name(*e) == "resource_ref");
    references.filter_map(move |e| cib.attr(e, "id"))
}

/// The ids that a constraint names in these XML `attributes`, followed by those in its resource sets. A tag or
/// template is replaced by the ids that it stands for.
pub fn resource_ids<'a>(
    cib: &'a Cib,
    config: &'a Config,
    constraint: Element,
    attributes: &[&str],
) -> Vec<&'a str> {
    let in_attributes = attributes.iter().filter_map(|name| cib.attr(constraint, name));
    let mut ids = Vec::new();
    for id in in_attributes.chain(set_members(cib, constraint)) {
        match config.listed_under(id) {
            Some(listed) => ids.extend(listed.iter().map(|id| id.as_str())),
            None => ids.push(id),
        }
    }
    ids
}

/// The node attributes that the rules of a constraint test, apart from the node's name.
pub fn rule_attributes(cib: &Cib, constraint: Element) -> impl Iterator<Item = &str> {
    let attributes = cib.descendants(constraint).filter_map(move |e| cib.attr(e, "attribute"));
    attributes.filter(|name| *name != NODE_NAME_ATTRIBUTE)
}
