//! Administrators run cleanups and refreshes while a fault is active.

use super::Topic;
use super::arrangements::{GROUP, PROMOTABLE};
use crate::machine::node_name;
use crate::plan::Plan;
use crate::rng::Rng;
use rhapsody_protocol::Request;

pub const TOPIC: Topic = Topic { injections: &["cleanup", "refresh"], draw, repair: |_| {} };

/// The resources to name in a request. `None` means all. The plan may lack the group and the clone.
const RESOURCES: [Option<&str>; 5] = [None, None, Some("r1"), Some(GROUP[1]), Some(PROMOTABLE)];
/// A request may be sent up to this long before the fault begins.
const LEAD_MS: u64 = 300;

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if plan.is_scripted() || !rng.percent(20) {
        return;
    }
    for _ in 0..rng.between(1, 4) {
        let at = rng.pick(&plan.faults).at + rng.below(2500) - LEAD_MS;
        let requester = rng.index(plan.nodes);
        let resource = rng.pick(&RESOURCES).map(str::to_owned);
        let node = rng.percent(30).then(|| node_name(rng.index(plan.nodes)));
        let (name, request) = if rng.percent(40) {
            (
                "cleanup",
                Request::Cleanup { resource, node, operation: None, interval_ms: None, strict: false },
            )
        } else {
            ("refresh", Request::Refresh { resource, node, strict: false })
        };
        plan.inject(at, name, move |world| _ = world.request(requester, request.clone()));
    }
}
