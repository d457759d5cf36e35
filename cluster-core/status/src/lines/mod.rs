//! Turns a status into a tree of lines. The text and HTML renderers share it, so the wording exists only once.

mod brief;
pub(crate) mod fencing;
mod history;
pub(crate) mod nodes;
pub(crate) mod resources;

pub(crate) use history::{Connectivity, history_sections, migration_summary, node_attributes};

use crate::show::{Section, Show};
use crate::types::Status;

/// The health of a line's subject, which determines its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum State {
    #[default]
    Plain,
    Good,
    Failed,
    /// The cluster does not manage the resource, or the node is in standby or maintenance.
    Unmanaged,
    /// The resource is active on more than one node.
    Multiple,
    FailureIgnored,
}

/// One line, or a heading with nested lines.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Line {
    pub text: String,
    pub state: State,
    /// The nested lines; `None` unless this is a heading.
    pub below: Option<Vec<Line>>,
}

impl Line {
    pub fn new(text: impl Into<String>) -> Line {
        Line { text: text.into(), ..Line::default() }
    }

    pub fn heading(text: impl Into<String>, below: Vec<Line>) -> Line {
        Line { text: text.into(), below: Some(below), ..Line::default() }
    }
}

/// A titled list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Titled {
    pub title: &'static str,
    pub lines: Vec<Line>,
}

/// "Active Resources", "Full List of Resources" or, where nodes list their own, "Inactive Resources".
pub(crate) fn resource_section(status: &Status, show: &Show) -> Option<Titled> {
    if !show.sections.has(Section::Resources) {
        return None;
    }
    let (title, lines, placeholder) = if show.by_node {
        if !show.inactive {
            return None;
        }
        let not_fully_active: Vec<_> =
            status.resources.iter().filter(|entry| !entry.is_all_active()).cloned().collect();
        ("Inactive Resources", resources::list(&not_fully_active, show), "No inactive resources")
    } else if show.inactive {
        ("Full List of Resources", resources::list(&status.resources, show), "No resources")
    } else {
        ("Active Resources", resources::list(&status.resources, show), "No active resources")
    };
    let lines = if lines.is_empty() { vec![Line::new(placeholder)] } else { lines };
    Some(Titled { title, lines })
}

/// A number with its noun in the singular or plural: `1 node`, `2 nodes`.
pub(crate) fn count(n: usize, noun: &str) -> String {
    format!("{n} {noun}{}", if n == 1 { "" } else { "s" })
}
