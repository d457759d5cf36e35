//! Tests that an action waits only for its own family, or for a slot that it is sure to get.

use super::tests::{after, change};
use crate::testing::{ERROR, SUCCESS, SingleNode, action};
use crate::{Input, OpStatus};
use rhapsody_protocol::{Request, Response};
use rhapsody_transition::Action;

/// A node with one slot, and the primitives `a` to `d`. A constraint of `d` tests the attribute `ping`.
fn single(constraints: &str) -> SingleNode {
    let primitives =
        ["a", "b", "c", "d"].map(|id| format!("<primitive id='{id}' class='lsb' type='x'/>")).concat();
    SingleNode::new(&format!(
        "<crm_config><cluster_property_set id='s'><nvpair id='p' name='node-action-limit' value='1'/>\
         </cluster_property_set></crm_config><resources>{primitives}</resources><constraints>{constraints}\
         <rsc_location id='l' rsc='d'><rule id='r' score='1'>\
         <expression id='e' attribute='ping' operation='defined'/></rule></rsc_location></constraints>"
    ))
}

/// The operations that have begun since the last call.
fn begun(single: &mut SingleNode) -> String {
    let operations = single.executing.drain(..).map(|it| format!("{} {}", it.task, it.resource.id));
    operations.collect::<Vec<_>>().join(", ")
}

fn set_attribute(single: &mut SingleNode, name: &str) {
    let (name, value) = (name.to_owned(), Some(single.mono_ms.to_string()));
    single.handle(Input::Request {
        id: 1,
        request: Request::SetAttribute { node: None, name, value, dampen_ms: None },
    });
}

fn notify(id: u32, phase: &str, node: &str) -> Action {
    let params = format!("CRM_meta_notify_type={phase} CRM_meta_notify_promote_uname={node}");
    let priority = if phase == "post" { 1_000_000 } else { 0 };
    Action { key: format!("a_{phase}_notify_promote_0"), priority, ..action(id, "notify", "a", &params) }
}

fn promotion(node: &str) -> Vec<Action> {
    vec![
        notify(1, "pre", node),
        after(&[1], action(2, "promote", "a", "")),
        after(&[2], notify(3, "post", node)),
    ]
}

#[test]
fn an_earlier_start_keeps_its_slot_but_delays_no_stop() {
    let mut single = single("");
    single.run_transition(vec![action(1, "start", "a", "")]);
    begun(&mut single);
    let stop = after(&[2], action(3, "stop", "c", ""));
    single.run_transition(vec![
        action(1, "start", "b", ""),
        action(2, "notify", "c", ""),
        stop,
        action(4, "stop", "d", ""),
    ]);
    assert_eq!(single.finish_last(SUCCESS).task, "notify");
    assert_eq!(begun(&mut single), "stop c");
}

#[test]
fn the_stops_for_a_missing_ticket_have_no_limit() {
    let mut single = single("<rsc_ticket id='t' rsc='c' ticket='site'/>");
    single.run_transition(["a", "b", "c"].iter().zip(1..).map(|(id, n)| action(n, "stop", id, "")).collect());
    assert_eq!(begun(&mut single), "stop c");
    single.run_transition(["a", "d"].iter().zip(1..).map(|(id, n)| action(n, "stop", id, "")).collect());
    assert_eq!(begun(&mut single), "", "it counts against the limit of the others");

    let mut single = self::single("<rsc_ticket id='t' rsc='c' ticket='site'/>");
    single.run_transition(vec![action(1, "stop", "a", "")]);
    single.run_transition(vec![action(1, "stop", "a", ""), action(2, "stop", "c", "")]);
    assert_eq!(begun(&mut single), "stop a, stop c");
}

#[test]
fn only_a_service_that_has_failed_twice_within_ten_minutes_goes_last() {
    for (pause_ms, first) in [(60_000, "start b"), (700_000, "start a")] {
        let mut single = single("");
        for pause_ms in [pause_ms, 10_000] {
            single.run_transition(vec![action(1, "start", "a", ""), action(2, "start", "b", "")]);
            assert_eq!(single.finish_last(ERROR).resource.id, "a");
            single.advance(pause_ms);
        }
        single.run_transition(vec![action(1, "start", "a", ""), action(2, "start", "b", "")]);
        assert_eq!(begun(&mut single), first);
    }
}

