//! The expiring location constraints with which a rehearsal moves a service.

use crate::commands::rolling::view::{Placement, promotion_score_attribute};
use rhapsody_cib::{Cib, Element, ids, time};
use rhapsody_ops::values::role_for_schema;

/// The score of a fallback. It outweighs any usual score, but not INFINITY.
const FALLBACK_SCORE: &str = "100000";

/// A placement, and the score with which a constraint prefers it.
pub struct Preference {
    placement: Placement,
    score: &'static str,
}

impl Preference {
    /// The placement that the service is to move to.
    pub fn destination(placement: Placement) -> Preference {
        Preference { placement, score: "INFINITY" }
    }

    /// The original placement, to which the service returns at once after a failed start.
    pub fn fallback(placement: Placement) -> Preference {
        Preference { placement, score: FALLBACK_SCORE }
    }
}

/// Adds a constraint for each preference, and returns their ids. They expire at `until`, and the embedded engine removes
/// them if the node `owner` is lost.
pub fn add(cib: &mut Cib, preferences: &[Preference], owner: &str, until: i64) -> Vec<String> {
    let epoch = cib.version().epoch;
    let section = cib.constraints_mut();
    let mut created = Vec::new();
    for preference in preferences {
        let Placement { resource, node, .. } = &preference.placement;
        let name = format!("rehearsal-{resource}-on-{}", ids::sanitized_part(node));
        let id = ids::for_now(&name, epoch, owner);
        let location = append(cib, section, "rsc_location", &id, &[("rsc", resource.as_str())]);
        append_rule(cib, location, &id, preference, until);
        created.push(id);
    }
    created
}

/// Removes a location constraint, if it still exists.
pub fn remove(cib: &mut Cib, id: &str) {
    if let Some(constraint) = ids::find(cib, id).filter(|element| cib.name(*element) == "rsc_location") {
        cib.remove(constraint);
    }
}

/// Appends the rule that prefers the node until the given time. `id` is that of the constraint.
fn append_rule(cib: &mut Cib, location: Element, id: &str, preference: &Preference, until: i64) {
    let Placement { resource, node, promoted } = &preference.placement;
    let scoring = [("score", preference.score), ("boolean-op", "and")];
    let rule = append(cib, location, "rule", &format!("{id}-rule"), &scoring);
    if *promoted {
        let role = role_for_schema("Promoted", cib.schema());
        cib.set_attr(rule, "role", &role);
    }

    let on_node = [("attribute", "#uname"), ("operation", "eq"), ("value", node.as_str())];
    append(cib, rule, "expression", &format!("{id}-node"), &on_node);
    let end = time::format_utc(until);
    append(cib, rule, "date_expression", &format!("{id}-end"), &[("operation", "lt"), ("end", end.as_str())]);

    // Without this condition, INFINITY would also promote a replica whose agent has just withdrawn its score.
    if *promoted && let Some(attribute) = score_attribute(cib, resource) {
        let has_score =
            [("attribute", attribute.as_str()), ("operation", "gt"), ("value", "0"), ("type", "number")];
        append(cib, rule, "expression", &format!("{id}-score"), &has_score);
    }
}

fn append(cib: &mut Cib, parent: Element, name: &str, id: &str, attributes: &[(&str, &str)]) -> Element {
    let element = cib.append(parent, name);
    cib.set_attr(element, "id", id);
    for (attribute, value) in attributes {
        cib.set_attr(element, attribute, value);
    }
    element
}

/// The attribute with the promotion score of a clone of one primitive. A cloned group has none, since its scores are
/// added up.
fn score_attribute(cib: &Cib, clone: &str) -> Option<String> {
    let primitive = cib.child(ids::find(cib, clone)?, "primitive")?;
    Some(promotion_score_attribute(cib.attr(primitive, "id")?))
}
