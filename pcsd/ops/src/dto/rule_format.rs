//! Formats rules as the text in which users write them. [`crate::rule_text`] parses that text.

use super::rule::{
    ATTRIBUTE_EXPRESSION, DATE_EXPRESSION, Expression, OP_EXPRESSION, Options, RSC_EXPRESSION, RULE,
};

/// The text of a rule whose expressions already have theirs. Nested rules are put in parentheses.
pub(super) fn rule_text(rule: &Expression) -> String {
    let operator = rule.options.get("boolean-op").map_or("and", String::as_str);
    let operand_text = |operand: &Expression| match operand.kind.as_str() {
        RULE => format!("({})", operand.as_string),
        _ => operand.as_string.clone(),
    };
    let operands: Vec<String> = rule.expressions.iter().map(operand_text).collect();
    operands.join(&format!(" {operator} "))
}

/// The text of an expression that is not a rule.
pub(super) fn expression_text(expression: &Expression) -> String {
    let option = |name: &str| expression.options.get(name).map_or("", String::as_str);
    match expression.kind.as_str() {
        ATTRIBUTE_EXPRESSION => attribute_text(&expression.options),
        DATE_EXPRESSION => date_text(expression),
        OP_EXPRESSION => match option("interval") {
            "" => format!("op {}", option("name")),
            interval => format!("op {} interval={interval}", option("name")),
        },
        RSC_EXPRESSION => format!("resource {}:{}:{}", option("class"), option("provider"), option("type")),
        _ => String::new(),
    }
}

/// A test of a node attribute, such as `defined ping` or `ping gt integer 0`.
fn attribute_text(options: &Options) -> String {
    let option = |name: &str| options.get(name).map_or("", String::as_str);
    let (attribute, operation) = (quote(option("attribute")), option("operation"));
    if matches!(operation, "defined" | "not_defined") {
        return format!("{operation} {attribute}");
    }
    let value = quote(option("value"));
    match option("type") {
        "" => format!("{attribute} {operation} {value}"),
        value_type => format!("{attribute} {operation} {value_type} {value}"),
    }
}

fn date_text(expression: &Expression) -> String {
    let date = |name: &str| expression.options.get(name).map(|value| date_without_spaces(value));
    if let Some(spec) = &expression.date_spec {
        return format!("date-spec {}", pairs_text(&spec.options));
    }
    match expression.options.get("operation").map(String::as_str) {
        Some("in_range") => {
            let mut text = String::from("date in_range");
            if let Some(start) = date("start") {
                text.push_str(&format!(" {start}"));
            }
            text.push_str(" to");
            if let Some(end) = date("end") {
                text.push_str(&format!(" {end}"));
            } else if let Some(duration) = &expression.duration {
                text.push_str(&format!(" duration {}", pairs_text(&duration.options)));
            }
            text
        }
        Some("gt") => format!("date gt {}", date("start").unwrap_or_default()),
        Some("lt") => format!("date lt {}", date("end").unwrap_or_default()),
        other => format!("date {}", other.unwrap_or("")),
    }
}

/// Rewrites a date such as `2030-01-01 10:00:00 +02:00` without spaces.
fn date_without_spaces(date: &str) -> String {
    date.trim().replacen(' ', "T", 1).replace(' ', "")
}

fn pairs_text(options: &Options) -> String {
    let mut pairs: Vec<_> = options.iter().collect();
    pairs.sort();
    pairs.iter().map(|(name, value)| format!("{name}={}", quote(value))).collect::<Vec<_>>().join(" ")
}

/// Quotes a name or value if necessary, so that the rule parser reads it back unchanged.
fn quote(text: &str) -> String {
    const KEYWORDS: &[&str] = &["and", "or", "string", "integer", "number", "version"];
    let is_plain = !text.is_empty()
        && !text.starts_with(['"', '\''])
        && !text.contains(|c: char| c.is_whitespace() || matches!(c, '=' | '(' | ')'))
        && !KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(text));
    if is_plain {
        text.to_owned()
    } else if text.contains('"') && !text.contains('\'') {
        format!("'{text}'")
    } else {
        // As in a shell, a double quote is written as an adjacent part in single quotes.
        format!("\"{}\"", text.replace('"', "\"'\"'\""))
    }
}
