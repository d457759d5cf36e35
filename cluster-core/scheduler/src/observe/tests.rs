//! Histories in a short notation. The expected states are those that `crm_mon` shows for them.

use super::record::execution;
use super::{NodeState, rc};
use crate::{Cluster, unpack};
use rhapsody_xml::Document;

const NOW: i64 = 1000;
const PRIMITIVE: &str = "<primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/>";

/// The `rc-code` of an operation that has no result yet.
const RC_PENDING: &str = "193";

/// The `<lrm_rsc_op>` for `OPERATION=RC`. `monitor` recurs, `probe` does not, and the result `?` is pending.
/// `number` is the position in the history, and serves as call id, transition number and time.
fn history_entry(number: i32, entry: &str) -> String {
    let (operation, result) = entry.split_once('=').unwrap();
    let task = if operation == "probe" { "monitor" } else { operation };
    let interval_ms = if operation == "monitor" { 10_000 } else { 0 };
    let expected_rc = if operation == "probe" { rc::NOT_RUNNING } else { rc::OK };
    let (call_id, status, rc_code) =
        if result == "?" { (-1, execution::PENDING, RC_PENDING) } else { (number, execution::DONE, result) };
    format!(
        "<lrm_rsc_op id='{number}' operation='{task}' interval='{interval_ms}' call-id='{call_id}'
         rc-code='{rc_code}' op-status='{status}' transition-key='1:{number}:{expected_rc}:dc'
         last-rc-change='{number}' migrate_source='n1' migrate_target='n2'/>"
    )
}

/// The `<node_state>` of an online member whose only history is `RESOURCE: OPERATION=RC ...`.
fn node_state(node: u32, history: &str) -> String {
    let (id, entries) = history.split_once(": ").unwrap();
    let entries: String =
        (1..).zip(entries.split(' ')).map(|(number, entry)| history_entry(number, entry)).collect();
    format!(
        "<node_state id='{node}' uname='n{node}' in_ccm='true' crmd='online' join='member' expected='member'>
         <lrm><lrm_resources><lrm_resource id='{id}' class='ocf' provider='heartbeat' type='Dummy'>
         {entries}</lrm_resource></lrm_resources></lrm></node_state>"
    )
}

/// A quorate cluster with a fence device, and with these histories on the nodes `n1` and `n2`.
fn two_nodes(resources: &str, [on_n1, on_n2]: [&str; 2]) -> Cluster {
    let status = node_state(1, on_n1) + &node_state(2, on_n2);
    let text = format!(
        "<cib have-quorum='1'><configuration><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
         <resources>{resources}<primitive id='fence' class='stonith' type='fence_dummy'/></resources>
         </configuration><status>{status}</status></cib>"
    );
    unpack(&Document::parse(&text).unwrap(), NOW)
}

/// The resource's role, the nodes on which it is active, and a word for each unusual condition.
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

/// Each case has the history of `a` on `n1`, its history on `n2`, and the expected state.
#[track_caller]
fn check(resources: &str, cases: &[(&str, &str, &str)]) {
    for &(on_n1, on_n2, expected) in cases {
        assert_eq!(describe(&two_nodes(resources, [on_n1, on_n2]), "a"), expected, "{on_n1}; {on_n2}");
    }
}

#[test]
fn a_resource_is_active_where_a_start_or_a_probe_succeeded() {
    let cases = [
        ("a: start=0 monitor=0", "a: probe=7", "Started n1"),
        ("a: probe=0", "a: probe=0", "Started n1 n2"),
        // 190 means "degraded", which is no failure.
        ("a: start=0 monitor=190", "a: probe=7", "Started n1"),
    ];
    check(PRIMITIVE, &cases);
}

#[test]
fn a_failed_resource_counts_as_active_until_it_is_stopped() {
    let cases = [
        ("a: start=0 monitor=7", "a: probe=7", "Started n1 failed"),
        ("a: start=0 monitor=7 stop=0", "a: probe=7", "Stopped"),
        ("a: start=0 stop=1", "a: probe=7", "Started n1 failed banned unclean"),
    ];
    check(PRIMITIVE, &cases);
}

#[test]
fn an_agent_that_is_not_installed_bans_the_resource() {
    let cases = [
        ("a: start=5", "a: probe=7", "Started n1 failed banned"),
        ("a: probe=5", "a: probe=7", "Stopped banned"),
    ];
    check(PRIMITIVE, &cases);
}

#[test]
fn a_pending_operation_counts_until_a_later_one_has_a_result() {
    let cases = [
        ("a: probe=7 start=?", "a: probe=7", "Started n1 pending"),
        ("a: start=0 monitor=? stop=0", "a: probe=7", "Stopped"),
    ];
    check(PRIMITIVE, &cases);
}

#[test]
fn both_halves_of_a_migration_are_read_together() {
    let cases = [
        ("a: start=0 migrate_to=0", "a: probe=7", "Started n2 n1 migrating"),
        ("a: start=0 migrate_to=0", "a: migrate_from=0", "Started n2 dangling"),
        ("a: start=0 migrate_to=0 stop=0", "a: migrate_from=0", "Started n2"),
        ("a: start=0 migrate_to=1", "a: probe=7", "Started n2 n1 failed"),
    ];
    check(PRIMITIVE, &cases);
}

/// Pacemaker Explained, "Failure Response". An operation in flight is no failure, however long it takes.
#[test]
fn only_failures_expire() {
    let expiring = PRIMITIVE.replace(
        "/>",
        "><meta_attributes><nvpair name='failure-timeout' value='60'/></meta_attributes></primitive>",
    );
    let cases = [
        ("a: start=0 monitor=1", "a: probe=7", "Started n1"),
        ("a: start=?", "a: probe=7", "Started n1 pending"),
    ];
    check(&expiring, &cases);
}

#[test]
fn anonymous_instances_are_numbered_as_they_are_found_active() {
    let cluster = two_nodes(&format!("<clone id='c'>{PRIMITIVE}</clone>"), ["a: probe=7", "a:1: start=0"]);
    assert_eq!(describe(&cluster, "a:0"), "Started n2");
    assert_eq!(describe(&cluster, "a:1"), "Stopped");
    let first_instance = cluster.config.resource("a:0").unwrap();
    assert_eq!(cluster.observed[first_instance].history_id.as_deref(), Some("a:1"));
}

#[test]
fn a_resource_found_only_in_the_status_counts_as_removed() {
    let clone_max = "<meta_attributes><nvpair name='clone-max' value='1'/></meta_attributes>";
    let clone = format!("<clone id='c'>{clone_max}{PRIMITIVE}</clone>");
    for (on_n2, id) in [("a: start=0", "a:1"), ("gone: start=0", "gone")] {
        let cluster = two_nodes(&clone, ["a: start=0", on_n2]);
        assert!(cluster.config[cluster.config.resource(id).unwrap()].is_removed());
        assert_eq!(describe(&cluster, id), "Started n2");
    }
}

#[test]
fn call_ids_keep_their_order_beyond_31_bits() {
    let entry = |id: &str| history_entry(1, "start=0").replace("call-id='1'", &format!("call-id='{id}'"));
    let entries = ["4294967295", "2147483648", "7", "2147483647"].map(entry).concat();
    let doc = Document::parse(&format!("<lrm_resource>{entries}</lrm_resource>")).unwrap();
    let records = super::record::records_of(&doc, doc.root());
    let order = Vec::from_iter(records.iter().filter_map(|record| doc.attr(record.element, "call-id")));
    assert_eq!(order, ["7", "2147483647", "2147483648", "4294967295"]);
}
