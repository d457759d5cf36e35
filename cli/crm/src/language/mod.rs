//! The language: a command's words become the XML of an object, and back.
//!
//! Each object has a file with both directions. What is read is a small document of its own, in
//! which the resources of a group, clone or bundle are named by [`CHILD`] elements; ids that nobody
//! gave are left out. [`crate::work`] puts it into a configuration. Nothing here knows one.

mod access;
mod alert;
pub mod attributes;
mod bundle;
mod constraint;
mod faithful;
pub mod line;
mod node;
mod options;
mod resource;
mod rule;
mod sets;
mod topology;
pub mod typed;
mod words;

pub use words::{Syntax, Words};

use line::Line;
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashSet;

/// Stands for a resource that is in a group, clone or bundle; crmsh's own `xml` has it too.
pub const CHILD: &str = "crmsh-ref";

/// Everything that has a command of its own, in the order in which it is shown.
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

/// Kind, command, element, section.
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

    pub fn tag(self) -> &'static str {
        self.row().2
    }

    /// The section of the configuration; the topology is one itself.
    pub fn section(self) -> &'static str {
        self.row().3
    }

    /// By its command, `master` being another word for `ms`.
    pub fn of_command(command: &str) -> Option<Kind> {
        let command = if command == "master" { "ms" } else { command };
        KINDS.iter().find(|row| row.1 == command).map(|row| row.0)
    }

    /// By the element and the section that it is in.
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

    /// Sets of options: a command adds to what is there.
    pub fn is_options(self) -> bool {
        matches!(self, Kind::Property | Kind::RscDefaults | Kind::OpDefaults)
    }
}

/// An object by itself.
#[derive(Debug, Clone)]
pub struct Fragment {
    pub kind: Kind,
    pub doc: Document,
}

/// Class, provider and type of an agent, found from how it was written.
pub type AgentParts = (String, Option<String>, String);

/// What reading needs to know about the cluster.
pub struct Scene<'a> {
    pub nodes: &'a [String],
    pub agent: &'a dyn Fn(&str) -> Result<AgentParts, String>,
}

/// What writing needs to know.
pub struct Page<'a> {
    pub doc: &'a Document,
    pub nodes: &'a [String],
    /// Ids that something refers to: they are shown.
    pub referenced: &'a FxHashSet<String>,
    /// Patterns of names whose values are hidden.
    pub secrets: &'a [String],
}

impl Page<'_> {
    fn is_referenced(&self, id: &str) -> bool {
        self.referenced.contains(id)
    }

    fn is_secret(&self, name: &str) -> bool {
        self.secrets.iter().any(|pattern| glob(pattern, name))
    }
}

/// `*` stands for anything, `?` for one letter.
pub fn glob(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) = (pattern.chars().collect(), text.chars().collect());
    let (mut p, mut t) = (0, 0);
    // Where to go on when the last star takes one letter more.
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

/// A name that may stand before a colon.
fn is_label(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
}

