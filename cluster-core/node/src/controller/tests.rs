//! Tests of the DC: transitions, configuration changes, shutdowns and cleanups.

use super::{Controller, Effect};
use crate::context::Emitted;
use crate::fixture::{Fixture, effects};
use crate::replica::entry::{Entry, Origin};
use crate::replica::status::NodeState;
use crate::testing::{ERROR, NOT_CONFIGURED, NOT_RUNNING, SUCCESS, SingleNode, action};
use crate::transition::ordering::order_shutdowns_after_probes;
use crate::{Cib, Input, OpStatus};
use rhapsody_protocol::{ConfigVersion, CoreError, Request, Response};
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};

const ONE_DUMMY: &str =
    "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></resources>";

/// Orders an action after those with these ids.
pub(super) fn after(inputs: &[u32], action: Action) -> Action {
    Action { inputs: inputs.iter().copied().map(ActionId).collect(), ..action }
}

fn shutdown(id: u32) -> Action {
    Action { kind: ActionKind::Cluster, resource: None, ..action(id, "do_shutdown", "a", "") }
}

fn is_dismissed(single: &SingleNode) -> bool {
    !single.cluster().status().nodes[&1].expected
}

/// Requests the change that `edit` makes to the configuration, and returns the response if it comes at once.
pub(super) fn change(single: &mut SingleNode, edit: impl Fn(&mut Cib)) -> Option<Response> {
    let old = single.node.configuration().clone();
    let mut new = old.clone();
    edit(&mut new);
    let version = old.version();
    let base = ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch };
    let patch = rhapsody_cib::patch::diff(&old, &new).unwrap();
    let request = Request::Apply { patch, base, force: false, user: None, groups: Vec::new() };
    single.handle(Input::Request { id: 77, request });
    single.advance(5);
    single.replies.pop()
}

/// Deletes the element with this id from the configuration.
fn delete(single: &mut SingleNode, id: &str) {
    let response = change(single, |cib| {
        let element = cib.descendants(cib.root()).find(|e| cib.attr(*e, "id") == Some(id));
        cib.remove(element.unwrap());
    });
    assert!(matches!(response, Some(Response::Applied { .. })), "{response:?}");
}

/// A node that has started a group of the resources `a`, `b` and `c`.
fn with_group(settings: &str) -> SingleNode {
    let members = ["a", "b", "c"].map(|id| format!("<primitive id='{id}' class='lsb' type='x'/>")).concat();
    let mut single = SingleNode::new(&format!(
        "<crm_config/><nodes/><resources><group id='g'>{settings}{members}</group></resources><constraints/>"
    ));
    for id in ["a", "b", "c"] {
        single.run_transition(vec![action(1, "start", id, "")]);
        single.finish_last(SUCCESS);
    }
    single
}

/// Finishes one operation of each resource, and checks that they run alone and in this order.
fn run_one_by_one(single: &mut SingleNode, ids: &[&str]) {
    for id in ids {
        assert_eq!(single.executing.len(), 1, "{id}");
        assert_eq!(single.finish_last(SUCCESS).resource.id, *id);
    }
}

#[test]
fn refresh_during_history_deletion_triggers_the_scheduler() {
    let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
    single.run_transition(vec![action(1, "start", "a", ""), action(2, "start", "b", "")]);
    single.finish_last(SUCCESS);
    single.finish_last(SUCCESS);
    let forget = after(&[1], action(2, "lrm_delete", "b", ""));
    single.run_transition(vec![action(1, "stop", "b", ""), forget]);
    let request = Request::Refresh { resource: Some("a".into()), node: None, strict: false };
    single.handle(Input::Request { id: 1, request });
    single.finish_last(SUCCESS);
    single.advance(100);
    assert!(single.schedule_request.is_some(), "the refreshed resource must be probed");
}

