//! The location constraints that a move or a ban leaves in the CIB. pcs, crmsh and `crm_resource` recognise them by
//! their ids, so every front end writes and finds them here.

use rhapsody_cib::constraints::{self, Location};
use rhapsody_cib::{Cib, Element, duration, ids, time};
use std::collections::HashSet;

const BAN_PREFIX: &str = "cli-ban-";
const PREFERENCE_PREFIX: &str = "cli-prefer-";
/// Lifetimes are added in UTC.
const UTC_OFFSET_S: i32 = 0;

/// The id of the constraint that bans `resource` from `node`.
pub fn ban_id(resource: &str, node: &str) -> String {
    format!("{BAN_PREFIX}{resource}-on-{node}")
}

/// Whether a move or a ban has created the constraint with this id.
pub(crate) fn is_ban_or_preference(id: &str) -> bool {
    id.starts_with(BAN_PREFIX) || id.starts_with(PREFERENCE_PREFIX)
}

/// Whether `new` draws a resource to a node by a location constraint that `old` lacks, or has in another form. That
/// moves it as the preference of a move does. A ban is none.
pub fn adds_preference(old: &Cib, new: &Cib) -> bool {
    let preferences = |cib: &Cib| -> HashSet<String> {
        let attracts = |part| cib.attr(part, "score").is_some_and(|score| !score.starts_with('-'));
        let found = constraints::all(cib).filter(|it| {
            cib.name(it.element()) == "rsc_location" && cib.descendants(it.element()).any(attracts)
        });
        found.map(|it| cib.compact(it.element())).collect()
    };
    !preferences(new).is_subset(&preferences(old))
}

fn preference_id(resource: &str) -> String {
    format!("{PREFERENCE_PREFIX}{resource}")
}

/// The end of an ISO 8601 `lifetime` that begins `now`. `None` if it is invalid, or ends beyond the calendar.
pub fn end_of(lifetime: &str, now: i64) -> Option<String> {
    let end = time::add(now, duration::iso(lifetime)?, UTC_OFFSET_S)?;
    time::civil(end, UTC_OFFSET_S).map(|_| time::format_utc(end))
}

/// A role of a resource on a node, to be banned or preferred.
pub struct Placement<'a> {
    pub resource: &'a str,
    pub role: &'a str,
    pub node: &'a str,
    /// When the constraint expires; `None` keeps it until it is cleared.
    pub end: Option<&'a str>,
}

/// The ids of the elements within a constraint that expires.
struct RuleIds {
    rule: String,
    node_expression: String,
    date_expression: String,
}

impl Placement<'_> {
    /// Writes a constraint with the score `-INFINITY`.
    pub fn ban(&self, cib: &mut Cib) {
        let id = ban_id(self.resource, self.node);
        let rule_ids = RuleIds {
            rule: format!("{id}-rule"),
            node_expression: format!("{id}-expr"),
            date_expression: format!("{id}-lifetime"),
        };
        self.write(cib, &id, "-INFINITY", &rule_ids);
    }

    /// Prefers the node and lifts a ban from it. Returns whether there was such a ban.
    pub fn prefer(&self, cib: &mut Cib) -> bool {
        let resource = self.resource;
        let was_banned = remove_constraint(cib, &ban_id(resource, self.node));
        let rule_ids = RuleIds {
            rule: format!("{PREFERENCE_PREFIX}rule-{resource}"),
            node_expression: format!("{PREFERENCE_PREFIX}expr-{resource}"),
            date_expression: format!("{PREFERENCE_PREFIX}lifetime-end-{resource}"),
        };
        self.write(cib, &preference_id(resource), "INFINITY", &rule_ids);
        was_banned
    }

    /// Writes the constraint, and replaces an older one of the same id. One that expires has its node and score in a
    /// rule.
    fn write(&self, cib: &mut Cib, id: &str, score: &str, rule_ids: &RuleIds) {
        remove_constraint(cib, id);
        let section = cib.constraints_mut();
        let location =
            append(cib, section, "rsc_location", &[("id", id), ("rsc", self.resource), ("role", self.role)]);
        let Some(end) = self.end else {
            cib.set_attr(location, "node", self.node);
            cib.set_attr(location, "score", score);
            return;
        };
        let rule = [("id", rule_ids.rule.as_str()), ("score", score), ("boolean-op", "and")];
        let on_node = [
            ("id", rule_ids.node_expression.as_str()),
            ("attribute", "#uname"),
            ("operation", "eq"),
            ("value", self.node),
            ("type", "string"),
        ];
        let before_end = [("id", rule_ids.date_expression.as_str()), ("operation", "lt"), ("end", end)];
        let rule = append(cib, location, "rule", &rule);
        append(cib, rule, "expression", &on_node);
        append(cib, rule, "date_expression", &before_end);
    }
}

fn append(cib: &mut Cib, parent: Element, name: &str, attributes: &[(&str, &str)]) -> Element {
    let element = cib.append(parent, name);
    for (attribute, value) in attributes {
        cib.set_attr(element, attribute, value);
    }
    element
}

