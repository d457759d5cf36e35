//! Limits how many operations run on a node at once: `node-action-limit`, or twice its number of processors. The limit
//! is lower while the load is above `load-threshold`.

use crate::{Config, NodeId};
use rhapsody_cib::ClusterOptions;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The processors and the load of a machine, as it reports them to the other members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    cores: u32,
    /// See [`Input::Load`](crate::Input::Load).
    load: u32,
}

impl Capacity {
    pub(crate) fn new(config: &Config, load: u32) -> Capacity {
        Capacity { cores: config.cores.max(1), load }
    }

    fn limit(self, options: &ClusterOptions<'_>) -> u32 {
        let unthrottled = positive_option(options, "node-action-limit").unwrap_or(2 * self.cores);
        // The threshold applies only if it is set explicitly, because a node is most likely to be busy just when it has
        // to take over.
        let Some(threshold) = positive_option(options, "load-threshold") else { return unthrottled };
        let percent_of_threshold =
            u64::from(self.load) * 100 / (u64::from(threshold) * u64::from(self.cores.max(1)));
        // As in Pacemaker, the limit falls to a half, a quarter, and then one.
        let limit = match percent_of_threshold {
            0..=120 => unthrottled,
            121..=160 => unthrottled / 2,
            161..=200 => unthrottled / 4,
            _ => 1,
        };
        limit.max(1)
    }
}

/// A cluster property that is set to a positive number or percentage.
fn positive_option(options: &ClusterOptions<'_>, name: &str) -> Option<u32> {
    options.configured(name)?.trim().trim_end_matches('%').parse().ok().filter(|number| *number > 0)
}

/// The capacity of this machine, and the capacities that other members have reported.
#[derive(Default)]
pub(crate) struct Capacities(BTreeMap<NodeId, Capacity>);

impl Capacities {
    pub fn get(&self, node: NodeId) -> Option<Capacity> {
        self.0.get(&node).copied()
    }

    pub fn set(&mut self, node: NodeId, capacity: Capacity) {
        self.0.insert(node, capacity);
    }

    /// How many operations may run on `node` at once. A machine that has not reported is assumed to be like this one,
    /// and idle.
    pub fn limit(&self, config: &Config, node: &str, options: &ClusterOptions<'_>) -> u32 {
        config.id_of(node).and_then(|id| self.get(id)).unwrap_or(Capacity::new(config, 0)).limit(options)
    }
}

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{SingleNode, action};

    /// The node has eight processors.
    #[test]
    fn action_limit_and_load_throttle_a_node() {
        for (name, value, load, limit_under_load, limit_when_idle) in [
            ("other", "1", 5000, 16, 16),
            ("node-action-limit", "3", 0, 3, 3),
            ("load-threshold", "50%", 400, 16, 16),
            ("load-threshold", "50%", 500, 8, 16),
            ("load-threshold", "50%", 700, 4, 16),
            ("load-threshold", "50%", 900, 1, 16),
        ] {
            let mut single = SingleNode::new(&format!(
                "<crm_config><cluster_property_set id='s'><nvpair id='p' name='{name}' value='{value}'/>\
                 </cluster_property_set></crm_config><resources/>"
            ));
            single.handle(Input::Load(load));
            single.run_transition((1..=20).map(|n| action(n, "start", &format!("r{n}"), "")).collect());
            assert_eq!(single.executing.len(), limit_under_load, "{name} {load}");
            single.handle(Input::Load(0));
            assert_eq!(single.executing.len(), limit_when_idle, "{name} {load}");
        }
    }
}
