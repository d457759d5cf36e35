//! Finds the resources that were changed or removed while unmanaged, and still run with their old definition.
//!
//! The caller simulates the CIB from [`isolate`], and passes the planned actions to [`resources`].

use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_status::Status;
use std::collections::BTreeSet;

/// These settings are ignored, because they prevent a restart or would hide it behind a stop or a move.
const IGNORED_SETTINGS: [&str; 10] = [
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
    disable_ignored_settings(&mut cib);
    pin_resources(&mut cib);
    cib
}

/// The ids of the changed or removed resources. `planned` holds the [actions](super::planned_actions) for the
/// [isolated](isolate) CIB.
pub fn resources(cib: &Cib, planned: &[String]) -> BTreeSet<String> {
    let changed = planned.iter().filter_map(|action| changed_resource(action)).map(str::to_owned);
    changed.chain(active_orphans(cib)).collect()
}

/// Renames the pairs of [`IGNORED_SETTINGS`]. They are not removed, because other elements may refer to their ids.
fn disable_ignored_settings(cib: &mut Cib) {
    let pairs: Vec<Element> = cib
        .descendants(cib.root())
        .filter(|pair| cib.attr(*pair, "name").is_some_and(|name| IGNORED_SETTINGS.contains(&name)))
        .filter(|pair| !is_resource_parameter(cib, *pair))
        .collect();
    for pair in pairs {
        cib.set_attr(pair, "name", "ignored");
    }
}

/// An agent may have a parameter with the name of a setting, such as `standby`. It is part of the definition.
fn is_resource_parameter(cib: &Cib, pair: Element) -> bool {
    let (Some(set), Some(resources)) = (cib.parent(pair), cib.resources()) else { return false };
    cib.name(set) == "instance_attributes" && cib.is_within(set, resources)
}

/// Removes every reason to move a resource: there are no constraints, and stickiness is infinite.
fn pin_resources(cib: &mut Cib) {
    let constraints = cib.constraints_mut();
    cib.clear(constraints);
    let defaults = cib.rsc_defaults_mut();
    let set = nvpair::new_block(cib, defaults, "meta_attributes", "stay");
    nvpair::set(cib, set, "resource-stickiness", "INFINITY");
}

/// The resource of an action such as `Restart web ( n1 )`, if its own definition is the reason for the action.
fn changed_resource(action: &str) -> Option<&str> {
    let follows_another_resource = action.contains("due to required");
    let is_change =
        action.starts_with("Reload") || (action.starts_with("Restart") && !follows_another_resource);
    if is_change { action.split(' ').nth(1) } else { None }
}

/// The ids of the resources that still run although they were removed, except for fence devices.
fn active_orphans(cib: &Cib) -> Vec<String> {
    let status = Status::new(cib, rhapsody_host::unix_seconds() as i64);
    let primitives = status.resources.iter().flat_map(|entry| entry.primitives());
    primitives
        .filter(|resource| resource.orphaned && resource.active && !resource.agent.starts_with("stonith"))
        .map(|resource| resource.id.clone())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::{planned_actions, set_maintenance};

    /// The pending resources of a cluster in maintenance mode, in which `web` runs with `port=80`. The configuration
    /// has one resource with this id and port, which is banned from the only node.
    fn pending(id: &str, port: &str) -> Vec<String> {
        let digest = rhapsody_cib::digest::op_digest([("port", "80")]);
        let xml = format!(
            "<cib have-quorum='1'><configuration>
               <crm_config><cluster_property_set id='o'>
                 <nvpair id='f' name='stonith-enabled' value='false'/>
               </cluster_property_set></crm_config>
               <nodes><node id='1' uname='n1'/></nodes>
               <resources><primitive id='{id}' class='ocf' provider='p' type='x'>
                 <instance_attributes id='i'><nvpair id='p' name='port' value='{port}'/></instance_attributes>
               </primitive></resources>
               <constraints><rsc_location id='ban' rsc='{id}' node='n1' score='-INFINITY'/></constraints>
             </configuration><status>
               <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
                 <lrm><lrm_resources><lrm_resource id='web' class='ocf' provider='p' type='x'>
                   <lrm_rsc_op id='web_last_0' operation='start' call-id='2' interval='0' op-status='0'
                               rc-code='0' transition-key='1:1:0:x' op-digest='{digest}'/>
                 </lrm_resource></lrm_resources></lrm>
               </node_state>
             </status></cib>"
        );
        let mut cib = Cib::parse(&xml).unwrap();
        set_maintenance(&mut cib, Some("true"));
        let simulation = rhapsody_status::effects::of(&isolate(cib.clone()), 0).unwrap().text;
        resources(&cib, &planned_actions(&cib, &simulation)).into_iter().collect()
    }

    #[test]
    fn an_unchanged_resource_is_not_pending() {
        assert!(pending("web", "80").is_empty());
    }

    #[test]
    fn a_change_is_found_despite_maintenance_and_a_ban() {
        assert_eq!(pending("web", "8080"), ["web"]);
    }

    #[test]
    fn a_removal_is_found_despite_maintenance() {
        assert_eq!(pending("renamed", "80"), ["web"]);
    }
}
