//! Tests of a delegate's use of a device: queries, retries and the action limit.

use super::Fencer;
use crate::context::Emitted;
use crate::fencing::wire::{self, End};
use crate::fixture::Fixture;
use crate::replica::entry::{Entry, Origin};
use crate::testing::{SingleNode, action};
use crate::wire::Message;
use crate::{FenceResult, Input};
use rhapsody_protocol::{FenceAction, Request, Response};
use rhapsody_transition::{ActionId, ActionKind};

/// Makes the device cover every node, so that no `list` or `status` precedes the action.
const COVERS_ALL: (&str, &str) = ("pcmk_host_check", "none");

/// A node with one device, whose agent offers `actions`.
fn with_device(params: &[(&str, &str)], actions: &[&str]) -> SingleNode {
    let mut single = awaiting_metadata(params);
    return_metadata(&mut single, actions);
    single
}

fn awaiting_metadata(params: &[(&str, &str)]) -> SingleNode {
    let nvpair =
        |(name, value): &(&str, &str)| format!("<nvpair id='f-{name}' name='{name}' value='{value}'/>");
    let params: String = params.iter().map(nvpair).collect();
    SingleNode::new(&format!(
        "<crm_config/><nodes><node id='1' uname='n1'/></nodes>\
         <resources><primitive id='f' class='stonith' type='fence_x'>\
         <instance_attributes id='f-i'>{params}</instance_attributes></primitive></resources><constraints/>"
    ))
}

fn return_metadata(single: &mut SingleNode, actions: &[&str]) {
    let actions: String = actions.iter().map(|name| format!("<action name='{name}'/>")).collect();
    assert_eq!(calls(single), ["metadata"]);
    finish_agent(single, ok(&format!("<resource-agent><actions>{actions}</actions></resource-agent>")));
}

/// The actions of the agents that are running, oldest first.
fn calls(single: &SingleNode) -> Vec<&str> {
    single.fences.iter().map(|request| request.action.as_str()).collect()
}

/// Ends the oldest running agent with this result.
fn finish_agent(single: &mut SingleNode, result: FenceResult) {
    let id = single.fences.remove(0).id;
    single.handle(Input::Fenced { id, result });
}

fn ok(stdout: &str) -> FenceResult {
    FenceResult::Ok { stdout: stdout.to_owned() }
}

fn busy() -> FenceResult {
    FenceResult::Failed { rc: 1, reason: "busy".to_owned() }
}

/// Requests the action on n1, as a client.
fn fence(single: &mut SingleNode, action: FenceAction) {
    const FIRST_REQUEST_ID: u64 = 900;
    let id = FIRST_REQUEST_ID + single.fences.len() as u64;
    single.handle(Input::Request { id, request: Request::Fence { node: "n1".into(), action } });
}

#[test]
fn slow_metadata_is_requested_again_and_delays_no_call() {
    let mut single = awaiting_metadata(&[COVERS_ALL]);
    let first_timeout_ms = single.fences[0].timeout_ms;
    finish_agent(&mut single, FenceResult::Timeout);
    fence(&mut single, FenceAction::On);
    assert_eq!(calls(&single), ["metadata", "on"]);
    assert!(single.fences[0].timeout_ms > 10 * first_timeout_ms);
    finish_agent(&mut single, FenceResult::Timeout);
    assert_eq!(calls(&single), ["on"]);
}

#[test]
fn busy_device_is_retried_after_a_second() {
    let mut single = with_device(&[COVERS_ALL], &["on", "off", "reboot"]);
    fence(&mut single, FenceAction::On);
    assert_eq!(calls(&single), ["on"]);
    finish_agent(&mut single, busy());
    assert!(calls(&single).is_empty(), "not at once");
    single.advance(1000);
    assert_eq!(calls(&single), ["on"]);
    finish_agent(&mut single, busy());
    single.advance(5000);
    assert!(calls(&single).is_empty(), "two attempts, as in Pacemaker");
    assert!(matches!(single.replies[..], [Response::Error(_)]), "{:?}", single.replies);
}

