//! Rules as data, and as the text in which users write them.

use indexmap::IndexMap;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub type Options = IndexMap<String, String>;

/// `date_spec` and `duration` of a date expression.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DatePart {
    pub id: String,
    pub options: Options,
}

/// A rule, or one expression of a rule. The fields are those of pcs's responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Expression {
    pub id: String,
    /// `RULE`, `EXPRESSION`, `DATE_EXPRESSION`, `OP_EXPRESSION` or `RSC_EXPRESSION`.
    #[serde(rename = "type")]
    pub kind: String,
    /// `IN_EFFECT`, `NOT_YET_IN_EFFECT`, `EXPIRED` or `UNKNOWN`.
    pub in_effect: String,
    pub options: Options,
    pub date_spec: Option<DatePart>,
    pub duration: Option<DatePart>,
    pub expressions: Vec<Expression>,
    /// The text as users write it.
    pub as_string: String,
}

/// Returns a rule's `in_effect` state, or `None` if the rule is not evaluated.
pub type InEffect<'a> = &'a dyn Fn(Element) -> Option<&'static str>;

/// Reads a `rule` element.
pub fn read(doc: &Document, rule: Element, in_effect: InEffect<'_>) -> Expression {
    let mut expression = without_children(doc, rule, "RULE");
    expression.in_effect = in_effect(rule).unwrap_or("UNKNOWN").to_owned();
    expression.expressions =
        doc.children(rule).filter_map(|child| read_expression(doc, child, in_effect)).collect();
    expression.as_string = rule_text(&expression);
    expression
}

fn without_children(doc: &Document, element: Element, kind: &str) -> Expression {
    let options = doc.attrs(element).filter(|(name, _)| *name != "id");
    Expression {
        id: doc.attr(element, "id").unwrap_or_default().to_owned(),
        kind: kind.to_owned(),
        in_effect: "UNKNOWN".to_owned(),
        options: options.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        date_spec: None,
        duration: None,
        expressions: Vec::new(),
        as_string: String::new(),
    }
}

fn read_expression(doc: &Document, element: Element, in_effect: InEffect<'_>) -> Option<Expression> {
    let kind = match doc.name(element) {
        "rule" => {
            let mut rule = read(doc, element, in_effect);
            rule.in_effect = "UNKNOWN".to_owned();
            return Some(rule);
        }
        "expression" => "EXPRESSION",
        "date_expression" => "DATE_EXPRESSION",
        "op_expression" => "OP_EXPRESSION",
        "rsc_expression" => "RSC_EXPRESSION",
        _ => return None,
    };
    let mut expression = without_children(doc, element, kind);
    expression.date_spec = doc.child(element, "date_spec").map(|part| date_part(doc, part));
    expression.duration = doc.child(element, "duration").map(|part| date_part(doc, part));
    expression.as_string = expression_text(&expression);
    Some(expression)
}

fn date_part(doc: &Document, part: Element) -> DatePart {
    let options = doc.attrs(part).filter(|(name, _)| *name != "id");
    DatePart {
        id: doc.attr(part, "id").unwrap_or_default().to_owned(),
        options: options.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
    }
}

fn rule_text(rule: &Expression) -> String {
    let operator = rule.options.get("boolean-op").map_or("and", String::as_str);
    let parts: Vec<String> = rule
        .expressions
        .iter()
        .map(
            |part| if part.kind == "RULE" { format!("({})", part.as_string) } else { part.as_string.clone() },
        )
        .collect();
    parts.join(&format!(" {operator} "))
}

/// Quotes a name or value if necessary, so that the rule parser reads it back unchanged.
fn quote(text: &str) -> String {
    const KEYWORDS: &[&str] = &["and", "or", "string", "integer", "number", "version"];
    let is_plain = !text.is_empty()
        && !text.starts_with(['"', '\''])
        && !text.contains(|c: char| c.is_whitespace() || matches!(c, '=' | '(' | ')'))
        && !KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(text));
    match (is_plain, text.contains('"') && !text.contains('\'')) {
        (true, _) => text.to_owned(),
        (false, true) => format!("'{text}'"),
        // As in a shell, a double quote is written as an adjacent part in single quotes.
        (false, false) => format!("\"{}\"", text.replace('"', "\"'\"'\"")),
    }
}

fn pairs_text(options: &Options) -> String {
    let mut pairs: Vec<_> = options.iter().collect();
    pairs.sort();
    pairs.iter().map(|(name, value)| format!("{name}={}", quote(value))).collect::<Vec<_>>().join(" ")
}

fn expression_text(expression: &Expression) -> String {
    let option = |name: &str| expression.options.get(name).map_or("", String::as_str);
    match expression.kind.as_str() {
        "EXPRESSION" => match option("operation") {
            operation @ ("defined" | "not_defined") => format!("{operation} {}", quote(option("attribute"))),
            operation => {
                let kind = match option("type") {
                    "" => String::new(),
                    kind => format!("{kind} "),
                };
                format!("{} {operation} {kind}{}", quote(option("attribute")), quote(option("value")))
            }
        },
        "DATE_EXPRESSION" => date_text(expression),
        "OP_EXPRESSION" => match option("interval") {
            "" => format!("op {}", option("name")),
            interval => format!("op {} interval={interval}", option("name")),
        },
        "RSC_EXPRESSION" => format!("resource {}:{}:{}", option("class"), option("provider"), option("type")),
        _ => String::new(),
    }
}

/// Rewrites a date such as `2030-01-01 10:00:00 +02:00` without spaces.
fn date_without_spaces(date: &str) -> String {
    date.trim().replacen(' ', "T", 1).replace(' ', "")
}

fn date_text(expression: &Expression) -> String {
    let option = |name: &str| expression.options.get(name).map(|date| date_without_spaces(date));
    if let Some(spec) = &expression.date_spec {
        return format!("date-spec {}", pairs_text(&spec.options));
    }
    match expression.options.get("operation").map(String::as_str) {
        Some("in_range") => {
            let mut text = String::from("date in_range");
            if let Some(start) = option("start") {
                text.push_str(&format!(" {start}"));
            }
            text.push_str(" to");
            if let Some(end) = option("end") {
                text.push_str(&format!(" {end}"));
            } else if let Some(duration) = &expression.duration {
                text.push_str(&format!(" duration {}", pairs_text(&duration.options)));
            }
            text
        }
        Some("gt") => format!("date gt {}", option("start").unwrap_or_default()),
        Some("lt") => format!("date lt {}", option("end").unwrap_or_default()),
        other => format!("date {}", other.unwrap_or("")),
    }
}