/// Removes the constraint with this id, and returns whether there was one.
fn remove_constraint(cib: &mut Cib, id: &str) -> bool {
    let constraint = constraints::all(cib).find(|each| each.id() == id).map(|each| each.element());
    if let Some(constraint) = constraint {
        cib.remove(constraint);
    }
    constraint.is_some()
}

/// The bans and preferences of `resource`, on `node` or on all nodes. Without a resource, those of all resources.
pub fn find(cib: &Cib, resource: Option<&str>, node: Option<&str>) -> Vec<Element> {
    let matches = |location: &Location| {
        let id = location.id();
        match (resource, node) {
            (None, _) => is_ban_or_preference(id),
            (Some(resource), None) => is_preference_of(id, resource) || is_ban_of(*location, resource),
            (Some(resource), Some(node)) => {
                let is_node = |name: &str| name.eq_ignore_ascii_case(node);
                usual_id(id).strip_prefix(&ban_id(resource, "")).is_some_and(is_node)
                    || (is_preference_of(id, resource) && node_of(cib, *location).is_some_and(is_node))
            }
        }
    };
    constraints::locations(cib).filter(matches).map(|location| location.element()).collect()
}

/// The id without the suffix that the temporary constraint of a running move has.
fn usual_id(id: &str) -> &str {
    ids::for_now_by(id).and(id.rsplit_once("-for-now-")).map_or(id, |(usual, _)| usual)
}

fn is_preference_of(id: &str, resource: &str) -> bool {
    [id, usual_id(id)].contains(&preference_id(resource).as_str())
}

/// Whether the constraint is a ban of `resource` from any node.
fn is_ban_of(location: Location<'_>, resource: &str) -> bool {
    let id = location.id();
    let is_named_after = |resource: &str| id.starts_with(&ban_id(resource, ""));
    // The id alone is ambiguous: the bans of `web-on-call` also begin like those of `web`. Nor is `rsc` enough, because
    // cloning a resource redirects its bans to the clone and keeps their ids.
    let belongs_to_another = location.resource().is_some_and(|rsc| rsc != resource && is_named_after(rsc));
    is_named_after(resource) && !belongs_to_another
}

/// The node that a constraint names. One with a lifetime names it in its rule.
fn node_of<'a>(cib: &'a Cib, location: Location<'a>) -> Option<&'a str> {
    let in_rule = || cib.attr(cib.child(location.rules().next()?, "expression")?, "value");
    location.node().or_else(in_rule)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ban_is_not_found_for_a_resource_whose_id_begins_alike() {
        let mut cib = Cib::parse("<cib><configuration><constraints/></configuration></cib>").unwrap();
        Placement { resource: "web-on-call", role: "Started", node: "n1", end: None }.ban(&mut cib);
        assert_eq!(find(&cib, Some("web-on-call"), None).len(), 1);
        assert_eq!(find(&cib, Some("web"), None).len(), 0);
    }

    #[test]
    fn the_temporary_constraints_of_a_move_are_found() {
        for usual in [preference_id("r"), ban_id("r", "n1")] {
            let id = ids::for_now(&usual, 26, "n2");
            let location = format!("<rsc_location id='{id}' rsc='r' node='n1'/>");
            let xml =
                format!("<cib><configuration><constraints>{location}</constraints></configuration></cib>");
            let cib = Cib::parse(&xml).unwrap();
            assert_eq!(find(&cib, Some("r"), None).len(), 1, "{id}");
            assert_eq!(find(&cib, Some("r"), Some("n1")).len(), 1, "{id}");
            assert_eq!(find(&cib, Some("r"), Some("n2")).len(), 0, "{id}");
            assert_eq!(find(&cib, Some("r-for"), None).len(), 0, "{id}");
        }
    }

    #[test]
    fn a_preference_is_found_on_its_own_node_only() {
        for end in [None, Some("2030-01-01 00:00:00Z")] {
            let mut cib = Cib::parse("<cib><configuration><constraints/></configuration></cib>").unwrap();
            Placement { resource: "r", role: "Started", node: "n1", end }.prefer(&mut cib);
            assert_eq!(find(&cib, Some("r"), None).len(), 1, "{end:?}");
            assert_eq!(find(&cib, Some("r"), Some("n1")).len(), 1, "{end:?}");
            assert_eq!(find(&cib, Some("r"), Some("n2")).len(), 0, "{end:?}");
        }
    }

    #[test]
    fn any_location_that_attracts_is_a_preference_and_no_ban_is() {
        let cib = |constraints: &str| {
            Cib::parse(&format!(
                "<cib><configuration><constraints>{constraints}</constraints></configuration></cib>"
            ))
            .unwrap()
        };
        for (location, expected) in [
            ("<rsc_location id='l' rsc='db' node='n1' score='INFINITY'/>", true),
            ("<rsc_location id='l' rsc='db'><rule id='r' role='Promoted' score='50'/></rsc_location>", true),
            ("<rsc_location id='l' rsc='db' node='n1' score='-INFINITY'/>", false),
        ] {
            assert_eq!(adds_preference(&cib(""), &cib(location)), expected, "{location}");
            assert!(!adds_preference(&cib(location), &cib(location)));
        }
    }
}
