//! A crash, from the early monitor through the restart in place to the regular monitor.

use crate::testing::{
    DEGRADED, ERROR, NOT_CONFIGURED, NOT_INSTALLED, NOT_RUNNING, SUCCESS, SingleNode, action,
};
use crate::{Executed, Input, OpStatus, OperationId};
use rhapsody_protocol::{REPORT_FAILURE, RESTARTING, Request};

const PLAIN: &str = "<primitive id='a'/>";
const INTERVAL_MS: u64 = 20_000;

/// A node on which these operations of `a` have succeeded.
fn running(resources: &str, tasks: &[&str]) -> SingleNode {
    let mut single = SingleNode::new(&format!(
        "<resources>{resources}</resources><rsc_defaults><meta_attributes id='d'>\
         <nvpair id='e' name='early-monitor' value='auto'/></meta_attributes></rsc_defaults>"
    ));
    for task in tasks {
        single.run_transition(vec![action(1, task, "a", "")]);
        single.finish_last(SUCCESS);
    }
    single
}

/// A node on which `a` runs, and an early monitor has just returned `rc`. The regular monitor is due in 20 s.
fn after_crash(resources: &str, rc: i32) -> SingleNode {
    let mut single = running(resources, &["start", "monitor 20000"]);
    crash(&mut single, rc);
    single
}

/// A node that has just restarted `a` in place.
fn after_restart() -> SingleNode {
    let mut single = after_crash(PLAIN, NOT_RUNNING);
    restart(&mut single);
    single
}

fn report_exit(single: &mut SingleNode) {
    single.handle(Input::ServiceEvent { resource: "a".into(), reason: "process 7 exited".into() });
}

/// Reports the exit of the service, and ends the early monitor with `rc`.
fn crash(single: &mut SingleNode, rc: i32) {
    report_exit(single);
    assert_eq!(single.finish_last(rc).task, "monitor");
}

/// Lets the restart in place succeed, and the monitor that follows it.
fn restart(single: &mut SingleNode) {
    assert_eq!([(); 3].map(|()| single.finish_last(SUCCESS).task), ["stop", "start", "monitor"]);
}

fn regular_monitor(single: &mut SingleNode, rc: i32) {
    single.advance(INTERVAL_MS);
    assert_eq!(single.finish_last(rc).task, "monitor");
}

fn fail_count(single: &SingleNode) -> Option<&str> {
    single.node.own_attribute("fail-count-a#monitor_20000")
}

