//! Parses and renders `alert`: `ID PATH [attributes ...] [meta ...] [select ...] to RECIPIENT ...`.
//!
//! Lists after a recipient belong to that recipient. If lists of the alert follow, the recipient is put in braces.

use super::RenderContext;
use super::attributes;
use super::line::{Line, quoted, value};
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

/// The kinds of events that `select` takes as a single word. It also takes `attributes { NAME ... }`.
const SELECTIONS: [&str; 3] = ["nodes", "fencing", "resources"];
/// The attribute lists that an alert or a recipient may have.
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

/// Reads the kinds of events after `select`.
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
        let has_keyword = ahead.take("attributes");
        let Some(mut word) = ahead.next().filter(|_| has_keyword).and_then(|word| word.strip_prefix('{'))
        else {
            return Ok(());
        };
        *words = ahead;
        let selection = doc.append(select, "select_attributes");
        loop {
            let name = word.strip_suffix('}').unwrap_or(word);
            if !name.is_empty() {
                let attribute = doc.append(selection, "attribute");
                doc.set_attr(attribute, "name", name);
            }
            if name != word {
                break;
            }
            word = words.expect("the name of an attribute, or }")?;
        }
    }
}

/// Reads a recipient and its lists after `to`. Recipients are numbered from 1 to form their ids.
fn read_recipient(words: &mut Words, doc: &mut Document) -> Result<(), Syntax> {
    if let Some(spaced) = take_tight_braces(words) {
        return read_recipient(&mut Words::new(words.command, &spaced), doc);
    }
    let in_braces = words.take("{");
    let address = words.expect("a recipient")?;
    let alert = doc.root();
    let recipient = doc.append(alert, "recipient");
    let number = doc.children_named(alert, "recipient").count();
    let id = format!("{}-recipient-{number}", doc.attr(alert, "id").unwrap_or_default());
    doc.set_attr(recipient, "id", &id);
    doc.set_attr(recipient, "value", address);
    attributes::read_all(words, doc, recipient, &LISTS)?;
    if in_braces && !words.take("}") {
        return Err(words.fail("Expected }"));
    }
    Ok(())
}

/// Consumes `{RECIPIENT ... WORD}`, and returns it with separate braces, after the command's name. A single word in braces
/// is the recipient itself.
fn take_tight_braces(words: &mut Words) -> Option<Vec<String>> {
    let mut ahead = words.clone();
    let address =
        ahead.next()?.strip_prefix('{').filter(|address| !address.is_empty() && !address.contains('}'))?;
    let mut spaced = vec![words.command, "{", address];
    loop {
        let word = ahead.next().filter(|word| *word != "to")?;
        let Some(last) = word.strip_suffix('}') else {
            spaced.push(word);
            continue;
        };
        spaced.extend([last, "}"].into_iter().filter(|word| !word.is_empty()));
        *words = ahead;
        return Some(spaced.into_iter().map(str::to_owned).collect());
    }
}

// ---- rendering

pub fn write(context: &RenderContext, alert: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    let path = doc.attr(alert, "path").unwrap_or_default();
    lines[0].shown_as(quoted(path), path);
    attributes::write_description(context, alert, lines);
    let mut children = doc.children(alert).peekable();
    while let Some(child) = children.next() {
        let mut line = Line::new(1);
        match doc.name(child) {
            "instance_attributes" => attributes::write(context, child, "attributes", &mut line),
            "meta_attributes" => attributes::write(context, child, "meta", &mut line),
            "select" => write_select(doc, child, &mut line),
            _ => {
                let next_tag = children.peek().map(|next| doc.name(*next));
                let in_braces = matches!(next_tag, Some("instance_attributes" | "meta_attributes"));
                write_recipient(context, child, in_braces, &mut line);
            }
        }
        lines.push(line);
    }
}

fn write_select(doc: &Document, select: Element, line: &mut Line) {
    line.word("select");
    for selection in doc.children(select) {
        line.word(doc.name(selection).trim_start_matches("select_"));
        if doc.name(selection) == "select_attributes" {
            line.word("{");
            for attribute in doc.children(selection) {
                line.word(doc.attr(attribute, "name").unwrap_or_default());
            }
            line.word("}");
        }
    }
}

/// With `in_braces`, the recipient is enclosed so that the lists after it are not read as its own.
fn write_recipient(context: &RenderContext, recipient: Element, in_braces: bool, line: &mut Line) {
    let doc = context.doc;
    let address = doc.attr(recipient, "value").unwrap_or_default();
    line.word("to");
    if in_braces {
        line.word("{");
    }
    line.shown_as(value(address), address);
    if let Some(text) = doc.attr(recipient, "description") {
        line.pair("description", text);
    }
    for list in doc.children(recipient) {
        let keyword = if doc.name(list) == "meta_attributes" { "meta" } else { "attributes" };
        attributes::write(context, list, keyword, line);
    }
    if in_braces {
        line.word("}");
    }
}
