//! Conditions on the date.

use super::{RuleContext, referenced};
use crate::duration::{DAY_S, Duration, HOUR_S, MINUTE_S};
use crate::{number, time};
use rhapsody_xml::{Document, Element};
use std::ops::RangeInclusive;

/// The position of the current time relative to the period that a condition describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Now {
    Before,
    Within,
    After,
}

pub(super) fn evaluate(doc: &Document, e: Element, ctx: &RuleContext) -> bool {
    locate_now(doc, e, ctx) == Some(Now::Within)
}

/// Evaluates a `date_expression`. Returns `None` if it is malformed.
pub(super) fn locate_now(doc: &Document, e: Element, ctx: &RuleContext) -> Option<Now> {
    let e = referenced(doc, e)?;
    let time_attribute = |name: &str| time::parse(doc.attr(e, name)?, ctx.now, ctx.utc_offset_s);
    let period = match doc.attr(e, "operation").unwrap_or("in_range").to_ascii_lowercase().as_str() {
        // The bounds of `gt` and `lt` are exclusive.
        "gt" => Period { first: Some(time_attribute("start")?.saturating_add(1)), last: None },
        "lt" => Period { first: None, last: Some(time_attribute("end")?.saturating_sub(1)) },
        "in_range" => read_range(doc, e, ctx)?,
        "date_spec" => return evaluate_spec(doc, referenced(doc, doc.child(e, "date_spec")?)?, ctx),
        _ => return None,
    };
    Some(period.evaluate(ctx))
}

/// A period with inclusive bounds, in seconds since 1970. A missing bound leaves that side open.
struct Period {
    first: Option<i64>,
    last: Option<i64>,
}

impl Period {
    /// Locates the current time, and records in the context when the result will change.
    fn evaluate(&self, ctx: &RuleContext) -> Now {
        if let Some(first) = self.first
            && ctx.now < first
        {
            ctx.record_change_at(first);
            return Now::Before;
        }
        if let Some(last) = self.last {
            if ctx.now > last {
                return Now::After;
            }
            ctx.record_change_at(last.saturating_add(1));
        }
        Now::Within
    }
}

/// Reads the period of an `in_range` expression. Returns `None` if it is malformed or has no bound.
fn read_range(doc: &Document, e: Element, ctx: &RuleContext) -> Option<Period> {
    // Gives `None` for a malformed time, and `Some(None)` for an absent one.
    let optional_time = |name: &str| match doc.attr(e, name) {
        Some(text) => time::parse(text, ctx.now, ctx.utc_offset_s).map(Some),
        None => Some(None),
    };
    let (first, mut last) = (optional_time("start")?, optional_time("end")?);
    if let (Some(start), None, Some(length)) = (first, last, doc.child(e, "duration")) {
        last = Some(time::add(start, read_duration(doc, referenced(doc, length)?)?, ctx.utc_offset_s)?);
    }
    (first.is_some() || last.is_some()).then_some(Period { first, last })
}

/// Reads a `duration` element. Returns `None` if an attribute is malformed.
fn read_duration(doc: &Document, e: Element) -> Option<Duration> {
    let amount = |unit: &str| match doc.attr(e, unit) {
        Some(text) => i32::try_from(number::integer(text)?).ok().map(i64::from),
        None => Some(0),
    };
    Some(Duration {
        years: amount("years")?,
        months: amount("months")?,
        days: amount("weeks")? * 7 + amount("days")?,
        seconds: amount("hours")? * HOUR_S + amount("minutes")? * MINUTE_S + amount("seconds")?,
    })
}

/// A field of the calendar that a `date_spec` can restrict.
struct Field {
    attribute: &'static str,
    current: i64,
    /// The value can only change at a multiple of this many seconds in local time.
    step_s: i64,
}

/// The fields at the context's time, in the order in which they are compared.
fn current_fields(ctx: &RuleContext) -> Option<[Field; 10]> {
    let now = time::civil(ctx.now, ctx.utc_offset_s)?;
    let week = now.date().iso_week_date();
    Some([
        Field { attribute: "years", current: now.year().into(), step_s: DAY_S },
        Field { attribute: "months", current: now.month().into(), step_s: DAY_S },
        Field { attribute: "monthdays", current: now.day().into(), step_s: DAY_S },
        Field { attribute: "hours", current: now.hour().into(), step_s: HOUR_S },
        Field { attribute: "minutes", current: now.minute().into(), step_s: MINUTE_S },
        Field { attribute: "seconds", current: now.second().into(), step_s: 1 },
        Field { attribute: "yeardays", current: now.date().day_of_year().into(), step_s: DAY_S },
        Field { attribute: "weekyears", current: week.year().into(), step_s: DAY_S },
        Field { attribute: "weeks", current: week.week().into(), step_s: DAY_S },
        Field { attribute: "weekdays", current: now.weekday().to_monday_one_offset().into(), step_s: DAY_S },
    ])
}

/// Evaluates a `date_spec`. The first field that does not match decides between `Before` and `After`. Attributes
/// that [`current_fields`] does not list, such as `moon`, are ignored. Returns `None` if a range is malformed.
fn evaluate_spec(doc: &Document, spec: Element, ctx: &RuleContext) -> Option<Now> {
    let fields = current_fields(ctx)?;
    let local_now = ctx.now + i64::from(ctx.utc_offset_s);
    let mut position = Now::Within;
    for Field { attribute, current, step_s } in fields {
        let Some(text) = doc.attr(spec, attribute) else { continue };
        let range = parse_field_range(text)?;
        // The result may change when this field next does, such as at the next full hour of local time.
        ctx.record_change_at(ctx.now + step_s - local_now.rem_euclid(step_s));
        if position == Now::Within && !range.contains(&current) {
            position = if current < *range.start() { Now::Before } else { Now::After };
        }
    }
    Some(position)
}

/// Parses a range of the form `a`, `a-b`, `a-` or `-b`.
fn parse_field_range(text: &str) -> Option<RangeInclusive<i64>> {
    let parse = |text: &str| text.trim().parse::<u32>().ok().map(i64::from);
    let bound = |text: &str, open: i64| if text.trim().is_empty() { Some(open) } else { parse(text) };
    match text.split_once('-') {
        None => parse(text).map(|value| value..=value),
        Some(("", "")) => None,
        Some((low, high)) => Some(bound(low, i64::MIN)?..=bound(high, i64::MAX)?),
    }
}
