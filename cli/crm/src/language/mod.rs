//! Translates between the words of a command and the XML of an object.
//!
//! Each kind of object has a file with its parser and its renderer. Parsing yields a small document, in which [`CHILD`]
//! elements refer to the members of a group, clone or bundle, and which has only the ids that the user gave. This
//! module knows no configuration: [`crate::work`] inserts the result into one.

mod access;
mod alert;
pub mod attributes;
mod bundle;
mod constraint;
pub mod line;
mod node;
pub mod normalize;
mod options;
mod resource;
mod round_trip;
mod rule;
mod sets;
mod topology;
mod words;

pub use words::{Syntax, Words};

use line::Line;
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashSet;

/// The element that refers to a member of a group, clone or bundle. crmsh's `xml` command uses the same one.
pub const CHILD: &str = "crmsh-ref";

/// The kinds of objects, in display order. Each has its own command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Node,
    Template,
    Primitive,
    Bundle,
    Group,
    Ms,
    Clone,
    Tag,
    Location,
    Colocation,
    Order,
    Ticket,
    Topology,
    Property,
    RscDefaults,
    OpDefaults,
    Role,
    Target,
    Alert,
}

/// Each kind with its command, element name and CIB section, in the order of the variants.
const KINDS: [(Kind, &str, &str, &str); 19] = [
    (Kind::Node, "node", "node", "nodes"),
    (Kind::Template, "rsc_template", "template", "resources"),
    (Kind::Primitive, "primitive", "primitive", "resources"),
    (Kind::Bundle, "bundle", "bundle", "resources"),
    (Kind::Group, "group", "group", "resources"),
    (Kind::Ms, "ms", "master", "resources"),
    (Kind::Clone, "clone", "clone", "resources"),
    (Kind::Tag, "tag", "tag", "tags"),
    (Kind::Location, "location", "rsc_location", "constraints"),
    (Kind::Colocation, "colocation", "rsc_colocation", "constraints"),
    (Kind::Order, "order", "rsc_order", "constraints"),
    (Kind::Ticket, "rsc_ticket", "rsc_ticket", "constraints"),
    (Kind::Topology, "fencing_topology", "fencing-topology", ""),
    (Kind::Property, "property", "cluster_property_set", "crm_config"),
    (Kind::RscDefaults, "rsc_defaults", "meta_attributes", "rsc_defaults"),
    (Kind::OpDefaults, "op_defaults", "meta_attributes", "op_defaults"),
    (Kind::Role, "role", "acl_role", "acls"),
    (Kind::Target, "acl_target", "acl_target", "acls"),
    (Kind::Alert, "alert", "alert", "alerts"),
];

impl Kind {
    pub fn all() -> impl Iterator<Item = Kind> {
        KINDS.iter().map(|row| row.0)
    }

    fn row(self) -> &'static (Kind, &'static str, &'static str, &'static str) {
        &KINDS[self as usize]
    }

    pub fn command(self) -> &'static str {
        self.row().1
    }

    /// The name of the XML element.
    pub fn tag(self) -> &'static str {
        self.row().2
    }

    /// The CIB section that holds this kind. Empty for the fencing topology, which is itself a section.
    pub fn section(self) -> &'static str {
        self.row().3
    }

    /// Looks a kind up by its command. `master` is an alias of `ms`.
    pub fn of_command(command: &str) -> Option<Kind> {
        let command = if command == "master" { "ms" } else { command };
        KINDS.iter().find(|row| row.1 == command).map(|row| row.0)
    }

    /// Looks a kind up by its element name and section.
    pub fn of_tag(tag: &str, section: &str) -> Option<Kind> {
        KINDS.iter().find(|row| row.2 == tag && (row.3 == section || row.3.is_empty())).map(|row| row.0)
    }

    pub fn is_container(self) -> bool {
        matches!(self, Kind::Bundle | Kind::Group | Kind::Ms | Kind::Clone)
    }

    pub fn is_resource(self) -> bool {
        self.is_container() || self == Kind::Primitive
    }

    pub fn is_constraint(self) -> bool {
        matches!(self, Kind::Location | Kind::Colocation | Kind::Order | Kind::Ticket)
    }

    /// Whether this is a set of options. Defining one that exists adds to it.
    pub fn is_options(self) -> bool {
        matches!(self, Kind::Property | Kind::RscDefaults | Kind::OpDefaults)
    }
}

