//! Which replicas may have skipped rows.

use super::clusters::*;
use crate::gaps::{self, History};
use crate::gate::Change;
use crate::{Comparison, View, records};
use rhapsody_cib::Cib;

/// Each word is one observation: the latest promotion, then `P` if its primary serves, and `r` if the replica runs.
fn has_gap(observations: &str) -> bool {
    let observe =
        |history: History, word: &str| history.after(&word[..1], word.contains('P'), word.contains('r'));
    observations.split(' ').fold(History::default(), observe).has_gap
}

#[test]
fn a_gap_needs_a_primary_without_the_replica_and_then_another_promotion() {
    for (what, observations) in [
        ("switchovers", "1Pr 1r 2r 2Pr 2r 3Pr"),
        ("a reboot of the replica, and then a switchover", "1Pr 1P 1Pr 1r 2Pr"),
        ("a drain of the primary, its return, and the way back", "1Pr 1r 1 2 2P 2Pr 2r 3Pr"),
        ("a stop of all instances", "1Pr 1r 1 1r 2Pr"),
    ] {
        assert!(!has_gap(observations), "{what}");
    }
    for (what, observations) in [
        ("a restart of the new primary during a drain", "1Pr 1 2P 2 3P 3Pr"),
        ("a primary that fails before it is seen", "1Pr 1 2 3P 3Pr"),
        ("a switchover during a standby", "1Pr 1P 2P 2Pr"),
        ("a return between two primaries", "1P 1 1r 2Pr"),
        ("a return that is seen only after the next promotion", "1P 2Pr"),
        ("later switchovers", "1P 2P 2Pr 3Pr 4Pr"),
    ] {
        assert!(has_gap(observations), "{what}");
    }
}

fn mysql(parameters: &str) -> View {
    let agent = format!("provider='heartbeat' type='mysql'>{parameters}");
    recorded(&cluster(&DB.replace("provider='pacemaker' type='Stateful'>", &agent), ""), promotion("n1|1|4"))
}

fn promotion(position: &str) -> impl FnOnce(&mut Cib) {
    move |cib| set_property(cib, "db_REPL_INFO", position)
}

fn standby(value: &str) -> impl FnOnce(&mut Cib) {
    move |cib| records::set(cib, "n2", "standby", value)
}

/// The cluster after it has reacted to an edit, and the histories have been updated.
fn recorded(view: &View, edit: impl FnOnce(&mut Cib)) -> View {
    let view = settled(view, edit);
    let view = gaps::update(&view, |_, _| true).map_or(view, |cib| View::new(cib, NOW));
    assert!(gaps::update(&view, |_, _| true).is_none(), "one update is enough");
    view
}

fn with_gap_on_n2(view: &View, position: &str) -> View {
    recorded(&recorded(&recorded(view, standby("on")), promotion(position)), standby(""))
}

/// What a drain of n1 makes of the servers' answer for its successor n2.
fn judge(view: &View, answer: Comparison) -> Comparison {
    let handovers = Change::Standby("n1".to_owned()).handovers(view, &site());
    handovers.iter().find(|handover| handover.to == "n2").unwrap().with_history(answer)
}

#[test]
fn only_a_proof_or_an_acknowledgement_outweighs_a_gap() {
    let (view, gap) = (with_gap_on_n2(&mysql(""), "n1|2|4"), Comparison::Gap(gaps::REASON.to_owned()));
    assert!(!gaps::is_possible(&view.cib, "db", "n3"));
    let failed = Comparison::Failed("why".to_owned());
    for answer in [Comparison::CaughtUp, failed.clone(), Comparison::Unsupported("why".to_owned())] {
        assert_eq!(judge(&view, answer), gap);
    }
    assert_eq!(judge(&view, Comparison::Complete), Comparison::CaughtUp);

    let acknowledge =
        |id: &str| recorded(&view, |cib| set_property(cib, &format!("rhapsody-acknowledged-{id}"), "x"));
    assert_eq!(judge(&acknowledge("replica-unknown"), Comparison::CaughtUp), gap);
    let acknowledged = acknowledge("replica-gap@db@n2");
    assert_eq!(judge(&acknowledged, Comparison::CaughtUp), Comparison::CaughtUp);
    assert_eq!(judge(&acknowledged, failed.clone()), failed);
    assert_eq!(judge(&with_gap_on_n2(&acknowledged, "n1|3|4"), Comparison::CaughtUp), gap, "a later gap");
}

