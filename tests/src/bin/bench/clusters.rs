//! Generates deterministic CIBs of any size for measuring the scheduler. Half of the primitives are in groups of five.
//! For every ten primitives there is a colocation with an order, and a location preference. All nodes are online.

use std::fmt::{self, Write};

pub const GROUP_SIZE: usize = 5;
const PRIMITIVES_PER_CONSTRAINT: usize = 10;
/// How far before a resource, in the list of resources, the one that it depends on may be.
const DEPENDENCY_DISTANCE_MAX: usize = 10;
/// A prime that mixes the number of nodes into the seed, so that each size has its own constraints.
const SEED_PRIME: usize = 1009;

#[derive(Debug, Clone, Copy)]
pub struct Size {
    pub nodes: usize,
    pub primitives: usize,
}

/// The operation history of a generated cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum History {
    /// No operation has run.
    Fresh,
    /// Every resource has been probed on every node and found stopped.
    Probed,
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            History::Fresh => "fresh",
            History::Probed => "probed",
        })
    }
}

/// A linear congruential generator, with Knuth's MMIX constants.
struct Lcg(u64);

impl Lcg {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        // The high bits are the most random.
        (self.0 >> 33) as usize % limit.max(1)
    }
}

pub fn cib(size: Size, history: History) -> String {
    let mut out = String::from(
        "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" \
         admin_epoch=\"0\" have-quorum=\"1\" dc-uuid=\"1\"><configuration><crm_config>\
         <cluster_property_set id=\"o\"><nvpair id=\"o-fencing\" name=\"stonith-enabled\" value=\"false\"/>\
         </cluster_property_set></crm_config><nodes>",
    );
    for node in 1..=size.nodes {
        let _ = write!(out, "<node id=\"{node}\" uname=\"node{node:02}\"/>");
    }
    out += "</nodes><resources>";
    let top_level = write_resources(&mut out, size.primitives);
    out += "</resources><constraints>";
    write_constraints(&mut out, size, &top_level);
    out += "</constraints></configuration><status>";
    write_node_states(&mut out, size, history);
    out + "</status></cib>"
}

/// Returns the ids of the groups and of the primitives outside them.
fn write_resources(out: &mut String, primitives: usize) -> Vec<String> {
    let groups = primitives / 2 / GROUP_SIZE;
    let mut top_level = Vec::new();
    for group in 0..groups {
        let _ = write!(out, "<group id=\"g{group}\">");
        for number in group * GROUP_SIZE..(group + 1) * GROUP_SIZE {
            write_primitive(out, number);
        }
        out.push_str("</group>");
        top_level.push(format!("g{group}"));
    }
    for number in groups * GROUP_SIZE..primitives {
        write_primitive(out, number);
        top_level.push(format!("p{number}"));
    }
    top_level
}

fn write_primitive(out: &mut String, n: usize) {
    let _ = write!(
        out,
        "<primitive id=\"p{n}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\">\
         <instance_attributes id=\"p{n}-a\"><nvpair id=\"p{n}-fake\" name=\"fake\" value=\"{n}\"/>\
         </instance_attributes><operations>\
         <op id=\"p{n}-monitor\" name=\"monitor\" interval=\"10s\" timeout=\"20s\"/>\
         <op id=\"p{n}-start\" name=\"start\" interval=\"0s\" timeout=\"20s\"/>\
         <op id=\"p{n}-stop\" name=\"stop\" interval=\"0s\" timeout=\"20s\"/></operations></primitive>"
    );
}

/// Spreads dependent resources evenly over `top_level`. Each depends on one that comes earlier in the list, so there
/// are no cycles. Half of the colocations are mandatory, and 70% of the orders.
fn write_constraints(out: &mut String, size: Size, top_level: &[String]) {
    let mut random = Lcg((size.nodes * SEED_PRIME + size.primitives) as u64);
    let possible_dependents = top_level.len().saturating_sub(1);
    let count = (size.primitives / PRIMITIVES_PER_CONSTRAINT).max(1).min(possible_dependents);
    for n in 0..count {
        let index = 1 + n * possible_dependents / count;
        let distance = 1 + random.below(index.min(DEPENDENCY_DISTANCE_MAX));
        let (first, then) = (&top_level[index - distance], &top_level[index]);
        let score =
            if random.below(2) == 0 { "INFINITY".to_owned() } else { (100 + random.below(900)).to_string() };
        let kind = if random.below(10) < 7 { "Mandatory" } else { "Optional" };
        let _ = write!(
            out,
            "<rsc_colocation id=\"c{n}\" rsc=\"{then}\" with-rsc=\"{first}\" score=\"{score}\"/>\
             <rsc_order id=\"o{n}\" first=\"{first}\" then=\"{then}\" kind=\"{kind}\"/>"
        );

        let resource = &top_level[random.below(top_level.len())];
        let node = 1 + random.below(size.nodes);
        let score = ["-1000", "50", "100", "500"][random.below(4)];
        let _ = write!(
            out,
            "<rsc_location id=\"l{n}\" rsc=\"{resource}\" node=\"node{node:02}\" score=\"{score}\"/>"
        );
    }
}

fn write_node_states(out: &mut String, size: Size, history: History) {
    for node in 1..=size.nodes {
        let _ = write!(
            out,
            "<node_state id=\"{node}\" uname=\"node{node:02}\" in_ccm=\"true\" crmd=\"online\" \
             join=\"member\" expected=\"member\"><lrm id=\"{node}\"><lrm_resources>"
        );
        if history == History::Probed {
            (0..size.primitives).for_each(|number| write_probe(out, number));
        }
        out.push_str("</lrm_resources></lrm></node_state>");
    }
}

/// Appends the history of a probe that found primitive `n` stopped (exit code 7).
fn write_probe(out: &mut String, n: usize) {
    let call_id = n + 1;
    let _ = write!(
        out,
        "<lrm_resource id=\"p{n}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\"><lrm_rsc_op \
         id=\"p{n}_last_0\" operation_key=\"p{n}_monitor_0\" operation=\"monitor\" \
         transition-key=\"1:0:7:00000000-0000-4000-8000-000000000001\" \
         transition-magic=\"0:7;1:0:7:00000000-0000-4000-8000-000000000001\" call-id=\"{call_id}\" \
         rc-code=\"7\" op-status=\"0\" interval=\"0\" last-rc-change=\"1790000000\"/></lrm_resource>"
    );
}