/// The clone was globally unique when the instance started, and has been made anonymous since.
#[test]
fn an_instance_is_stopped_under_the_name_it_was_started_with() {
    let mut single = SingleNode::new("<resources/>");
    let of_clone = |id, task: &str, name: &str| {
        let mut action = action(id, task, name, "");
        action.resource.as_mut().unwrap().long_id = Some("cx:0".into());
        action
    };
    single.run_transition(vec![action(1, "start", "cx:2", "")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![of_clone(1, "reload-agent", "cx")]);
    assert_eq!(single.finish_last(SUCCESS).resource.id, "cx:2");
    let start = after(&[1], of_clone(2, "start", "cx"));
    let monitor = after(&[2], of_clone(3, "monitor 10000", "cx"));
    single.run_transition(vec![of_clone(1, "stop", "cx"), start, monitor]);
    for (task, name) in [("stop", "cx:2"), ("start", "cx"), ("monitor", "cx")] {
        let operation = single.finish_last(SUCCESS);
        assert_eq!((operation.task.as_str(), operation.resource.id.as_str()), (task, name));
    }
    assert_eq!(single.history("cx:2_last_0").unwrap()["operation"], "stop");
}

/// Resources that were colocated with the deleted one, or lacked capacity beside it, may be able to run afterwards.
#[test]
fn planned_history_deletion_reschedules_without_abort() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "b", "")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![action(1, "stop", "b", "")]);
    single.finish_last(SUCCESS);
    let next = after(&[2], action(3, "start", "c", ""));
    single.run_transition(vec![action(1, "lrm_delete", "b", ""), action(2, "start", "a", ""), next]);
    single.finish_last(SUCCESS);
    single.advance(100);
    assert!(single.schedule_request.is_none());
    assert_eq!(single.finish_last(SUCCESS).resource.id, "c");
    single.advance(100);
    assert!(single.schedule_request.is_some());
}

/// With corrected parameters, the resource may start on the node where it failed.
#[test]
fn cleared_failure_triggers_the_scheduler() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "a", "")]);
    single.finish_last(NOT_CONFIGURED);
    single.advance(100);
    single.run_transition(vec![action(1, "clear_failcount", "a", "")]);
    single.advance(100);
    assert!(single.schedule_request.is_some());
    single.run_transition(vec![action(1, "clear_failcount", "a", "")]);
    single.advance(100);
    assert!(single.schedule_request.is_none(), "no failure was left to clear");
}

#[test]
fn invalid_change_is_refused() {
    let mut single = SingleNode::new("<resources><primitive id='a' class='lsb' type='x'/></resources>");
    let add = |id: &'static str, name: &'static str| {
        move |cib: &mut Cib| {
            let resources = cib.resources().unwrap();
            let e = cib.append(resources, name);
            [("id", id), ("class", "lsb"), ("type", "x")].iter().for_each(|(n, v)| cib.set_attr(e, n, v));
        }
    };
    // A duplicate id, and an unknown element.
    for (id, name) in [("a", "primitive"), ("b", "primitiv")] {
        let response = change(&mut single, add(id, name));
        assert!(matches!(response, Some(Response::Error(CoreError::Invalid { .. }))), "{response:?}");
    }
    let response = change(&mut single, add("b", "primitive"));
    assert!(matches!(response, Some(Response::Applied { .. })), "{response:?}");
}

#[test]
fn a_change_cannot_remove_a_member_from_the_node_list() {
    let mut single =
        SingleNode::new("<nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources/>");
    let response = change(&mut single, |cib| {
        let nodes = cib.nodes().unwrap();
        for node in cib.children(nodes).collect::<Vec<_>>() {
            cib.remove(node);
        }
    });
    assert!(matches!(response, Some(Response::Applied { .. })), "{response:?}");
    let xml = single.node.configuration().to_xml();
    assert!(xml.contains("uname=\"n1\"") && !xml.contains("uname=\"n2\""), "{xml}");
}

#[test]
fn shutdown_waits_briefly_for_other_operations() {
    for (notify_ends, wait_ms) in [(true, 10), (false, 6000)] {
        let mut single = SingleNode::new("<resources/>");
        single.handle(Input::Request { id: 1, request: Request::Stop });
        single.run_transition(vec![shutdown(2), action(1, "notify", "a", "")]);
        single.advance(100);
        assert!(!is_dismissed(&single));
        if notify_ends {
            single.finish_last(SUCCESS);
        }
        single.advance(wait_ms);
        assert!(is_dismissed(&single), "the notification ended: {notify_ends}");
    }
}

