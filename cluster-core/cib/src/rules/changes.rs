//! Finds the rules that a cluster reads differently once it has left [`Dialect::FORMER`].

use super::{Dialect, Reading, RuleContext, attribute, date, owner_of};
use crate::duration::DAY_S;
use crate::{Cib, Values, time};
use rhapsody_xml::Element;

/// One sentence for each such rule. `zone` is the `TZ` that will then apply.
pub fn changed_by_upgrade(cib: &Cib, zone: Option<&str>, now: i64) -> Vec<String> {
    let elements = cib.configuration().into_iter().flat_map(|configuration| cib.descendants(configuration));
    let moving_zone = zone.filter(|zone| differs_from_local(zone, now));
    let describe = |rule: Element| {
        let conditions = || cib.children(rule);
        let tolerated = conditions().any(|it| is_tolerated(cib, it, now)).then(|| {
            "has a malformed value, so its condition never holds now, and will be read as Pacemaker 2 does".to_owned()
        });
        let moved =
            moving_zone.filter(|_| conditions().any(|it| reads_local_time(cib, it, now))).map(|zone| {
                format!("will use the time zone TZ={} instead of the machine's", zone.escape_debug())
            });
        let changes = Vec::from_iter([tolerated, moved].into_iter().flatten()).join("; it ");
        let id = cib.attr(rule, "id").unwrap_or_default().escape_debug();
        (!changes.is_empty())
            .then(|| format!("rule '{id}' of '{}' {changes}", owner_of(cib, rule).escape_debug()))
    };
    elements.filter(|element| cib.name(*element) == "rule").filter_map(describe).collect()
}

/// Whether the clocks of the two zones differ on some day of the next year.
fn differs_from_local(zone: &str, now: i64) -> bool {
    let (named, local) =
        (Dialect { zone: Some(zone.to_owned()), is_strict: false }.time_zone(), time::local_zone());
    (0..=366).map(|day| now + day * DAY_S).any(|at| time::offset_s(&named, at) != time::offset_s(&local, at))
}

/// Whether only the tolerant dialect can read the condition.
fn is_tolerated(cib: &Cib, condition: Element, now: i64) -> bool {
    let is_readable = |is_strict| {
        let reading = Some(Reading { utc_offset_s: 0, is_strict });
        let node = Values::default();
        let context = RuleContext { reading, node: Some(&node), ..RuleContext::at(now) };
        match cib.name(condition) {
            "date_expression" => date::locate_now(cib, condition, &context).is_some(),
            "expression" => attribute::evaluate(cib, condition, &context).is_some(),
            _ => true,
        }
    };
    !is_readable(true) && is_readable(false)
}

fn reads_local_time(cib: &Cib, condition: Element, now: i64) -> bool {
    let in_zone = |text, utc_offset_s| Reading { utc_offset_s, is_strict: false }.time(text, now);
    let mut bounds = ["start", "end"].into_iter().filter_map(|name| cib.attr(condition, name));
    cib.child(condition, "date_spec").is_some() || bounds.any(|text| in_zone(text, 0) != in_zone(text, 3600))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(attributes: &str, child: &str, zone: Option<&str>) -> Vec<String> {
        let xml = format!(
            "<cib><configuration><constraints><rsc_location id='ban'><rule id='r'>
               <date_expression {attributes}>{child}</date_expression>
             </rule></rsc_location></constraints></configuration></cib>"
        );
        changed_by_upgrade(&Cib::parse(&xml).unwrap(), zone, 0)
    }

    #[test]
    fn only_rules_with_a_local_time_follow_the_zone() {
        // No machine has this offset.
        let zone = Some("ODD-3:07");
        let moved = ["rule 'r' of 'ban' will use the time zone TZ=ODD-3:07 instead of the machine's"];
        assert_eq!(changes("operation='date_spec'", "<date_spec hours='9'/>", zone), moved);
        assert_eq!(changes("start='2030-01-01 10:00'", "", zone), moved);
        assert!(changes("start='2030-01-01 10:00'", "", None).is_empty());
        assert!(changes("start='2030-01-01 10:00Z' end='2031-01-01'", "", zone).is_empty());
    }

    #[test]
    fn a_rule_that_begins_to_work_is_named_and_one_that_stays_false_is_not() {
        assert!(changes("operation='lt' end='9999-12-31'", "", None)[0].contains("malformed"));
        assert_eq!(changes("operation='date_spec'", "<date_spec hours='*'/>", None).len(), 1);
        assert!(changes("operation='gt' start='31.12.2030'", "", None).is_empty());
    }
}
