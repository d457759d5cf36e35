//! The decisions of the gate.

use super::clusters::*;
use super::{FORCED, UNFORCED, drained};
use crate::gate::handover::Need;
use crate::gate::{self, Answers, Change, Decision, Kind, Observed, Step, Watch};
use crate::preferences;
use crate::records::{self, DRAIN, Drain, STANDBY_REASON};
use crate::returning::{self, Hold};
use crate::view::View;
use crate::{Comparison, CopyAtRisk};
use std::time::Duration;

const AT_ONCE: bool = false;
const AFTER_WAITING: bool = true;

/// The decision after a whole watch, if each replica compares like this and nothing blocks a shutdown.
fn decide(step: &Step, view: &View, comparison: Comparison, has_waited: bool) -> Decision {
    let handovers = step.change.iter().flat_map(|change| change.handovers(view, &site()));
    let handovers = handovers.map(|handover| (handover, comparison.clone())).collect();
    let answers = Some(Answers { site: site(), handovers, inhibitors: Ok(Vec::new()), copies: Vec::new() });
    gate::decide(step, &Observed { view, up_for: Duration::MAX, has_waited, answers })
}

fn refusal(decision: Decision) -> (Kind, String) {
    let Decision::Refuse(refusal) = decision else { panic!("{decision:?}") };
    (refusal.kind, refusal.reason)
}

fn warnings(decision: Decision) -> Vec<String> {
    let Decision::Proceed(warnings) = decision else { panic!("{decision:?}") };
    warnings.into_iter().map(|warning| warning.message).collect()
}

fn switchover(node: &str, force: bool) -> Step {
    Step { change: Some(Change::Standby(node.to_owned())), force, ..Step::default() }
}

/// The step with which the drain of n1 ends.
fn end_of_drain(drained: &View) -> Step {
    let start = records::read::<Drain>(&drained.cib, "n1", DRAIN).unwrap().start.unwrap();
    let (known, watch, drained) = (Some(start.known), Some(start.watch), Some("n1".to_owned()));
    Step { known, watch, drained, force: start.force, ..Step::default() }
}

fn judge(step: &Step, view: &View) -> Decision {
    decide(step, view, Comparison::CaughtUp, AFTER_WAITING)
}

#[test]
fn a_step_waits_while_no_member_has_stored_the_agents_records() {
    let decision = |nodes: &[&str]| {
        let view = edited(&cluster(DB, ""), |cib| {
            nodes.iter().for_each(|node| set_transient(cib, node, "#unstored-records", "true"));
        });
        decide(&switchover("n1", UNFORCED), &view, Comparison::CaughtUp, AT_ONCE)
    };
    assert!(matches!(decision(&["n1", "n2", "n3"]), Decision::Wait(why) if why.contains("not stored")));
    assert_eq!(decision(&["n3"]), Decision::Proceed(Vec::new()));
}

#[test]
fn a_lagging_successor_is_awaited_and_then_refused_until_forced() {
    let (view, behind) = (cluster(DB, ""), || Comparison::Behind("is 5 bytes behind".to_owned()));
    let loss = "the replica of db on n2 is 5 bytes behind, so its promotion would lose data".to_owned();
    for force in [UNFORCED, FORCED] {
        assert_eq!(decide(&switchover("n1", force), &view, behind(), AT_ONCE), Decision::Wait(loss.clone()));
    }
    let [unforced, forced] =
        [UNFORCED, FORCED].map(|force| decide(&switchover("n1", force), &view, behind(), AFTER_WAITING));
    assert_eq!(warnings(forced)[0], format!("Forced, although {loss}"));
    assert_eq!(refusal(unforced), (Kind::Forceable, loss));
    assert!(
        warnings(decide(&switchover("n3", UNFORCED), &view, behind(), AT_ONCE)).is_empty(),
        "nothing is promoted"
    );
}

