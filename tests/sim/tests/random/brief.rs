//! A brief CIB must give the same nodes, resources and failures as the whole one, at any moment of any run.

use rhapsody_cib::Cib;
use rhapsody_sim::Plan;
use rhapsody_sim::run::queue_planned_events;
use rhapsody_sim::world::World;
use rhapsody_status::Status;
use serde_json::{Value, json};

/// The faults and the recovery from them lie in this time.
const WATCHED_MS: u64 = 45_000;

fn objects(cib: &Cib, now: i64) -> Value {
    let cluster = rhapsody_scheduler::unpack_for_display(cib, now);
    let Status { nodes, resources, failures, .. } = Status::with_conditions(cib, &cluster, now, &[]);
    json!([nodes, resources, failures])
}

#[test]
fn a_brief_cib_shows_the_same_objects() {
    let (mut shortened, first) = (0, super::from_env("RHAPSODY_FIRST_SEED").unwrap_or(1));
    for seed in first..first + super::seed_count(1000).div_ceil(10) {
        let mut world = World::new(seed, Plan::new(seed), false);
        queue_planned_events(&mut world);
        let mut last_key = None;
        while world.now < WATCHED_MS && world.step() {
            let m = seed as usize % world.machines.len();
            let Some(node) = world.machines[m].process.as_ref().map(|process| process.node()) else {
                continue;
            };
            if last_key.replace(node.cib_key()) == Some(node.cib_key()) {
                continue;
            }
            let (whole, brief) = (node.picture().write(), node.picture().write_brief());
            let now = (world.clock(m).wall_ms / 1000) as i64;
            assert_eq!(objects(&brief, now), objects(&whole, now), "seed {seed} at {} ms", world.now);
            shortened += usize::from(
                brief.descendants(brief.root()).count() < whole.descendants(whole.root()).count(),
            );
        }
    }
    assert!(shortened > 0);
}
