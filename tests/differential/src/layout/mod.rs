//! Generates realistic configurations: one or two textbook layouts on two to five nodes.
//!
//! `blocks` adds single resources and constraints, and `patterns` combines them into layouts. A value that is repeated
//! in a list of choices is that much more likely.

mod blocks;
mod patterns;

use crate::cib::Cib;
use crate::dice::Dice;
use rhapsody_xml::Element;

/// The name of a pattern of resources and constraints, and the function that adds it.
type Layout = (&'static str, fn(&mut Builder));

const LAYOUTS: [Layout; 9] = [
    ("group on promoted", |builder| builder.add_group_on_promoted()),
    ("chain on promoted", |builder| builder.add_chain_on_promoted()),
    ("promoted follows group", |builder| builder.add_promoted_following_group()),
    ("clones below group", |builder| builder.add_clones_below_group()),
    ("machines on dual primary", |builder| builder.add_machines_on_dual_primary()),
    ("pair apart", |builder| builder.add_separated_services()),
    ("sets", |builder| builder.add_exports_with_sets()),
    ("address with clone", |builder| builder.add_address_with_clone()),
    ("replica address", |builder| builder.add_replica_address()),
];

/// Options that are added to the layouts at random.
const ADDITIONS: [Layout; 3] = [
    ("ping rule", |builder| builder.add_ping_rule()),
    ("ticket", |builder| builder.add_ticket()),
    ("utilization", |builder| builder.add_utilization()),
];

const PROMOTED: &str = "Promoted";
const UNPROMOTED: &str = "Unpromoted";
/// Leaves a constraint or a monitor without a role.
const ANY_ROLE: &str = "";

/// A resource, and the role in which constraints refer to it.
#[derive(Clone, Copy)]
struct Resource {
    element: Element,
    role: &'static str,
}

impl Resource {
    fn new(element: Element) -> Resource {
        Resource { element, role: ANY_ROLE }
    }

    fn in_role(self, role: &'static str) -> Resource {
        Resource { role, ..self }
    }

    /// The action that brings the resource into its role.
    fn action(self) -> &'static str {
        if self.role == PROMOTED { "promote" } else { "start" }
    }
}

struct Builder<'a> {
    cib: Cib,
    dice: &'a Dice,
    nodes: Vec<Element>,
    /// The resources on which an operator would put a location or a ticket.
    services: Vec<Resource>,
}

/// Returns a configuration without a status, and the names of its layouts.
pub fn generate(dice: &Dice) -> (Cib, Vec<&'static str>) {
    let mut builder = Builder { cib: Cib::empty(), dice, nodes: Vec::new(), services: Vec::new() };
    builder.add_nodes();
    builder.set_resource_defaults();
    builder.configure_fencing();
    let mut layouts: Vec<Layout> = (0..dice.pick(&[1, 1, 1, 2])).map(|_| dice.pick(&LAYOUTS)).collect();
    layouts.extend(ADDITIONS.into_iter().filter(|_| dice.one_in(6)));
    for (_, add_layout) in &layouts {
        add_layout(&mut builder);
    }
    builder.add_node_preferences();
    (builder.cib, layouts.into_iter().map(|(name, _)| name).collect())
}

impl Builder<'_> {
    fn add_nodes(&mut self) {
        let section = self.cib.section("nodes");
        for number in 1..=self.dice.pick(&[2, 2, 3, 3, 4, 5]) {
            self.nodes.push(self.cib.add(section, "node", "n", &[("uname", &format!("n{number}"))]));
        }
    }

    fn set_resource_defaults(&mut self) {
        let defaults = self.cib.section("rsc_defaults");
        let stickiness = self.dice.pick(&["0", "1", "100", "100", "INFINITY"]);
        self.cib.set_meta(defaults, "resource-stickiness", stickiness);
        if self.dice.one_in(2) {
            self.cib.set_meta(defaults, "migration-threshold", self.dice.pick(&["1", "1", "3"]));
        }
    }

    fn configure_fencing(&mut self) {
        // The judges have different defaults.
        self.cib.set_property("concurrent-fencing", "true");
        if self.dice.one_in(5) {
            self.cib.set_property("stonith-enabled", "false");
        } else {
            let agent = [("class", "stonith"), ("type", "fence_dummy")];
            self.cib.add(self.cib.section("resources"), "primitive", "fence", &agent);
        }
    }

    /// Makes a quarter of the services prefer a node.
    fn add_node_preferences(&mut self) {
        for service in self.services.clone() {
            if self.dice.one_in(4) {
                let location = self.add_location(service);
                let node = self.cib.id(self.dice.pick(&self.nodes));
                let score = self.dice.pick(&["50", "50", "500", "INFINITY"]);
                self.cib.set_attrs(location, &[("node", &node), ("score", score)]);
            }
        }
    }
}
