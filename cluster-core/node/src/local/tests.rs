//! Tests of local operations: start parameters, histories, monitors and their recovery after a crash.

use super::{Context, LocalOperations, Reads};
use crate::context::Emitted;
use crate::fixture::Fixture;
use crate::ocf::ExecStatus;
use crate::replica::apply::pending_record;
use crate::replica::entry::{Entry, Intent, Outcome};
use crate::replica::status::OpRecord;
use crate::testing::{
    DEGRADED, ERROR, NOT_CONFIGURED, NOT_INSTALLED, NOT_RUNNING, SUCCESS, SingleNode, action,
};
use crate::{Agent, Executed, Input, OpStatus, Operation, Output};
use rhapsody_protocol::{ConfigVersion, Request, Response};

const CONFIGURATION: &str =
    "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></resources>";

/// A node on which the resource `a` was started with these parameters.
fn started(params: &str) -> SingleNode {
    let mut single = SingleNode::new(CONFIGURATION);
    succeed(&mut single, "start", params);
    single
}

/// Runs a transition with one action on the resource `a`, which succeeds.
fn succeed(single: &mut SingleNode, task: &str, params: &str) {
    single.run_transition(vec![action(1, task, "a", params)]);
    single.finish_last(SUCCESS);
}

/// Requests a refresh of one resource, or of all.
fn refresh(single: &mut SingleNode, resource: Option<&str>) {
    let request = Request::Refresh { resource: resource.map(str::to_owned), node: None, strict: false };
    single.handle(Input::Request { id: 1, request });
}

/// A result for the only running operation, without an exit reason or stderr.
fn result_with(single: &SingleNode, rc: i32) -> Executed {
    Executed { exec_ms: 1, ..Executed::synthetic(single.executing[0].id, OpStatus::Done, rc.into(), "") }
}

/// The component without a node around it, and a context in which to call it.
fn component(fixture: &Fixture) -> (LocalOperations, Context<'_>) {
    let reads = Reads { cluster: fixture.cluster(), fence_calls: Vec::new(), start_failure_is_fatal: None };
    (LocalOperations::new(&fixture.env.config), fixture.context(reads))
}

fn value<'a>(operation: &'a Operation, name: &str) -> Option<&'a str> {
    operation.params.get(name).map(String::as_str)
}

#[test]
fn stop_uses_the_start_parameters() {
    // The resource has been given another address or deleted, and the process that started it has crashed.
    for configured in ["address=new CRM_meta_name=stop", ""] {
        let mut single = started("address=old password=secret CRM_meta_name=start").crash(&[]);
        single.run_transition(vec![action(1, "stop", "a", configured)]);
        let stop = single.finish_last(SUCCESS);
        assert_eq!((value(&stop, "address"), value(&stop, "password")), (Some("old"), Some("secret")));
        assert_eq!(value(&stop, "CRM_meta_name"), (!configured.is_empty()).then_some("stop"));
        // After the stop, the start parameters are gone.
        single.run_transition(vec![action(1, "stop", "a", "address=new")]);
        assert_eq!(value(&single.finish_last(SUCCESS), "address"), Some("new"));
    }
}

#[test]
fn deleted_resource_is_demoted_with_its_start_parameters() {
    let mut single = started("state=old");
    for (configured, given) in [("CRM_meta_name=demote", "old"), ("state=new", "new")] {
        single.run_transition(vec![action(1, "demote", "a", configured)]);
        assert_eq!(value(&single.finish_last(SUCCESS), "state"), Some(given));
    }
}

#[test]
fn replaced_agent_handles_its_instance_until_it_is_stopped() {
    let mut single = started("state=old");
    let (old, new) = (("Dummy", Some("old")), ("Other", Some("new")));
    for (task, expected) in
        [("promote", old), ("notify", old), ("demote", old), ("stop", old), ("start", new), ("promote", new)]
    {
        let mut action = action(1, task, "a", "state=new");
        action.resource.as_mut().unwrap().agent = "Other".into();
        single.run_transition(vec![action]);
        let operation = single.finish_last(SUCCESS);
        assert_eq!((operation.resource.agent.as_str(), value(&operation, "state")), expected, "{task:?}");
    }
}

