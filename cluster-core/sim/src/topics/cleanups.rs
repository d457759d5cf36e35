//! Administrators run cleanups and refreshes while a fault is active.

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic { injections: &["cleanup", "refresh"], draw, repair: |_| {} };

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.faults.is_empty() || !rng.percent(20) {
        return;
    }
    for _ in 0..rng.between(1, 4) {
        let at = rng.pick(&plan.faults).at + rng.below(2500) - 300;
        let requester = rng.below(plan.nodes as u64) as usize;
        let resource = rng.pick(&[None, None, Some("r1"), Some("g2"), Some("database")]).map(str::to_owned);
        let node = rng.percent(30).then(|| format!("n{}", 1 + rng.below(plan.nodes as u64)));
        let (name, request) = match rng.percent(40) {
            true => (
                "cleanup",
                Request::Cleanup { resource, node, operation: None, interval_ms: None, strict: false },
            ),
            false => ("refresh", Request::Refresh { resource, node, strict: false }),
        };
        plan.inject(at, name, move |world| _ = world.request(requester, request.clone()));
    }
}
