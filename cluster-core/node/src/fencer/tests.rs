//! How a member uses a device: what it is asked first, when again, and how much at once.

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

/// A node with one device, whose agent offers `actions`.
fn with_device(params: &[(&str, &str)], actions: &[&str]) -> SingleNode {
    let mut one = awaiting_metadata(params);
    describe(&mut one, actions);
    one
}

fn awaiting_metadata(params: &[(&str, &str)]) -> SingleNode {
    let pair =
        |(name, value): &(&str, &str)| format!("<nvpair id='f-{name}' name='{name}' value='{value}'/>");
    let params: String = params.iter().map(pair).collect();
    SingleNode::new(&format!(
        "<crm_config/><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='f' class='stonith' type='fence_x'>\
         <instance_attributes id='f-i'>{params}</instance_attributes></primitive></resources><constraints/>"
    ))
}

fn describe(one: &mut SingleNode, actions: &[&str]) {
    let actions: String = actions.iter().map(|name| format!("<action name='{name}'/>")).collect();
    assert_eq!(calls(one), ["metadata"]);
    answer(one, ok(&format!("<resource-agent><actions>{actions}</actions></resource-agent>")));
}

fn calls(one: &SingleNode) -> Vec<&str> {
    one.fences.iter().map(|request| request.action.as_str()).collect()
}

/// The agent that was called first ends.
fn answer(one: &mut SingleNode, result: FenceResult) {
    let id = one.fences.remove(0).id;
    one.give(Input::Fenced { id, result });
}

fn ok(stdout: &str) -> FenceResult {
    FenceResult::Ok { stdout: stdout.to_owned() }
}

fn no() -> FenceResult {
    FenceResult::Failed { rc: 1, reason: "busy".to_owned() }
}

fn fence(one: &mut SingleNode, action: FenceAction) {
    one.give(Input::Request {
        id: 900 + one.fences.len() as u64,
        request: Request::Fence { node: "n1".into(), action },
    });
}

#[test]
fn slow_metadata_is_requested_again_and_delays_no_call() {
    let mut one = awaiting_metadata(&[("pcmk_host_check", "none")]);
    let first_timeout_ms = one.fences[0].timeout_ms;
    answer(&mut one, FenceResult::Timeout);
    fence(&mut one, FenceAction::On);
    assert_eq!(calls(&one), ["metadata", "on"]);
    assert!(one.fences[0].timeout_ms > 10 * first_timeout_ms);
    answer(&mut one, FenceResult::Timeout);
    assert_eq!(calls(&one), ["on"]);
}

#[test]
fn busy_device_is_retried_after_a_second() {
    let mut one = with_device(&[("pcmk_host_check", "none")], &["on", "off", "reboot"]);
    fence(&mut one, FenceAction::On);
    assert_eq!(calls(&one), ["on"]);
    answer(&mut one, no());
    assert!(calls(&one).is_empty(), "not at once");
    one.pass(1000);
    assert_eq!(calls(&one), ["on"]);
    answer(&mut one, no());
    one.pass(5000);
    assert!(calls(&one).is_empty(), "twice, as with Pacemaker");
    assert!(matches!(one.replies[..], [Response::Error(_)]), "{:?}", one.replies);
}

#[test]
fn a_slow_failure_is_not_tried_again() {
    let mut one = with_device(&[("pcmk_host_check", "none"), ("pcmk_on_timeout", "10s")], &["on"]);
    fence(&mut one, FenceAction::On);
    assert_eq!(one.fences[0].timeout_ms, 10_000);
    one.pass(7500);
    answer(&mut one, no());
    one.pass(3000);
    assert!(calls(&one).is_empty() && one.replies.len() == 1);
}

#[test]
fn device_obeys_its_action_limit() {
    for (limit, want) in [("1", &["on"][..]), ("2", &["on", "off"])] {
        let params = [("pcmk_host_check", "none"), ("pcmk_action_limit", limit)];
        let mut one = with_device(&params, &["on", "off"]);
        fence(&mut one, FenceAction::On);
        fence(&mut one, FenceAction::Off);
        assert_eq!(calls(&one), want);
        answer(&mut one, ok(""));
        assert_eq!(calls(&one), ["off"]);
    }
}

#[test]
fn the_device_is_asked_about_its_machines() {
    let actions = ["on", "list", "status"];
    let mut one = with_device(&[], &actions);
    fence(&mut one, FenceAction::On);
    assert_eq!(calls(&one), ["list"]);
    answer(&mut one, ok("n2,\nn3,\n"));
    assert!(calls(&one).is_empty() && matches!(one.replies[..], [Response::Error(_)]), "it is none of them");
    // Where there is no list its status tells, on or off.
    let mut one = with_device(&[("pcmk_list_retries", "1")], &actions);
    fence(&mut one, FenceAction::On);
    answer(&mut one, no());
    assert_eq!(calls(&one), ["status"]);
    answer(&mut one, FenceResult::Failed { rc: 2, reason: String::new() });
    assert_eq!(calls(&one), ["on"]);
    answer(&mut one, ok(""));
    assert!(matches!(one.replies[..], [Response::Done]));
}