#[test]
fn a_gap_counts_before_it_is_recorded() {
    let away = recorded(&mysql(""), standby("on"));
    assert!(!gaps::is_possible(&away.cib, "db", "n2"));
    assert!(gaps::is_possible(&edited(&away, promotion("n1|2|4")).cib, "db", "n2"));
    assert!(!gaps::is_away(&recorded(&away, standby("")).cib, "db", "n2"));
}

#[test]
fn replicas_that_continue_from_their_own_position_have_no_history() {
    let gtids = "<instance_attributes id='i'>\
        <nvpair id='p' name='replication_port' value='3306, master_use_gtid=current_pos'/></instance_attributes>";
    for view in [mysql(gtids), recorded(&cluster(DB, ""), promotion("n1|1|4"))] {
        assert!(!gaps::is_possible(&with_gap_on_n2(&view, "n1|2|4").cib, "db", "n2"));
    }
}

#[test]
fn nothing_is_recorded_until_a_lost_node_is_fenced() {
    let lost = edited(&mysql(""), |cib| {
        set_property(cib, "stonith-enabled", "true");
        let state = cib.node_state("n2").unwrap();
        for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("expected", "member")] {
            cib.set_attr(state, name, value);
        }
    });
    assert!(lost.node("n2").unwrap().is_unclean());
    assert!(gaps::update(&lost, |_, _| true).is_none());
}

#[test]
fn a_replica_stays_away_until_it_is_known_to_have_attached() {
    let back = settled(&recorded(&mysql(""), standby("on")), standby(""));
    assert!(gaps::update(&back, |_, _| false).is_none() && gaps::is_away(&back.cib, "db", "n2"));
}

#[test]
fn a_replica_that_fails_together_with_its_primary_may_have_a_gap() {
    for (time, is_possible) in [("104", true), ("500", false)] {
        let view = recorded(&mysql(""), |cib| {
            for (node, time) in [("n1", "100"), ("n2", time)] {
                set_transient(cib, node, "fail-count-db#monitor_5000", "1");
                set_transient(cib, node, "last-failure-db#monitor_5000", time);
            }
        });
        assert_eq!(["n1", "n2"].map(|node| gaps::is_possible(&view.cib, "db", node)), [false, is_possible]);
    }
}

#[test]
fn a_recent_failure_shows_a_primary_that_no_observation_has_seen() {
    for (age_s, position, is_possible) in [(1, "n1|3|4", true), (500, "n1|3|4", false), (1, "n1|1|4", false)]
    {
        let view = recorded(&mysql(""), |cib| {
            standby("on")(cib);
            promotion(position)(cib);
            set_transient(cib, "n1", "fail-count-db#monitor_5000", "1");
            set_transient(cib, "n1", "last-failure-db#monitor_5000", &(NOW - age_s).to_string());
        });
        assert_eq!(
            ["n1", "n2", "n3"].map(|node| gaps::is_possible(&view.cib, "db", node)),
            [false, is_possible, false]
        );
    }
}

#[test]
fn a_replica_that_has_failed_just_before_a_promotion_may_have_a_gap() {
    for (failed, age_s, position, is_possible) in [
        ("n2", 1, "n1|3|4", true),
        ("n2", 500, "n1|3|4", false),
        ("n2", 1, "n1|1|4", false),
        // The previous primary has all writes.
        ("n1", 1, "n2|3|4", false),
    ] {
        let view = recorded(&mysql(""), |cib| {
            promotion(position)(cib);
            set_transient(cib, failed, "fail-count-db#promote_0", "1");
            set_transient(cib, failed, "last-failure-db#promote_0", &(NOW - age_s).to_string());
        });
        assert_eq!(gaps::is_possible(&view.cib, "db", failed), is_possible, "{failed} {age_s} {position}");
    }
}
