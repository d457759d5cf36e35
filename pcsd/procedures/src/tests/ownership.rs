//! Timers, restored records, and the records of the last release.

use super::clusters::*;
use super::{UNFORCED, drained};
use crate::follow::Progress;
use crate::records::restored::{self, Seen};
use crate::records::{self, DRAIN, Drain, Mode, Reason, STANDBY_REASON};
use crate::timers::{self, Timer};
use crate::view::View;
use crate::{drain, preferences};
use rhapsody_cib::Cib;

/// The cluster with n1 in this mode until the time 100.
fn with_timer(view: &View, mode: Mode) -> View {
    let reason = Reason { by: "ann".to_owned(), since: 10, until: Some(100), ..Reason::default() };
    settled(view, |cib| {
        records::set(cib, "n1", mode.attribute, "on");
        records::write(cib, "n1", mode.reason_attribute, &reason);
    })
}

fn timer(view: &View) -> Timer {
    timers::all(&view.cib).pop().unwrap()
}

fn status(cib: &Cib) -> String {
    records::warnings(cib).into_iter().map(|warning| warning.text).collect::<Vec<_>>().join("\n")
}

#[test]
fn a_timer_does_not_outlive_its_own_standby() {
    let timed = with_timer(&cluster(WEB, ""), Mode::STANDBY);
    assert!(status(&timed.cib).starts_with("n1 is in standby (by ann since 19"));
    assert!(timers::outdated_reasons(&timed.cib).is_empty());
    for value in ["off", "true"] {
        let cib = with_attribute(&timed, "n1", "standby", value).cib;
        assert!(timers::all(&cib).is_empty() && status(&cib).is_empty());
        assert_eq!(timers::outdated_reasons(&cib), [("n1".to_owned(), STANDBY_REASON)]);
    }
    assert!(timers::all(&edited(&timed, |cib| drain::begin(cib, "n1", &Drain::default())).cib).is_empty());
}

#[test]
fn a_timer_ends_its_standby_but_not_a_drain() {
    let view = cluster(WEB, "");
    for (view, stays_out) in [(drained(&view, "n1", UNFORCED), true), (view, false)] {
        let timed = with_timer(&view, Mode::STANDBY);
        let cib = edited(&timed, |cib| timer(&timed).end(cib)).cib;
        assert!(timers::all(&cib).is_empty());
        assert_eq!(records::is_on(&cib, "n1", "standby"), stays_out);
    }
}

#[test]
fn a_maintenance_ends_only_if_the_cluster_would_do_nothing() {
    let timed = with_timer(&cluster(WEB, ""), Mode::MAINTENANCE);
    let obstacle = |view: &View| timer(view).predict_end(view).err();
    assert_eq!(obstacle(&timed), None);
    assert_eq!(obstacle(&offline(&timed, "n1")).unwrap(), "the cluster does not run on n1");
    assert_eq!(obstacle(&with_attribute(&timed, "n1", "standby", "on")).unwrap(), "web would be stopped");
    assert!(obstacle(&edited(&timed, |cib| set_property(cib, "maintenance-mode", "true"))).is_some());
}

#[test]
fn an_overdue_maintenance_has_a_warning_and_no_timer() {
    let timed = with_timer(&cluster(WEB, ""), Mode::MAINTENANCE);
    let cib = edited(&timed, |cib| timer(&timed).mark_overdue(cib, "web would be stopped")).cib;
    assert!(timers::all(&cib).is_empty() && records::is_on(&cib, "n1", "maintenance"));
    let text = status(&cib);
    assert!(
        text.starts_with("The maintenance of n1 is overdue") && text.contains("but web would be stopped."),
        "{text}"
    );
}

