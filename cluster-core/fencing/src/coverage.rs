//! Which nodes the configuration has a means to fence. A device counts unless the configuration itself rules it out,
//! because only its agent knows whether it works.

use crate::assignment::Assigned;
use crate::devices::{self, Device};
use crate::{FenceAction, assignment, nodes, topology};
use rhapsody_cib::bans::{self, node_attributes};
use rhapsody_cib::{Cib, Element, RuleContext, Values, sbd};
use std::collections::BTreeSet;

/// The fence devices that a CIB can use, whether or not fencing is enabled.
pub struct Coverage<'a> {
    cib: &'a Cib,
    /// The cluster nodes, which run the agents.
    members: Vec<&'a str>,
    usable: Vec<Usable<'a>>,
}

/// An enabled device, with the parameters that it has on some of the nodes that it is not banned from.
struct Usable<'a> {
    device: Device,
    runs_on: Vec<&'a str>,
}

impl<'a> Coverage<'a> {
    pub fn new(cib: &'a Cib, now: i64) -> Coverage<'a> {
        Coverage::with_assignments(cib, now, || assignment::all(cib, now))
    }

    /// Like [`Coverage::new`], for a caller that keeps the result of [`assignment::all`].
    pub fn with_assignments(cib: &'a Cib, now: i64, all: impl FnOnce() -> Vec<Assigned>) -> Coverage<'a> {
        let members = nodes::members(cib);
        let attributes: Vec<Values> = members.iter().map(|node| node_attributes(cib, node, now)).collect();
        let enabled: Vec<Element> =
            devices::elements(cib).filter(|device| !devices::is_disabled(cib, *device, now)).collect();
        let mut usable = Vec::new();
        for (&element, bans) in enabled.iter().zip(bans::of_resources(cib, &enabled)) {
            let read =
                |node| devices::read_device(cib, element, &RuleContext { node, ..RuleContext::at(now) });
            let allowed = members.iter().copied().zip(&attributes).filter(|(node, attributes)| {
                !bans.iter().any(|ban| bans::applies_on(cib, *ban, node, attributes, now))
            });
            if devices::has_rules(cib, element) && !members.is_empty() {
                usable.extend(
                    allowed.map(|(node, values)| Usable { device: read(Some(values)), runs_on: vec![node] }),
                );
            } else {
                usable.push(Usable { device: read(None), runs_on: allowed.map(|(node, _)| node).collect() });
            }
        }
        assignment::attach_from(all, usable.iter_mut().map(|usable| &mut usable.device));
        let watchdog = devices::implicit_watchdog(cib, now);
        usable.extend(watchdog.map(|device| Usable { device, runs_on: members.clone() }));
        let waits_for_watchdog = sbd::watchdog_wait_ms(cib, now).is_some();
        usable.retain(|Usable { device, runs_on }| {
            // A file may have no nodes yet.
            (!runs_on.is_empty() || members.is_empty())
                && (device.agent != sbd::WATCHDOG_AGENT || waits_for_watchdog)
        });
        Coverage { cib, members, usable }
    }

    /// Whether any device is enabled, and not banned from all nodes.
    pub fn has_device(&self) -> bool {
        !self.usable.is_empty()
    }

    /// The nodes that devices have to fence.
    pub fn targets(&self) -> impl Iterator<Item = &'a str> {
        nodes::targets(self.cib).into_iter()
    }

    /// Whether `target` has a level whose devices may all cover it, and can all be run by another node.
    pub fn can_fence(&self, target: &str) -> bool {
        let has_other_node =
            |usable: &&Usable| self.members.len() < 2 || usable.runs_on.iter().any(|node| *node != target);
        let covering = self.usable.iter().filter(|usable| !usable.device.excludes(target));
        let capable: Vec<Device> =
            covering.filter(has_other_node).map(|usable| usable.device.clone()).collect();
        let ids: BTreeSet<&String> = capable.iter().map(|device| &device.id).collect();
        let is_capable = |member: &topology::Member| ids.contains(&member.device);
        let levels = topology::levels(self.cib, &capable, target, FenceAction::Off);
        levels.iter().any(|level| !level.is_empty() && level.iter().all(is_capable))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes of n1 and n2 that can be fenced. The device `a` covers all nodes, and `b` only n2.
    fn fenceable(resources: &[&str], other_sections: &str) -> String {
        let definition = |id: &&str| match *id {
            "a" => "<primitive id='a' class='stonith' type='fence_a'/>",
            _ => {
                "<primitive id='b' class='stonith' type='fence_b'><instance_attributes>\
                 <nvpair name='pcmk_host_list' value='n2'/></instance_attributes></primitive>"
            }
        };
        let resources: String = resources.iter().map(definition).collect();
        let cib = Cib::parse(&format!(
            "<cib><configuration><nodes><node uname='n1'/><node uname='n2'/></nodes>\
             <resources>{resources}</resources>{other_sections}</configuration></cib>"
        ))
        .unwrap();
        let coverage = Coverage::new(&cib, 0);
        Vec::from_iter(coverage.targets().filter(|node| coverage.can_fence(node))).join(" ")
    }

    #[test]
    fn a_device_must_cover_the_node_and_be_allowed_on_another() {
        let ban = "<constraints><rsc_location rsc='a' node='n1' score='-INFINITY'/></constraints>";
        assert_eq!(fenceable(&["a"], ""), "n1 n2");
        assert_eq!(fenceable(&["b"], ""), "n2");
        assert_eq!(fenceable(&["a"], ban), "n1");
        assert_eq!(fenceable(&["a", "b"], ban), "n1 n2");
    }

    #[test]
    fn a_node_with_levels_needs_one_whose_devices_are_all_usable() {
        for (devices, expected) in [("a", "n1 n2"), ("", "n2"), ("a,b", "n2"), ("a,gone", "n2")] {
            let level = format!("<fencing-level target='n1' index='1' devices='{devices}'/>");
            let topology = format!("<fencing-topology>{level}</fencing-topology>");
            assert_eq!(fenceable(&["a", "b"], &topology), expected, "{devices}");
        }
    }

    #[test]
    fn watchdogs_fence_without_a_device() {
        let property = "<crm_config><cluster_property_set>\
                        <nvpair name='stonith-watchdog-timeout' value='10s'/></cluster_property_set></crm_config>";
        assert_eq!(fenceable(&[], property), "n1 n2");
        assert_eq!(fenceable(&[], ""), "");
    }
}
