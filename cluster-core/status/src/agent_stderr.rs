//! Reads the stderr of failed agents from the status section of a CIB.

use crate::lines::Line;
use crate::types::Failure;
use crate::words;
use rhapsody_cib::{Cib, Element};
use rhapsody_scheduler::observe::records_of;
use schemars::JsonSchema;
use serde::Serialize;

/// The stderr of the last failed operation of one resource on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AgentStderr {
    /// As the history names it: an instance of a unique clone has its number.
    pub resource: String,
    pub node: String,
    pub operation: String,
    /// The `call-id` of the operation.
    pub call: String,
    pub lines: Vec<String>,
    /// The result of a probe that found the agent unusable. Such a probe is listed even without stderr.
    #[serde(skip)]
    pub probe_result: Option<String>,
}

impl AgentStderr {
    /// Reads every last-failure entry that has stderr, or that is a probe which found the agent unusable.
    pub fn all(cib: &Cib) -> Vec<AgentStderr> {
        let read = |op: Element| {
            let text = |name| cib.attr(op, name).unwrap_or_default().to_owned();
            // Only the last-failure entry is read; the entry of the last operation repeats the same result.
            cib.attr(op, "id").filter(|id| id.ends_with("_last_failure_0"))?;
            let stderr = AgentStderr {
                resource: cib.attr(cib.parent(op)?, "id")?.to_owned(),
                node: text("on_node"),
                operation: text("operation"),
                call: text("call-id"),
                lines: text("rhapsody-stderr").lines().map(printable).collect(),
                probe_result: probe_result(cib, op),
            };
            (!stderr.lines.is_empty() || stderr.probe_result.is_some()).then_some(stderr)
        };
        cib.status().into_iter().flat_map(|status| cib.descendants(status)).filter_map(read).collect()
    }

    /// A section of `status --full` for the probes that "Failed Resource Actions" leaves out; empty without any.
    pub fn failed_probes(entries: &[AgentStderr]) -> String {
        let mut lines = Vec::new();
        for entry in entries {
            let Some(result) = &entry.probe_result else { continue };
            lines.push(printable(&format!("  * {} on {}: {result}", entry.resource, entry.node)));
            lines.extend(entry.lines.iter().map(|line| format!("    * stderr: {line}")));
        }
        if lines.is_empty() { String::new() } else { format!("\nFailed Probes:\n{}\n", lines.join("\n")) }
    }
}

fn probe_result(cib: &Cib, op: Element) -> Option<String> {
    let records = records_of(cib, cib.parent(op)?);
    let probe = records.iter().find(|record| record.element == op && record.finds_agent_unusable(cib))?;
    let result = format!("exit status {} ({})", probe.rc, words::exit(probe.rc));
    Some(match cib.attr(op, "exit-reason").filter(|reason| !reason.is_empty()) {
        Some(reason) => format!("{result}: {reason}"),
        None => result,
    })
}

/// The lines that follow a failure in "Failed Resource Actions".
pub(crate) fn lines_for_failure(failure: &Failure, entries: &[AgentStderr]) -> Option<Line> {
    let stderr = entries
        .iter()
        .find(|entry| entry.node == failure.node && entry.call == failure.call && !entry.lines.is_empty())?;
    let lines = stderr.lines.iter().map(|line| Line::new(format!("stderr: {line}")));
    Some(Line::heading("", lines.collect()))
}

/// Replaces control characters, which a CIB from a file may contain.
fn printable(line: &str) -> String {
    line.replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_probes_that_find_the_agent_unusable_are_listed() {
        let history = |id: &str, task: &str, more: &str| {
            format!(
                "<lrm_resource id='{id}'><lrm_rsc_op id='{id}_last_failure_0' operation='{task}' interval='0' \
                 on_node='n1' call-id='1' op-status='0' rc-code='5' {more}/></lrm_resource>"
            )
        };
        let listed = |histories: &[String]| {
            let cib = format!("<cib><configuration/><status>{}</status></cib>", histories.concat());
            AgentStderr::failed_probes(&AgentStderr::all(&Cib::parse(&cib).unwrap()))
        };
        assert_eq!(listed(&[history("a", "start", "rhapsody-stderr='one'")]), "");
        assert_eq!(
            listed(&[
                history("a", "monitor", "exit-reason='no modprobe'"),
                history("b", "monitor", "rhapsody-stderr='one'")
            ]),
            "\nFailed Probes:\n  * a on n1: exit status 5 (Not installed): no modprobe\n  \
             * b on n1: exit status 5 (Not installed)\n    * stderr: one\n"
        );
    }
}