/// Reads a command, its name first.
pub fn read(words: &[String], scene: &Scene) -> Result<Fragment, Syntax> {
    let command = words.first().map(|word| word.to_ascii_lowercase()).unwrap_or_default();
    let Some(kind) = Kind::of_command(&command) else {
        let near = words.first().cloned();
        return Err(Syntax { what: String::new(), text: "Unknown command".to_owned(), near, at: 0 });
    };
    let mut doc = Document::new(kind.tag());
    let mut words = Words::new(&command, words);
    match kind {
        Kind::Node => node::read_node(&mut words, &mut doc),
        Kind::Tag => node::read_tag(&mut words, &mut doc),
        Kind::Primitive | Kind::Template => resource::read_primitive(&mut words, &mut doc, scene),
        Kind::Group | Kind::Clone | Kind::Ms => resource::read_container(&mut words, &mut doc),
        Kind::Bundle => bundle::read(&mut words, &mut doc),
        Kind::Location => constraint::read_location(&mut words, &mut doc),
        Kind::Colocation => constraint::read_colocation(&mut words, &mut doc),
        Kind::Order => constraint::read_order(&mut words, &mut doc),
        Kind::Ticket => constraint::read_ticket(&mut words, &mut doc),
        Kind::Topology => topology::read(&mut words, &mut doc, scene),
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

/// A resource in a container, or what stands for one.
pub fn is_child(tag: &str) -> bool {
    matches!(tag, "primitive" | "group" | CHILD)
}

/// The object as lines; `id` is what it is called.
fn lines(page: &Page, kind: Kind, e: Element) -> Vec<Line> {
    let mut first = Line::new(0);
    first.word(kind.command());
    if !matches!(kind, Kind::Node | Kind::Topology) && !kind.is_options() {
        first.word(page.doc.attr(e, "id").unwrap_or_default());
    }
    let mut lines = vec![first];
    match kind {
        Kind::Node => node::write_node(page, e, &mut lines),
        Kind::Template | Kind::Primitive => resource::write_primitive(page, e, &mut lines),
        Kind::Group | Kind::Ms | Kind::Clone => resource::write_container(page, e, &mut lines),
        Kind::Bundle => bundle::write(page, e, &mut lines),
        Kind::Tag => {
            for reference in page.doc.children_named(e, "obj_ref") {
                lines[0].word(page.doc.attr(reference, "id").unwrap_or_default());
            }
        }
        Kind::Location => constraint::write_location(page, e, &mut lines),
        Kind::Colocation => constraint::write_colocation(page, e, &mut lines[0]),
        Kind::Order => constraint::write_order(page, e, &mut lines[0]),
        Kind::Ticket => constraint::write_ticket(page, e, &mut lines[0]),
        Kind::Topology => topology::write(page, e, &mut lines),
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => options::write(page, e, &mut lines),
        Kind::Role => access::write_role(page, e, &mut lines),
        Kind::Target => access::write_target(page, e, &mut lines),
        Kind::Alert => alert::write(page, e, &mut lines),
    }
    lines
}

/// An object as it is shown.
pub struct Shown {
    pub text: String,
    /// Why it could not be said in the language, if the reason is more than a detail that it lacks.
    pub problem: Option<Syntax>,
}

/// The command that makes this object; what the language cannot say is shown as `xml`.
pub fn show(page: &Page, kind: Kind, e: Element) -> Shown {
    let lines = lines(page, kind, e);
    let as_xml = || page.doc.write(e).trim_end().replace("\r\n", "\n").replace('\n', " \\\n");
    let selects = |e| matches!(page.doc.name(e), "rsc_expression" | "op_expression");
    if !line::is_readable(&lines) || (kind.is_options() && page.doc.descendants(e).any(selects)) {
        // Both kinds of defaults hold the same elements, so only the section tells which is meant.
        let text = match kind.section() {
            section if section.ends_with("_defaults") => format!("xml <{section}>{}</{section}>", as_xml()),
            _ => format!("xml {}", as_xml()),
        };
        return Shown { text, problem: None };
    }
    let problem = match faithful::check(page, kind, e, &lines) {
        Ok(true) => return Shown { text: comments(page.doc, e) + &line::join(&lines), problem: None },
        Ok(false) => None,
        Err(problem) => Some(problem),
    };
    Shown { text: format!("xml {}", as_xml()), problem }
}

/// Comments in an object stand before it.
fn comments(doc: &Document, e: Element) -> String {
    let comments = doc.nodes(e).filter_map(|node| doc.comment(node));
    // A line without its `#` would be read as a command.
    let mark = |line: &str| if line.starts_with('#') { "" } else { "# " };
    let lines = comments.flat_map(str::lines).map(str::trim).filter(|line| !line.is_empty());
    lines.fold(String::new(), |text, line| text + mark(line) + &rhapsody_text::printable::line(line) + "\n")
}