#[test]
fn shutdown_waits_for_a_pending_stop_despite_refresh() {
    let mut single = SingleNode::new(ONE_DUMMY);
    single.run_transition(vec![action(1, "start", "a", "")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![action(1, "stop", "a", "")]);
    single.handle(Input::Request {
        id: 1,
        request: Request::Refresh { resource: None, node: None, strict: false },
    });
    single.advance(2000);
    single.run_transition(vec![shutdown(2)]);
    single.advance(15_000);
    assert!(!is_dismissed(&single), "the stop is under way");
    assert_eq!(single.history("a_last_0").unwrap()["operation"], "stop");
    single.finish_last(SUCCESS);
    single.handle(Input::Request { id: 2, request: Request::Stop });
    single.run_transition(vec![shutdown(2)]);
    single.advance(100);
    assert!(is_dismissed(&single));
}

#[test]
fn shutdown_waits_for_probes_unless_they_need_unfencing() {
    for (task, node, waits) in [("notify", "n2", true), ("stonith", "n1", false)] {
        let first = Action { node: Some(node.to_owned()), ..action(1, task, "b", "") };
        let probe = after(&[1], action(2, "monitor", "a", ""));
        let probe_id = probe.id;
        let mut transition = Transition { actions: vec![first, probe, shutdown(3)], ..Default::default() };
        order_shutdowns_after_probes(&mut transition);
        assert_eq!(transition.actions[2].inputs.contains(&probe_id), waits);
    }
}

/// An administrator disables the resource, and enables it again while it is stopping.
#[test]
fn stopping_resource_is_not_monitored() {
    let mut single = SingleNode::new(ONE_DUMMY);
    single.run_transition(vec![action(1, "start", "a", "")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![action(1, "stop", "a", "")]);
    // The scheduler considers the resource running until the stop has ended.
    single.run_transition(vec![action(1, "monitor 10000", "a", "")]);
    single.finish_last(SUCCESS);
    assert!(single.executing.is_empty(), "{:?}", single.executing);
    single.advance(10);
    assert!(single.schedule_request.is_some(), "the stop has ended");
}

/// Without quorum, the node cannot add itself to the configuration.
#[test]
fn scheduler_sees_a_member_that_never_had_quorum() {
    let fixture = Fixture::new("", &[1]);
    let input = fixture.controller_reads().scheduler_input(None).write().to_xml();
    assert!(input.contains(r#"<node id="1" uname="n1"/>"#), "{input}");
    assert!(!fixture.cluster().cib().to_xml().contains("<node "), "the CIB itself is unchanged");
}

#[test]
fn a_listed_node_gets_the_id_from_corosync_conf() {
    let remote = r#"<node id="r" uname="r" type="remote"/>"#;
    let single = SingleNode::new(&format!(r#"<nodes><node id="7" uname="n1"/>{remote}</nodes>"#));
    let xml = single.node.configuration().to_xml();
    let nodes = format!(r#"<nodes><node id="1" uname="n1"/>{remote}</nodes>"#);
    assert!(xml.contains(&nodes), "{xml}");
}

#[test]
fn failure_expiry_triggers_the_scheduler() {
    let mut single = SingleNode::new("<resources/>");
    let expires_at = single.wall_ms as i64 / 1000 + 7;
    single.run_transition_until(vec![], Some(expires_at));
    single.advance(5000);
    assert!(single.schedule_request.is_none());
    single.advance(3000);
    let now = single.schedule_request.as_ref().map(|request| request.now_s);
    assert!(now.is_some_and(|now| now >= 1_700_000_007), "{now:?}");
}

#[test]
fn deleted_resource_is_probed_after_cleanup() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "gone", "address=1")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![action(1, "stop", "gone", "")]);
    single.finish_last(ERROR);
    let cleanup =
        Request::Cleanup { resource: None, node: None, operation: None, interval_ms: None, strict: false };
    single.handle(Input::Request { id: 1, request: cleanup });
    let probe = single.finish_last(SUCCESS);
    assert_eq!((probe.task.as_str(), probe.params["address"].as_str()), ("monitor", "1"));
    assert!(single.history("gone_last_0").is_some_and(|op| op["rc-code"] == "0"), "the scheduler stops it");
}

#[test]
fn keep_stopped_is_visible_only_to_the_scheduler() {
    let mut single = SingleNode::new("<resources><group id='g'><primitive id='a'/></group></resources>");
    let stopped = |cib: &Cib| cib.to_xml().contains("id=\"g-removal-target-role\" name=\"target-role\"");
    let keep = Request::KeepStopped { resources: vec!["g".into()], for_ms: 1000, holder: 1 };
    single.handle(Input::Request { id: 1, request: keep });
    single.advance(10);
    assert!(single.schedule_request.as_ref().is_some_and(|request| stopped(&request.cib)));
    assert!(!stopped(&single.node.cib()));
    let another_ends = Request::KeepStopped { resources: vec!["g".into()], for_ms: 0, holder: 2 };
    single.handle(Input::Request { id: 2, request: another_ends });
    let cib = single.node.to_plan_for().write();
    assert!(stopped(&cib), "the first holder's lease is still valid");
    single.run_transition(vec![]);
    single.advance(1000);
    assert!(
        single.schedule_request.as_ref().is_some_and(|request| !stopped(&request.cib)),
        "all leases have expired"
    );
}

#[test]
fn detach_waits_for_running_operations() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "a", "")]);
    single.handle(Input::Request { id: 1, request: Request::Detach });
    single.advance(100);
    assert!(single.replies.is_empty(), "a start is under way");
    let a = single.history("a_last_0").unwrap();
    assert_eq!(a["operation"], "start", "the history is kept: {a:?}");
    let cib = single.node.cib().to_xml();
    assert!(!cib.contains("#away"), "the node's state is not known yet: {cib}");
    single.finish_last(SUCCESS);
    single.advance(10);
    assert!(
        matches!(single.replies[..], [Response::Done]) && single.node.deadline().is_none(),
        "the node has exited"
    );
}

