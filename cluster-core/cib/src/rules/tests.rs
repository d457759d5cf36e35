//! Tests of rule evaluation.

use super::*;
use crate::time;

/// Returns whether the rule passes, and the time at which that may change.
fn check(rule: &str, ctx: &RuleContext) -> (bool, Option<i64>) {
    let doc = Document::parse(rule).unwrap();
    let next = Cell::new(None);
    let passes = evaluate(&doc, doc.root(), &RuleContext { next_change: Some(&next), ..*ctx });
    (passes, next.get())
}

/// A context in UTC, so that the tests do not depend on the machine's time zone. It is strict, and the table in
/// `tests/rules.rs` covers the tolerant dialect.
fn utc<'a>(now: i64) -> RuleContext<'a> {
    RuleContext { reading: Some(Reading { utc_offset_s: 0, is_strict: true }), ..RuleContext::at(now) }
}

fn passes(rule: &str, ctx: &RuleContext) -> bool {
    check(rule, ctx).0
}

fn timestamp(text: &str) -> i64 {
    time::parse(text, 0, 0).unwrap()
}

fn effect_at(rule: &str, now: &str) -> Result<Effect, Unclear> {
    let doc = Document::parse(rule).unwrap();
    effect(&doc, doc.root(), &utc(timestamp(now)))
}

/// A rule with one `date_spec` that has these attributes.
fn date_spec(fields: &str) -> String {
    format!("<rule><date_expression operation='date_spec'><date_spec {fields}/></date_expression></rule>")
}

fn values(pairs: &[(&str, &str)]) -> Values {
    pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()
}

#[test]
fn conditions_are_combined_by_the_boolean_operator() {
    let node = Values::default();
    let ctx = RuleContext { node: Some(&node), ..utc(0) };
    let (yes, no) = (
        "<expression attribute='a' operation='not_defined'/>",
        "<expression attribute='a' operation='defined'/>",
    );
    for (op, conditions, expected) in [
        ("and", vec![], true),
        ("or", vec![], true),
        ("and", vec![yes, no], false),
        ("or", vec![no, yes], true),
        ("or", vec![no, no], false),
        ("and", vec![yes, yes], true),
    ] {
        let rule = format!("<rule boolean-op='{op}'>{}</rule>", conditions.concat());
        assert_eq!(passes(&rule, &ctx), expected, "{rule}");
        let nested = format!("<rule><rule boolean-op='{op}'>{}</rule></rule>", conditions.concat());
        assert_eq!(passes(&nested, &ctx), expected, "{nested}");
    }
}

#[test]
fn an_unknown_condition_or_a_dangling_reference_fails() {
    let ctx = utc(0);
    assert!(!passes("<rule><unknown/></rule>", &ctx));
    assert!(!passes("<rule><rule id-ref='nowhere'/></rule>", &ctx));
}

// Comparisons of values are covered by the table in `tests/rules.rs`.
#[test]
fn values_come_from_parameters_and_patterns() {
    let (node, params) = (values(&[("n", "10"), ("rsc-x", "1")]), values(&[("p", "10")]));
    let matched = ["rsc-x".to_owned(), "x".to_owned()];
    let ctx =
        RuleContext { node: Some(&node), params: Some(&params), matched: &matched, ..RuleContext::default() };
    for (expression, expected) in [
        ("attribute='n' operation='eq' value='p' value-source='param'", true),
        ("attribute='n' operation='eq' value='p' value-source='meta'", false),
        ("attribute='n' operation='ne' value='p' value-source='meta'", true),
        ("attribute='rsc-%1' operation='defined'", true),
        ("attribute='%0' operation='defined'", true),
        ("attribute='%2' operation='not_defined'", true),
    ] {
        let rule = format!("<rule><expression {expression}/></rule>");
        assert_eq!(passes(&rule, &ctx), expected, "{expression}");
    }
}

#[test]
fn an_attribute_expression_fails_without_a_node() {
    assert!(!passes("<rule><expression attribute='n' operation='not_defined'/></rule>", &utc(0)));
}

#[test]
fn date_ranges_report_their_next_change() {
    let range = "<rule><date_expression start='2020-01-01' end='2020-01-31 12:00:00'/></rule>";
    let end = timestamp("2020-01-31 12:00:00");
    assert_eq!(check(range, &utc(timestamp("2019-12-31"))), (false, Some(timestamp("2020-01-01"))));
    assert_eq!(check(range, &utc(end)), (true, Some(end + 1)));
    assert_eq!(check(range, &utc(end + 1)), (false, None));
}

