//! Finds the values that a change writes in vain, because another set of the same object takes precedence.

use crate::cib::BOOTSTRAP_SET_ID;
use crate::{Cib, ClusterOptions, nvpair};
use rhapsody_xml::Element;
use rustc_hash::FxHashSet;

const PROPERTY_SET: &str = "cluster_property_set";
/// The other sets, of which an object may have several.
const OBJECT_SETS: [&str; 3] = ["meta_attributes", "instance_attributes", "utilization"];

/// A value that is stored, but not in force.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overridden<'a> {
    /// The id of the object or the name of the node, or else the name of the section.
    pub owner: &'a str,
    /// The id of the set that has the value.
    pub set: &'a str,
    pub name: &'a str,
    pub value: &'a str,
    /// The id of the set whose value is in force.
    pub by_set: &'a str,
    /// For a cluster property, the name and value in force. Other values are left out, because they may be passwords.
    pub by_property: Option<(&'a str, &'a str)>,
}

/// The values that `new` adds or changes, and that are overridden. A value that was there before is not listed, because
/// to override it is what the change means to do. Nor is one in a set with a rule, which applies only at times.
pub fn since<'a>(old: &Cib, new: &'a Cib, now: i64) -> Vec<Overridden<'a>> {
    let mut found = properties(new, now);
    for element in in_configuration(new) {
        let kind = new.name(element);
        if OBJECT_SETS.contains(&kind)
            && let Some(owner) = new.parent(element)
            && new.children_named(owner, kind).nth(1) == Some(element)
        {
            found.extend(of_object(new, owner, kind));
        }
    }
    if !found.is_empty() {
        let is_set = |e: &Element| old.name(*e) == PROPERTY_SET || OBJECT_SETS.contains(&old.name(*e));
        let mut stored = FxHashSet::default();
        for set in in_configuration(old).filter(is_set) {
            nvpair::values_of(old, set, &mut |name, value| _ = stored.insert((id(old, set), name, value)));
        }
        found.retain(|pair| !stored.contains(&(pair.set, pair.name, pair.value)));
    }
    found
}

fn in_configuration(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.configuration().into_iter().flat_map(move |configuration| cib.descendants(configuration))
}

fn id(cib: &Cib, element: Element) -> &str {
    cib.attr(element, "id").unwrap_or_default()
}

/// The overridden cluster properties. A property's newer name overrides its former one even within one set.
fn properties(cib: &Cib, now: i64) -> Vec<Overridden<'_>> {
    let options = ClusterOptions::at(cib, now);
    let sets: Vec<Element> =
        cib.crm_config().into_iter().flat_map(|section| cib.children_named(section, PROPERTY_SET)).collect();
    let mut found = Vec::new();
    for set in without_rules(cib, &sets, Some(BOOTSTRAP_SET_ID)) {
        nvpair::values_of(cib, set, &mut |name, value| {
            if let Some(origin) = options.origin(name).filter(|origin| origin.value != value) {
                let (set, by_set, by_property) =
                    (id(cib, set), origin.set, Some((origin.name, origin.value)));
                found.push(Overridden { owner: "crm_config", set, name, value, by_set, by_property });
            }
        });
    }
    found
}

fn of_object<'a>(cib: &'a Cib, object: Element, kind: &str) -> Vec<Overridden<'a>> {
    let owner = cib.attr(object, "uname").or(cib.attr(object, "id")).unwrap_or(cib.name(object));
    let sets: Vec<Element> = cib.children_named(object, kind).collect();
    let mut in_force = rustc_hash::FxHashMap::default();
    let mut found = Vec::new();
    for set in without_rules(cib, &sets, None) {
        let set_id = id(cib, set);
        nvpair::values_of(cib, set, &mut |name, value| {
            let (by_set, by_value) = *in_force.entry(name).or_insert((set_id, value));
            if by_value != value {
                found.push(Overridden { owner, set: set_id, name, value, by_set, by_property: None });
            }
        });
    }
    found
}

/// The sets that always apply, by descending precedence.
fn without_rules(cib: &Cib, sets: &[Element], first: Option<&str>) -> Vec<Element> {
    let mut sets = nvpair::by_precedence(cib, sets, first);
    sets.retain(|set| cib.child(*set, "rule").is_none());
    sets
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A CIB with these two sets as cluster properties, and as the meta attributes of a resource.
    fn cib(low: &str, high: &str) -> Cib {
        let sets = |kind: &str| {
            format!(
                "<{kind} id='{kind}-low' score='1'><nvpair name='x' value='{low}'/></{kind}>\
                 <{kind} id='{kind}-high' score='2'><nvpair name='x' value='{high}'/></{kind}>"
            )
        };
        Cib::parse(&format!(
            "<cib><configuration><crm_config>{}</crm_config>\
             <resources><primitive id='r'>{}</primitive></resources></configuration></cib>",
            sets(PROPERTY_SET),
            sets("meta_attributes")
        ))
        .unwrap()
    }

    #[test]
    fn only_a_value_that_is_written_in_vain_is_found() {
        let owners = |old: Cib, new: Cib| {
            Vec::from_iter(
                since(&old, &new, 0).iter().map(|found| format!("{} {}", found.owner, found.by_set)),
            )
        };
        let expected = ["crm_config cluster_property_set-high", "r meta_attributes-high"];
        assert_eq!(owners(cib("a", "a"), cib("b", "a")), expected);
        assert!(owners(cib("a", "a"), cib("a", "b")).is_empty(), "the set in force is changed");
        assert!(owners(cib("b", "a"), cib("b", "a")).is_empty(), "it was so before");
        assert!(owners(cib("b", "a"), cib("a", "a")).is_empty(), "it is repaired");
    }
}
