//! Finds the resources that were changed or removed while unmanaged, and still run as they were.

use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_status::Status;
use std::collections::BTreeSet;

/// These settings are ignored, because they prevent a restart or would hide it behind a stop or a move.
const IGNORED: [&str; 10] = [
    super::MAINTENANCE,
    "maintenance",
    "is-managed",
    "target-role",
    "standby",
    "stop-all-resources",
    "resource-stickiness",
    "migration-threshold",
    "symmetric-cluster",
    "placement-strategy",
];

/// The CIB in which a changed definition is the only reason to touch a running resource.
pub fn isolate(cib: Cib) -> Cib {
    let mut cib = super::without_failures(cib);
    let is_parameter = |pair| {
        let set = cib.parent(pair).filter(|set| cib.name(*set) == "instance_attributes");
        set.zip(cib.resources()).is_some_and(|(set, resources)| cib.is_within(set, resources))
    };
    let ignored: Vec<Element> = cib
        .descendants(cib.root())
        .filter(|pair| {
            cib.attr(*pair, "name").is_some_and(|name| IGNORED.contains(&name)) && !is_parameter(*pair)
        })
        .collect();
    // They are renamed and not removed, because other elements may refer to their ids.
    ignored.into_iter().for_each(|pair| cib.set_attr(pair, "name", "ignored"));
    let constraints = cib.constraints_mut();
    cib.clear(constraints);
    if let Some(configuration) = cib.parent(constraints) {
        let defaults = cib
            .child(configuration, "rsc_defaults")
            .unwrap_or_else(|| cib.append(configuration, "rsc_defaults"));
        let set = nvpair::new_block(&mut cib, defaults, "meta_attributes", "stay");
        nvpair::set(&mut cib, set, "resource-stickiness", "INFINITY");
    }
    cib
}

/// The ids of the changed or removed resources. `planned` holds the [actions](super::planned_actions) for the
/// [isolated](isolate) CIB.
pub fn resources(cib: &Cib, planned: &[String]) -> BTreeSet<String> {
    let is_change = |action: &&String| {
        action.starts_with("Reload") || (action.starts_with("Restart") && !action.contains("due to required"))
    };
    let changed = planned.iter().filter(is_change).filter_map(|action| action.split(' ').nth(1));
    let status = Status::new(cib, rhapsody_host::unix_seconds() as i64);
    let primitives = status.resources.iter().flat_map(|entry| entry.primitives());
    let removed = primitives
        .filter(|resource| resource.orphaned && resource.active && !resource.agent.starts_with("stonith"));
    changed.map(str::to_owned).chain(removed.map(|resource| resource.id.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pending(id: &str, port: &str) -> Vec<String> {
        let digest = rhapsody_cib::digest::op_digest([("port", "1")]);
        let mut cib = Cib::parse(&format!(
            "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>
             <nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>
             <nodes><node id='1' uname='n1'/></nodes><resources><primitive id='{id}' class='ocf' provider='p' type='x'>
             <instance_attributes id='i'><nvpair id='p' name='port' value='{port}'/></instance_attributes></primitive></resources>
             <constraints><rsc_location id='ban' rsc='{id}' node='n1' score='-INFINITY'/></constraints></configuration><status>
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm><lrm_resources>
             <lrm_resource id='r' class='ocf' provider='p' type='x'><lrm_rsc_op id='r_last_0' operation='start' call-id='2'
             interval='0' op-status='0' rc-code='0' transition-key='1:1:0:x' op-digest='{digest}'/></lrm_resource>
             </lrm_resources></lrm></node_state></status></cib>"
        ))
        .unwrap();
        crate::migration::set_maintenance(&mut cib, Some("true"));
        let simulation = rhapsody_status::effects::of(&isolate(cib.clone()), 0).unwrap().text;
        resources(&cib, &crate::migration::planned_actions(&cib, &simulation)).into_iter().collect()
    }

    #[test]
    fn a_change_or_removal_is_found_behind_maintenance_and_a_ban() {
        assert_eq!(pending("r", "1"), [""; 0]);
        assert_eq!(pending("r", "2"), ["r"]);
        assert_eq!(pending("renamed", "1"), ["r"]);
    }
}
