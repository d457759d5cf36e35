//! Tests of schema upgrades.

use super::*;

const LIFETIME: &str = "<lifetime><rule id='t' score='0'>\
    <date_expression id='d' operation='gt' start='2000-01-01'/></rule></lifetime>";

fn upgraded(schema: &str, configuration: &str) -> Cib {
    let text = format!(
        "<cib validate-with='{schema}'><configuration>{configuration}</configuration><status/></cib>"
    );
    Cib::parse(&text).unwrap().upgraded().into_owned()
}

fn section(cib: &Cib, name: &str) -> String {
    cib.compact(cib.section(name).unwrap()).replace('"', "'")
}

#[test]
fn a_current_cib_is_not_copied() {
    let cib = Cib::empty();
    assert!(matches!(cib.upgraded(), Cow::Borrowed(_)));
    assert!(Cib::upgraded_copy(&cib).is_none());
}

#[test]
fn old_options_get_their_new_names_and_places() {
    let cib = upgraded(
        "pacemaker-1.2",
        "<crm_config><cluster_property_set id='o'><nvpair id='1' name='no_quorum_policy' value='ignore'/>\
         <nvpair id='2' name='default-action-timeout' value='30s'/>\
         <nvpair id='3' name='default-resource-stickiness' value='100'/>\
         <nvpair id='4' name='is-managed-default' value='false'/>\
         <nvpair id='5' name='expected-quorum-votes' value='2'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='a' type='normal'/></nodes>",
    );
    assert_eq!(
        section(&cib, "crm_config"),
        "<crm_config><cluster_property_set id='o'><nvpair id='1' name='no-quorum-policy' value='ignore'/>\
         </cluster_property_set></crm_config>"
    );
    assert_eq!(
        section(&cib, "rsc_defaults"),
        "<rsc_defaults><meta_attributes id='rsc_defaults-meta_attributes'>\
         <nvpair id='rsc_defaults-meta_attributes-resource-stickiness' \
         name='resource-stickiness' value='100'/>\
         <nvpair id='rsc_defaults-meta_attributes-is-managed' name='is-managed' value='false'/>\
         </meta_attributes></rsc_defaults>"
    );
    assert!(section(&cib, "op_defaults").contains("name='timeout' value='30s'"));
    assert_eq!(section(&cib, "nodes"), "<nodes><node id='1' uname='a' type='member'/></nodes>");
}

#[test]
fn requires_moves_from_the_operation_to_the_resource() {
    let cib = upgraded(
        "pacemaker-2.10",
        "<resources><primitive id='a'><operations><op id='s' name='start' requires='nothing'/>\
         <op id='m' name='monitor' requires='quorum'/></operations></primitive></resources>",
    );
    assert_eq!(
        section(&cib, "resources"),
        "<resources><primitive id='a'><operations><op id='s' name='start'/><op id='m' name='monitor'/>\
         </operations><meta_attributes id='a-meta_attributes'>\
         <nvpair id='a-meta_attributes-requires' name='requires' value='nothing'/></meta_attributes>\
         </primitive></resources>"
    );
}

#[test]
fn masters_become_promotable_clones() {
    let cib = upgraded("pacemaker-3.7", "<resources><master id='m'><primitive id='a'/></master></resources>");
    assert_eq!(
        section(&cib, "resources"),
        "<resources><clone id='m'>\
         <meta_attributes id='pcmk__3_10_upgrade-promotable-legacy-m-meta_attributes' score='INFINITY'>\
         <nvpair id='pcmk__3_10_upgrade-promotable-legacy-m-meta_attributes-promotable' name='promotable' \
         value='true'/></meta_attributes><primitive id='a'/></clone></resources>"
    );
}

#[test]
fn each_rule_gets_a_location_of_its_own() {
    let cib = upgraded(
        "pacemaker-3.7",
        "<constraints><rsc_location id='l' rsc='a'><rule id='1' score='1'/><rule id='2' score='2'/>\
         <rule id='3' score='3'/></rsc_location>\
         <rsc_location id='z' rsc='b' node='n' score='1'/></constraints>",
    );
    assert_eq!(
        section(&cib, "constraints"),
        "<constraints><rsc_location id='l' rsc='a'><rule id='1' score='1'/></rsc_location>\
         <rsc_location id='l-2' rsc='a'><rule id='2' score='2'/></rsc_location>\
         <rsc_location id='l-3' rsc='a'><rule id='3' score='3'/></rsc_location>\
         <rsc_location id='z' rsc='b' node='n' score='1'/></constraints>"
    );
}

#[test]
fn a_lifetime_becomes_part_of_the_rule() {
    let cib = upgraded(
        "pacemaker-3.7",
        &format!(
            "<constraints><rsc_location id='l' rsc='a' node='n' score='5'>{LIFETIME}</rsc_location>\
             </constraints>"
        ),
    );
    assert_eq!(
        section(&cib, "constraints"),
        "<constraints><rsc_location id='l' rsc='a'><rule id='l-lifetime' boolean-op='and' score='5'>\
         <expression id='l-lifetime-expr' attribute='#uname' operation='eq' value='n'/>\
         <rule id='t' score='0'><date_expression id='d' operation='gt' start='2000-01-01'/></rule></rule>\
         </rsc_location></constraints>"
    );
}

#[test]
fn one_passing_rule_of_a_lifetime_is_enough() {
    let cib = upgraded(
        "pacemaker-3.7",
        "<constraints><rsc_location id='l' rsc='a' node='n' score='5'>\
         <lifetime><rule id='t'/><rule id='u'/></lifetime></rsc_location></constraints>",
    );
    let constraints = section(&cib, "constraints");
    let any = "<rule id='l-lifetime-any' boolean-op='or'><rule id='t'/><rule id='u'/></rule></rule>";
    assert!(constraints.contains(any), "{constraints}");
}

#[test]
fn other_constraints_lose_their_lifetime_with_a_warning() {
    let text = format!(
        "<cib validate-with='pacemaker-3.7'><configuration><constraints>\
         <rsc_order id='o' first='a' then='b'>{LIFETIME}</rsc_order>\
         <rsc_colocation id='c' rsc='a' with-rsc='b'/>\
         <rsc_location id='l' rsc='a' node='n' score='5'>{LIFETIME}</rsc_location>\
         </constraints></configuration></cib>"
    );
    let cib = Cib::parse(&text).unwrap();
    let warnings = cib.upgrade_warnings();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].starts_with("Dropping lifetime element from constraint o because"), "{warnings:?}");
    let cib = cib.upgraded();
    assert!(section(&cib, "constraints").contains("<rsc_order id='o' first='a' then='b'/>"));
    assert_eq!(cib.upgrade_warnings(), Vec::<String>::new());
}

#[test]
fn ping_nodes_run_nothing() {
    let cib = upgraded("pacemaker-3.7", "<nodes><node id='1' uname='p' type='ping'/></nodes>");
    assert!(section(&cib, "constraints").contains("rsc-pattern='.*' node='p' score='-INFINITY'"));
}

#[test]
fn obsolete_meta_attributes_are_removed() {
    let cib = upgraded(
        "pacemaker-3.7",
        "<resources><primitive id='a'>\
         <meta_attributes id='m'><nvpair id='1' name='restart-type' value='restart'/></meta_attributes>\
         <instance_attributes id='i'><nvpair id='2' name='can_fail' value='1'/></instance_attributes>\
         </primitive></resources>",
    );
    assert!(!section(&cib, "resources").contains("restart-type"));
    assert!(section(&cib, "resources").contains("can_fail"));
}
