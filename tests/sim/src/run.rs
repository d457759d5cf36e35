//! Executes one run, from power-on until the cluster has settled or an invariant is violated.

use crate::checks::Checks;
use crate::faults;
use crate::outage;
use crate::plan::{LAST_MS, Plan};
use crate::tally::Tally;
use crate::world::{Event, Stream, World};

/// The outcome and statistics of a run.
#[derive(Debug)]
pub struct Report {
    pub tally: Tally,
    /// The number of planned faults and injections.
    pub faults: usize,
    /// `None` if all invariants have held.
    pub failure: Option<Failure>,
    /// Simulated time.
    pub lasted_ms: u64,
    /// The number of events that were taken from the queue.
    pub events: u64,
    /// The number of changes that were acknowledged to clients.
    pub acknowledged: usize,
    /// The number of periodic checks, 200 ms apart, at which a process crash was the only fault, so that S8 was
    /// checked.
    pub undisturbed: u64,
    /// The log, if it was requested.
    pub log: Vec<String>,
}

/// The invariants that a run has violated.
#[derive(Debug)]
pub struct Failure {
    pub violations: Vec<String>,
}

/// The cluster must have settled within this time after the last fault. It is not a multiple of 20 s, because changes
/// are made at those times, and the failure would then report such a change instead of the real reason.
const SETTLE_MS: u64 = 125_000;
/// A run with more events is taken to be in a livelock.
const EVENTS_MAX: u64 = 20_000_000;
/// The cluster must stay settled for this long.
const STAYS_SETTLED_MS: u64 = 1_000;
/// The time that the checks need to notice the effects of the last fault.
const NOTICED_MS: u64 = 200;
/// The times after the last fault at which failures are cleaned up, so that all resources may run again.
const FINAL_CLEANUPS_MS: [u64; 3] = [10_000, 40_000, 80_000];
/// A crash brings a new view, and so runs the scheduler. Without the crash, that happens within this time.
const RECHECK_MS: u64 = 25_000;
/// How often a client tries another machine if the node process on its machine is down.
const CLIENT_RETRIES: u32 = 3;

/// Executes a plan. With `log`, the report includes the readable log, which is slower.
pub fn run(seed: u64, plan: Plan, log: bool) -> Report {
    let original = plan.ends_with_a_crash.then(|| Plan { listener: None, ..plan.clone() });
    let mut world = World::new(seed, plan, log);
    let header = format!(
        "seed {seed}: {} nodes, fencing {}, policy {}, token {}, {:?}",
        world.plan.nodes, world.plan.fencing, world.plan.policy, world.plan.token_ms, world.plan.quorum
    );
    world.log.line(0, "world", || header);
    queue_planned_events(&mut world);
    let events = run_to_end(&mut world);
    if let Some(plan) = original.filter(|_| !world.checks.final_crash.operations.is_empty()) {
        let until = world.now.max(world.checks.final_crash.at + RECHECK_MS);
        Checks::blame_final_crash(&mut world, operations_without_final_crash(seed, plan, until));
    }
    if let Some(fingerprint) = &world.fingerprint {
        fingerprint.append_to_file(seed);
    }
    let violations = std::mem::take(&mut world.checks.violations);
    let failure = (!violations.is_empty()).then_some(Failure { violations });
    Report {
        faults: world.plan.faults.len() + world.plan.injections.len(),
        lasted_ms: world.now,
        acknowledged: world.checks.acknowledged.len(),
        undisturbed: world.checks.undisturbed,
        tally: world.tally,
        log: world.log.take(),
        failure,
        events,
    }
}

/// Prepares a run, for a caller that then takes its [steps](World::step).
pub fn queue_planned_events(world: &mut World) {
    for (m, at) in world.plan.power_on.clone().into_iter().enumerate() {
        world.at(at, Event::Boot { m });
    }
    for index in 0..world.plan.faults.len() {
        let at = world.plan.faults[index].at;
        world.at(at, Event::Fault(index));
    }
    for index in 0..world.plan.injections.len() {
        let at = world.plan.injections[index].at;
        world.at(at, Event::Injection(index));
    }
    for at in world.plan.clients.clone() {
        let nodes = world.plan.nodes;
        let m = world.draws(Stream::Moment(at)).index(nodes);
        world.at(at, Event::Client { m, tries: CLIENT_RETRIES });
    }
    world.start_witness();
    world.at(0, Event::Check);
    world.at(LAST_MS, Event::EndOfFaults);
    for delay_ms in FINAL_CLEANUPS_MS {
        world.at(outage::end_ms(&world.plan) + delay_ms, Event::FinalCleanup);
    }
}

/// Handles events until the cluster is at rest or an invariant is violated, and returns their number.
fn run_to_end(world: &mut World) -> u64 {
    let last_ms = outage::end_ms(&world.plan);
    let mut events = 0;
    while world.step() {
        events += 1;
        if !world.checks.violations.is_empty() {
            break;
        }
        if is_at_rest(world, last_ms) {
            if !world.plan.ends_with_a_crash {
                Checks::changes_survive(world);
                break;
            }
            // The cluster has to come to rest once more after this crash.
            world.plan.ends_with_a_crash = false;
            faults::final_crash(world);
        }
        if let Some(violation) = exceeded_limit(world, last_ms, events) {
            world.checks.violations.push(violation);
            break;
        }
    }
    events
}

/// Runs the plan again, and leaves its final crash out. Returns the starts and stops from that moment until `until`.
fn operations_without_final_crash(seed: u64, plan: Plan, until: u64) -> Vec<String> {
    let (last_ms, mut world) = (outage::end_ms(&plan), World::new(seed, plan, false));
    queue_planned_events(&mut world);
    while world.step() && world.now < until {
        if !world.checks.had_final_crash && is_at_rest(&world, last_ms) {
            Checks::final_crash(&mut world, 0);
        }
    }
    world.checks.final_crash.operations
}

/// Whether the faults are over, the cluster has stayed settled, and no request or fencing is outstanding.
fn is_at_rest(world: &World, last_ms: u64) -> bool {
    world.now > last_ms + NOTICED_MS
        && world.checks.settled_for(world.now) >= STAYS_SETTLED_MS
        && world.waiting_clients == 0
        && world.now > world.checks.fencing_ends_at
        && Checks::settled(world).is_ok()
}

/// The violation to report if the run has taken too much time or too many events.
fn exceeded_limit(world: &World, last_ms: u64, events: u64) -> Option<String> {
    if world.now > last_ms + SETTLE_MS {
        let reason = Checks::settled(world).err().unwrap_or_else(|| "it did not stay settled".to_owned());
        return Some(format!("L1: not settled {} s after the last fault: {reason}", SETTLE_MS / 1000));
    }
    (events > EVENTS_MAX).then(|| format!("the run has not ended after {EVENTS_MAX} events"))
}
