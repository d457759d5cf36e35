//! Parses and renders `primitive`, `rsc_template`, `group`, `clone` and `ms`.

use super::attributes::{self, ValueIs};
use super::line::Line;
use super::words::{Syntax, Words};
use super::{CHILD, ParseContext, RenderContext};
use rhapsody_xml::{Document, Element};

/// The XML attributes of an operation. Any other name is a parameter for the agent.
const OPERATION_ATTRIBUTES: [&str; 10] = [
    "interval",
    "timeout",
    "role",
    "on-fail",
    "start-delay",
    "enabled",
    "record-pending",
    "interval-origin",
    "requires",
    "description",
];

/// `ID AGENT|@TEMPLATE` and all lists.
pub fn read_primitive(words: &mut Words, doc: &mut Document, context: &ParseContext) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    let id = read_id(words)?;
    doc.set_attr(root, "id", id);
    let agent = words.expect("an agent: [<class>:[<provider>:]]<type> or @<template>")?;
    match agent.strip_prefix('@') {
        Some(template) if doc.name(root) == "primitive" => doc.set_attr(root, "template", template),
        _ => {
            let (class, provider, kind) = (context.agent)(agent).map_err(|text| words.fail_before(text))?;
            doc.set_attr(root, "class", &class);
            if let Some(provider) = provider {
                doc.set_attr(root, "provider", &provider);
            }
            doc.set_attr(root, "type", &kind);
        }
    }
    attributes::read_description(words, doc, root);
    // Pairs directly after the agent are its parameters.
    if words.peek().is_some_and(|word| word.contains('=') && !word.starts_with("description=")) {
        attributes::read(words, doc, root, "instance_attributes")?;
    }
    let mut operations = None;
    loop {
        attributes::read_all(words, doc, root, &["params", "meta", "utilization"])?;
        if words.take("operations") {
            let e = doc.append(root, "operations");
            if let Some(id) = words.take_value("id-ref") {
                doc.set_attr(e, "id-ref", id);
            } else if let Some(id) = words.take_value("id") {
                doc.set_attr(e, "id", id);
            }
            operations = Some(e);
        } else if words.take("op") {
            let e = *operations.get_or_insert_with(|| doc.append(root, "operations"));
            read_operation(words, doc, e)?;
        } else {
            return words.end();
        }
    }
}

fn read_id<'a>(words: &mut Words<'a>) -> Result<&'a str, Syntax> {
    match words.take_value("id") {
        Some(id) => Ok(id),
        None => words.expect("a name"),
    }
}

/// Reads an operation after `op`: its name, its XML attributes, and then its parameters and lists.
fn read_operation(words: &mut Words, doc: &mut Document, operations: Element) -> Result<(), Syntax> {
    let op = doc.append(operations, "op");
    let name = words.expect("the name of an operation")?;
    doc.set_attr(op, "name", name);
    let mut list = None;
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('=')) {
        if name == "$id" {
            doc.set_attr(op, "id", text);
        } else if !OPERATION_ATTRIBUTES.contains(&name) {
            let list = *list.get_or_insert_with(|| doc.append(op, "instance_attributes"));
            attributes::read_pair(words, doc, list, ValueIs::Required)?;
            continue;
        } else if list.is_some() {
            let text = format!("Attribute order error: {name} must appear before any instance attribute");
            return Err(words.fail(text));
        } else {
            doc.set_attr(op, name, text);
        }
        words.next();
    }
    loop {
        if words.take("op_params") {
            attributes::read(words, doc, op, "instance_attributes")?;
        } else if words.take("op_meta") {
            attributes::read(words, doc, op, "meta_attributes")?;
        } else {
            return Ok(());
        }
    }
}

/// `ID CHILD ...` and lists.
pub fn read_container(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    words.at_least(2)?;
    let root = doc.root();
    let id = read_id(words)?;
    doc.set_attr(root, "id", id);
    let mut children: Vec<&str> = Vec::new();
    let is_group = doc.name(root) == "group";
    while let Some(word) = words.peek() {
        let is_list = words.is_any(&["params", "meta"]) || word.contains('=');
        if is_list || (!is_group && children.len() == 1) {
            break;
        }
        if children.contains(&word) {
            return Err(words.fail(format!("child {word} listed more than once in group {id}")));
        }
        children.push(word);
        words.next();
    }
    if children.is_empty() {
        return Err(words.fail("Expected a resource"));
    }
    attributes::read_description(words, doc, root);
    // As in a primitive, pairs without a keyword are parameters.
    if words.peek().is_some_and(|word| word.contains('=')) {
        attributes::read(words, doc, root, "instance_attributes")?;
    }
    attributes::read_all(words, doc, root, &["params", "meta"])?;
    words.end()?;
    for child in children {
        let e = doc.append(root, CHILD);
        doc.set_attr(e, "id", child);
    }
    Ok(())
}

// ---- rendering

/// Renders the agent's name, omitting the default `ocf:heartbeat:`.
pub fn agent(doc: &Document, e: Element) -> String {
    let attr = |name: &str| doc.attr(e, name).unwrap_or_default();
    match (attr("class"), doc.attr(e, "provider")) {
        ("ocf", Some("heartbeat")) => attr("type").to_owned(),
        (class, Some(provider)) => format!("{class}:{provider}:{}", attr("type")),
        (class, None) => format!("{class}:{}", attr("type")),
    }
}

pub fn write_primitive(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    match doc.attr(e, "template") {
        Some(template) => lines[0].word(format!("@{template}")),
        None => lines[0].word(agent(doc, e)),
    };
    attributes::write_description(context, e, lines);
    for child in doc.children(e) {
        let keyword = match doc.name(child) {
            "instance_attributes" => "params",
            "meta_attributes" => "meta",
            "utilization" => "utilization",
            "operations" => {
                write_operations(context, child, lines);
                continue;
            }
            _ => continue,
        };
        let mut line = Line::new(1);
        attributes::write(context, child, keyword, &mut line);
        lines.push(line);
    }
}

fn write_operations(context: &RenderContext, operations: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let named = [("id", doc.attr(operations, "id")), ("id-ref", doc.attr(operations, "id-ref"))];
    for (name, id) in named.into_iter().filter_map(|(name, id)| Some((name, id?))) {
        let mut line = Line::new(1);
        line.word("operations");
        // crmsh prints two spaces before a reference.
        if name == "id-ref" {
            line.word("");
        }
        line.word(format!("${name}={id}"));
        lines.push(line);
    }
    for op in doc.children_named(operations, "op") {
        let mut line = Line::new(1);
        line.word("op").word(doc.attr(op, "name").unwrap_or_default());
        for (name, text) in doc.attrs(op).filter(|(name, _)| !matches!(*name, "id" | "name")) {
            line.pair(name, text);
        }
        lines.push(line);
        for list in doc.children(op) {
            let keyword = match doc.name(list) {
                "instance_attributes" => "op_params",
                "meta_attributes" => "op_meta",
                _ => continue,
            };
            let mut line = Line::new(1);
            attributes::write(context, list, keyword, &mut line);
            lines.push(line);
        }
    }
}

pub fn write_container(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    for child in doc.children(e).filter(|child| super::is_child(doc.name(*child))) {
        lines[0].word(doc.attr(child, "id").unwrap_or_default());
    }
    attributes::write_description(context, e, lines);
    attributes::write_all(context, e, "params", lines);
}
