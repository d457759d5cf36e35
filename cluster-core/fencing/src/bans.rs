//! Decides whether a location constraint bans a node from a fence device. A banned node does not run the device's
//! agent for the cluster.
//!
//! A rule about an attribute that is not in the configuration bans no node: a useless attempt is better than none.

use crate::node_attributes::node_attributes;
use crate::{devices, topology};
use rhapsody_cib::{Cib, Element, RuleContext, Score, Values, rules};

/// Whether a `-INFINITY` location constraint bans `node` from the device, or from a group or clone that contains it.
pub fn is_banned(cib: &Cib, device: &str, node: &str, now: i64) -> bool {
    let device = devices::elements(cib).find(|e| cib.attr(*e, "id") == Some(device));
    let with_ancestors = std::iter::successors(device, |e| cib.parent(*e));
    let ids: Vec<&str> = with_ancestors.filter_map(|e| cib.attr(e, "id")).collect();
    let attributes = node_attributes(cib, node, now);
    let locations =
        cib.constraints().into_iter().flat_map(|section| cib.children_named(section, "rsc_location"));
    let mut relevant = locations.filter(|location| ids.iter().any(|id| applies_to(cib, *location, id)));
    relevant.any(|location| match cib.attr(location, "node") {
        Some(name) => has_ban_score(cib, location) && name.eq_ignore_ascii_case(node),
        None => cib.children_named(location, "rule").any(|rule| rule_bans(cib, rule, &attributes, now)),
    })
}

/// Whether a rule bans the node that has these attributes.
fn rule_bans(cib: &Cib, rule: Element, attributes: &Values, now: i64) -> bool {
    let mut tested = cib.descendants(rule).filter_map(|e| cib.attr(e, "attribute"));
    let context = RuleContext { node: Some(attributes), ..RuleContext::at(now) };
    has_ban_score(cib, rule)
        && tested.all(|name| attributes.contains_key(name))
        && rules::evaluate(cib, rule, &context)
}

fn has_ban_score(cib: &Cib, location_or_rule: Element) -> bool {
    cib.attr(location_or_rule, "score").and_then(Score::read) == Some(Score::MINUS_INFINITY)
}

/// Whether a location constraint names the resource `id`: directly, by pattern, or in a resource set.
fn applies_to(cib: &Cib, location: Element, id: &str) -> bool {
    cib.attr(location, "rsc") == Some(id)
        || cib.attr(location, "rsc-pattern").is_some_and(|pattern| topology::matches_pattern(pattern, id))
        || cib.descendants(location).any(|e| cib.name(e) == "resource_ref" && cib.attr(e, "id") == Some(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes that a location constraint bans from the device `f` in the group `g`. Only n1 has `site=far`.
    fn banned_nodes(attributes: &str, children: &str) -> Vec<&'static str> {
        let cib = Cib::parse(&format!(
            "<cib><configuration>
               <nodes><node uname='n1'>
                 <instance_attributes><nvpair name='site' value='far'/></instance_attributes>
               </node></nodes>
               <resources><group id='g'><primitive id='f' class='stonith'/></group></resources>
               <constraints><rsc_location {attributes}>{children}</rsc_location></constraints>
             </configuration></cib>"
        ))
        .unwrap();
        ["n1", "n2"].into_iter().filter(|node| is_banned(&cib, "f", node, 0)).collect()
    }

    fn banned_by_rule(expression: &str) -> Vec<&'static str> {
        banned_nodes("rsc='f'", &format!("<rule score='-INFINITY'><expression {expression}/></rule>"))
    }

    #[test]
    fn a_ban_names_the_device_its_group_or_a_pattern() {
        assert_eq!(banned_nodes("rsc='f' node='n1' score='-INFINITY'", ""), ["n1"]);
        assert_eq!(banned_nodes("rsc='g' node='n2' score='-INFINITY'", ""), ["n2"]);
        assert_eq!(banned_nodes("rsc-pattern='^f' node='n2' score='-INFINITY'", ""), ["n2"]);
        assert!(banned_nodes("rsc='other' node='n1' score='-INFINITY'", "").is_empty());
    }

    #[test]
    fn a_finite_score_is_no_ban() {
        assert!(banned_nodes("rsc='f' node='n1' score='-5'", "").is_empty());
    }

    #[test]
    fn a_rule_bans_only_by_attributes_that_the_configuration_has() {
        assert_eq!(banned_by_rule("attribute='#uname' operation='ne' value='n1'"), ["n2"]);
        assert_eq!(banned_by_rule("attribute='site' operation='eq' value='far'"), ["n1"]);
        assert!(banned_by_rule("attribute='pingd' operation='not_defined'").is_empty());
    }
}
