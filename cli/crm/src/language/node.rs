//! Parses and renders `node` and `tag`.

use super::attributes;
use super::line::Line;
use super::words::{Syntax, Words};
use super::{RenderContext, is_label};
use rhapsody_xml::Document;

const TYPES: [&str; 3] = ["normal", "member", "remote"];

/// `[$id=]ID: NAME[:TYPE]` or `NAME[:TYPE]`, and lists.
pub fn read_node(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(1)?;
    let root = doc.root();
    if let Some(id) = words.take_value("id") {
        doc.set_attr(root, "id", id);
    } else if words.peek().and_then(|word| word.strip_suffix(':')).is_some_and(is_label) {
        let id = words.take_label().unwrap_or_default();
        doc.set_attr(root, "id", id);
    }
    let word = words.peek().unwrap_or_default();
    let (name, kind) = word.split_once(':').map_or((word, None), |(name, kind)| (name, Some(kind)));
    if name.is_empty() || kind.is_some_and(|kind| !TYPES.contains(&kind)) {
        return Err(words.fail(format!("Expected uname[:type], where type is {}", TYPES.join(", "))));
    }
    words.next();
    doc.set_attr(root, "uname", name);
    if let Some(kind) = kind {
        doc.set_attr(root, "type", kind);
    }
    attributes::read_description(words, doc, root);
    if words.peek().is_some_and(|word| word.contains('=')) {
        attributes::read(words, doc, root, "instance_attributes")?;
    }
    attributes::read_all(words, doc, root, &["attributes", "params", "utilization"])?;
    words.end()
}

/// `ID[:] REFERENCE ...`.
pub fn read_tag(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    let word = words.peek().unwrap_or_default();
    let id = word.strip_suffix(':').unwrap_or(word);
    if id.is_empty() || id.contains(':') {
        return Err(words.fail("Expected tag name"));
    }
    doc.set_attr(root, "id", id);
    words.next();
    while let Some(reference) = words.next() {
        if reference.contains('=') {
            return Err(words.fail_before("Expected the name of an object"));
        }
        let e = doc.append(root, "obj_ref");
        doc.set_attr(e, "id", reference);
    }
    Ok(())
}

// ---- rendering

pub fn write_node(context: &RenderContext, e: rhapsody_xml::Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let name = doc.attr(e, "uname").unwrap_or_default();
    if let Some(id) = doc.attr(e, "id").filter(|id| *id != name) {
        lines[0].word(format!("{id}:"));
    }
    match doc.attr(e, "type") {
        Some(kind) => lines[0].word(format!("{name}:{kind}")),
        None => lines[0].word(name),
    };
    attributes::write_description(context, e, lines);
    attributes::write_all(context, e, "attributes", lines);
}
