//! Evaluates one table of rules with this crate and, if Pacemaker is installed, with crm_simulate and crm_rule.

use rhapsody_cib::rules::{Effect, Reading, Unclear, effect, evaluate};
use rhapsody_cib::{Document, RuleContext, Values, time};
use std::path::Path;
use std::process::Command;

/// A Wednesday.
const NOW: &str = "2026-07-01 00:00:00Z";

const NODE: &[(&str, &str)] = &[
    ("n", "10"),
    ("f", "10.5"),
    ("s", "Abc"),
    ("v", "1.10.2"),
    ("neg", "-3"),
    ("exp", "1e3"),
    ("big", "99999999999999999999"),
    ("junk", "12abc"),
    ("dot", ".5"),
    ("empty", ""),
];

/// Whether a rule passes. Pacemaker 2 passes some malformed rules, and so does the tolerant dialect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Passes {
    Yes,
    No,
    NoButPacemaker2,
}
use Passes::*;

/// Expressions on the attributes in `NODE`.
const ATTRIBUTES: &[(&str, Passes)] = &[
    // Integers ignore fractions and trailing text. Other values are compared as text.
    ("attribute='f' operation='lt' value='9' type='integer'", No),
    ("attribute='f' operation='eq' value='10' type='integer'", Yes),
    ("attribute='n' operation='eq' value='10.5' type='integer'", Yes),
    ("attribute='neg' operation='eq' value='-3.9' type='integer'", Yes),
    ("attribute='junk' operation='eq' value='12' type='integer'", Yes),
    ("attribute='exp' operation='lt' value='1000' type='integer'", Yes),
    ("attribute='dot' operation='lt' value='0' type='integer'", Yes),
    ("attribute='n' operation='lt' value='x' type='integer'", Yes),
    ("attribute='big' operation='gt' value='99999999999999999998' type='integer'", Yes),
    ("attribute='n' operation='lt' value='11' type='INTEGER'", Yes),
    ("attribute='f' operation='lt' value='10.9' type='number'", Yes),
    ("attribute='exp' operation='eq' value='1000' type='number'", Yes),
    ("attribute='big' operation='eq' value='99999999999999999998' type='number'", Yes),
    ("attribute='dot' operation='gt' value='0' type='number'", Yes),
    ("attribute='s' operation='gt' value='5' type='number'", Yes),
    ("attribute='v' operation='gt' value='1.9' type='version'", Yes),
    ("attribute='v' operation='eq' value='1.10.2.0' type='version'", Yes),
    ("attribute='v' operation='gt' value='1.9'", No),
    // Without a type, `eq` compares text. Orderings compare integers, or decimals if a value has a point.
    ("attribute='n' operation='eq' value='10.0'", No),
    ("attribute='n' operation='lt' value='9'", No),
    ("attribute='n' operation='lt' value='10.5'", Yes),
    ("attribute='f' operation='gt' value='10'", Yes),
    ("attribute='s' operation='eq' value='aBC'", Yes),
    ("attribute='S' operation='eq' value='Abc'", No),
    ("attribute='n' operation='Lt' value='11'", Yes),
    // Missing and empty attributes.
    ("attribute='none' operation='ne' value='1'", Yes),
    ("attribute='none' operation='eq' value='1'", No),
    ("attribute='none' operation='lt' value='1'", No),
    ("attribute='none' operation='not_defined'", Yes),
    ("attribute='empty' operation='defined'", Yes),
    ("attribute='empty' operation='eq' value=''", Yes),
    // Malformed expressions.
    ("attribute='n' operation='like' value='10'", No),
    ("attribute='n' operation='lt' value='11' type='float'", No),
    ("attribute='n' operation='ne'", NoButPacemaker2),
    ("attribute='n' operation='eq' value='10' value-source='node'", NoButPacemaker2),
    ("operation='defined'", No),
];

