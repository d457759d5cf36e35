//! The second generator. A run has a few topics and a few kinds of faults, and uses them heavily. Its faults come in
//! bursts, and some [wait for an event](traps). Its links have a latency, so that a view change takes time.

mod bursts;
mod themes;
pub(crate) mod traps;

use crate::plan::{FIRST_MS, Plan, SETUP_MS};
use crate::rng::Rng;
use crate::topics::{neighbours, slowness, watchdogs};

pub use themes::topic_named;
pub use traps::EVENTS;

/// The label of these runs, which gives them [separate random streams](crate::world::Stream).
pub(crate) const LABEL: &str = "the faults are aimed";
/// An arbitrary value that makes the draws differ from those of [`Plan::new`].
const SALT: u64 = 0xA1_3ED;
const CONGESTED_PERCENT: u64 = 2;
/// A forced topic may need a rare cluster, or another topic.
const CLUSTERS_MAX: usize = 10_000;

/// The plan of a seed. It has the topic with the name `forced`, if there is one.
pub fn plan(seed: u64, forced: Option<&str>) -> Plan {
    let rng = &mut Rng::new(seed ^ SALT);
    if forced.is_none() && rng.percent(CONGESTED_PERCENT) {
        return congested(rng);
    }
    let mut draw = || {
        let theme = themes::draw(rng);
        let mut plan = (0..CLUSTERS_MAX).map(|_| Plan::basic(rng.roll())).find(theme.suits)?;
        plan.ends_with_a_crash = rng.percent(30);
        bursts::replace_faults(&mut plan, rng, theme.kinds);
        themes::add_topics(&mut plan, rng, theme, forced).then_some((plan, theme))
    };
    let (mut plan, theme) = (0..CLUSTERS_MAX).find_map(|_| draw()).expect("each topic suits some cluster");
    plan.label(LABEL);
    // The checks of a script allow for no other fault.
    if !plan.is_scripted() {
        add_latency(&mut plan, rng);
        traps::add(&mut plan, rng, theme);
        (neighbours::TOPIC.draw)(&mut plan, rng);
    }
    plan
}

/// Nothing fails (L4), but a pause that is tolerated causes a view change while a large change fills the narrow links.
fn congested(rng: &mut Rng) -> Plan {
    let mut plan = slowness::healthy(3);
    if rng.percent(70) {
        watchdogs::arm(&mut plan, rng.between(3, 5) as u32, 0);
    }
    slowness::narrow(&mut plan, FIRST_MS, 512, *rng.pick(&[100, 200]));
    let (at, m) = (FIRST_MS + rng.below(1000), rng.index(plan.nodes));
    slowness::change(&mut plan, at, rng.index(3), rng.between(50_000, 220_000) as usize);
    let pause_ms = rng.between(1100, 1500);
    plan.inject(at + rng.below(2000), "a tolerated pause", move |world| world.pause_machine(m, pause_ms));
    plan.label(LABEL);
    plan
}

/// Gives all machines or one a latency, which stays far below the shortest token.
fn add_latency(plan: &mut Plan, rng: &mut Rng) {
    if rng.percent(30) {
        return;
    }
    let (latency_ms, m) = (*rng.pick(&[2, 10, 25, 40]), rng.index(plan.nodes));
    let machines = if rng.percent(60) { 0..plan.nodes } else { m..m + 1 };
    plan.inject(SETUP_MS, "the links have a latency", move |world| {
        world.network.latencies_ms = machines.clone().map(|m| (m, latency_ms)).collect();
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topics;

    #[test]
    fn each_topic_can_be_forced() {
        for (name, topic) in topics::ALL {
            let has_topic = |seed| {
                let plan = plan(seed, Some(name));
                topic.injections.is_empty() || topic.injections.iter().any(|name| plan.has_injection(name))
            };
            assert!((1..=20).any(has_topic), "{name}");
        }
    }
}
