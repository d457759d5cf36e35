//! Thousands of worlds, and the proof that they would notice deliberate bugs.
//!
//! The bugs are only in a debug build.
//! `RHAPSODY_SEEDS=n` runs more of them, `RHAPSODY_SEED=n` replays one with its log.

use rhapsody_node::QuorumConfig;
use rhapsody_sim::plan::{Plan, Planned};
use rhapsody_sim::run;
use rhapsody_sim::tally::{Fault, Tally};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

fn from_env(name: &str) -> Option<u64> {
    std::env::var(name).ok().and_then(|text| text.parse().ok())
}

/// Runs seeds 1 to `count` on all cores until `enough` says stop.
fn each(
    count: u64,
    plan: impl Fn(u64) -> Plan + Sync,
    seen: impl Fn(u64, rhapsody_sim::Report) -> bool + Sync,
) {
    let next = AtomicU64::new(1);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed > count {
                        return;
                    }
                    if !seen(seed, run(seed, plan(seed), false)) {
                        next.store(count + 1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
}

#[test]
fn thousands_of_worlds_keep_the_promises() {
    if let Some(seed) = from_env("RHAPSODY_SEED") {
        let report = run(seed, Plan::new(seed), true);
        for line in &report.log {
            println!("{line}");
        }
        assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
        return;
    }
    let count = from_env("RHAPSODY_SEEDS").unwrap_or(3000);
    let all = Mutex::new((Tally::default(), Vec::new(), 0, 0));
    each(count, Plan::new, |seed, report| {
        let mut all = all.lock().unwrap();
        all.0.add(&report.tally);
        all.2 += report.acknowledged;
        all.3 += report.undisturbed;
        assert!(report.faults > 0, "nothing happens in seed {seed}");
        if let Some(failure) = report.failure {
            all.1.push((seed, failure.violations));
        }
        all.1.len() < 5
    });
    let (tally, failures, acknowledged, undisturbed) = all.into_inner().unwrap();
    println!("{count} worlds, {acknowledged} acknowledged changes; faults:\n{tally}");
    for (seed, violations) in &failures {
        let report = run(*seed, Plan::new(*seed), true);
        println!("---- seed {seed}, again with RHAPSODY_SEED={seed}");
        for line in report.log.iter().rev().take(80).rev() {
            println!("{line}");
        }
        println!("{violations:#?}");
    }
    assert!(failures.is_empty(), "seeds that failed: {:?}", failures.iter().map(|f| f.0).collect::<Vec<_>>());
    if count >= 1000 {
        assert!(tally.missing().is_empty(), "never happened: {:?}", tally.missing());
        assert!(acknowledged > 1000 && undisturbed > 500, "{acknowledged} {undisturbed}");
    }
}

/// Worlds that once failed, as they were drawn then.
#[test]
fn worlds_that_once_failed_keep_the_promises() {
    for (seed, what) in [
        (3388, "freeze, and a probe that fails"),
        (5122, "freeze, and a probe that fails"),
        (2268, "ignore with more than two nodes"),
        (5136, "ignore with more than two nodes"),
        (1228, "the own pause hid a lost quorum"),
        (2887, "the checks did not know that the token had just become shorter"),
        (7547, "the checks did not know that the token had just become shorter"),
        (3977, "the checks took a failed agent for the crash of a process"),
    ] {
        let report = run(seed, Plan::first(seed), false);
        assert!(report.failure.is_none(), "seed {seed} ({what}): {:#?}", report.failure);
    }
}

/// Likewise, with the topics that there were.
#[test]
fn worlds_with_topics_that_once_failed_keep_the_promises() {
    for (seed, what) in [
        (106, "halves of two migrations were paired, and each plan restarted the resource"),
        (2522, "the source of a migration was fenced, and what had arrived was forgotten"),
        (2943, "a second migration overwrote what was known of the first"),
        (212, "who was left out for refusing was dropped from his own view"),
        (14170, "a member was dropped for a beat that was older than the view"),
        (2513, "the history of a deleted resource stayed"),
        (2654, "a file edited on one node won against one that had been counted by"),
        (6400, "the loser of a duel came back with a change that nobody was told of, and it won"),
        (6802, "a node went away before it was probed"),
        (8452, "a monitor waited behind a stop that the node had begun by itself"),
        (11568, "one of a pair acknowledged without a word of the partner with a slow disk"),
        (15714, "one of a pair acknowledged alone because it had more votes"),
        (12246, "a change was acknowledged by the votes of a corosync.conf that no view counted by"),
        (20256, "a frozen part started what it had just sent to the other side"),
        (20329, "a coordinator dropped what a member said before the view was installed with it"),
        (33128, "a new process gave the number of a failure again, and each plan restarted the resource"),
        (33921, "a node that was taken out and put in again in one life was not understood"),
        (35608, "a disk answered between two views, and was blamed for its silence"),
        (37290, "a disk that had the change was blamed for refusing the notes beside it"),
        (4433, "the target of a migration had missed the order"),
        (5002, "the target of a migration had slept through the order"),
        (44250, "a process died between noting an operation as pending and keeping its job"),
        (15642, "a result crossed a refresh"),
        (60151, "a node went away with half of a group that ran elsewhere, too"),
        (59816, "a lost node was taken out unfenced, because a refresh had erased what it ran"),
    ] {
        let report = run(seed, Plan::with_topics(seed, 14), false);
        assert!(report.failure.is_none(), "seed {seed} ({what}): {:#?}", report.failure);
    }
}

#[test]
fn worlds_with_slow_agents_and_cleanups_that_once_failed_keep_the_promises() {
    for (seed, topics, what) in [
        (80710, 18, "an instance was promoted while the promoted one was being looked for"),
        (75560, 18, "the checks remembered a version that no disk had, over a power cut"),
        (96002, 18, "a person switched a node on between the two switches that fenced it"),
        (98175, 18, "the result of a probe hid the start that had waited behind it"),
        (103175, 18, "the checks overlooked a short transition"),
        (90876, 18, "the checks overlooked a migration beside the crash of a process"),
        (126044, 19, "a reload that was under way passed for one with newer parameters"),
        (120394, 19, "a frozen part moved a resource to a node that the others had fenced"),
        (150644, 19, "the checks judged the end while a change was on its way"),
        (153530, 19, "a lost node was taken out of the CIB before it was fenced"),
        (153369, 19, "the last repair gave a file to machines that were all off"),
        (117276, 19, "a failed reload erased that an instance was promoted"),
        (303138, 19, "a short pause ended a freeze, and the simulated clock went back"),
        (326991, 19, "the last repair was made in the half of a pair that lost"),
        (401567, 19, "the checks did not know that a crash calls off a blocked shutdown"),
        (402670, 19, "the checks overlooked a monitor that hung at the last crash"),
        (406748, 19, "a second start, with newer parameters, had waited behind the first"),
        (406272, 19, "the checks forgot that a member had seen all nodes, when it died"),
        (528035, 19, "the checks took the work of a cleanup for that of the last crash"),
        (514704, 19, "the target of a migration had slept through the order, and the source had booted"),
        (604648, 19, "the checks expected a quorum of a node that had been taken out"),
        (605279, 19, "the checks expected a quorum of a node that had been taken out"),
        (606025, 19, "the coordinator died as a stop failed, and the fail count with it"),
        (806466, 19, "one of a pair detached while it fenced the other, which took it for stopped"),
        (816698, 19, "one of a pair detached as the link failed, and came back with its quorum"),
        (814894, 19, "a start waited behind a slow stop, and ran in the next view, without quorum"),
        (822231, 19, "the target of a migration had no node process, and the source was restarted"),
        (822112, 19, "the simulation's own error: the late refusal of an earlier write removed later ones"),
        (830927, 19, "the checker's own error: who is back from an upgrade waits for all"),
        (840829, 19, "the checker's own error: it counted a view by the next corosync.conf"),
        (1006116, 19, "a node that was given up and one that had booted were a quorum beside the last man"),
        (1002115, 19, "a stop and a probe had failed, and the next probe did not ask for the old address"),
        (380, 19, "a node that had stood still switched itself on between the two switches that fenced it"),
        (
            1102909,
            19,
            "the tie breaker went over to another node in a view that one of its two members never saw",
        ),
        (
            1400238,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (1415992, 19, "the checker's own error: it expected a plan of a coordinator that stood still"),
        (
            1407752,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (
            1415516,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (
            1441552,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (
            1419356,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (
            1422588,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (
            1446032,
            19,
            "the checker's own error: a node that is held for fenced changes its history to stop again",
        ),
        (1412187, 19, "a view began without a change, which a slow disk gave to the next process"),
        (2023608, 20, "a node left in order after a refresh, while its probe was held back"),
        (2044364, 20, "the target of a migration had slept through the order, and the source had left"),
        (3006641, 20, "without fencing: the target of a migration had missed the order, and the source died"),
        (3022149, 20, "a late order watched what its node had stopped for want of quorum"),
        (3109164, 20, "a late order watched what its node had stopped for want of quorum"),
        (3104487, 20, "a node with a torn file had caught up without quorum, and never voted again"),
        (3031636, 20, "the simulation's own error: a dead link was noticed by a token that was not in force"),
        (2017250, 20, "a node lost power before its disk had that the tie had moved"),
        (2213423, 20, "a node lost power before its disk had that the tie had moved"),
        (4001204, 20, "the checker's own error: a node that a device had lied about misled the others"),
        (2789, 20, "the checker's own error: a version that was never acknowledged went with the power"),
        (4004262, 20, "the checker's own error: it expected a quorum of nodes that had all left"),
        (4010965, 20, "the checker's own error: a version that was never acknowledged went with the power"),
        (4016154, 20, "the checker's own error: a version that was never acknowledged went with the power"),
        (4013142, 20, "a view had a lower number than the one before, which a slow disk had not taken"),
        (4013163, 20, "what was refreshed and deleted while its monitor hung ran on, after a crash"),
        (
            5000615,
            20,
            "the checker's own error: after a split with `ignore` a second copy was on a node that was away",
        ),
        (6000871, 20, "a node with more votes came back, and displaced a member that did not hear it yet"),
        (6025813, 20, "a view had a lower number than the one before, in which a process had been restarted"),
        (6025321, 20, "the checker's own error: a stop was under way at the last crash"),
        (607266, 19, "a node that was leaving was lost during a refresh, and not fenced"),
        (113458, 19, "the checks expected a word from a node that stood still"),
    ] {
        let report = run(seed, Plan::with_topics(seed, topics), false);
        assert!(report.failure.is_none(), "seed {seed} ({what}): {:#?}", report.failure);
    }
}

#[test]
fn the_loss_of_one_link_of_two_changes_no_view() {
    for seed in 1..=20 {
        let mut plan = Plan { faults: Vec::new(), ..Plan::first(seed) };
        plan.act(8000, "the first link fails", move |world| {
            world.network.second_ms = Some(seed);
            rhapsody_sim::topics::links::unplug(world, 0, 5000);
            world.change(1, |_| {});
        });
        let report = run(seed, plan, true);
        assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
        let after = report.log.iter().skip_while(|line| !line.contains("the first link fails"));
        let after = after.map(String::as_str).collect::<Vec<_>>().join("\n");
        assert!(after.contains("ACKNOWLEDGED") && !after.contains("view_installed"), "seed {seed}:\n{after}");
    }
}

/// A node comes back while it hears one member but not yet the other: the members stay together.
#[test]
fn a_returning_node_displaces_no_member() {
    let mut crashed = 0;
    for seed in 1..=20 {
        let at = 8000;
        let mut plan = Plan::first(2 * seed);
        let planned = |fault, at, lasts| Planned { at, lasts, fault, machine: 1, other: 2 };
        plan.faults = vec![
            planned(Fault::MachineCrash, at, 1000),
            planned(Fault::LinkCut, at + 100, 1000 + seed * 400),
        ];
        plan = Plan { nodes: 3, policy: "stop", power_on: vec![0; 3], ..plan };
        plan.quorum = QuorumConfig::default();
        let report = run(seed, plan, true);
        assert!(report.failure.is_none(), "seed {seed}: {:#?}", report.failure);
        let off: Vec<&String> = report.log.iter().filter(|l| l.contains("POWER OFF")).collect();
        crashed += off.iter().filter(|l| l.contains("n2")).count();
        assert!(off.iter().all(|l| l.contains("n2")), "seed {seed}: {off:#?}");
    }
    assert!(crashed >= 20);
}

/// One node does not hear one other: one of the two has to go, and nobody else loses anything.
#[test]
fn who_hears_both_sides_of_a_deaf_link_goes_on() {
    for seed in 1..=30 {
        let mut plan = Plan::first(2 * seed);
        // Many nodes say less with their beats.
        let nodes = if seed > 24 { 10 } else { 3 + seed as usize % 3 };
        let (deaf, to) = (seed as usize % nodes, (seed as usize / 3 + 1 + seed as usize) % nodes);
        if deaf == to {
            continue;
        }
        plan.faults.clear();
        plan.act(8000, "a deaf link", move |world| world.network.link(to, deaf).cut = true);
        plan = Plan { nodes, policy: "stop", power_on: vec![0; nodes], ..plan };
        plan.quorum = QuorumConfig::default();
        let report = run(seed, plan, true);
        let told = |what: &str| {
            let lines = report.log.iter().filter(|line| line.contains(what));
            lines.filter_map(|line| line.split_whitespace().nth(1)).collect::<BTreeSet<_>>()
        };
        let lost = &told("quorum: quorum lost") | &told("quorum: no quorum");
        let text = format!("seed {seed}: n{} does not hear n{}: {lost:?} lost quorum", deaf + 1, to + 1);
        assert!(lost.len() <= 1, "{text}\n{}", report.log.join("\n"));
    }
}

/// Deliberate bugs, each noticed within the thousand.
#[cfg(debug_assertions)]
mod bugs {
    use super::*;
    use rhapsody_node::Bug;

    /// A seed that notices a bug: `known`, or else the first one.
    fn noticed(bug: Bug, what: &str, known: u64) -> Option<(u64, String)> {
        let found = Mutex::new(None::<(u64, String)>);
        let plan = |seed| Plan { bug: Some(bug), ..Plan::new(seed) };
        let violation = |report: rhapsody_sim::Report| {
            report.failure.and_then(|failure| failure.violations.into_iter().find(|v| v.contains(what)))
        };
        if let Some(violation) = violation(run(known, plan(known), false)) {
            return Some((known, violation));
        }
        each(1000, plan, |seed, report| {
            let mut found = found.lock().unwrap();
            if let (Some(violation), true) = (violation(report), found.as_ref().is_none_or(|f| seed < f.0)) {
                *found = Some((seed, violation));
            }
            found.is_none()
        });
        found.into_inner().unwrap()
    }

    /// `known` saves the search as long as its world stays as it is; the output says which one it is now.
    fn must_notice(bug: Bug, what: &str, known: u64) {
        let (seed, violation) =
            noticed(bug, what, known).expect("the bug went unnoticed through a thousand worlds");
        println!("{bug:?}: seed {seed}: {violation}");
    }

    #[test]
    fn acknowledging_before_the_disk_has_it_is_noticed() {
        must_notice(Bug::AcknowledgesBeforeSync, "S3", 14);
    }

    #[test]
    fn starting_before_the_fence_is_confirmed_is_noticed() {
        must_notice(Bug::StartsBeforeFenced, "S1", 6);
    }

    #[test]
    fn going_back_to_an_old_view_is_noticed() {
        must_notice(Bug::AcceptsOldView, "went back", 179);
    }

    #[test]
    fn stopping_with_what_is_configured_now_is_noticed() {
        must_notice(Bug::StopsWithTheNew, "S9", 3);
    }

    #[test]
    fn believing_who_slept_is_noticed() {
        must_notice(Bug::BelievesSleepers, "S3", 17);
    }

    #[test]
    fn view_numbers_that_begin_anew_are_noticed() {
        must_notice(Bug::ForgetsViewNumbers, "S3", 125);
    }

    #[test]
    fn a_vote_without_memory_is_noticed() {
        must_notice(Bug::VotesWithoutMemory, "S3", 77);
    }

    #[test]
    fn counting_by_any_corosync_conf_is_noticed() {
        must_notice(Bug::CountsByAnyFile, "S2: two parts", 206);
    }

    #[test]
    fn a_standstill_that_hides_a_lost_quorum_is_noticed() {
        must_notice(Bug::ExcusesSilence, "S2", 143);
    }

    #[test]
    fn a_frozen_part_that_starts_something_is_noticed() {
        must_notice(Bug::Thaws, "S1", 51);
    }

    #[test]
    fn forgetting_whose_disk_has_a_change_is_noticed() {
        must_notice(Bug::ForgetsWhoStored, "is on the disk", 35);
    }

    #[test]
    fn fencing_who_left_in_order_is_noticed() {
        must_notice(Bug::ForgetsWhoLeft, "S11", 106);
    }

    #[test]
    fn watching_what_is_being_stopped_is_noticed() {
        must_notice(Bug::ForgetsWhatFlies, "S13", 75);
    }

    #[test]
    fn a_result_that_dies_with_its_process_is_noticed() {
        must_notice(Bug::ForgetsJobsFirst, "L1", 21);
    }

    #[test]
    fn an_attribute_that_gets_lost_between_two_views_is_noticed() {
        must_notice(Bug::KeepsAttributes, "has told nobody", 186);
    }

    #[test]
    fn two_files_of_one_version_are_noticed() {
        must_notice(Bug::TrustsVersions, "to a file of another node", 903);
    }

    #[test]
    fn forgetting_the_target_of_a_migration_is_noticed() {
        must_notice(Bug::ForgetsArrivals, "guest is active on", 872);
    }

    #[test]
    fn not_waiting_for_all_is_noticed() {
        must_notice(Bug::IgnoresWaitForAll, "wait_for_all", 4);
    }

    #[test]
    fn a_last_man_who_does_not_stand_is_noticed() {
        must_notice(Bug::NeverCountsAnew, "last_man_standing", 81);
    }

    #[test]
    fn a_tie_that_has_moved_unknown_is_noticed() {
        must_notice(Bug::ForgetsThatTheTieMoved, "S2: two parts", 325);
    }

    #[test]
    fn a_tie_that_moves_before_the_disks_know_is_noticed() {
        must_notice(Bug::MovesTheTieAtOnce, "S2: two parts", 2789);
    }

    #[test]
    fn the_ghost_of_a_monitor_is_noticed() {
        must_notice(Bug::KeepsMonitors, "S8: a crash", 3);
    }

    #[test]
    fn a_crash_that_loses_something_amid_other_faults_is_noticed() {
        must_notice(Bug::ForgetsWhatWasStarted, "S8: a crash", 1);
    }

    #[test]
    fn a_lost_refresh_is_noticed() {
        must_notice(Bug::OverlooksRefreshes, "L2", 228);
    }

    #[test]
    fn a_history_without_the_ends_of_a_migration_is_noticed() {
        must_notice(Bug::HidesWhereMigrationsGo, "guest", 74);
    }
}
