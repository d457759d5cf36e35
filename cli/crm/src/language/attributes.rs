//! Parses and renders attribute lists, such as `params`, `meta` and `utilization`.
//!
//! The syntax is `[$id=ID] [SCORE:] [rule ...] NAME=VALUE ... | $id-ref=ID`. A pair may have its own id
//! (`$ID:NAME=VALUE`), by which other lists refer to it (`@ID`).

use super::line::{Line, OBSCURED, value};
use super::words::{Syntax, Words};
use super::{RenderContext, rule};
use rhapsody_xml::{Document, Element};

/// Each keyword that begins a list, and the list's element name.
pub const LISTS: [(&str, &str); 5] = [
    ("params", "instance_attributes"),
    ("attributes", "instance_attributes"),
    ("meta", "meta_attributes"),
    ("utilization", "utilization"),
    ("operations", "operations"),
];

/// Words that end a list, though they could be names of attributes.
const KEYWORDS: &[&str] = &[
    "params",
    "attributes",
    "meta",
    "utilization",
    "operations",
    "op",
    "op_params",
    "op_meta",
    "rule",
    "to",
    "select",
    "{",
    "}",
    "primitive",
    "docker",
    "podman",
    "rkt",
    "network",
    "storage",
    "description",
];

/// Converts a score to the CIB's spelling.
pub fn score(text: &str) -> String {
    match text.to_ascii_lowercase().as_str() {
        "inf" | "infinity" => "INFINITY".to_owned(),
        "-inf" | "-infinity" => "-INFINITY".to_owned(),
        "+inf" | "+infinity" => "+INFINITY".to_owned(),
        _ => text.to_owned(),
    }
}

/// Converts a score to crm's spelling.
pub fn short_score(text: &str) -> String {
    text.replace("INFINITY", "inf")
}

pub fn is_score(text: &str) -> bool {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_number = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
    is_number || digits.eq_ignore_ascii_case("inf") || digits.eq_ignore_ascii_case("infinity")
}

/// Reads a list after its keyword into a new element below `parent`.
pub fn read(words: &mut Words, doc: &mut Document, parent: Element, tag: &str) -> Result<Element, Syntax> {
    let list = doc.append(parent, tag);
    if let Some(id) = words.take_value("id-ref") {
        doc.set_attr(list, "id-ref", id);
        return Ok(list);
    }
    if let Some(id) = words.take_value("id") {
        doc.set_attr(list, "id", id);
    }
    if words.peek().and_then(|word| word.strip_suffix(':')).is_some_and(is_score) {
        let text = words.take_label().unwrap_or_default();
        doc.set_attr(list, "score", &score(text));
    }
    read_rules(words, doc, list)?;
    while read_pair(words, doc, list, ValueIs::Optional)? {}
    Ok(list)
}

pub fn read_rules(words: &mut Words, doc: &mut Document, list: Element) -> Result<(), Syntax> {
    while words.take("rule") {
        rule::read(words, doc, list)?;
    }
    Ok(())
}

/// Whether a name without `=VALUE` counts as a pair.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ValueIs {
    Required,
    Optional,
}

/// Reads the next word if it is a pair, and returns whether it was.
pub fn read_pair(
    words: &mut Words,
    doc: &mut Document,
    list: Element,
    value_is: ValueIs,
) -> Result<bool, Syntax> {
    let Some(word) = words.peek() else { return Ok(false) };
    if let Some(reference) = word.strip_prefix('@').filter(|rest| !rest.is_empty()) {
        let nvpair = doc.append(list, "nvpair");
        let (id, name) = reference.split_once(':').map_or((reference, None), |(id, name)| (id, Some(name)));
        doc.set_attr(nvpair, "id-ref", id);
        if let Some(name) = name {
            doc.set_attr(nvpair, "name", name);
        }
        words.next();
        return Ok(true);
    }
    let (name, text) = match word.split_once('=') {
        Some((name, text)) if !name.is_empty() => (name, Some(text)),
        Some(_) => return Ok(false),
        None if value_is == ValueIs::Required || words.is_any(KEYWORDS) || word.ends_with(':') => {
            return Ok(false);
        }
        None => (word, None),
    };
    let (id, name) = match name.strip_prefix('$').and_then(|rest| rest.split_once(':')) {
        Some((id, name)) => (Some(id), name),
        None => (None, name),
    };
    let nvpair = doc.append(list, "nvpair");
    if let Some(id) = id {
        doc.set_attr(nvpair, "id", id);
    }
    doc.set_attr(nvpair, "name", name);
    if let Some(text) = text {
        doc.set_attr(nvpair, "value", text);
    }
    words.next();
    Ok(true)
}

/// Reads an optional `description=TEXT`, which may appear between lists. Returns whether it was there.
pub fn read_description(words: &mut Words, doc: &mut Document, e: Element) -> bool {
    let text = words.take_value("description");
    if let Some(text) = text {
        doc.set_attr(e, "description", text);
    }
    text.is_some()
}

/// Reads any sequence of descriptions and of lists that begin with one of `keywords`.
pub fn read_all(words: &mut Words, doc: &mut Document, e: Element, keywords: &[&str]) -> Result<(), Syntax> {
    loop {
        if read_description(words, doc, e) {
            continue;
        }
        let known = LISTS.iter().find(|(keyword, _)| keywords.contains(keyword) && words.is(keyword));
        let Some((_, tag)) = known else { return Ok(()) };
        words.next();
        read(words, doc, e, tag)?;
    }
}

// ---- rendering

/// Appends `keyword` and the list to `line`.
pub fn write(context: &RenderContext, list: Element, keyword: &str, line: &mut Line) {
    let doc = context.doc;
    line.word(keyword);
    if let Some(id) = doc.attr(list, "id-ref") {
        line.word(format!("$id-ref={id}"));
        return;
    }
    if let Some(text) = doc.attr(list, "score") {
        line.word(format!("{}:", short_score(text)));
    }
    for rule in doc.children_named(list, "rule") {
        line.word("rule");
        rule::write(context, rule, line);
    }
    for nvpair in doc.children_named(list, "nvpair") {
        write_pair(context, nvpair, line);
    }
}

pub fn write_pair(context: &RenderContext, nvpair: Element, line: &mut Line) {
    let doc = context.doc;
    let name = doc.attr(nvpair, "name");
    if let Some(id) = doc.attr(nvpair, "id-ref") {
        let name = name.map(|name| format!(":{name}")).unwrap_or_default();
        line.word(format!("@{id}{name}"));
        return;
    }
    let name = name.unwrap_or_default();
    match doc.attr(nvpair, "value") {
        Some(text) if context.is_secret(name) => {
            line.shown_as(format!("{name}={}", value(OBSCURED)), format!("{name}={text}"))
        }
        Some(text) => line.pair(name, text),
        None => line.word(name),
    };
}

/// Renders an object's lists in document order, one on each line. `instance` is the keyword for `instance_attributes`.
pub fn write_all(context: &RenderContext, e: Element, instance: &str, lines: &mut Vec<Line>) {
    let doc = context.doc;
    for child in doc.children(e) {
        let keyword = match doc.name(child) {
            "instance_attributes" => instance,
            "meta_attributes" => "meta",
            "utilization" => "utilization",
            _ => continue,
        };
        let mut line = Line::new(1);
        write(context, child, keyword, &mut line);
        lines.push(line);
    }
}

pub fn write_description(context: &RenderContext, e: Element, lines: &mut Vec<Line>) {
    if let Some(text) = context.doc.attr(e, "description") {
        let mut line = Line::new(1);
        line.pair("description", text);
        lines.push(line);
    }
}
