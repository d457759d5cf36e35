//! Renders the status as plain text, like `crm_mon -1`.

mod summary;

pub(crate) use summary::disabled;

use crate::lines::{self, Line, State, Titled, history_sections, node_attributes, resource_section};
use crate::show::{Section, Show};
use crate::types::Status;
use rhapsody_text::printable;
use std::fmt::Write;

impl Status {
    pub fn text(&self, show: &Show) -> String {
        let mut sections = vec![summary::text(self, show)];
        if show.sections.has(Section::Nodes) && !self.nodes.is_empty() {
            let lines = match show.by_node {
                true => lines::nodes::with_resources(self, show),
                false => lines::nodes::list(&self.nodes, show),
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
        fn flat(lines: &[Line], all: &mut Vec<String>) {
            for line in lines {
                match &line.below {
                    Some(below) => flat(below, all),
                    None => all.push(printable::line(&line.text).into_owned()),
                }
            }
        }
        let mut all = Vec::new();
        flat(&lines::resources::list(&self.resources, show), &mut all);
        all
    }
}

fn titled(section: &Titled, colours: bool) -> String {
    let mut text = format!("{}:\n", section.title);
    write_in(&mut text, &section.lines, 0, colours);
    text
}

pub(crate) fn write(text: &mut String, lines: &[Line], depth: usize) {
    write_in(text, lines, depth, false);
}

fn write_in(text: &mut String, lines: &[Line], depth: usize, colours: bool) {
    for line in lines {
        // A bundle's only replica has an empty heading. Its parts keep the indentation that they would have below
        // one.
        if !line.text.is_empty() {
            let colon = if line.below.is_some() && !line.text.starts_with("Replica[") { ":" } else { "" };
            let (on, off) = if colours { colour(line.state) } else { ("", "") };
            let _ =
                writeln!(text, "{}* {on}{}{off}{colon}", "  ".repeat(depth + 1), printable::line(&line.text));
        }
        write_in(text, line.below.as_deref().unwrap_or_default(), depth + 1, colours);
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