#[test]
fn a_slow_failure_is_not_tried_again() {
    let mut single = with_device(&[COVERS_ALL, ("pcmk_on_timeout", "10s")], &["on"]);
    fence(&mut single, FenceAction::On);
    assert_eq!(single.fences[0].timeout_ms, 10_000);
    single.advance(7500);
    finish_agent(&mut single, busy());
    single.advance(3000);
    assert!(calls(&single).is_empty() && single.replies.len() == 1);
}

#[test]
fn device_obeys_its_action_limit() {
    for (limit, running) in [("1", &["on"][..]), ("2", &["on", "off"])] {
        let params = [COVERS_ALL, ("pcmk_action_limit", limit)];
        let mut single = with_device(&params, &["on", "off"]);
        fence(&mut single, FenceAction::On);
        fence(&mut single, FenceAction::Off);
        assert_eq!(calls(&single), running);
        finish_agent(&mut single, ok(""));
        assert_eq!(calls(&single), ["off"]);
    }
}

#[test]
fn a_device_is_not_used_for_a_target_that_it_does_not_list() {
    let mut single = with_device(&[], &["on", "list", "status"]);
    fence(&mut single, FenceAction::On);
    assert_eq!(calls(&single), ["list"]);
    finish_agent(&mut single, ok("n2,\nn3,\n"));
    assert!(calls(&single).is_empty());
    assert!(matches!(single.replies[..], [Response::Error(_)]), "{:?}", single.replies);
}

#[test]
fn status_decides_whether_the_device_covers_the_target_if_list_fails() {
    let mut single = with_device(&[("pcmk_list_retries", "1")], &["on", "list", "status"]);
    fence(&mut single, FenceAction::On);
    finish_agent(&mut single, busy());
    assert_eq!(calls(&single), ["status"]);
    // Exit code 2 means "off", which shows as well as "on" that the device knows the target.
    finish_agent(&mut single, FenceResult::Failed { rc: 2, reason: String::new() });
    assert_eq!(calls(&single), ["on"]);
    finish_agent(&mut single, ok(""));
    assert!(matches!(single.replies[..], [Response::Done]));
}

#[test]
fn an_agent_without_reboot_switches_off() {
    let mut single = with_device(&[COVERS_ALL], &["on", "off"]);
    fence(&mut single, FenceAction::Reboot);
    assert_eq!(calls(&single), ["off"]);
}

/// The target is a remote node, or is not in corosync.conf. The actions that depend on its fencing still run.
#[test]
fn node_outside_the_nodelist_can_be_fenced() {
    let mut single = with_device(&[COVERS_ALL], &["on", "off", "reboot"]);
    let mut stonith = action(1, "stonith", "r9", "CRM_meta_stonith_action=off");
    stonith.kind = ActionKind::Cluster;
    stonith.node = Some("r9".into());
    stonith.resource = None;
    let mut start = action(2, "start", "d", "");
    start.inputs = vec![ActionId(1)];
    single.run_transition(vec![stonith, start]);
    assert_eq!(calls(&single), ["off"]);
    assert!(single.executing.is_empty());
    finish_agent(&mut single, ok(""));
    assert_eq!(single.executing.len(), 1);
}

#[test]
fn device_is_retried_as_configured() {
    let mut single = with_device(&[COVERS_ALL, ("pcmk_off_retries", "4")], &["off"]);
    fence(&mut single, FenceAction::Off);
    for _ in 0..4 {
        assert_eq!(calls(&single), ["off"]);
        finish_agent(&mut single, busy());
        single.advance(1000);
    }
    assert!(calls(&single).is_empty() && single.replies.len() == 1);
}

