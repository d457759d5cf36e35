//! Deliberate bugs, each noticed within the thousand.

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
