//! Conditions on the date.

use super::{RuleContext, referenced};
use crate::duration::Duration;
use crate::{number, time};
use rhapsody_xml::{Document, Element};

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
    // Gives `None` for a malformed time, and `Some(None)` for an absent one.
    let time_attribute = |name| match doc.attr(e, name) {
        Some(text) => time::parse(text, ctx.now, ctx.utc_offset_s).map(Some),
        None => Some(None),
    };
    let operation = doc.attr(e, "operation").unwrap_or("in_range").to_ascii_lowercase();
    let (from, until) = match operation.as_str() {
        // The bounds of `gt` and `lt` are exclusive.
        "gt" => (Some(time_attribute("start")??.saturating_add(1)), None),
        "lt" => (None, Some(time_attribute("end")??.saturating_sub(1))),
        "in_range" => {
            let (start, mut end) = (time_attribute("start")?, time_attribute("end")?);
            if let (Some(start), None, Some(length)) = (start, end, doc.child(e, "duration")) {
                end = Some(time::add(start, duration(doc, referenced(doc, length)?)?, ctx.utc_offset_s)?);
            }
            (start, end)
        }
        "date_spec" => return evaluate_spec(doc, referenced(doc, doc.child(e, "date_spec")?)?, ctx),
        _ => return None,
    };
    match (from, until) {
        (None, None) => None,
        (Some(from), _) if ctx.now < from => {
            ctx.changes_at(from);
            Some(Now::Before)
        }
        (_, Some(until)) if ctx.now > until => Some(Now::After),
        (_, until) => {
            // The end still belongs to the range.
            if let Some(until) = until {
                ctx.changes_at(until.saturating_add(1));
            }
            Some(Now::Within)
        }
    }
}

/// Reads a `duration` element. Returns `None` if a part is malformed.
fn duration(doc: &Document, e: Element) -> Option<Duration> {
    let part = |name| match doc.attr(e, name) {
        Some(text) => i32::try_from(number::integer(text)?).ok().map(i64::from),
        None => Some(0),
    };
    Some(Duration {
        years: part("years")?,
        months: part("months")?,
        days: part("weeks")? * 7 + part("days")?,
        seconds: part("hours")? * 3600 + part("minutes")? * 60 + part("seconds")?,
    })
}

/// Evaluates a `date_spec`. The first field that does not match decides between `Before` and `After`.
fn evaluate_spec(doc: &Document, spec: Element, ctx: &RuleContext) -> Option<Now> {
    let now = time::civil(ctx.now, ctx.utc_offset_s)?;
    let week = now.date().iso_week_date();
    // Each field has its current value and the length of its unit in seconds, capped at a day. The result can only
    // change at the next multiple of that length.
    const DAY: i64 = 86400;
    let fields: [(&str, i64, i64); 10] = [
        ("years", now.year().into(), DAY),
        ("months", now.month().into(), DAY),
        ("monthdays", now.day().into(), DAY),
        ("hours", now.hour().into(), 3600),
        ("minutes", now.minute().into(), 60),
        ("seconds", now.second().into(), 1),
        ("yeardays", now.date().day_of_year().into(), DAY),
        ("weekyears", week.year().into(), DAY),
        ("weeks", week.week().into(), DAY),
        ("weekdays", now.weekday().to_monday_one_offset().into(), DAY),
    ];
    let local_now = ctx.now + i64::from(ctx.utc_offset_s);
    let mut verdict = Now::Within;
    for (name, value, unit_s) in fields {
        let Some(range) = doc.attr(spec, name) else { continue };
        let (low, high) = range_of(range)?;
        ctx.changes_at(ctx.now + unit_s - local_now.rem_euclid(unit_s));
        if verdict == Now::Within && value < low {
            verdict = Now::Before;
        } else if verdict == Now::Within && value > high {
            verdict = Now::After;
        }
    }
    Some(verdict)
}

/// Parses a range of the form `a`, `a-b`, `a-` or `-b`.
fn range_of(text: &str) -> Option<(i64, i64)> {
    let bound = |text: &str, open| match text.trim() {
        "" => Some(open),
        number => number.parse::<u32>().ok().map(i64::from),
    };
    match text.split_once('-') {
        None => text.trim().parse::<u32>().ok().map(|value| (value.into(), value.into())),
        Some(("", "")) => None,
        Some((low, high)) => Some((bound(low, i64::MIN)?, bound(high, i64::MAX)?)),
    }
}
