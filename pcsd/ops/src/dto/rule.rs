//! Rules as data.

use super::rule_format::{expression_text, rule_text};
use indexmap::IndexMap;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

// The values of `Expression::kind`.
pub(super) const RULE: &str = "RULE";
pub(super) const ATTRIBUTE_EXPRESSION: &str = "EXPRESSION";
pub(super) const DATE_EXPRESSION: &str = "DATE_EXPRESSION";
pub(super) const OP_EXPRESSION: &str = "OP_EXPRESSION";
pub(super) const RSC_EXPRESSION: &str = "RSC_EXPRESSION";

/// The value of `Expression::in_effect` for everything that is not evaluated.
const NOT_EVALUATED: &str = "UNKNOWN";

/// The XML attributes of an element, except for its id.
pub type Options = IndexMap<String, String>;

/// The `date_spec` or the `duration` of a date expression.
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
    /// The element's attributes other than its id, such as `operation` or `boolean-op`.
    pub options: Options,
    pub date_spec: Option<DatePart>,
    pub duration: Option<DatePart>,
    /// The expressions and nested rules of a rule.
    pub expressions: Vec<Expression>,
    /// The text as users write it.
    pub as_string: String,
}

/// Returns a rule's `in_effect` state, or `None` if the rule is not evaluated.
pub type InEffect<'a> = &'a dyn Fn(Element) -> Option<&'static str>;

/// Reads a `rule` element.
pub fn read(doc: &Document, rule: Element, in_effect: InEffect<'_>) -> Expression {
    let mut expression = without_children(doc, rule, RULE);
    expression.in_effect = in_effect(rule).unwrap_or(NOT_EVALUATED).to_owned();
    expression.expressions =
        doc.children(rule).filter_map(|child| read_expression(doc, child, in_effect)).collect();
    expression.as_string = rule_text(&expression);
    expression
}

/// Reads a child of a rule. Returns `None` if it is neither a rule nor an expression.
fn read_expression(doc: &Document, element: Element, in_effect: InEffect<'_>) -> Option<Expression> {
    let kind = match doc.name(element) {
        "rule" => {
            // Only the outermost rule reports its state.
            let mut rule = read(doc, element, in_effect);
            rule.in_effect = NOT_EVALUATED.to_owned();
            return Some(rule);
        }
        "expression" => ATTRIBUTE_EXPRESSION,
        "date_expression" => DATE_EXPRESSION,
        "op_expression" => OP_EXPRESSION,
        "rsc_expression" => RSC_EXPRESSION,
        _ => return None,
    };
    let mut expression = without_children(doc, element, kind);
    expression.date_spec = doc.child(element, "date_spec").map(|spec| read_date_part(doc, spec));
    expression.duration = doc.child(element, "duration").map(|duration| read_date_part(doc, duration));
    expression.as_string = expression_text(&expression);
    Some(expression)
}

fn without_children(doc: &Document, element: Element, kind: &str) -> Expression {
    Expression {
        id: doc.attr(element, "id").unwrap_or_default().to_owned(),
        kind: kind.to_owned(),
        in_effect: NOT_EVALUATED.to_owned(),
        options: read_options(doc, element),
        ..Expression::default()
    }
}

fn read_date_part(doc: &Document, element: Element) -> DatePart {
    DatePart {
        id: doc.attr(element, "id").unwrap_or_default().to_owned(),
        options: read_options(doc, element),
    }
}

pub(super) fn read_options(doc: &Document, element: Element) -> Options {
    let attributes = doc.attrs(element).filter(|(name, _)| *name != "id");
    attributes.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}
