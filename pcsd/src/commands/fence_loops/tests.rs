//! From the events of a journal to the ban.

use super::*;
use crate::commands::test_clusters::{DB, WEB, cluster, edited, location, settled};
use rhapsody_api::core::{Detection, Event, EventData};
use rhapsody_procedures::View;

const GROUP: &str = "<group id='g'><primitive id='link' class='ocf' provider='heartbeat' type='Dummy'/>\
                     <primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/></group>";
/// n3 boots, cannot stop `web`, and is fenced.
const BOOT: &str = "n3 web monitor 1, n3 web stop 1, n3 fenced";

/// Reads a journal such as [`BOOT`]. Its events are ten seconds apart.
fn journal(text: &str) -> Record {
    let (mut record, mut wall_ms) = (Record::default(), 0);
    for entry in text.split(", ") {
        wall_ms += 10_000;
        let data = match entry.split(' ').collect::<Vec<_>>()[..] {
            ["later"] => {
                wall_ms += 2 * record::BOOT_MS;
                continue;
            }
            ["started"] => EventData::Started { incarnation: None, epoch: None },
            [node, "fenced"] => EventData::Fenced { node: node.into() },
            [node, "rebooted"] => EventData::PeerSuspected {
                node: node.into(),
                silent_ms: 0,
                ended_by: Some(Detection::NewBoot),
            },
            [node, "joined"] => {
                let members = vec![node.into()];
                EventData::ViewInstalled {
                    view: None,
                    members,
                    before: None,
                    anew: None,
                    dc: None,
                    version: None,
                }
            }
            [node, resource, operation, rc] => EventData::OperationDone {
                node: node.into(),
                resource: resource.into(),
                operation: operation.into(),
                interval_ms: Some(0),
                rc: rc.parse().unwrap(),
                target_rc: None,
                status: None,
                exec_ms: None,
                failed: rc == "1",
                reason: (operation == "monitor").then(|| "it has crashed".to_owned()),
                stderr: None,
            },
            _ => panic!("{entry}"),
        };
        record.observe(&Event { wall_ms, ..Event::new("", data) });
    }
    record
}

fn fencing(client: &str) -> FenceEvent {
    let (target, action, client) = ("n3".into(), "reboot".into(), client.into());
    FenceEvent { target, action, client, state: FenceState::Success, ..FenceEvent::default() }
}

/// The resource that is banned from n3 after this journal.
fn banned(text: &str, view: &View) -> Option<String> {
    let record = journal(text);
    let stop = record.failed_stops().iter().find(|stop| stop.node == "n3").unwrap();
    ban::target(stop, view, &[fencing("rhapsody-core")])
}

/// A cluster in which `resource` runs, but not on n3.
fn running(resources: &str, resource: &str) -> View {
    cluster(resources, &location(resource, "n3", "-INFINITY"))
}

fn stopped() -> View {
    cluster(WEB, &["n1", "n2", "n3"].map(|node| location("web", node, "-INFINITY")).concat())
}

#[test]
fn the_second_fencing_bans_a_resource_that_runs_elsewhere() {
    let view = running(WEB, "web");
    assert_eq!(banned(BOOT, &view), None);
    assert_eq!(banned(&format!("{BOOT}, n3 web monitor 1, n3 web stop 1"), &view), None, "not fenced yet");
    assert_eq!(banned(&format!("{BOOT}, {BOOT}"), &view).unwrap(), "web");
    let ran_before = format!("n3 web start 0, later, n3 web stop 1, n3 fenced, later, {BOOT}");
    assert_eq!(banned(&ran_before, &view).unwrap(), "web");
}

#[test]
fn a_fault_on_all_nodes_bans_none_and_is_reported() {
    let (view, text) = (stopped(), format!("{BOOT}, n1 web start 1, {BOOT}"));
    assert_eq!(banned(&text, &view), None);
    let notices = ban::notices(&view.cib, journal(&text).failed_stops(), 80_000);
    let expected = "n3 was fenced 2 times in a row, because the stop of web fails there (it has crashed).";
    assert!(notices.len() == 1 && notices[0].warning.text.starts_with(expected));
    let repaired = journal(&format!("{text}, n3 web monitor 7"));
    assert!(ban::notices(&view.cib, repaired.failed_stops(), 90_000).is_empty());
    assert_eq!(banned(&format!("{BOOT}, n1 web start 0, {BOOT}"), &view).unwrap(), "web");
}

