//! The values in rules that the scheduler cannot read, and the conditions that can never hold.

use super::values::loses_a_part;
use super::{Certainty, Owner, Problem, Search};
use crate::duration::DAY_S;
use crate::rules::date::{FIELDS, UNITS, parse_amount, parse_field_range};
use crate::rules::owner_of;
use crate::{number, time};
use rhapsody_xml::Element;

const DATE_ADVICE: &str = "use a date such as 2030-12-31, '2030-12-31 18:00' or '2030-12-31 18:00 +01:00'";
const DATE_OPERATIONS: &str = "select:in_range,gt,lt,date_spec";
const COMPARISONS: &str = "select:lt,gt,lte,gte,eq,ne,defined,not_defined";

impl Search<'_> {
    /// Checks the conditions of a rule. A rule inside it is checked by a call of its own.
    pub(super) fn check_rule(&mut self, rule: Element) {
        let cib = self.cib;
        let owner = Owner::Rule { of: owner_of(cib, rule), id: cib.attr(rule, "id").unwrap_or_default() };
        for condition in cib.children(rule).filter(|it| !cib.has_attr(*it, "id-ref")) {
            match cib.name(condition) {
                "date_expression" => self.check_date_expression(owner, condition),
                "expression" => self.check_expression(owner, condition),
                "op_expression" => self.check_attribute(owner, condition, "interval", "duration"),
                _ => {}
            }
        }
    }

    fn check_attribute(&mut self, owner: Owner<'_>, element: Element, name: &str, kind: &str) {
        if let Some(value) = self.cib.attr(element, name) {
            self.check_value(owner, kind, name, value);
        }
    }

    /// Records the problem of each attribute that has one, except for the element's id.
    fn check_attributes(
        &mut self,
        owner: Owner<'_>,
        element: Element,
        problem: impl Fn(&str, &str) -> Option<Problem>,
    ) {
        for (name, value) in self.cib.attrs(element).filter(|(name, _)| !matches!(*name, "id" | "id-ref")) {
            self.record_value(owner, name, value, problem(name, value));
        }
    }

    fn check_date_expression(&mut self, owner: Owner<'_>, expression: Element) {
        let cib = self.cib;
        self.check_attribute(owner, expression, "operation", DATE_OPERATIONS);
        let operation = cib.attr(expression, "operation").unwrap_or("in_range").to_ascii_lowercase();
        let bounds: &[&str] = match operation.as_str() {
            "gt" => &["start"],
            "lt" => &["end"],
            "in_range" => &["start", "end"],
            "date_spec" => return self.check_date_spec(owner, cib.child(expression, "date_spec")),
            _ => return,
        };
        if !bounds.iter().any(|bound| cib.has_attr(expression, bound)) {
            let problem = Certainty::Definite.says(format!("never holds; add {}", bounds.join(" or ")));
            self.record_value(owner, "operation", &operation, Some(problem));
        }
        self.check_attributes(owner, expression, |name, value| {
            bounds.contains(&name).then(|| date_problem(value)).flatten()
        });
        if operation != "in_range" {
            return;
        }
        if let (Some(start), Some(end)) = (cib.attr(expression, "start"), cib.attr(expression, "end"))
            && is_always_later(start, end)
        {
            let problem = Certainty::Definite.says("is before the start, so the condition never holds");
            self.record_value(owner, "end", end, Some(problem));
        }
        if let Some(duration) = cib.child(expression, "duration") {
            self.check_attributes(owner, duration, amount_problem);
        }
    }

    fn check_date_spec(&mut self, owner: Owner<'_>, spec: Option<Element>) {
        let Some(spec) = spec else {
            let problem = Certainty::Definite.says("names no times; add a date_spec");
            return self.record_value(owner, "operation", "date_spec", Some(problem));
        };
        let is_pacemaker = self.is_pacemaker;
        self.check_attributes(owner, spec, |name, value| {
            if name == "moon" && is_pacemaker { None } else { range_problem(name, value) }
        });
    }

    fn check_expression(&mut self, owner: Owner<'_>, expression: Element) {
        let cib = self.cib;
        let word = |name| cib.attr(expression, name).unwrap_or_default().to_ascii_lowercase();
        let (operation, kind) = (word("operation"), word("type"));
        self.check_attribute(owner, expression, "operation", COMPARISONS);
        if operation.ends_with("defined") {
            return;
        }
        self.check_attribute(owner, expression, "type", "select:string,integer,number,version");
        self.check_attribute(owner, expression, "value-source", "select:literal,param,meta");
        match (cib.attr(expression, "value"), cib.attr(expression, "value-source")) {
            (None, _) => {
                let problem = Certainty::Definite.says("has nothing to compare with; add a value");
                self.record_value(owner, "operation", &operation, Some(problem));
            }
            (Some(value), None | Some("literal")) => {
                self.record_value(owner, "value", value, operand_problem(&kind, &operation, value));
            }
            _ => {}
        }
    }
}

