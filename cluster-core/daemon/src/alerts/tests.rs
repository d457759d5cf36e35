//! Tests which alerts an event causes, their environment, and their order.

use super::*;
use rhapsody_host::Paths;
use serde_json::{Value, json};
use tempfile::TempDir;

const CIB: &str = r#"<cib><configuration><alerts><alert id="a" path="/x/agent">
    <select><select_nodes/><select_fencing/><select_resources/><select_attributes/></select>
    <instance_attributes id="i"><nvpair id="i1" name="debug" value="x"/></instance_attributes>
    <recipient id="r1" value="one"/><recipient id="r2" value="two"/></alert></alerts></configuration></cib>"#;

fn alerts() -> (TempDir, Alerts) {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let paths = Paths::below(root);
    let surroundings = Surroundings::find(&paths.run(), &paths.log(), root.join("tmp"), paths.root());
    (temp, Alerts::new(surroundings, 1))
}

fn publish(alerts: &mut Alerts, code: &str, fields: Value) {
    publish_with(alerts, CIB, code, fields);
}

fn publish_with(alerts: &mut Alerts, cib: &str, code: &str, fields: Value) {
    let event = Event {
        number: 1,
        wall_ms: 1_700_000_000_964,
        mono_ms: 5,
        code: code.into(),
        text: String::new(),
        fields,
    };
    alerts.on_event(&event, &Cib::parse(cib).unwrap(), |node| node.strip_prefix('n')?.parse().ok());
}

fn ended(rc: i32) -> Finished {
    Finished { end: End::Exited(rc), stdout: String::new(), stderr: String::new(), cut: false, elapsed_ms: 1 }
}

fn variable<'a>(run: &'a Run, name: &str) -> &'a str {
    run.command.env.get(&format!("CRM_alert_{name}")).map_or("", String::as_str)
}

/// The fields of the event for a finished monitor.
fn monitor_result(rc: i64, target_rc: i64, interval_ms: u64) -> Value {
    json!({"node": "n1", "resource": "d", "operation": "monitor", "phase": "done", "interval_ms": interval_ms,
        "rc": rc, "target_rc": target_rc, "status": 0, "exec_ms": 63})
}

/// The expected values were recorded from Pacemaker 2.1.5.
#[test]
fn alert_agents_get_pacemakers_environment() {
    let (_root, mut alerts) = alerts();
    publish(&mut alerts, "operation", monitor_result(7, 7, 0));
    assert!(alerts.next(0).is_empty(), "a probe that finds what was expected causes no alert");
    publish(&mut alerts, "operation", monitor_result(0, 0, 10_000));
    let runs = alerts.next(0);
    assert_eq!(runs.len(), 2);
    let expected = [
        ("kind", "resource"),
        ("node", "n1"),
        ("rsc", "d"),
        ("task", "monitor"),
        ("interval", "10000"),
        ("desc", "ok"),
        ("status", "0"),
        ("target_rc", "0"),
        ("rc", "0"),
        ("exec_time", "63"),
        ("recipient", "one"),
        ("node_sequence", "1"),
        ("timestamp_epoch", "1700000000"),
        ("timestamp_usec", "964000"),
        ("version", "3.0.2"),
    ];
    for (name, value) in expected {
        assert_eq!(variable(&runs[0], name), value, "{name}");
    }
    assert!(variable(&runs[0], "timestamp").ends_with(":20.964000"), "{}", variable(&runs[0], "timestamp"));
    assert_eq!((variable(&runs[1], "recipient"), variable(&runs[1], "node_sequence")), ("two", "2"));
    let command = &runs[0].command;
    assert_eq!((command.env["debug"].as_str(), command.env["CRM_notify_rsc"].as_str()), ("x", "d"));
    assert_eq!(command.args.last().unwrap(), "/x/agent");
    assert!(command.args[0].starts_with("--reuid=") && command.args[0] != "--reuid=0");
}

/// Publishes an event and lets all its agents succeed. Returns the runs for the first recipient.
fn deliver(alerts: &mut Alerts, code: &str, fields: Value) -> Vec<Run> {
    publish(alerts, code, fields);
    let mut runs = Vec::new();
    while let started = alerts.next(0)
        && !started.is_empty()
    {
        for run in &started {
            assert!(alerts.finished(run.id, &ended(0), 0));
        }
        runs.extend(started);
    }
    runs.retain(|run| variable(run, "recipient") == "one");
    runs
}

#[test]
fn nodes_that_leave_join_or_restart_cause_alerts() {
    let (_root, mut alerts) = alerts();
    let mut install_view = |fields: Value| -> Vec<String> {
        let runs = deliver(&mut alerts, "view_installed", fields);
        runs.iter()
            .map(|run| ["kind", "node", "nodeid", "desc"].map(|name| variable(run, name)).join(" "))
            .collect()
    };
    assert!(install_view(json!({"members": ["n1", "n2"]})).is_empty(), "the first view");
    assert!(install_view(json!({"members": ["n1", "n2"]})).is_empty(), "the same members");
    assert_eq!(install_view(json!({"members": ["n1", "n3"]})), ["node n2 2 lost", "node n3 3 member"]);
    let restart = json!({"members": ["n1", "n3"], "anew": ["n3"]});
    assert_eq!(install_view(restart), ["node n3 3 lost", "node n3 3 member"]);
}

