//! Tests of the log lines for sequences of events.

use super::*;
use serde_json::{Value, json};

fn logged(events: &[(&str, &str, Value)]) -> Vec<String> {
    let mut story = Story::default();
    let event = |(at, (code, text, fields)): (usize, &(&str, &str, Value))| Event {
        number: at as u64 + 1,
        wall_ms: 1000 * at as u64,
        mono_ms: 0,
        code: (*code).into(),
        text: (*text).into(),
        fields: fields.clone(),
    };
    let lines = events.iter().enumerate().flat_map(|each| story.tell(&event(each)));
    lines.map(|line| format!("{} {}", line.priority.as_str(), line.text)).collect()
}

fn operation(
    phase: &str,
    task: &str,
    interval_ms: u64,
    rc: i32,
    failed: bool,
) -> (&'static str, &'static str, Value) {
    let fields = json!({"node": "n3", "resource": "web", "operation": task, "phase": phase,
        "interval_ms": interval_ms, "rc": rc, "exec_ms": 118, "failed": failed, "reason": if failed { "no answer" } else { "" }});
    ("operation", "", fields)
}

#[test]
fn a_lost_node_is_logged_from_detection_to_recovery() {
    let view = |members: &[&str]| ("view_installed", "", json!({"members": members}));
    let transition = |phase: &str| ("transition", "", json!({"phase": phase}));
    let seen = logged(&[
        ("started", "n1 begins", json!({"incarnation": 1})),
        view(&["n1", "n2", "n3"]),
        ("quorum", "quorum", json!({"quorate": true})),
        ("dc", "n1 coordinates", json!({"node": "n1"})),
        transition("end"),
        ("peer_suspected", "n2 is silent for 950 ms", json!({"node": "n2"})),
        view(&["n1", "n3"]),
        ("quorum", "quorum", json!({"quorate": true})),
        transition("start"),
        ("fence", "n2 is to be fenced (reboot)", json!({"node": "n2", "action": "reboot", "phase": "start"})),
        (
            "fence",
            "n2 was fenced by ipmi in 76 ms",
            json!({"node": "n2", "device": "ipmi", "action": "reboot", "phase": "done", "result": "ok", "exec_ms": 76}),
        ),
        ("fenced", "n2 is fenced", json!({"node": "n2"})),
        operation("start", "start", 0, 0, false),
        operation("done", "start", 0, 0, false),
        operation("done", "monitor", 10_000, 0, false),
        transition("end"),
    ]);
    assert_eq!(
        seen,
        [
            "notice The cluster starts on this node.",
            "notice Node n1 is online.",
            "notice Node n2 is online.",
            "notice Node n3 is online.",
            "notice The cluster has quorum.",
            "info Node n1 is the DC.",
            "warning Node n2 does not answer.",
            "warning Node n2 is lost.",
            "notice Start fail-over: node n2 is lost.",
            "warning Node n2 is to be fenced (reboot).",
            "notice Node n2 was fenced by ipmi. (reboot, 0.076 s)",
            "info Resource web tries to start on n3.",
            "info Resource web started on n3. (rc=0, 0.118 s)",
            "notice Fail-over is complete after 8.000 s: web on n3.",
        ]
    );
}

#[test]
fn failures_changes_and_attributes() {
    let attribute =
        |name: &str, value: Value| ("attribute", "", json!({"node": "n1", "name": name, "value": value}));
    let seen = logged(&[
        ("change", "", json!({"user": "ann", "changes": "primitive web made"})),
        ("config", "configuration 0.2", json!({"epoch": 2})),
        ("command", "", json!({"user": "ann", "command": "resource.create"})),
        ("command", "", json!({"user": "ann", "command": "rhapsody.resource.cleanup"})),
        operation("done", "monitor", 0, 7, false),
        (
            "operation",
            "",
            json!({"node": "n1", "resource": "web", "operation": "monitor", "phase": "done", "interval_ms": 0, "rc": 0, "target_rc": 7}),
        ),
        operation("done", "monitor", 10_000, 7, true),
        attribute("fail-count-web#monitor_10000", json!("1")),
        attribute("default_ping_set", json!("0")),
        attribute("default_ping_set", Value::Null),
        operation("done", "start", 0, 1, true),
        ("disk", "the configuration cannot be stored: full", json!({"ok": false})),
        ("quorum", "quorum lost", json!({"quorate": false})),
        ("left", "n2 leaves", json!({"node": "n2"})),
    ]);
    assert_eq!(
        seen,
        [
            "info User ann changed the configuration: primitive web made.",
            "info User ann ran rhapsody.resource.cleanup.",
            "notice Resource web was found running on n1. (monitor, rc=0)",
            "error Resource web has failed on n3: no answer. (monitor, rc=7)",
            "notice Start fail-over: resource web has failed on n3.",
            "info Attribute default_ping_set of node n1 is 0.",
            "info Attribute default_ping_set of node n1 is gone.",
            "error Resource web could not start on n3: no answer. (start, rc=1)",
            "error The configuration cannot be stored: full.",
            "warning The cluster has no quorum.",
        ]
    );
}

