//! The part of `resource why` that shows failed operations, with what their agents wrote to stderr.

use rhapsody_scheduler::explain::{FailedOperation, NodeReasons};
use rhapsody_status::words;

/// Lists each distinct failure once, with all the nodes on which it happened.
pub fn failure_lines(nodes: &[NodeReasons]) -> Vec<String> {
    let mut distinct: Vec<(FailedOperation, Vec<&str>)> = Vec::new();
    for failure in nodes.iter().flat_map(|node| &node.failures) {
        let without_node = FailedOperation { node: "".into(), ..failure.clone() };
        match distinct.iter_mut().find(|(other, _)| *other == without_node) {
            Some((_, nodes)) if nodes.contains(&failure.node.as_str()) => {}
            Some((_, nodes)) => nodes.push(&failure.node),
            None => distinct.push((without_node, vec![&failure.node])),
        }
    }
    let mut lines = Vec::new();
    for (failure, nodes) in distinct {
        let FailedOperation { resource, operation, rc, execution, exit_reason, stderr, .. } = failure;
        // The exit status is meaningful only if the agent ran to completion.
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