#[test]
fn a_successful_fencing_causes_one_alert_with_its_action() {
    let (_root, mut alerts) = alerts();
    let start = json!({"node": "n2", "action": "off", "phase": "start"});
    let done = json!({"node": "n2", "action": "off", "phase": "done", "result": "ok"});
    assert!(deliver(&mut alerts, "fence", start).is_empty());
    assert!(deliver(&mut alerts, "fence", done).is_empty());
    let runs = deliver(&mut alerts, "fenced", json!({"node": "n2"}));
    assert_eq!(runs.len(), 1);
    let description = variable(&runs[0], "desc");
    assert!(
        description.starts_with("Operation off of n2 by") && description.ends_with(": OK"),
        "{description}"
    );
}

#[test]
fn only_one_member_reports_a_changed_attribute() {
    let (_root, mut alerts) = alerts();
    let here = json!({"node": "n2", "name": "ping", "value": "100"});
    let elsewhere = json!({"node": "n2", "name": "ping", "value": "1", "elsewhere": true});
    assert_eq!(deliver(&mut alerts, "attribute", here).len(), 1);
    assert!(deliver(&mut alerts, "attribute", elsewhere).is_empty());
}

#[test]
fn the_election_of_a_dc_causes_no_alert() {
    let (_root, mut alerts) = alerts();
    assert!(deliver(&mut alerts, "dc", json!({"node": "n1"})).is_empty());
}

#[test]
fn alerts_are_ordered_per_recipient_and_a_hung_agent_blocks_no_other() {
    let (_root, mut alerts) = alerts();
    for rc in 1..=3 {
        publish(&mut alerts, "operation", monitor_result(rc, 0, 10_000));
    }
    let started = |runs: &[Run]| -> Vec<String> {
        runs.iter().map(|run| format!("{} {}", variable(run, "recipient"), variable(run, "rc"))).collect()
    };
    let first = alerts.next(0);
    assert_eq!(started(&first), ["one 1", "two 1"]);
    assert!(alerts.next(10).is_empty());
    // The agent for the first recipient hangs, and the one for the second ends.
    assert!(alerts.finished(first[1].id, &ended(1), 0));
    let second = alerts.next(20);
    assert_eq!(started(&second), ["two 2"]);
    assert!(alerts.next(5000).is_empty(), "a slow agent, such as one that sends mail, is awaited");
    assert_eq!(alerts.deadline(), Some(HEAD_OF_LINE_TIMEOUT_MS));
    assert_eq!(started(&alerts.next(HEAD_OF_LINE_TIMEOUT_MS)), ["one 2"]);
    assert!(alerts.finished(second[0].id, &ended(0), 0));
    assert!(!alerts.finished(7, &ended(0), 0), "this run is not an alert");
    assert_eq!(started(&alerts.next(HEAD_OF_LINE_TIMEOUT_MS)), ["two 3"]);
}

/// Alerts with a webhook, which has failed temporarily for `r1` at the first of two events. Also returns their CIB.
fn after_a_temporary_failure() -> (TempDir, Alerts, String) {
    let (root, mut alerts) = alerts();
    let cib = CIB.replace("/x/agent", "/usr/lib/rhapsody/alerts/webhook");
    for rc in [1, 2] {
        publish_with(&mut alerts, &cib, "operation", monitor_result(rc, 0, 1000));
    }
    let runs = alerts.next(0);
    let busy = Finished { stdout: "5\n".into(), stderr: "HTTP status 429\n".into(), ..ended(75) };
    assert!(alerts.finished(runs[0].id, &busy, 100) && alerts.finished(runs[1].id, &ended(0), 100));
    let runs = alerts.next(100);
    assert_eq!(
        Vec::from_iter(runs.iter().map(|run| variable(run, "recipient"))),
        ["two"],
        "it does not wait"
    );
    alerts.finished(runs[0].id, &ended(0), 200);
    (root, alerts, cib)
}

#[test]
fn a_webhook_is_repeated_in_order_with_its_current_address() {
    let (_root, mut alerts, cib) = after_a_temporary_failure();
    assert_eq!(alerts.notices["#alert-failed-r1"].as_deref(), Some("HTTP status 429"));
    assert!(alerts.next(5099).is_empty() && alerts.deadline() == Some(5100));
    publish_with(&mut alerts, &cib.replace("\"one\"", "\"new\""), "config", json!({}));
    for rc in ["1", "2"] {
        let runs = alerts.next(5100);
        assert_eq!((runs.len(), variable(&runs[0], "rc"), variable(&runs[0], "recipient")), (1, rc, "new"));
        alerts.finished(runs[0].id, &ended(0), 5100);
    }
    assert_eq!((alerts.pending(), &alerts.notices["#alert-failed-r1"]), (0, &None));
}

#[test]
fn retries_end_with_their_recipient_or_at_a_shutdown() {
    let (_root, mut alerts, cib) = after_a_temporary_failure();
    publish_with(&mut alerts, &cib.replace("r1", "r3"), "config", json!({}));
    assert_eq!(alerts.pending(), 0);
    let (_root, mut alerts, _) = after_a_temporary_failure();
    assert_eq!((alerts.abandon_retries(), alerts.pending()), (2, 0));
}