#[test]
fn a_failed_stop_is_repeated_with_the_start_parameters() {
    let mut single = started("address=old");
    single.run_transition(vec![action(1, "stop", "a", "address=new")]);
    single.finish_last(ERROR);
    single.run_transition(vec![action(1, "stop", "a", "address=new")]);
    assert_eq!(value(&single.finish_last(SUCCESS), "address"), Some("old"));
}

#[test]
fn rejected_parameters_can_be_corrected() {
    // Returns the parameters whose probe is recorded, after these results with the old ones.
    let probed_with = |results: &[(&str, i32)]| {
        let mut single = SingleNode::new(CONFIGURATION);
        for (task, rc) in results {
            single.run_transition(vec![action(1, task, "a", "address=old")]);
            single.finish_last(*rc);
        }
        single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
        assert_eq!(single.finish_last(NOT_CONFIGURED).params["address"], "old");
        assert_eq!(single.finish_last(NOT_RUNNING).params["address"], "new");
        if single.history("a_last_0").unwrap()["rc-code"] == "7" { "new" } else { "old" }
    };
    assert_eq!(probed_with(&[("start", NOT_CONFIGURED), ("stop", NOT_CONFIGURED)]), "new");
    assert_eq!(probed_with(&[("start", SUCCESS), ("stop", ERROR), ("monitor", ERROR)]), "new");
    let found_between_errors = [("start", SUCCESS), ("stop", ERROR), ("monitor", SUCCESS), ("stop", ERROR)];
    assert_eq!(probed_with(&found_between_errors), "old");
}

/// During maintenance, the service was given another address or password.
#[test]
fn manually_changed_service_is_found_with_new_parameters() {
    for (old_rc, new_rc, stopped_with) in
        [(NOT_RUNNING, SUCCESS, "new"), (ERROR, SUCCESS, "new"), (ERROR, NOT_RUNNING, "old")]
    {
        let mut single = started("address=old");
        single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
        assert_eq!(value(&single.finish_last(old_rc), "address"), Some("old"));
        assert_eq!(value(&single.finish_last(new_rc), "address"), Some("new"));
        single.run_transition(vec![action(1, "stop", "a", "address=newer")]);
        let stop = single.finish_last(SUCCESS);
        assert_eq!(value(&stop, "address"), Some(stopped_with), "after {old_rc} and {new_rc}");
    }
}

#[test]
fn refresh_probes_with_the_start_parameters() {
    let mut single = started("address=old");
    refresh(&mut single, Some("a"));
    single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
    assert_eq!(value(&single.finish_last(SUCCESS), "address"), Some("old"));
    let digest = |single: &SingleNode| single.history("a_last_0").unwrap()["op-digest"].clone();
    assert_eq!(digest(&single), digest(&started("address=old")), "the history has the start parameters");
}

