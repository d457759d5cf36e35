//! Reads from the operation history in the CIB's status on which node a resource runs.

use super::tree;
use rhapsody_xml::{Document, Element};

// Exit codes of agents, as `rc-code` records them.
const OCF_SUCCESS: &str = "0";
const OCF_RUNNING_PROMOTED: &str = "8";

/// The operations whose result shows the role of a resource. `migrate_from` starts it on the target of a live
/// migration.
const ROLE_OPERATIONS: &[&str] = &["start", "stop", "monitor", "promote", "demote", "migrate_from"];

#[derive(PartialEq)]
enum ActiveRole {
    Started,
    Promoted,
}

/// The node on which a resource runs, if there is exactly one. Otherwise the only node on which it is promoted, if
/// any. A group, clone or bundle is represented by its first primitive.
pub(super) fn current_node(doc: &Document, resource: Element) -> Option<&str> {
    let primitive_id = tree::id(doc, *tree::primitives_in(doc, resource).first()?);
    let status = doc.child(doc.root(), "status")?;
    let mut active_nodes = Vec::new();
    let mut promoted_nodes = Vec::new();
    for node_state in doc.children_named(status, "node_state") {
        let node = doc.attr(node_state, "uname").unwrap_or_default();
        let roles: Vec<ActiveRole> = doc
            .descendants(node_state)
            .filter(|element| is_history_of(doc, *element, &primitive_id))
            .filter_map(|history| active_role(doc, history))
            .collect();
        if !roles.is_empty() {
            active_nodes.push(node);
        }
        if roles.contains(&ActiveRole::Promoted) {
            promoted_nodes.push(node);
        }
    }
    match (active_nodes.as_slice(), promoted_nodes.as_slice()) {
        ([node], _) | (_, [node]) => Some(*node),
        _ => None,
    }
}

/// Whether the element is the `lrm_resource` of the primitive, or of one of its clone instances, such as `db:1`.
fn is_history_of(doc: &Document, element: Element, primitive_id: &str) -> bool {
    doc.name(element) == "lrm_resource"
        && doc
            .attr(element, "id")
            .is_some_and(|id| id == primitive_id || id.split(':').next() == Some(primitive_id))
}

/// The role of an `lrm_resource`, according to the last of its [`ROLE_OPERATIONS`]. `None` if that is a stop, or has
/// not succeeded.
fn active_role(doc: &Document, history: Element) -> Option<ActiveRole> {
    // An operation without a valid call id sorts like a pending one, which has the id -1.
    let call_id = |op: &Element| doc.attr(*op, "call-id").and_then(|id| id.parse::<i64>().ok()).unwrap_or(-1);
    let shows_role =
        |op: &Element| doc.attr(*op, "operation").is_some_and(|name| ROLE_OPERATIONS.contains(&name));
    let last = doc.children_named(history, "lrm_rsc_op").filter(shows_role).max_by_key(call_id)?;
    match (doc.attr(last, "operation")?, doc.attr(last, "rc-code")?) {
        ("stop", _) => None,
        ("promote", OCF_SUCCESS) | (_, OCF_RUNNING_PROMOTED) => Some(ActiveRole::Promoted),
        (_, OCF_SUCCESS) => Some(ActiveRole::Started),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_runs_on_the_target_of_its_live_migration() {
        let history = |node: &str, operation: &str| {
            format!(
                "<node_state uname='{node}'><lrm><lrm_resources><lrm_resource id='vm'>\
                 <lrm_rsc_op operation='{operation}' call-id='2' rc-code='0'/>\
                 </lrm_resource></lrm_resources></lrm></node_state>"
            )
        };
        let (source, target) = (history("n1", "stop"), history("n2", "migrate_from"));
        let doc = Document::parse(&format!(
            "<cib><configuration><resources><primitive id='vm'/></resources></configuration>\
             <status>{source}{target}</status></cib>"
        ))
        .unwrap();
        assert_eq!(current_node(&doc, tree::find(&doc, "vm").unwrap()), Some("n2"));
    }
}
