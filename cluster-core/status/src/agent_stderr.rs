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
    pub call: String,
    pub lines: Vec<String>,
    /// The result of a probe that found the agent unusable. Such a probe is listed even without stderr.
    #[serde(skip)]
    pub probe_result: Option<String>,
}

impl AgentStderr {
    pub fn all(cib: &Cib) -> Vec<AgentStderr> {
        let read = |op: Element| {
            let text = |name| cib.attr(op, name).unwrap_or_default().to_owned();
            // Only the last-failure entry is read; the entry of the last operation repeats the same result.
            cib.attr(op, "id").filter(|id| id.ends_with("_last_failure_0"))?;
            let found = AgentStderr {
                resource: cib.attr(cib.parent(op)?, "id")?.to_owned(),
                node: text("on_node"),
                operation: text("operation"),
                call: text("call-id"),
                lines: text("rhapsody-stderr").lines().map(printable).collect(),
                probe_result: probe_result(cib, op),
            };
            (!found.lines.is_empty() || found.probe_result.is_some()).then_some(found)
        };
        cib.status().into_iter().flat_map(|status| cib.descendants(status)).filter_map(read).collect()
    }

    /// A section of `status --full` for the probes that "Failed Resource Actions" leaves out; empty without any.
    pub fn failed_probes(all: &[AgentStderr]) -> String {
        let mut lines = Vec::new();
        for it in all {
            let Some(result) = &it.probe_result else { continue };
            lines.push(printable(&format!("  * {} on {}: {result}", it.resource, it.node)));
            lines.extend(it.lines.iter().map(|line| format!("    * stderr: {line}")));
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
pub(crate) fn below(failure: &Failure, all: &[AgentStderr]) -> Option<Line> {
    let found =
        all.iter().find(|it| it.node == failure.node && it.call == failure.call && !it.lines.is_empty())?;
    let lines = found.lines.iter().map(|line| Line::new(format!("stderr: {line}")));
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
