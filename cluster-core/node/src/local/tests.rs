use super::{LocalOperations, Reads};
use crate::Output;
use crate::context::Emitted;
use crate::fixture::Fixture;
use crate::replica::entry::Intent;
use crate::testing::{SingleNode, action};
use crate::{Agent, Executed, Input, OpStatus, Operation};
use rhapsody_protocol::{ConfigVersion, Request, Response};

const CONFIGURATION: &str =
    "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></resources>";

fn started(params: &str) -> SingleNode {
    let mut one = SingleNode::new(CONFIGURATION);
    one.plan(vec![action(1, "start", "a", params)]);
    one.ends(0);
    one
}

fn value<'a>(operation: &'a Operation, name: &str) -> Option<&'a str> {
    operation.params.get(name).map(String::as_str)
}

#[test]
fn stop_uses_the_start_parameters() {
    // It has another address by now, or is deleted; and the process that started it has died.
    for now in ["address=new CRM_meta_name=stop", ""] {
        let mut one = started("address=old password=secret CRM_meta_name=start").crash(&[]);
        one.plan(vec![action(1, "stop", "a", now)]);
        let stop = one.ends(0);
        assert_eq!((value(&stop, "address"), value(&stop, "password")), (Some("old"), Some("secret")));
        assert_eq!(value(&stop, "CRM_meta_name"), (!now.is_empty()).then_some("stop"));
        // What comes afterwards has nothing to do with it.
        one.plan(vec![action(1, "stop", "a", "address=new")]);
        assert_eq!(value(&one.ends(0), "address"), Some("new"));
    }
}

#[test]
fn deleted_resource_is_demoted_with_its_start_parameters() {
    let mut one = started("state=old");
    for (now, given) in [("CRM_meta_name=demote", "old"), ("state=new", "new")] {
        one.plan(vec![action(1, "demote", "a", now)]);
        assert_eq!(value(&one.ends(0), "state"), Some(given));
    }
}

#[test]
fn replaced_agent_handles_its_instance_until_it_is_stopped() {
    let mut one = started("state=old");
    for task in ["promote", "notify", "demote", "stop", "start", "promote"].into_iter().enumerate() {
        let mut action = action(1, task.1, "a", "state=new");
        action.resource.as_mut().unwrap().agent = "Other".into();
        one.plan(vec![action]);
        let operation = one.ends(0);
        let expected = if task.0 < 4 { ("Dummy", Some("old")) } else { ("Other", Some("new")) };
        assert_eq!((operation.resource.agent.as_str(), value(&operation, "state")), expected, "{task:?}");
    }
}

#[test]
fn a_stop_that_failed_is_repeated_with_the_same() {
    let mut one = started("address=old");
    one.plan(vec![action(1, "stop", "a", "address=new")]);
    one.ends(1);
    one.plan(vec![action(1, "stop", "a", "address=new")]);
    assert_eq!(value(&one.ends(0), "address"), Some("old"));
}

#[test]
fn parameters_that_the_agent_does_not_take_can_be_corrected() {
    let probed_with = |ends: &[(&str, i32)]| {
        let mut one = SingleNode::new(CONFIGURATION);
        for (task, rc) in ends {
            one.plan(vec![action(1, task, "a", "address=old")]);
            one.ends(*rc);
        }
        one.plan(vec![action(1, "monitor", "a", "address=new")]);
        assert_eq!(one.ends(6).params["address"], "old");
        assert_eq!(one.ends(7).params["address"], "new");
        if one.history("a_last_0").unwrap()["rc-code"] == "7" { "new" } else { "old" }
    };
    assert_eq!(probed_with(&[("start", 6), ("stop", 6)]), "new");
    assert_eq!(probed_with(&[("start", 0), ("stop", 1), ("monitor", 1)]), "new");
    assert_eq!(probed_with(&[("start", 0), ("stop", 1), ("monitor", 0), ("stop", 1)]), "old");
}

