//! The "Operations" and "Migration Summary" sections.

use super::{Line, TitledList, nodes};
use crate::show::Show;
use crate::types::{OperationHistory, ResourceHistory, Status};
use crate::words;
use std::fmt::Write;

/// The recorded operations by node and resource.
pub(crate) fn operations(status: &Status, show: &Show) -> Option<TitledList> {
    section_by_node("Operations", status, show, |history| {
        let lines: Vec<Line> = history.operations.iter().map(|op| operation_line(op, show)).collect();
        (!lines.is_empty()).then(|| Line::heading(fail_count_text(history), lines))
    })
}

/// The fail counts and migration thresholds of the resources that have failed, by node.
pub(crate) fn migration_summary(status: &Status, show: &Show) -> Option<TitledList> {
    section_by_node("Migration Summary", status, show, |history| {
        (history.fail_count > 0).then(|| Line::new(fail_count_text(history)))
    })
}

/// A section with a heading for each node on which `resource_line` lists a resource. If there is no such node, the
/// section still has its title, unless the status has no node history at all.
fn section_by_node(
    title: &'static str,
    status: &Status,
    show: &Show,
    resource_line: impl Fn(&ResourceHistory) -> Option<Line>,
) -> Option<TitledList> {
    if status.node_history.is_empty() {
        return None;
    }
    let headings = status.node_history.iter().filter_map(|node| {
        let resources = node.resources.iter().filter_map(&resource_line);
        nodes::heading(status, &node.node, resources.collect(), show)
    });
    Some(TitledList { title, lines: headings.collect() })
}

fn fail_count_text(history: &ResourceHistory) -> String {
    let mut text = format!("{}: migration-threshold={}", history.id, history.migration_threshold);
    if history.fail_count > 0 {
        let _ = write!(text, " fail-count={}", history.fail_count);
        if let Some(time) = history.last_failure {
            let _ = write!(text, " last-failure='{}'", words::date(time));
        }
    }
    text
}

fn operation_line(op: &OperationHistory, show: &Show) -> Line {
    let mut details = Vec::new();
    if op.interval_ms > 0 {
        details.push(format!("interval=\"{}ms\"", op.interval_ms));
    }
    if show.timing {
        details.extend(op.last_rc_change.map(|time| format!("last-rc-change=\"{}\"", words::date(time))));
        details.extend(op.exec_time.as_ref().map(|ms| format!("exec-time=\"{ms}ms\"")));
        details.extend(op.queue_time.as_ref().map(|ms| format!("queue-time=\"{ms}ms\"")));
        details.push(format!("rc={} ({})", op.rc, op.rc_text));
    }
    let colon = if details.is_empty() { "" } else { ": " };
    Line::new(format!("({}) {}{colon}{}", op.call, op.task, details.join(" ")))
}
