//! Tests of which failures a retry clears, on a simulated cluster of two nodes.

use super::*;
use crate::tests::clusters::failed_shop as cluster;
use rhapsody_cib::Cib;
use rhapsody_cib::nvpair;

const RETRIED: &str = "<nvpair id='r' name='retry-start' value='true'/>";
const UNIT_FAILED: [(&str, &str); 2] = [("unit#start_0", "n1"), ("unit#start_0", "n2")];

fn cleared(cib: &Cib) -> Vec<String> {
    let clearings = plan::retries(cib, 0).into_iter().flat_map(|retry| retry.clearings);
    clearings.map(|clearing| format!("{} on {}", clearing.resource, clearing.node)).collect()
}

#[test]
fn a_start_is_retried_only_if_it_has_failed_everywhere() {
    assert_eq!(cleared(&cluster(RETRIED, "", &UNIT_FAILED)), ["unit on n1", "unit on n2"]);
    assert!(cleared(&cluster(RETRIED, "", &UNIT_FAILED[..1])).is_empty());
}

#[test]
fn other_resources_and_other_failures_keep_their_bans() {
    assert!(cleared(&cluster("", "", &UNIT_FAILED)).is_empty());
    assert!(
        cleared(&cluster(RETRIED, "", &[("unit#stop_0", "n1"), ("unit#monitor_10000", "n2")])).is_empty()
    );
}

#[test]
fn a_service_that_the_cluster_would_not_start_is_left_alone() {
    for (name, value) in [("target-role", "Stopped"), ("is-managed", "false"), ("maintenance", "true")] {
        let mut cib = cluster(RETRIED, "", &UNIT_FAILED);
        let meta = rhapsody_ops::ids::find(&cib, "m").unwrap();
        nvpair::set(&mut cib, meta, name, value);
        assert!(cleared(&cib).is_empty(), "{name}");
    }
}

#[test]
fn the_ban_by_a_check_is_lifted_first_and_for_any_resource() {
    for meta in [RETRIED, ""] {
        assert_eq!(cleared(&cluster(meta, "", &[("check#start_0", "n1"), UNIT_FAILED[1]])), ["check on n1"]);
    }
}

#[test]
fn a_retry_does_not_move_another_resource() {
    let with_db = "<rsc_colocation id='w' rsc='shop' with-rsc='db' score='INFINITY'/>";
    let cib = cluster(RETRIED, with_db, &UNIT_FAILED);
    let view = crate::View::new(cib.clone(), 0);
    let node = view.instances().find(|instance| instance.id == "db").unwrap().node;
    assert_eq!(cleared(&cib), [format!("unit on {node}")]);
}

#[test]
fn the_delay_grows_with_the_outage_and_stays_below_a_minute() {
    assert_eq!([0, 100, 86_400].map(|seconds| delay(Duration::from_secs(seconds)).as_secs()), [10, 25, 45]);
}

#[test]
fn a_check_with_its_own_response_keeps_its_bans() {
    let mut cib = cluster("", "", &[("check#start_0", "n1"), ("check#start_0", "n2")]);
    assert_eq!(cleared(&cib).len(), 2);
    let check = rhapsody_ops::ids::find(&cib, "check").unwrap();
    let operations = cib.append(check, "operations");
    let monitor = cib.append(operations, "op");
    for (name, value) in [("id", "op"), ("name", "monitor"), ("interval", "10s"), ("on-fail", "stop")] {
        cib.set_attr(monitor, name, value);
    }
    assert!(cleared(&cib).is_empty());
}

#[test]
fn the_ban_by_a_check_is_lifted_before_the_last_node_has_stopped_the_service() {
    let mut cib = cluster("", "", &[("check#move_0", "n2")]);
    assert!(cleared(&cib).is_empty());
    crate::records::set(&mut cib, "n1", "standby", "on");
    assert_eq!(cleared(&cib), ["check on n2"]);
    assert!(plan::retries(&cib, 0)[0].is_of_checks);
}

#[test]
fn a_move_lifts_only_the_bans_by_checks_on_its_target() {
    let cib = cluster(RETRIED, "", &[("check#move_0", "n2"), ("unit#start_0", "n2")]);
    let has = |node, name: &str| {
        plan::cleared(&cib, &bans(&cib, "shop", node)).to_xml().contains(&format!("\"fail-count-{name}#"))
    };
    assert!(has("n1", "check") && !has("n2", "check") && has("n2", "unit"));
}