#[test]
fn the_bounds_of_gt_and_lt_are_exclusive() {
    let bound = timestamp("2020-01-01");
    let after = "<rule><date_expression operation='gt' start='2020-01-01'/></rule>";
    assert_eq!(check(after, &utc(bound)), (false, Some(bound + 1)));
    let before = "<rule><date_expression operation='lt' end='2020-01-01'/></rule>";
    assert_eq!(check(before, &utc(timestamp("2019-01-01"))), (true, Some(bound)));
}

#[test]
fn a_duration_gives_a_range_its_end() {
    let rule =
        "<rule><date_expression start='2020-01-31'><duration months='1' hours='1'/></date_expression></rule>";
    assert!(passes(rule, &utc(timestamp("2020-02-29 01:00:00"))));
    assert!(!passes(rule, &utc(timestamp("2020-02-29 01:00:01"))));
}

#[test]
fn a_range_without_bounds_fails() {
    assert!(!passes("<rule><date_expression/></rule>", &utc(0)));
}

#[test]
fn specs_match_the_calendar() {
    // A Friday, the 325th day, in week 47.
    let ctx = utc(timestamp("2026-11-20 21:05:30"));
    for (spec, expected) in [
        ("hours='9-16'", false),
        ("hours='21' weekdays='1-5'", true),
        ("weekdays='6-'", false),
        ("weekdays='5-' monthdays='-20'", true),
        ("yeardays='324' weeks='47' weekyears='2026'", true),
        ("months='11' minutes='5' seconds='30' years='2020-'", true),
        ("hours='x'", false),
        ("years='2027'", false),
        ("", true),
    ] {
        assert_eq!(passes(&date_spec(spec), &ctx), expected, "{spec}");
    }
}

#[test]
fn specs_use_the_time_zone_of_the_context() {
    // Friday in UTC, but already Saturday four hours to the east.
    let ctx = utc(timestamp("2026-11-20 21:05:30"));
    let east = RuleContext { reading: Some(Reading { utc_offset_s: 4 * 3600, is_strict: true }), ..ctx };
    let saturday = date_spec("weekdays='6'");
    // The result may change at the next local midnight.
    assert_eq!(check(&saturday, &east), (true, Some(timestamp("2026-11-21 20:00"))));
    assert_eq!(check(&saturday, &ctx), (false, Some(timestamp("2026-11-21"))));
}

#[test]
fn resources_and_operations_match() {
    let ctx = RuleContext {
        agent: Some(("ocf", "heartbeat", "IPaddr2")),
        operation: Some(("monitor", 10_000)),
        ..RuleContext::default()
    };
    assert!(passes("<rule><rsc_expression class='ocf' type='IPaddr2'/></rule>", &ctx));
    assert!(!passes("<rule><rsc_expression provider='pacemaker'/></rule>", &ctx));
    assert!(passes("<rule><op_expression name='monitor' interval='10s'/></rule>", &ctx));
    assert!(!passes("<rule><op_expression name='monitor' interval='11s'/></rule>", &ctx));
    assert!(!passes("<rule><op_expression name='start'/></rule>", &ctx));
    assert!(!passes("<rule><rsc_expression/></rule>", &utc(0)));
}

#[test]
fn a_rule_with_one_date_is_in_effect_or_not() {
    let date = "<date_expression operation='in_range' start='2020-01-01' end='2021-01-01'/>";
    let attr = "<expression attribute='a' operation='defined'/>";
    let nested = format!("<rule>{attr}<rule>{date}</rule></rule>");
    assert_eq!(effect_at(&nested, "2019-06-01"), Ok(Effect::NotYet));
    assert_eq!(effect_at(&nested, "2020-06-01"), Ok(Effect::InEffect));
    assert_eq!(effect_at(&nested, "2022-06-01"), Ok(Effect::Expired));
    assert_eq!(effect_at(&format!("<rule>{attr}</rule>"), "2020-06-01"), Err(Unclear::NoDate));
    assert_eq!(effect_at(&format!("<rule>{date}{date}</rule>"), "2020-06-01"), Err(Unclear::SeveralDates));
}

#[test]
fn the_effect_of_a_date_spec_needs_years() {
    assert_eq!(effect_at(&date_spec("months='6'"), "2020-06-01"), Err(Unclear::NoYears));
    assert_eq!(effect_at(&date_spec("years='2020' hours='9-16'"), "2020-06-01"), Ok(Effect::NotYet));
    assert_eq!(effect_at(&date_spec("years='2020' months='6'"), "2020-06-01"), Ok(Effect::Satisfied));
    assert_eq!(effect_at(&date_spec("years='2020' months='5'"), "2020-06-01"), Ok(Effect::Expired));
    assert_eq!(effect_at(&date_spec("years='x'"), "2020-06-01"), Err(Unclear::Invalid));
}