/// The XML of one object, outside any configuration.
#[derive(Debug, Clone)]
pub struct Fragment {
    pub kind: Kind,
    pub doc: Document,
}

/// The class, provider and type of an agent.
pub type AgentParts = (String, Option<String>, String);

/// The facts about the cluster that parsing needs.
pub struct ParseContext<'a> {
    pub nodes: &'a [String],
    /// Resolves a possibly abbreviated agent name.
    pub agent: &'a dyn Fn(&str) -> Result<AgentParts, String>,
}

/// The document and settings that rendering needs.
pub struct RenderContext<'a> {
    pub doc: &'a Document,
    pub nodes: &'a [String],
    /// Ids that are the target of an `id-ref`, and so must be shown.
    pub referenced: &'a FxHashSet<String>,
    /// Patterns of names whose values are hidden.
    pub secrets: &'a [String],
}

impl RenderContext<'_> {
    fn is_referenced(&self, id: &str) -> bool {
        self.referenced.contains(id)
    }

    fn is_secret(&self, name: &str) -> bool {
        self.secrets.iter().any(|pattern| glob(pattern, name))
    }
}

/// Matches `text` against a pattern in which `*` is any string and `?` is any one character.
pub fn glob(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) = (pattern.chars().collect(), text.chars().collect());
    let (mut p, mut t) = (0, 0);
    // The backtracking point: the position of the last `*`, and that in the text where its match ends.
    let mut star: Option<(usize, usize)> = None;
    while t < text.len() {
        match pattern.get(p) {
            Some('*') => {
                star = Some((p, t));
                p += 1;
            }
            Some(c) if *c == '?' || *c == text[t] => {
                p += 1;
                t += 1;
            }
            _ => match star {
                Some((at, from)) => {
                    star = Some((at, from + 1));
                    p = at + 1;
                    t = from + 1;
                }
                None => return false,
            },
        }
    }
    pattern[p..].iter().all(|c| *c == '*')
}

/// Whether `text` is valid as a label before a colon.
fn is_label(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
}

/// Parses a definition. The first word is the command's name.
pub fn read(words: &[String], context: &ParseContext) -> Result<Fragment, Syntax> {
    let command = words.first().map(|word| word.to_ascii_lowercase()).unwrap_or_default();
    let Some(kind) = Kind::of_command(&command) else {
        let near = words.first().cloned();
        return Err(Syntax { command: String::new(), text: "Unknown command".to_owned(), near, at: 0 });
    };
    let mut doc = Document::new(kind.tag());
    let mut words = Words::new(&command, words);
    match kind {
        Kind::Node => node::read_node(&mut words, &mut doc),
        Kind::Tag => node::read_tag(&mut words, &mut doc),
        Kind::Primitive | Kind::Template => resource::read_primitive(&mut words, &mut doc, context),
        Kind::Group | Kind::Clone | Kind::Ms => resource::read_container(&mut words, &mut doc),
        Kind::Bundle => bundle::read(&mut words, &mut doc),
        Kind::Location => constraint::read_location(&mut words, &mut doc),
        Kind::Colocation => constraint::read_colocation(&mut words, &mut doc),
        Kind::Order => constraint::read_order(&mut words, &mut doc),
        Kind::Ticket => constraint::read_ticket(&mut words, &mut doc),
        Kind::Topology => topology::read(&mut words, &mut doc, context),
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => {
            let set = doc.root();
            options::read(&mut words, &mut doc, set)
        }
        Kind::Role => access::read_role(&mut words, &mut doc),
        Kind::Target => access::read_target(&mut words, &mut doc),
        Kind::Alert => alert::read(&mut words, &mut doc),
    }?;
    Ok(Fragment { kind, doc })
}

