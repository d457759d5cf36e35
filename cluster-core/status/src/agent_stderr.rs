//! What failed agents wrote to stderr, as the status section of a CIB records it.

use crate::lines::Line;
use crate::types::Failure;
use rhapsody_cib::{Cib, Element};
use serde::Serialize;

/// The stderr of the last failed operation of one resource on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AgentStderr {
    /// As the history names it: an instance of a unique clone has its number.
    pub resource: String,
    pub node: String,
    pub operation: String,
    pub call: String,
    pub lines: Vec<String>,
}

impl AgentStderr {
    pub fn all(cib: &Cib) -> Vec<AgentStderr> {
        let read = |op: Element| {
            let lines = cib.attr(op, "rhapsody-stderr")?.lines().map(printable).collect();
            let resource = cib.attr(cib.parent(op)?, "id")?;
            let text = |name| cib.attr(op, name).unwrap_or_default().to_owned();
            // The same result is also in the entry of the last operation.
            text("id").ends_with("_last_failure_0").then(|| AgentStderr {
                resource: resource.to_owned(),
                node: text("on_node"),
                operation: text("operation"),
                call: text("call-id"),
                lines,
            })
        };
        cib.status().into_iter().flat_map(|status| cib.descendants(status)).filter_map(read).collect()
    }
}

/// The lines that follow a failure in "Failed Resource Actions".
pub(crate) fn below(failure: &Failure, all: &[AgentStderr]) -> Option<Line> {
    let found = all.iter().find(|it| it.node == failure.node && it.call == failure.call)?;
    let lines = found.lines.iter().map(|line| Line::new(format!("stderr: {line}")));
    Some(Line::heading("", lines.collect()))
}

/// A CIB from a file may hold anything.
fn printable(line: &str) -> String {
    line.replace(char::is_control, " ")
}