#[test]
fn a_replica_that_would_stand_in_for_the_successor_is_compared_too() {
    let compared = |view: &View| -> Vec<(String, Need)> {
        let handovers = Change::Standby("n1".to_owned()).handovers(view, &site());
        handovers.into_iter().map(|handover| (handover.to, handover.need)).collect()
    };
    let successor = ("n2".to_owned(), Need::Successor);
    assert_eq!(compared(&cluster(DB, "")), [successor.clone(), ("n3".to_owned(), Need::Fallback)]);
    let never = "<rsc_location id='never' rsc='db-clone' role='Promoted' node='n3' score='-INFINITY'/>";
    for view in [cluster(DB, never), with_attribute(&cluster(DB, ""), "n3", "master-db", "-1")] {
        assert_eq!(compared(&view), std::slice::from_ref(&successor));
    }
}

#[test]
fn a_failed_query_is_refused_and_an_unknown_agent_gets_a_warning() {
    let (view, step) = (cluster(DB, ""), switchover("n1", UNFORCED));
    let unknown = "it is not known whether db on n2 has all the data of n1 (why)".to_owned();
    let failed = decide(&step, &view, Comparison::Failed("why".to_owned()), AT_ONCE);
    let advice = format!("{unknown}; --accept-unchecked-replicas accepts only that");
    assert_eq!(refusal(failed), (Kind::Forceable, advice));
    assert_eq!(warnings(decide(&step, &view, Comparison::Unsupported("why".to_owned()), AT_ONCE)), [unknown]);
}

#[test]
fn the_consent_to_a_failed_query_covers_no_lag_and_no_gap() {
    let (view, mut step) = (cluster(DB, ""), switchover("n1", UNFORCED));
    step.consent.unchecked_replicas = true;
    let judge =
        |answer: fn(String) -> Comparison| decide(&step, &view, answer("why".to_owned()), AFTER_WAITING);
    assert!(warnings(judge(Comparison::Failed))[0].contains("not known whether db on n2"));
    for answer in [Comparison::Behind, Comparison::Gap] {
        assert_eq!(refusal(judge(answer)).0, Kind::Forceable);
    }
}

#[test]
fn a_possible_gap_refuses_a_promotion_at_once_but_no_return() {
    let (view, gap) = (cluster(DB, ""), || Comparison::Gap("why".to_owned()));
    let (_, reason) = refusal(decide(&switchover("n1", UNFORCED), &view, gap(), AT_ONCE));
    assert!(reason.contains("cluster check acknowledge replica-gap@db@n2"), "{reason}");
    let step = Step { change: Some(Change::Return("n2".to_owned(), Vec::new())), ..Step::default() };
    assert!(warnings(decide(&step, &view, gap(), AT_ONCE)).is_empty());
}

#[test]
fn a_returning_node_is_not_promoted_before_the_gate_has_compared_it() {
    let failback = "<rsc_location id='home' rsc='db-clone' role='Promoted' node='n1' score='INFINITY'/>";
    let out = drained(&cluster(DB, failback), "n1", UNFORCED);
    let promoted_on =
        |view: &View| view.instances().find(|instance| instance.promoted).unwrap().node.to_owned();
    let begin = |is_active: bool| {
        settled(&out, |cib| {
            set_transient(cib, "n2", preferences::ATTRIBUTE, if is_active { "0" } else { "other work" });
            returning::begin(cib, "n1", &Hold::new(&out, "n1"));
        })
    };
    let held = begin(true);
    assert_eq!(promoted_on(&held), "n2");
    assert_eq!(promoted_on(&begin(false)), "n1", "a constraint without its attribute is inert");
    assert_eq!(promoted_on(&settled(&offline(&held, "n2"), |_| ())), "n1", "a failover does not wait");

    let step = Step { change: Some(Change::Return("n1".to_owned(), Vec::new())), ..Step::default() };
    let (_, reason) = refusal(decide(&step, &held, Comparison::Behind("lags".to_owned()), AFTER_WAITING));
    assert_eq!(reason, "the replica of db on n1 lags, so its promotion would lose data");
}

