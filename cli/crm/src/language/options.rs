//! Parses and renders `property`, `rsc_defaults` and `op_defaults`: `[$id=]ID: [rule ...] NAME=VALUE ...`.

use super::attributes::{self, ValueIs};
use super::line::Line;
use super::words::{Syntax, Words};
use super::{RenderContext, is_label, rule};
use rhapsody_xml::{Document, Element};

/// Parses into `set`. If no id is given, the set later gets the default id of its section.
pub fn read(words: &mut Words, doc: &mut Document, set: Element) -> Result<(), Syntax> {
    if let Some(id) = words.take_value("id") {
        doc.set_attr(set, "id", id);
    } else if words.peek().and_then(|word| word.strip_suffix(':')).is_some_and(is_label) {
        let id = words.take_label().unwrap_or_default();
        doc.set_attr(set, "id", id);
    }
    attributes::read_rules(words, doc, set)?;
    while let Some(word) = words.peek() {
        if word.split_once('=').is_some_and(|(_, text)| text.is_empty()) {
            let name = word.trim_end_matches('=');
            return Err(
                words.fail(format!("Empty value for {name} is not allowed; 'delete' removes an object"))
            );
        }
        if !attributes::read_pair(words, doc, set, ValueIs::Required)? {
            break;
        }
    }
    words.end()
}

pub fn write(context: &RenderContext, set: Element, lines: &mut Vec<Line>) {
    let doc = context.doc;
    lines[0].word(format!("{}:", doc.attr(set, "id").unwrap_or_default()));
    for child in doc.children(set) {
        let mut line = Line::new(1);
        match doc.name(child) {
            "rule" => {
                line.word("rule");
                rule::write(context, child, &mut line);
            }
            _ => attributes::write_pair(context, child, &mut line),
        }
        lines.push(line);
    }
}
