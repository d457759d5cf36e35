//! Parses and renders rules: `[$id=ID] [$role=ROLE] [SCORE:] EXPRESSION [and|or EXPRESSION ...]`.

use super::RenderContext;
use super::attributes::{score, short_score};
use super::line::{Line, value};
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

const COMPARISONS: [&str; 6] = ["lt", "gt", "lte", "gte", "eq", "ne"];
const TYPES: [&str; 4] = ["string", "integer", "number", "version"];
/// The fields of a duration or a date specification.
const DATE_FIELDS: [&str; 12] = [
    "hours",
    "minutes",
    "seconds",
    "monthdays",
    "weekdays",
    "yearsdays",
    "yeardays",
    "months",
    "weeks",
    "years",
    "weekyears",
    "moon",
];

/// Reads a rule after its keyword into `parent`.
pub fn read(words: &mut Words, doc: &mut Document, parent: Element) -> Result<(), Syntax> {
    let rule = doc.append(parent, "rule");
    if let Some(id) = words.take_value("id-ref") {
        doc.set_attr(rule, "id-ref", id);
        return Ok(());
    }
    loop {
        if let Some(id) = words.take_value("id") {
            doc.set_attr(rule, "id", id);
        } else if let Some(role) = words.take_value("role") {
            doc.set_attr(rule, "role", role);
        } else {
            break;
        }
    }
    match words.take_label() {
        Some(text) if super::attributes::is_score(text) => doc.set_attr(rule, "score", &score(text)),
        // The value of a node attribute is the score.
        Some(name) => doc.set_attr(rule, "score-attribute", name),
        None => doc.set_attr(rule, "score", "INFINITY"),
    }
    let mut boolean_op: Option<&str> = None;
    loop {
        read_expression(words, doc, rule)?;
        let operator = if words.take("and") {
            "and"
        } else if words.take("or") {
            "or"
        } else {
            break;
        };
        if boolean_op.is_some_and(|other| other != operator) {
            let other = boolean_op.unwrap_or_default();
            return Err(
                words.fail(format!("'and' and 'or' cannot be mixed in a rule: {other} and {operator}"))
            );
        }
        boolean_op = Some(operator);
    }
    if boolean_op == Some("or") {
        doc.set_attr(rule, "boolean-op", "or");
    }
    Ok(())
}

fn read_expression(words: &mut Words, doc: &mut Document, rule: Element) -> Result<(), Syntax> {
    if words.take("date") {
        return read_date(words, doc, rule);
    }
    let first =
        words.expect("an expression: <attribute> <comparison> <value>, defined <attribute>, date ...")?;
    if matches!(first, "defined" | "not_defined") {
        let attribute = words.expect("the name of an attribute")?;
        let e = doc.append(rule, "expression");
        doc.set_attr(e, "operation", first);
        doc.set_attr(e, "attribute", attribute);
        return Ok(());
    }
    let comparison = words.peek().unwrap_or_default();
    let (kind, operation) = comparison.rsplit_once(':').map_or((None, comparison), |(k, op)| (Some(k), op));
    if !COMPARISONS.contains(&operation) || kind.is_some_and(|kind| !TYPES.contains(&kind)) {
        let text = format!("Expected [{}:]{}", TYPES.join("|"), COMPARISONS.join("|"));
        return Err(words.fail(text));
    }
    words.next();
    let text = words.expect("a value to compare with")?;
    let e = doc.append(rule, "expression");
    doc.set_attr(e, "operation", operation);
    doc.set_attr(e, "attribute", first);
    if let Some(kind) = kind {
        doc.set_attr(e, "type", kind);
    }
    doc.set_attr(e, "value", text);
    Ok(())
}

