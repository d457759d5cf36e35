//! Generates a CIB from a seed: a few nodes, resources of every common kind, constraints between them, and a history
//! that is unprobed, stopped everywhere, or running somewhere with failures.
//!
//! The scheduler's tests include this directory by its path, so it uses nothing else from this crate. The order of the
//! random draws decides which cluster a seed stands for.

mod constraints;
mod dice;
mod nodes;
mod resources;

use dice::Dice;
use std::fmt::Write;

/// A generated cluster and the features that it uses.
pub struct Case {
    pub cib: String,
    pub features: Vec<&'static str>,
}

pub fn case(seed: u64) -> Case {
    let mut builder = Builder::new(seed);
    builder.add_cluster_options();
    builder.add_resources();
    builder.add_constraints();
    builder.add_nodes();
    builder.finish()
}

/// An agent of the provider `pacemaker`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Agent {
    Dummy,
    /// The agent of promotable clones.
    Stateful,
}

impl Agent {
    fn name(self) -> &'static str {
        match self {
            Agent::Dummy => "Dummy",
            Agent::Stateful => "Stateful",
        }
    }
}

/// The contents of the CIB's sections, as XML.
#[derive(Default)]
struct Sections {
    properties: String,
    nodes: String,
    resources: String,
    constraints: String,
    status: String,
}

struct Builder {
    dice: Dice,
    features: Vec<&'static str>,
    node_names: Vec<String>,
    /// The top-level resources that constraints may name.
    top_level: Vec<String>,
    promotables: Vec<String>,
    /// The primitives outside clones, which all use `Agent::Dummy`.
    uncloned: Vec<String>,
    /// The primitives in clones.
    cloned: Vec<(String, Agent)>,
    /// Whether nodes have capacities and resources have utilization.
    has_utilization: bool,
    xml: Sections,
}

impl Builder {
    /// Starts a cluster of two to five nodes.
    fn new(seed: u64) -> Builder {
        let mut dice = Dice::new(seed);
        let node_count = 2 + dice.roll(4);
        Builder {
            dice,
            features: Vec::new(),
            node_names: (1..=node_count).map(|n| format!("node{n}")).collect(),
            top_level: Vec::new(),
            promotables: Vec::new(),
            uncloned: Vec::new(),
            cloned: Vec::new(),
            has_utilization: false,
            xml: Sections::default(),
        }
    }

    fn add_feature(&mut self, feature: &'static str) {
        self.features.push(feature);
    }

    fn add_cluster_options(&mut self) {
        if self.dice.one_in(3) {
            self.add_feature("fencing");
            self.add_fence_device();
        } else {
            self.add_property("stonith-enabled", "false");
        }
        if self.dice.one_in(6) {
            self.add_feature("asymmetric");
            self.add_property("symmetric-cluster", "false");
        }
        if self.dice.one_in(10) {
            self.add_feature("maintenance-mode");
            self.add_property("maintenance-mode", "true");
        }
        if self.dice.one_in(8) {
            self.add_feature("placement-strategy");
            let strategy = self.dice.pick(&["balanced", "utilization", "minimal"]);
            self.add_property("placement-strategy", strategy);
            self.has_utilization = true;
        }
    }

    fn add_property(&mut self, name: &str, value: &str) {
        self.xml.properties.push_str(&nvpair(&format!("opt-{name}"), name, value));
    }

    fn add_fence_device(&mut self) {
        let host_list = nvpair("fence-hosts", "pcmk_host_list", &self.node_names.join(" "));
        let _ = write!(
            self.xml.resources,
            "<primitive id=\"fence\" class=\"stonith\" type=\"fence_xvm\">\
             <instance_attributes id=\"fence-ia\">{host_list}</instance_attributes></primitive>"
        );
    }

    fn finish(mut self) -> Case {
        let Sections { properties, nodes, resources, constraints, status } = &self.xml;
        let cib = format!(
            "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"1\" \
             admin_epoch=\"0\" have-quorum=\"1\" dc-uuid=\"1\"><configuration><crm_config>\
             <cluster_property_set id=\"cib-bootstrap-options\">{properties}</cluster_property_set>\
             </crm_config><nodes>{nodes}</nodes><resources>{resources}</resources>\
             <constraints>{constraints}</constraints></configuration><status>{status}</status></cib>"
        );
        self.features.sort_unstable();
        self.features.dedup();
        Case { cib, features: self.features }
    }
}

fn nvpair(id: &str, name: &str, value: &str) -> String {
    format!(r#"<nvpair id="{id}" name="{name}" value="{value}"/>"#)
}

/// The `utilization` element of a node or a primitive. `owner` is the prefix of its ids.
fn cpu_utilization(owner: &str, amount: u64) -> String {
    let cpu = nvpair(&format!("{owner}-util-cpu"), "cpu", &amount.to_string());
    format!(r#"<utilization id="{owner}-util">{cpu}</utilization>"#)
}
