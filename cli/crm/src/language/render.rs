//! Renders an object as the command that defines it, or as XML if the language cannot express it.

use super::line::{self, Line};
use super::{Kind, RenderContext, Syntax};
use super::{access, alert, bundle, constraint, node, options, resource, round_trip, topology};
use rhapsody_text::printable;
use rhapsody_xml::{Document, Element};

/// A rendered object.
pub struct Shown {
    pub text: String,
    /// The syntax error, if the object is shown as XML because its rendered command does not parse.
    pub problem: Option<Syntax>,
}

/// Renders the command that defines this object. Falls back to the `xml` command if a word cannot be written in the
/// language, if a rule has no syntax, or if parsing the rendered command would not restore the object.
pub fn show(context: &RenderContext, kind: Kind, object: Element) -> Shown {
    let doc = context.doc;
    let lines = command_lines(context, kind, object);
    let as_xml = |with_section: bool| {
        let (xml, section) = (continued_xml(doc, object), kind.section());
        // Both kinds of defaults hold the same elements, so only the section distinguishes them.
        if with_section && kind.is_defaults() {
            format!("xml <{section}>{xml}</{section}>")
        } else {
            format!("xml {xml}")
        }
    };
    if kind == Kind::User
        || !line::is_readable(&lines)
        || (kind.is_options() && has_selecting_rule(doc, object))
    {
        return Shown { text: as_xml(true), problem: None };
    }
    match round_trip::is_lossless(context, kind, object, &lines) {
        Ok(true) => Shown { text: comments(doc, object) + &line::join(&lines), problem: None },
        // The command would lose information, or does not parse.
        result => {
            let is_evident = Kind::of_defaults(doc, object) == Some(kind);
            Shown { text: as_xml(!is_evident), problem: result.err() }
        }
    }
}

fn command_lines(context: &RenderContext, kind: Kind, object: Element) -> Vec<Line> {
    let mut first = Line::new(0);
    first.word(kind.command());
    // Nodes and sets of options write their id as a label, and the topology has none.
    if !matches!(kind, Kind::Node | Kind::Topology) && !kind.is_options() {
        first.word(context.doc.attr(object, "id").unwrap_or_default());
    }
    let mut lines = vec![first];
    match kind {
        Kind::Node => node::write_node(context, object, &mut lines),
        Kind::Template | Kind::Primitive => resource::write_primitive(context, object, &mut lines),
        Kind::Group | Kind::Ms | Kind::Clone => resource::write_container(context, object, &mut lines),
        Kind::Bundle => bundle::write(context, object, &mut lines),
        Kind::Tag => node::write_tag(context, object, &mut lines[0]),
        Kind::Location => constraint::write_location(context, object, &mut lines),
        Kind::Colocation => constraint::write_colocation(context, object, &mut lines[0]),
        Kind::Order => constraint::write_order(context, object, &mut lines[0]),
        Kind::Ticket => constraint::write_ticket(context, object, &mut lines[0]),
        Kind::Topology => topology::write(context, object, &mut lines),
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => options::write(context, object, &mut lines),
        Kind::Role => access::write_role(context, object, &mut lines),
        Kind::User => {}
        Kind::Target | Kind::AclGroup => access::write_target(context, object, &mut lines),
        Kind::Alert => alert::write(context, object, &mut lines),
    }
    lines
}

/// Whether a set of options has a rule that selects resources or operations. The language has no syntax for that.
fn has_selecting_rule(doc: &Document, set: Element) -> bool {
    doc.descendants(set).any(|inner| matches!(doc.name(inner), "rsc_expression" | "op_expression"))
}

/// Returns the XML of an object with backslash continuations, so that it is read as one command.
fn continued_xml(doc: &Document, object: Element) -> String {
    doc.write(object).trim_end().replace("\r\n", "\n").replace('\n', " \\\n")
}

/// Renders the comments within an object, which are printed before it.
fn comments(doc: &Document, object: Element) -> String {
    let lines = doc.nodes(object).filter_map(|node| doc.comment(node)).flat_map(str::lines);
    let mut text = String::new();
    for line in lines.map(str::trim).filter(|line| !line.is_empty()) {
        // A line without a `#` would be read as a command.
        if !line.starts_with('#') {
            text.push_str("# ");
        }
        text.push_str(&printable::line(line));
        text.push('\n');
    }
    text
}
