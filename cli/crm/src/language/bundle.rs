//! Parses and renders `bundle`:
//!
//! ```text
//! ID docker|podman|rkt NAME=VALUE ... [network ... [port-mapping ...]] [storage [storage-mapping ...]]
//!     [primitive ID] [meta ...]
//! ```

use super::line::Line;
use super::resource::{append_member, read_id};
use super::words::{Syntax, Words};
use super::{CHILD, RenderContext, attributes};
use rhapsody_xml::{Document, Element};

/// The container engines. Each name is both a keyword and the name of an element.
const ENGINES: [&str; 3] = ["docker", "podman", "rkt"];
/// The attribute lists that a bundle may have.
const LISTS: [&str; 2] = ["meta", "params"];

/// Parses a bundle, whose sections may come in any order.
pub fn read(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let bundle = doc.root();
    doc.set_attr(bundle, "id", read_id(words)?);
    loop {
        if let Some(engine) = ENGINES.into_iter().find(|engine| words.take(engine)) {
            let container = doc.append(bundle, engine);
            read_xml_attributes(words, doc, container);
            if !doc.has_attr(container, "image") {
                return Err(words.fail_before(format!("{engine} requires 'image' attribute")));
            }
        } else if words.take("network") {
            let network = doc.append(bundle, "network");
            read_xml_attributes(words, doc, network);
            read_mappings(words, doc, network, "port-mapping");
        } else if words.take("storage") {
            let storage = doc.append(bundle, "storage");
            read_mappings(words, doc, storage, "storage-mapping");
        } else if words.take("primitive") {
            append_member(doc, words.expect("the name of a primitive")?);
        } else if words.is_any(&LISTS) || words.peek().is_some_and(|word| word.starts_with("description=")) {
            attributes::read_all(words, doc, bundle, &LISTS)?;
        } else {
            return words.end();
        }
    }
}

/// Reads any number of mappings. `tag` is both their keyword and the name of their element.
fn read_mappings(words: &mut Words, doc: &mut Document, parent: Element, tag: &str) {
    while words.take(tag) {
        let mapping = doc.append(parent, tag);
        read_xml_attributes(words, doc, mapping);
    }
}

/// Reads `NAME=VALUE` pairs as XML attributes of `element`, up to a `description`, which belongs to the bundle.
fn read_xml_attributes(words: &mut Words, doc: &mut Document, element: Element) {
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('=')) {
        if name == "description" {
            return;
        }
        doc.set_attr(element, name.strip_prefix('$').unwrap_or(name), text);
        words.next();
    }
}

// ---- rendering

pub fn write(context: &RenderContext, bundle: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    attributes::write_description(context, bundle, lines);
    for child in doc.children(bundle) {
        match doc.name(child) {
            "meta_attributes" => attributes::write_line(context, child, "meta", lines),
            "instance_attributes" => attributes::write_line(context, child, "params", lines),
            "network" | "storage" => {
                lines.push(element_line(doc, child, 1));
                lines.extend(doc.children(child).map(|mapping| element_line(doc, mapping, 2)));
            }
            "primitive" | CHILD => {
                let mut line = Line::new(1);
                line.word("primitive").word(doc.attr(child, "id").unwrap_or_default());
                lines.push(line);
            }
            _ => write_engine(doc, child, lines),
        }
    }
}

/// Renders the name and the XML attributes of an element, except its id, on a line that is indented by `depth`.
fn element_line(doc: &Document, element: Element, depth: usize) -> Line {
    let mut line = Line::new(depth);
    line.word(doc.name(element));
    for (name, text) in doc.attrs(element).filter(|(name, _)| *name != "id") {
        line.pair(name, text);
    }
    line
}

/// Renders the container engine. Its first attribute, normally the image, shares its line; each other one gets its own.
fn write_engine(doc: &Document, engine: Element, lines: &mut Vec<Line>) {
    let mut settings = doc.attrs(engine);
    let mut first = Line::new(1);
    first.word(doc.name(engine));
    if let Some((name, text)) = settings.next() {
        first.pair(name, text);
    }
    lines.push(first);
    for (name, text) in settings {
        let mut line = Line::new(2);
        line.pair(name, text);
        lines.push(line);
    }
}
