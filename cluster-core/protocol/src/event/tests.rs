//! Tests that stored events survive the conversion to their typed form and back.
//!
//! The literal events are as the last release wrote them. They cover what the fixtures lack: events that share their
//! code with others, and fields that are null.

use super::*;
use serde_json::json;

fn event(code: &str, fields: Value) -> Event {
    Event { number: 1, wall_ms: 2, mono_ms: 3, code: code.into(), text: String::new(), fields }
}

/// Asserts that the event matches a row, and that writing its typed form reproduces it.
fn assert_round_trip(event: &Event) {
    let (data, mut copy) = (event.data(), event.clone());
    assert!(!matches!(data, EventData::Other { .. }), "{event:?}");
    copy.set_data(data);
    assert_eq!(&copy, event);
}

fn assert_fields_round_trip(code: &str, cases: &[Value]) {
    for fields in cases {
        assert_round_trip(&event(code, fields.clone()));
    }
}

#[test]
fn the_journals_of_releases_round_trip() {
    let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures");
    let entries = std::fs::read_dir(fixtures).unwrap().map(|entry| entry.unwrap().path());
    let mut count = 0;
    for release in entries.filter(|path| path.is_dir()) {
        let journal = std::fs::read_to_string(release.join("var/log/rhapsody/journal.jsonl")).unwrap();
        for line in journal.lines() {
            assert_round_trip(&serde_json::from_str(line).unwrap());
            count += 1;
        }
    }
    assert!(count > 50, "the fixtures have only {count} events");
}

#[test]
fn operation_events_round_trip() {
    let lost = json!({"node": "n1", "phase": "lost"});
    let done_with_nulls = json!({
        "phase": "done", "operation": "stop", "resource": "a", "node": "n1", "interval_ms": null,
        "rc": 0, "target_rc": 0, "failed": false, "reason": null, "exec_ms": null,
    });
    assert_fields_round_trip("operation", &[lost, done_with_nulls]);
}

#[test]
fn membership_and_quorum_events_round_trip() {
    let rebooted = json!({"node": "n2", "silent_ms": 0, "ended_by": "new_boot"});
    assert_fields_round_trip("peer_suspected", &[rebooted]);
    let quorum =
        [json!({"quorate": false}), json!({"expected": 3, "needed": 2}), json!({"forced": true}), json!({})];
    assert_fields_round_trip("quorum", &quorum);
}

#[test]
fn fencing_events_round_trip() {
    let cases = [
        json!({"node": "n2", "device": "d", "phase": "device", "result": "failed", "reason": "r"}),
        json!({
            "node": "n2", "action": "off", "phase": "done", "result": "failed", "attempt": 1, "reason": "r",
        }),
        json!({"node": "n2", "action": "off", "phase": "done", "reason": "r"}),
        json!({"node": "n2", "action": "on", "phase": "slow"}),
        json!({"node": "n2", "result": "confirmed"}),
        json!({"node": "n2", "result": "alive"}),
        json!({"node": "n2", "resources": ["a"]}),
        json!({"node": "n2"}),
    ];
    assert_fields_round_trip("fence", &cases);
    assert_fields_round_trip("fence_history_cleaned", &[json!({"node": null})]);
}

#[test]
fn transition_events_round_trip() {
    let aborted = json!({"transition": 4, "phase": "aborted", "reason": "r"});
    assert_fields_round_trip("transition", &[aborted, json!({"phase": "failed"}), json!({"key": "k"})]);
}

#[test]
fn configuration_events_round_trip() {
    let version = json!({"admin_epoch": 0, "epoch": 2, "num_updates": 7});
    assert_fields_round_trip("config", &[version, json!({"forced": true}), json!({})]);
    assert_fields_round_trip("config_damaged", &[Value::Null]);
}

#[test]
fn deletions_of_attributes_and_tickets_keep_their_nulls() {
    let attribute = json!({"node": "n1", "name": "a", "value": null, "elsewhere": true});
    assert_fields_round_trip("attribute", &[attribute]);
    let owner_deleted = json!({"ticket": "t", "values": {"granted": "true", "owner": null}});
    assert_fields_round_trip("ticket", &[owner_deleted, json!({"ticket": "t", "values": null})]);
}

#[test]
fn refusals_round_trip() {
    let join = json!({"node": "n2", "speaks": "1", "own": "2"});
    let call = json!({"resource": "a", "tool": "t", "reason": "r"});
    assert_fields_round_trip("refused", &[join, call, json!({"dropped": "wrong_key"})]);
}

#[test]
fn unknown_events_are_kept_whole() {
    for (code, fields) in [
        ("of_a_later_release", json!({"node": "n1"})),
        ("fence", json!({"node": "n1", "phase": "of_a_later_release"})),
        ("dc", json!({"node": 7})),
    ] {
        let data = event(code, fields.clone()).data();
        assert_eq!(data, EventData::Other { code: code.into(), fields: fields.clone() });
        assert_eq!(Event::new("", data).fields, fields);
    }
}

#[test]
fn unknown_fields_are_ignored() {
    assert_eq!(event("dc", json!({"node": "n1", "later": 1})).data(), EventData::Dc { node: "n1".into() });
}