#[test]
fn an_agent_without_reboot_switches_off() {
    let mut one = with_device(&[("pcmk_host_check", "none")], &["on", "off"]);
    fence(&mut one, FenceAction::Reboot);
    assert_eq!(calls(&one), ["off"]);
}

/// A remote node, or one that corosync.conf does not know: what waits for its fencing goes on.
#[test]
fn node_outside_the_nodelist_can_be_fenced() {
    let mut one = with_device(&[("pcmk_host_check", "none")], &["on", "off", "reboot"]);
    let mut stonith = action(1, "stonith", "r9", "CRM_meta_stonith_action=off");
    (stonith.kind, stonith.node, stonith.resource) = (ActionKind::Cluster, Some("r9".into()), None);
    let mut start = action(2, "start", "d", "");
    start.inputs = vec![ActionId(1)];
    one.plan(vec![stonith, start]);
    assert_eq!(calls(&one), ["off"]);
    assert!(one.executes.is_empty());
    answer(&mut one, ok(""));
    assert_eq!(one.executes.len(), 1);
}

#[test]
fn device_is_retried_as_configured() {
    let mut one = with_device(&[("pcmk_host_check", "none"), ("pcmk_off_retries", "4")], &["off"]);
    fence(&mut one, FenceAction::Off);
    for _ in 0..4 {
        assert_eq!(calls(&one), ["off"]);
        answer(&mut one, no());
        one.pass(1000);
    }
    assert!(calls(&one).is_empty() && one.replies.len() == 1);
}

#[test]
fn password_in_a_device_error_is_scrubbed() {
    let params = [("pcmk_host_check", "none"), ("pcmk_off_retries", "1"), ("passwd", "tiger")];
    let mut one = with_device(&params, &["on", "off", "reboot"]);
    fence(&mut one, FenceAction::Off);
    answer(&mut one, FenceResult::Failed { rc: 1, reason: "no login with tiger".to_owned() });
    let replies = format!("{:?}", one.replies);
    assert!(replies.contains("no login with ****"), "{replies}");
}

#[test]
fn names_in_a_list_match_in_any_case() {
    let mut one = with_device(&[], &["on", "list"]);
    fence(&mut one, FenceAction::On);
    answer(&mut one, ok("other,\nN1,\n"));
    assert_eq!(calls(&one), ["on"]);
}

#[test]
fn list_and_status_are_retried_as_configured() {
    for (check, retries, action) in
        [("dynamic-list", "pcmk_list_retries", "list"), ("status", "pcmk_status_retries", "status")]
    {
        for succeeds in [true, false] {
            let mut one = with_device(&[("pcmk_host_check", check), (retries, "3")], &["on", action]);
            fence(&mut one, FenceAction::On);
            for _ in 0..2 {
                assert_eq!(calls(&one), [action]);
                answer(&mut one, no());
                assert!(calls(&one).is_empty() && one.replies.is_empty());
                one.pass(1000);
            }
            answer(&mut one, if succeeds { ok("n1,\n") } else { no() });
            one.pass(1000);
            assert_eq!((calls(&one) == ["on"], one.replies.is_empty()), (succeeds, succeeds), "{action}");
        }
    }
}

#[test]
fn monitors_count_in_the_action_limit() {
    for limit in ["1", "2"] {
        let mut one = with_device(&[("pcmk_action_limit", limit)], &["on", "list"]);
        let mut monitor = action(1, "monitor 3000", "f", "");
        monitor.resource.as_mut().unwrap().class = "stonith".into();
        one.plan(vec![monitor]);
        fence(&mut one, FenceAction::On);
        assert_eq!((one.executes.len(), calls(&one).is_empty()), (1, limit == "1"));
        one.ends(0);
        assert_eq!(calls(&one), ["list"]);
        answer(&mut one, ok("n1,\n"));
        one.pass(4000);
        assert_eq!((calls(&one), one.executes.is_empty()), (vec!["on"], limit == "1"));
        answer(&mut one, ok(""));
        assert_eq!(one.executes.len(), 1);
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
        let confirms = |one: &_| matches!(one, Emitted::Submit(Entry::Fenced { node: 3, .. }));
        assert_eq!(cx.emitted().iter().any(confirms), is_fenced);
        assert_eq!(fencer.check_invariants(), Ok(()));
    }
}
