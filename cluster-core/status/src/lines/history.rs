//! Builds the lines for node attributes, operations, failures, tickets and bans.

use super::fencing;
use super::nodes::display_name_of;
use super::{Line, Titled};
use crate::agent_stderr;
use crate::show::{Section, Show};
use crate::types::{Attribute, Ban, Failure, OperationHistory, ResourceHistory, Status, Ticket};
use crate::words;
use std::fmt::Write;

/// A node's connectivity, according to the attribute of a ping resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Connectivity {
    Full,
    /// The value is below this expected one.
    Degraded(i64),
    Lost,
}

impl Attribute {
    pub(crate) fn connectivity(&self) -> Option<Connectivity> {
        let expected = self.expected?;
        Some(match self.value.trim().parse::<i64>().unwrap_or(0) {
            ..=0 => Connectivity::Lost,
            value if value < expected => Connectivity::Degraded(expected),
            _ => Connectivity::Full,
        })
    }
}

pub(crate) fn node_attributes(status: &Status, show: &Show) -> Option<Titled> {
    let is_shown = |attribute: &&Attribute| {
        show.sections.has(Section::Attributes)
            || (attribute.is_dead_link && show.sections.has(Section::Failures))
    };
    let line = |attribute: &Attribute| {
        let text = format!("{:<32}\t: {:<10}", attribute.name, attribute.value);
        Line::new(match attribute.connectivity() {
            Some(Connectivity::Lost) => text + "\t: Connectivity is lost",
            Some(Connectivity::Degraded(expected)) => {
                text + &format!("\t: Connectivity is degraded (Expected={expected})")
            }
            Some(Connectivity::Full) | None => text,
        })
    };
    let lines = status.node_attributes.iter().filter_map(|node| {
        let lines: Vec<Line> = node.attributes.iter().filter(is_shown).map(line).collect();
        (!lines.is_empty())
            .then(|| Line::heading(format!("Node: {}", display_name_of(status, &node.node, show)), lines))
    });
    let lines: Vec<Line> = lines.collect();
    (!lines.is_empty()).then_some(Titled { title: "Node Attributes", lines })
}

/// The sections that follow "Node Attributes".
pub(crate) fn history_sections(status: &Status, show: &Show) -> Vec<Titled> {
    let has = |section| show.sections.has(section);
    let list = |title, lines: Vec<Line>| (!lines.is_empty()).then_some(Titled { title, lines });
    let mut sections = Vec::new();
    if has(Section::Operations) {
        sections.extend(operations(status, show));
    } else if has(Section::Failcounts) {
        sections.extend(migration_summary(status, show));
    }
    if has(Section::Failures) {
        let format_failure = if show.detail { technical_failure_line } else { friendly_failure_line };
        let lines = status.failures.iter().flat_map(|failure| {
            std::iter::once(Line::new(format_failure(failure)))
                .chain(agent_stderr::lines_for_failure(failure, &show.agent_stderr))
        });
        sections.extend(list("Failed Resource Actions", lines.collect()));
    }
    sections.extend(fencing::sections(status, show));
    if has(Section::Tickets) {
        let lines = status.tickets.iter().map(|ticket| Line::new(ticket.told()));
        sections.extend(list("Tickets", lines.collect()));
    }
    if has(Section::Bans) {
        let lines =
            status.bans.iter().map(|ban| Line::new(ban.told(&display_name_of(status, &ban.node, show))));
        sections.extend(list("Negative Location Constraints", lines.collect()));
    }
    sections
}

fn failcount_line(history: &ResourceHistory) -> String {
    let mut line = format!("{}: migration-threshold={}", history.id, history.migration_threshold);
    if history.fail_count > 0 {
        let _ = write!(line, " fail-count={}", history.fail_count);
        if let Some(at) = history.last_failure {
            let _ = write!(line, " last-failure='{}'", words::date(at));
        }
    }
    line
}

fn operations(status: &Status, show: &Show) -> Option<Titled> {
    let resource = |history: &ResourceHistory| {
        let operations = history.operations.iter().map(|op| Line::new(operation(op, show.timing)));
        Line::heading(failcount_line(history), operations.collect())
    };
    let mut lines = Vec::new();
    for node in &status.node_history {
        let resources = node.resources.iter().filter(|history| !history.operations.is_empty());
        let resources: Vec<Line> = resources.map(resource).collect();
        if !resources.is_empty() {
            lines.push(Line::heading(
                format!("Node: {}", display_name_of(status, &node.node, show)),
                resources,
            ));
        }
    }
    (!status.node_history.is_empty()).then_some(Titled { title: "Operations", lines })
}