/// Whether `tag` is a member of a container, or a reference to one.
pub fn is_child(tag: &str) -> bool {
    matches!(tag, "primitive" | "group" | CHILD)
}

/// Renders an object as lines.
fn lines(context: &RenderContext, kind: Kind, e: Element) -> Vec<Line> {
    let mut first = Line::new(0);
    first.word(kind.command());
    if !matches!(kind, Kind::Node | Kind::Topology) && !kind.is_options() {
        first.word(context.doc.attr(e, "id").unwrap_or_default());
    }
    let mut lines = vec![first];
    match kind {
        Kind::Node => node::write_node(context, e, &mut lines),
        Kind::Template | Kind::Primitive => resource::write_primitive(context, e, &mut lines),
        Kind::Group | Kind::Ms | Kind::Clone => resource::write_container(context, e, &mut lines),
        Kind::Bundle => bundle::write(context, e, &mut lines),
        Kind::Tag => {
            for reference in context.doc.children_named(e, "obj_ref") {
                lines[0].word(context.doc.attr(reference, "id").unwrap_or_default());
            }
        }
        Kind::Location => constraint::write_location(context, e, &mut lines),
        Kind::Colocation => constraint::write_colocation(context, e, &mut lines[0]),
        Kind::Order => constraint::write_order(context, e, &mut lines[0]),
        Kind::Ticket => constraint::write_ticket(context, e, &mut lines[0]),
        Kind::Topology => topology::write(context, e, &mut lines),
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => options::write(context, e, &mut lines),
        Kind::Role => access::write_role(context, e, &mut lines),
        Kind::Target => access::write_target(context, e, &mut lines),
        Kind::Alert => alert::write(context, e, &mut lines),
    }
    lines
}

/// A rendered object.
pub struct Shown {
    pub text: String,
    /// The syntax error, if the object is shown as XML because its rendered command does not parse.
    pub problem: Option<Syntax>,
}

/// Renders the command that defines this object. Falls back to `xml` if the language cannot express it.
pub fn show(context: &RenderContext, kind: Kind, e: Element) -> Shown {
    let lines = lines(context, kind, e);
    let as_xml = || context.doc.write(e).trim_end().replace("\r\n", "\n").replace('\n', " \\\n");
    // The language has no syntax for rules that select resources or operations.
    let is_selector = |e| matches!(context.doc.name(e), "rsc_expression" | "op_expression");
    if !line::is_readable(&lines) || (kind.is_options() && context.doc.descendants(e).any(is_selector)) {
        // Both kinds of defaults hold the same elements, so only the section tells which is meant.
        let text = match kind.section() {
            section if section.ends_with("_defaults") => format!("xml <{section}>{}</{section}>", as_xml()),
            _ => format!("xml {}", as_xml()),
        };
        return Shown { text, problem: None };
    }
    let problem = match round_trip::check(context, kind, e, &lines) {
        Ok(true) => return Shown { text: comments(context.doc, e) + &line::join(&lines), problem: None },
        Ok(false) => None,
        Err(problem) => Some(problem),
    };
    Shown { text: format!("xml {}", as_xml()), problem }
}

/// Renders the comments within an object, which are printed before it.
fn comments(doc: &Document, e: Element) -> String {
    let comments = doc.nodes(e).filter_map(|node| doc.comment(node));
    // A line without its `#` would be read as a command.
    let mark = |line: &str| if line.starts_with('#') { "" } else { "# " };
    let lines = comments.flat_map(str::lines).map(str::trim).filter(|line| !line.is_empty());
    lines.fold(String::new(), |text, line| text + mark(line) + &rhapsody_text::printable::line(line) + "\n")
}
