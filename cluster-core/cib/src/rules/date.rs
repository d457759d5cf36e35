//! Conditions on the date.

use super::{Reading, RuleContext, referenced};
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
    let reading = ctx.reading_of(doc);
    let time_attribute = |name: &str| reading.time(doc.attr(e, name)?, ctx.now);
    let period = match doc.attr(e, "operation").unwrap_or("in_range").to_ascii_lowercase().as_str() {
        // The bounds of `gt` and `lt` are exclusive.
        "gt" => Period { first: Some(time_attribute("start")?.saturating_add(1)), last: None },
        "lt" => Period { first: None, last: Some(time_attribute("end")?.saturating_sub(1)) },
        "in_range" => read_range(doc, e, ctx.now, reading)?,
        "date_spec" => match doc.child(e, "date_spec") {
            Some(spec) => return evaluate_spec(doc, referenced(doc, spec)?, ctx, reading),
            None if reading.is_strict => return None,
            None => Period { first: None, last: None },
        },
        _ => return None,
    };
    Some(period.evaluate(ctx))
}

/// The attributes of a `date_spec` with their lowest and highest values, in the order in which they are compared.
pub(crate) const FIELDS: [(&str, i64, i64); 10] = [
    ("years", 1970, i64::MAX),
    ("months", 1, 12),
    ("monthdays", 1, 31),
    ("hours", 0, 23),
    ("minutes", 0, 59),
    ("seconds", 0, 59),
    ("yeardays", 1, 366),
    ("weekyears", 1970, i64::MAX),
    ("weeks", 1, 53),
    ("weekdays", 1, 7),
];
/// The attributes of a `duration`.
pub(crate) const UNITS: [&str; 7] = ["years", "months", "weeks", "days", "hours", "minutes", "seconds"];

/// Gives `Some(None)` for a value that is absent or skipped, and `None` for one that makes its condition fail.
fn optional<T>(text: Option<&str>, reading: Reading, parse: impl Fn(&str) -> Option<T>) -> Option<Option<T>> {
    match text.map(parse) {
        Some(None) if reading.is_strict => None,
        value => Some(value.flatten()),
    }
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
fn read_range(doc: &Document, e: Element, now: i64, reading: Reading) -> Option<Period> {
    let optional_time = |name: &str| optional(doc.attr(e, name), reading, |text| reading.time(text, now));
    let (first, mut last) = (optional_time("start")?, optional_time("end")?);
    if let (Some(start), None, Some(length)) = (first, last, doc.child(e, "duration")) {
        let length = read_duration(doc, referenced(doc, length)?, reading)?;
        last = Some(time::add(start, length, reading.utc_offset_s)?);
    }
    (first.is_some() || last.is_some()).then_some(Period { first, last })
}

/// Reads a `duration` element. Returns `None` if it is malformed.
fn read_duration(doc: &Document, e: Element, reading: Reading) -> Option<Duration> {
    let [years, months, weeks, days, hours, minutes, seconds] =
        UNITS.map(|unit| optional(doc.attr(e, unit), reading, parse_amount).map(Option::unwrap_or_default));
    Some(Duration {
        years: years?,
        months: months?,
        days: weeks? * 7 + days?,
        seconds: hours? * HOUR_S + minutes? * MINUTE_S + seconds?,
    })
}

/// Parses an attribute of a `duration`.
pub(crate) fn parse_amount(text: &str) -> Option<i64> {
    i32::try_from(number::integer(text)?).ok().map(i64::from)
}

/// The value of each of the [`FIELDS`], and the seconds of local time at whose multiples it can change.
fn current_fields(now: i64, reading: Reading) -> Option<[(i64, i64); FIELDS.len()]> {
    let now = time::civil(now, reading.utc_offset_s)?;
    let week = now.date().iso_week_date();
    Some([
        (now.year().into(), DAY_S),
        (now.month().into(), DAY_S),
        (now.day().into(), DAY_S),
        (now.hour().into(), HOUR_S),
        (now.minute().into(), MINUTE_S),
        (now.second().into(), 1),
        (now.date().day_of_year().into(), DAY_S),
        (week.year().into(), DAY_S),
        (week.week().into(), DAY_S),
        (now.weekday().to_monday_one_offset().into(), DAY_S),
    ])
}

/// Evaluates a `date_spec`. The first field that does not match decides between `Before` and `After`. Other attributes
/// than the [`FIELDS`], such as `moon`, are ignored. Returns `None` if it is malformed.
fn evaluate_spec(doc: &Document, spec: Element, ctx: &RuleContext, reading: Reading) -> Option<Now> {
    let local_now = ctx.now + i64::from(reading.utc_offset_s);
    let mut position = Now::Within;
    for ((attribute, ..), (current, step_s)) in FIELDS.into_iter().zip(current_fields(ctx.now, reading)?) {
        let Some(range) = optional(doc.attr(spec, attribute), reading, parse_field_range)? else { continue };
        // The result may change when this field next does, such as at the next full hour of local time.
        ctx.record_change_at(ctx.now + step_s - local_now.rem_euclid(step_s));
        if position == Now::Within && !range.contains(&current) {
            position = if current < *range.start() { Now::Before } else { Now::After };
        }
    }
    Some(position)
}

/// Parses a range of the form `a`, `a-b`, `a-` or `-b`.
pub(crate) fn parse_field_range(text: &str) -> Option<RangeInclusive<i64>> {
    let parse = |text: &str| text.trim().parse::<i64>().ok();
    let bound = |text: &str, open: i64| if text.trim().is_empty() { Some(open) } else { parse(text) };
    match text.split_once('-') {
        None => parse(text).map(|value| value..=value),
        Some(("", "")) => None,
        Some((low, high)) => Some(bound(low, i64::MIN)?..=bound(high, i64::MAX)?),
    }
}