/// The attributes and the child elements of date expressions.
const DATES: &[(&str, &str, Passes)] = &[
    ("operation='gt' start='2026-06-30'", "", Yes),
    ("operation='gt' start='2026-07-01'", "", No),
    ("operation='GT' start='2026-06-30'", "", Yes),
    ("operation='gt' start='epoch'", "", Yes),
    ("operation='gt' start='1700000000'", "", No),
    ("operation='gt' start='2026'", "", No),
    // The fifth day of the year.
    ("operation='gt' start='2026-05'", "", Yes),
    ("operation='lt' end='2026-08'", "", No),
    ("operation='gt' start='2026-W26-7'", "", Yes),
    ("operation='gt' start='2026-07-01 02:00:00 +02:30'", "", Yes),
    ("operation='gt' start='2026-06-30T24:00'", "", No),
    ("operation='lt' end='2026-07-02'", "", Yes),
    ("operation='lt' end='2027-02-30'", "", No),
    ("operation='lt' end='2026-12-01T25:00'", "", No),
    ("operation='lt' end='T12:00'", "", Yes),
    ("start='2026-07-01' end='2026-07-01'", "", Yes),
    ("start='2027-01-01' end='2020-01-01'", "", No),
    ("end='2026-06-30'", "", No),
    ("start='nonsense' end='2027-01-01'", "", NoButPacemaker2),
    ("operation='in_range'", "", No),
    ("operation='eq' start='2026-07-01'", "", No),
    ("start='2026-06-01'", "<duration id='d' months='1'/>", Yes),
    ("start='2026-05-31 23:59:59'", "<duration id='d' months='1'/>", No),
    ("start='2026-06-01'", "<duration id='d' months='1.5'/>", Yes),
    ("start='2026-07-01'", "<duration id='d'/>", Yes),
    ("end='2026-08-01'", "<duration id='d' months='1'/>", Yes),
    ("operation='date_spec'", "<date_spec id='d' years='2026-' months='1-7'/>", Yes),
    ("operation='date_spec'", "<date_spec id='d' months='1-6'/>", No),
    ("operation='date_spec'", "<date_spec id='d' months='07' hours='0' weekdays='3'/>", Yes),
    ("operation='date_spec'", "<date_spec id='d' weekdays='6-7'/>", No),
    ("operation='date_spec'", "<date_spec id='d' yeardays='182' weeks='27' weekyears='2026'/>", Yes),
    ("operation='date_spec'", "<date_spec id='d' years='2027-2025'/>", No),
    ("operation='date_spec'", "<date_spec id='d' years='soon'/>", NoButPacemaker2),
    ("operation='date_spec'", "<date_spec id='d'/>", Yes),
    ("operation='date_spec'", "", NoButPacemaker2),
    ("operation='date_spec'", "<date_spec id='d' hours='9-12,14-17'/>", NoButPacemaker2),
    ("operation='date_spec'", "<date_spec id='d' hours='*' months='1'/>", No),
    ("operation='date_spec'", "<date_spec id='d' hours='9--17'/>", No),
    ("start='2026-06-30'", "<duration id='d' hours='x' days='1'/>", NoButPacemaker2),
    ("start='2026-06-01' end='x'", "<duration id='d' days='1'/>", No),
    ("start='x' end='y'", "", No),
    ("operation='lt' end='9999-12-31'", "", NoButPacemaker2),
    ("operation='gt' start='2026-06-30 23:30 CET'", "", NoButPacemaker2),
    ("operation='gt' start='2026-07-01 00:30 CET'", "", No),
];

fn table() -> Vec<(String, Passes)> {
    let attributes =
        ATTRIBUTES.iter().map(|(text, passes)| (format!("<expression id='e' {text}/>"), *passes));
    let dates = DATES.iter().map(|(text, inner, passes)| {
        (format!("<date_expression id='e' {text}>{inner}</date_expression>"), *passes)
    });
    attributes.chain(dates).collect()
}

/// Builds a CIB whose resource gets the parameter `passedN` if rule N passes.
fn cib(table: &[(String, Passes)]) -> String {
    let blocks: String = (0..)
        .zip(table)
        .map(|(i, (condition, _))| {
            let condition =
                condition.replace("id='e'", &format!("id='e{i}'")).replace("id='d'", &format!("id='d{i}'"));
            format!(
                "<instance_attributes id='b{i}'><rule id='r{i}'>{condition}</rule>\
                 <nvpair id='n{i}' name='passed{i}' value='1'/></instance_attributes>"
            )
        })
        .collect();
    let node: String = NODE
        .iter()
        .map(|(name, value)| format!("<nvpair id='n-{name}' name='{name}' value='{value}'/>"))
        .collect();
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='none' epoch='1' num_updates='0' admin_epoch='0' have-quorum='1'>\
         <configuration><crm_config><cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'><instance_attributes id='n'>{node}\
         </instance_attributes></node></nodes><resources><primitive id='p' class='ocf' provider='heartbeat' type='Dummy'>\
         {blocks}</primitive></resources><constraints/></configuration><status><node_state id='1' uname='n1' \
         in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>"
    )
}

