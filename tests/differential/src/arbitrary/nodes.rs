//! The nodes of a generated CIB, and their status: membership, promotion scores and operation history.

use super::resources::GROUP_MEMBER_PREFIX;
use super::{Agent, Builder, cpu_utilization, nvpair};
use std::fmt::Write;

// OCF exit codes.
const SUCCESS: u32 = 0;
const NOT_RUNNING: u32 = 7;

/// The digest of an operation without parameters, as Pacemaker writes it.
const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

/// The operation history that all nodes of a case have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum History {
    Unprobed,
    Stopped,
    Running,
}

/// Where a primitive outside clones runs, if the history is `Running`.
struct Placement {
    primitive: String,
    /// `None` if the primitive is stopped.
    node_index: Option<usize>,
}

impl Builder {
    /// Adds the nodes, and a status in which each primitive outside clones runs on one node at most.
    pub(super) fn add_nodes(&mut self) {
        let history = self.dice.pick(&[History::Unprobed, History::Stopped, History::Running]);
        self.add_feature(match history {
            History::Unprobed => "unprobed",
            History::Stopped => "stopped",
            History::Running => "running",
        });
        let placements = self.place_uncloned();
        for index in 0..self.node_names.len() {
            self.add_node(index);
            self.add_node_state(index, history, &placements);
        }
    }

    fn place_uncloned(&mut self) -> Vec<Placement> {
        let mut placements = Vec::new();
        let mut group_node: Option<usize> = None;
        for primitive in &self.uncloned {
            // One more choice than there are nodes, which stands for no node.
            let mut node_index = self.dice.index(self.node_names.len() + 1);
            // A group runs as a whole, so its members share the node of the first.
            if primitive.starts_with(GROUP_MEMBER_PREFIX) {
                node_index = *group_node.get_or_insert(node_index);
            }
            let node_index = (node_index < self.node_names.len()).then_some(node_index);
            placements.push(Placement { primitive: primitive.clone(), node_index });
        }
        placements
    }

    fn add_node(&mut self, index: usize) {
        let id = index + 1;
        let mut attributes = String::new();
        if self.dice.one_in(10) {
            self.add_feature("standby");
            attributes.push_str(&nvpair(&format!("n{id}-standby"), "standby", "on"));
        }
        attributes.push_str(&nvpair(&format!("n{id}-site"), "site", self.dice.pick(&["a", "b"])));
        let capacity = if self.has_utilization {
            cpu_utilization(&format!("n{id}"), 2 + self.dice.roll(7))
        } else {
            String::new()
        };
        let name = &self.node_names[index];
        let _ = write!(
            self.xml.nodes,
            "<node id=\"{id}\" uname=\"{name}\">\
             <instance_attributes id=\"n{id}-ia\">{attributes}</instance_attributes>{capacity}</node>"
        );
    }

    fn add_node_state(&mut self, index: usize, history: History, placements: &[Placement]) {
        let id = index + 1;
        // The first node is the DC and stays up.
        let membership = if index > 0 && self.dice.one_in(8) {
            self.add_feature("node lost");
            r#"in_ccm="false" crmd="offline" join="down" expected="member""#
        } else {
            r#"in_ccm="true" crmd="online" join="member" expected="member""#
        };
        let resources = self.node_history(index, history, placements);
        let scores = self.promotion_scores(id);
        let name = &self.node_names[index];
        let _ = write!(
            self.xml.status,
            "<node_state id=\"{id}\" uname=\"{name}\" {membership}><transient_attributes id=\"{id}\">\
             <instance_attributes id=\"s{id}\">{scores}</instance_attributes></transient_attributes>\
             <lrm id=\"{id}\"><lrm_resources>{resources}</lrm_resources></lrm></node_state>"
        );
    }

    /// Generates the promotion scores that agents have set for a node.
    fn promotion_scores(&mut self, node_id: usize) -> String {
        let mut scores = String::new();
        for (primitive, agent) in self.cloned.clone() {
            if agent == Agent::Stateful && !self.dice.one_in(4) {
                self.add_feature("promotion score");
                let score = self.dice.pick(&["5", "10", "100"]);
                scores.push_str(&nvpair(
                    &format!("s{node_id}-{primitive}"),
                    &format!("master-{primitive}"),
                    score,
                ));
            }
        }
        scores
    }

    /// Generates the `lrm_resource` elements of a node.
    fn node_history(&mut self, index: usize, history: History, placements: &[Placement]) -> String {
        let mut xml = String::new();
        if history == History::Unprobed {
            return xml;
        }
        let node = self.node_names[index].clone();
        for Placement { primitive, node_index } in placements {
            let is_running = history == History::Running && *node_index == Some(index);
            xml.push_str(&lrm_resource(primitive, Agent::Dummy, &node, self.operations(is_running)));
        }
        for (primitive, agent) in self.cloned.clone() {
            let is_running = history == History::Running && !self.dice.one_in(3);
            xml.push_str(&lrm_resource(&primitive, agent, &node, self.operations(is_running)));
        }
        xml
    }

    /// Chooses the recorded operations of one primitive on one node.
    fn operations(&mut self, is_running: bool) -> &'static [Operation] {
        if !is_running {
            &[PROBE_FINDS_STOPPED]
        } else if self.dice.one_in(6) {
            self.add_feature("failed monitor");
            &[START, FAILED_MONITOR]
        } else {
            &[START]
        }
    }
}

/// An entry of the operation history.
struct Operation {
    name: &'static str,
    interval_ms: u32,
    call_id: u32,
    rc: u32,
    target_rc: u32,
}

const PROBE_FINDS_STOPPED: Operation =
    Operation { name: "monitor", interval_ms: 0, call_id: 1, rc: NOT_RUNNING, target_rc: NOT_RUNNING };
const START: Operation =
    Operation { name: "start", interval_ms: 0, call_id: 2, rc: SUCCESS, target_rc: SUCCESS };
const FAILED_MONITOR: Operation =
    Operation { name: "monitor", interval_ms: 10_000, call_id: 4, rc: NOT_RUNNING, target_rc: SUCCESS };

fn lrm_resource(primitive: &str, agent: Agent, node: &str, operations: &[Operation]) -> String {
    let agent = agent.name();
    let entries: String = operations.iter().map(|operation| lrm_rsc_op(primitive, node, operation)).collect();
    format!(
        "<lrm_resource id=\"{primitive}\" class=\"ocf\" provider=\"pacemaker\" type=\"{agent}\">\
         {entries}</lrm_resource>"
    )
}

fn lrm_rsc_op(primitive: &str, node: &str, operation: &Operation) -> String {
    let Operation { name, interval_ms, call_id, rc, target_rc } = operation;
    let kind = if rc == target_rc { "last" } else { "last_failure" };
    let key = format!("{call_id}:1:{target_rc}:11111111-2222-3333-4444-555555555555");
    format!(
        "<lrm_rsc_op id=\"{primitive}_{kind}_{interval_ms}\" \
         operation_key=\"{primitive}_{name}_{interval_ms}\" operation=\"{name}\" crm-debug-origin=\"gen\" \
         crm_feature_set=\"3.16.1\" transition-key=\"{key}\" transition-magic=\"0:{rc};{key}\" \
         exit-reason=\"\" on_node=\"{node}\" call-id=\"{call_id}\" rc-code=\"{rc}\" op-status=\"0\" \
         interval=\"{interval_ms}\" last-rc-change=\"1700000000\" exec-time=\"10\" queue-time=\"0\" \
         op-digest=\"{NO_PARAMETERS}\"/>"
    )
}
