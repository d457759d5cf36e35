//! Formats the lines of "Transition Summary", with the columns of `crm_simulate`.

use rhapsody_scheduler::summary::{Change, ResourceChange};

const COLUMN_WIDTH_MIN: usize = 5;
/// `format!` panics on a width above 65,535.
const COLUMN_WIDTH_MAX: usize = 60_000;
/// An id that does not fit widens its column to its own length plus this margin.
const ID_MARGIN: usize = 2;

/// The widths of the columns that depend on the content.
struct Widths {
    id: usize,
    details: usize,
}

impl Widths {
    fn fitting(changes: &[Change]) -> Widths {
        let (mut id, mut details) = (COLUMN_WIDTH_MIN, COLUMN_WIDTH_MIN);
        for change in changes {
            let Change::Resource(change) = change else { continue };
            if change.id.len() > id {
                id = change.id.len() + ID_MARGIN;
            }
            details = details.max(details_text(change).len());
        }
        Widths { id: id.min(COLUMN_WIDTH_MAX), details: details.min(COLUMN_WIDTH_MAX) }
    }
}

/// One line for each change, with its bullet.
pub fn lines(changes: &[Change]) -> Vec<String> {
    let widths = Widths::fitting(changes);
    changes.iter().map(|change| change_line(change, &widths)).collect()
}

fn change_line(change: &Change, widths: &Widths) -> String {
    match change {
        Change::Fence { task, node, container, reason } => {
            let container = container.as_ref().map(|id| format!(" (resource: {id})")).unwrap_or_default();
            let reason = reason.as_ref().map(|reason| format!(" '{reason}'")).unwrap_or_default();
            format!("  * {task} {node}{container}{reason}")
        }
        Change::Resource(change) => format!(
            "  * {:<8}   {:<id_width$}   ( {:>details_width$} ){}",
            change.change,
            change.id,
            details_text(change),
            reason_suffix(change),
            id_width = widths.id,
            details_width = widths.details,
        ),
    }
}

/// The source and destination of a change, with roles where they matter.
fn details_text(change: &ResourceChange) -> String {
    let (role, next) = (change.role, change.next_role);
    let same_role = role == next;
    match (&change.from, &change.to) {
        (None, Some(to)) if change.needs_role() => format!("{role} -> {next} {to}"),
        (Some(from), None) if change.needs_role() => format!("{role} {from}"),
        (None, Some(node)) | (Some(node), None) => node.to_string(),
        (Some(from), Some(to)) if same_role && from == to => {
            if change.needs_role() {
                format!("{role} {from}")
            } else {
                from.to_string()
            }
        }
        (Some(from), Some(to)) if same_role && change.needs_role() => format!("{from} -> {to} {role}"),
        (Some(from), Some(to)) if same_role => format!("{from} -> {to}"),
        (Some(from), Some(to)) if from == to => format!("{role} -> {next} {from}"),
        (Some(from), Some(to)) => format!("{role} {from} -> {next} {to}"),
        (None, None) => String::new(),
    }
}

fn reason_suffix(change: &ResourceChange) -> String {
    match (&change.reason, change.is_blocked) {
        (Some(reason), true) => format!("  due to {reason} (blocked)"),
        (Some(reason), false) => format!("  due to {reason}"),
        (None, true) => "  blocked".to_owned(),
        (None, false) => String::new(),
    }
}
