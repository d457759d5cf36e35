//! Builds the initial configuration of a cluster.

use super::{Device, Rack};
use crate::plan::Plan;
use crate::xml;
use rhapsody_node::Document;

pub(super) fn initial(plan: &Plan) -> Document {
    let properties = cluster_properties(plan);
    let nodes: String = (1..=plan.nodes).map(|id| format!(r#"<node id="{id}" uname="n{id}"/>"#)).collect();
    let resources = resources(plan);
    let constraints = &plan.constraints;
    let topology = if plan.fencing { fencing_topology(&plan.rack, plan.nodes) } else { String::new() };
    let xml = format!(
        "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" \
         admin_epoch=\"0\" epoch=\"1\" num_updates=\"0\">\
         <configuration>\
         <crm_config>\
         <cluster_property_set id=\"cib-bootstrap-options\">{properties}</cluster_property_set>\
         </crm_config>\
         <nodes>{nodes}</nodes>\
         <resources>{resources}</resources>\
         <constraints>{constraints}</constraints>\
         {topology}\
         </configuration>\
         <status/>\
         </cib>"
    );
    Document { xml, meta: Vec::new(), admin_epoch: 0, epoch: 1 }
}

fn cluster_properties(plan: &Plan) -> String {
    let common = [
        ("stonith-enabled", if plan.fencing { "true" } else { "false" }),
        ("no-quorum-policy", plan.policy),
        ("stonith-timeout", "4s"),
        ("cluster-recheck-interval", "20s"),
    ];
    let mut properties = String::new();
    for (name, value) in common {
        if !plan.properties.iter().any(|(own, _)| *own == name) {
            properties += &attribute("cib-bootstrap-options", name, value);
        }
    }
    for (name, value) in &plan.properties {
        properties += &attribute("cib-bootstrap-options", name, value);
    }
    properties
}

fn resources(plan: &Plan) -> String {
    // Equal actions run in the order of their resources, so the neighbours do the most harm here.
    let mut resources = plan.neighbours.clone();
    for id in &plan.resources {
        let operations =
            [xml::monitor_every(id, "10s"), xml::start_within(id, "5s"), xml::stop_within(id, "5s")];
        let restart = attribute(id, "early-monitor", "auto");
        let meta = format!(r#"<meta_attributes id="{id}-meta">{restart}</meta_attributes>"#);
        resources += &xml::dummy(id, &meta, &operations.concat());
    }
    if plan.fencing {
        resources.extend(plan.rack.devices.iter().map(fence_device));
    }
    resources += &plan.extra_resources;
    resources
}

fn fence_device(device: &Device) -> String {
    let id = device.id;
    let parameters = device_parameters(device);
    let meta = device_meta_attributes(device);
    let operations = if device.one_login {
        format!("<operations><op id='{id}-o' name='monitor' interval='3s' timeout='20s'/></operations>")
    } else {
        String::new()
    };
    format!(
        "<primitive id=\"{id}\" class=\"stonith\" type=\"fence_sim\">\
         <instance_attributes id=\"{id}-i\">{parameters}</instance_attributes>\
         <meta_attributes id=\"{id}-m\">{meta}</meta_attributes>\
         {operations}\
         </primitive>"
    )
}

fn device_parameters(device: &Device) -> String {
    let id = device.id;
    let mut parameters: String =
        device.options.iter().map(|(name, value)| attribute(id, name, value)).collect();
    // The simulated agent cannot list its targets.
    if !parameters.contains("pcmk_host_list") {
        parameters += &xml::nvpair(&format!("{id}-l"), "pcmk_host_check", "none");
    }
    // A late response may take longer than `stonith-timeout`.
    if device.late_ms > 0 {
        parameters += &attribute(id, "pcmk_reboot_timeout", "60s");
        parameters += &attribute(id, "pcmk_on_timeout", "60s");
    }
    parameters
}

fn device_meta_attributes(device: &Device) -> String {
    let mut meta = String::new();
    if device.unfences {
        meta += &attribute(device.id, "provides", "unfencing");
    }
    meta += &attribute(device.id, "power-check", "true");
    if device.disabled {
        meta += &attribute(device.id, "target-role", "Stopped");
    }
    meta
}

/// `<fencing-topology>` with the same levels for each node, or nothing if the rack has no levels.
fn fencing_topology(rack: &Rack, nodes: usize) -> String {
    if rack.levels.is_empty() {
        return String::new();
    }
    let mut levels = String::new();
    for node in 1..=nodes {
        for (index, devices) in (1..).zip(rack.levels) {
            levels += &format!(
                "<fencing-level id=\"l{node}-{index}\" target=\"n{node}\" index=\"{index}\" \
                 devices=\"{devices}\"/>"
            );
        }
    }
    format!("<fencing-topology>{levels}</fencing-topology>")
}

/// An `<nvpair>` whose id is made of its owner's id and its name.
fn attribute(owner: &str, name: &str, value: &str) -> String {
    xml::nvpair(&format!("{owner}-{name}"), name, value)
}
