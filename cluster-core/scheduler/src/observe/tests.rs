//! Histories in a short notation. The expected states are those that `crm_mon` shows for them.

use super::*;
use crate::config::ResourceIdx;
use crate::{Cluster, unpack};
use rhapsody_xml::Document;

const NOW: i64 = 1000;
const PRIMITIVE: &str = "<primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/>";

/// One `ID: OPERATION=RC ...` for each node. `monitor` recurs, `probe` does not, and the result `?` is pending.
fn cluster(resources: &str, histories: [&str; 2]) -> Cluster {
    let mut status = String::new();
    for (node, history) in (1..).zip(histories) {
        let (id, entries) = history.split_once(": ").unwrap();
        status += &format!(
            "<node_state id='{node}' uname='n{node}' in_ccm='true' crmd='online' join='member' expected='member'>
             <lrm><lrm_resources><lrm_resource id='{id}' class='ocf' provider='heartbeat' type='Dummy'>"
        );
        for (number, entry) in (1..).zip(entries.split(' ')) {
            let (task, interval, expected, rc) = match entry.split_once('=').unwrap() {
                ("probe", rc) => ("monitor", 0, 7, rc),
                ("monitor", rc) => ("monitor", 10_000, 0, rc),
                (task, rc) => (task, 0, 0, rc),
            };
            let (call, execution, rc) = if rc == "?" { (-1, -1, "193") } else { (number, 0, rc) };
            status += &format!(
                "<lrm_rsc_op id='{number}' operation='{task}' interval='{interval}' call-id='{call}' rc-code='{rc}'
                 op-status='{execution}' transition-key='1:{number}:{expected}:dc' last-rc-change='{number}'
                 migrate_source='n1' migrate_target='n2'/>"
            );
        }
        status += "</lrm_resource></lrm_resources></lrm></node_state>";
    }
    let text = format!(
        "<cib have-quorum='1'><configuration><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
         <resources>{resources}<primitive id='fence' class='stonith' type='fence_dummy'/></resources>
         </configuration><status>{status}</status></cib>"
    );
    unpack(&Document::parse(&text).unwrap(), NOW)
}

fn describe(cluster: &Cluster, id: &str) -> String {
    let state = &cluster.observed[cluster.config.resource(id).unwrap()];
    let mut words = vec![state.role.to_string()];
    words.extend(state.active.iter().map(|&node| cluster.config[node].name.to_string()));
    let remarks = [
        (state.failed, "failed"),
        (state.pending.is_some(), "pending"),
        (state.migration.is_some(), "migrating"),
        (!state.dangling.is_empty(), "dangling"),
        (!cluster.observed.bans.is_empty(), "banned"),
        (cluster.observed.nodes.iter().any(NodeState::is_unclean), "unclean"),
    ];
    words.extend(remarks.into_iter().filter(|(holds, _)| *holds).map(|(_, word)| word.to_owned()));
    words.join(" ")
}

#[test]
fn a_history_is_folded_into_a_state() {
    for (first, second, expected) in [
        ("a: start=0 monitor=0", "a: probe=7", "Started n1"),
        ("a: probe=0", "a: probe=0", "Started n1 n2"),
        ("a: start=0 monitor=190", "a: probe=7", "Started n1"),
        ("a: start=0 monitor=7", "a: probe=7", "Started n1 failed"),
        ("a: start=0 monitor=7 stop=0", "a: probe=7", "Stopped"),
        ("a: start=5", "a: probe=7", "Started n1 failed banned"),
        ("a: probe=5", "a: probe=7", "Stopped banned"),
        ("a: start=0 stop=1", "a: probe=7", "Started n1 failed banned unclean"),
        ("a: probe=7 start=?", "a: probe=7", "Started n1 pending"),
        ("a: start=0 monitor=? stop=0", "a: probe=7", "Stopped"),
        ("a: start=0 migrate_to=0", "a: probe=7", "Started n2 n1 migrating"),
        ("a: start=0 migrate_to=0", "a: migrate_from=0", "Started n2 dangling"),
        ("a: start=0 migrate_to=0 stop=0", "a: migrate_from=0", "Started n2"),
        ("a: start=0 migrate_to=1", "a: probe=7", "Started n2 n1 failed"),
    ] {
        assert_eq!(describe(&cluster(PRIMITIVE, [first, second]), "a"), expected, "{first}; {second}");
    }
}

/// Pacemaker Explained, "Failure Response". An operation in flight is no failure, however long it takes.
#[test]
fn only_failures_expire() {
    let expiring = PRIMITIVE.replace(
        "/>",
        "><meta_attributes><nvpair name='failure-timeout' value='60'/></meta_attributes></primitive>",
    );
    assert_eq!(describe(&cluster(&expiring, ["a: start=0 monitor=1", "a: probe=7"]), "a"), "Started n1");
    assert_eq!(describe(&cluster(&expiring, ["a: start=?", "a: probe=7"]), "a"), "Started n1 pending");
}

#[test]
fn anonymous_instances_are_numbered_as_they_are_found_active() {
    let observed_cluster =
        cluster(&format!("<clone id='c'>{PRIMITIVE}</clone>"), ["a: probe=7", "a:1: start=0"]);
    assert_eq!(
        [describe(&observed_cluster, "a:0"), describe(&observed_cluster, "a:1")],
        ["Started n2", "Stopped"]
    );
    assert_eq!(observed_cluster.observed[ResourceIdx(1)].history_id.as_deref(), Some("a:1"));
}

#[test]
fn a_resource_found_only_in_the_status_counts_as_removed() {
    let one = format!(
        "<clone id='c'><meta_attributes><nvpair name='clone-max' value='1'/></meta_attributes>{PRIMITIVE}</clone>"
    );
    for (second, id) in [("a: start=0", "a:1"), ("gone: start=0", "gone")] {
        let observed_cluster = cluster(&one, ["a: start=0", second]);
        assert!(observed_cluster.config[observed_cluster.config.resource(id).unwrap()].is_removed());
        assert_eq!(describe(&observed_cluster, id), "Started n2");
    }
}
