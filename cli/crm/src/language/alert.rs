//! Parses and renders `alert`: `ID PATH [attributes ...] [meta ...] [select ...] to RECIPIENT ...`.
//!
//! Lists after a recipient belong to that recipient. If lists of the alert follow, the recipient is put in braces.

use super::RenderContext;
use super::attributes;
use super::line::{Line, quoted, value};
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

const SELECTIONS: [&str; 3] = ["nodes", "fencing", "resources"];
const LISTS: [&str; 2] = ["attributes", "meta"];

pub fn read(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    doc.set_attr(root, "id", words.expect("a name")?);
    doc.set_attr(root, "path", words.expect("the path of a program")?);
    loop {
        attributes::read_all(words, doc, root, &LISTS)?;
        if words.take("select") {
            read_select(words, doc)?;
        } else if words.take("to") {
            read_recipient(words, doc)?;
        } else if words.peek().is_none() {
            return Ok(());
        } else {
            return Err(words.fail("Expected to, select, attributes or meta"));
        }
    }
}

fn read_select(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    let select = doc.append(doc.root(), "select");
    loop {
        if let Some(name) = SELECTIONS.into_iter().find(|name| words.is(name)) {
            words.next();
            doc.append(select, &format!("select_{name}"));
            continue;
        }
        // `attributes` may also begin a list of the alert.
        let mut ahead = words.clone();
        if !(ahead.take("attributes") && ahead.take("{")) {
            return Ok(());
        }
        *words = ahead;
        let chosen = doc.append(select, "select_attributes");
        while !words.take("}") {
            let name = words.expect("the name of an attribute, or }")?;
            let e = doc.append(chosen, "attribute");
            doc.set_attr(e, "name", name);
        }
    }
}

fn read_recipient(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    let braces = words.take("{");
    let text = words.expect("a recipient")?;
    let root = doc.root();
    let alert = doc.attr(root, "id").unwrap_or_default().to_owned();
    let e = doc.append(root, "recipient");
    let number = doc.children_named(root, "recipient").count();
    doc.set_attr(e, "id", &format!("{alert}-recipient-{number}"));
    doc.set_attr(e, "value", text);
    attributes::read_all(words, doc, e, &LISTS)?;
    if braces && !words.take("}") {
        return Err(words.fail("Expected }"));
    }
    Ok(())
}

// ---- rendering

pub fn write(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let path = doc.attr(e, "path").unwrap_or_default();
    lines[0].shown_as(quoted(path), path);
    attributes::write_description(context, e, lines);
    let children: Vec<Element> = doc.children(e).collect();
    for (i, child) in children.iter().enumerate() {
        let mut line = Line::new(1);
        match doc.name(*child) {
            "instance_attributes" => attributes::write(context, *child, "attributes", &mut line),
            "meta_attributes" => attributes::write(context, *child, "meta", &mut line),
            "select" => write_select(doc, *child, &mut line),
            _ => {
                let next = children.get(i + 1).map(|next| doc.name(*next));
                let braces = matches!(next, Some("instance_attributes" | "meta_attributes"));
                write_recipient(context, *child, braces, &mut line);
            }
        }
        lines.push(line);
    }
}

fn write_select(doc: &Document, select: Element, line: &mut Line) {
    line.word("select");
    for chosen in doc.children(select) {
        line.word(doc.name(chosen).trim_start_matches("select_"));
        if doc.name(chosen) == "select_attributes" {
            line.word("{");
            for attribute in doc.children(chosen) {
                line.word(doc.attr(attribute, "name").unwrap_or_default());
            }
            line.word("}");
        }
    }
}

/// With `braces`, the recipient is enclosed so that the lists after it are not read as its own.
fn write_recipient(context: &RenderContext, e: Element, braces: bool, line: &mut Line) {
    let doc = context.doc;
    let text = doc.attr(e, "value").unwrap_or_default();
    line.word("to");
    if braces {
        line.word("{");
    }
    line.shown_as(value(text), text);
    if let Some(text) = doc.attr(e, "description") {
        line.pair("description", text);
    }
    for list in doc.children(e) {
        let keyword = if doc.name(list) == "meta_attributes" { "meta" } else { "attributes" };
        attributes::write(context, list, keyword, line);
    }
    if braces {
        line.word("}");
    }
}
