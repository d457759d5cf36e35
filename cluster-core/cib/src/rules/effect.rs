//! Determines whether a rule is in effect, not yet in effect, or expired, as `crm_rule` and `pcs constraint` do.

use super::date::{self, Now};
use super::{RuleContext, referenced};
use rhapsody_xml::{Document, Element};

/// The state of a rule's date expression at a given time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    NotYet,
    InEffect,
    /// The `date_spec` matches the current time. It may match again later.
    Satisfied,
    Expired,
}

/// The reason why a rule's effect cannot be determined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unclear {
    /// The rule has no `date_expression`.
    NoDate,
    /// The rule has more than one `date_expression`.
    SeveralDates,
    /// A `date_spec` without `years` recurs, so it never expires.
    NoYears,
    /// The date expression is malformed, or an `id-ref` has no target.
    Invalid,
}

/// Evaluates only the rule's date, because node attributes are known only to a running cluster. The rule must have
/// exactly one date expression.
pub fn effect(doc: &Document, rule: Element, ctx: &RuleContext) -> Result<Effect, Unclear> {
    let rule = referenced(doc, rule).ok_or(Unclear::Invalid)?;
    let mut dates = doc.descendants(rule).filter(|e| doc.name(*e) == "date_expression");
    let date = match (dates.next(), dates.next()) {
        (None, _) => return Err(Unclear::NoDate),
        (Some(date), None) => date,
        _ => return Err(Unclear::SeveralDates),
    };
    let is_date_spec = doc.attr(date, "operation") == Some("date_spec");
    let has_years = |spec| referenced(doc, spec).is_some_and(|spec| doc.has_attr(spec, "years"));
    if is_date_spec && !doc.child(date, "date_spec").is_some_and(has_years) {
        return Err(Unclear::NoYears);
    }
    match date::locate_now(doc, date, ctx).ok_or(Unclear::Invalid)? {
        Now::Before => Ok(Effect::NotYet),
        Now::Within if is_date_spec => Ok(Effect::Satisfied),
        Now::Within => Ok(Effect::InEffect),
        Now::After => Ok(Effect::Expired),
    }
}
