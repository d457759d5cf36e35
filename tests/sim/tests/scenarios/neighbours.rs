//! One scene for each way in which a neighbour could starve a sound service (L7).

use super::*;
use rhapsody_sim::busy::{Incident, Scene, Writer};
use rhapsody_sim::topics::neighbours::Crowd;

const SLOW_STARTS: Crowd = Crowd { machine: 0, slow_starts: 4, slow_stops: 0, crash_loops: 0, loop_ms: 0 };
const ONE_SLOW_START: Crowd = Crowd { slow_starts: 1, ..SLOW_STARTS };
const NOBODY: Crowd = Crowd { slow_starts: 0, ..SLOW_STARTS };
const CRASH_LOOPS: Crowd = Crowd { machine: 1, crash_loops: 12, loop_ms: 2000, ..NOBODY };

fn scene(incident: Incident, crowd: Crowd, writers: &[Writer]) -> Scene {
    let writers = writers.to_vec();
    Scene {
        incident,
        crowd,
        writers,
        interval_ms: 250,
        notice_ms: 600,
        scheduler_ms: 0,
        has_batch_limit: false,
    }
}

/// The scene must pass, and an agent must log `what` long before the neighbours behave.
fn holds(scene: Scene, what: &str) {
    // Each of these runs is as long as ten others.
    for seed in seeds().step_by(5) {
        let report = run(seed, scene.plan(seed), true);
        let is_in_time = seen(&report, what).iter().any(|(at, _)| (18.0..55.0).contains(at));
        must(&report, is_in_time, what).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn a_node_without_quorum_stops_beside_slow_starts() {
    holds(scene(Incident::LostQuorum, SLOW_STARTS, &[]), "EXEC stop everywhere");
}

#[test]
fn a_revoked_ticket_stops_beside_slow_starts_and_stops() {
    holds(scene(Incident::RevokedTicket, SLOW_STARTS, &[]), "EXEC demote database");
    holds(scene(Incident::RevokedTicket, Crowd { slow_stops: 4, ..NOBODY }, &[]), "EXEC demote database");
}

#[test]
fn the_siblings_of_a_slow_service_recover() {
    holds(scene(Incident::Crash, NOBODY, &[]), "EXEC start busy-app0");
}

#[test]
fn a_replica_is_promoted_during_changes() {
    for writer in [Writer::Attribute, Writer::TestedAttribute, Writer::Score, Writer::Client] {
        holds(scene(Incident::PowerCut, Crowd { machine: 1, ..NOBODY }, &[writer]), "EXEC promote database");
    }
}

#[test]
fn a_primary_without_its_ticket_is_demoted_during_changes() {
    holds(scene(Incident::RevokedTicket, NOBODY, &[Writer::Client]), "EXEC demote database");
}

#[test]
fn a_service_fails_over_beside_crash_loops() {
    holds(scene(Incident::PowerCut, CRASH_LOOPS, &[]), "EXEC promote database");
}

#[test]
fn a_service_fails_over_beside_a_reverted_stop() {
    holds(scene(Incident::RevertedStop, Crowd { machine: 1, ..NOBODY }, &[]), "EXEC promote database");
}

#[test]
fn a_failure_expires_beside_a_slow_start() {
    holds(scene(Incident::FailedStart, ONE_SLOW_START, &[]), "EXEC start timed");
}

#[test]
fn a_batch_limit_delays_no_fencing() {
    let scene = Scene { has_batch_limit: true, ..scene(Incident::PowerCut, SLOW_STARTS, &[]) };
    holds(scene, "is fenced");
}

#[test]
fn a_service_fails_over_while_changes_outpace_the_scheduler() {
    let crowd = Crowd { machine: 1, ..ONE_SLOW_START };
    for writer in [Writer::Attribute, Writer::TestedAttribute, Writer::Client] {
        let scene = Scene { scheduler_ms: 400, ..scene(Incident::PowerCut, crowd, &[writer]) };
        holds(scene, "EXEC promote database");
    }
}