pub(super) fn date_problem(text: &str) -> Option<Problem> {
    let seconds = match (time::parse(text, 0, 0), time::lenient::parse(text, 0, 0)) {
        // Its author has meant a month, and not a day of the year.
        (Some(seconds), _) if is_year_and_month(text) => seconds,
        (Some(_), _) => return None,
        (None, Some(read)) if read.is_as_meant => return None,
        (None, Some(_)) => {
            return Some(Certainty::Definite.says(format!("can be read only in part; {DATE_ADVICE}")));
        }
        // An empty bound is skipped, which is what its author has meant.
        (None, None) => {
            return Some(
                Certainty::definite_if(!text.is_empty()).says(format!("cannot be read; {DATE_ADVICE}")),
            );
        }
    };
    Some(Certainty::Definite.says(format!("is read as {}; {DATE_ADVICE}", time::format_utc(seconds))))
}

/// Whether the first time is after the second one, on every day and in every zone.
fn is_always_later(first: &str, second: &str) -> bool {
    const HALF_A_DAY_S: i32 = 12 * 3600;
    [(0, -HALF_A_DAY_S), (0, HALF_A_DAY_S), (1_000_000 * DAY_S, 0)].into_iter().all(|(now, offset_s)| {
        let time = |text| time::parse(text, now, offset_s);
        time(first).zip(time(second)).is_some_and(|(first, second)| first > second)
    })
}

fn is_year_and_month(text: &str) -> bool {
    let month = text.trim().split_once('-').map_or("", |(_, month)| month);
    month.len() <= 2 && month.parse::<u8>().is_ok_and(|month| month > 1)
}

/// Judges an attribute of a `date_spec`.
fn range_problem(name: &str, text: &str) -> Option<Problem> {
    let Some((_, lowest, highest)) = FIELDS.into_iter().find(|(field, ..)| *field == name) else {
        let fields = FIELDS.map(|(field, ..)| field).join(", ");
        return Some(Certainty::Definite.says(format!("is ignored; use {fields}")));
    };
    let Some(range) = parse_field_range(text) else {
        // These stand for every value, which is also the effect of skipping them.
        let certainty = Certainty::definite_if(!matches!(text, "" | "*" | "-"));
        return Some(certainty.says("cannot be read; use one number, or one range such as 1-5"));
    };
    if range.is_empty() {
        Some(Certainty::Definite.says("never holds, because a range cannot wrap around; join two with 'or'"))
    } else if *range.end() < lowest || *range.start() > highest {
        let end = if highest == i64::MAX { String::new() } else { format!(" to {highest}") };
        Some(Certainty::Definite.says(format!("never holds, because {name} count from {lowest}{end}")))
    } else {
        let has_space = text.split('-').any(|bound| bound.ends_with(' '));
        has_space.then(|| Certainty::OnPacemaker.says("is ignored by Pacemaker; remove the spaces"))
    }
}

/// Judges an attribute of a `duration`.
fn amount_problem(name: &str, text: &str) -> Option<Problem> {
    if !UNITS.contains(&name) {
        return Some(Certainty::Definite.says(format!("is ignored; use {}", UNITS.join(", "))));
    }
    match parse_amount(text) {
        Some(amount) => loses_a_part(text)
            .then(|| Certainty::Definite.says(format!("is read as {amount}; use a whole number"))),
        None => Some(Certainty::definite_if(!text.is_empty()).says("cannot be read; use a whole number")),
    }
}

/// Judges the value with which a node attribute is compared.
fn operand_problem(kind: &str, operation: &str, text: &str) -> Option<Problem> {
    let problem = match kind {
        "integer" => match number::integer(text) {
            Some(number) if loses_a_part(text) => format!("is read as {number}; use the type number"),
            Some(_) => return None,
            None => "is no integer, so it is compared as text".to_owned(),
        },
        "number" if number::decimal(text).is_none() => "is no number, so it is compared as text".to_owned(),
        "number" if text.contains(',') => "is read only up to the comma; use a point".to_owned(),
        "version" if number::integer(text).is_none() => {
            "cannot be read; use a version such as 1.2".to_owned()
        }
        _ => return None,
    };
    // A test for equality still works on texts.
    let works_as_text =
        matches!(operation, "eq" | "ne") && kind != "version" && number::decimal(text).is_none();
    Some(Certainty::definite_if(!works_as_text).says(problem))
}

