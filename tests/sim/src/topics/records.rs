//! Agents write records, often while disks stall or are full, and administrators delete some of them.

use super::Topic;
use crate::plan::{FIRST_MS, LAST_MS, Plan};
use crate::rng::Rng;
use crate::world::World;

const WRITE: &str = "an agent writes a record";
const BAD_DISKS: &str = "disks fail under the agents";

pub const TOPIC: Topic = Topic { injections: &[WRITE, BAD_DISKS], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(20) {
        return;
    }
    // The records are written around another fault.
    let from =
        plan.faults[rng.index(plan.faults.len())].at.saturating_sub(4000).clamp(FIRST_MS, LAST_MS - 9000);
    let until = from + rng.between(3000, 9000);
    if rng.percent(70) {
        let machines: Vec<usize> = (0..plan.nodes).filter(|_| rng.percent(80)).collect();
        let is_stall = rng.percent(50);
        plan.inject(from, BAD_DISKS, move |world| {
            world.checks.record_fault(from, until - from);
            for &m in &machines {
                world.checks.mark_disturbed(Some(m), until + super::INJECTION_MS);
                let disk = &mut world.machines[m].disk;
                let end = if is_stall { &mut disk.stalled_until } else { &mut disk.refuses_until };
                *end = until.max(*end);
            }
        });
    }
    for _ in 0..rng.between(2, 6) {
        let (at, m) = (rng.between(from, until - 1), rng.index(plan.nodes));
        let deletion = rng.percent(40).then(|| (rng.between(0, LAST_MS - at), rng.index(plan.nodes)));
        plan.inject(at, WRITE, move |world| {
            if let Some((marker, (after_ms, m))) = world.record(m).zip(deletion) {
                world.later(after_ms, move |world: &mut World| world.delete_record(m, &marker));
            }
        });
    }
}
