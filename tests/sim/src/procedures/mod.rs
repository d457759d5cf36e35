//! Runs the shipped procedures of `rhapsody-procedures` on a simulated cluster, with one fault at one of their steps.
//!
//! Each machine gets a pcsd, which is a `runner` with files in memory. An `administrator` gives the command, waits, and
//! follows the advice of the status. The checks of the world apply throughout, and those in `checks` afterwards.

mod administrator;
mod checks;
mod commands;
mod copy;
mod crashes;
mod database;
mod duties;
mod faults;
mod join;
mod runner;
mod site;
mod steps;

pub use copy::run_copy;
pub use crashes::run as run_with_database;
pub use duties::run as run_duties;
pub use faults::Fault;
pub use join::run as run_join;

use crate::plan::Plan;
use crate::rng::Rng;
use crate::topics::arrangements;
use crate::world::{Event, Rack, World};
use rhapsody_procedures::Claim;
use site::Site;

/// The procedures that a run can begin with, and about how many effects each has.
pub const PROCEDURES: [(Claim, u64); 10] = [
    (Claim::Conf, 5),
    (Claim::ConfCopy, 5),
    (Claim::Key, 5),
    (Claim::Sbd, 7),
    (Claim::Restore, 3),
    (Claim::Addition, 11),
    (Claim::Removal, 13),
    (Claim::Drain, 4),
    (Claim::Reboot, 16),
    (Claim::Rehearsal, 7),
];
/// A resource that only n1 may run.
const PINNED: &str = "pinned";
/// An arbitrary value that makes these draws differ from those of the world.
const SEED_SALT: u64 = 0x9C5D;

/// The outcome of a run.
pub struct Report {
    pub procedure: Claim,
    /// The fault and the step that it has hit, unless the procedure ended first.
    pub hit: Option<(Fault, String)>,
    /// The codes of all reports of the commands.
    pub codes: Vec<String>,
    pub violations: Vec<String>,
    pub log: Vec<String>,
}

/// `bug` names a bug to plant in the procedures. With `log`, the report includes the readable log.
pub fn run(seed: u64, bug: Option<&'static str>, log: bool) -> Report {
    let mut rng = Rng::new(seed ^ SEED_SALT);
    let (procedure, effects) = *rng.pick(&PROCEDURES);
    let fault = (rng.below(effects), *rng.pick(&Fault::ALL));
    let mut world = World::new(seed, plan(seed, procedure, &mut rng), log);
    world.prompt_starts = true;
    let nodes = world.plan.nodes;
    world.log.line(0, "world", || format!("seed {seed}: {procedure:?} on {nodes} nodes, {fault:?}"));
    world.at(0, Event::Check);
    Report::of(procedure, site::run(Site::new(world, rng, fault, bug), administrator::work(procedure)))
}

impl Report {
    fn of(procedure: Claim, mut site: Site) -> Report {
        Report {
            procedure,
            hit: site.faults.hit,
            codes: site.reports.into_iter().map(|report| report.message.code).collect(),
            violations: site.world.checks.violations,
            log: site.world.log.take(),
        }
    }
}

fn bare_plan(seed: u64, nodes: usize) -> Plan {
    Plan {
        nodes,
        fencing: true,
        policy: "stop",
        token_ms: commands::TOKEN_MS,
        quorum: commands::settings(&commands::first_conf(nodes)).quorum,
        rack: Rack::default(),
        faults: Vec::new(),
        clients: Vec::new(),
        encodes_heartbeats: false,
        ..Plan::basic(seed)
    }
}

fn plan(seed: u64, procedure: Claim, rng: &mut Rng) -> Plan {
    let nodes = *rng.pick(&[2, 2, 3, 3, 4]);
    let mut plan = bare_plan(seed, nodes);
    if rng.percent(20) {
        plan.add_resource(PINNED, ("priority", "0"), "n1");
        for node in 2..=nodes {
            plan.constraints +=
                &format!("<rsc_location id='not-{node}' rsc='{PINNED}' node='n{node}' score='-INFINITY'/>");
        }
        plan.label(PINNED);
    }
    if matches!(procedure, Claim::Drain | Claim::Reboot | Claim::Rehearsal) && rng.percent(10) {
        arrangements::add(&mut plan);
    }
    plan
}