#[test]
fn refresh_keeps_the_history_of_an_absent_node() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "a", "")]);
    single.finish_last(SUCCESS);
    let absent = NodeState { member: false, ..single.cluster().status().nodes[&1].clone() };
    single.status_mut().nodes.insert(2, absent);
    let request = Request::Refresh { resource: None, node: None, strict: false };
    single.handle(Input::Request { id: 1, request });
    let has_history = |id: u32| single.cluster().status().nodes[&id].resources.contains_key("a");
    assert!(has_history(2) && !has_history(1));
}

/// An address depends on a database that is slow to start, and the configuration is changed meanwhile.
#[test]
fn dependent_stop_waits_for_a_slow_start() {
    let mut single = SingleNode::new("<resources/>");
    single.run_transition(vec![action(1, "start", "address", "")]);
    single.finish_last(SUCCESS);
    single.run_transition(vec![action(1, "start", "database", "")]);
    let slow = single.executing.pop().unwrap();
    single.run_transition(vec![
        action(1, "start", "database", ""),
        action(2, "stop", "address", ""),
        after(&[1, 2], action(3, "start", "address", "")),
        action(4, "start", "another", ""),
    ]);
    assert_eq!(single.finish_last(SUCCESS).resource.id, "another");
    single.advance(5000);
    assert!(single.executing.is_empty(), "{:?}", single.executing);
    single.finish(slow.id, OpStatus::Done, SUCCESS);
    assert_eq!(
        (single.executing[0].resource.id.as_str(), single.executing[0].task.as_str()),
        ("address", "stop")
    );
}

/// The single node is both source and target of the migration. Only its role as the target matters here.
#[test]
fn migrated_resource_keeps_its_start_parameters() {
    let mut single = SingleNode::new("<resources/>");
    let endpoints = "CRM_meta_migrate_source=n1 CRM_meta_migrate_target=n1";
    single.run_transition(vec![action(1, "migrate_to", "vm", &format!("config=old {endpoints}"))]);
    single.finish_last(SUCCESS);
    assert_eq!(single.node.own_attribute("#arriving-vm"), Some("n1"));
    for task in ["migrate_from", "stop"] {
        single.run_transition(vec![action(1, task, "vm", &format!("config=new {endpoints}"))]);
        assert_eq!(single.finish_last(SUCCESS).params["config"], "old", "{task}");
        assert_eq!(single.node.own_attribute("#arriving-vm"), None);
    }
}