fn operation(op: &OperationHistory, timing: bool) -> String {
    let mut parts = Vec::new();
    if op.interval_ms > 0 {
        parts.push(format!("interval=\"{}ms\"", op.interval_ms));
    }
    if timing {
        parts.extend(op.last_rc_change.map(|at| format!("last-rc-change=\"{}\"", words::date(at))));
        parts.extend(op.exec_time.as_ref().map(|ms| format!("exec-time=\"{ms}ms\"")));
        parts.extend(op.queue_time.as_ref().map(|ms| format!("queue-time=\"{ms}ms\"")));
        parts.push(format!("rc={} ({})", op.rc, op.rc_text));
    }
    let colon = if parts.is_empty() { "" } else { ": " };
    format!("({}) {}{colon}{}", op.call, op.task, parts.join(" "))
}

/// The "Migration Summary" section: fail counts and migration thresholds by node.
pub(crate) fn migration_summary(status: &Status, show: &Show) -> Option<Titled> {
    let mut lines = Vec::new();
    for node in &status.node_history {
        let failed = node.resources.iter().filter(|r| r.fail_count > 0);
        let failed: Vec<Line> = failed.map(|history| Line::new(failcount_line(history))).collect();
        if !failed.is_empty() {
            lines.push(Line::heading(format!("Node: {}", display_name_of(status, &node.node, show)), failed));
        }
    }
    (!status.node_history.is_empty()).then_some(Titled { title: "Migration Summary", lines })
}

/// A failure as `crm_mon --show-detail` prints it.
fn technical_failure_line(failure: &Failure) -> String {
    let mut line = format!(
        "{} on {} '{}' ({}): call={}, status='{}'",
        failure.op_key.as_deref().unwrap_or(&failure.id),
        failure.node,
        failure.rc_text,
        failure.rc,
        failure.call,
        failure.status
    );
    if !failure.exit_reason.is_empty() {
        let _ = write!(line, ", exitreason='{}'", failure.exit_reason);
    }
    if let Some(at) = failure.last_rc_change {
        let (when, queued, exec) = (words::date(at), &failure.queued, &failure.exec);
        let _ = write!(line, ", last-rc-change='{when}', queued={queued}ms, exec={exec}ms");
    }
    line
}

/// A failure as a sentence, which is `crm_mon`'s default.
fn friendly_failure_line(failure: &Failure) -> String {
    // The key has the form RESOURCE_TASK_INTERVAL.
    let key = failure.op_key.as_deref().unwrap_or(&failure.id);
    let suffix = format!("_{}_{}", failure.task, failure.interval_ms);
    let mut line = key.strip_suffix(&suffix).unwrap_or(key).to_owned();
    if failure.task == "monitor" && failure.interval_ms == 0 {
        line.push_str(" probe");
    } else if failure.interval_ms > 0 {
        let _ = write!(line, " {}-interval {}", words::interval(failure.interval_ms), failure.task);
    } else {
        let _ = write!(line, " {}", failure.task);
    }
    let _ = write!(line, " on {}", failure.node);
    // An execution status of 0 means that the agent ran to its end, so its exit code is meaningful.
    if failure.status_code == 0 {
        let _ = write!(line, " returned '{}'", failure.rc_text);
        if !failure.exit_reason.is_empty() {
            let _ = write!(line, " ({})", failure.exit_reason);
        }
    } else if failure.exit_reason.is_empty() {
        let _ = write!(line, " could not be executed ({})", failure.status);
    } else {
        let _ = write!(line, " could not be executed ({}: {})", failure.status, failure.exit_reason);
    }
    if let Some(at) = failure.last_rc_change {
        let _ = write!(line, " at {}", words::date(at));
    }
    if let Some(ms) = failure.exec.parse::<u64>().ok().filter(|ms| *ms > 0) {
        let _ = write!(line, " after {}", words::interval(ms));
    }
    line
}

impl Ticket {
    /// The line of `crm_ticket --list`.
    pub fn told(&self) -> String {
        let state = if self.granted { "granted" } else { "revoked" };
        let mut line = format!("{}\t{state}{}", self.id, if self.standby { " [standby]" } else { "" });
        if let Some(at) = self.last_granted {
            // Padding aligns the times in a column.
            let gap = if self.standby { "" } else { "          " };
            let _ = write!(line, "{gap} last-granted='{}'", words::date(at));
        }
        line
    }
}

impl Ban {
    /// Formats the ban. `node` is the node's name as it should be displayed.
    pub fn told(&self, node: &str) -> String {
        let role = if self.promoted_only { "in Promoted role " } else { "" };
        format!("{}\tprevents {} from running {role}on {node}", self.id, self.resource)
    }
}
