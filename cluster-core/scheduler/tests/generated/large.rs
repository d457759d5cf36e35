//! Shapes of colocations that a recursive or naive search would not survive.

use super::NOW;
use rhapsody_cib::Cib;
use rhapsody_scheduler::{Options, schedule};
use std::collections::BTreeSet;

/// The nodes of all starts, for resources `r0`... of which the last prefers `n2`.
fn starts(count: usize, score: &str, colocations: impl Iterator<Item = (usize, usize)>) -> Vec<String> {
    let resources: String = (0..count)
        .rev()
        .map(|n| format!("<primitive id='r{n}' class='ocf' provider='p' type='t'/>"))
        .collect();
    let colocations: String = colocations
        .map(|(a, b)| format!("<rsc_colocation id='c{a}-{b}' rsc='r{a}' with-rsc='r{b}' score='{score}'/>"))
        .collect();
    let state = |n| {
        format!(
            "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
        )
    };
    let cib = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='o1' name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
         <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resources}</resources><constraints>\
         <rsc_location id='l' rsc='r{}' node='n2' score='5'/>{colocations}</constraints></configuration>\
         <status>{}{}</status></cib>",
        count - 1,
        state(1),
        state(2)
    );
    let outcome = schedule(&Cib::parse(&cib).unwrap(), &Options { now: NOW, ..Options::default() });
    outcome.transition.actions.into_iter().filter(|a| a.task == "start").filter_map(|a| a.node).collect()
}

fn all_on_n2(starts: Vec<String>, count: usize) {
    assert_eq!(starts.len(), count);
    assert_eq!(BTreeSet::from_iter(starts), BTreeSet::from(["n2".to_owned()]));
}

/// Pacemaker Explained, "Colocation Influence".
#[test]
fn the_end_of_a_long_chain_decides_for_all_of_it() {
    all_on_n2(starts(5000, "INFINITY", (1..5000).map(|n| (n, n - 1))), 5000);
}

#[test]
fn a_long_cycle_stays_together() {
    all_on_n2(starts(2000, "INFINITY", (0..2000).map(|n| ((n + 1) % 2000, n))), 2000);
}

#[test]
fn exponentially_many_ways_between_two_resources_are_not_all_followed() {
    all_on_n2(starts(200, "INFINITY", (2..200).flat_map(|n| [(n, n - 1), (n, n - 2)])), 200);
}

/// Pacemaker Explained, "Mandatory Placement".
#[test]
fn mutually_anti_colocated_resources_get_one_node_each() {
    let mut nodes = starts(60, "-INFINITY", (0..60).flat_map(|a| (0..a).map(move |b| (a, b))));
    nodes.sort();
    assert_eq!(nodes, ["n1", "n2"]);
}
