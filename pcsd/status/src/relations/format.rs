//! Formats the constraints of a resource as text and as XML.

use super::{Colocation, Direction, Location, Relations};
use crate::lines::Line;
use crate::xml::{add, set_optional};
use rhapsody_cib::Role;
use rhapsody_xml::{Document, Element};

impl Relations {
    /// Formats the constraints as an indented tree.
    pub fn text(&self) -> String {
        let mut text = String::new();
        write_tree(&mut text, &self.sections(), 0);
        text
    }

    /// A heading for each kind of constraint that the resource has.
    fn sections(&self) -> Vec<Line> {
        let resource = &self.resource;
        let locations = self.locations.iter().map(|location| location_line(location, resource));
        let sections: [(String, Vec<Line>); 3] = [
            ("Locations".to_owned(), locations.collect()),
            (
                format!("Resources colocated with {resource}"),
                colocation_lines(&self.dependents, Direction::ToDependent),
            ),
            (
                format!("Resources {resource} is colocated with"),
                colocation_lines(&self.primaries, Direction::ToPrimary),
            ),
        ];
        let non_empty = sections.into_iter().filter(|(_, lines)| !lines.is_empty());
        non_empty.map(|(title, lines)| Line::heading(title, lines)).collect()
    }

    /// Appends the constraints to `parent` as a flat list of elements.
    pub fn xml(&self, doc: &mut Document, parent: Element) {
        for location in &self.locations {
            let attributes = [
                ("node", location.node.as_str()),
                ("rsc", &self.resource),
                ("id", &location.constraint),
                ("score", &location.score),
            ];
            add(doc, parent, "rsc_location", &attributes);
        }
        for colocation in self.dependents.iter().chain(&self.primaries) {
            colocation_xml(doc, parent, colocation);
            if let Some(relations) = &colocation.relations {
                relations.xml(doc, parent);
            }
        }
    }
}

fn write_tree(text: &mut String, lines: &[Line], depth: usize) {
    let indent = "  ".repeat(depth);
    let bullet = if depth == 0 { "" } else { "* " };
    // Levels of titles and of constraints alternate; only titles end with a colon.
    let colon = if depth.is_multiple_of(2) { ":" } else { "" };
    for line in lines {
        *text += &format!("{indent}{bullet}{}{colon}\n", line.text);
        write_tree(text, line.below.as_deref().unwrap_or_default(), depth + 1);
    }
}

fn location_line(location: &Location, resource: &str) -> Line {
    let Location { constraint, node, score } = location;
    Line::new(format!("Node {node} (score={score}, id={constraint}, rsc={resource})"))
}

fn colocation_lines(colocations: &[Colocation], direction: Direction) -> Vec<Line> {
    colocations.iter().map(|colocation| colocation_line(colocation, direction)).collect()
}

/// The line for the resource at the far end of a colocation, above that resource's own constraints.
fn colocation_line(colocation: &Colocation, direction: Direction) -> Line {
    let Colocation { constraint, score, .. } = colocation;
    let (resource, role_label) = match direction {
        Direction::ToDependent => (&colocation.dependent, "needs role"),
        Direction::ToPrimary => (&colocation.primary, "with role"),
    };
    let Some(relations) = &colocation.relations else {
        return Line::new(format!("{resource} (id={constraint} - loop)"));
    };
    let role = colocation.primary_role.filter(|&role| role != Role::Started);
    let role = role.map(|role| format!("{role_label}={role}, ")).unwrap_or_default();
    Line::heading(format!("{resource} (score={score}, {role}id={constraint})"), relations.sections())
}

fn colocation_xml(doc: &mut Document, parent: Element, colocation: &Colocation) {
    let attributes = [
        ("id", colocation.constraint.as_str()),
        ("rsc", &colocation.dependent),
        ("with-rsc", &colocation.primary),
        ("score", &colocation.score),
        ("node-attribute", &colocation.node_attribute),
    ];
    let element = add(doc, parent, "rsc_colocation", &attributes);
    set_optional(doc, element, "rsc-role", colocation.dependent_role.map(Role::as_str));
    set_optional(doc, element, "with-rsc-role", colocation.primary_role.map(Role::as_str));
}