#[test]
fn a_drain_succeeds_only_after_its_watch() {
    let view = drained(&cluster(WEB, ""), "n1", UNFORCED);
    let step = end_of_drain(&view);
    let after = |up_s, has_waited| {
        gate::decide(
            &step,
            &Observed { view: &view, up_for: Duration::from_secs(up_s), has_waited, answers: None },
        )
    };
    assert_eq!(after(29, AT_ONCE), Decision::Watch);
    assert_eq!(after(30, AT_ONCE), Decision::Ask);
    assert_eq!(refusal(after(29, AFTER_WAITING)).0, Kind::ServiceFailed);
    assert!(warnings(judge(&step, &view)).is_empty());
}

#[test]
fn a_check_that_is_down_fails_a_drain_unless_it_was_down_before() {
    let check = "<primitive id='c' class='ocf' provider='rhapsody' type='ServiceCheck'><meta_attributes id='cm'>\
                 <nvpair id='cc' name='container' value='web'/></meta_attributes></primitive>";
    let failing = |view: &View| {
        let node = view.instances().find(|instance| instance.id == "c").unwrap().node;
        edited(view, |cib| set_transient(cib, node, "#check-failing-c", "3/3 HTTP status 503"))
    };
    let healthy = cluster(&format!("{WEB}{check}"), &location("web", "n1", "50"));
    let view = drained(&healthy, "n1", FORCED);
    let (kind, reason) = refusal(judge(&end_of_drain(&view), &failing(&view)));
    assert_eq!((kind, reason.as_str()), (Kind::ServiceFailed, "the check c fails on n2: HTTP status 503"));

    let view = drained(&failing(&healthy), "n1", FORCED);
    assert!(matches!(judge(&end_of_drain(&view), &failing(&view)), Decision::Proceed(_)));
}

#[test]
fn a_watch_lasts_two_intervals_of_the_most_frequent_monitor() {
    let seconds = |intervals: &[&str], option| {
        let monitors: String = intervals
            .iter()
            .map(|interval| format!("<op id='m{interval}' name='monitor' interval='{interval}'/>"))
            .collect();
        let view =
            cluster(&WEB.replace("/>", &format!("><operations>{monitors}</operations></primitive>")), "");
        Watch::new(&view, ["web".to_owned()].into(), None, option).seconds
    };
    assert_eq!(seconds(&["10s"], None), 30);
    assert_eq!(seconds(&["60s", "1h"], None), 120);
    assert_eq!(seconds(&["60s"], Some(5)), 5);
    assert_eq!(end_of_drain(&drained(&cluster(DB, ""), "n1", UNFORCED)).watch.unwrap().seconds, 30);
    let idle = drained(&cluster(WEB, &location("web", "n2", "50")), "n1", UNFORCED);
    assert_eq!(end_of_drain(&idle).watch.unwrap().seconds, 0);
}

#[test]
fn a_failure_or_a_restart_in_place_fails_even_a_forced_drain() {
    let failed_at = |view: &View, time: &str| {
        edited(view, |cib| {
            set_transient(cib, "n2", "fail-count-web#monitor_10000", "1");
            set_transient(cib, "n2", "last-failure-web#monitor_10000", time);
        })
    };
    let view = drained(&failed_at(&cluster(WEB, ""), "100"), "n1", FORCED);
    let step = end_of_drain(&view);
    assert!(warnings(judge(&step, &view)).is_empty(), "that failure is older");
    assert_eq!(
        refusal(judge(&step, &failed_at(&view, "200"))),
        (Kind::ServiceFailed, "web failed on n2".to_owned())
    );
    let crashed = edited(&view, |cib| set_transient(cib, "n2", "#crashed-web", "200000"));
    assert_eq!(refusal(judge(&step, &crashed)), (Kind::ServiceFailed, "web has crashed on n2".to_owned()));
}

#[test]
fn a_node_that_is_lost_during_a_drain_fails_it() {
    let [unforced, forced] = [UNFORCED, FORCED].map(|force| {
        let view = drained(&cluster(WEB, ""), "n1", force);
        refusal(judge(&end_of_drain(&view), &offline(&view, "n3")))
    });
    assert_eq!(unforced, (Kind::Forceable, "n3 has left the cluster".to_owned()));
    assert_eq!(forced, (Kind::Absolute, "the other nodes would have no quorum without it".to_owned()));
    let view = drained(&cluster(WEB, ""), "n1", UNFORCED);
    assert!(
        warnings(judge(&end_of_drain(&view), &offline(&view, "n1"))).is_empty(),
        "the drained node may stop"
    );
}

