//! Tests of the failover tracker.

use super::*;

fn operation(resource: &str, operation: &str, node: &str, failed: bool) -> EventData {
    EventData::OperationDone {
        node: node.into(),
        resource: resource.into(),
        operation: operation.into(),
        interval_ms: Some(if operation == "monitor" { 1000 } else { 0 }),
        rc: failed.into(),
        target_rc: Some(0),
        status: None,
        exec_ms: None,
        failed,
        reason: None,
        stderr: None,
    }
}

fn view(before: &[&str], members: &[&str]) -> EventData {
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let (members, before) = (names(members), Some(names(before)));
    EventData::ViewInstalled { view: None, members, before, anew: None, dc: None, version: None }
}

const START: EventData = EventData::TransitionStarted { transition: None, actions: None };
const END: EventData = EventData::TransitionEnded { transition: None, left_over: None };
const CHANGE: EventData =
    EventData::ConfigVersion { admin_epoch: 0, epoch: 9, digest: None, num_updates: None };

/// Feeds the events to a tracker. Returns the tracker and the failovers that have ended.
fn track(events: impl IntoIterator<Item = (u64, EventData)>) -> (Tracker, Vec<Failover>) {
    let mut tracker = Tracker::default();
    let changes = events
        .into_iter()
        .flat_map(|(wall_ms, data)| tracker.observe(&Event { wall_ms, ..Event::new("", data) }));
    let ended = changes.filter(|failover| failover.duration_ms.is_some()).collect();
    (tracker, ended)
}

fn recovered(failover: &Failover) -> Vec<String> {
    failover.recovered.iter().map(|(resource, node)| format!("{resource} {node}")).collect()
}

#[test]
fn the_phases_of_a_lost_node_add_up() {
    let (_, ended) = track([
        (5000, EventData::PeerSuspected { node: "n2".into(), silent_ms: 1000, ended_by: None }),
        (5010, view(&["n1", "n2"], &["n1"])),
        (5012, START),
        (5312, EventData::Fenced { node: "n2".into() }),
        (5352, operation("vip", "start", "n1", false)),
        (5400, END),
    ]);
    let phases: Vec<_> = ended[0].phases.iter().map(|phase| (phase.name, phase.duration_ms)).collect();
    assert_eq!(
        phases,
        [("detection", 1000), ("membership", 10), ("scheduling", 2), ("fencing", 300), ("recovery", 40)]
    );
    assert_eq!((ended[0].duration_ms, recovered(&ended[0])), (Some(1352), vec!["vip n1".into()]));
}

#[test]
fn a_reboot_within_the_timeout_is_a_failover() {
    let (tracker, _) = track([
        (1, EventData::PeerSuspected { node: "n2".into(), silent_ms: 0, ended_by: Some(Detection::NewBoot) }),
        (1, view(&["n1", "n2"], &["n1", "n2"])),
    ]);
    assert_eq!(tracker.current().unwrap().detected_by.as_deref(), Some("new_boot"));
}

#[test]
fn a_shutdown_is_no_failover_and_an_ignored_failure_ends_by_itself() {
    let (mut tracker, ended) = track([
        (1, EventData::Left { node: "n2".into() }),
        (2, view(&["n1", "n2"], &["n1"])),
        (3, operation("db", "monitor", "n1", true)),
    ]);
    assert!(ended.is_empty() && tracker.expire(IDLE_TIMEOUT_MS).is_none());
    assert_eq!(tracker.expire(2 * IDLE_TIMEOUT_MS).unwrap().cause, FailoverCause::ResourceFailed);
}

#[test]
fn a_blocked_resource_is_not_recovered_by_a_later_change() {
    let (tracker, ended) = track([
        (0, operation("app", "monitor", "n1", true)),
        (5, START),
        (20, operation("app", "stop", "n1", true)),
        (8000, CHANGE),
        (8005, START),
        (8020, operation("other", "start", "n1", false)),
        (8030, END),
    ]);
    assert!(tracker.current().is_none() && ended.len() == 1);
    assert_eq!((ended[0].duration_ms, recovered(&ended[0])), (Some(20), vec![]));
}

