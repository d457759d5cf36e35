//! Parses and renders rules: `[$id=ID] [$role=ROLE] [SCORE:] EXPRESSION [and|or EXPRESSION ...]`.

use super::RenderContext;
use super::attributes::{is_score, score, short_score};
use super::line::{Line, value};
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

/// The operations that compare a node attribute with a value.
const COMPARISONS: [&str; 6] = ["lt", "gt", "lte", "gte", "eq", "ne"];
/// The types that may precede a comparison, as in `version:gte`.
const TYPES: [&str; 4] = ["string", "integer", "number", "version"];
/// The fields of a duration or a date specification. The CIB accepts both `yearsdays` and `yeardays`.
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
    read_id_and_role(words, doc, rule);
    match words.take_label() {
        Some(text) if is_score(text) => doc.set_attr(rule, "score", &score(text)),
        // Any other label names the node attribute whose value is the score.
        Some(name) => doc.set_attr(rule, "score-attribute", name),
        None => doc.set_attr(rule, "score", "INFINITY"),
    }
    read_expressions(words, doc, rule)
}

/// Reads the optional `$id=ID` and `$role=ROLE`, in any order.
fn read_id_and_role(words: &mut Words, doc: &mut Document, rule: Element) {
    loop {
        if let Some(id) = words.take_value("id") {
            doc.set_attr(rule, "id", id);
        } else if let Some(role) = words.take_value("role") {
            doc.set_attr(rule, "role", role);
        } else {
            return;
        }
    }
}

/// Reads expressions that are all joined by `and`, or all by `or`.
fn read_expressions(words: &mut Words, doc: &mut Document, rule: Element) -> Result<(), Syntax> {
    read_expression(words, doc, rule)?;
    let mut boolean_op = None;
    while let Some(operator) = take_boolean_op(words) {
        let first = *boolean_op.get_or_insert(operator);
        if operator != first {
            return Err(
                words.fail(format!("'and' and 'or' cannot be mixed in a rule: {first} and {operator}"))
            );
        }
        read_expression(words, doc, rule)?;
    }
    // `and` is the default, so it is not written.
    if boolean_op == Some("or") {
        doc.set_attr(rule, "boolean-op", "or");
    }
    Ok(())
}

fn take_boolean_op(words: &mut Words) -> Option<&'static str> {
    ["and", "or"].into_iter().find(|operator| words.take(operator))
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
    read_comparison(words, doc, rule, first)
}

/// Reads the `[TYPE:]COMPARISON VALUE` that follows the name of a node attribute.
fn read_comparison(
    words: &mut Words,
    doc: &mut Document,
    rule: Element,
    attribute: &str,
) -> Result<(), Syntax> {
    let word = words.peek().unwrap_or_default();
    let (value_type, operation) = match word.rsplit_once(':') {
        Some((value_type, operation)) => (Some(value_type), operation),
        None => (None, word),
    };
    if !COMPARISONS.contains(&operation) || value_type.is_some_and(|name| !TYPES.contains(&name)) {
        return Err(words.fail(format!("Expected [{}:]{}", TYPES.join("|"), COMPARISONS.join("|"))));
    }
    words.next();
    let operand = words.expect("a value to compare with")?;
    let e = doc.append(rule, "expression");
    doc.set_attr(e, "operation", operation);
    doc.set_attr(e, "attribute", attribute);
    if let Some(value_type) = value_type {
        doc.set_attr(e, "type", value_type);
    }
    doc.set_attr(e, "value", operand);
    Ok(())
}

/// Reads what follows `date`: `lt DATE`, `gt DATE`, `in [start=DATE] [end=DATE] [FIELD=N ...]` or `spec FIELD=N ...`.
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
        "lt" => doc.set_attr(e, "end", words.expect("a date")?),
        "gt" => doc.set_attr(e, "start", words.expect("a date")?),
        "date_spec" => read_date_fields(words, doc, e, "date_spec"),
        _ => read_range(words, doc, e),
    }
    let has_bound = doc.has_attr(e, "start") || doc.has_attr(e, "end");
    if !has_bound && doc.children(e).next().is_none() {
        return Err(words.fail("Expected start=, end=, or parts of a date such as hours=9-17"));
    }
    Ok(())
}

fn read_range(words: &mut Words, doc: &mut Document, expression: Element) {
    // `start` is tried twice, because it may come before or after `end`.
    for bound in ["start", "end", "start"] {
        if let Some(date) = words.take_value(bound) {
            doc.set_attr(expression, bound, date);
        }
    }
    read_date_fields(words, doc, expression, "duration");
}

/// Reads pairs such as `hours=9-17` into a child called `tag`, which is created only if there are any.
fn read_date_fields(words: &mut Words, doc: &mut Document, expression: Element, tag: &str) {
    while let Some((name, text)) = words.peek().and_then(|word| word.split_once('='))
        && DATE_FIELDS.contains(&name)
    {
        let fields = doc.child(expression, tag).unwrap_or_else(|| doc.append(expression, tag));
        doc.set_attr(fields, name, text);
        words.next();
    }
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
        // A rule without a label is read as INFINITY.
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
        Some(value_type) => line.word(format!("{value_type}:{operation}")),
        None => line.word(operation),
    };
    write_operand(line, doc.attr(e, "value").unwrap_or_default());
}

fn write_date(doc: &Document, e: Element, line: &mut Line) {
    line.word("date");
    let bound = |name: &str| doc.attr(e, name).unwrap_or_default();
    match doc.attr(e, "operation").unwrap_or("in_range") {
        "lt" => write_operand(line.word("lt"), bound("end")),
        "gt" => write_operand(line.word("gt"), bound("start")),
        "date_spec" => _ = line.word("spec"),
        _ => {
            line.word("in");
            for name in ["start", "end"] {
                if let Some(date) = doc.attr(e, name) {
                    line.pair(name, date);
                }
            }
        }
    }
    for fields in doc.children(e) {
        for (name, text) in doc.attrs(fields).filter(|(name, _)| *name != "id") {
            line.pair(name, text);
        }
    }
}
