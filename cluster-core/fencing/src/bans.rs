//! Decides whether a location constraint bans a member from a fence device. A banned member is not its delegate.
//!
//! A rule about an attribute that is not in the configuration bans no member: a useless attempt is better than none.

use super::{devices, topology};
use rhapsody_cib::{Cib, Element, RuleContext, Score, nvpair, rules};

/// Whether a `-INFINITY` location constraint bans `node` from the device, or from a group or clone that contains it.
pub fn is_banned(cib: &Cib, device: &str, node: &str, now: i64) -> bool {
    let device = devices::elements(cib).find(|e| cib.attr(*e, "id") == Some(device));
    let with_ancestors = std::iter::successors(device, |e| cib.parent(*e));
    let ids: Vec<&str> = with_ancestors.filter_map(|e| cib.attr(e, "id")).collect();
    let attributes = node_attributes(cib, node, now);
    let context = RuleContext { node: Some(&attributes), ..RuleContext::at(now) };
    let is_minus_infinity = |e| cib.attr(e, "score").and_then(Score::read) == Some(Score::MINUS_INFINITY);
    let has_known_attributes = |rule| {
        cib.descendants(rule)
            .filter_map(|e| cib.attr(e, "attribute"))
            .all(|name| attributes.contains_key(name))
    };
    let bans = |location| match cib.attr(location, "node") {
        Some(name) => is_minus_infinity(location) && name.eq_ignore_ascii_case(node),
        None => cib.children_named(location, "rule").any(|rule| {
            is_minus_infinity(rule) && has_known_attributes(rule) && rules::evaluate(cib, rule, &context)
        }),
    };
    let locations =
        cib.constraints().into_iter().flat_map(|section| cib.children_named(section, "rsc_location"));
    locations.filter(|location| ids.iter().any(|id| applies_to(cib, *location, id))).any(bans)
}

/// Whether a location constraint names the resource `id`: directly, by pattern, or in a resource set.
fn applies_to(cib: &Cib, location: Element, id: &str) -> bool {
    cib.attr(location, "rsc") == Some(id)
        || cib.attr(location, "rsc-pattern").is_some_and(|pattern| topology::matches_pattern(pattern, id))
        || cib.descendants(location).any(|e| cib.name(e) == "resource_ref" && cib.attr(e, "id") == Some(id))
}

/// The attributes that rules can test on a node, as far as the configuration has them.
pub(crate) fn node_attributes(cib: &Cib, node: &str, now: i64) -> nvpair::Values {
    let mut nodes = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    let element = nodes.find(|e| cib.attr(*e, "uname") == Some(node));
    let id = element.and_then(|e| cib.attr(e, "id"));
    let configured = element.map(|e| nvpair::resolve(cib, e, "instance_attributes", &RuleContext::at(now)));
    let mut values = configured.unwrap_or_default();
    values.extend([("#uname".into(), node.into()), ("#kind".into(), "cluster".into())]);
    let cluster = cib.property("cluster-name");
    let site = values.get("site-name").cloned().or(cluster.map(Into::into));
    let built_in =
        [("#id", id.map(Into::into)), ("#cluster-name", cluster.map(Into::into)), ("#site-name", site)];
    values.extend(built_in.into_iter().filter_map(|(name, value)| Some((name.into(), value?))));
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_is_not_used_from_where_it_is_banned() {
        let rule =
            |expression: &str| format!("rsc='f'><rule score='-INFINITY'><expression {expression}/></rule>");
        for (location, banned) in [
            ("rsc='f' node='n1' score='-INFINITY'>", [true, false]),
            ("rsc='f' node='n1' score='-5'>", [false, false]),
            ("rsc='other' node='n1' score='-INFINITY'>", [false, false]),
            ("rsc='g' node='n2' score='-INFINITY'>", [false, true]),
            ("rsc-pattern='^f' node='n2' score='-INFINITY'>", [false, true]),
            (&rule("attribute='#uname' operation='ne' value='n1'"), [false, true]),
            (&rule("attribute='site' operation='eq' value='far'"), [true, false]),
            (&rule("attribute='pingd' operation='not_defined'"), [false, false]),
        ] {
            let cib = Cib::parse(&format!(
                "<cib><configuration><nodes><node uname='n1'><instance_attributes><nvpair name='site' value='far'/>\
                 </instance_attributes></node></nodes><resources><group id='g'><primitive id='f' class='stonith'/></group>\
                 </resources><constraints><rsc_location {location}</rsc_location></constraints></configuration></cib>"
            ))
            .unwrap();
            assert_eq!(["n1", "n2"].map(|node| is_banned(&cib, "f", node, 0)), banned, "{location}");
        }
    }
}
