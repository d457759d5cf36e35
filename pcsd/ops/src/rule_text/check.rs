//! Validates the dates and numbers of a [`Rule`], and that its kinds of expression are allowed where it is used.

use super::{Pairs, Rule};
use crate::options::{Check, Kind, Table};
use crate::reports::Reports;
use crate::values;
use rhapsody_cib::time;
use rhapsody_reports::messages;

/// The kinds of expression that a rule may contain in a given place.
#[derive(Debug, Clone, Copy, Default)]
pub struct Takes {
    /// Tests of node attributes.
    pub attributes: bool,
    /// `resource` expressions.
    pub resources: bool,
    /// `op` expressions.
    pub operations: bool,
}

const INTEGER: Kind = Kind::Fits(values::is_integer, "an integer");
const NUMBER: Kind = Kind::Fits(|value| value.parse::<f64>().is_ok(), "a floating-point number");
const VERSION: Kind = Kind::Fits(
    |value| value.split('.').all(|part| part.parse::<u64>().is_ok()),
    "a version number (e.g. 1, 1.2, 1.23.45, ...)",
);
const DATE: Kind = Kind::Fits(|value| parse_date(value).is_some(), "ISO 8601 date");
const INTERVAL: Kind = Kind::Fits(|value| values::interval_ms(value).is_some(), values::INTERVAL_HINT);
const COUNT: Kind =
    Kind::Fits(|value| value.parse::<u64>().is_ok_and(|number| number > 0), "a positive integer");
/// The fields of a `duration`.
const DURATION: &Table = &[
    ("days", COUNT),
    ("hours", COUNT),
    ("minutes", COUNT),
    ("months", COUNT),
    ("seconds", COUNT),
    ("weeks", COUNT),
    ("years", COUNT),
];
/// The fields of a `date-spec`.
const DATE_SPEC: &Table = &[
    ("hours", Kind::Span(0, 23)),
    ("minutes", Kind::Span(0, 59)),
    ("monthdays", Kind::Span(1, 31)),
    ("months", Kind::Span(1, 12)),
    ("seconds", Kind::Span(0, 59)),
    ("weekdays", Kind::Span(1, 7)),
    ("weeks", Kind::Span(1, 53)),
    ("weekyears", Kind::Span(0, u32::MAX)),
    ("yeardays", Kind::Span(1, 366)),
    ("years", Kind::Span(0, u32::MAX)),
];

impl Rule {
    /// Reports disallowed expressions and invalid values.
    pub(super) fn check(&self, takes: Takes, reports: &mut Reports) {
        // However many tests of node attributes there are, they get one error.
        if !takes.attributes && self.has_attribute_expression() {
            reports.error(messages::rule_expression_not_allowed("EXPRESSION"));
        }
        self.check_expressions(takes, reports);
    }

    fn has_attribute_expression(&self) -> bool {
        match self {
            Rule::All(parts) | Rule::Any(parts) => parts.iter().any(Rule::has_attribute_expression),
            rule => matches!(rule, Rule::Defined { .. } | Rule::Compare { .. }),
        }
    }

    fn check_expressions(&self, takes: Takes, reports: &mut Reports) {
        match self {
            Rule::All(parts) | Rule::Any(parts) => {
                for part in parts {
                    part.check_expressions(takes, reports);
                }
            }
            Rule::Defined { .. } => {}
            Rule::Compare { attribute, kind, value, .. } => {
                value_kind(kind.as_deref()).check(attribute, value, reports);
            }
            Rule::Date { start, end, duration, .. } => {
                check_dates(start.as_deref(), end.as_deref(), reports);
                if let Some(duration) = duration {
                    check_pairs(duration, DURATION, "duration", reports);
                }
            }
            Rule::DateSpec(pairs) => check_pairs(pairs, DATE_SPEC, "datespec", reports),
            Rule::Resource { .. } => {
                if !takes.resources {
                    reports.error(messages::rule_expression_not_allowed("RSC_EXPRESSION"));
                }
            }
            Rule::Op { interval, .. } => {
                if !takes.operations {
                    reports.error(messages::rule_expression_not_allowed("OP_EXPRESSION"));
                }
                if let Some(interval) = interval {
                    INTERVAL.check("interval", interval, reports);
                }
            }
        }
    }
}

/// The valid values of a comparison with this type.
fn value_kind(value_type: Option<&str>) -> Kind {
    match value_type {
        Some("integer") => INTEGER,
        Some("number") => NUMBER,
        Some("version") => VERSION,
        _ => Kind::Any,
    }
}

/// Reports invalid dates, and a range that does not end after its start.
fn check_dates(start: Option<&str>, end: Option<&str>, reports: &mut Reports) {
    for date in [start, end].into_iter().flatten() {
        DATE.check("date", date, reports);
    }
    if let (Some(start), Some(end)) = (start, end)
        && let (Some(start_s), Some(end_s)) = (parse_date(start), parse_date(end))
        && start_s >= end_s
    {
        reports.error(messages::rule_expression_since_greater_than_until(start, end));
    }
}

/// Parses a date independently of the clock and the time zone: today is 1 January 1970, and the default zone is UTC.
fn parse_date(text: &str) -> Option<i64> {
    time::parse(text, 0, 0)
}

/// Checks the options of a `duration` or `date-spec`, which `kind` names in messages.
fn check_pairs(pairs: &Pairs, table: &Table, kind: &str, reports: &mut Reports) {
    let check = Check::new(kind, table);
    check.names(pairs.iter().map(|(name, _)| name), reports);
    let duplicates = values::repeated(pairs.iter().map(|(name, _)| name));
    if !duplicates.is_empty() {
        reports.error(messages::rule_expression_options_duplication(&duplicates));
    }
    for (name, value) in pairs {
        check.option(name, value, reports);
    }
}