#[test]
fn nothing_of_a_deleted_resource_is_remembered() {
    let mut single = started("address=old");
    succeed(&mut single, "monitor 2000", "address=old");
    succeed(&mut single, "stop", "");
    single.run_transition(vec![action(1, "lrm_delete", "a", "")]);
    // A resource's keys have a slash and its name. Those of the node's own attributes are expected to remain.
    let keys = single.remembered.keys().filter(|key| !key.starts_with("attribute/#"));
    let left: Vec<&String> = keys.filter(|key| key.contains('a') && key.contains('/')).collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
fn refresh_by_name_in_maintenance_releases_a_deleted_resource() {
    // Only a refresh that names the resource, and only in maintenance mode, makes the cluster forget it.
    for (maintenance, named, stays_known) in [(true, true, false), (true, false, true), (false, true, true)] {
        let mut single = SingleNode::new(&format!(
            "<crm_config><cluster_property_set id='p'><nvpair id='m' name='maintenance-mode' value='{maintenance}'/>\
             </cluster_property_set></crm_config><resources/>"
        ));
        succeed(&mut single, "start", "address=old");
        refresh(&mut single, named.then_some("a"));
        assert_eq!(single.executing.is_empty(), maintenance, "outside maintenance it is probed");
        let is_known = !single.executing.is_empty() || single.history("a_last_0").is_some();
        assert_eq!(is_known, stays_known, "{maintenance} {named}");
    }
}

#[test]
fn refresh_in_maintenance_releases_a_renamed_resource() {
    // The deleted resource `old` counts as renamed if `a` is found running with the same parameters.
    for (probed_with, stays_known) in [("address=old", false), ("address=other", true)] {
        let mut single = SingleNode::new(&format!(
            "<crm_config><cluster_property_set id='p'><nvpair id='m' name='maintenance-mode' value='true'/>\
             </cluster_property_set></crm_config>{CONFIGURATION}"
        ));
        let probe = action(2, "monitor", "a", probed_with);
        single.run_transition(vec![action(1, "start", "old", "address=old"), probe]);
        single.finish_last(SUCCESS);
        single.finish_last(SUCCESS);
        refresh(&mut single, None);
        assert_eq!(single.history("old_last_0").is_some(), stays_known, "{probed_with}");
        assert!(single.executing.is_empty());
    }
}

#[test]
fn deleted_resource_keeps_its_stop_timeout() {
    let mut single = SingleNode::new(
        "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'>\
         <operations><op id='o' name='stop' interval='0' timeout='2min'/></operations></primitive>\
         <primitive id='b' class='ocf' provider='heartbeat' type='Dummy'/></resources>",
    );
    succeed(&mut single, "start", "");
    // `a` is deleted, and another change follows before it has stopped.
    for id in ["a", "b"] {
        let (old, version) = (single.node.configuration().clone(), single.node.belief().config);
        let mut new = old.clone();
        new.remove(old.by_id(id).unwrap());
        let patch = rhapsody_cib::patch::diff(&old, &new).unwrap();
        let base = ConfigVersion { admin_epoch: version.0, epoch: version.1 };
        single.handle(Input::Request {
            id: 1,
            request: Request::Apply { patch, base, force: false, user: None, groups: Vec::new() },
        });
        single.advance(10);
        assert!(single.node.belief().config > version);
    }
    single.run_transition(vec![action(1, "stop", "a", "")]);
    assert_eq!(single.finish_last(SUCCESS).timeout_ms, 120_000);
}

#[test]
fn systemd_unit_is_rechecked_soon_after_start() {
    for (class, probes) in [("systemd", 1), ("ocf", 0)] {
        let mut single = started("");
        let mut monitor = action(1, "monitor 60000", "a", "");
        monitor.resource.as_mut().unwrap().class = class.into();
        single.run_transition(vec![monitor]);
        single.finish_last(SUCCESS);
        single.advance(2100);
        assert_eq!(single.executing.len(), probes, "{class}");
    }
}

#[test]
fn a_queued_monitor_is_dropped_when_its_resource_stops() {
    let mut single = started("address=old");
    succeed(&mut single, "monitor 2000", "");
    single.run_transition(vec![action(1, "stop", "a", "")]);
    single.advance(3000);
    single.finish_last(SUCCESS);
    assert!(single.executing.is_empty(), "{:?}", single.executing);
}

#[test]
fn pending_operation_has_no_call_id() {
    let mut single = started("");
    single.run_transition(vec![action(1, "promote", "a", "")]);
    assert_eq!(single.history("a_last_0").unwrap()["call-id"], "-1");
    single.finish_last(SUCCESS);
    assert_eq!(single.history("a_last_0").unwrap()["call-id"], "2");
}

#[test]
fn history_has_restart_and_secure_digests() {
    let mut single = SingleNode::new(CONFIGURATION);
    let names = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let agent = Agent {
        name: "ocf:heartbeat:Dummy".into(),
        fixed: Some(names("address password")),
        secret: names("password"),
    };
    single.handle(Input::Agent(agent));
    let mut start = |params: &str| {
        succeed(&mut single, "stop", params);
        succeed(&mut single, "start", params);
        single.history("a_last_0").unwrap()
    };
    let red = start("address=1 color=red password=x");
    let blue = start("address=1 color=blue password=x");
    let moved = start("address=2 color=blue password=x");
    let secret = start("address=2 color=blue password=y");
    assert_eq!(red["op-force-restart"], " address password ");
    assert_eq!(red["op-secure-params"], " password ");
    assert_ne!(red["op-digest"], blue["op-digest"]);
    assert_eq!(red["op-restart-digest"], blue["op-restart-digest"]);
    assert_ne!(moved["op-restart-digest"], blue["op-restart-digest"]);
    assert_eq!(moved["op-secure-digest"], secret["op-secure-digest"]);
}

#[test]
fn a_failed_migration_is_recorded_with_its_nodes_and_not_counted() {
    let mut single = started("");
    let endpoints = "CRM_meta_migrate_source=n1 CRM_meta_migrate_target=n2";
    single.run_transition(vec![action(1, "migrate_to", "a", endpoints)]);
    single.finish_last(ERROR);
    assert!(single.history("a_last_failure_0").is_none());
    let failed = single.history("a_migrate_to_0").unwrap();
    assert_eq!((failed["migrate_source"].as_str(), failed["migrate_target"].as_str()), ("n1", "n2"));
    assert!(!single.node.cib().to_xml().contains("fail-count"), "{}", single.node.cib().to_xml());
}

#[test]
fn a_notification_about_a_node_that_is_lost_is_not_awaited() {
    let mut fixture = Fixture::new("", &[1, 3]);
    fixture.replica.status_mut().nodes.entry(2).or_default().expected = true;
    let before = Fixture::new("", &[1, 2, 3]);
    for (node, is_cancelled) in [("n1", false), ("n2", true)] {
        let (mut local, mut cx) = component(&fixture);
        let params = format!("CRM_meta_notify_promote_uname={node} CRM_meta_notify_all_uname=n2");
        let notify = Intent::of(&fixture.env, 1, &action(1, "notify", "a", &params), 1, 1).unwrap();
        local.begin_intent(&mut cx, &notify);
        local.on_view(&mut cx, before.membership.view());
        assert_eq!(matches!(cx.emitted().last(), Some(Emitted::Output(Output::Cancel(1)))), is_cancelled);
    }
}

#[test]
fn own_attributes_are_set_at_once_without_a_view() {
    let mut single = started("");
    single.local(|local, cx| local.declare_fenced(cx, "declared fenced".to_owned()));
    let set = |node: Option<&str>| Request::SetAttribute {
        node: node.map(str::to_owned),
        name: "master-a".into(),
        value: Some("5".into()),
        dampen_ms: None,
    };
    single.replies.clear();
    single.handle(Input::Request { id: 7, request: set(None) });
    single.handle(Input::Request { id: 8, request: set(Some("n1")) });
    assert!(matches!(single.replies[..], [Response::Done, Response::Done]), "{:?}", single.replies);
    assert_eq!(single.node.own_attribute("master-a"), Some("5"));
}

#[test]
fn repeated_shutdown_request_is_ignored() {
    let mut single = started("");
    single.handle(Input::Request { id: 1, request: Request::Stop });
    single.run_transition(vec![]);
    single.advance(100);
    single.handle(Input::Request { id: 2, request: Request::Stop });
    single.advance(100);
    assert!(single.schedule_request.is_none());
    // The next process has not received the request, so it does not ignore it.
    let mut single = single.crash(&[]);
    single.handle(Input::Request { id: 3, request: Request::Stop });
    single.advance(100);
    assert!(single.schedule_request.is_some() && single.node.cib().to_xml().contains("name=\"shutdown\""));
}

#[test]
fn a_start_queued_behind_a_probe_is_pending_until_it_is_refused() {
    let mut single = SingleNode::new(CONFIGURATION);
    single.run_transition(vec![action(1, "monitor", "a", "")]);
    single.run_transition(vec![action(1, "start", "a", "")]);
    assert_eq!(single.finish_last(NOT_RUNNING).task, "monitor");
    assert_eq!(single.history("a_last_0").unwrap()["operation"], "start");
    let start = single.executing.pop().unwrap();
    single.finish(start.id, OpStatus::NotExecuted, ERROR);
    assert_eq!(single.history("a_last_0"), None);
}

#[test]
fn a_stopped_resource_is_neither_reloaded_nor_promoted() {
    for (task, is_queued) in ["reload-agent", "promote"].into_iter().flat_map(|it| [(it, false), (it, true)])
    {
        let mut single = started("");
        single.run_transition(vec![action(1, "stop", "a", "")]);
        if !is_queued {
            single.finish_last(SUCCESS);
        }
        single.run_transition(vec![action(1, task, "a", "")]);
        if is_queued {
            assert_eq!(single.finish_last(SUCCESS).task, "stop");
        }
        assert!(single.executing.is_empty(), "{task} {is_queued}");
        let last = single.history("a_last_0").unwrap();
        assert_eq!((&*last["operation"], &*last["rc-code"]), ("stop", "0"), "{task} {is_queued}");
    }
}

#[test]
fn a_monitor_that_ends_after_a_refresh_does_not_stand_in_for_the_probe() {
    let mut single = started("");
    single.run_transition(vec![action(1, "monitor 10000", "a", "")]);
    refresh(&mut single, None);
    single.finish_last(SUCCESS);
    assert!(!single.node.has_history_of("a"));
}

#[test]
fn deleted_resource_is_never_stopped_without_parameters() {
    let mut single = started("address=old");
    for _ in 0..2 {
        single.run_transition(vec![action(1, "stop", "a", "")]);
        assert_eq!(value(&single.finish_last(SUCCESS), "address"), Some("old"));
    }
}

#[test]
fn unique_instance_is_stopped_with_its_original_number() {
    // The clone has fewer instances by the time of the stop, or has been made anonymous.
    for configured in ["", "CRM_meta_globally_unique=false CRM_meta_clone=0"] {
        let mut single = started("CRM_meta_globally_unique=true CRM_meta_clone=3").crash(&[]);
        single.run_transition(vec![action(1, "stop", "a", configured)]);
        let stop = single.finish_last(SUCCESS);
        assert_eq!(value(&stop, "CRM_meta_globally_unique"), Some("true"));
        assert_eq!(value(&stop, "CRM_meta_clone"), Some("3"));
    }
}

#[test]
fn probe_uses_the_agent_that_started_the_resource() {
    for (rc, second_agent) in [(SUCCESS, None), (NOT_INSTALLED, Some("Other"))] {
        let mut single = started("");
        let mut probe = action(1, "monitor", "a", "");
        probe.resource.as_mut().unwrap().agent = "Other".into();
        single.run_transition(vec![probe]);
        assert_eq!(single.finish_last(rc).resource.agent, "Dummy");
        assert_eq!(single.executing.last().map(|probe| probe.resource.agent.as_str()), second_agent);
    }
}

#[test]
fn password_in_an_exit_reason_is_scrubbed() {
    let mut single = SingleNode::new(CONFIGURATION);
    single.run_transition(vec![action(1, "start", "a", "password=tiger")]);
    let exit_reason = "cannot log in with tiger".to_owned();
    let executed = Executed { exit_reason, ..result_with(&single, ERROR) };
    single.handle(Input::Executed(executed));
    assert_eq!(single.history("a_last_0").unwrap()["exit-reason"], "cannot log in with ****");
}

#[test]
fn surplus_clone_instance_is_probed_after_refresh() {
    for (instance, probes) in [("a:1", false), ("a:2", true)] {
        let mut single = SingleNode::new(
            "<resources><clone id='c'><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/>\
             <meta_attributes id='m'><nvpair id='u' name='globally-unique' value='true'/>\
             <nvpair id='x' name='clone-max' value='2'/></meta_attributes></clone></resources>",
        );
        single.run_transition(vec![action(1, "start", instance, "CRM_meta_globally_unique=true")]);
        single.finish_last(SUCCESS);
        refresh(&mut single, None);
        assert_eq!(!single.executing.is_empty(), probes, "{instance}");
    }
}

#[test]
fn start_delay_postpones_the_first_monitor_without_blocking() {
    for crashes in [false, true] {
        let mut single = started("");
        single.run_transition(vec![action(1, "monitor 2000", "a", "CRM_meta_start_delay=10000")]);
        assert!(single.node.belief().idle);
        if crashes {
            single = single.crash(&[]);
        }
        single.advance(8000);
        assert!(single.executing.is_empty());
        single.advance(2000);
        assert_eq!(single.finish_last(NOT_RUNNING).interval_ms, 2000);
        assert_eq!(single.history("a_last_failure_0").unwrap()["rc-code"], "7");
    }
}

#[test]
fn a_start_waits_for_its_start_delay() {
    let mut single = SingleNode::new(CONFIGURATION);
    single.run_transition(vec![action(1, "start", "a", "CRM_meta_start_delay=15000")]);
    single.advance(14_000);
    assert!(single.executing.is_empty());
    assert!(single.node.deadline().is_some_and(|at| at <= single.mono_ms + 1000));
    single.advance(1000);
    assert_eq!(single.finish_last(SUCCESS).task, "start");
}

#[test]
fn a_degraded_resource_has_no_fail_count() {
    for (rc, count) in [(DEGRADED, None), (ERROR, Some("1"))] {
        let mut single = started("");
        single.run_transition(vec![action(1, "monitor 2000", "a", "")]);
        single.finish_last(rc);
        assert_eq!(single.node.own_attribute("fail-count-a#monitor_2000"), count);
    }
}

#[test]
fn a_failure_has_the_time_of_the_one_before_it() {
    let mut single = started("");
    let [first, second] = [(); 2].map(|()| {
        single.run_transition(vec![action(1, "monitor 2000", "a", "")]);
        single.finish_last(NOT_RUNNING);
        succeed(&mut single, "stop", "");
        single.advance(60_000);
        succeed(&mut single, "start", "");
        single.history("a_last_failure_0").unwrap()
    });
    assert_eq!(first.get("rhapsody-failed-before"), None);
    assert_eq!(second["rhapsody-failed-before"], first["last-rc-change"]);
    assert_ne!(second["last-rc-change"], first["last-rc-change"]);
}

#[test]
fn stderr_is_recorded_for_failures_only() {
    for (rc, expected) in [(ERROR, Some("no settings")), (SUCCESS, None)] {
        let mut single = SingleNode::new(CONFIGURATION);
        single.run_transition(vec![action(1, "start", "a", "")]);
        let executed = Executed { stderr: "no settings\n".to_owned(), ..result_with(&single, rc) };
        single.handle(Input::Executed(executed));
        assert_eq!(single.history("a_last_0").unwrap().get("rhapsody-stderr").map(String::as_str), expected);
    }
}

#[test]
fn start_needs_an_installed_view_and_the_current_incarnation() {
    for (has_view, incarnation, runs) in [(true, 1, true), (true, 0, false), (false, 1, false)] {
        let mut fixture = Fixture::new("", &[1, 2]);
        if !has_view {
            fixture.membership.abandon_view();
        }
        let (mut local, mut cx) = component(&fixture);
        let start = Intent::of(&fixture.env, 1, &action(1, "start", "a", ""), 1, incarnation).unwrap();
        local.begin_intent(&mut cx, &start);
        assert_eq!(cx.emitted().iter().any(|item| matches!(item, Emitted::Output(Output::Execute(_)))), runs);
        assert_eq!(local.check_invariants(&cx), Ok(()));
    }
}

#[test]
fn failure_that_crosses_a_refresh_is_erased_although_a_stop_has_begun() {
    let fixture = Fixture::new(CONFIGURATION, &[1]);
    let incarnation = fixture.env.config.incarnation;
    let stop = Intent::of(&fixture.env, 1, &action(1, "stop", "a", ""), 1, incarnation).unwrap();
    let ended = |rc: i32| OpRecord { rc: rc.into(), status: ExecStatus::Done, ..pending_record(&stop) };
    let record = OpRecord { task: crate::Task::Monitor, interval_ms: 10_000, ..ended(NOT_RUNNING) };
    let resource = stop.resource.clone();
    let failure =
        Outcome { node: 1, incarnation, resource, record, failed: true, recorded: true, answers: false };
    for (own_stop, is_refreshed) in
        [(pending_record(&stop), true), (ended(SUCCESS), true), (ended(SUCCESS), false)]
    {
        let (mut local, mut cx) = component(&fixture);
        if !is_refreshed {
            local.state.record(&stop.resource, failure.record.clone(), true);
        }
        local.state.record(&stop.resource, own_stop, false);
        local.on_entry(&mut cx, &Entry::Outcome(Box::new(failure.clone())));
        let is_erased = cx.emitted().iter().any(|item| matches!(item, Emitted::Submit(Entry::Forget { .. })));
        assert_eq!(is_erased, is_refreshed);
    }
}
