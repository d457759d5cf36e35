//! How many operations a node is given at once: `node-action-limit`, or twice its processors, and fewer while its
//! load is above `load-threshold`.

use crate::wire::Message;
use crate::{Node, NodeId};
use rhapsody_cib::ClusterOptions;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    cores: u32,
    /// See [`Input::Load`](crate::Input::Load).
    load: u32,
}

impl Capacity {
    fn limit(self, options: &ClusterOptions<'_>) -> u32 {
        let most = option(options, "node-action-limit").unwrap_or(2 * self.cores);
        // Only where it is set: a node is most likely to be busy when it has to take over.
        let Some(threshold) = option(options, "load-threshold") else { return most };
        // In percent of what is allowed; half, a quarter and one, as with Pacemaker.
        let limit = match u64::from(self.load) * 100 / (u64::from(threshold) * u64::from(self.cores.max(1))) {
            0..=120 => most,
            121..=160 => most / 2,
            161..=200 => most / 4,
            _ => 1,
        };
        limit.max(1)
    }
}

fn option(options: &ClusterOptions<'_>, name: &str) -> Option<u32> {
    options.configured(name)?.trim().trim_end_matches('%').parse().ok().filter(|number| *number > 0)
}

impl Node {
    /// Of a machine that has not said it, too: it will be much like this one.
    fn idle_capacity(&self) -> Capacity {
        Capacity { cores: self.config.cores.max(1), load: 0 }
    }

    pub(crate) fn take_load(&mut self, load: u32) {
        self.take_capacity(self.me(), Capacity { load, ..self.idle_capacity() });
        self.tell_capacity();
    }

    pub(crate) fn tell_capacity(&mut self) {
        let dc = self.view().map(|view| view.dc).filter(|dc| *dc != self.me());
        if let Some((dc, own)) = dc.zip(self.capacities.get(&self.me()).copied()) {
            self.send(dc, &Message::Capacity(own));
        }
    }

    pub(crate) fn take_capacity(&mut self, of: NodeId, capacity: Capacity) {
        self.capacities.insert(of, capacity);
        self.limit_actions();
    }

    pub(crate) fn limit_actions(&mut self) {
        let (idle, now) = (self.idle_capacity(), self.wall_s());
        let Some(runner) = self.dc.as_mut().and_then(|dc| dc.runner.as_mut()) else { return };
        let options = ClusterOptions::at(&self.replica.held.cib, now);
        runner.limit(|node| {
            let said = self.config.id_of(node).and_then(|id| self.capacities.get(&id));
            said.unwrap_or(&idle).limit(&options)
        });
    }
}

#[cfg(test)]
mod tests {
    use crate::Input;
    use crate::testing::{One, action};

    /// The node has eight processors.
    #[test]
    fn a_node_is_given_what_its_limit_and_its_load_allow() {
        for (name, value, load, at_once, when_idle) in [
            ("other", "1", 5000, 16, 16),
            ("node-action-limit", "3", 0, 3, 3),
            ("load-threshold", "50%", 400, 16, 16),
            ("load-threshold", "50%", 500, 8, 16),
            ("load-threshold", "50%", 700, 4, 16),
            ("load-threshold", "50%", 900, 1, 16),
        ] {
            let mut one = One::new(&format!(
                "<crm_config><cluster_property_set id='s'><nvpair id='p' name='{name}' value='{value}'/>\
                 </cluster_property_set></crm_config><resources/>"
            ));
            one.give(Input::Load(load));
            one.plan((1..=20).map(|n| action(n, "start", &format!("r{n}"), "")).collect());
            assert_eq!(one.executes.len(), at_once, "{name} {load}");
            one.give(Input::Load(0));
            assert_eq!(one.executes.len(), when_idle, "{name} {load}");
        }
    }
}