#[test]
fn only_a_new_problem_fails_a_drain() {
    let view = drained(&cluster(WEB, ""), "n1", UNFORCED);
    let step = end_of_drain(&view);
    let (_, reason) = refusal(judge(&step, &with_attribute(&view, "n3", "standby", "on")));
    assert!(reason.contains("less ready than before: If n2 fails, web would stay down"), "{reason}");
    let unsafe_quorum = edited(&view, |cib| set_property(cib, "no-quorum-policy", "ignore"));
    assert!(matches!(decide(&step, &unsafe_quorum, Comparison::CaughtUp, AT_ONCE), Decision::Wait(_)));
    let property = rhapsody_readiness::acknowledged::property("quorum-ignored");
    assert!(
        warnings(judge(&step, &edited(&unsafe_quorum, |cib| set_property(cib, &property, "meant"))))
            .is_empty()
    );

    // The drain itself takes the only spare away.
    let no_spare = drained(&cluster(WEB, &location("web", "n3", "-INFINITY")), "n1", UNFORCED);
    assert!(warnings(judge(&end_of_drain(&no_spare), &no_spare)).is_empty());
}

#[test]
fn a_rolling_reboot_takes_over_no_drain_or_standby_even_if_forced() {
    let step = Step { rebooted: Some("n1".to_owned()), force: FORCED, ..Step::default() };
    let (view, by_hand) = (cluster(WEB, ""), drained(&cluster(WEB, ""), "n1", UNFORCED));
    assert_eq!(refusal(judge(&step, &by_hand)).0, Kind::Absolute);
    assert_eq!(refusal(judge(&step, &with_attribute(&view, "n1", "standby", "on"))).1, "n1 is in standby");
    let own = edited(&by_hand, |cib| {
        let mut record: Drain = records::read(cib, "n1", DRAIN).unwrap();
        record.start.as_mut().unwrap().is_for_reboot = true;
        records::write(cib, "n1", DRAIN, &record);
    });
    assert!(warnings(judge(&step, &own)).is_empty());
    let claimed = edited(&own, |cib| records::write(cib, "n1", STANDBY_REASON, &records::Reason::default()));
    assert_eq!(refusal(judge(&step, &claimed)).0, Kind::Absolute);
}

#[test]
fn a_program_that_blocks_a_shutdown_holds_the_step_up() {
    let (view, step) = (cluster(WEB, ""), Step { leaving: Some("n1".to_owned()), ..Step::default() });
    for inhibitors in [Ok(vec!["apt".to_owned()]), Err("no bus".to_owned())] {
        let answers = Some(Answers { site: site(), handovers: Vec::new(), inhibitors, copies: Vec::new() });
        let seen = Observed { view: &view, up_for: Duration::ZERO, has_waited: true, answers };
        assert!(refusal(gate::decide(&step, &seen)).1.contains("blocks a shutdown of n1"));
    }
}

#[test]
fn only_a_forced_step_stops_the_only_good_copy() {
    let view = cluster(WEB, "");
    let decision = |copy: fn(String) -> CopyAtRisk, force, has_waited| {
        let step = Step { leaving: Some("n1".to_owned()), force, ..Step::default() };
        let copies = vec![copy("n1 is needed".to_owned())];
        let answers =
            Some(Answers { site: site(), handovers: Vec::new(), inhibitors: Ok(Vec::new()), copies });
        gate::decide(&step, &Observed { view: &view, up_for: Duration::ZERO, has_waited, answers })
    };
    assert!(matches!(decision(CopyAtRisk::InResync, UNFORCED, AT_ONCE), Decision::Wait(_)));
    for copy in [CopyAtRisk::Only, CopyAtRisk::InResync, CopyAtRisk::Unknown] {
        assert_eq!(refusal(decision(copy, UNFORCED, AFTER_WAITING)).0, Kind::Forceable);
        assert!(warnings(decision(copy, FORCED, AFTER_WAITING)).concat().contains("n1 is needed"));
    }
}