#[test]
fn a_record_is_restored_if_it_is_neither_known_nor_newer() {
    let cib = with_timer(&cluster(WEB, ""), Mode::STANDBY).cib;
    let epoch = cib.version().epoch + 1;
    assert!(Seen::new(epoch - 1, None, 1000).restored(&cib).is_empty(), "it is new");
    assert!(Seen::new(epoch + 5, Some(&cib), 1000).restored(&cib).is_empty(), "it has been there all along");
    let restored = Seen::new(epoch + 5, None, 1000).restored(&cib);
    let mut inert = cib.clone();
    restored[0].make_inert(&mut inert);
    assert!(timers::all(&inert).is_empty() && records::is_on(&inert, "n1", "standby"));
}

#[test]
fn a_change_that_brings_a_timer_back_is_disarmed_at_once() {
    let before = cluster(WEB, "");
    let timed = with_timer(&before, Mode::STANDBY).cib;
    let has_timer = |old: &Cib| {
        let mut new = timed.clone();
        restored::disarm(old, &mut new);
        !timers::all(&new).is_empty()
    };
    let in_next_epoch = |mut cib: Cib| {
        cib.set_version(rhapsody_cib::Version { epoch: timed.version().epoch + 1, ..cib.version() });
        cib
    };
    assert!(has_timer(&before.cib), "this change sets it");
    assert!(has_timer(&in_next_epoch(timed.clone())), "it is unchanged");
    assert!(!has_timer(&in_next_epoch(before.cib)));
}

const RELEASES: [&str; 7] = ["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"];

/// The CIB of a release in the middle of this work, in which web moves from n1 to n2.
fn unfinished(release: &str, work: &str) -> Cib {
    let path = format!("{}/../../tests/fixtures/{release}/unfinished/{work}.xml", env!("CARGO_MANIFEST_DIR"));
    Cib::parse(&std::fs::read_to_string(path).unwrap()).unwrap()
}

#[test]
fn the_unfinished_work_of_each_release_goes_on() {
    for release in RELEASES {
        for (work, is_for_reboot) in [("drain", false), ("reboot", true)] {
            let cib = unfinished(release, work);
            let record = drain::active_drain(&cib, "n1").unwrap();
            assert!(drain::is_under_way(&cib, "n1", &record) && Seen::default().restored(&cib).is_empty());
            assert_eq!(records::claim(&cib, "n1").is_none(), is_for_reboot);
            assert_eq!(records::unfinished_reboot(&cib).is_some(), is_for_reboot);
            assert!(
                matches!(drain::progress(&View::new(cib, NOW), "n1"), Progress::Stuck(_)),
                "web is still starting"
            );
        }
        let cib = unfinished(release, "rehearsal");
        let (owner, record) = records::rehearsal(&cib).unwrap();
        assert_eq!((owner.as_str(), record.node.as_str(), record.homes.len()), ("n3", "n2", 1));
        assert_eq!(preferences::find(&cib, preferences::OF_REHEARSAL).len(), record.constraints.len());
    }
}

#[test]
fn the_restored_work_of_each_release_is_inert() {
    for work in ["drain", "reboot", "rehearsal"] {
        for mut cib in RELEASES.map(|release| unfinished(release, work)) {
            let later = Seen::new(cib.version().epoch + 10, None, i64::MAX / 2);
            later.restored(&cib).iter().for_each(|record| record.make_inert(&mut cib));
            assert!(records::read::<Drain>(&cib, "n1", DRAIN).is_none_or(|record| record.complete), "{work}");
            assert!(records::unfinished_reboot(&cib).is_none_or(|run| run.stopped.is_some()), "{work}");
            assert!(records::rehearsal(&cib).is_none() && !cib.to_xml().contains("for-now"), "{work}");
        }
    }
}

#[test]
fn a_drain_that_an_older_pcsd_has_marked_complete_can_still_be_undone() {
    let view = drained(&cluster(WEB, ""), "n1", UNFORCED);
    let record = drain::active_drain(&view.cib, "n1").unwrap();
    let is_under_way = |start| {
        let stored = Drain { complete: true, start, ..record.clone() };
        drain::is_under_way(
            &edited(&view, |cib| records::write(cib, "n1", DRAIN, &stored)).cib,
            "n1",
            &record,
        )
    };
    assert!(is_under_way(None) && !is_under_way(record.start.clone()));
}
