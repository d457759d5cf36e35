//! Recognizes a change that cannot affect [coverage](crate::coverage) or [assignments](crate::assignment). That costs far
//! less than reading the devices.

use crate::{devices, nodes};
use rhapsody_cib::bans;
use rhapsody_cib::{Cib, Element, sbd};
use std::iter::successors;

/// Whether both configurations certainly let the same devices fence the same nodes.
pub fn is_unchanged(old: &Cib, new: &Cib, now: i64) -> bool {
    let is_equal = |&a: &Element, &b: &Element| {
        old.name(a) == new.name(b)
            && old.attrs(a).eq(new.attrs(b))
            && old.children(a).count() == new.children(b).count()
    };
    let (before, after) = (definitions(old), definitions(new));
    before.len() == after.len()
        && before.iter().zip(&after).all(|(a, b)| is_equal(a, b) && !depends_on_others(new, *b))
        && nodes::members(old) == nodes::members(new)
        && nodes::targets(old) == nodes::targets(new)
        && sbd::watchdog_wait_ms(old, now).is_some() == sbd::watchdog_wait_ms(new, now).is_some()
}

/// All elements of the devices, of the groups and clones around them, of their templates and bans, and of the levels.
fn definitions(cib: &Cib) -> Vec<Element> {
    let devices = Vec::from_iter(devices::elements(cib));
    let section = cib.resources();
    let outermost =
        |&device: &Element| successors(Some(device), |e| cib.parent(*e)).find(|e| cib.parent(*e) == section);
    let mut tops = Vec::from_iter(devices.iter().filter_map(outermost));
    tops.dedup();
    tops.extend(devices.iter().filter_map(|device| cib.template_of(*device)));
    tops.extend(bans::of_resources(cib, &devices).into_iter().flatten().map(|ban| ban.element()));
    tops.extend(cib.configuration().into_iter().flat_map(|it| cib.children_named(it, "fencing-topology")));
    tops.into_iter().flat_map(|top| cib.descendants(top)).collect()
}

/// Whether the element's meaning depends on node attributes, or on XML elsewhere.
fn depends_on_others(cib: &Cib, element: Element) -> bool {
    cib.name(element) == "rule"
        || cib.attrs(element).any(|(name, _)| matches!(name, "id-ref" | "target-attribute"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration>
        <crm_config><cluster_property_set><nvpair name='property' value='10s'/></cluster_property_set></crm_config>
        <nodes><node uname='n1'/><node uname='n2' type='member'/></nodes>
        <resources><template id='t' class='stonith' type='fence_a'/>
          <clone id='c'><meta_attributes><nvpair name='target-role' value='Started'/></meta_attributes>
            <primitive id='f' template='t'><instance_attributes><nvpair name='ip' value='board'/></instance_attributes></primitive>
          </clone>
          <primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></resources>
        <constraints><rsc_location id='of-web' rsc='web' node='n1' score='-INFINITY'/>
          <rsc_location id='of-clone' rsc='c' node='n2' score='-1'/></constraints>
        <fencing-topology><fencing-level target='n1' index='1' devices='f'/></fencing-topology>
        </configuration></cib>";

    #[test]
    fn each_input_of_fencing_counts_and_nothing_else() {
        let stays = |old: &str, from, to| {
            assert!(old.contains(from), "{from}");
            is_unchanged(&Cib::parse(old).unwrap(), &Cib::parse(&old.replace(from, to)).unwrap(), 0)
        };
        for (from, to) in [("Dummy", "Other"), ("'property'", "'other'"), ("node='n1'", "node='n2'")] {
            assert!(stays(CIB, from, to), "{to}");
        }
        for (from, to) in [
            ("'property'", "'stonith-watchdog-timeout'"),
            ("member", "remote"),
            ("fence_a", "fence_b"),
            ("Started", "Stopped"),
            ("board", "other"),
            ("Dummy", "remote"),
            ("rsc='web'", "rsc-pattern='.*'"),
            ("'-1'", "'-INFINITY'"),
            ("devices='f'", "devices='g'"),
        ] {
            assert!(!stays(CIB, from, to), "{to}");
        }
        for (from, to) in [
            ("target='n1'", "target-attribute='rack' target-value='1'"),
            ("name='ip' value='board'", "id-ref='elsewhere'"),
            ("<instance_attributes>", "<instance_attributes><rule/>"),
        ] {
            assert!(!stays(&CIB.replace(from, to), "Dummy", "Other"), "{to}");
        }
    }
}
