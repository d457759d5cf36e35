//! The part of `resource why` that shows failed operations, with what their agents wrote to stderr.

use rhapsody_cib::Cib;
use rhapsody_scheduler::explain::{FailedOperation, NodeReasons};
use rhapsody_status::{AgentStderr, words};
use serde_json::{Value, json};

/// The failures of a resource or clone instance, on one node or on all.
fn failures(cib: &Cib, id: &str, node: Option<&String>) -> Vec<AgentStderr> {
    // Instances of an anonymous clone share one history, which has no number.
    let primitive = id.split_once(':').map_or(id, |(primitive, _)| primitive);
    let mut all = AgentStderr::all(cib);
    all.retain(|it| {
        !it.lines.is_empty()
            && [id, primitive].contains(&it.resource.as_str())
            && node.is_none_or(|node| *node == it.node)
    });
    all
}

/// Each failure once, with all the nodes on which it happened in the same way.
pub fn failure_lines(nodes: &[NodeReasons]) -> Vec<String> {
    let mut alike: Vec<(FailedOperation, Vec<&str>)> = Vec::new();
    for failure in nodes.iter().flat_map(|node| &node.failures) {
        let anywhere = FailedOperation { node: "".into(), ..failure.clone() };
        match alike.iter_mut().find(|(known, _)| *known == anywhere) {
            Some((_, nodes)) if nodes.contains(&failure.node.as_str()) => {}
            Some((_, nodes)) => nodes.push(&failure.node),
            None => alike.push((anywhere, vec![&failure.node])),
        }
    }
    let mut lines = Vec::new();
    for (failure, nodes) in alike {
        let FailedOperation { resource, operation, rc, execution, exit_reason, stderr, .. } = failure;
        // The exit status is the agent's only if it ran to its end.
        let result = match execution {
            0 => format!("exit status {rc} ({})", words::exit(rc)),
            _ => words::execution(execution).to_lowercase(),
        };
        lines.push(format!("  the {operation} of '{resource}' failed on {}: {result}", nodes.join(", ")));
        if !exit_reason.is_empty() {
            lines.push(format!("      exit reason: {exit_reason}"));
        }
        lines.extend(stderr.iter().map(|line| format!("      stderr: {line}")));
    }
    lines
}

pub fn failure_json(failure: &FailedOperation) -> Value {
    json!({
        "resource": failure.resource.as_str(),
        "node": failure.node.as_str(),
        "operation": failure.operation.as_str(),
        "exit_status": failure.rc,
        "exit_status_text": words::exit(failure.rc),
        "execution": words::execution(failure.execution),
        "exit_reason": failure.exit_reason,
        "stderr": failure.stderr,
    })
}

/// Adds `agent_stderr` to each explanation whose resource has any.
pub fn with_json(mut explanations: Value, cib: &Cib, node: Option<&String>) -> Value {
    for one in explanations.as_array_mut().into_iter().flatten() {
        let failures = failures(cib, one["id"].as_str().unwrap_or_default(), node);
        if !failures.is_empty() {
            one["agent_stderr"] = json!(failures);
        }
    }
    explanations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stderr_is_shown_for_its_resource_and_node() {
        let op = "operation='start' on_node='n1' rhapsody-stderr='one&#10;two'";
        let cib = Cib::parse(&format!(
            "<cib><configuration/><status><lrm_resource id='a'><lrm_rsc_op id='a_last_0' {op}/>\
             <lrm_rsc_op id='a_last_failure_0' {op}/></lrm_resource></status></cib>"
        ))
        .unwrap();
        assert_eq!(failures(&cib, "a:0", None).len(), 1);
        assert!(failures(&cib, "a", Some(&"n2".to_owned())).is_empty());
        let value = with_json(json!([{"id": "a"}, {"id": "b"}]), &cib, None);
        assert_eq!(
            (&value[0]["agent_stderr"][0]["lines"], &value[1]),
            (&json!(["one", "two"]), &json!({"id": "b"}))
        );
    }
}
