//! Tests that stored events survive the conversion to their typed form and back.

use super::*;
use serde_json::json;

fn event(code: &str, fields: Value) -> Event {
    Event { number: 1, wall_ms: 2, mono_ms: 3, code: code.into(), text: String::new(), fields }
}

fn assert_round_trip(event: &Event) {
    let (data, mut copy) = (event.data(), event.clone());
    assert!(!matches!(data, EventData::Other { .. }), "{event:?}");
    copy.set_data(data);
    assert_eq!(&copy, event);
}

#[test]
fn the_journals_of_releases_round_trip() {
    let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures");
    let mut events = 0;
    for format in std::fs::read_dir(fixtures).unwrap().map(|entry| entry.unwrap().path()) {
        if format.is_dir() {
            let journal = std::fs::read_to_string(format.join("var/log/rhapsody/journal.jsonl")).unwrap();
            for line in journal.lines() {
                assert_round_trip(&serde_json::from_str(line).unwrap());
                events += 1;
            }
        }
    }
    assert!(events > 50, "{events}");
}

/// The fields are as the last release wrote them. These events share their code with others, or have nulls.
#[test]
fn events_that_the_fixtures_lack_round_trip() {
    for (code, fields) in [
        ("operation", json!({"node": "n1", "phase": "lost"})),
        (
            "operation",
            json!({"phase": "done", "operation": "stop", "resource": "a", "node": "n1", "interval_ms": null,
                "rc": 0, "target_rc": 0, "failed": false, "reason": null, "exec_ms": null}),
        ),
        ("peer_suspected", json!({"node": "n2", "silent_ms": 0, "ended_by": "new_boot"})),
        ("quorum", json!({"quorate": false})),
        ("quorum", json!({"expected": 3, "needed": 2})),
        ("quorum", json!({"forced": true})),
        ("quorum", json!({})),
        ("fence", json!({"node": "n2", "device": "d", "phase": "device", "result": "failed", "reason": "r"})),
        (
            "fence",
            json!({"node": "n2", "action": "off", "phase": "done", "result": "failed", "attempt": 1, "reason": "r"}),
        ),
        ("fence", json!({"node": "n2", "action": "off", "phase": "done", "reason": "r"})),
        ("fence", json!({"node": "n2", "action": "on", "phase": "slow"})),
        ("fence", json!({"node": "n2", "result": "confirmed"})),
        ("fence", json!({"node": "n2", "result": "alive"})),
        ("fence", json!({"node": "n2", "resources": ["a"]})),
        ("fence", json!({"node": "n2"})),
        ("fence_history_cleaned", json!({"node": null})),
        ("transition", json!({"transition": 4, "phase": "aborted", "reason": "r"})),
        ("transition", json!({"phase": "failed"})),
        ("transition", json!({"key": "k"})),
        ("attribute", json!({"node": "n1", "name": "a", "value": null, "elsewhere": true})),
        ("config", json!({"admin_epoch": 0, "epoch": 2, "num_updates": 7})),
        ("config", json!({"forced": true})),
        ("config", json!({})),
        ("config_damaged", Value::Null),
        ("ticket", json!({"ticket": "t", "values": {"granted": "true", "owner": null}})),
        ("ticket", json!({"ticket": "t", "values": null})),
        ("refused", json!({"node": "n2", "speaks": "1", "own": "2"})),
        ("refused", json!({"resource": "a", "tool": "t", "reason": "r"})),
        ("refused", json!({"dropped": "wrong_key"})),
    ] {
        assert_round_trip(&event(code, fields));
    }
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