fn read_date(words: &mut Words, doc: &mut Document, rule: Element) -> Result<(), Syntax> {
    let operation = match words.peek().unwrap_or_default() {
        "in" | "in_range" => "in_range",
        "spec" | "date_spec" => "date_spec",
        "lt" => "lt",
        "gt" => "gt",
        _ => return Err(words.fail("Expected lt, gt, in (in_range) or spec (date_spec)")),
    };
    words.next();
    let e = doc.append(rule, "date_expression");
    doc.set_attr(e, "operation", operation);
    match operation {
        "lt" | "gt" => {
            let moment = words.expect("a date")?;
            doc.set_attr(e, if operation == "lt" { "end" } else { "start" }, moment);
            return Ok(());
        }
        "in_range" => {
            // `start` and `end` may come in either order.
            for name in ["start", "end", "start"] {
                if let Some(moment) = words.take_value(name) {
                    doc.set_attr(e, name, moment);
                }
            }
        }
        _ => {}
    }
    let tag = if operation == "date_spec" { "date_spec" } else { "duration" };
    let mut parts = None;
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('=')) {
        if !DATE_FIELDS.contains(&name) {
            break;
        }
        let parts = *parts.get_or_insert_with(|| doc.append(e, tag));
        doc.set_attr(parts, name, text);
        words.next();
    }
    // Only `operation` is set, so the expression has no dates.
    if doc.attrs(e).count() == 1 && parts.is_none() {
        return Err(words.fail("Expected start=, end=, or parts of a date such as hours=9-17"));
    }
    Ok(())
}

// ---- rendering

/// Renders the words that follow `rule`.
pub fn write(context: &RenderContext, rule: Element, line: &mut Line) {
    let doc = context.doc;
    if let Some(id) = doc.attr(rule, "id-ref") {
        line.word(format!("$id-ref={id}"));
        return;
    }
    if let Some(id) = doc.attr(rule, "id").filter(|id| context.is_referenced(id)) {
        line.word(format!("$id={id}"));
    }
    if let Some(role) = doc.attr(rule, "role") {
        line.word(format!("$role={role}"));
    }
    match (doc.attr(rule, "score"), doc.attr(rule, "score-attribute")) {
        (Some("INFINITY"), _) | (None, None) => {}
        (Some(text), _) => _ = line.word(format!("{}:", short_score(text))),
        (None, Some(name)) => _ = line.word(format!("{name}:")),
    }
    let operator = doc.attr(rule, "boolean-op").unwrap_or("and");
    for (i, e) in doc.children(rule).enumerate() {
        if i > 0 {
            line.word(operator);
        }
        match doc.name(e) {
            "date_expression" => write_date(doc, e, line),
            _ => write_expression(doc, e, line),
        }
    }
}

fn write_operand(line: &mut Line, text: &str) {
    line.shown_as(quote_operand(text), text);
}

/// Quotes a value if necessary. The `#` of a built-in attribute such as `#uname` needs no quotes.
fn quote_operand(text: &str) -> String {
    match text.strip_prefix('#') {
        Some(rest) if value(rest) == rest => text.to_owned(),
        _ => value(text),
    }
}

fn write_expression(doc: &Document, e: Element, line: &mut Line) {
    let operation = doc.attr(e, "operation").unwrap_or_default();
    let attribute = doc.attr(e, "attribute").unwrap_or_default();
    if matches!(operation, "defined" | "not_defined") {
        line.word(operation);
        return write_operand(line, attribute);
    }
    write_operand(line, attribute);
    match doc.attr(e, "type") {
        Some(kind) => line.word(format!("{kind}:{operation}")),
        None => line.word(operation),
    };
    write_operand(line, doc.attr(e, "value").unwrap_or_default());
}

fn write_date(doc: &Document, e: Element, line: &mut Line) {
    line.word("date");
    let moment = |name: &str| doc.attr(e, name).unwrap_or_default();
    match doc.attr(e, "operation").unwrap_or("in_range") {
        "lt" => write_operand(line.word("lt"), moment("end")),
        "gt" => write_operand(line.word("gt"), moment("start")),
        "date_spec" => _ = line.word("spec"),
        _ => {
            line.word("in");
            for name in ["start", "end"] {
                if let Some(moment) = doc.attr(e, name) {
                    line.pair(name, moment);
                }
            }
        }
    }
    for parts in doc.children(e) {
        for (name, text) in doc.attrs(parts).filter(|(name, _)| *name != "id") {
            line.pair(name, text);
        }
    }
}