fn is_marked(single: &SingleNode) -> bool {
    single.node.cib().to_xml().contains(r##"name="#crashed-a""##)
}

fn call_id(single: &SingleNode, entry: &str) -> u32 {
    single.history(entry).unwrap()["call-id"].parse().unwrap()
}

/// Whether the history has a start after the last failure, so that the scheduler has nothing to recover.
fn is_recovered(single: &SingleNode) -> bool {
    single.history("a_last_0").unwrap()["operation"] == "start"
        && call_id(single, "a_last_failure_0") < call_id(single, "a_last_0")
}

fn with_meta(name: &str, value: &str) -> String {
    format!(
        "<primitive id='a'><meta_attributes id='m'><nvpair id='n' name='{name}' value='{value}'/>\
         </meta_attributes></primitive>"
    )
}

#[test]
fn a_crash_is_marked_at_once_and_counted_by_the_regular_monitor() {
    let mut single = running(PLAIN, &["start", "monitor 100000", "monitor 20000"]);
    for count in ["1", "2"] {
        crash(&mut single, NOT_RUNNING);
        assert!(is_marked(&single));
        restart(&mut single);
        assert!(is_marked(&single) && fail_count(&single) != Some(count));
        regular_monitor(&mut single, SUCCESS);
        assert!(!is_marked(&single) && fail_count(&single) == Some(count));
        let failure = single.history("a_last_failure_0").unwrap();
        assert_eq!([&failure["rc-code"], &failure["exit-reason"]], ["7", "restarted in place"]);
        assert!(is_recovered(&single));
        for monitor in ["a_monitor_20000", "a_monitor_100000"] {
            assert!(call_id(&single, monitor) > call_id(&single, "a_last_0"));
        }
    }
    regular_monitor(&mut single, SUCCESS);
    assert_eq!(fail_count(&single), Some("2"));
}

#[test]
fn a_resource_that_a_probe_has_found_gets_a_start_with_the_same_digest() {
    let mut single = running(PLAIN, &["start", "monitor", "monitor 20000"]);
    let probe = single.history("a_last_0").unwrap();
    crash(&mut single, NOT_RUNNING);
    restart(&mut single);
    regular_monitor(&mut single, SUCCESS);
    assert!(probe["operation"] == "monitor" && is_recovered(&single));
    assert_eq!(single.history("a_last_0").unwrap()["op-digest"], probe["op-digest"]);
}

#[test]
fn two_crashes_in_an_interval_count_once() {
    for (rc, has_recovered) in [(NOT_RUNNING, false), (SUCCESS, true)] {
        let mut single = after_restart();
        crash(&mut single, NOT_RUNNING);
        assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
        regular_monitor(&mut single, rc);
        assert_eq!((fail_count(&single), is_recovered(&single)), (Some("1"), has_recovered));
        assert!(!is_marked(&single));
    }
}

#[test]
fn a_degraded_result_is_no_crash_and_hides_none() {
    assert!(!is_marked(&after_crash(PLAIN, DEGRADED)));
    let mut single = after_restart();
    regular_monitor(&mut single, DEGRADED);
    assert_eq!(fail_count(&single), Some("1"));
}

#[test]
fn a_failure_that_passes_by_itself_is_not_counted() {
    let mut single = after_crash(&with_meta("migration-threshold", "1"), NOT_RUNNING);
    assert!(is_marked(&single));
    regular_monitor(&mut single, SUCCESS);
    assert!(!is_marked(&single) && fail_count(&single).is_none());
}

#[test]
fn the_crash_that_reaches_the_threshold_is_not_repaired() {
    let mut single = after_crash(&with_meta("migration-threshold", "2"), NOT_RUNNING);
    restart(&mut single);
    regular_monitor(&mut single, SUCCESS);
    crash(&mut single, NOT_RUNNING);
    assert!(single.executing.is_empty());
    regular_monitor(&mut single, NOT_RUNNING);
    assert_eq!(fail_count(&single), Some("2"));
}

#[test]
fn nothing_is_counted_if_the_monitor_ends_first() {
    let refresh = Request::Refresh { resource: None, node: None, strict: false };
    let mut refreshed = after_restart();
    refreshed.handle(Input::Request { id: 1, request: refresh });
    let mut stopped = after_restart();
    stopped.run_transition(vec![action(1, "stop", "a", "")]);
    stopped.finish_last(SUCCESS);
    let mut cancelled = after_restart();
    cancelled.run_transition(vec![action(1, "cancel 20000", "a", "")]);
    for mut single in [refreshed, stopped, cancelled] {
        single.advance(2 * INTERVAL_MS);
        assert!(single.executing.is_empty() && !is_marked(&single) && fail_count(&single).is_none());
    }
}

#[test]
fn a_replaced_monitor_and_the_next_process_count_the_crash() {
    let mut replaced = after_restart();
    replaced.run_transition(vec![action(1, "monitor 20000", "a", "")]);
    replaced.finish_last(SUCCESS);
    for mut single in [replaced, after_restart().crash(&[])] {
        assert!(is_marked(&single));
        regular_monitor(&mut single, SUCCESS);
        assert!(fail_count(&single) == Some("1") && is_recovered(&single));
        let mut single = single.crash(&[]);
        regular_monitor(&mut single, SUCCESS);
        assert!(fail_count(&single) == Some("1") && !is_marked(&single));
    }
}

#[test]
fn counting_hides_no_other_failure() {
    let mut single = after_restart();
    let (name, value) = (format!("{REPORT_FAILURE}a"), Some("1".to_owned()));
    let request = Request::SetAttribute { node: None, name, value, dampen_ms: None };
    single.handle(Input::Request { id: 1, request });
    regular_monitor(&mut single, SUCCESS);
    assert_eq!(single.history("a_last_failure_0").unwrap()["operation"], "asyncmon");
    assert!(!is_recovered(&single));
}

#[test]
fn after_a_failed_restart_the_crash_is_reported_when_the_monitor_is_due() {
    for step_results in [&[ERROR][..], &[SUCCESS, NOT_CONFIGURED], &[SUCCESS, ERROR]] {
        let mut single = after_crash(PLAIN, NOT_RUNNING);
        for rc in step_results {
            single.finish_last(*rc);
        }
        single.advance(INTERVAL_MS - 1000);
        assert!(single.executing.is_empty() && single.history("a_last_failure_0").is_none());
        single.advance(1000);
        assert_eq!(single.history("a_last_failure_0").unwrap()["rc-code"], "7");
        assert!(fail_count(&single) == Some("1") && !is_recovered(&single) && !is_marked(&single));
    }
}

#[test]
fn by_default_a_crash_is_only_marked() {
    let mut single = SingleNode::new(&format!("<resources>{PLAIN}</resources>"));
    for task in ["start", "monitor 20000"] {
        single.run_transition(vec![action(1, task, "a", "")]);
        single.finish_last(SUCCESS);
    }
    crash(&mut single, NOT_RUNNING);
    assert!(single.executing.is_empty() && is_marked(&single) && !is_restarting(&single));
    regular_monitor(&mut single, NOT_RUNNING);
    assert!(fail_count(&single) == Some("1") && !is_marked(&single));
}

/// A node whose start in place has run for 50 s of its 90 s. Both monitors are overdue.
fn recovering() -> (SingleNode, OperationId) {
    let operations = "<operations><op id='o' name='start' timeout='90s'/></operations>";
    let resource = format!("<primitive id='a'>{operations}</primitive>");
    let mut single = running(&resource, &["start", "monitor 30000", "monitor 20000"]);
    crash(&mut single, NOT_RUNNING);
    single.finish_last(SUCCESS);
    let start = single.executing.pop().unwrap();
    assert!(start.timeout_ms == 90_000 && start.params["CRM_meta_timeout"] == "90000");
    report_exit(&mut single);
    single.advance(50_000);
    assert!(single.executing.is_empty() && is_restarting(&single) && fail_count(&single).is_none());
    (single, start.id)
}

fn is_restarting(single: &SingleNode) -> bool {
    single.node.cib().to_xml().contains(&format!("{RESTARTING}a"))
}

/// The transitions of these tests do not make a failed start fatal, so it counts once.
fn has_failed_start(single: &SingleNode) -> bool {
    single.node.own_attribute("fail-count-a#start_0") == Some("1")
}

#[test]
fn the_monitors_wait_for_a_slow_restart_also_in_the_next_process() {
    for process_crashes in [false, true] {
        let (mut single, start) = recovering();
        if process_crashes {
            single = single.crash(&[start]);
            single.advance(30_000);
            assert!(single.executing.is_empty() && is_restarting(&single));
        }
        single.finish(start, OpStatus::Done, SUCCESS);
        assert_eq!(single.finish_last(SUCCESS).task, "monitor");
        assert!(fail_count(&single) == Some("1") && is_recovered(&single) && !is_restarting(&single));
    }
}

#[test]
fn a_start_that_times_out_or_fails_late_is_the_failed_start() {
    for status in [OpStatus::Timeout, OpStatus::Done] {
        let (mut single, start) = recovering();
        let digest = single.history("a_last_0").unwrap()["op-digest"].clone();
        single.finish(start, status, ERROR);
        assert!(single.executing.is_empty() && !is_restarting(&single) && !is_marked(&single));
        assert!(fail_count(&single) == Some("1") && has_failed_start(&single));
        let failure = single.history("a_last_failure_0").unwrap();
        assert_eq!([&failure["operation_key"], &failure["op-digest"]], ["a_start_0", &digest]);
    }
}

#[test]
fn a_start_whose_result_is_lost_has_not_failed() {
    let (mut single, start) = recovering();
    single.finish(start, OpStatus::Lost, ERROR);
    assert!(fail_count(&single) == Some("1") && !has_failed_start(&single) && !is_restarting(&single));
}

#[test]
fn an_ordered_stop_waits_for_the_start_and_stays_pending() {
    for (status, rc) in [(OpStatus::Done, SUCCESS), (OpStatus::Timeout, ERROR)] {
        let (mut single, start) = recovering();
        single.run_transition(vec![action(1, "stop", "a", "")]);
        assert!(single.executing.is_empty());
        single.finish(start, status, rc);
        let last = single.history("a_last_0").unwrap();
        assert_eq!([&last["operation"], &last["op-status"]], ["stop", "-1"]);
        assert_eq!(single.finish_last(SUCCESS).task, "stop");
        assert!(single.executing.is_empty() && has_failed_start(&single) == (rc == ERROR));
    }
}

#[test]
fn a_unit_that_its_recovery_has_watched_is_not_checked_again_in_that_interval() {
    let mut single = running(PLAIN, &[]);
    let run = |single: &mut SingleNode, task: &str| {
        let mut action = action(1, task, "a", "");
        action.resource.as_mut().unwrap().class = "systemd".to_owned();
        single.run_transition(vec![action]);
        let done = Executed::synthetic(single.executing.remove(0).id, OpStatus::Done, SUCCESS.into(), "");
        single.handle(Input::Executed(Executed { exec_ms: 2000, ..done }));
    };
    for task in ["start", "monitor 20000"] {
        run(&mut single, task);
    }
    single.advance(2000);
    single.finish_last(NOT_RUNNING);
    for task in ["stop", "start", "monitor 20000"] {
        run(&mut single, task);
    }
    single.advance(INTERVAL_MS - 1);
    assert!(single.executing.is_empty());
    single.advance(1);
    assert_eq!(single.executing.len(), 1);
}

#[test]
fn a_unit_is_restarted_in_place_only_after_the_monitor_that_confirms_its_start() {
    for is_confirmed in [false, true] {
        let mut single = running(PLAIN, &[]);
        for task in ["start", "monitor 20000"] {
            let mut action = action(1, task, "a", "");
            action.resource.as_mut().unwrap().class = "systemd".to_owned();
            single.run_transition(vec![action]);
            single.finish_last(SUCCESS);
        }
        if is_confirmed {
            single.advance(2000);
            single.finish_last(SUCCESS);
        }
        single.advance(1000);
        crash(&mut single, NOT_RUNNING);
        if is_confirmed {
            restart(&mut single);
        } else {
            assert!(single.executing.is_empty());
            single.advance(1000);
            single.finish_last(NOT_RUNNING);
            assert_eq!(fail_count(&single), Some("1"));
        }
    }
}

#[test]
fn an_ordered_stop_prevents_the_start() {
    let mut single = after_crash(PLAIN, NOT_RUNNING);
    single.run_transition(vec![action(1, "stop", "a", "")]);
    assert_eq!([single.finish_last(SUCCESS).task, single.finish_last(SUCCESS).task], ["stop", "stop"]);
    assert!(single.executing.is_empty());
}

#[test]
fn anything_but_a_restart_of_this_resource_alone_waits_for_the_regular_monitor() {
    let group = |a: &str| format!("<group id='g'>{a}<primitive id='b'/></group>");
    let on_fail = |response: &str| {
        format!(
            "<primitive id='a'><operations><op id='o' name='monitor' interval='20s' on-fail='{response}'/>\
             </operations></primitive>"
        )
    };
    for (resources, rc, restarts) in [
        (with_meta("migration-threshold", "1"), NOT_RUNNING, false),
        (with_meta("migration-threshold", "2"), NOT_RUNNING, true),
        (with_meta("early-monitor", "detect"), NOT_RUNNING, false),
        (with_meta("is-managed", "false"), NOT_RUNNING, false),
        (with_meta("priority", "1"), NOT_INSTALLED, false),
        (on_fail("restart"), NOT_RUNNING, true),
        (on_fail("block"), NOT_RUNNING, false),
        (on_fail("fence"), NOT_RUNNING, false),
        (on_fail("ignore"), NOT_RUNNING, false),
        (format!("<clone id='c'>{}</clone>", with_meta("promotable", "true")), NOT_RUNNING, false),
        (group(PLAIN), NOT_RUNNING, false),
        (group(&with_meta("early-monitor", "true")), NOT_RUNNING, true),
        ("<group id='g'><primitive id='b'/><primitive id='a'/></group>".to_owned(), NOT_RUNNING, true),
    ] {
        let single = after_crash(&resources, rc);
        assert_eq!(!single.executing.is_empty(), restarts, "{resources}");
        assert!(single.history("a_last_failure_0").is_none() && is_marked(&single));
    }
}