#[test]
fn nothing_is_banned_that_has_worked_there_or_may_have() {
    let view = running(WEB, "web");
    for between in [
        "n3 web start 0",
        "n3 web monitor 0",
        "n3 web monitor 8",
        "n3 web stop 0",
        "n3 web start 0, n3 fenced",
        "n3 web monitor 7, later",
        // A power failure of the site has hit this node too.
        "started",
    ] {
        assert_eq!(banned(&format!("{BOOT}, {between}, {BOOT}"), &view), None, "{between}");
    }
    assert_eq!(banned(&format!("{BOOT}, {BOOT}, n3 web monitor 7"), &view), None, "repaired");
    assert_eq!(banned(&format!("{BOOT}, started, {BOOT}, {BOOT}"), &view).unwrap(), "web");
    let back = cluster(WEB, &location("web", "n3", "INFINITY"));
    assert_eq!(banned(&format!("{BOOT}, n1 web start 0, {BOOT}"), &back), None, "active there");
}

#[test]
fn only_fencing_by_the_embedded_core_bans() {
    let record = journal(&format!("{BOOT}, {BOOT}"));
    for client in ["stonith_admin", "pacemaker-controld.812"] {
        assert_eq!(ban::target(&record.failed_stops()[0], &running(WEB, "web"), &[fencing(client)]), None);
    }
}

#[test]
fn a_clone_or_group_is_banned_whole_unless_that_would_hide_a_running_member() {
    let twice = format!("{BOOT}, {BOOT}");
    assert_eq!(banned(&twice.replace("web", "db:1"), &running(DB, "db-clone")).unwrap(), "db-clone");
    assert_eq!(banned(&twice, &running(GROUP, "g")).unwrap(), "g");
    let with_link = format!("{BOOT}, n3 link monitor 0, {BOOT}");
    assert_eq!(banned(&with_link, &running(GROUP, "g")).unwrap(), "web");
    let cloned = running(&format!("<clone id='c'>{GROUP}</clone>"), "c");
    assert_eq!((banned(&twice, &cloned).as_deref(), banned(&with_link, &cloned)), (Some("c"), None));
}

#[test]
fn a_ban_keeps_the_resource_away_and_names_its_reason_and_its_end() {
    let record = journal(&format!("{BOOT}, {BOOT}"));
    let view = cluster(GROUP, &location("g", "n3", "INFINITY"));
    for resource in ["g", "web"] {
        let view = settled(&view, |cib| ban::add(cib, resource, "n3"));
        assert!(view.instances().filter(|instance| instance.node != "n3").count() == 2, "{resource}");
    }
    let view = edited(&view, |cib| ban::add(cib, "g", "n3"));
    let notices = ban::notices(&view.cib, record.failed_stops(), 70_000);
    assert_eq!(
        Vec::from_iter(notices.iter().map(|notice| &notice.warning.text)),
        [
            "g is banned from n3, which was fenced repeatedly because the stop of web failed there (it has crashed). \
          Repair it on n3, and then run 'rhapsody constraint delete fencing-ban-g-on-n3'"
        ]
    );
}

#[test]
fn the_journal_explains_a_fencing() {
    let record = journal(BOOT);
    let cause = |completed| record.cause(&FenceEvent { completed: Some(completed), ..fencing("") });
    assert_eq!((cause(31), cause(90)), (Some("the stop of web has failed there (it has crashed)"), None));
}

#[test]
fn the_fencing_of_a_dc_counts_if_the_history_confirms_it() {
    let record = journal(&format!("{BOOT}, n3 web monitor 1, n3 web stop 1, n3 rebooted"));
    let ended_at = |completed| FenceEvent { completed: Some(completed), ..fencing("rhapsody-core") };
    let banned =
        |completed| ban::target(&record.failed_stops()[0], &running(WEB, "web"), &[ended_at(completed)]);
    assert_eq!((banned(52).as_deref(), banned(20)), (Some("web"), None));
    assert!(record.cause(&ended_at(52)).is_some());
}

#[test]
fn a_lifted_ban_is_no_loop() {
    let (record, view) = (journal(&format!("{BOOT}, {BOOT}, n3 joined")), running(WEB, "web"));
    assert_eq!([75_000, 200_000].map(|ms| ban::notices(&view.cib, record.failed_stops(), ms).len()), [1, 0]);
}
