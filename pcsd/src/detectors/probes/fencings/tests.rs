//! Tests of the tracker, on simulated clusters, and of the record.

use super::Tracker;
use super::switching::{concerned_devices, narrow};
use crate::commands::test_clusters::*;
use rhapsody_fencing::devices::Device;
use rhapsody_procedures::View;
use rhapsody_readiness::tested::{DeviceTest, FencingRecord, Takeover};
use rhapsody_reports::core::{FenceEvent, FenceState};
use std::collections::BTreeMap;

fn fencing() -> FenceEvent {
    FenceEvent {
        target: "n1".to_owned(),
        action: "reboot".to_owned(),
        state: FenceState::Success,
        completed: Some(NOW),
        ..FenceEvent::default()
    }
}

fn tracking(view: &View) -> Tracker {
    let mut tracker = Tracker::default();
    tracker.step(view, &[], NOW);
    tracker
}

fn without_n1(view: &View) -> View {
    offline(&with_attribute(view, "n1", "standby", "on"), "n1")
}

fn after_fencing(tracker: &mut Tracker, view: &View, seconds: i64) -> BTreeMap<String, Takeover> {
    tracker.step(view, &[fencing()], NOW + seconds)
}

#[test]
fn a_node_keeps_its_services_on_record_while_its_fencing_is_pending() {
    let view = cluster(WEB, "");
    let (mut tracker, gone) = (tracking(&view), without_n1(&view));
    for _ in 0..2 {
        tracker.step(&gone, &[FenceEvent { state: FenceState::Pending, ..fencing() }], NOW);
    }
    let seen = after_fencing(&mut tracker, &gone, 9);
    assert_eq!(seen.len(), 1);
}

#[test]
fn a_start_or_a_promotion_elsewhere_is_a_takeover_unless_it_preceded_the_fencing() {
    for (resources, name) in [(WEB, "web"), (DB, "db")] {
        let view = cluster(resources, "");
        let moved = without_n1(&view);
        assert_eq!(after_fencing(&mut tracking(&view), &moved, 1)[name], Takeover::new(NOW, "n1", None));
        let mut tracker = tracking(&view);
        tracker.step(&moved, &[], NOW);
        assert!(after_fencing(&mut tracker, &moved, 1).is_empty());
        assert!(after_fencing(&mut Tracker::default(), &moved, 1).is_empty(), "it is history");
    }
}

#[test]
fn a_failure_within_the_watch_fails_the_takeover_and_a_repair_does_not_undo_that() {
    let view = cluster(WEB, "");
    let moved = without_n1(&view);
    let failed = edited(&moved, |cib| set_transient(cib, "n2", "fail-count-web#monitor_0", "1"));
    for (seconds, is_failure) in [(20, true), (40, false)] {
        let mut tracker = tracking(&view);
        after_fencing(&mut tracker, &moved, 1);
        after_fencing(&mut tracker, &moved, seconds);
        let takeovers = after_fencing(&mut tracker, &failed, seconds);
        assert_eq!(takeovers.get("web").is_some_and(|it| it.failure.is_some()), is_failure);
        assert!(after_fencing(&mut tracker, &moved, 50).is_empty() && !tracker.is_busy());
    }
}

#[test]
fn a_service_that_stays_down_has_failed_its_takeover() {
    let view = cluster(WEB, &(location("web", "n2", "-INFINITY") + &location("web", "n3", "-INFINITY")));
    let (mut tracker, down) = (tracking(&view), without_n1(&view));
    assert!(after_fencing(&mut tracker, &down, 1).is_empty());
    assert!(after_fencing(&mut tracker, &down, 200)["web"].failure.is_some());
}

#[test]
fn a_merge_keeps_the_later_takeover_and_else_the_failure() {
    let record = |at, failure: Option<&str>| {
        let mut record = FencingRecord::default();
        record.takeovers.insert("web".to_owned(), Takeover::new(at, "n1", failure.map(str::to_owned)));
        record
    };
    for (loser, winner) in
        [(record(1, Some("down")), record(2, None)), (record(1, None), record(1, Some("down")))]
    {
        for (mut first, second) in [(loser.clone(), winner.clone()), (winner.clone(), loser)] {
            first.merge(second);
            assert_eq!(first, winner);
        }
    }
}

#[test]
fn a_test_concerns_only_the_devices_that_may_have_been_used() {
    let device = |id: &str| Device {
        id: id.to_owned(),
        agent: format!("fence_{id}"),
        params: BTreeMap::new(),
        unfences: false,
        assignment: None,
    };
    for (text, logged, doubted, proved) in [
        ("a", None, "a", "a"),
        ("a b+c", Some("c"), "b c", "b c"),
        ("a b", None, "a b", ""),
        ("a watchdog", None, "a", "a"),
        ("a+scsi", None, "a", "a scsi"),
        ("a scsi", None, "", ""),
        ("a scsi", Some("a"), "a", "a"),
    ] {
        let mut levels: Vec<Vec<Device>> =
            text.split(' ').map(|level| level.split('+').map(device).collect()).collect();
        narrow(&mut levels, logged);
        let concerned = |kept_running| Vec::from_iter(concerned_devices(&levels, kept_running)).join(" ");
        assert_eq!([true, false].map(concerned), [doubted, proved], "{text}");
    }
}

#[test]
fn only_a_later_test_of_the_same_device_and_node_clears_it() {
    let record = |node: &str, device: &str, at, kept_running| {
        let mut record = FencingRecord::default();
        record
            .device_tests
            .insert(node.to_owned(), [(device.to_owned(), DeviceTest::new(at, kept_running))].into());
        record
    };
    for (node, device, at, left) in
        [("n1", "a", 6, 0), ("n1", "a", 5, 1), ("n1", "b", 6, 1), ("n2", "a", 6, 1)]
    {
        let mut merged = record(node, device, at, false);
        merged.merge(record("n1", "a", 5, true));
        assert_eq!(merged.ineffective_devices("n1").len(), left);
    }
}
