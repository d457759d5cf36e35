//! The location constraints that a move or a ban leaves in the CIB. pcs, crmsh and `crm_resource` recognise them by
//! their ids, so every front end writes and finds them here.

use rhapsody_cib::{Cib, Element, duration, time};

const BAN: &str = "cli-ban-";
const PREFERENCE: &str = "cli-prefer-";

/// The id of the constraint that bans `resource` from `node`.
pub fn ban_id(resource: &str, node: &str) -> String {
    format!("{BAN}{resource}-on-{node}")
}

pub(crate) fn is_ban_or_preference(id: &str) -> bool {
    id.starts_with(BAN) || id.starts_with(PREFERENCE)
}

fn preference_id(resource: &str) -> String {
    format!("{PREFERENCE}{resource}")
}

/// The end of an ISO 8601 `lifetime` that begins `now`. `None` if it is invalid, or ends beyond the calendar.
pub fn end_of(lifetime: &str, now: i64) -> Option<String> {
    let end = time::add(now, duration::iso(lifetime)?, 0)?;
    time::civil(end, 0).map(|_| time::format_utc(end))
}

/// A role of a resource on a node, to be banned or preferred.
pub struct Placement<'a> {
    pub resource: &'a str,
    pub role: &'a str,
    pub node: &'a str,
    /// When the constraint expires; `None` keeps it until it is cleared.
    pub end: Option<&'a str>,
}

impl Placement<'_> {
    /// Writes a constraint with the score `-INFINITY`.
    pub fn ban(&self, cib: &mut Cib) {
        let id = ban_id(self.resource, self.node);
        self.write(cib, &id, "-INFINITY", ["rule", "expr", "lifetime"].map(|part| format!("{id}-{part}")));
    }

    /// Prefers the node and lifts a ban from it. Returns whether there was such a ban.
    pub fn prefer(&self, cib: &mut Cib) -> bool {
        let was_banned = remove(cib, &ban_id(self.resource, self.node));
        let parts =
            ["rule", "expr", "lifetime-end"].map(|part| format!("{PREFERENCE}{part}-{}", self.resource));
        self.write(cib, &preference_id(self.resource), "INFINITY", parts);
        was_banned
    }

    /// Replaces an older constraint of the same id.
    fn write(&self, cib: &mut Cib, id: &str, score: &str, [rule_id, node_id, date_id]: [String; 3]) {
        remove(cib, id);
        let section = cib.constraints_mut();
        let mut append = |parent: Element, name: &str, values: &[(&str, &str)]| {
            let element = cib.append(parent, name);
            values.iter().for_each(|(name, value)| cib.set_attr(element, name, value));
            element
        };
        let mut location = vec![("id", id), ("rsc", self.resource), ("role", self.role)];
        if self.end.is_none() {
            location.extend([("node", self.node), ("score", score)]);
        }
        let location = append(section, "rsc_location", &location);
        let Some(end) = self.end else { return };
        let rule = append(location, "rule", &[("id", &rule_id), ("score", score), ("boolean-op", "and")]);
        let on_node = [
            ("id", &*node_id),
            ("attribute", "#uname"),
            ("operation", "eq"),
            ("value", self.node),
            ("type", "string"),
        ];
        append(rule, "expression", &on_node);
        append(rule, "date_expression", &[("id", &date_id), ("operation", "lt"), ("end", end)]);
    }
}

fn locations(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.constraints().into_iter().flat_map(|section| cib.children_named(section, "rsc_location"))
}

fn remove(cib: &mut Cib, id: &str) -> bool {
    let found = cib.constraints().and_then(|all| cib.children(all).find(|e| cib.attr(*e, "id") == Some(id)));
    found.inspect(|found| cib.remove(*found)).is_some()
}

/// The bans and preferences of `resource`, on `node` or on all nodes. Without a resource, those of all resources.
pub fn find(cib: &Cib, resource: Option<&str>, node: Option<&str>) -> Vec<Element> {
    let matches = |location: &Element| {
        let id = cib.attr(*location, "id").unwrap_or_default();
        match (resource, node) {
            (None, _) => is_ban_or_preference(id),
            (Some(resource), None) => id == preference_id(resource) || id.starts_with(&ban_id(resource, "")),
            (Some(resource), Some(node)) => {
                id == ban_id(resource, node)
                    || (id == preference_id(resource) && node_of(cib, *location) == Some(node))
            }
        }
    };
    locations(cib).filter(matches).collect()
}

/// A constraint with a lifetime names its node in its rule.
fn node_of(cib: &Cib, location: Element) -> Option<&str> {
    let in_rule = || cib.attr(cib.child(cib.child(location, "rule")?, "expression")?, "value");
    cib.attr(location, "node").or_else(in_rule)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preference_is_found_on_its_own_node_only() {
        for end in [None, Some("2030-01-01 00:00:00Z")] {
            let mut cib = Cib::parse("<cib><configuration><constraints/></configuration></cib>").unwrap();
            Placement { resource: "r", role: "Started", node: "n1", end }.prefer(&mut cib);
            let found = [None, Some("n1"), Some("n2")].map(|node| find(&cib, Some("r"), node).len());
            assert_eq!(found, [1, 1, 0], "{end:?}");
        }
    }
}
