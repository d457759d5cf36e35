//! Validates the dates and numbers of a [`Rule`], and that its kinds of expression are allowed where it is used.

use super::{Pairs, Rule};
use crate::options::{Check, Kind, Table};
use crate::reports::Reports;
use crate::values;
use rhapsody_api::messages;
use rhapsody_cib::time;
use std::cmp::Ordering;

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

const COUNT: Kind =
    Kind::Fits(|value| value.parse::<u64>().is_ok_and(|number| number > 0), "a positive integer");
const DURATION: &Table = &[
    ("days", COUNT),
    ("hours", COUNT),
    ("minutes", COUNT),
    ("months", COUNT),
    ("seconds", COUNT),
    ("weeks", COUNT),
    ("years", COUNT),
];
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
        if !takes.attributes && self.has_attribute_expression() {
            reports.error(messages::rule_expression_not_allowed("EXPRESSION"));
        }
        self.check_values(takes, reports);
    }

    fn has_attribute_expression(&self) -> bool {
        match self {
            Rule::All(parts) | Rule::Any(parts) => parts.iter().any(Rule::has_attribute_expression),
            rule => matches!(rule, Rule::Defined { .. } | Rule::Compare { .. }),
        }
    }

    fn check_values(&self, takes: Takes, reports: &mut Reports) {
        match self {
            Rule::All(parts) | Rule::Any(parts) => {
                for part in parts {
                    part.check_values(takes, reports);
                }
            }
            Rule::Defined { .. } => {}
            Rule::Compare { attribute, kind, value, .. } => {
                let kind = match kind.as_deref() {
                    Some("integer") => Kind::Fits(values::is_integer, "an integer"),
                    Some("number") => {
                        Kind::Fits(|value| value.parse::<f64>().is_ok(), "a floating-point number")
                    }
                    Some("version") => Kind::Fits(
                        |value| value.split('.').all(|part| part.parse::<u64>().is_ok()),
                        "a version number (e.g. 1, 1.2, 1.23.45, ...)",
                    ),
                    _ => Kind::Any,
                };
                kind.check(attribute, value, reports);
            }
            Rule::Date { start, end, duration, .. } => {
                let date = Kind::Fits(|value| time::parse(value, 0, 0).is_some(), "ISO 8601 date");
                for value in [start, end].into_iter().flatten() {
                    date.check("date", value, reports);
                }
                if let (Some(start), Some(end)) = (start, end)
                    && let (Some(from), Some(to)) = (time::parse(start, 0, 0), time::parse(end, 0, 0))
                    && from.cmp(&to) != Ordering::Less
                {
                    reports.error(messages::rule_expression_since_greater_than_until(start, end));
                }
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
                    let kind =
                        Kind::Fits(|value| values::interval_ms(value).is_some(), values::INTERVAL_HINT);
                    kind.check("interval", interval, reports);
                }
            }
        }
    }
}

/// Checks the options of a `duration` or `date-spec`, which `kind` names in messages.
fn check_pairs(pairs: &Pairs, table: &Table, kind: &str, reports: &mut Reports) {
    let check = Check::new(kind, table);
    check.names(pairs.iter().map(|(name, _)| name), reports);
    let is_repeated = |name: &&String| pairs.iter().filter(|(other, _)| other == *name).count() > 1;
    let mut duplicates: Vec<&String> = pairs.iter().map(|(name, _)| name).filter(is_repeated).collect();
    duplicates.sort();
    duplicates.dedup();
    if !duplicates.is_empty() {
        reports.error(messages::rule_expression_options_duplication(&duplicates));
    }
    for (name, value) in pairs {
        check.option(name, value, reports);
    }
}