/// The move of a group is rolled back while its first member is being stopped.
#[test]
fn unplanned_operation_blocks_the_transition() {
    for (under_way, planned) in
        [("stop", action(1, "start", "second", "")), ("migrate_from", action(1, "notify", "first", ""))]
    {
        let mut single = SingleNode::new("<resources/>");
        single.run_transition(vec![action(1, under_way, "first", "")]);
        single.run_transition(vec![planned]);
        assert_eq!(single.finish_last(SUCCESS).task, under_way);
        assert!(
            single.executing.is_empty() && single.schedule_request.is_some(),
            "{under_way}: the scheduler is called again"
        );
    }
}

/// The changes of all clients pass through this check.
#[test]
fn a_change_may_keep_or_remove_an_unsafe_property_but_not_add_one() {
    let mut single = SingleNode::new(
        "<crm_config><cluster_property_set id='cib-bootstrap-options'>\
         <nvpair id='w' name='stonith-watchdog-timeout' value='10s'/>\
         </cluster_property_set></crm_config><resources/>",
    );
    for (name, value, is_accepted) in [
        ("batch-limit", "3", true),
        ("have-watchdog", "true", false),
        ("stonith-watchdog-timeout", "20s", false),
        ("stonith-watchdog-timeout", "", true),
        ("stonith-watchdog-timeout", "10s", false),
    ] {
        let before = single.node.configuration().clone();
        let mut next = before.clone();
        let set = next.child(next.crm_config().unwrap(), "cluster_property_set").unwrap();
        rhapsody_cib::nvpair::set_or_remove(&mut next, set, name, value);
        let patch = rhapsody_cib::patch::diff(&before, &next).unwrap();
        let base = ConfigVersion { admin_epoch: 0, epoch: before.version().epoch };
        let request = Request::Apply { patch, base, force: true, user: None, groups: Vec::new() };
        single.handle(Input::Request { id: 1, request });
        single.advance(100);
        match single.replies.pop() {
            Some(Response::Applied { .. }) => assert!(is_accepted, "{name}={value}"),
            Some(Response::Error(CoreError::Refused { text })) => {
                assert!(!is_accepted && text.contains(name), "{text}")
            }
            other => panic!("{name}={value}: {other:?}"),
        }
    }
}

#[test]
fn the_node_applies_the_rules_of_cluster_properties() {
    for (end, is_in_effect) in [("2001-01-01", false), ("2999-01-01", true)] {
        let single = SingleNode::new(&format!(
            "<crm_config><cluster_property_set id='s'><rule id='r' score='0'>\
             <date_expression id='d' operation='lt' end='{end}'/></rule>\
             <nvpair id='q' name='no-quorum-policy' value='ignore'/>\
             </cluster_property_set></crm_config><resources/>"
        ));
        assert_eq!(single.cluster().ignores_quorum(), is_in_effect);
    }
}

#[test]
fn ticket_change_is_acknowledged_once_all_members_confirm_it() {
    let (fixture, mut controller) = (Fixture::new("", &[1, 2, 3]), Controller::default());
    let mut cx = fixture.context(fixture.controller_reads());
    let request = Request::SetTicket { ticket: "T".into(), values: None };
    controller.handle_request(&mut cx, Origin { node: 2, request: 7 }, request, None);
    let Some(Emitted::Effect(Effect::SequenceConfirmed(entry, awaiting))) = cx.into_emitted().pop() else {
        panic!("it is not sequenced")
    };
    assert!(matches!(entry, Entry::Ticket { .. }));
    let cx = &mut fixture.context(fixture.controller_reads());
    controller.request_receipts(cx, entry, awaiting);
    for member in [2, 3] {
        assert!(effects(cx).is_empty());
        controller.handle_receipt(cx, member, cx.view_id().unwrap(), 1);
        controller.tick_tickets(cx);
    }
    assert!(matches!(effects(cx)[..], [Effect::Respond(Origin { request: 7, .. }, Response::Done)]));
    assert_eq!(controller.check_invariants(cx), Ok(()));
}

