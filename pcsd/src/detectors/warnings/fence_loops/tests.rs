//! From the events of a journal to the warning.

use super::*;
use crate::commands::test_clusters::{DB, WEB, cluster};
use crate::run::events::fencings::Record;
use rhapsody_reports::core::{Detection, Event, EventData};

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
                wall_ms += 2 * fencings::BOOT_MS;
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

/// The notices five seconds after the last fencing of this journal.
fn notices_of(text: &str, cib: &Cib) -> Vec<Notice> {
    let record = journal(text);
    notice::notices(cib, record.failed_stops(), record.failed_stops()[0].fenced_ms + 5000)
}

#[test]
fn the_second_fencing_in_a_row_is_a_loop() {
    let cib = cluster(&format!("{WEB}{DB}"), "").cib;
    for (text, loops) in [
        (BOOT.to_owned(), 0),
        (format!("{BOOT}, n3 web stop 1"), 0),
        (format!("{BOOT}, {BOOT}"), 1),
        (format!("{BOOT}, {BOOT}").replace("web", "db:1"), 1),
        (format!("{BOOT}, n3 web stop 1, n3 rebooted"), 1),
        (format!("{BOOT}, started, {BOOT}"), 1),
        (format!("{BOOT}, n3 web stop 0, {BOOT}"), 0),
        (format!("{BOOT}, n3 web monitor 7, later, {BOOT}"), 0),
        (format!("{BOOT}, {BOOT}, n3 web monitor 7"), 0),
    ] {
        assert_eq!(notices_of(&text, &cib).len(), loops, "{text}");
    }
}

#[test]
fn a_loop_is_named_with_its_reason_and_with_the_risk_before_the_command() {
    let text = notices_of(&format!("{BOOT}, {BOOT}"), &cluster(WEB, "").cib).remove(0).warning.sentence();
    assert!(text.starts_with(
        "n3 was fenced 2 times in a row, because the stop of web fails there (it has crashed)."
    ));
    assert!(text.find("run twice").unwrap() < text.find("'rhapsody cluster disable n3 --wait'").unwrap());
}

#[test]
fn only_a_new_loop_has_a_new_key() {
    let cib = cluster(WEB, "").cib;
    let key = |more: &str| notices_of(&format!("{BOOT}, {BOOT}{more}"), &cib).remove(0).key;
    assert_eq!(key(""), key(&format!(", n3 web monitor 7, {BOOT}")));
    assert_ne!(key(""), key(&format!(", n3 web stop 0, {BOOT}, {BOOT}")));
}

#[test]
fn a_stored_ban_names_its_reason_and_its_end() {
    let ban = "<rsc_location id='fencing-ban-g-on-n3' rsc='g' node='n3' score='-INFINITY' resource-discovery='never'/>";
    let notices = notices_of(&format!("{BOOT}, {BOOT}"), &cluster(GROUP, ban).cib);
    assert_eq!(
        Vec::from_iter(notices.iter().map(|notice| notice.warning.sentence())),
        [
            "g is banned from n3, which was fenced repeatedly because the stop of web failed there (it has crashed). \
             The cluster would not notice a second copy there. \
             Repair it on n3, and then run 'rhapsody constraint delete fencing-ban-g-on-n3'"
        ]
    );
}

#[test]
fn the_journal_explains_a_fencing() {
    let record = journal(BOOT);
    let fencing = || FenceEvent { target: "n3".into(), state: FenceState::Success, ..FenceEvent::default() };
    let cause = |completed| record.cause(&FenceEvent { completed: Some(completed), ..fencing() });
    assert_eq!((cause(31), cause(90)), (Some("the stop of web has failed there (it has crashed)"), None));
}

#[test]
fn a_loop_ends_when_its_node_stays_without_the_failure() {
    let (record, cib) = (journal(&format!("{BOOT}, {BOOT}, n3 joined")), cluster(WEB, "").cib);
    assert_eq!([75_000, 200_000].map(|ms| notice::notices(&cib, record.failed_stops(), ms).len()), [1, 0]);
}