#[cfg(test)]
mod tests {
    use crate::Cib;

    /// The findings for a condition, each with whether it is definite.
    fn found(condition: &str) -> Vec<(String, bool)> {
        let xml = format!(
            "<cib><configuration><constraints><rsc_location id='ban'><rule id='r'>{condition}</rule></rsc_location>
             </constraints></configuration></cib>"
        );
        let misreads = crate::misread::all(&Cib::parse(&xml).unwrap()).into_iter();
        misreads.map(|it| (it.text.replace(" in rule 'r' of 'ban'", ""), it.is_definite)).collect()
    }

    fn date(attributes: &str, child: &str) -> String {
        format!("<date_expression id='e' {attributes}>{child}</date_expression>")
    }

    fn spec(attributes: &str) -> String {
        date("operation='date_spec'", &format!("<date_spec id='s' {attributes}/>"))
    }

    fn duration(attributes: &str) -> String {
        date("start='2030-01-01'", &format!("<duration id='d' {attributes}/>"))
    }

    fn expression(attributes: &str) -> String {
        format!("<expression id='e' attribute='a' {attributes}/>")
    }

    #[test]
    fn each_value_that_is_not_read_as_written_is_named() {
        for (condition, expected, is_definite) in [
            (date("operation='gt' start='31.12.2030'", ""), "start=31.12.2030 cannot be read", true),
            (
                date("end='2030-01-01 10:00 CET'", ""),
                "end=\"2030-01-01 10:00 CET\" can be read only in part",
                true,
            ),
            (date("end='2030-03'", ""), "end=2030-03 is read as 2030-01-03", true),
            (date("start='22:00' end='06:00'", ""), "end=06:00 is before the start", true),
            (date("start='' end='2030-01-01'", ""), "start=\"\" cannot be read", false),
            (date("operation='lt' start='2030-01-01'", ""), "operation=lt never holds; add end", true),
            (date("operation='eq' start='2030-01-01'", ""), "operation=eq cannot be read", true),
            (date("operation='date_spec'", ""), "operation=date_spec names no times", true),
            (spec("weekdays='6,7'"), "weekdays=6,7 cannot be read", true),
            (spec("weekdays='0'"), "weekdays=0 never holds, because weekdays count from 1 to 7", true),
            (spec("hours='22-6'"), "hours=22-6 never holds, because a range cannot wrap", true),
            (spec("hours='*'"), "hours=* cannot be read", false),
            (spec("hours='9 - 17'"), "hours=\"9 - 17\" is ignored by Pacemaker", false),
            (spec("yearsdays='1'"), "yearsdays=1 is ignored", true),
            (duration("hours='1.5'"), "hours=1.5 is read as 1", true),
            (duration("days='two'"), "days=two cannot be read", true),
            (duration("monthdays='2'"), "monthdays=2 is ignored", true),
            (expression("operation='ne'"), "operation=ne has nothing to compare with", true),
            (expression("operation='lt' type='integer' value='0.5'"), "value=0.5 is read as 0", true),
            (expression("operation='lt' type='number' value='ten'"), "value=ten is no number", true),
            (expression("operation='eq' type='number' value='ten'"), "value=ten is no number", false),
            (
                "<op_expression id='o' name='monitor' interval='x'/>".to_owned(),
                "interval=x cannot be read",
                true,
            ),
        ] {
            let found = found(&condition);
            assert!(
                matches!(&found[..], [(text, definite)] if text.starts_with(expected) && *definite == is_definite),
                "{condition}: {found:?}"
            );
        }
    }

    #[test]
    fn unusual_values_that_work_pass() {
        for condition in [
            date("start='2030-01-01 10:00 UTC' end='9999-12-31'", ""),
            date("operation='GT' start='2030-060' end='unused'", ""),
            date("start='2020-01-01' end='18:00'", ""),
            date("start='2030-01-01 10:00' end='2030-01-01 09:00Z'", ""),
            spec("hours='9-24' years='2030-' months='-6'"),
            duration("hours='2h'"),
            expression("operation='defined' type='integer'"),
            expression("operation='lt' type='integer' value='size' value-source='param'"),
        ] {
            assert_eq!(found(&condition), [], "{condition}");
        }
    }
}