#[test]
fn an_announcement_counts_while_each_transition_has_it_with_the_same_nodes() {
    for (between, last, expected) in [
        (promotion("n1"), "n1", "promote a"),
        (promotion("n1"), "n2", "notify a"),
        (vec![], "n1", "notify a"),
    ] {
        let mut single = single("");
        single.run_transition(promotion("n1"));
        let announcement = single.executing.pop().unwrap();
        single.run_transition(between);
        set_attribute(&mut single, "standby");
        single.finish(announcement.id, OpStatus::Done, SUCCESS);
        single.complete_schedule(promotion(last), None);
        assert_eq!(begun(&mut single), "", "the result is stale");
        single.complete_schedule(promotion(last), None);
        assert_eq!(begun(&mut single), expected);
    }
}

#[test]
fn an_announcement_does_not_outlast_its_view() {
    let mut single = single("");
    single.run_transition(promotion("n1"));
    set_attribute(&mut single, "standby");
    single.finish_last(SUCCESS);
    let mut single = single.crash(&[]);
    single.run_transition(promotion("n1"));
    assert_eq!(begun(&mut single), "notify a");
}

#[test]
fn an_owed_notification_holds_back_only_its_family() {
    let mut single = single("<rsc_order id='o' first='a' then='b'/>");
    single.run_transition(promotion("n1"));
    single.finish_last(SUCCESS);
    let promote = single.executing.pop().unwrap();
    let others = || vec![action(4, "stop", "b", ""), action(5, "stop", "c", "")];
    for _ in 0..2 {
        single.run_transition(promotion("n1").into_iter().chain(others()).collect());
    }
    assert_eq!(single.finish_last(SUCCESS).resource.id, "c");
    single.finish(promote.id, OpStatus::Done, SUCCESS);
    assert_eq!(single.finish_last(SUCCESS).params["CRM_meta_notify_type"], "post");
    single.advance(100);
    assert!(single.executing.is_empty() && single.schedule_request.is_some(), "{:?}", single.executing);
}

#[test]
fn an_attribute_that_nothing_reads_aborts_nothing() {
    for (name, goes_on) in [("load", true), ("ping", false), ("master-a", false)] {
        let mut single = single("");
        single.run_transition(vec![action(1, "start", "a", ""), after(&[1], action(2, "start", "b", ""))]);
        set_attribute(&mut single, name);
        single.finish_last(SUCCESS);
        assert_eq!(single.executing.len(), usize::from(goes_on), "{name}");
    }
}

/// Each run takes a second, and an agent changes this attribute meanwhile.
fn outpaced_by(name: &str, constraints: &str) -> SingleNode {
    let mut single = single(constraints);
    set_attribute(&mut single, "site-name");
    single.advance(1000);
    set_attribute(&mut single, name);
    single
}

#[test]
fn a_stale_result_holds_for_the_families_that_no_change_has_concerned() {
    for (name, constraints, expected) in [
        ("master-a", "", "stop b"),
        ("master-a", "<rsc_colocation id='k' rsc='b' with-rsc='a' score='1'/>", "stop c"),
        ("master-a", "<rsc_ticket id='t' rsc='a' ticket='site'/>", "stop a"),
        ("fail-count-a#monitor_1", "<rsc_ticket id='t' rsc='a' ticket='site'/>", "stop b"),
        ("maintenance", "", ""),
    ] {
        let mut single = outpaced_by(name, constraints);
        single.complete_schedule(
            ["a", "b", "c"].iter().zip(1..).map(|(id, n)| action(n, "stop", id, "")).collect(),
            None,
        );
        assert_eq!(begun(&mut single), expected, "{name} {constraints}");
    }
}

#[test]
fn clients_wait_for_one_run_of_an_outpaced_scheduler() {
    let mut single = outpaced_by("ping", "");
    single.complete_schedule(Vec::new(), None);
    single.replies.clear();
    set_attribute(&mut single, "ping");
    let delete = |cib: &mut crate::Cib| cib.primitive("c").into_iter().for_each(|c| cib.remove(c));
    assert!(change(&mut single, delete).is_none());
    single.complete_schedule(vec![action(1, "start", "d", "")], None);
    assert_eq!(begun(&mut single), "start d");
    assert!(matches!(single.replies[..], [Response::Done, Response::Applied { .. }]), "{:?}", single.replies);
}

#[test]
fn a_timer_does_not_wait_for_a_slow_start() {
    let mut single = single("");
    let expires_at = single.wall_ms as i64 / 1000 + 5;
    single.run_transition_until(vec![action(1, "start", "a", "")], Some(expires_at));
    single.advance(7000);
    assert!(single.schedule_request.is_some());
}
