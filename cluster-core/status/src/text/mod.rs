//! Renders the status as plain text, like `crm_mon -1`.

mod summary;

pub(crate) use summary::management_banner;

use crate::lines::{self, Line, State, Titled, history_sections, node_attributes, resource_section};
use crate::show::{Section, Show};
use crate::types::Status;
use rhapsody_text::printable;
use std::fmt::Write;

impl Status {
    /// Renders the sections that `show` selects.
    pub fn text(&self, show: &Show) -> String {
        let mut sections = vec![summary::text(self, show)];
        if show.sections.has(Section::Nodes) && !self.nodes.is_empty() {
            let lines = if show.by_node {
                lines::nodes::with_resources(self, show)
            } else {
                lines::nodes::list(&self.nodes, show)
            };
            sections.push(titled(&Titled { title: "Node List", lines }, show.colours));
        }
        let rest = resource_section(self, show).into_iter().chain(node_attributes(self, show));
        sections
            .extend(rest.chain(history_sections(self, show)).map(|section| titled(&section, show.colours)));
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    /// The resource list alone, without its title.
    pub fn resources_text(&self, show: &Show) -> String {
        let mut text = String::new();
        write(&mut text, &lines::resources::list(&self.resources, show), 0);
        text
    }

    /// One line for each primitive of the list, and for the nodes of each clone: no headings, no marks.
    pub fn flat_lines(&self, show: &Show) -> Vec<String> {
        fn collect_leaves(lines: &[Line], leaves: &mut Vec<String>) {
            for line in lines {
                match &line.below {
                    Some(below) => collect_leaves(below, leaves),
                    None => leaves.push(printable::line(&line.text).into_owned()),
                }
            }
        }
        let mut leaves = Vec::new();
        collect_leaves(&lines::resources::list(&self.resources, show), &mut leaves);
        leaves
    }
}

fn titled(section: &Titled, colours: bool) -> String {
    let mut text = format!("{}:\n", section.title);
    write_coloured(&mut text, &section.lines, 0, colours);
    text
}

/// Appends `lines` as a bulleted list without colours, indented by `depth` further levels.
pub(crate) fn write(text: &mut String, lines: &[Line], depth: usize) {
    write_coloured(text, lines, depth, false);
}

fn write_coloured(text: &mut String, lines: &[Line], depth: usize, colours: bool) {
    for line in lines {
        // A bundle's only replica has an empty heading. Its parts keep the indentation that they would have below
        // one.
        if !line.text.is_empty() {
            let colon = if line.below.is_some() && !line.text.starts_with("Replica[") { ":" } else { "" };
            let (on, off) = if colours { colour(line.state) } else { ("", "") };
            let _ =
                writeln!(text, "{}* {on}{}{off}{colon}", "  ".repeat(depth + 1), printable::line(&line.text));
        }
        write_coloured(text, line.below.as_deref().unwrap_or_default(), depth + 1, colours);
    }
}

/// The escape sequences that turn a state's colour on and off. The colours match those of the HTML page.
fn colour(state: State) -> (&'static str, &'static str) {
    let on = match state {
        State::Plain => return ("", ""),
        State::Good | State::FailureIgnored => "\x1b[32m",
        State::Failed => "\x1b[31m",
        State::Unmanaged => "\x1b[34m",
        State::Multiple => "\x1b[33m",
    };
    (on, "\x1b[0m")
}
