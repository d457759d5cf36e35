//! `resource_list` of `/remote/status`.

use super::configuration::{all, grouped, pairs};
use super::merge;
use rhapsody_cib::{Cib, Element};
use rhapsody_ops::resource::tree;
use rhapsody_status::{Resource, Status};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const OPERATION_TEXTS: &str = "id operation operation_key on_node crm-debug-origin crm_feature_set exit-reason \
                               op-digest op-force-restart op-restart-digest transition-key transition-magic";
const OPERATION_NUMBERS: &str =
    "call-id exec-time interval last-rc-change last-run op-status queue-time rc-code";

/// Recorded operations by resource.
type History<'a> = BTreeMap<&'a str, Vec<Element>>;

pub fn list(cib: &Cib, status: &Status, with_operations: bool) -> Value {
    let recorded = all(cib, cib.status().filter(|_| with_operations), "lrm_rsc_op");
    let history =
        grouped(recorded.filter_map(|op| Some((cib.attr(cib.parent(op)?, "id")?.split(':').next()?, op))));
    let top = cib.resources().into_iter().flat_map(|section| cib.children(section));
    // The format has no bundles.
    let top = top.filter(|element| tree::is_resource(cib, *element) && cib.name(*element) != "bundle");
    top.map(|element| resource(cib, status, &history, element)).collect()
}

fn resource(cib: &Cib, status: &Status, history: &History<'_>, element: Element) -> Value {
    let id = tree::id(cib, element);
    let ids: Vec<String> =
        tree::primitives_in(cib, element).into_iter().map(|inner| tree::id(cib, inner)).collect();
    let instances: Vec<&Resource> = ids.iter().flat_map(|id| status.find(id)).collect();
    let members: Vec<Value> = tree::members(cib, element)
        .into_iter()
        .map(|member| resource(cib, status, history, member))
        .collect();
    let disabled = !instances.is_empty() && instances.iter().all(|instance| instance.disabled);
    let state = match instances.iter().any(|instance| instance.active && !instance.failed) {
        _ if disabled => "disabled",
        true if members.iter().all(|member| member["status"] == "running") => "running",
        true => "partially running",
        false if instances.iter().any(|instance| instance.failed) => "failed",
        false => "blocked",
    };
    let mut fields = json!({
        "id": id,
        "parent_id": tree::parent(cib, element).map(|parent| tree::id(cib, parent)),
        "status": state,
        "disabled": disabled,
        "meta_attr": pairs(cib, element, "meta_attributes"),
        "error_list": [], "warning_list": [],
    });
    let operations = history.get(id.as_str()).into_iter().flatten().map(|op| operation(cib, *op));
    let of_kind = match cib.name(element) {
        "group" => json!({"class_type": "group", "members": members}),
        "primitive" => json!({
            "class_type": "primitive",
            "agentname": tree::agent_of(cib, element),
            "class": cib.attr(element, "class"),
            "provider": cib.attr(element, "provider"),
            "type": cib.attr(element, "type"),
            "stonith": tree::is_stonith(cib, element),
            "instance_attr": pairs(cib, element, "instance_attributes"),
            "utilization": pairs(cib, element, "utilization"),
            "crm_status": instances.into_iter().map(instance).collect::<Value>(),
            "operations": operations.collect::<Value>(),
        }),
        _ => {
            json!({"class_type": "clone", "promotable": tree::is_promotable(cib, element), "member": members.first()})
        }
    };
    merge(&mut fields, of_kind);
    fields
}

fn instance(resource: &Resource) -> Value {
    json!({
        "id": resource.id, "resource_agent": resource.agent,
        "role": resource.role, "target_role": resource.target_role, "pending": resource.pending,
        "active": resource.active, "blocked": resource.blocked, "managed": resource.managed,
        "failed": resource.failed, "failure_ignored": resource.failure_ignored, "orphaned": resource.orphaned,
        "nodes_running_on": resource.nodes.len(),
        "node": resource.nodes.first().map(|node| json!({"name": node.name, "id": node.id, "cached": node.online})),
    })
}

fn operation(cib: &Cib, element: Element) -> Value {
    let number = |name| cib.attr(element, name).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
    let texts = OPERATION_TEXTS.split(' ').map(|name| (name, json!(cib.attr(element, name))));
    let numbers = OPERATION_NUMBERS.split(' ').map(|name| (name, json!(number(name))));
    texts.chain(numbers).map(|(name, value)| (name.replace('-', "_"), value)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_are_nested_and_have_their_history() {
        let cib = Cib::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><clone id='c'><group id='g'>\
             <primitive id='a' class='lsb' type='a'/><primitive id='b' class='lsb' type='b'/></group></clone>\
             </resources></configuration><status>\
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>\
             <lrm id='1'><lrm_resources><lrm_resource id='a' class='lsb' type='a'>\
             <lrm_rsc_op id='a_last_0' operation='start' call-id='7' rc-code='0' op-status='0' interval='0'/>\
             </lrm_resource></lrm_resources></lrm></node_state></status></cib>",
        )
        .unwrap();
        let group = &list(&cib, &Status::new(&cib, 0), true)[0]["member"];
        assert_eq!([&group["parent_id"], &group["status"]], ["c", "partially running"]);
        assert_eq!(group["members"][0]["crm_status"][0]["node"]["name"], "n1");
        assert_eq!(group["members"][0]["operations"][0]["call_id"], 7);
    }
}
