//! Rules as users write them: `#uname eq n1 and (date gt 2030-01-01 or defined ping)`.
//!
//! [`read`] parses and validates the text, and [`Rule::write`] creates the CIB elements.

mod check;
mod parse;
mod write;

use crate::reports::Reports;
pub use check::Takes;
use parse::parse;
use rhapsody_api::messages;

/// A parsed rule, or one of its expressions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rule {
    /// Expressions joined by `and`.
    All(Vec<Rule>),
    /// Expressions joined by `or`.
    Any(Vec<Rule>),
    /// `defined` or `not_defined`.
    Defined {
        attribute: String,
        negated: bool,
    },
    /// A comparison of a node attribute. `kind` is the type to compare as, such as `integer`.
    Compare {
        attribute: String,
        operation: String,
        kind: Option<String>,
        value: String,
    },
    /// `date gt`, `date lt` or `date in_range`.
    Date {
        operation: String,
        start: Option<String>,
        end: Option<String>,
        duration: Option<Pairs>,
    },
    DateSpec(Pairs),
    /// A test of the resource's agent. An empty part matches any.
    Resource {
        class: String,
        provider: String,
        kind: String,
    },
    Op {
        name: String,
        interval: Option<String>,
    },
}

type Pairs = Vec<(String, String)>;

#[derive(Debug, Clone, PartialEq, Eq)]
enum ParseError {
    /// A syntax error at this column, counted from 1.
    Syntax { column: usize },
    /// The limit and its unit.
    TooLarge(usize, &'static str),
}

/// Parses and validates a rule. Returns `None` if it cannot be parsed. Invalid values are reported, but the rule is
/// still returned.
pub fn read(text: &str, takes: Takes, reports: &mut Reports) -> Option<Rule> {
    match parse(text) {
        Ok(rule) => {
            rule.check(takes, reports);
            Some(rule)
        }
        Err(error) => {
            reports.error(match error {
                ParseError::Syntax { column } => messages::rule_expression_parse_error(text, column),
                ParseError::TooLarge(limit, unit) => messages::rule_expression_too_large(limit, unit),
            });
            None
        }
    }
}

impl Rule {
    /// Whether the rule has a resource expression. Such rules limit the resources that a default applies to.
    pub fn asks_for_resource(&self) -> bool {
        match self {
            Rule::All(parts) | Rule::Any(parts) => parts.iter().any(Rule::asks_for_resource),
            Rule::Resource { .. } => true,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_its_limit_and_stays_short() {
        let long = vec!["a eq 1"; 1251].join(" or ");
        let deep = format!("{}a eq 1{}", "(".repeat(65), ")".repeat(65));
        let wrong = format!("{} or (", &long[..6006]);
        for (text, expected) in [(long, "5000 words"), (deep, "64 levels"), (wrong, "parse error")] {
            let mut reports = Reports::default();
            assert_eq!(read(&text, Takes::default(), &mut reports), None);
            let message = &reports.list()[0].message.message;
            assert!(message.contains(expected) && message.len() < 600, "{message}");
        }
    }

    #[test]
    fn dates_are_validated() {
        let problems = |text: &str| {
            let mut reports = Reports::default();
            read(text, Takes::default(), &mut reports).unwrap();
            reports.list().len()
        };
        assert_eq!(problems("date in_range 2020-01-02 to 2020-01-01"), 1);
        assert_eq!(problems("date-spec hours=8-17 weekdays=9 x=1"), 2);
        assert_eq!(problems("date gt 2030-01-01"), 0);
    }
}
