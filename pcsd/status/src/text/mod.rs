//! Renders the status as plain text, like `crm_mon -1`.

mod summary;

pub(crate) use summary::MAINTENANCE_BANNER;

use crate::lines::{self, Line, REPLICA_HEADING_PREFIX, State, TitledList};
use crate::show::{Section, Show};
use crate::types::Status;
use rhapsody_text::printable;
use std::fmt::Write;

const RED: &str = "\x1b[31m";
const GREEN: &str = "\x1b[32m";
const YELLOW: &str = "\x1b[33m";
const BLUE: &str = "\x1b[34m";
const RESET: &str = "\x1b[0m";

/// Whether the text has a terminal's escape sequences for colours.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Colours {
    On,
    Off,
}

impl Status {
    /// Renders the sections that `show` selects.
    pub fn text(&self, show: &Show) -> String {
        let colours = if show.colours { Colours::On } else { Colours::Off };
        let lists = node_section(self, show)
            .into_iter()
            .chain(lines::resource_section(self, show))
            .chain(lines::attributes::section(self, show))
            .chain(lines::trailing_sections(self, show));
        let mut sections = vec![summary::text(self, show)];
        sections.extend(lists.map(|list| section_text(&list, colours)));
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    /// The resource list alone, without its title.
    pub fn resources_text(&self, show: &Show) -> String {
        let mut text = String::new();
        write_list(&mut text, &lines::resources::list(&self.resources, show), 0, Colours::Off);
        text
    }

    /// The lines of the resource list that are not headings, without bullets or indentation.
    pub fn flat_lines(&self, show: &Show) -> Vec<String> {
        let mut leaves = Vec::new();
        collect_leaves(&lines::resources::list(&self.resources, show), &mut leaves);
        leaves
    }
}

fn collect_leaves(lines: &[Line], leaves: &mut Vec<String>) {
    for line in lines {
        match &line.below {
            Some(below) => collect_leaves(below, leaves),
            None => leaves.push(printable::line(&line.text).into_owned()),
        }
    }
}

fn node_section(status: &Status, show: &Show) -> Option<TitledList> {
    if !show.sections.has(Section::Nodes) || status.nodes.is_empty() {
        return None;
    }
    let lines = if show.by_node {
        lines::nodes::with_resources(status, show)
    } else {
        lines::nodes::list(&status.nodes, show)
    };
    Some(TitledList { title: "Node List", lines })
}

fn section_text(section: &TitledList, colours: Colours) -> String {
    let mut text = format!("{}:\n", section.title);
    write_list(&mut text, &section.lines, 0, colours);
    text
}

/// Appends `lines` as a bulleted list, indented by `depth` levels more than a list directly below a title.
pub(crate) fn write_list(text: &mut String, lines: &[Line], depth: usize, colours: Colours) {
    for line in lines {
        // An empty heading is not printed, but still indents the lines below it.
        if !line.text.is_empty() {
            let indent = "  ".repeat(depth + 1);
            let content = printable::line(&line.text);
            let has_colon = line.below.is_some() && !line.text.starts_with(REPLICA_HEADING_PREFIX);
            let colon = if has_colon { ":" } else { "" };
            let _ = match colour_of(line.state).filter(|_| colours == Colours::On) {
                Some(colour) => writeln!(text, "{indent}* {colour}{content}{RESET}{colon}"),
                None => writeln!(text, "{indent}* {content}{colon}"),
            };
        }
        write_list(text, line.below.as_deref().unwrap_or_default(), depth + 1, colours);
    }
}

/// The colours match those of the HTML page.
fn colour_of(state: State) -> Option<&'static str> {
    match state {
        State::Plain => None,
        State::Good | State::FailureIgnored => Some(GREEN),
        State::Failed => Some(RED),
        State::Unmanaged => Some(BLUE),
        State::Multiple => Some(YELLOW),
    }
}
