//! Decides whether a location constraint bans a node from a fence device. A banned node does not run the device's
//! agent for the cluster.
//!
//! A rule about an attribute that is not in the configuration bans no node: a useless attempt is better than none.

use crate::devices;
use rhapsody_cib::bans::{applies_on, node_attributes, of_resources};
use rhapsody_cib::constraints::Location;
use rhapsody_cib::{Cib, Element};

/// Whether a `-INFINITY` location constraint bans `node` from the device, or from a group or clone that contains it.
pub fn is_banned(cib: &Cib, device: &str, node: &str, now: i64) -> bool {
    !banned_among(cib, devices::element(cib, device).as_slice(), node, now).is_empty()
}

/// The ids of those of the devices from which `node` is [banned](is_banned).
pub fn banned_among<'a>(cib: &'a Cib, devices: &[Element], node: &str, now: i64) -> Vec<&'a str> {
    let attributes = node_attributes(cib, node, now);
    let applies = |ban: &Location| applies_on(cib, *ban, node, &attributes, now);
    let banned = devices.iter().zip(of_resources(cib, devices)).filter(|(_, bans)| bans.iter().any(applies));
    banned.filter_map(|(device, _)| cib.attr(*device, "id")).collect()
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