/// Another node was the DC for the first loss, so this node never saw the end of that failover.
#[test]
fn a_new_dc_counts_from_the_latest_loss() {
    let view = |members: &[&str]| ("view_installed", "", json!({"members": members}));
    let transition = |phase: &str| ("transition", "", json!({"phase": phase}));
    let seen = logged(&[
        view(&["n1", "n2", "n3", "n4"]),
        view(&["n1", "n2", "n3"]),
        operation("done", "start", 0, 0, false),
        view(&["n1", "n2"]),
        transition("start"),
        transition("end"),
    ]);
    assert_eq!(seen.last().map(String::as_str), Some("notice Fail-over is complete after 1.000 s."));
}

/// If nothing ran on the lost node, no transition follows the loss. The next transition belongs to an unrelated
/// change.
#[test]
fn a_change_long_after_a_loss_ends_no_failover() {
    let view = |members: &[&str]| ("view_installed", "", json!({"members": members}));
    let transition = |phase: &str| ("transition", "", json!({"phase": phase}));
    let mut events = vec![view(&["n1", "n2"]), view(&["n1"])];
    events.extend((0..20).map(|_| ("quorum", "quorum", json!({"quorate": true}))));
    events.extend([transition("start"), transition("end")]);
    let seen = logged(&events);
    assert!(!seen.iter().any(|line| line.contains("Fail-over is complete")), "{seen:#?}");
}

/// The node rejoined before any view excluded it. Its announced shutdown must not make a later crash look clean.
#[test]
fn a_quick_restart_is_logged_as_any_other() {
    let view = |anew: &[&str]| ("view_installed", "", json!({"members": ["n1", "n2"], "anew": anew}));
    let seen = logged(&[
        view(&[]),
        ("left", "n2 leaves", json!({"node": "n2"})),
        view(&["n2"]),
        ("view_installed", "", json!({"members": ["n1"]})),
    ]);
    assert_eq!(
        seen[2..],
        [
            "notice Node n2 has left the cluster.",
            "notice Node n2 is online.",
            "warning Node n2 is lost.",
            "notice Start fail-over: node n2 is lost.",
        ]
    );
}

#[test]
fn a_reader_that_starts_at_a_loss_sees_it() {
    let view = json!({"members": ["n1"], "before": ["n1", "n2"]});
    assert_eq!(
        logged(&[("view_installed", "", view)]),
        ["warning Node n2 is lost.", "notice Start fail-over: node n2 is lost."]
    );
}

#[test]
fn a_lost_network_begins_a_failover_if_a_transition_follows() {
    let lost =
        || ("attribute", "", json!({"node": "n1", "name": "ping", "value": "0", "threshold": "ping lt 100"}));
    let transition = |phase: &str| ("transition", "", json!({"phase": phase}));
    assert_eq!(
        logged(&[lost(), transition("start"), transition("end")]),
        [
            "warning Attribute ping of node n1 is 0, which bans resources from it. (ping lt 100)",
            "notice Start fail-over: ping lt 100 on n1.",
            "notice Fail-over is complete after 1.000 s.",
        ]
    );
    let mut events = vec![lost()];
    events.extend((0..9).map(|_| ("view", "", Value::Null)));
    events.extend([transition("start"), transition("end")]);
    assert_eq!(logged(&events).len(), 1);
}

#[test]
fn the_dc_ends_a_failover_that_began_on_another_node() {
    let event = |(code, text, fields): (&str, &str, Value)| Event {
        number: 1,
        wall_ms: 0,
        mono_ms: 0,
        code: code.into(),
        text: text.into(),
        fields,
    };
    let mut story = Story::default();
    story.overhear(&event(operation("done", "monitor", 10_000, 7, true)));
    story.tell(&event(("transition", "", json!({"phase": "start"}))));
    let end = story.tell(&event(("transition", "", json!({"phase": "end"}))));
    assert_eq!(end, [line(Priority::Notice, "Fail-over is complete after 0.000 s.")]);
}

#[test]
fn a_degraded_resource_has_not_failed() {
    let monitor = |target_rc: i32| {
        let mut event = operation("done", "monitor", 10_000, 190, true);
        event.2["target_rc"] = target_rc.into();
        logged(&[event]).join("\n")
    };
    assert_eq!(monitor(0), "warning Resource web runs degraded on n3. (monitor, rc=190)");
    assert!(monitor(8).contains("has failed"), "it should be promoted");
}

#[test]
fn newlines_and_escape_sequences_in_values_are_escaped() {
    let fields = serde_json::json!({"node": "n1", "name": "a", "value": "x\nforged\u{1b}[2J"});
    let event =
        Event { number: 1, wall_ms: 0, mono_ms: 0, code: "attribute".into(), text: String::new(), fields };
    assert_eq!(Story::default().tell(&event)[0].text, "Attribute a of node n1 is x\\nforged\\u001b[2J.");
}

#[test]
fn stderr_follows_the_failure() {
    let mut failure = operation("done", "start", 0, 1, true);
    failure.2["stderr"] = "one\ntwo".into();
    let seen = logged(&[failure]);
    let want = ["one", "two"].map(|line| format!("warning Resource web start on n3, stderr: {line}"));
    assert!(seen[0].starts_with("error Resource web could not start"), "{seen:?}");
    assert_eq!(seen[1..], want);
}