#[test]
fn password_in_a_device_error_is_scrubbed() {
    let params = [COVERS_ALL, ("pcmk_off_retries", "1"), ("passwd", "tiger")];
    let mut single = with_device(&params, &["on", "off", "reboot"]);
    fence(&mut single, FenceAction::Off);
    finish_agent(&mut single, FenceResult::Failed { rc: 1, reason: "no login with tiger".to_owned() });
    let replies = format!("{:?}", single.replies);
    assert!(replies.contains("no login with ****"), "{replies}");
}

#[test]
fn names_in_a_list_match_in_any_case() {
    let mut single = with_device(&[], &["on", "list"]);
    fence(&mut single, FenceAction::On);
    finish_agent(&mut single, ok("other,\nN1,\n"));
    assert_eq!(calls(&single), ["on"]);
}

#[test]
fn list_and_status_are_retried_as_configured() {
    for (check, retries, action) in
        [("dynamic-list", "pcmk_list_retries", "list"), ("status", "pcmk_status_retries", "status")]
    {
        for succeeds in [true, false] {
            let mut single = with_device(&[("pcmk_host_check", check), (retries, "3")], &["on", action]);
            fence(&mut single, FenceAction::On);
            for _ in 0..2 {
                assert_eq!(calls(&single), [action]);
                finish_agent(&mut single, busy());
                assert!(calls(&single).is_empty() && single.replies.is_empty());
                single.advance(1000);
            }
            finish_agent(&mut single, if succeeds { ok("n1,\n") } else { busy() });
            single.advance(1000);
            assert_eq!(calls(&single) == ["on"], succeeds, "{action}");
            assert_eq!(single.replies.is_empty(), succeeds, "{action}");
        }
    }
}

#[test]
fn monitors_count_in_the_action_limit() {
    for (limit, must_wait) in [("1", true), ("2", false)] {
        let mut single = with_device(&[("pcmk_action_limit", limit)], &["on", "list"]);
        let mut monitor = action(1, "monitor 3000", "f", "");
        monitor.resource.as_mut().unwrap().class = "stonith".into();
        single.run_transition(vec![monitor]);
        fence(&mut single, FenceAction::On);
        assert_eq!(single.executing.len(), 1);
        assert_eq!(calls(&single).is_empty(), must_wait, "`list` beside the monitor, limit {limit}");
        single.finish_last(0);
        assert_eq!(calls(&single), ["list"]);
        finish_agent(&mut single, ok("n1,\n"));
        single.advance(4000);
        assert_eq!(calls(&single), ["on"]);
        assert_eq!(single.executing.is_empty(), must_wait, "the next monitor beside `on`, limit {limit}");
        finish_agent(&mut single, ok(""));
        assert_eq!(single.executing.len(), 1);
    }
}

#[test]
fn only_a_successful_off_or_reboot_confirms_fencing() {
    let configuration = "<resources><primitive id='f' class='stonith' type='fence_x'/></resources>\
        <constraints><rsc_location rsc='f' node='n1' score='-INFINITY'/></constraints>";
    for (action, end, is_fenced) in [
        (wire::FenceAction::Off, End::Done, true),
        (wire::FenceAction::On, End::Done, false),
        (wire::FenceAction::Reboot, End::Failed("busy".into()), false),
    ] {
        let (fixture, mut fencer) = (Fixture::new(configuration, &[1, 2]), Fencer::default());
        let cx = &mut fixture.context(fixture.fencer_reads());
        fencer.handle_request(cx, Origin { node: 1, request: 1 }, "n3", action);
        fencer.advance(cx);
        let Some(Emitted::Send(2, message)) = cx.emitted().last() else { panic!("n2 is not the delegate") };
        let Message::FenceCall(call) = *message.clone() else { panic!("{message:?}") };
        fencer.handle_fence_end(cx, 2, call.id, end);
        let confirms = |item: &_| matches!(item, Emitted::Submit(Entry::Fenced { node: 3, .. }));
        assert_eq!(cx.emitted().iter().any(confirms), is_fenced);
        assert_eq!(fencer.check_invariants(), Ok(()));
    }
}
