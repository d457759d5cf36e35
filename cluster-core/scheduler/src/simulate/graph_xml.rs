//! Writes a transition in Pacemaker's XML format, as `crm_simulate --save-graph` does.

use crate::config::Settings;
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use rhapsody_xml::{Document, Element, is_name};
use rustc_hash::FxHashMap;

/// The default of both `cluster-delay` and `fencing-timeout`.
const DEFAULT_DURATION: &str = "60s";

/// The `<transition_graph>`, with one `<synapse>` for each action.
pub fn write(settings: &Settings, transition: &Transition) -> String {
    let mut doc = Document::new("transition_graph");
    let root = doc.root();
    set_graph_attributes(&mut doc, settings, transition);
    let by_id: FxHashMap<ActionId, &Action> =
        transition.actions.iter().map(|action| (action.id, action)).collect();
    for (number, action) in transition.actions.iter().enumerate() {
        let synapse = doc.append(root, "synapse");
        doc.set_attr(synapse, "id", &number.to_string());
        if action.priority > 0 {
            doc.set_attr(synapse, "priority", &action.priority.to_string());
        }
        let action_set = doc.append(synapse, "action_set");
        append_action(&mut doc, action_set, action);
        let inputs = doc.append(synapse, "inputs");
        for input in action.inputs.iter().filter_map(|id| by_id.get(id)) {
            let trigger = doc.append(inputs, "trigger");
            append_reference(&mut doc, trigger, input);
        }
    }
    doc.write(root)
}

fn set_graph_attributes(doc: &mut Document, settings: &Settings, transition: &Transition) {
    let root = doc.root();
    // The durations are copied as they are written, with their units.
    for name in ["cluster-delay", "fencing-timeout"] {
        doc.set_attr(root, name, settings.property(name).unwrap_or(DEFAULT_DURATION));
    }
    // The amounts by which a failed stop or start raises the fail count.
    doc.set_attr(root, "failed-stop-offset", "INFINITY");
    doc.set_attr(root, "failed-start-offset", if settings.start_failure_is_fatal { "INFINITY" } else { "1" });
    doc.set_attr(root, "batch-limit", &settings.batch_limit.to_string());
    // A simulation has only one transition.
    doc.set_attr(root, "transition_id", "1");
    if let Some(limit) = settings.migration_limit {
        doc.set_attr(root, "migration-limit", &limit.to_string());
    }
    if let Some(time) = transition.recheck_at {
        doc.set_attr(root, "recheck-by", &time.to_string());
    }
}

/// Appends an element with only the attributes that identify the action, as a `<trigger>` has it.
fn append_reference(doc: &mut Document, parent: Element, action: &Action) -> Element {
    let name = match action.kind {
        ActionKind::Resource => "rsc_op",
        ActionKind::Pseudo => "pseudo_event",
        ActionKind::Cluster => "crm_event",
    };
    let element = doc.append(parent, name);
    if action.task == "lrm_delete" {
        // The history is erased only in the CIB, because the node may be down.
        doc.set_attr(element, "mode", "cib");
    }
    doc.set_attr(element, "id", &action.id.0.to_string());
    doc.set_attr(element, "operation", &action.task);
    doc.set_attr(element, "operation_key", &action.key);
    if let Some(key) = &action.internal_key {
        doc.set_attr(element, "internal_operation_key", key);
    }
    if let Some(node) = &action.node {
        doc.set_attr(element, "on_node", node);
        doc.set_attr(element, "on_node_uuid", action.node_id.as_deref().unwrap_or(node));
    }
    if let Some(node) = &action.router_node {
        doc.set_attr(element, "router_node", node);
    }
    element
}

/// Appends the action with its resource, its parameters and the nodes that it takes down.
fn append_action(doc: &mut Document, parent: Element, action: &Action) {
    let element = append_reference(doc, parent, action);
    // The time of a shutdown lock is an attribute of the action, and is left out of its parameters below.
    if let Some(since) = action.meta("shutdown_lock") {
        doc.set_attr(element, "shutdown-lock", since);
    }
    if let Some(resource) = &action.resource {
        let primitive = doc.append(element, "primitive");
        doc.set_attr(primitive, "id", &resource.id);
        if let Some(long_id) = &resource.long_id {
            doc.set_attr(primitive, "long-id", long_id);
        }
        doc.set_attr(primitive, "class", &resource.class);
        if let Some(provider) = &resource.provider {
            doc.set_attr(primitive, "provider", provider);
        }
        doc.set_attr(primitive, "type", &resource.agent);
    }
    let attributes = doc.append(element, "attributes");
    for (key, value) in action.params.iter().filter(|(key, _)| *key != "CRM_meta_shutdown_lock") {
        if is_name(key) {
            doc.set_attr(attributes, key, value);
        } else {
            // Legacy Heartbeat agents have parameters named `1`, `2` and so on, which are not valid XML names.
            let param = doc.append(attributes, "param");
            doc.set_attr(param, "name", key);
            doc.set_attr(param, "value", value);
        }
    }
    if !action.downed.is_empty() {
        let downed = doc.append(element, "downed");
        for node_id in &action.downed {
            let node = doc.append(downed, "node");
            doc.set_attr(node, "id", node_id);
        }
    }
}