fn utc<'a>(now: i64, is_strict: bool) -> RuleContext<'a> {
    RuleContext { reading: Some(Reading { utc_offset_s: 0, is_strict }), ..RuleContext::at(now) }
}

#[test]
fn rules_evaluate_as_the_table_expects() {
    let node: Values = NODE.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let now = time::parse(NOW, 0, 0).unwrap();
    for (condition, passes) in table() {
        let doc = Document::parse(&format!("<rule>{condition}</rule>")).unwrap();
        let holds =
            |is_strict| evaluate(&doc, doc.root(), &RuleContext { node: Some(&node), ..utc(now, is_strict) });
        assert_eq!((holds(true), holds(false)), (passes == Yes, passes != No), "{condition}");
    }
}

/// The major version of an installed Pacemaker.
fn pacemaker() -> Option<u32> {
    let output = Command::new("crm_simulate").arg("--version").output().ok();
    let text = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    let version = text.split_whitespace().nth(1).and_then(|version| version.split('.').next()?.parse().ok());
    if version.is_none() {
        rhapsody_test_support::missing("crm_simulate is not installed");
    }
    version
}

#[test]
#[ignore = "needs Pacemaker: make test-system"]
fn pacemaker_agrees_with_the_table() {
    let Some(version) = pacemaker() else { return };
    let dir = tempfile::tempdir().unwrap();
    let (table, input, graph) = (table(), dir.path().join("cib.xml"), dir.path().join("graph.xml"));
    std::fs::write(&input, cib(&table)).unwrap();
    let simulate = Command::new("timeout")
        .args(["20", "crm_simulate", "--simulate", "--set-datetime", NOW, "--xml-file"])
        .arg(&input)
        .arg("--save-graph")
        .arg(&graph)
        .env("TZ", "UTC")
        .output()
        .unwrap();
    assert!(simulate.status.success(), "{simulate:?}");
    let graph = std::fs::read_to_string(graph).unwrap();
    for (i, (condition, passes)) in (0..).zip(&table) {
        let expected = *passes == Yes || *passes == NoButPacemaker2 && version < 3;
        assert_eq!(graph.contains(&format!("passed{i}=\"1\"")), expected, "{condition}");
    }
    check_crm_rule(&table, &input, version);
}

/// Checks that crm_rule's exit codes agree with `effect`.
fn check_crm_rule(table: &[(String, Passes)], input: &Path, version: u32) {
    let now = time::parse(NOW, 0, 0).unwrap();
    for (i, (condition, _)) in (0..).zip(table).filter(|(_, (condition, passes))| {
        // Before version 3, crm_rule requires `operation`, and reads malformed expressions differently.
        condition.contains("<date")
            && (version >= 3 || condition.contains("operation=") && *passes != NoButPacemaker2)
    }) {
        let doc = Document::parse(&format!("<rule>{condition}</rule>")).unwrap();
        let expected = match effect(&doc, doc.root(), &utc(now, version >= 3)) {
            Ok(Effect::InEffect | Effect::Satisfied) => &[0][..],
            Ok(Effect::Expired) => &[110],
            Ok(Effect::NotYet) => &[111],
            Err(Unclear::NoDate | Unclear::SeveralDates | Unclear::NoYears) => &[3],
            Err(Unclear::Invalid) => &[78, 112],
        };
        let output = Command::new("crm_rule")
            .args(["--check", "--date", NOW, "--rule", &format!("r{i}")])
            .env("CIB_file", input)
            .env("TZ", "UTC")
            .output()
            .unwrap();
        let code = output.status.code().unwrap();
        assert!(expected.contains(&code), "{condition}: {code}, not {expected:?}");
    }
}
