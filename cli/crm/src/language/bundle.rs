//! Parses and renders `bundle`:
//! `ID docker|podman|rkt NAME=VALUE ... [network ... [port-mapping ...]] [storage [storage-mapping ...]] [primitive ID] [meta ...]`.

use super::attributes;
use super::line::Line;
use super::words::{Syntax, Words};
use super::{CHILD, RenderContext};
use rhapsody_xml::{Document, Element};

const ENGINES: [&str; 3] = ["docker", "podman", "rkt"];

pub fn read(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    let id = match words.take_value("id") {
        Some(id) => id,
        None => words.expect("a name")?,
    };
    doc.set_attr(root, "id", id);
    loop {
        if let Some(engine) = ENGINES.into_iter().find(|engine| words.is(engine)) {
            words.next();
            let e = doc.append(root, engine);
            read_xml_attributes(words, doc, e);
            if !doc.has_attr(e, "image") {
                return Err(words.fail_before(format!("{engine} requires 'image' attribute")));
            }
        } else if words.take("network") {
            let e = doc.append(root, "network");
            read_xml_attributes(words, doc, e);
            read_mappings(words, doc, e, "port-mapping");
        } else if words.take("storage") {
            let e = doc.append(root, "storage");
            read_mappings(words, doc, e, "storage-mapping");
        } else if words.take("primitive") {
            let id = words.expect("the name of a primitive")?;
            let e = doc.append(root, CHILD);
            doc.set_attr(e, "id", id);
        } else if words.is_any(&["meta", "params"])
            || words.peek().is_some_and(|w| w.starts_with("description="))
        {
            attributes::read_all(words, doc, root, &["meta", "params"])?;
        } else {
            return words.end();
        }
    }
}

fn read_mappings(words: &mut Words, doc: &mut Document, parent: Element, tag: &str) {
    while words.take(tag) {
        let e = doc.append(parent, tag);
        read_xml_attributes(words, doc, e);
    }
}

/// Reads `NAME=VALUE` pairs as XML attributes of `e`.
fn read_xml_attributes(words: &mut Words, doc: &mut Document, e: Element) {
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('=')) {
        if name == "description" {
            return;
        }
        doc.set_attr(e, name.strip_prefix('$').unwrap_or(name), text);
        words.next();
    }
}

// ---- rendering

pub fn write(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    attributes::write_description(context, e, lines);
    for child in doc.children(e) {
        let mut line = Line::new(1);
        match doc.name(child) {
            "meta_attributes" => attributes::write(context, child, "meta", &mut line),
            "instance_attributes" => attributes::write(context, child, "params", &mut line),
            "network" | "storage" => {
                line.word(doc.name(child));
                write_xml_attributes(doc, child, &mut line);
                lines.push(line);
                for mapping in doc.children(child) {
                    let mut line = Line::new(2);
                    line.word(doc.name(mapping));
                    write_xml_attributes(doc, mapping, &mut line);
                    lines.push(line);
                }
                continue;
            }
            "primitive" | CHILD => _ = line.word("primitive").word(doc.attr(child, "id").unwrap_or_default()),
            engine => {
                // The first attribute, normally the image, shares the engine's line. Each other one gets its own.
                line.word(engine);
                let mut further_lines = Vec::new();
                for (i, (name, text)) in doc.attrs(child).enumerate() {
                    if i == 0 {
                        line.pair(name, text);
                    } else {
                        let mut next = Line::new(2);
                        next.pair(name, text);
                        further_lines.push(next);
                    }
                }
                lines.push(line);
                lines.append(&mut further_lines);
                continue;
            }
        }
        lines.push(line);
    }
}

fn write_xml_attributes(doc: &Document, e: Element, line: &mut Line) {
    for (name, text) in doc.attrs(e).filter(|(name, _)| *name != "id") {
        line.pair(name, text);
    }
}