/// In maintenance: another address, or another password.
#[test]
fn manually_changed_service_is_found_with_new_parameters() {
    for (old, new, stopped_with) in [(7, 0, "new"), (1, 0, "new"), (1, 7, "old")] {
        let mut one = started("address=old");
        one.plan(vec![action(1, "monitor", "a", "address=new")]);
        assert_eq!(value(&one.ends(old), "address"), Some("old"));
        assert_eq!(value(&one.ends(new), "address"), Some("new"));
        one.plan(vec![action(1, "stop", "a", "address=newer")]);
        assert_eq!(value(&one.ends(0), "address"), Some(stopped_with), "after {old} and {new}");
    }
}

#[test]
fn refresh_probes_with_the_start_parameters() {
    let mut one = started("address=old");
    let request = Request::Refresh { resource: Some("a".into()), node: None, strict: false };
    one.give(Input::Request { id: 1, request });
    one.plan(vec![action(1, "monitor", "a", "address=new")]);
    assert_eq!(value(&one.ends(0), "address"), Some("old"));
    let digest = |one: &SingleNode| one.history("a_last_0").unwrap()["op-digest"].clone();
    assert_eq!(digest(&one), digest(&started("address=old")), "the history says what it runs with");
}

#[test]
fn nothing_of_a_deleted_resource_is_remembered() {
    let mut one = started("address=old");
    one.plan(vec![action(1, "monitor 2000", "a", "address=old")]);
    one.ends(0);
    one.plan(vec![action(1, "stop", "a", "")]);
    one.ends(0);
    one.plan(vec![action(1, "lrm_delete", "a", "")]);
    // Not what the node says of itself.
    let keys = one.remembered.keys().filter(|key| !key.starts_with("attribute/#"));
    let left: Vec<&String> = keys.filter(|key| key.contains('a') && key.contains('/')).collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
fn refresh_by_name_in_maintenance_releases_a_deleted_resource() {
    for (maintenance, named, is_known) in [(true, true, false), (true, false, true), (false, true, true)] {
        let mut one = SingleNode::new(&format!(
            "<crm_config><cluster_property_set id='p'><nvpair id='m' name='maintenance-mode' value='{maintenance}'/>\
             </cluster_property_set></crm_config><resources/>"
        ));
        one.plan(vec![action(1, "start", "a", "address=old")]);
        one.ends(0);
        let request = Request::Refresh { resource: named.then(|| "a".to_owned()), node: None, strict: false };
        one.give(Input::Request { id: 1, request });
        assert_eq!(one.executes.is_empty(), maintenance, "otherwise it is looked for");
        let is_there = !one.executes.is_empty() || one.history("a_last_0").is_some();
        assert_eq!(is_there, is_known, "{maintenance} {named}");
    }
}

#[test]
fn refresh_in_maintenance_releases_a_renamed_resource() {
    for (found, is_known) in [("address=old", false), ("address=other", true)] {
        let mut one = SingleNode::new(&format!(
            "<crm_config><cluster_property_set id='p'><nvpair id='m' name='maintenance-mode' value='true'/>\
             </cluster_property_set></crm_config>{CONFIGURATION}"
        ));
        one.plan(vec![action(1, "start", "old", "address=old"), action(2, "monitor", "a", found)]);
        one.ends(0);
        one.ends(0);
        one.give(Input::Request {
            id: 1,
            request: Request::Refresh { resource: None, node: None, strict: false },
        });
        assert_eq!(one.history("old_last_0").is_some(), is_known, "{found}");
        assert!(one.executes.is_empty());
    }
}

#[test]
fn deleted_resource_keeps_its_stop_timeout() {
    let operations = "><operations><op id='o' name='stop' interval='0' timeout='2min'/></operations></primitive>\
        <primitive id='b' class='ocf' provider='heartbeat' type='Dummy'/>";
    let mut one = SingleNode::new(&CONFIGURATION.replace("/>", operations));
    one.plan(vec![action(1, "start", "a", "")]);
    one.ends(0);
    // And something else is changed before it has stopped.
    for id in ["a", "b"] {
        let (old, version) = (one.node.configuration().clone(), one.node.belief().config);
        let mut new = old.clone();
        new.remove(old.by_id(id).unwrap());
        let patch = rhapsody_cib::patch::diff(&old, &new).unwrap();
        let base = ConfigVersion { admin_epoch: version.0, epoch: version.1 };
        one.give(Input::Request {
            id: 1,
            request: Request::Apply { patch, base, force: false, user: None, groups: Vec::new() },
        });
        one.pass(10);
        assert!(one.node.belief().config > version);
    }
    one.plan(vec![action(1, "stop", "a", "")]);
    assert_eq!(one.ends(0).timeout_ms, 120_000);
}

#[test]
fn systemd_unit_is_rechecked_soon_after_start() {
    for (class, looks) in [("systemd", 1), ("ocf", 0)] {
        let mut one = started("");
        let mut monitor = action(1, "monitor 60000", "a", "");
        monitor.resource.as_mut().unwrap().class = class.into();
        one.plan(vec![monitor]);
        one.ends(0);
        one.pass(2100);
        assert_eq!(one.executes.len(), looks, "{class}");
    }
}

#[test]
fn a_monitor_that_waits_does_not_outlive_its_resource() {
    let mut one = started("address=old");
    one.plan(vec![action(1, "monitor 2000", "a", "")]);
    one.ends(0);
    one.plan(vec![action(1, "stop", "a", "")]);
    one.pass(3000);
    one.ends(0);
    assert!(one.executes.is_empty(), "{:?}", one.executes);
}

#[test]
fn pending_operation_has_no_call_id() {
    let mut one = started("");
    one.plan(vec![action(1, "promote", "a", "")]);
    assert_eq!(one.history("a_last_0").unwrap()["call-id"], "-1");
    one.ends(0);
    assert_eq!(one.history("a_last_0").unwrap()["call-id"], "2");
}

#[test]
fn history_has_restart_and_secure_digests() {
    let mut one = SingleNode::new(CONFIGURATION);
    let names = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let agent = Agent {
        name: "ocf:heartbeat:Dummy".into(),
        fixed: Some(names("address password")),
        secret: names("password"),
    };
    one.give(Input::Agent(agent));
    let mut start = |params: &str| {
        one.plan(vec![action(1, "stop", "a", params)]);
        one.ends(0);
        one.plan(vec![action(1, "start", "a", params)]);
        one.ends(0);
        one.history("a_last_0").unwrap()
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
fn a_migration_is_recorded_with_its_ends_and_is_no_failure_of_the_resource() {
    let mut one = started("");
    let ends = "CRM_meta_migrate_source=n1 CRM_meta_migrate_target=n2";
    one.plan(vec![action(1, "migrate_to", "a", ends)]);
    one.ends(1);
    assert!(one.history("a_last_failure_0").is_none());
    let failed = one.history("a_migrate_to_0").unwrap();
    assert_eq!((failed["migrate_source"].as_str(), failed["migrate_target"].as_str()), ("n1", "n2"));
    assert!(!one.node.cib().to_xml().contains("fail-count"), "{}", one.node.cib().to_xml());
}

#[test]
fn a_notification_about_a_node_that_is_lost_is_not_awaited() {
    let mut fixture = Fixture::new("", &[1, 3]);
    fixture.replica.status_mut().nodes.entry(2).or_default().expected = true;
    let before = Fixture::new("", &[1, 2, 3]);
    for (node, is_cancelled) in [("n1", false), ("n2", true)] {
        let (mut local, mut cx) = alone(&fixture);
        let params = format!("CRM_meta_notify_promote_uname={node} CRM_meta_notify_all_uname=n2");
        local.begin_intent(
            &mut cx,
            &Intent::of(&fixture.env, 1, &action(1, "notify", "a", &params), 1, 1).unwrap(),
        );
        local.on_view(&mut cx, before.membership.view());
        assert_eq!(matches!(cx.emitted().last(), Some(Emitted::Output(Output::Cancel(1)))), is_cancelled);
    }
}

#[test]
fn an_agent_that_runs_outside_of_a_view_need_not_wait_with_its_scores() {
    let mut one = started("");
    one.local(|local, cx| local.declare_fenced(cx, "declared fenced".to_owned()));
    let set = |node: Option<&str>| Request::SetAttribute {
        node: node.map(str::to_owned),
        name: "master-a".into(),
        value: Some("5".into()),
        dampen_ms: None,
    };
    one.replies.clear();
    one.give(Input::Request { id: 7, request: set(None) });
    one.give(Input::Request { id: 8, request: set(Some("n1")) });
    assert!(matches!(one.replies[..], [Response::Done, Response::Done]), "{:?}", one.replies);
    assert_eq!(one.node.own_attribute("master-a"), Some("5"));
}

#[test]
fn repeated_shutdown_request_is_ignored() {
    let mut one = started("");
    one.give(Input::Request { id: 1, request: Request::Stop });
    one.plan(vec![]);
    one.pass(100);
    one.give(Input::Request { id: 2, request: Request::Stop });
    one.pass(100);
    assert!(one.asked.is_none());
    // The process that comes after it was not asked yet.
    let mut one = one.crash(&[]);
    one.give(Input::Request { id: 3, request: Request::Stop });
    one.pass(100);
    assert!(one.asked.is_some() && one.node.cib().to_xml().contains("name=\"shutdown\""));
}

#[test]
fn a_start_behind_a_probe_is_known_while_it_runs_and_no_longer() {
    let mut one = SingleNode::new(CONFIGURATION);
    one.plan(vec![action(1, "monitor", "a", "")]);
    one.plan(vec![action(1, "start", "a", "")]);
    assert_eq!(one.ends(7).task, "monitor");
    assert_eq!(one.history("a_last_0").unwrap()["operation"], "start");
    let start = one.executes.pop().unwrap();
    one.ended(start.id, OpStatus::NotExecuted, 1);
    assert_eq!(one.history("a_last_0"), None);
}

#[test]
fn a_monitor_that_ends_after_a_refresh_does_not_stand_in_for_the_probe() {
    let mut one = started("");
    one.plan(vec![action(1, "monitor 10000", "a", "")]);
    one.give(Input::Request {
        id: 1,
        request: Request::Refresh { resource: None, node: None, strict: false },
    });
    one.ends(0);
    assert!(!one.node.has_history_of("a"));
}

#[test]
fn deleted_resource_is_never_stopped_without_parameters() {
    let mut one = started("address=old");
    for _ in 0..2 {
        one.plan(vec![action(1, "stop", "a", "")]);
        assert_eq!(value(&one.ends(0), "address"), Some("old"));
    }
}

#[test]
fn unique_instance_is_stopped_with_its_original_number() {
    // There are fewer now, or they are anonymous.
    for now in ["", "CRM_meta_globally_unique=false CRM_meta_clone=0"] {
        let mut one = started("CRM_meta_globally_unique=true CRM_meta_clone=3").crash(&[]);
        one.plan(vec![action(1, "stop", "a", now)]);
        let stop = one.ends(0);
        assert_eq!(value(&stop, "CRM_meta_globally_unique"), Some("true"));
        assert_eq!(value(&stop, "CRM_meta_clone"), Some("3"));
    }
}

#[test]
fn probe_uses_the_agent_that_started_the_resource() {
    for (rc, then) in [(0, None), (5, Some("Other"))] {
        let mut one = started("");
        let mut probe = action(1, "monitor", "a", "");
        probe.resource.as_mut().unwrap().agent = "Other".into();
        one.plan(vec![probe]);
        assert_eq!(one.ends(rc).resource.agent, "Dummy");
        assert_eq!(one.executes.last().map(|probe| probe.resource.agent.as_str()), then);
    }
}

#[test]
fn password_in_an_exit_reason_is_scrubbed() {
    let mut one = SingleNode::new(CONFIGURATION);
    one.plan(vec![action(1, "start", "a", "password=tiger")]);
    let (id, exit_reason) = (one.executes[0].id, "cannot log in with tiger".to_owned());
    one.give(Input::Executed(Executed {
        id,
        status: OpStatus::Done,
        rc: 1,
        exit_reason,
        stderr: String::new(),
        exec_ms: 1,
        queue_ms: 0,
    }));
    assert_eq!(one.history("a_last_0").unwrap()["exit-reason"], "cannot log in with ****");
}

#[test]
fn surplus_clone_instance_is_probed_after_refresh() {
    for (instance, looks) in [("a:1", false), ("a:2", true)] {
        let mut one = SingleNode::new(
            "<resources><clone id='c'><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/>\
             <meta_attributes id='m'><nvpair id='u' name='globally-unique' value='true'/>\
             <nvpair id='x' name='clone-max' value='2'/></meta_attributes></clone></resources>",
        );
        one.plan(vec![action(1, "start", instance, "CRM_meta_globally_unique=true")]);
        one.ends(0);
        let request = Request::Refresh { resource: None, node: None, strict: false };
        one.give(Input::Request { id: 1, request });
        assert_eq!(!one.executes.is_empty(), looks, "{instance}");
    }
}

#[test]
fn a_monitor_runs_first_when_its_start_delay_is_over_and_holds_up_nothing() {
    for crashes in [false, true] {
        let mut one = started("");
        one.plan(vec![action(1, "monitor 2000", "a", "CRM_meta_start_delay=10000")]);
        assert!(one.node.belief().idle);
        if crashes {
            one = one.crash(&[]);
        }
        one.pass(8000);
        assert!(one.executes.is_empty());
        one.pass(2000);
        assert_eq!(one.ends(7).interval_ms, 2000);
        assert_eq!(one.history("a_last_failure_0").unwrap()["rc-code"], "7");
    }
}

#[test]
fn a_start_waits_for_its_start_delay() {
    let mut one = SingleNode::new(CONFIGURATION);
    one.plan(vec![action(1, "start", "a", "CRM_meta_start_delay=15000")]);
    one.pass(14_000);
    assert!(one.executes.is_empty());
    assert!(one.node.deadline().is_some_and(|at| at <= one.mono_ms + 1000));
    one.pass(1000);
    assert_eq!(one.ends(0).task, "start");
}

#[test]
fn a_degraded_resource_has_no_fail_count() {
    for (rc, count) in [(190, None), (1, Some("1"))] {
        let mut one = started("");
        one.plan(vec![action(1, "monitor 2000", "a", "")]);
        one.ends(rc);
        assert_eq!(one.node.own_attribute("fail-count-a#monitor_2000"), count);
    }
}

#[test]
fn stderr_is_recorded_for_failures_only() {
    for (rc, want) in [(1, Some("no settings")), (0, None)] {
        let mut one = SingleNode::new(CONFIGURATION);
        one.plan(vec![action(1, "start", "a", "")]);
        let (id, exit_reason, stderr) = (one.executes[0].id, String::new(), "no settings\n".to_owned());
        let status = OpStatus::Done;
        one.give(Input::Executed(Executed { id, status, rc, exit_reason, stderr, exec_ms: 1, queue_ms: 0 }));
        assert_eq!(one.history("a_last_0").unwrap().get("rhapsody-stderr").map(String::as_str), want);
    }
}

fn alone(fixture: &Fixture) -> (LocalOperations, super::Context<'_>) {
    let reads = Reads { cluster: fixture.cluster(), fence_calls: Vec::new(), start_failure_is_fatal: None };
    (LocalOperations::new(&fixture.env.config), fixture.context(reads))
}

#[test]
fn start_needs_an_installed_view_and_the_current_incarnation() {
    for (has_view, incarnation, runs) in [(true, 1, true), (true, 0, false), (false, 1, false)] {
        let mut fixture = Fixture::new("", &[1, 2]);
        if !has_view {
            fixture.membership.abandon_view();
        }
        let (mut local, mut cx) = alone(&fixture);
        let start = Intent::of(&fixture.env, 1, &action(1, "start", "a", ""), 1, incarnation).unwrap();
        local.begin_intent(&mut cx, &start);
        assert_eq!(cx.emitted().iter().any(|one| matches!(one, Emitted::Output(Output::Execute(_)))), runs);
        assert_eq!(local.check_invariants(&cx), Ok(()));
    }
}
