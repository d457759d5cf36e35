//! Builds the initial configuration of a cluster.

use crate::plan::Plan;
use rhapsody_node::Document;

pub(super) fn initial(plan: &Plan) -> Document {
    let nodes: String = (1..=plan.nodes).map(|i| format!("<node id=\"{i}\" uname=\"n{i}\"/>")).collect();
    let property = |name: &str, value: &str| {
        format!("<nvpair id=\"cib-bootstrap-options-{name}\" name=\"{name}\" value=\"{value}\"/>")
    };
    let mut properties = property("stonith-enabled", if plan.fencing { "true" } else { "false" });
    properties += &property("no-quorum-policy", plan.policy);
    properties += &property("stonith-timeout", "4s");
    properties += &property("cluster-recheck-interval", "20s");
    for (name, value) in &plan.properties {
        properties += &property(name, value);
    }
    let operations = "<operations><op id=\"ID-m\" name=\"monitor\" interval=\"10s\" timeout=\"5s\"/><op id=\"ID-s\" name=\"start\" interval=\"0s\" timeout=\"5s\"/><op id=\"ID-p\" name=\"stop\" interval=\"0s\" timeout=\"5s\"/></operations>";
    let primitive = |id: &str| {
        let operations = operations.replace("ID", id);
        format!(
            "<primitive id=\"{id}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\">{operations}</primitive>"
        )
    };
    let mut resources: String = plan.resources.iter().map(|id| primitive(id)).collect();
    if plan.fencing {
        resources += &plan.rack.resources();
    }
    resources += &plan.extra_resources;
    let constraints = &plan.constraints;
    let topology = if plan.fencing { plan.rack.topology(plan.nodes) } else { String::new() };
    let xml = format!(
        "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" admin_epoch=\"0\" epoch=\"1\" num_updates=\"0\"><configuration><crm_config><cluster_property_set id=\"cib-bootstrap-options\">{properties}</cluster_property_set></crm_config><nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{constraints}</constraints>{topology}</configuration><status/></cib>"
    );
    Document { xml, meta: Vec::new(), admin_epoch: 0, epoch: 1 }
}