#[test]
fn deleted_group_stops_in_order_and_not_past_a_failed_stop() {
    let mut single = with_group("");
    delete(&mut single, "g");
    let mut single = single.crash(&[]);
    single.run_transition(vec![
        action(1, "stop", "a", ""),
        action(2, "stop", "b", ""),
        action(3, "stop", "c", ""),
    ]);
    run_one_by_one(&mut single, &["c"]);
    assert_eq!(single.finish_last(ERROR).resource.id, "b");
    single.run_transition(vec![action(1, "stop", "a", "")]);
    assert!(single.executing.is_empty());
}

#[test]
fn renamed_resource_stops_after_its_dependents_and_before_its_probe() {
    let mut single = with_group("");
    delete(&mut single, "b");
    let probe = action(1, "monitor", "new", "");
    let dependent = after(&[1], action(2, "stop", "c", ""));
    single.run_transition(vec![probe, dependent, action(3, "stop", "b", "")]);
    run_one_by_one(&mut single, &["c", "b", "new"]);
}

#[test]
fn a_stop_that_a_deleted_resource_does_not_need_still_waits_for_a_probe() {
    let mut single = with_group("");
    delete(&mut single, "b");
    let probe = action(1, "monitor", "new", "");
    single.run_transition(vec![
        probe,
        after(&[1], action(2, "stop", "other", "")),
        action(3, "stop", "b", ""),
    ]);
    run_one_by_one(&mut single, &["b", "new", "other"]);
}

#[test]
fn stopped_resources_are_probed_when_maintenance_ends() {
    let mut single = with_group(
        "<meta_attributes id='m'><nvpair id='n' name='maintenance' value='true'/></meta_attributes>",
    );
    for (task, id, rc) in
        [("monitor 10000", "c", NOT_RUNNING), ("stop", "c", SUCCESS), ("stop", "b", SUCCESS)]
    {
        single.run_transition(vec![action(1, task, id, "")]);
        single.finish_last(rc);
    }
    delete(&mut single, "m");
    assert!(single.history("a_last_0").is_some() && single.history("b_last_0").is_none());
    assert_eq!(single.finish_last(NOT_RUNNING).resource.id, "c");
    assert!(single.history("c_last_failure_0").is_some());
}

#[test]
fn an_overdue_operation_runs_once() {
    for task in ["stop", "notify"] {
        let mut single = with_group("");
        let late = action(1, task, "c", "");
        let next = after(&[1], action(2, "stop", "b", ""));
        single.run_transition(vec![late.clone()]);
        single.advance(60_000);
        single.run_transition(vec![late, next]);
        run_one_by_one(&mut single, &["c", "b"]);
    }
}

#[test]
fn a_stop_behind_a_blocking_failure_is_not_run() {
    for (on_fail, stops) in [("block", 0), ("restart", 1)] {
        let mut single = with_group("");
        single.run_transition(vec![action(1, "monitor 10000", "c", &format!("CRM_meta_on_fail={on_fail}"))]);
        single.finish_last(SUCCESS);
        single.advance(10_000);
        single.run_transition(vec![action(1, "stop", "c", "")]);
        assert_eq!(single.finish_last(ERROR).task, "monitor");
        assert_eq!(single.executing.len(), stops);
    }
}

/// The order reaches a node that has just stopped the resource, for example for want of quorum.
#[test]
fn a_reload_that_crosses_a_local_stop_does_not_count_as_a_start() {
    for task in ["reload-agent", "promote"] {
        let mut single = with_group("");
        single.run_transition(vec![action(1, "stop", "c", "")]);
        single.finish_last(SUCCESS);
        single.run_transition(vec![action(1, task, "c", "")]);
        assert!(single.executing.is_empty(), "{task}");
        assert_eq!(single.history("c_last_0").unwrap()["operation"], "stop", "{task}");
    }
}