#[test]
fn a_change_after_the_loss_of_an_empty_node_is_no_recovery() {
    let (_, ended) = track([
        (0, view(&["n1", "n2"], &["n1"])),
        (3000, CHANGE),
        (3005, START),
        (3020, operation("other", "start", "n1", false)),
        (3030, END),
    ]);
    assert!(ended.len() == 1 && ended[0].recovered.is_empty(), "{ended:?}");
}

#[test]
fn dependents_are_recovered_and_unrelated_starts_are_not() {
    let (_, ended) = track([
        (0, operation("db", "monitor", "n1", true)),
        (5, START),
        (10, operation("web", "stop", "n1", false)),
        (15, operation("other", "start", "n2", false)),
        (20, operation("db", "promote", "n2", false)),
        (25, operation("db", "start", "n1", false)),
        (30, operation("web", "start", "n2", false)),
        (35, END),
    ]);
    assert_eq!(recovered(&ended[0]), ["db n2", "web n2"]);
}

#[test]
fn slow_fencing_and_its_repair_are_one_failover() {
    let (_, ended) = track([
        (0, view(&["n1", "n2"], &["n1"])),
        (5, START),
        (600_000, CHANGE),
        (600_005, START),
        (600_100, EventData::Fenced { node: "n2".into() }),
        (600_200, operation("vip", "start", "n1", false)),
        (600_210, END),
    ]);
    assert_eq!((ended.len(), recovered(&ended[0])), (1, vec!["vip n1".into()]));
}

#[test]
fn a_failed_stop_that_leads_to_fencing_is_one_failover() {
    let (_, ended) = track([
        (0, operation("app", "monitor", "n2", true)),
        (5, START),
        (20, operation("app", "stop", "n2", true)),
        (25, START),
        (200_000, EventData::Fenced { node: "n2".into() }),
        (200_010, view(&["n1", "n2"], &["n1"])),
        (200_020, operation("app", "start", "n1", false)),
        (200_030, operation("neighbour", "start", "n1", false)),
        (200_040, END),
    ]);
    assert_eq!((ended.len(), recovered(&ended[0])), (1, vec!["app n1".into(), "neighbour n1".into()]));
}

#[test]
fn a_failover_has_every_field_that_its_schema_requires() {
    let (tracker, _) = track([(1, view(&["n1", "n2"], &["n1"]))]);
    let sent = serde_json::to_value(tracker.current().unwrap()).unwrap();
    let schema = schemars::schema_for!(Failover);
    for name in schema.get("required").unwrap().as_array().unwrap() {
        assert!(sent.get(name.as_str().unwrap()).is_some(), "{name}");
    }
}

#[test]
fn a_resource_that_fails_again_at_once_was_not_recovered() {
    let relapses = |again_ms| {
        let (tracker, mut ended) = track([
            (0, operation("shop", "monitor", "n1", true)),
            (5, START),
            (20, operation("shop", "start", "n2", false)),
            (30, END),
            (again_ms, operation("shop", "monitor", "n2", true)),
        ]);
        ended[0].note_relapse(tracker.current().unwrap());
        (recovered(&ended[0]).len(), ended[0].not_recovered.len())
    };
    assert_eq!((relapses(2000), relapses(60_000)), ((0, 1), (1, 0)));
}

#[test]
fn a_service_that_is_stopped_for_its_check_was_not_recovered() {
    let (_, ended) = track([
        (0, view(&["n1", "n2"], &["n1"])),
        (5, START),
        (20, operation("web", "start", "n1", false)),
        (30, operation("web-check", "start", "n1", true)),
        (35, START),
        (40, operation("web", "stop", "n1", false)),
        (50, END),
    ]);
    assert!(ended[0].recovered.is_empty());
    assert_eq!(Vec::from_iter(&ended[0].not_recovered), ["web", "web-check"]);
}

#[test]
fn a_failed_resource_that_is_only_stopped_was_not_recovered() {
    let (_, ended) = track([
        (0, operation("web", "monitor", "n1", true)),
        (5, START),
        (20, operation("web", "stop", "n1", false)),
        (30, END),
    ]);
    assert_eq!(Vec::from_iter(&ended[0].not_recovered), ["web"]);
}
