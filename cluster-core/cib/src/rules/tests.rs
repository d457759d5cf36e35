//! Tests of rule evaluation.

use super::*;

/// Returns whether the rule passes, and the time at which that may change.
fn check(rule: &str, ctx: &RuleContext) -> (bool, Option<i64>) {
    let doc = Document::parse(rule).unwrap();
    let next = Cell::new(None);
    let passes = evaluate(&doc, doc.root(), &RuleContext { next_change: Some(&next), ..*ctx });
    (passes, next.get())
}

/// A context in UTC, so that the tests do not depend on the machine's time zone.
fn utc<'a>(now: i64) -> RuleContext<'a> {
    RuleContext { utc_offset_s: 0, ..RuleContext::at(now) }
}

fn passes(rule: &str, ctx: &RuleContext) -> bool {
    check(rule, ctx).0
}

fn at(text: &str) -> i64 {
    time::parse(text, 0, 0).unwrap()
}

fn values(pairs: &[(&str, &str)]) -> Values {
    pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()
}

#[test]
fn operators_combine() {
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
    // Without a node in the context, every attribute expression fails.
    assert!(!passes("<rule><expression attribute='n' operation='not_defined'/></rule>", &utc(0)));
}

#[test]
fn date_ranges_report_their_next_change() {
    let range = "<rule><date_expression start='2020-01-01' end='2020-01-31 12:00:00'/></rule>";
    let end = at("2020-01-31 12:00:00");
    let check = |rule: &str, now| check(rule, &utc(now));
    assert_eq!(check(range, at("2019-12-31")), (false, Some(at("2020-01-01"))));
    assert_eq!(check(range, end), (true, Some(end + 1)));
    assert_eq!(check(range, end + 1), (false, None));
    let later = "<rule><date_expression operation='gt' start='2020-01-01'/></rule>";
    assert_eq!(check(later, at("2020-01-01")), (false, Some(at("2020-01-01") + 1)));
    let before = "<rule><date_expression operation='lt' end='2020-01-01'/></rule>";
    assert_eq!(check(before, at("2019-01-01")), (true, Some(at("2020-01-01"))));
    let lasting =
        "<rule><date_expression start='2020-01-31'><duration months='1' hours='1'/></date_expression></rule>";
    assert!(check(lasting, at("2020-02-29 01:00:00")).0);
    assert!(!check(lasting, at("2020-02-29 01:00:01")).0);
    assert!(!check("<rule><date_expression/></rule>", 0).0);
}

#[test]
fn specs_match_the_calendar() {
    // A Friday, the 325th day, in week 47.
    let ctx = utc(at("2026-11-20 21:05:30"));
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
        let rule = format!(
            "<rule><date_expression operation='date_spec'><date_spec {spec}/></date_expression></rule>"
        );
        assert_eq!(passes(&rule, &ctx), expected, "{spec}");
    }
    let abroad = RuleContext { utc_offset_s: 4 * 3600, ..ctx };
    let saturday =
        "<rule><date_expression operation='date_spec'><date_spec weekdays='6'/></date_expression></rule>";
    assert!(passes(saturday, &abroad));
    // The result may change at the next midnight in the context's time zone.
    assert_eq!(check(saturday, &abroad).1, Some(at("2026-11-21 20:00")));
    assert_eq!(check(saturday, &ctx), (false, Some(at("2026-11-21"))));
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
    let at = |rule: &str, now: &str| {
        let doc = Document::parse(rule).unwrap();
        effect(&doc, doc.root(), &utc(at(now)))
    };
    let date = "<date_expression operation='in_range' start='2020-01-01' end='2021-01-01'/>";
    let attr = "<expression attribute='a' operation='defined'/>";
    let spec = |fields: &str| {
        format!("<rule><date_expression operation='date_spec'><date_spec {fields}/></date_expression></rule>")
    };
    let nested = format!("<rule>{attr}<rule>{date}</rule></rule>");
    assert_eq!(at(&nested, "2019-06-01"), Ok(Effect::NotYet));
    assert_eq!(at(&nested, "2020-06-01"), Ok(Effect::InEffect));
    assert_eq!(at(&nested, "2022-06-01"), Ok(Effect::Expired));
    assert_eq!(at(&format!("<rule>{attr}</rule>"), "2020-06-01"), Err(Unclear::NoDate));
    assert_eq!(at(&format!("<rule>{date}{date}</rule>"), "2020-06-01"), Err(Unclear::SeveralDates));
    assert_eq!(at(&spec("months='6'"), "2020-06-01"), Err(Unclear::NoYears));
    assert_eq!(at(&spec("years='2020' hours='9-16'"), "2020-06-01"), Ok(Effect::NotYet));
    assert_eq!(at(&spec("years='2020' months='6'"), "2020-06-01"), Ok(Effect::Satisfied));
    assert_eq!(at(&spec("years='2020' months='5'"), "2020-06-01"), Ok(Effect::Expired));
    assert_eq!(at(&spec("years='x'"), "2020-06-01"), Err(Unclear::Invalid));
}
